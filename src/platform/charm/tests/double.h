// A small double of everything around a hook: Juju's state, containers, the Kubernetes API and the cluster.
//
// It does what was seen on a genuine Juju 4.0.13: what a hook sets takes effect when the hook has ended well,
// a grant in the hook that adds its secret is lost, a replaced container has lost everything. By Juju's
// source, a grant to an offer that this model consumes fails the hook.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "cluster/spec/cluster_document.h"
#include "lib/base/text.h"
#include "lib/json/difference.h"
#include "lib/json/fields.h"
#include "lib/json/yaml.h"
#include "platform/charm/delivery.h"
#include "platform/charm/hook.h"
#include "platform/charm/options.h"
#include "platform/charm/reconcile.h"
#include "platform/charm/requests.h"

namespace pgherd::charm {

struct Killed {};  // thrown where a hook dies

class Double {
  public:
    struct Unit {
        std::optional<std::string> mark = "";  // of its container; nothing: it does not answer
        std::string watched;
        std::string trusted;          // by its programs
        std::string authorities;      // of the members that it verifies
        std::string password;         // of the superuser
        bool secret_changed = false;  // Juju says so until a hook has ended well
        UnitStatus status;
        bool has_member = false;
    };
    struct StoredSecret {
        std::string id;
        Bag content;
        std::set<std::string> granted;
    };

    std::string leader = "pgherd/0";
    std::map<std::string, Unit> units{{"pgherd/0", {}}};
    JsonObject config = usual_options();
    Bag peers;
    std::map<int, Relation> relations;
    std::map<std::string, StoredSecret> secrets;  // by label
    std::map<std::string, Bag> foreign_secrets;   // that the application may read, by address
    bool trusted = true;
    bool services = false;
    std::optional<JsonObject> configuration;  // of the cluster, once there is one
    std::set<std::string> ready_users;
    std::uint64_t seed = 1;
    int year = 0;
    bool again = false;                // a hook wants another one
    std::optional<ErrorCode> refusal;  // of the next change of the cluster's configuration

    // A unit that leads only later hears of it, too. That stands for the close look of `leader-elected`.
    void change_foreign_secret(const std::string& address, Bag content) {
        foreign_secrets[address] = std::move(content);
        for (auto& [name, unit] : units) unit.secret_changed = true;
    }

    // What agents and stewards do when they are left alone.
    void let_cluster_work() {
        if (!trusted) return;
        for (auto& [name, unit] : units) unit.has_member = unit.mark && !unit.mark->empty();
        const bool alive =
            std::ranges::any_of(units, [](const auto& unit) { return unit.second.has_member; });
        if (!configuration && alive) configuration = first_configuration;
        if (!configuration) return;
        ready_users.clear();
        const Care care = read_care(*configuration).value();
        for (const auto& [name, user] : care.users)
            if (!user.absent && !user.password.empty()) ready_users.insert(name);
    }

    // One hook. `killed_after`: so many calls, then it is killed; -1: it ends. `closely`: see Facts.
    void run(const std::string& unit, int killed_after = -1, bool closely = false) {
        Hook hook(*this, unit, killed_after, closely);
        try {
            if (run_hook(hook)) hook.commit();
        } catch (const Killed&) {
        }
    }

    // Everything that a person or another application can see, without what differs by chance.
    std::string visible() const {
        std::string out;
        for (const auto& [name, unit] : units)
            out += fmt::format("{}: {} {}, trusts {}, and members of {}\n", name, unit.status.word,
                               unit.status.text, join(split(trim(unit.trusted), '\n'), " "),
                               trim(unit.authorities));
        for (const auto& [name, unit] : units)
            out += fmt::format("{} has the password {}\n", name, unit.password);
        for (const auto& [id, relation] : relations) {
            for (const Request& request : requests_in(relation).value()) out += answer_to(request);
            if (relation.endpoint == "database") continue;
            for (const auto& [key, value] : relation.own)
                out += fmt::format("{} {}: {}\n", relation.key(), key, value);
        }
        if (!configuration) return out + "no cluster\n";
        for (const char* user : {"monitoring", "backup"})
            out += fmt::format("{} {}\n", user, logs_in(user) ? "logs in" : "does not log in");
        JsonObject shown = *configuration;
        if (JsonObject* care = shown.contains("pgherd") ? &shown["pgherd"].as_object() : nullptr)
            if (care->contains("users")) (*care)["users"] = users_of((*care)["users"].as_object());
        return out + to_text(sorted_keys(shown)) + "\n";
    }

  private:
    // What config-get answers before anybody has set an option; only some of it, for the sake of speed.
    static JsonObject usual_options() {
        static const JsonObject all = parse_yaml(config_yaml(), "config.yaml").value().as_object();
        JsonObject options;
        for (const auto& [name, option] : all.at("options").as_object())
            if ((name.starts_with("synchronous") || name.starts_with("durability")) &&
                option.as_object().contains("default"))
                options[name] = option.as_object().at("default");
        return options;
    }

