#include "platform/charm/tls.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "platform/charm/trust.h"

namespace pgherd::charm {
namespace {

constexpr std::string_view kRequests = "certificate_signing_requests";

bool is_for(const Relation& relation, Viewer viewer) {
    if (viewer == Viewer::member) return relation.endpoint == "peer-certificates";
    return relation.endpoint == "certificates" || relation.endpoint == "client-certificates";
}

const Relation* authority(const Facts& facts, Viewer viewer) {
    const auto found = std::ranges::find_if(
        facts.relations, [&](const Relation& relation) { return is_for(relation, viewer); });
    return found == facts.relations.end() ? nullptr : &*found;
}

std::string to_requests(const std::vector<std::string>& requests) {
    boost::json::array list;
    for (const std::string& request : requests)
        list.emplace_back(JsonObject{{"certificate_signing_request", trim(request)}, {"ca", false}});
    return to_text(list);
}

// What this unit has asked for, the latest first.
std::vector<std::string> requests_of(const Relation& relation) {
    std::vector<std::string> requests;
    const auto list = parse_json(value_in(relation.own_unit, kRequests));
    if (!list || !list->is_array()) return requests;
    for (const Json& entry : list->get_array())
        if (entry.is_object()) requests.push_back(text_in(entry.get_object(), "certificate_signing_request"));
    return requests;
}

// What the authority has signed, for whichever unit.
std::vector<JsonObject> signed_by(const Relation& relation) {
    std::vector<JsonObject> found;
    const auto certificates = parse_json(value_in(relation.remote, "certificates"));
    if (!certificates || !certificates->is_array()) return found;
    for (const Json& entry : certificates->get_array())
        if (entry.is_object() && !flag_in(entry.get_object(), "revoked")) found.push_back(entry.get_object());
    return found;
}

std::string pem(const JsonObject& entry, std::string_view key) {
    return std::string(trim(text_in(entry, key))) + "\n";
}

// The key that a unit begins with.
void request_first_certificate(const Relation& relation, const Facts& facts, Viewer viewer,
                               Changes& changes) {
    const std::string label = key_secret(facts, viewer);
    const auto secret = facts.secrets.find(label);
    if (secret == facts.secrets.end()) {
        changes.questions.insert({Question::About::secret, label});
        return;
    }
    // A new key comes with its request, and both are kept.
    const auto content = facts.contents.find(label);
    if (content == facts.contents.end()) {
        changes.questions.insert(
            {secret->second ? Question::About::secret_content : Question::About::new_key, label});
        return;
    }
    if (!secret->second)
        changes.secrets.push_back({.label = label, .content = content->second, .of_unit = true});
    tell(changes, relation, false,
         {{std::string(kRequests), to_requests({value_in(content->second, "csr")})}});
}

void renew_certificate(const Facts& facts, Viewer viewer, Changes& changes) {
    const std::string label = key_secret(facts, viewer), next = label + ".next";
    const auto secret = facts.secrets.find(label);
    const auto fresh = facts.contents.find(next);
    if (secret == facts.secrets.end())
        changes.questions.insert({Question::About::secret, label});
    else if (secret->second && !facts.contents.contains(label))
        changes.questions.insert({Question::About::secret_content, label});
    else if (fresh == facts.contents.end())
        changes.questions.insert({Question::About::new_key, next});
    else
        replace_key(facts, viewer, fresh->second, changes);
}

void request_certificate(const Facts& facts, Viewer viewer, Changes& changes) {
    const Relation* relation = authority(facts, viewer);
    if (!relation) return;
    const std::vector<std::string> requests = requests_of(*relation);
    if (requests.empty()) return request_first_certificate(*relation, facts, viewer, changes);
    const auto issued = issued_certificate(facts, viewer);
    if (!issued || issued->request != requests.front()) return;
    if (requests.size() > 1)  // the former one is not needed any more
        tell(changes, *relation, false, {{std::string(kRequests), to_requests({requests.front()})}});
    else if (facts.due.contains(viewer))
        renew_certificate(facts, viewer, changes);
}

}  // namespace

std::optional<Issued> issued_certificate(const Facts& facts, Viewer viewer) {
    const Relation* relation = authority(facts, viewer);
    if (!relation) return std::nullopt;
    const std::vector<JsonObject> certificates = signed_by(*relation);
    for (const std::string& request : requests_of(*relation))
        for (const JsonObject& entry : certificates)
            if (trim(text_in(entry, "certificate_signing_request")) == request)
                return Issued{request, pem(entry, "certificate"), pem(entry, "ca")};
    return std::nullopt;
}

std::string related_authorities(const Facts& facts) {
    std::set<std::string> found;
    for (const Viewer viewer : kViewers)
        if (const Relation* relation = authority(facts, viewer))
            for (const JsonObject& entry : signed_by(*relation)) found.insert(pem(entry, "ca"));
    return bundle(found);
}

void request_certificates(const Facts& facts, Changes& changes) {
    for (const Viewer viewer : kViewers) request_certificate(facts, viewer, changes);
}

void replace_key(const Facts& facts, Viewer viewer, const Bag& fresh, Changes& changes) {
    const std::string label = key_secret(facts, viewer);
    const auto& secret = facts.secrets.find(label)->second;
    const auto former = facts.contents.find(label);
    const auto issued = issued_certificate(facts, viewer);
    std::vector<std::string> requests{value_in(fresh, "csr")};
    Bag content = fresh;
    if (issued && former != facts.contents.end()) {
        requests.push_back(issued->request);
        content["old-key"] = key_for(*issued, former->second);
    }
    if (secret)
        changes.changed_secrets.push_back({secret->id, content});
    else
        changes.secrets.push_back({.label = label, .content = content, .of_unit = true});
    if (const Relation* relation = authority(facts, viewer))
        tell(changes, *relation, false, {{std::string(kRequests), to_requests(requests)}});
}

std::string key_for(const Issued& issued, const Bag& content) {
    return value_in(content, trim(value_in(content, "csr")) == issued.request ? "key" : "old-key");
}

std::string key_secret(const Facts& facts, Viewer viewer) {
    return fmt::format("database-peers.{}.{}", facts.member(), viewer == Viewer::client ? "unit" : "peer");
}

std::vector<std::string> names_of_unit(const Facts& facts) {
    const std::string application = facts.application();
    std::vector<std::string> names{fmt::format("{}.{}-endpoints", facts.member(), application),
                                   facts.member()};
    for (const char* kind : {"primary", "replicas", "pooler"}) {
        names.push_back(fmt::format("{}-{}", application, kind));
        names.push_back(fmt::format("{}-{}.{}.svc.cluster.local", application, kind, facts.model));
    }
    if (!facts.address.empty()) names.push_back(facts.address);
    return names;
}

}  // namespace pgherd::charm
