// A cluster for the tests of the operator's decisions. It takes a plan's writes as the API server would, and
// its pods and members are as the test says.
#pragma once

#include <array>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "cluster/spec/care_mark.h"
#include "lib/base/text.h"
#include "lib/json/yaml.h"
#include "platform/kubernetes/objects.h"
#include "platform/operator/reconcile.h"
#include "postgres/scram/scram.h"

namespace pgherd::kube_operator {

using Texts = std::vector<std::string>;
using kubernetes::make_section;
using kubernetes::section_at;

inline JsonObject yaml(std::string_view text) {
    const auto parsed = parse_yaml(text, "test");
    EXPECT_TRUE(parsed) << parsed.error().message;
    return parsed ? parsed->as_object() : JsonObject();
}

// Such as "apply Service shop-primary" or "POST switchover at shop-2". Checks and deliveries are left out.
inline Texts changes_of(const Plan& plan) {
    constexpr auto kVerbs =
        std::to_array({"create", "validate", "validate_new", "apply", "apply_status", "patch", "remove"});
    Texts texts;
    for (const Change& change : plan.changes) {
        const auto* write = std::get_if<Write>(&change);
        const auto* call = std::get_if<Call>(&change);
        if (call && call->request.path != "config/check")
            texts.push_back(
                fmt::format("{} {} at {}", call->request.method, call->request.path, call->member));
        if (!write || write->verb == Write::Verb::validate || write->verb == Write::Verb::validate_new ||
            (write->verb == Write::Verb::patch && write->kind == Kind::pod))
            continue;
        texts.push_back(fmt::format("{} {}{}", kVerbs.at(std::to_underlying(write->verb)),
                                    to_string(write->kind),
                                    write->kind == Kind::event ? "" : " " + write->name));
    }
    return texts;
}

inline std::string reason_of(const Plan& plan) {
    if (!plan.obstacles.empty()) return plan.obstacles.front().reason;
    return plan.pending.empty() ? "" : plan.pending.front().reason;
}

struct Example : Observed {
    bool has_gateway_command = true;  // the members' release

    // A resource that the operator has not seen yet.
    explicit Example(std::string_view spec = "{}")
        : Observed{.name_space = "prod",
                   .name = "shop",
                   .has_policies = true,
                   .authority = {{"ca.crt", "CA"}, {"ca.key", "KEY"}},
                   .gateway_certificate = {.pem = "CERTIFICATE", .key = "ITS KEY"},
                   .entropy = "first",
                   .images = {.usual = "pgherd:1"}} {
        resource = kubernetes::new_object(Kind::cluster, name);
        merge_patch(resource,
                    {{"metadata", JsonObject{{"uid", "u1"}}}, {"spec", JsonObject{{"members", 3}}}});
        change(spec);
    }

    static Example running(std::string_view spec = "{}") {
        Example cluster(spec);
        cluster.step();
        cluster.config = yaml("ttl: 8");
        cluster.run("shop-0");
        cluster.settle();
        return cluster;
    }

    // As `render` and its first start leave it.
    static Example rendered(std::string_view config) {
        Example cluster("users: {app: {}}");
        const kubernetes::Shape shape{.name = "shop",
                                      .image = "old:1",
                                      .tls_secret = "shop-tls",
                                      .tls_secret_is_optional = true,
                                      .has_hashes = true};
        for (const JsonObject& object : kubernetes::cluster_objects(shape, ""))
            cluster.objects[{kubernetes::kind_of(object), kubernetes::name_of(object)}] = object;
        cluster.config = yaml(config);
        cluster.run("shop-0");
        return cluster;
    }

    const JsonObject& pod_template() const { return template_of(stateful_set()); }
    // What the agents store when the first primary runs.
    void initialize() {
        merge_patch(object(Kind::config_map, "shop-config"),
                    yaml("metadata: {labels: {cluster-name: shop}, annotations: {initialize: '7'}}"));
    }

    void change(std::string_view patch) {
        merge_patch(resource, {{"spec", yaml(patch)}});
        make_section(resource, {"metadata"})["generation"] =
            number_in(section_at(resource, {"metadata"}), "generation") + 1;
    }

    JsonObject& object(Kind kind, const std::string& object_name) {
        JsonObject& found = objects[{kind, object_name}];
        if (found.empty()) found = kubernetes::new_object(kind, object_name);
        return found;
    }
    void put_secret(const std::string& secret, const std::string& key, const std::string& value) {
        make_section(object(Kind::secret, secret), {"data"})[key] = base64_encode(value);
        note_writer(object(Kind::secret, secret), key, "kubectl");
    }
    // The API server records who has last written each key of a Secret.
    static void note_writer(JsonObject& secret, std::string_view key, std::string_view manager) {
        const std::string field = fmt::format("f:{}", key);
        JsonArray entries;
        for (const Json& entry : list_in(object_or_empty(secret, "metadata"), "managedFields"))
            if (!section_at(entry.as_object(), {"fieldsV1", "f:data"}).contains(field))
                entries.push_back(entry);
        JsonObject entry{{"manager", manager}};
        make_section(entry, {"fieldsV1", "f:data", field});
        entries.push_back(entry);
        make_section(secret, {"metadata"})["managedFields"] = entries;
    }
    std::string secret(const std::string& secret_name, const std::string& key) const {
        return kubernetes::secret_value(find(Kind::secret, secret_name), key);
    }
    std::string verifier(const std::string& user) const {
        return text_in(section_at(config, {"pgherd", "users", user}), "password");
    }