    // A user who is to go is only there if somebody had made it before.
    static JsonObject users_of(const JsonObject& all) {
        JsonObject users;
        for (const auto& [name, user] : all)
            if (!user.as_object().contains("absent")) (users[name] = user).as_object().erase("password");
        return users;
    }

    // With the password that the members' secret has for it.
    bool logs_in(const std::string& user) const {
        const JsonObject& users = object_or_empty(object_or_empty(*configuration, "pgherd"), "users");
        return scram_accepts(text_in(object_or_empty(users, user), "password"),
                             value_in(secrets.at("database-peers.pgherd.app").content, user + "-password"));
    }

    std::string answer_to(const Request& request) const {
        std::string out;
        for (const auto& [key, value] : request.answer)
            out += fmt::format("{} {}: {}\n", request.key(), key,
                               key == "secret-user"                           ? login(request)
                               : key == "password"                            ? opens(request.answer)
                               : key == "secret-tls" || key.ends_with("uris") ? "there"
                                                                              : value);
        return out;
    }

    std::string opens(const Bag& login) const {
        const Care care = configuration ? read_care(*configuration).value() : Care{};
        const auto user = care.users.find(value_in(login, "username"));
        return user != care.users.end() && scram_accepts(user->second.password, value_in(login, "password"))
                   ? "opens"
                   : "DOES NOT OPEN";
    }

    // Whether the secret that an answer names is readable, and opens the database.
    std::string login(const Request& request) const {
        for (const auto& [label, secret] : secrets)
            if (value_in(request.answer, "secret-user").ends_with(secret.id))
                return fmt::format(
                    "{} {}",
                    secret.granted.contains(request.relation->application) ? "readable" : "NOT READABLE",
                    opens(secret.content));
        return "NO SUCH SECRET";
    }

    class Hook : public World {
      public:
        Hook(Double& around, std::string unit, int killed_after, bool closely)
            : around_(around), unit_(std::move(unit)), left_(killed_after), closely_(closely) {}

        void commit() {
            for (const auto& change : buffered_) change();
            if (around_.leader == unit_) around_.units.at(unit_).secret_changed = false;
        }

        Result<Facts> gather() override {
            step();
            Facts facts;
            facts.now = beginning_of(around_.year);
            facts.unit = unit_;
            facts.model = "m";
            facts.model_uuid = "u-u-i-d";
            facts.address = "10.1.0." + unit_.substr(unit_.find('/') + 1);
            facts.leader = around_.leader == unit_;
            facts.units = static_cast<int>(around_.units.size());
            facts.seed = fmt::format("seed {}", around_.seed++);
            facts.iterations = 1;
            facts.config = around_.config;
            facts.peers = Relation{.endpoint = "database-peers", .id = 0, .own = around_.peers};
            for (const auto& [id, relation] : around_.relations) {
                facts.relations.push_back(relation);
                if (!facts.leader) facts.relations.back().own.clear();
            }
            facts.look_closely = closely_;
            for (const auto& [label, secret] : around_.secrets)
                if (closely_) facts.own_secrets[label] = secret.id;
            const Unit& unit = around_.units.at(unit_);
            facts.secret_changed = unit.secret_changed;
            facts.mark = unit.mark;
            facts.watched = unit.watched;
            facts.watch_fails = !unit.has_member || !around_.configuration;
            if (facts.mark && unit.has_member && around_.configuration) facts.cluster = cluster();
            return facts;
        }

        Status answer(const Question& question, Facts& facts) override {
            step();
            const auto secret = around_.secrets.find(question.label);
            const bool known = secret != around_.secrets.end();
            switch (question.about) {
                case Question::About::secret:
                    facts.secrets[question.label] =
                        known ? std::optional(SecretSeen{secret->second.id, secret->second.granted})
                              : std::nullopt;
                    break;
                case Question::About::secret_content:
                    if (!known) return fail(ErrorCode::not_found, "secret not found");
                    facts.contents[question.label] = secret->second.content;
                    break;
                case Question::About::foreign_secret:
                    facts.contents[question.label] = around_.foreign_secrets[question.label];
                    break;
                case Question::About::new_key:
                    facts.contents[question.label] = {{"key", "k"}, {"csr", "csr of " + unit_}};
                    break;
                case Question::About::authority: {
                    const int generation = around_.year / kGeneration;
                    facts.authority = {{{"internal-ca", fmt::format("ca {}", generation)}},
                                       beginning_of((generation + 1) * kGeneration)};
                    break;
                }
                case Question::About::certificate:
                    if (!known) return fail(ErrorCode::not_found, "secret not found");
                    facts.certificate = secret->second.content.contains("internal-ca")
                                            ? Bag{{"certificate", "c"}, {"key", "k"}}
                                            : Bag{};
                    break;
                case Question::About::services:
                    facts.refused = !around_.trusted;
                    around_.services = facts.services = around_.trusted;
                    break;
                case Question::About::empty_store:
                    facts.refused = !around_.trusted;
                    facts.empty_store = around_.trusted;
                    break;
            }
            return {};
        }

