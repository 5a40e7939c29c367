#include "platform/charm/configuration.h"

#include <algorithm>

#include <fmt/format.h>

#include "cluster/spec/cluster_document.h"
#include "cluster/spec/memory_sizing.h"
#include "cluster/spec/relation_users.h"
#include "cluster/spec/site_accounts.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "platform/charm/client_names.h"
#include "platform/charm/delivery.h"
#include "platform/charm/gateway.h"
#include "platform/charm/options.h"
#include "platform/charm/own_repository.h"
#include "platform/charm/replication.h"
#include "platform/charm/trust.h"
#include "platform/rollout/pause.h"

namespace pgherd::charm {
namespace {

constexpr std::int64_t kMegabyte = 1024 * 1024;
constexpr std::int64_t kPage = 8192;

// A quarter of the memory, unless somebody has said more exactly what PostgreSQL may use. All leaders reckon
// with the memory of the first one: with that of their own machines, PostgreSQL would restart whenever Juju
// chooses another leader.
void choose_memory(const Facts& facts, const Options& options,
                   std::map<std::string, std::string>& parameters) {
    if (options.text("profile") != "production" || parameters.contains("shared_buffers")) return;
    std::int64_t memory = facts.memory;
    if (facts.peers) memory = parse_int(value_in(facts.peers->own, "memory")).value_or(memory);
    if (facts.memory_limit > 0) memory = std::min(memory, facts.memory_limit);
    if (const auto limit = parse_int(options.text("profile_limit_memory")))
        memory = std::min(memory, *limit * 1'000'000);
    if (memory < 256 * kMegabyte) return;
    const MemorySizing sizing = sizing_for(memory);
    parameters["shared_buffers"] = std::to_string(sizing.shared_buffers / kPage);
    parameters["effective_cache_size"] = std::to_string(sizing.effective_cache_size / kPage);
}

// By default the option keeps 4 GB of WAL, and Juju makes volumes of 1 GB. A full volume stops the cluster,
// so the default takes a quarter of it at most. Standbys do not depend on this WAL, because they have slots.
void fit_wal_to_volume(const Facts& facts, const Options& options,
                       std::map<std::string, std::string>& parameters) {
    const auto kept = parameters.find("wal_keep_size");
    if (facts.volume == 0 || kept == parameters.end() || !options.is_usual("durability_wal_keep_size"))
        return;
    kept->second =
        std::to_string(std::min(parse_int(kept->second).value_or(0), facts.volume / 4 / kMegabyte));
}

// `synchronous_node_count`: how many standbys confirm a commit.
Result<int> synchronous_standbys(const Facts& facts, const Options& options) {
    const std::string count = options.text("synchronous_node_count");
    const int others = std::max(facts.units - 1, 0);
    if (count == "all" || count.empty()) return others;
    if (count == "majority") return facts.units / 2;
    const auto number = parse_int(count);
    if (!number || *number < 1)
        return invalid(fmt::format(
            "option \"synchronous_node_count\": expected all, majority or a number of at least 1, got \"{}\"",
            count));
    return std::min(others, static_cast<int>(std::min<std::int64_t>(*number, others)));
}

constexpr std::string_view kAws = "s3.amazonaws.com";

// The global endpoint redirects to the bucket's region, and pgBackRest follows no redirect.
std::string aws_endpoint(const std::string& region) {
    if (region == "us-east-1") return std::string(kAws);
    return fmt::format("s3.{}.amazonaws.com{}", region, region.starts_with("cn-") ? ".cn" : "");
}

RepositoryWish repository(const Bag& s3) {
    RepositoryWish wish;
    wish.bucket = value_in(s3, "bucket");
    const std::string path = value_in(s3, "path");
    wish.path = path.starts_with('/') ? path : "/" + path;
    const std::string address = value_in(s3, "endpoint");
    std::string_view endpoint = address;
    while (endpoint.ends_with('/')) endpoint.remove_suffix(1);
    // A server without TLS keeps its scheme, so that the steward can tell whether pgBackRest speaks to it.
    const bool has_tls = endpoint.ends_with(":443") || endpoint.ends_with(".amazonaws.com");
    if (endpoint.starts_with("https://") || (endpoint.starts_with("http://") && has_tls))
        endpoint.remove_prefix(endpoint.find("//") + 2);
    if (!value_in(s3, "region").empty()) wish.region = value_in(s3, "region");
    wish.endpoint = endpoint.empty() || endpoint == kAws ? aws_endpoint(wish.region) : std::string(endpoint);
    // AWS prefers host style, but its certificates do not cover a bucket whose name has a dot.
    const std::string style = value_in(s3, "s3-uri-style");
    wish.host_style = style.empty() ? wish.endpoint.contains(".amazonaws.com") && !wish.bucket.contains('.')
                                    : style == "host";
    wish.key_file = kS3Key;
    wish.secret_file = kS3Secret;
    if (!certificates_in(value_in(s3, "tls-ca-chain")).empty()) wish.ca_file = kS3Authority;
    return wish;
}

// The charm this one stands in for makes and removes backups only when it is asked to.
void choose_backups(const Facts& facts, BackupWish& backup) {
    constexpr std::int64_t kForEver = 36500;
    if (!repository_secret(facts).empty()) {
        const auto own = own_repository(facts).value_or(std::nullopt);
        if (!own) return;
        backup.repositories["own"] = own->wish;
        backup.keep = own->keep > Duration::zero() ? own->keep : std::chrono::days(kForEver);
        backup.full = backup.incremental = "";
        return;
    }
    for (const Relation& relation : facts.relations) {
        if (relation.endpoint != "s3-parameters" || value_in(relation.remote, "access-key").empty()) continue;
        backup.repositories["s3"] = repository(relation.remote);
        const std::int64_t days = parse_int(value_in(relation.remote, "delete-older-than-days")).value_or(0);
        backup.keep = std::chrono::days(days > 0 ? std::min(days, kForEver) : kForEver);
        backup.full = backup.incremental = "";
    }
}

// Users and databases that were added by hand stay, and so do databases whose relation is gone.
void add_clients(const ClientWishes& clients, const JsonObject& configuration, const Care& live, Care& care) {
    care.databases = clients.databases;
    care.users = clients.users;
    for (const auto& [name, database] : live.databases) {
        const auto [kept, is_new] = care.databases.emplace(name, database);
        std::string& owner = kept->second.owner;
        if (is_new && (owner.starts_with(kClientPrefix) || clients.users.contains(owner))) owner.clear();
    }
    for (const auto& [name, user] : live.users)
        if (!name.starts_with(kClientPrefix) || is_other_sites_relation_user(configuration, name))
            care.users.emplace(name, user);
}

// The charm drops a user only when its relation is gone, and also removes the password. So an absent user
// that still has its password or its relation was dropped by an administrator.
bool is_dropped_by_administrator(const Facts& facts, const JsonObject& configuration, const std::string& name,
                                 const UserWish& user) {
    if (!user.absent) return false;
    return !user.password.empty() ||
           (user_names(configuration, kOwnRelationUsers).contains(name) && is_asked_for(facts, name));
}

// The other site's entry can override this site's own. An entry that drops the user lifts no limit.
UserWish limits_in_force(const UserWish& own, UserWish in_force) {
    if (!in_force.absent) return in_force;
    in_force.login = in_force.login && own.login;
    if (in_force.connections == UserWish{}.connections) in_force.connections = own.connections;
    return in_force;
}

// An administrator's limits stay with a relation's user, also while it is absent: the relation may only be
// suspended. Those inherited from the other site end with the entry, so they are copied when the user becomes
// absent.
void keep_limits(const Facts& facts, const ClientWishes& clients, const JsonObject& configuration,
                 const Care& live, Care& care) {
    const Care in_force = read_care(with_site_accounts(configuration)).value_or(live);
    for (const auto& [name, client] : clients.users) {
        const auto own = live.users.find(name);
        if (own == live.users.end()) continue;
        const bool goes = client.absent && !own->second.absent;
        const UserWish limits = goes && in_force.users.contains(name)
                                    ? limits_in_force(own->second, in_force.users.at(name))
                                    : own->second;
        care.users[name].connections = limits.connections;
        care.users[name].login =
            limits.login && !is_dropped_by_administrator(facts, configuration, name, own->second);
    }
}

// An empty `from` admits nobody. A UserWish cannot tell it from a missing one, which admits everybody.
void keep_empty_restrictions(const JsonObject& live, JsonObject& wanted) {
    const auto users_in = [](const JsonObject& config) -> const JsonObject& {
        return object_or_empty(object_or_empty(config, "pgherd"), "users");
    };
    for (const auto& [name, user] : users_in(live)) {
        const Json* from = object_or_empty(users_in(live), name).if_contains("from");
        if (from && from->is_array() && from->get_array().empty() && users_in(wanted).contains(name))
            wanted["pgherd"].at("users").at(name).as_object().emplace("from", *from);
    }
}

void list_relation_users(const ClientWishes& clients, const Care& care, JsonObject& configuration) {
    UserNames names = user_names(configuration, kRelationUsers), served;
    for (const auto& [name, user] : clients.users) names.insert(name);
    for (const auto& [name, user] : care.users)
        if (names.contains(name) && !user.absent) served.insert(name);
    std::erase_if(names, [&](const std::string& name) {
        if (!name.starts_with(kClientPrefix)) return !served.contains(name);
        // A released user stays listed, or it would look like an edited user of the other site.
        return !care.users.contains(name) || !is_or_was_a_site(configuration);
    });
    put_user_names(configuration, kRelationUsers, names);
    put_user_names(configuration, kOwnRelationUsers, served);
}

}  // namespace

Result<JsonObject> wanted_configuration(const Facts& facts, const ClientWishes& clients,
                                        const JsonObject& live) {
    const Options options(facts.config);
    ClusterDocument document;
    PGHERD_TRY(document.parameters, options.parameters());
    PGHERD_TRY(const int standbys, synchronous_standbys(facts, options));
    choose_memory(facts, options, document.parameters);
    fit_wal_to_volume(facts, options, document.parameters);
    document.synchronous = standbys > 0 ? SynchronousMode::quorum : SynchronousMode::off;
    const Care care = read_care(live).value_or(Care{});
    document.care = care;
    add_clients(clients, live, care, document.care);
    // A leaving unit does not know the relations, and passes on all users as clients.
    if (!facts.leaving) keep_limits(facts, clients, live, care, document.care);
    document.care.monitoring.enabled = true;
    document.care.restart_when_needed = true;
    document.care.gateway.enabled = uses_gateway(facts);
    document.care.pooler.enabled = options.flag("pooler_enable");
    if (facts.peers && facts.peers->own.contains(kRelatedLink))
        document.care.site.peers = other_sites_addresses(facts);
    document.care.backup = {};
    choose_backups(facts, document.care.backup);
    JsonObject wanted = apply_document(document, live);
    keep_empty_restrictions(live, wanted);
    if (!facts.leaving) list_relation_users(clients, document.care, wanted);
    wanted["synchronous_node_count"] = std::max(standbys, 1);
    wanted["synchronous_mode_strict"] = standbys > 0 && options.flag("synchronous_mode_strict");
    const auto lag = parse_int(options.text("durability_maximum_lag_on_failover"));
    if (lag) wanted["maximum_lag_on_failover"] = *lag;
    if (const std::string pause = options.text("pause-after-unit-refresh"); !pause.empty()) {
        JsonObject section = object_or_empty(live, rollout::kSection);
        section[rollout::kPauseAfter] = pause;
        wanted[rollout::kSection] = std::move(section);
    }
    return wanted;
}

void take_backups(const JsonObject& from, JsonObject& configuration) {
    constexpr const char* kCare = "pgherd";
    constexpr const char* kBackup = "backup";
    const Json* backup = object_or_empty(from, kCare).if_contains(kBackup);
    JsonObject care = object_or_empty(configuration, kCare);
    if (backup)
        care[kBackup] = *backup;
    else
        care.erase(kBackup);
    if (care.empty())
        configuration.erase(kCare);
    else
        configuration[kCare] = std::move(care);
}

}  // namespace pgherd::charm
