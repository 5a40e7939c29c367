#include "platform/charm_hooks/actions.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>
#include <unistd.h>

#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "lib/x509/certificate.h"
#include "platform/charm/backup_table.h"
#include "platform/charm/delivery.h"
#include "platform/charm/options.h"
#include "platform/charm/system_users.h"
#include "platform/charm/tls.h"
#include "platform/rollout/pause.h"

namespace pgherd::juju {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLongestBackup = std::chrono::hours(24);
constexpr Duration kBetweenLooks = 500ms;
constexpr Duration kStewardSilence = 30s;
constexpr Duration kAgentSilence = 5min;  // during an upgrade, which outlives a restart of the agent

// What one action has at hand. Each action gives its results, or an error whose text people get.
struct Call {
    HookWorld& world;
    HookTools& tools;
    JsonObject parameters;

    std::string text(std::string_view name) const { return text_in(parameters, name); }
};
using Results = charm::Bag;

std::string unit_name(std::string member) {
    if (const auto dash = member.rfind('-'); dash != std::string::npos) member[dash] = '/';
    return member;
}

Result<JsonObject> primary_of(Call& call) {
    PGHERD_TRY(const JsonObject cluster, call.world.agent().get(fmt::format("{}/cluster", kAgent)));
    for (const Json& entry : list_in(cluster, "members"))
        if (entry.is_object() && text_in(entry.get_object(), "role").ends_with("leader"))
            return entry.get_object();
    return fail("the cluster has no primary now");
}

// The agent beside the primary. This unit's own one is called without TLS.
std::string agent_of(Call& call, const JsonObject& primary) {
    const bool own = unit_name(text_in(primary, "name")) == call.world.variable("JUJU_UNIT_NAME");
    return own ? kAgent : address_of(primary);
}

Result<std::string> agents_password(Call& call) {
    PGHERD_TRY(const std::string text, call.world.container().read(kAgentPassword));
    return std::string(trim(text));
}

Result<Results> get_primary(Call& call) {
    PGHERD_TRY(const JsonObject primary, primary_of(call));
    return Results{{"primary", unit_name(text_in(primary, "name"))}};
}

Result<std::string> system_user(const Call& call) {
    std::string user = call.text("username").empty() ? "operator" : call.text("username");
    if (std::ranges::find(charm::kSystemUsers, std::string_view(user)) != charm::kSystemUsers.end())
        return user;
    return fail(
        fmt::format("The action can be run only for system users or Patroni: operator, replication, rewind, "
                    "monitoring, backup, patroni; not for {}",
                    user));
}

Result<Json> members_passwords(Call& call, const charm::Facts& facts) {
    return call.tools.ask({"secret-get", "--refresh", "--label", charm::members_secret(facts)});
}

Result<Results> get_password(Call& call) {
    PGHERD_TRY(const std::string user, system_user(call));
    PGHERD_TRY(const charm::Facts facts, call.world.gather());
    PGHERD_TRY(const Json content, members_passwords(call, facts));
    const std::string password = content.is_object() ? text_in(content.get_object(), user + "-password") : "";
    if (password.empty() && user == "backup")
        return fail("The user backup has no password until you run set-password for it.");
    if (password.empty()) return fail("there is no password yet; the cluster is being made");
    return Results{{"password", password}};
}

// The members follow the new secret when the number in their relation changes.
Result<Results> set_password(Call& call) {
    PGHERD_TRY(const std::string user, system_user(call));
    PGHERD_TRY(charm::Facts facts, call.world.gather());
    if (!facts.leader) return fail("The action can be run only on leader unit");
    if (!facts.peers || !facts.cluster || !facts.cluster->takes_writes())
        return fail("Not all members healthy or finished initial sync.");
    if (const std::string chosen = charm::Options(facts.config).text(charm::kSystemUsersOption);
        !chosen.empty()) {
        PGHERD_CHECK(call.world.answer({charm::Question::About::foreign_secret, chosen}, facts));
        if (facts.contents[chosen].contains(user))
            return fail("This password comes from the secret of the option system-users. Change it there.");
    }
    PGHERD_TRY(const Json content, members_passwords(call, facts));
    const std::string label = charm::members_secret(facts);
    PGHERD_CHECK(call.world.answer({charm::Question::About::secret, label}, facts));
    const auto& secret = facts.secrets[label];
    if (!secret || !content.is_object()) return fail("there is no password yet; the cluster is being made");
    charm::Bag passwords;
    for (const auto& [key, value] : content.get_object())
        if (value.is_string()) passwords.emplace(key, value.get_string());
    std::string password = call.text("password");
    if (password.empty()) password = charm::new_password(facts, user);
    if (!charm::is_usable_password(password))
        return fail("The password must consist of printable ASCII characters.");
    passwords[user + "-password"] = password;

    PGHERD_CHECK(call.world.change_secret({secret->id, passwords}));
    const auto number = parse_int(charm::value_in(facts.peers->own, "passwords")).value_or(0);
    PGHERD_CHECK(call.world.write(
        {.relation = facts.peers->key(), .values = {{"passwords", std::to_string(number + 1)}}}));
    call.world.look_again();
    return Results{{"password", password}};
}

Result<Results> promote(Call& call) {
    const std::string scope = call.text("scope");
    if (scope == "cluster") return fail("This cluster is already the primary cluster.");
    if (scope != "unit") return fail("Scope should be either cluster or unit");
    if (const Json* force = call.parameters.if_contains("force"); force && *force == Json(true))
        return fail("Superfluous force flag with unit scope");
    PGHERD_TRY(const JsonObject primary, primary_of(call));
    PGHERD_TRY(const std::string password, agents_password(call));
    PGHERD_TRY(const charm::Facts facts, call.world.gather());
    const JsonObject order{{"leader", text_in(primary, "name")}, {"candidate", facts.member()}};
    const auto done =
        call.world.agent().call("POST", fmt::format("{}/switchover", kAgent), to_text(order), password, 60s);
    if (done) return Results{};
    if (done.error().message.contains("does not match with sync_standby"))
        return fail("Unit is not sync standby");
    return fail("Switchover failed or timed out: " + done.error().message);
}

// Hands an order to the steward beside the primary. `finished`: the states in which the action ends.
Result<std::string> order_backup(Call& call, JsonObject order, std::string_view enough) {
    PGHERD_TRY(const JsonObject primary, primary_of(call));
    PGHERD_TRY(const std::string password, agents_password(call));
    const std::string url = agent_of(call, primary) + "/steward";
    const std::string id = fmt::format("action-{}-{}", boottime_now().time_since_epoch().count(), ::getpid());
    order["duty"] = "backup";
    order["id"] = id;
    Agent& agent = call.world.agent();
    PGHERD_CHECK(agent.call("POST", url, to_text(order), password));
    Duration silence{};
    for (const Instant end = boottime_now() + kLongestBackup; boottime_now() < end;) {
        call.world.wait(kBetweenLooks);
        const auto duties = agent.get(url);
        const JsonObject* state =
            duties && !duties->contains("steward")
                ? object_in(object_or_empty(object_or_empty(*duties, "backup"), "orders"), id)
                : nullptr;
        silence = state ? Duration{} : silence + kBetweenLooks;
        if (silence >= kStewardSilence) return fail("the steward beside the primary does not answer");
        if (!state) continue;
        const std::string word = text_in(*state, "state");
        if (word == "failed") return fail(text_in(*state, "text"));
        if (word == "done" || word == enough) return text_in(*state, "text");
    }
    return fail(ErrorCode::timeout, "the backup takes more than a day");
}

Result<Results> create_backup(Call& call) {
    constexpr std::array<std::pair<std::string_view, std::string_view>, 3> kTypes{
        {{"full", "full"}, {"differential", "diff"}, {"incremental", "incr"}}};
    const std::string asked = call.text("type").empty() ? "full" : call.text("type");
    const auto type = std::ranges::find(kTypes, std::string_view(asked),
                                        &std::pair<std::string_view, std::string_view>::first);
    if (type == kTypes.end())
        return fail(
            fmt::format("Invalid backup type: {}. Possible values: full, differential, incremental.", asked));
    PGHERD_CHECK(order_backup(call, {{"do", "backup"}, {"type", type->second}}, "done"));
    return Results{{"backup-status", "backup created"}};
}

// What the steward beside the primary says of backups.
Result<JsonObject> backup_duty(Call& call) {
    PGHERD_TRY(const JsonObject primary, primary_of(call));
    PGHERD_TRY(const JsonObject duties, call.world.agent().get(agent_of(call, primary) + "/steward"));
    return object_or_empty(duties, "backup");
}

// The backups that the steward beside the primary knows, and the S3 relation's data.
struct Repository {
    charm::Bag s3;
    boost::json::array backups;
};
Result<Repository> look_at_backups(Call& call) {
    PGHERD_TRY(const charm::Facts facts, call.world.gather());
    const auto s3 = std::ranges::find(facts.relations, "s3-parameters", &charm::Relation::endpoint);
    if (s3 == facts.relations.end())
        return fail("Relation with s3-integrator charm missing, cannot create/restore backup.");
    PGHERD_TRY(const JsonObject duty, backup_duty(call));
    return Repository{s3->remote, list_in(duty, "backups")};
}

Result<Results> list_backups(Call& call) {
    PGHERD_TRY(const Repository repository, look_at_backups(call));
    return Results{{"backups", charm::backup_table(repository.s3, repository.backups)}};
}

Result<Results> restore(Call& call) {
    std::string moment = call.text("restore-to-time");
    const std::string id = call.text("backup-id");
    if (moment.empty() && id.empty())
        return fail(
            "Either backup-id or restore-to-time parameters need to be provided to be able to do restore");
    if (moment.empty()) {
        PGHERD_TRY(const Repository repository, look_at_backups(call));
        for (const Json& backup : repository.backups)
            if (backup.is_object() && charm::backup_id(text_in(backup.get_object(), "label")) == id)
                moment = text_in(backup.get_object(), "label");
        if (moment.empty()) return fail("Invalid backup-id: " + id);
    }
    // The absent users are those of relations that have ended.
    PGHERD_CHECK(
        order_backup(call, {{"do", "restore"}, {"to", moment}, {"remove_absent_users", true}}, "running"));
    return Results{{"restore-status", "restore started"}};
}

Result<Results> check_before_refresh(Call& call) {
    PGHERD_TRY(const charm::Facts facts, call.world.gather());
    if (facts.cluster && !facts.cluster->upgrade.empty()) return fail("a major upgrade is under way");
    if (!facts.cluster || !facts.cluster->leader()) return fail("PostgreSQL is not running on 1+ units");
    for (const charm::Member& member : facts.cluster->members)
        if (!member.runs())
            return fail(fmt::format("PostgreSQL is not running on unit {}", unit_name(member.name)));
    if (static_cast<int>(facts.cluster->members.size()) < facts.units)
        return fail("not all members are ready yet");
    PGHERD_TRY(const JsonObject duty, backup_duty(call));
    if (duty.contains("work")) return fail("a backup is being created");
    return Results{{"result", "Charm is ready for refresh"}};
}

Result<Results> resume_refresh(Call& call) {
    PGHERD_TRY(const JsonObject configuration, call.world.agent().get(fmt::format("{}/config", kAgent)));
    const rollout::Progress noted = rollout::read_progress(configuration);
    if (noted.revision.empty()) return fail("No refresh in progress");
    if (noted.waits_after == 0)
        return fail("The refresh is not paused. A unit is being refreshed, or is not healthy yet.");
    PGHERD_CHECK(call.world.configure(rollout::progress_patch(noted, rollout::resume(noted))));
    return Results{{"result", "Refresh resumed"}};
}

// Gives what GET /upgrade says at the end. No hook runs on this unit meanwhile, so the action sets the
// status.
// `former`: when the upgrade before this one began. The agent shows that one until it has heard from the
// store.
Result<JsonObject> follow_upgrade(Call& call, const std::string& former) {
    std::string told;
    for (Instant heard = boottime_now(); boottime_now() < heard + kAgentSilence;
         call.world.wait(kBetweenLooks)) {
        auto state = call.world.agent().get(fmt::format("{}/upgrade", kAgent));
        if (!state || text_in(*state, "began") == former) continue;
        if (!rollout::is_under_way(text_in(*state, "phase"))) return state;
        heard = boottime_now();
        if (text_in(*state, "text") == told) continue;
        told = text_in(*state, "text");
        PGHERD_CHECK(call.tools.run({"action-log", "--", told}));
        PGHERD_CHECK(call.world.set_status({"maintenance", told}, ""));
    }
    return fail("This unit's agent does not answer. The upgrade may go on: see `juju status`.");
}

Result<Results> upgrade(Call& call) {
    PGHERD_TRY(const charm::Facts facts, call.world.gather());
    const std::int64_t to = number_in(call.parameters, "to", charm::Options(facts.config).postgres());
    if (to == 0) return fail("Name the major version with the parameter to, or with the option postgres.");
    PGHERD_TRY(const std::string password, agents_password(call));
    const JsonObject former =
        call.world.agent().get(fmt::format("{}/upgrade", kAgent)).value_or(JsonObject{});
    const JsonObject order{{"to", to}, {"check", flag_in(call.parameters, "check")}};
    PGHERD_CHECK(
        call.world.agent().call("POST", fmt::format("{}/upgrade", kAgent), to_text(order), password, 60s));
    const auto end = follow_upgrade(call, text_in(former, "began"));
    call.world.look_again();
    if (!end) return std::unexpected(end.error());
    if (text_in(*end, "phase") == "failed") return fail(text_in(*end, "text"));
    // Hooks tell the version when the agent's mark has changed, and by now that may be as it was before.
    if (const auto cluster = call.world.agent().cluster(facts.member(), /*with_accounts=*/false))
        PGHERD_CHECK(call.tools.run({"application-version-set", "--", cluster->version}));
    return Results{{"result", text_in(*end, "text")}};
}

// In clear, or as base64.
Result<std::string> private_key(const Call& call) {
    const std::string text = call.text("private-key");
    if (text.empty()) return make_key();
    const auto decoded = text.contains("-----BEGIN") ? Result<std::string>(text) : base64_decode(text);
    const auto keys = decoded ? read_keys(*decoded) : std::vector<std::string>{};
    if (keys.size() != 1) return fail("private-key: expected one private key as PEM, or that in base64");
    return keys.front();
}

Result<Results> set_private_key(Call& call) {
    PGHERD_TRY(charm::Facts facts, call.world.gather());
    PGHERD_TRY(const std::string key, private_key(call));
    PGHERD_TRY(const std::string request, make_request(charm::names_of_unit(facts), key));
    const std::string label = charm::key_secret(facts, charm::Viewer::client);
    using About = charm::Question::About;
    PGHERD_CHECK(call.world.answer({About::secret, label}, facts));
    if (facts.secrets[label]) PGHERD_CHECK(call.world.answer({About::secret_content, label}, facts));
    charm::Changes changes;
    charm::replace_key(facts, charm::Viewer::client, {{"key", key}, {"csr", request}}, changes);
    for (const auto& secret : changes.secrets) PGHERD_CHECK(call.world.add_secret(secret));
    for (const auto& secret : changes.changed_secrets) PGHERD_CHECK(call.world.change_secret(secret));
    for (const auto& bag : changes.bags) PGHERD_CHECK(call.world.write(bag));
    return Results{};
}

struct Action {
    std::string_view name;
    Result<Results> (*run)(Call& call);
};
constexpr std::array<Action, 13> kActions{{{"get-primary", get_primary},
                                           {"get-password", get_password},
                                           {"set-password", set_password},
                                           {"promote-to-primary", promote},
                                           {"set-tls-private-key", set_private_key},
                                           {"create-backup", create_backup},
                                           {"list-backups", list_backups},
                                           {"restore", restore},
                                           {"upgrade", upgrade},
                                           {"resume-refresh", resume_refresh},
                                           {"resume-upgrade", resume_refresh},
                                           {"pre-refresh-check", check_before_refresh},
                                           {"pre-upgrade-check", check_before_refresh}}};

}  // namespace

Status run_action(const std::string& name, HookWorld& world, HookTools& tools) {
    const auto action = std::ranges::find(kActions, std::string_view(name), &Action::name);
    if (action == kActions.end()) return fail(fmt::format("there is no action \"{}\"", name));
    PGHERD_TRY(const Json parameters, tools.ask({"action-get"}));
    Call call{world, tools, parameters.is_object() ? parameters.get_object() : JsonObject{}};
    const auto results = action->run(call);
    if (!results) {
        PGHERD_CHECK(tools.run({"action-fail", "--", results.error().message}));
        return {};
    }
    if (results->empty()) return {};
    // Juju takes results only as arguments, also a password that somebody has asked for.
    std::vector<std::string> command{"action-set"};
    for (const auto& [key, value] : *results) command.push_back(fmt::format("{}={}", key, value));
    PGHERD_CHECK(tools.run(std::move(command)));
    return {};
}

}  // namespace pgherd::juju