        Status deliver(const Delivery& delivery) override {
            step();
            around_.first_configuration = parse_json_object(delivery.files.back().text)
                                              .value()["bootstrap"]
                                              .as_object()["dcs"]
                                              .as_object();
            around_.units.at(unit_).mark = delivery.mark;
            Unit& unit = around_.units.at(unit_);
            for (const File& file : delivery.files)
                if (file.path == kReceivedAuthorities)
                    unit.trusted = file.text;
                else if (file.path == kAuthorities)
                    unit.authorities = file.text;
                else if (file.path.ends_with("/superuser-password"))
                    unit.password = trim(file.text);
            return {};
        }
        Status watch(const std::string& question) override {
            step();
            around_.units.at(unit_).watched = question;
            return {};
        }
        Status command(const api::Request& /*request*/) override { return fail("this cluster has one site"); }
        Status renew_link() override { return fail("this cluster has one site"); }
        Status configure(const JsonObject& patch) override {
            step();
            if (!around_.configuration) return fail("no cluster");
            if (const auto code = std::exchange(around_.refusal, {})) return fail(*code, "refused");
            merge_patch(*around_.configuration, patch);
            return {};
        }
        Status add_secret(const NewSecret& secret) override {
            step();
            if (around_.leader != unit_) return fail("this unit is not the leader");
            if (around_.secrets.contains(secret.label)) return fail("secret with this label already exists");
            const std::string id = fmt::format("secret{}", ++around_.secrets_made_);
            added_.insert(id);
            buffered_.push_back(
                [this, secret, id] { around_.secrets[secret.label] = {id, secret.content, {}}; });
            return {};
        }
        Status change_secret(const ChangedSecret& changed) override {
            step();
            buffered_.push_back([this, changed] {
                for (auto& [label, secret] : around_.secrets)
                    if (secret.id == changed.id) secret.content = changed.content;
            });
            return {};
        }
        Status remove_secret(const std::string& id) override {
            step();
            buffered_.emplace_back([this, id] {
                std::erase_if(around_.secrets, [&](const auto& secret) { return secret.second.id == id; });
            });
            return {};
        }
        Status grant(const Grant& grant) override {
            step();
            for (const auto& [id, relation] : around_.relations)
                if (relation.is_offer && relation.key() == grant.relation)
                    return fail("sharing consumer secrets across a cross model relation not supported");
            if (added_.contains(grant.secret)) return {};  // lost, without an error
            buffered_.push_back([this, grant] {
                const int id = std::stoi(grant.relation.substr(grant.relation.find(':') + 1));
                for (auto& [label, secret] : around_.secrets)
                    if (secret.id == grant.secret && around_.relations.contains(id))
                        secret.granted.insert(around_.relations.at(id).application);
            });
            return {};
        }
        Status write(const BagChange& change) override {
            step();
            if (change.application && around_.leader != unit_) return fail("cannot write relation settings");
            buffered_.push_back([this, change] {
                const int id = std::stoi(change.relation.substr(change.relation.find(':') + 1));
                if (change.relation.starts_with("database-peers"))
                    put(around_.peers, change.values);
                else if (around_.relations.contains(id) && change.application)
                    put(around_.relations.at(id).own, change.values);
            });
            return {};
        }
        Status set_status(const UnitStatus& status, const std::string&) override {
            step();
            around_.units.at(unit_).status = status;
            return {};
        }
        void look_again() override { around_.again = true; }
        void note(const std::string&) override {}

      private:
        static constexpr int kGeneration = 10;  // years after which there is another authority
        static WallTime beginning_of(int year) { return WallTime(std::chrono::years(year)); }

        void step() {
            if (left_ == 0) throw Killed{};
            if (left_ > 0) --left_;
        }
        static void put(Bag& bag, const Bag& values) {
            for (const auto& [key, value] : values)
                if (value.empty())
                    bag.erase(key);
                else
                    bag[key] = value;
        }
        Cluster cluster() const {
            Cluster seen;
            seen.configuration = *around_.configuration;
            seen.version = "15.18";
            seen.serves = true;
            seen.mark = "1f3a";
            seen.ready_users = around_.ready_users;
            bool first = true;
            for (const auto& [name, unit] : around_.units) {
                if (!unit.has_member) continue;
                std::string member = name;
                std::ranges::replace(member, '/', '-');
                seen.members.push_back({member, first ? api::ListedRole::leader : api::ListedRole::replica,
                                        first ? "running" : "streaming"});
                first = false;
            }
            return seen;
        }

        Double& around_;
        const std::string unit_;
        int left_;
        const bool closely_;
        std::vector<std::function<void()>> buffered_;
        std::set<std::string> added_;
    };

    JsonObject first_configuration;
    int secrets_made_ = 0;
};

}  // namespace pgherd::charm
