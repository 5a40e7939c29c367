#include "platform/operator_loop/writes.h"

namespace pgherd::kube_operator {

kube::Request request_for(const Write& write, const std::string& name_space) {
    using enum Write::Verb;
    const std::string collection = kubernetes::collection_path(write.kind, name_space);
    const std::string path = kubernetes::object_path(write.kind, name_space, write.name);
    switch (write.verb) {
        case create: return {"POST", collection, to_text(write.body)};
        case validate: {
            kube::Request request = kube::apply(path, write.body);
            request.path += "&dryRun=All";
            return request;
        }
        case validate_new: return {"POST", collection + "?dryRun=All", to_text(write.body)};
        case apply: return kube::apply(path, write.body);
        case apply_status: return kube::apply(path + "/status", write.body);
        case patch: return {"PATCH", path, to_text(write.body)};
        case remove: break;
    }
    return {"DELETE", path, to_text(write.body)};
}

bool is_harmless(const Write& write, const Error& refusal) {
    using enum Write::Verb;
    // A quota counts the existing object too. It is checked last, and its refusal has no reason of its own.
    if (write.verb == validate_new)
        return refusal.code == ErrorCode::conflict ||
               (refusal.code == ErrorCode::denied && refusal.message.contains("exceeded quota: "));
    if (refusal.code == ErrorCode::conflict) return write.kind == Kind::event;
    return refusal.code == ErrorCode::not_found &&
           (write.verb == remove || write.verb == apply_status || write.kind == Kind::pod ||
            (write.verb == patch && !write.essential));
}

}  // namespace pgherd::kube_operator
