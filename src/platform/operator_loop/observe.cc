#include "platform/operator_loop/observe.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/endpoint.h"
#include "lib/base/random_password.h"
#include "lib/base/secret_file.h"
#include "platform/operator/gateway.h"
#include "platform/operator/ownership.h"
#include "platform/operator/reconcile.h"
#include "platform/operator/resource.h"
#include "platform/operator_loop/cluster_ca.h"
#include "platform/operator_loop/gateway_certificate.h"

namespace pgherd::kube_operator {
namespace {

using kubernetes::name_of;
using kubernetes::secret_value;

constexpr Duration kAnswerLimit = std::chrono::seconds(2);
constexpr Duration kHistoryLimit = std::chrono::seconds(5);  // the member waits for the others

// With an older etcd, the API server reads the whole namespace to answer a list. So pods and claims are
// listed from its cache, at a version no older than the operator's last event. A slightly stale list is safe,
// because a write to a pod or a claim either has a precondition or is harmless.
std::string freshness(const World& world, Kind kind, const Observed& observed) {
    if (!world.heard || !world.heard->contains(kind) || kubernetes::is_being_deleted(observed.resource))
        return {};
    return fmt::format("&resourceVersion={}&resourceVersionMatch=NotOlderThan", world.heard->at(kind));
}

Async<JsonObject> list_labelled(World& world, Kind kind, const std::string& label, const Observed& observed) {
    return world.call({.method = "GET",
                       .path = fmt::format("{}?labelSelector={}%3D{}{}",
                                           kubernetes::collection_path(kind, observed.name_space), label,
                                           observed.name, freshness(world, kind, observed))});
}

// Turns the denial of a read into an entry of `forbidden`, and an empty object. That is not possible for the
// kinds without which the members can be neither found nor asked, or their configuration is unknown.
Result<JsonObject> unless_forbidden(Result<JsonObject> read, Kind kind, Observed& observed) {
    const bool essential =
        kind == Kind::pod || kind == Kind::stateful_set || kind == Kind::secret || kind == Kind::config_map;
    if (read || essential || read.error().code != ErrorCode::denied) return read;
    observed.forbidden.insert(kind);
    return JsonObject();
}

Async<void> read_labelled(World& world, Kind kind, std::string label, Observed& observed) {
    PGHERD_CO_TRY(const JsonObject list,
                  unless_forbidden(co_await list_labelled(world, kind, label, observed), kind, observed));
    for (const Json& item : list_in(list, "items")) {
        const std::string name = name_of(item.as_object());
        if ((kind != Kind::pod && kind != Kind::claim) || observed.ordinal_of(kind, name))
            observed.objects[{kind, name}] = item.as_object();
    }
    co_return Status{};
}

Async<void> read_named(World& world, std::set<std::pair<Kind, std::string>> ids, Observed& observed) {
    std::set<std::string> secrets;
    for (const auto& [kind, name] : ids)
        if (kind == Kind::secret) secrets.insert(name);
    world.follow_secrets(std::move(secrets));
    for (const auto& id : ids) {
        PGHERD_CO_TRY(JsonObject object,
                      unless_forbidden(co_await read_object(world, id.first, observed.name_space, id.second),
                                       id.first, observed));
        if (!object.empty()) observed.objects[id] = std::move(object);
    }
    co_return Status{};
}

// Nothing where the member has nothing to tell.
template <class T>
Async<std::optional<T>> fetch(World& world, std::string api_url, std::string route,
                              Duration limit = kAnswerLimit) {
    PGHERD_CO_TRY(api::Reply reply,
                  co_await world.ask(std::move(api_url), api::get(std::move(route), limit)));
    auto body = api::accepted_as<T>(std::move(reply));
    co_return body ? std::optional(std::move(*body)) : std::nullopt;
}

Contact contact_of(const Observed& observed) {
    Contact contact;
    for (const JsonObject* pod : observed.all(Kind::pod))
        if (std::string url = api_url_of(*pod); !url.empty()) {
            contact.api_urls.push_back(std::move(url));
            contact.trust = trust_of(observed, certificate_secret_of(observed, *pod));
        }
    contact.password = first_line(secret_value(observed.passwords(), "restapi-password"));
    return contact;
}

// The cluster as a whole is taken from the one who says that it leads, or else from anybody.
Async<void> ask_members(World& world, Observed& observed) {
    world.meet(contact_of(observed));
    std::string speaker;
    for (const JsonObject* pod : observed.all(Kind::pod)) {
        const std::string url = api_url_of(*pod);
        if (url.empty()) continue;
        const Result<Answers> answers = co_await ask_member(world, url, name_of(*pod));
        observed.answers[name_of(*pod)] = answers ? *answers : Answers{.silence = answers.error().message};
        if (answers && (speaker.empty() || answers->status.role == Role::primary)) speaker = url;
    }
    if (speaker.empty()) co_return Status{};
    PGHERD_CO_TRY(auto cluster, co_await fetch<api::ClusterStatus>(world, speaker, "cluster"));
    observed.cluster = std::move(cluster).value_or(api::ClusterStatus{});
    PGHERD_CO_TRY(observed.upgrade, co_await fetch<api::UpgradeStatus>(world, speaker, "upgrade"));
    if (observed.primary_has_changed()) {
        PGHERD_CO_TRY(auto history, co_await fetch<JsonObject>(world, speaker, "why", kHistoryLimit));
        observed.history = std::move(history).value_or(JsonObject());
    }
    observed.problems = world.problems();
    co_return Status{};
}

// A volume's affinity names a single node by a label such as kubernetes.io/hostname or
// topology.topolvm.io/node. A zone may have no node for a while, and keeps its disks.
std::string node_selector_of(const JsonObject& volume) {
    const JsonArray& terms =
        list_in(kubernetes::section_at(volume, {"spec", "nodeAffinity", "required"}), "nodeSelectorTerms");
    if (terms.size() != 1) return {};
    for (const Json& entry : list_in(terms.front().as_object(), "matchExpressions")) {
        const std::string key = text_in(entry.as_object(), "key");
        const JsonArray& values = list_in(entry.as_object(), "values");
        const bool of_node =
            key.ends_with("/hostname") || key.ends_with("/node") || key.ends_with("/nodename");
        if (of_node && text_in(entry.as_object(), "operator") == "In" && values.size() == 1)
            return fmt::format("{}%3D{}", key, std::string_view(values.front().as_string()));
    }
    return {};
}

Async<bool> is_lost(World& world, JsonObject claim) {
    if (text_in(object_or_empty(claim, "status"), "phase") == "Lost") co_return true;
    const std::string bound = text_in(object_or_empty(claim, "spec"), "volumeName");
    if (bound.empty()) co_return false;
    PGHERD_CO_TRY(const JsonObject volume, co_await read_object(world, Kind::volume, "", bound));
    const std::string selector = node_selector_of(volume);
    if (selector.empty()) co_return false;
    const std::string path =
        fmt::format("{}?labelSelector={}", kubernetes::collection_path(Kind::node, ""), selector);
    PGHERD_CO_TRY(const JsonObject nodes,
                  co_await world.call({.method = "GET", .path = path, .metadata_only = true}));
    co_return list_in(nodes, "items").empty();
}

// An operator of one namespace may lack the right to read nodes and volumes. It then replaces no member, and
// the status says only that the pod cannot be scheduled.
Async<void> find_lost_claims(World& world, Observed& observed) {
    for (const JsonObject* claim : observed.all(Kind::claim)) {
        const std::string name = name_of(*claim);
        const JsonObject& pod = observed.find(Kind::pod, name.substr(name.find('-') + 1));
        if (text_in(kubernetes::condition_of(pod, "PodScheduled"), "status") != "False") continue;
        const Result<bool> lost = co_await is_lost(world, *claim);
        if (!lost && lost.error().code != ErrorCode::denied) co_return std::unexpected(lost.error());
        if (lost.value_or(false)) observed.lost_claims.insert(name);
    }
    co_return Status{};
}

// The operator may list claims, but not get them.
Async<void> find_unlabelled_claims(World& world, Observed& observed) {
    const std::string claims = kubernetes::collection_path(Kind::claim, observed.name_space);
    for (const JsonObject* pod : observed.all(Kind::pod))
        for (const std::string& name : unseen_claims(observed, *pod)) {
            const std::string path = fmt::format("{}?fieldSelector=metadata.name%3D{}", claims, name);
            PGHERD_CO_TRY(const JsonObject list, co_await world.call({.method = "GET", .path = path}));
            for (const Json& item : list_in(list, "items"))
                if (kubernetes::label_of(item.as_object(), kubernetes::kScopeLabel) == observed.name)
                    observed.objects[{Kind::claim, name}] = item.as_object();  // newer than the first list
                else
                    observed.unlabelled_claims[name] = item.as_object();
        }
    co_return Status{};
}

// Reads the records and claims of a former cluster of this name, and ConfigMaps that would block a new one.
Async<void> observe_before_start(World& world, Observed& observed) {
    PGHERD_CO_CHECK(co_await read_labelled(world, Kind::config_map, kubernetes::kScopeLabel, observed));
    const auto names_of = [&](Kind kind) {
        return world.call({.method = "GET",
                           .path = kubernetes::collection_path(kind, observed.name_space),
                           .metadata_only = true});
    };
    if (observed.config.empty()) {
        const std::vector<std::string> records = record_names(observed.name);
        PGHERD_CO_TRY(const JsonObject list, co_await names_of(Kind::config_map));
        for (const Json& item : list_in(list, "items"))
            if (const std::string name = name_of(item.as_object()); std::ranges::count(records, name) > 0)
                observed.objects.emplace(ObjectId(Kind::config_map, name), item.as_object());
    } else {
        PGHERD_CO_TRY(const JsonObject list, co_await names_of(Kind::claim));
        for (const Json& item : list_in(list, "items"))
            if (const std::string name = name_of(item.as_object());
                observed.ordinal_of(Kind::claim, name) && observed.find(Kind::claim, name).empty())
                observed.unlabelled_claims[name] = item.as_object();
    }
    co_return Status{};
}

// Without the right to read them, or before Kubernetes 1.30, they count as missing.
asio::awaitable<bool> find_policies(World& world) {
    const auto binding = co_await world.call(
        {.method = "GET",
         .path = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings/pgherd-members"});
    co_return binding.has_value();
}

// A CA that cannot be read is left alone: the members report it.
void tend_authority(Observed& observed) {
    const Result<Resource> resource = read_resource(observed.resource);
    if (!resource) return;
    const JsonObject& secret = observed.passwords();
    if (auto ca = current_ca(observed.name, secret, resource->document.care.tls, observed.now))
        observed.authority = std::move(*ca);
}

// After tend_authority(), since a new cluster has no stored CA.
Async<void> observe_gateway(World& world, Observed& observed) {
    const Result<Resource> resource = read_resource(observed.resource);
    if (!observed.find_own(Kind::secret, kubernetes::gateway_secret_name(observed.name)).empty() ||
        (resource && gateway_state(observed, *resource).runs))
        observed.gateway_certificate = current_gateway_certificate(observed);
    if (observed.may_read(Kind::deployment) && observed.gateway_deployment().empty()) co_return Status{};
    PGHERD_CO_TRY(const JsonObject list,
                  co_await list_labelled(world, Kind::pod, kubernetes::kGatewayLabel, observed));
    for (const Json& pod : list_in(list, "items")) observed.gateway_pods.push_back(pod.as_object());
    co_return Status{};
}

}  // namespace

// The operator sends a password there, so it takes the address from the pod's status and not from the record.
std::string api_url_of(const JsonObject& pod) {
    const std::string address = text_in(object_or_empty(pod, "status"), "podIP");
    const auto record = parse_json_object(kubernetes::annotation_of(pod, "status"));
    if (address.empty() || !record) return {};
    const bool plain = text_in(*record, "api_url").starts_with("http:");
    return fmt::format("{}://{}/patroni", plain ? "http" : "https", to_string(Endpoint{address, 8008}));
}

Async<JsonObject> read_object(World& world, Kind kind, std::string name_space, std::string name) {
    auto object =
        co_await world.call({.method = "GET", .path = kubernetes::object_path(kind, name_space, name)});
    if (!object && object.error().code == ErrorCode::not_found) co_return JsonObject();
    co_return object;
}

Async<Answers> ask_member(World& world, std::string api_url, std::string name) {
    PGHERD_CO_TRY(auto config, co_await fetch<JsonObject>(world, api_url, "config"));
    PGHERD_CO_TRY(auto status,
                  api::status_in(co_await world.ask(api_url, api::get("patroni", kAnswerLimit))));
    if (status.agent.name != name) co_return fail("another server responds at its address");
    PGHERD_CO_TRY(auto steward,
                  api::steward_report_in(co_await world.ask(api_url, api::get("steward", kAnswerLimit))));
    co_return Answers{.status = std::move(status),
                      .steward = std::move(steward),
                      .config = std::move(config).value_or(JsonObject())};
}

Async<void> observe_members(World& world, std::set<std::pair<Kind, std::string>> ids, Observed& observed) {
    PGHERD_CO_TRY(observed.entropy, random_password());
    PGHERD_CO_CHECK(co_await read_labelled(world, Kind::pod, kubernetes::kScopeLabel, observed));
    for (const JsonObject* pod : observed.all(Kind::pod))
        if (std::string secret = tls_secret_of(*pod); !secret.empty())
            ids.emplace(Kind::secret, std::move(secret));
    PGHERD_CO_CHECK(co_await read_named(world, std::move(ids), observed));
    const JsonObject& record = observed.find(Kind::config_map, observed.name + "-config");
    observed.config = parse_json_object(kubernetes::annotation_of(record, "config")).value_or(JsonObject());
    co_return co_await ask_members(world, observed);
}

Async<void> observe_cluster(World& world, Observed& observed) {
    PGHERD_CO_CHECK(co_await observe_members(world, objects_to_read(observed.resource), observed));
    // After the pods: a pod's claims are older than it, so one that is missing here has most likely been
    // deleted.
    PGHERD_CO_CHECK(co_await read_labelled(world, Kind::claim, kubernetes::kScopeLabel, observed));
    if (kubernetes::is_being_deleted(observed.resource)) {
        PGHERD_CO_CHECK(co_await read_labelled(world, Kind::config_map, kubernetes::kScopeLabel, observed));
        co_return co_await read_labelled(world, Kind::secret, kubernetes::kClusterLabel, observed);
    }
    if (observed.is_stopped()) PGHERD_CO_CHECK(co_await observe_before_start(world, observed));
    PGHERD_CO_CHECK(co_await find_unlabelled_claims(world, observed));
    observed.has_policies = co_await find_policies(world);
    tend_authority(observed);
    PGHERD_CO_CHECK(co_await observe_gateway(world, observed));
    co_return co_await find_lost_claims(world, observed);
}

Async<void> observe_for_backup(World& world, Observed& observed) {
    PGHERD_CO_TRY(observed.resource,
                  co_await read_object(world, Kind::cluster, observed.name_space, observed.name));
    if (observed.resource.empty()) co_return Status{};
    co_return co_await observe_members(world, {{Kind::secret, observed.name + "-passwords"}}, observed);
}

}  // namespace pgherd::kube_operator