    // The StatefulSet's pods are there and well, and `primary` leads.
    void run(const std::string& primary) {
        std::erase_if(objects, [](const auto& entry) { return entry.first.first == Kind::pod; });
        answers.clear();
        cluster.members.clear();
        for (int ordinal = 0; ordinal < replicas(); ++ordinal) {
            const std::string member = member_name(ordinal);
            const bool leads = member == primary;
            merge_patch(object(Kind::pod, member), section_at(stateful_set(), {"spec", "template"}));
            merge_patch(object(Kind::pod, member),
                        yaml("{spec: {nodeName: n}, status: {conditions: [{type: Ready, status: 'True'}]}}"));
            make_section(object(Kind::pod, member), {"metadata", "labels"})["role"] =
                leads ? "primary" : "replica";
            make_section(object(Kind::pod, member), {"spec"})["volumes"].as_array().push_back(
                yaml("name: data"));
            object(Kind::claim, "data-" + member);
            api::MemberStatus& status =
                answers[member].status = {.state = MemberState::running,
                                          .role = leads ? Role::primary : Role::replica,
                                          .server_version = 150010,
                                          .timeline = 1,
                                          .replication_state = leads ? "" : "streaming"};
            if (leads)
                status.replication.assign(replicas() - 1, {.state = "streaming", .sync_state = "quorum"});
            make_section(object(Kind::pod, member), {"metadata", "annotations"})["status"] =
                write_json(status);
            cluster.members.push_back(
                {.name = member,
                 .role = leads ? api::ListedRole::leader : api::ListedRole::quorum_standby,
                 .state = leads ? "running" : "streaming",
                 .positions = {.furthest = {.lag = 0}}});
        }
        problems.emplace();
        tell_members();
    }

    void tell_members() {
        api::StewardReport report;
        for (const char* duty : {"accounts", "backup", "certificates", "metrics", "pooler", "pooler_login",
                                 "standby_pooler", "gateway"})
            report.duties.push_back({.name = duty, .state = api::DutyState::well, .mark = care_mark(config)});
        if (!has_gateway_command) report.duties.pop_back();
        auto& users = report.duties.front().users.emplace();
        auto& passwords = report.duties.front().passwords.emplace();
        for (const auto& [user, keys] : section_at(config, {"pgherd", "users"})) {
            const std::string stored = verifier(users.emplace_back(user));
            passwords[users.back()] = stored.empty() ? "none" : scram_salt(stored);
        }
        for (auto& [member, told] : answers) {
            told.config = config;
            told.steward = report;
        }
    }

    // Changes what a member's steward reports of one duty. `fields`: as in GET /steward.
    void report(const std::string& member, const std::string& duty, std::string_view fields) {
        auto& duties = answers[member].steward.duties;
        auto found = std::ranges::find(duties, duty, &api::DutyReport::name);
        read_into(yaml(fields),
                  found == duties.end() ? duties.emplace_back(api::DutyReport{.name = duty}) : *found);
    }

    void carry_out(const Change& one) {
        if (const auto* call = std::get_if<Call>(&one)) {
            if (call->request.method == "PATCH")
                merge_patch(config, parse_json_object(call->request.body).value());
            if (!call->restart.empty()) restarts.insert(call->restart);
            return tell_members();
        }
        const auto& write = std::get<Write>(one);
        if (write.verb == Write::Verb::remove && write.name == "shop-config") config.clear();
        if (write.verb == Write::Verb::remove) objects.erase({write.kind, write.name});
        if (write.verb == Write::Verb::create)
            EXPECT_TRUE(find(write.kind, write.name).empty()) << write.name;
        if (write.verb == Write::Verb::create || write.verb == Write::Verb::apply)
            objects[{write.kind, write.name}] = write.body;
        if (write.verb == Write::Verb::apply && write.kind == Kind::deployment) {
            const Json& pods = write.body.at("spec").at("replicas");
            object(write.kind, write.name)["status"] =
                JsonObject{{"replicas", pods}, {"updatedReplicas", pods}, {"readyReplicas", pods}};
        }
        if (write.verb == Write::Verb::patch)
            merge_patch(write.kind == Kind::cluster ? resource : object(write.kind, write.name), write.body);
        if (write.kind == Kind::secret && find_own(Kind::secret, write.name).empty())
            for (const auto& [key, value] : object_or_empty(write.body, "data"))
                note_writer(object(Kind::secret, write.name), key, "pgherd");
    }

    Plan step() {
        entropy += "+";
        Plan plan = reconcile(*this);
        for (const Change& one : plan.changes) carry_out(one);
        return plan;
    }
    void settle() {
        for (int passes = 0; passes < 5; ++passes)
            if (step().changes.empty()) return;
        ADD_FAILURE() << "it goes on with " << join(changes_of(step()), ", ");
    }
};

}  // namespace pgherd::kube_operator
