// The golden list of hooks: testdata/hooks.txt.
#include "platform/charm/reconcile.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "lib/base/testing/case_file.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "lib/json/yaml.h"
#include "platform/charm/delivery.h"
#include "platform/charm/system_users.h"

namespace pgherd::charm {
namespace {

constexpr auto kFile = PGHERD_TESTDATA "/hooks.txt";
// A day before the authority in a case has to be looked at again.
const WallTime kNow = parse_iso("2026-01-01T00:00:00Z").value();

// --- facts from YAML

Bag bag_in(const JsonObject& object, std::string_view key) {
    Bag bag;
    for (const auto& [name, value] : object_or_empty(object, key))
        bag[std::string(name)] = value.is_string() ? std::string(value.get_string()) : to_text(value);
    return bag;
}

Relation read_relation(std::string_view key, const JsonObject& entry) {
    Relation relation{.endpoint = std::string(key.substr(0, key.find(':'))),
                      .id = std::stoi(std::string(key.substr(key.find(':') + 1))),
                      .application = text_in(entry, "application"),
                      .remote = bag_in(entry, "remote"),
                      .own = bag_in(entry, "own"),
                      .own_unit = bag_in(entry, "own_unit")};
    for (const auto& [unit, ignored] : object_or_empty(entry, "units"))
        relation.units[std::string(unit)] = bag_in(object_or_empty(entry, "units"), unit);
    return relation;
}

Cluster read_cluster(const JsonObject& entry) {
    Cluster cluster{.configuration = object_or_empty(entry, "configuration"), .version = "15.18"};
    for (const auto& [name, role_and_state] : object_or_empty(entry, "members")) {
        const auto words = split(std::string_view(role_and_state.as_string()), ' ');
        cluster.members.push_back(
            from_json_as<Member>(JsonObject{{"name", name}, {"role", words.at(0)}, {"state", words.at(1)}}));
    }
    for (const Json& user : list_in(entry, "ready_users")) cluster.ready_users.emplace(user.as_string());
    api::StewardReport steward;
    for (const auto& [duty, text] : bag_in(entry, "troubles"))
        steward.duties.push_back({.name = duty, .state = api::DutyState::failing, .text = text});
    const api::MemberStatus status{.needs_operator = text_in(entry, "needs_operator")};
    cluster.checks = health::check_member("", {status, steward}, flag_in(entry, "no_steward"));
    cluster.ailment = text_in(entry, "ailment");
    cluster.upgrade = text_in(entry, "upgrade");
    cluster.serves = !flag_in(entry, "demoted");
    cluster.mark = flag_in(entry, "older_agent") ? "" : "1f3a";
    return cluster;
}

// So that no case has to tell of it. The histories show how it gets there.
void add_monitoring_user(Facts& facts) {
    const JsonObject user{{"password", scram_verifier("m", login_salt(facts, "monitoring"), 1).value()}};
    merge_patch(facts.cluster->configuration,
                JsonObject{{"pgherd", JsonObject{{"users", JsonObject{{"monitoring", user}}}}}});
}

Facts read_facts(const std::string& yaml) {
    const Json json = parse_yaml(yaml, kFile).value();
    const JsonObject& entry = json.as_object();
    Facts facts;
    facts.now = kNow;
    facts.unit = fmt::format("pg/{}", number_in(entry, "unit"));
    facts.model = "m";
    facts.model_uuid = "uuid";
    facts.address = "10.1.0.1";
    facts.leader = flag_in(entry, "leader");
    facts.units = static_cast<int>(number_in(entry, "units", 1));
    facts.memory = number_in(entry, "memory");
    facts.memory_limit = number_in(entry, "memory_limit");
    facts.volume = number_in(entry, "volume");
    facts.seed = "seed";
    facts.config = object_or_empty(entry, "config");
    facts.log_rules = text_in(entry, "log_rules");
    facts.dashboards = text_in(entry, "dashboards");
    facts.has_data = flag_in(entry, "has_data");
    facts.look_closely = flag_in(entry, "look_closely");
    if (flag_in(entry, "certificate_due")) facts.due.insert(Viewer::client);
    facts.leaving = flag_in(entry, "leaving");
    facts.secret_changed = flag_in(entry, "secret_changed");
    facts.refused = flag_in(entry, "refused");
    facts.services = flag_in(entry, "services");
    facts.empty_store = flag_in(entry, "empty_store");
    if (entry.contains("peers")) {
        facts.peers = Relation{.endpoint = "database-peers", .id = 0, .own = bag_in(entry, "peers")};
        facts.peers->own.try_emplace("authority", to_iso(kNow + std::chrono::hours(1)));
    }
    if (const JsonObject authority = object_or_empty(entry, "authority"); !authority.empty())
        facts.authority = {bag_in(entry, "authority"), kNow + std::chrono::hours(24)};
    for (const auto& [key, relation] : object_or_empty(entry, "relations"))
        facts.relations.push_back(read_relation(key, relation.as_object()));
    if (const Json* cluster = entry.if_contains("cluster"))
        facts.cluster = read_cluster(cluster->as_object());
    if (facts.leader && facts.peers && facts.cluster) add_monitoring_user(facts);
    for (const auto& [label, secret] : object_or_empty(entry, "secrets")) {
        facts.secrets[std::string(label)];
        if (secret.is_null()) continue;
        auto& seen = facts.secrets[std::string(label)].emplace(text_in(secret.as_object(), "id"));
        for (const Json& name : list_in(secret.as_object(), "granted"))
            seen.granted.emplace(name.as_string());
    }
    if (entry.contains("certificate"))
        facts.certificate = flag_in(entry, "certificate") ? Bag{{"certificate", "C"}, {"key", "K"}} : Bag{};
    for (const auto& [label, ignored] : object_or_empty(entry, "contents"))
        facts.contents[std::string(label)] = bag_in(object_or_empty(entry, "contents"), label);
    const std::string container = text_in(entry, "container");
    if (container == "new") facts.mark = "";
    if (container == "ready") facts.mark = wanted_mark(facts);
    facts.watched = text_in(entry, "watched");
    facts.watch_fails = flag_in(entry, "watch_fails");
    return facts;
}

// --- changes as text

std::string_view name_of(Question::About about) {
    switch (about) {
        case Question::About::secret: return "the secret";
        case Question::About::secret_content: return "the content of";
        case Question::About::foreign_secret: return "the foreign";
        case Question::About::new_key: return "a new key for";
        case Question::About::authority: return "the authority in";
        case Question::About::certificate: return "a certificate by";
        case Question::About::services: return "the Services";
        case Question::About::empty_store: return "an empty store";
    }
    return "";
}

std::string describe(const Changes& changes) {
    std::string out;
    for (const Question& question : changes.questions)
        out += fmt::format("ask for {}{}{}\n", name_of(question.about), question.label.empty() ? "" : " ",
                           question.label);
    if (!changes.questions.empty()) return out;
    if (changes.delivery) {
        out += "give the container its layer, and";
        for (const File& file : changes.delivery->files)
            out += " " + file.path.substr(file.path.rfind('/') + 1);
        out += "\n";
        for (const File& file : changes.delivery->files)
            if (file.path == kAuthorities || (file.path == kReceivedAuthorities && !file.text.empty()))
                out += fmt::format("{} trust {}\n", file.path == kAuthorities ? "members" : "its programs",
                                   join(split(trim(file.text), '\n'), " "));
            else if (file.path.ends_with("/server.crt"))
                out += fmt::format("clients see {}\n", join(split(trim(file.text), '\n'), " "));
    }
    if (!changes.watch.empty()) out += fmt::format("watch {}\n", changes.watch);
    if (!changes.configuration.empty()) out += fmt::format("configure {}\n", to_text(changes.configuration));
    if (const auto& request = changes.site_request)
        out += fmt::format("request {} {}\n", request->method, request->path);
    for (const NewSecret& secret : changes.secrets) {
        out += fmt::format("add the secret {} with", secret.label);
        for (const auto& [key, value] : secret.content) out += " " + key;
        out += "\n";
    }
    for (const ChangedSecret& secret : changes.changed_secrets) {
        out += fmt::format("change the secret {} to", secret.id);
        for (const auto& [key, value] : secret.content) out += fmt::format(" {}={}", key, value);
        out += "\n";
    }
    for (const Grant& grant : changes.grants)
        out += fmt::format("grant {} to {}\n", grant.secret, grant.relation);
    for (const BagChange& change : changes.bags)
        for (const auto& [key, value] : change.values)
            out += fmt::format("tell {}{}: {} = {}\n", change.relation,
                               change.application ? "" : " as a unit", key, value);
    for (const std::string& text : changes.notes) out += fmt::format("note {}\n", text);
    out += fmt::format("{}: {}\n", changes.status.word, changes.status.text);
    return out + (changes.again ? "look again\n" : "");
}

TEST(Reconcile, DoesWhatTheListSays) {
    testing::check_cases(
        kFile, [](const testing::Case& test) { return describe(reconcile(read_facts(test.given.at(0)))); });
}

}  // namespace
}  // namespace pgherd::charm
