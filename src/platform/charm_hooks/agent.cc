#include "platform/charm_hooks/agent.h"

#include <utility>

#include <fmt/format.h>

#include "lib/base/memory_file.h"
#include "lib/json/fields.h"
#include "platform/charm_hooks/hook_tools.h"
#include "platform/rollout/rollout.h"

namespace pgherd::juju {
namespace {

constexpr int kVersionUnit = 10000;  // 150018 is 15.18

bool fails(const JsonObject& duty) {
    return text_in(duty, "state") == "failing";
}

// Databases, users and backups are looked after beside the primary, a disk where it is.
void read_troubles(const JsonObject& duties, bool leads, charm::Cluster& cluster) {
    for (const auto& [name, duty] : duties)
        if ((leads || name == "disk") && duty.is_object() && fails(duty.get_object()))
            cluster.troubles[std::string(name)] = text_in(duty.get_object(), "text");
}

void read_accounts(const JsonObject& duties, charm::Cluster& cluster) {
    const JsonObject& accounts = object_or_empty(duties, "accounts");
    cluster.accounts_fail = fails(accounts);
    for (const Json& user : list_in(accounts, "users"))
        if (user.is_string()) cluster.ready_users.emplace(user.get_string());
}

}  // namespace

std::string address_of(const JsonObject& member) {
    const std::string url = text_in(member, "api_url");
    return url.substr(0, url.rfind('/'));
}

std::optional<charm::Cluster> Agent::cluster(const std::string& member, bool with_accounts) {
    const auto mark = [this] { return call("GET", fmt::format("{}/mark", kAgent)).value_or(""); };
    const std::string before = mark();
    const auto seen = get(fmt::format("{}/cluster", kAgent));
    if (!seen) return std::nullopt;
    charm::Cluster cluster;
    std::string primary;
    for (const Json& entry : list_in(*seen, "members")) {
        if (!entry.is_object()) continue;
        const JsonObject& object = entry.get_object();
        cluster.members.push_back(
            {text_in(object, "name"), text_in(object, "role"), text_in(object, "state")});
        if (cluster.leader() == &cluster.members.back()) primary = address_of(object);
    }
    if (const auto own = get(fmt::format("{}/patroni", kAgent))) {
        if (const auto version = number_in(*own, "server_version"); version > 0)
            cluster.version = fmt::format("{}.{}", version / kVersionUnit, version % kVersionUnit);
        cluster.needs_operator = text_in(*own, "needs_operator");
        // The charm has an option for that one, so the unit is as it was asked to be.
        if (text_in(*own, "ailment") != "read_only") cluster.ailment = text_in(*own, "ailment_text");
    }
    if (auto configuration = get(fmt::format("{}/config", kAgent)))
        cluster.configuration = std::move(*configuration);
    if (const auto upgrade = get(fmt::format("{}/upgrade", kAgent));
        upgrade && rollout::is_under_way(text_in(*upgrade, "phase")))
        cluster.upgrade = text_in(*upgrade, "text");
    const bool leads = cluster.leader() && cluster.leader()->name == member;
    const auto duties = get(fmt::format("{}/steward", kAgent));
    if (duties) read_troubles(*duties, leads, cluster);
    cluster.serves = leads && call("GET", fmt::format("{}/leader", kAgent));
    // If something has changed while it was read, Pebble gets a mark that no agent has. So another hook
    // follows.
    cluster.mark = mark() == before ? before : "changing";
    if (!with_accounts || primary.empty()) return cluster;
    if (const auto beside_primary = leads ? duties : get(primary + "/steward"))
        read_accounts(*beside_primary, cluster);
    return cluster;
}

Result<JsonObject> Agent::get(const std::string& where) {
    PGHERD_TRY(const std::string text, call("GET", where));
    return parse_json_object(text);
}

Result<std::string> Agent::call(std::string method, std::string where, std::string body,
                                const std::string& password, Duration limit) {
    // A certificate need not be good for the address, which changes with the pod.
    if (where.starts_with("https:") && authorities_) {
        PGHERD_TRY(authorities_file_, memory_file(std::exchange(authorities_, nullptr)()));
        TlsFiles tls{.any_host = true};
        tls.ca_file = fmt::format("/proc/self/fd/{}", authorities_file_.get());
        client_.set_tls(std::move(tls));
    }
    HttpHeaders headers;
    if (!body.empty()) headers.emplace_back("Content-Type", "application/json");
    if (!password.empty()) headers.push_back(basic_authorization(kAgentUser, password));
    std::optional<Result<HttpClientResponse>> answer;
    client_.request(std::move(method), where, std::move(headers), std::move(body),
                    loop_.clock().now() + limit,
                    [&](Result<HttpClientResponse> got) { answer = std::move(got); });
    loop_.run_until([&] { return answer.has_value(); }, limit + std::chrono::seconds(1));
    if (!answer) return fail(ErrorCode::timeout, fmt::format("{} does not answer", where));
    if (!*answer) return std::unexpected(answer->error());
    if ((*answer)->status / 100 != 2)
        return fail((*answer)->status == 409 ? ErrorCode::conflict : ErrorCode::failed,
                    fmt::format("{} answers {}: {}", where, (*answer)->status, (*answer)->body));
    return std::move((*answer)->body);
}

}  // namespace pgherd::juju
