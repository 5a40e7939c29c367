#include "platform/charm/clients.h"

#include <algorithm>
#include <array>
#include <set>

#include <fmt/format.h>

#include "cluster/spec/cluster_document.h"
#include "cluster/spec/pgbouncer_charm.h"
#include "lib/base/text.h"
#include "lib/json/difference.h"
#include "platform/charm/client_names.h"
#include "platform/charm/client_roles.h"
#include "platform/charm/delivery.h"
#include "platform/charm/options.h"
#include "platform/charm/tls.h"
#include "postgres/scram/scram.h"

namespace pgherd::charm {
namespace {

// An application that asks for "shop_*" gets all databases whose names begin with "shop_".
constexpr std::size_t kShortestPrefix = 3;

struct Host {
    std::string name;
    int port = 5432;
    std::string text() const { return fmt::format("{}:{}", name, port); }
};
// Where clients connect to. The pooler of any member leads to whoever is the primary, or to standbys.
struct Hosts {
    Hosts(const Facts& facts, bool pooled) {
        const auto service = [&](std::string_view kind) {
            return fmt::format("{}-{}.{}.svc.cluster.local", facts.application(), kind, facts.model);
        };
        primary = pooled ? Host{service("pooler"), 6432} : Host{service("primary")};
        readers = facts.units < 2 ? primary
                  : pooled        ? Host{service("pooler"), 6433}
                                  : Host{service("replicas")};
    }
    Host primary;
    Host readers;
};

// A password that an application has chosen may have characters that mean something in a URI.
std::string escaped(std::string_view password) {
    std::string text;
    for (const char c : password)
        text += is_plain(c) ? std::string(1, c) : fmt::format("%{:02X}", static_cast<unsigned char>(c));
    return text;
}

std::string uri(const std::string& user, const std::string& password, const Host& host,
                const std::string& database) {
    return fmt::format("postgresql://{}:{}@{}/{}", user, escaped(password), host.text(), database);
}

// Whether PostgreSQL and a URI take the name as it is.
bool is_database_name(std::string_view name) {
    constexpr std::array<std::string_view, 5> kTaken{"postgres", "template0", "template1", "databases",
                                                     pgbouncer_charm::kDatabase};
    return !name.empty() && name.size() <= 49 && std::ranges::find(kTaken, name) == kTaken.end() &&
           std::ranges::all_of(name, is_plain);
}

// It is known by what it asks for, because its application may have any name.
bool is_pgbouncer_charm(const Relation& relation) {
    if (value_in(relation.remote, "database") != pgbouncer_charm::kDatabase) return false;
    const auto powers = powers_of(value_in(relation.remote, "extra-user-roles"));
    return powers && std::ranges::count(powers->rights, "superuser") > 0;
}

class Server {
  public:
    Server(const Facts& facts, Changes& changes)
        : facts_(facts),
          changes_(changes),
          hosts_(facts, Options(facts.config).flag("pooler_enable")),
          direct_hosts_(facts, false),
          extensions_(Options(facts.config).extensions()) {
        if (facts.cluster) live_ = read_care(facts.cluster->configuration).value_or(Care{});
    }

    Clients serve() {
        for (const Relation& relation : facts_.relations) {
            if (relation.endpoint == "database" && !asks_for_many(relation)) serve_client(relation);
            if (relation.endpoint == "db" || relation.endpoint == "db-admin") serve_old_client(relation);
        }
        // By now it is known which databases there are.
        for (const Relation& relation : facts_.relations)
            if (relation.endpoint == "database" && asks_for_many(relation)) serve_client(relation);
        renew_tls_secrets();
        settle_other_users();
        release_chosen_names(facts_, live_, clients_.wishes, changes_);
        return std::move(clients_);
    }

  private:
    std::string user_of(const Relation& relation) const { return charm::user_of(facts_, relation); }

    static bool asks_for_many(const Relation& relation) {
        return value_in(relation.remote, "database").ends_with('*');
    }

    // A pooler is not sent through another one.
    const Hosts& hosts_for(const Relation& relation) const {
        return is_pgbouncer_charm(relation) ? direct_hosts_ : hosts_;
    }

    void serve_client(const Relation& relation) {
        const std::string asked = value_in(relation.remote, "database");
        if (asked.empty()) return;  // not asked yet; to write anything now would confuse the other side
        const bool many = asks_for_many(relation);
        const std::string prefix = asked.substr(0, asked.size() - (many ? 1 : 0));
        if (many && prefix.size() < kShortestPrefix) return complain("Prefix too short");
        const bool pgbouncer = is_pgbouncer_charm(relation);
        if (!pgbouncer && !is_database_name(prefix)) return complain("invalid database name");
        const auto powers = powers_of(value_in(relation.remote, "extra-user-roles"));
        if (!powers) return complain("invalid role(s) for extra user roles");
        const auto chosen = settle_chosen_login(facts_, relation, live_, changes_);
        if (!chosen) return complain(chosen.error().message);
        if (!*chosen) return;

        const std::vector<std::string> databases = many ? databases_with(prefix) : std::vector{asked};
        if (!many && !pgbouncer) wish_database(relation, asked);
        UserWish& user = wish_user(relation, pgbouncer ? std::vector<std::string>{} : databases, *powers);
        if (pgbouncer) user.roles.emplace_back(pgbouncer_charm::kRole);
        std::string address = value_in(relation.own, "secret-user");
        if (address.empty()) {
            const auto secret = login_of(relation, databases, **chosen, user);
            if (!secret || !is_ready(relation, user)) return;
            address = secret_address(secret->id);
            offer(relation, "secret-user", *secret);
            if (const auto tls = facts_.secrets.find(tls_label(relation)); tls == facts_.secrets.end())
                changes_.questions.insert({Question::About::secret, tls_label(relation)});
            else if (tls->second)
                offer(relation, "secret-tls", *tls->second);
        } else if (is_unknown(relation)) {
            static_cast<void>(login_of(relation, databases, **chosen, user));
        }
        if (!facts_.cluster) return;  // it knows the version, and which databases there are
        const Bag news{{"database", asked},
                       {"endpoints", hosts_for(relation).primary.text()},
                       {"read-only-endpoints", hosts_for(relation).readers.text()},
                       {"prefix-databases", many ? join(databases, ",") : ""},
                       {"version", facts_.cluster->version},
                       {"data", to_text(sorted_keys(without_snapshot(relation.remote)))}};
        const auto has_changed = [&](const char* key) {
            return value_in(relation.own, key) != value_in(news, key);
        };
        if (has_changed("endpoints") || has_changed("read-only-endpoints") || has_changed("prefix-databases"))
            renew_login(relation, address, databases);
        tell(changes_, relation, true, news);
    }

    // Lets the application read a secret, and says where it is.
    void offer(const Relation& relation, const std::string& key, const SecretSeen& secret) {
        if (!secret.granted.contains(relation.application))
            changes_.grants.push_back({secret.id, relation.key()});
        tell(changes_, relation, true, {{key, secret_address(secret.id)}});
    }

    // The addresses in a login follow the cluster: readers get standbys once there are some.
    void renew_login(const Relation& relation, const std::string& address,
                     const std::vector<std::string>& databases) {
        const auto content = facts_.contents.find(user_label(relation));
        if (content == facts_.contents.end()) {
            changes_.questions.insert({Question::About::secret_content, user_label(relation)});
            return;
        }
        const Bag wanted = login(relation, value_in(content->second, "password"), databases);
        if (content->second != wanted)
            changes_.changed_secrets.push_back({address.substr(address.rfind('/') + 1), wanted});
    }

    // Those of relations, also of former ones, and those that people have added to the configuration.
    std::vector<std::string> databases_with(std::string_view prefix) const {
        std::set<std::string> found;
        for (const auto* all : {&clients_.wishes.databases, &live_.databases})
            for (const auto& [name, database] : *all)
                if (name.starts_with(prefix) && !database.absent) found.insert(name);
        return {found.begin(), found.end()};
    }

    static std::string user_label(const Relation& relation) {
        return fmt::format("{}.{}.user.secret", relation.endpoint, relation.id);
    }
    // What the secret of a user tells. Without a database there is no address to connect to.
    Bag login(const Relation& relation, const std::string& password,
              const std::vector<std::string>& databases) const {
        const std::string name = user_of(relation);
        Bag content{{"username", name}, {"password", password}};
        if (databases.empty()) return content;
        content["uris"] = uri(name, password, hosts_for(relation).primary, databases.front());
        content["read-only-uris"] = uri(name, password, hosts_for(relation).readers, databases.front());
        return content;
    }

    // The secret with the user's login, once there is one. A new one is only added now.
    std::optional<SecretSeen> login_of(const Relation& relation, const std::vector<std::string>& databases,
                                       const std::string& chosen_password, UserWish& user) {
        const std::string label = user_label(relation);
        const auto secret = facts_.secrets.find(label);
        if (secret == facts_.secrets.end()) {
            changes_.questions.insert({Question::About::secret, label});
            return {};
        }
        if (!secret->second) {
            const std::string password =
                chosen_password.empty() ? new_password(facts_, label) : chosen_password;
            user.password = verifier(password, label);
            changes_.secrets.push_back({label, login(relation, password, databases)});
            changes_.secrets.push_back({tls_label(relation), tls_content()});
            changes_.again = true;
            return {};
        }
        if (!facts_.cluster) return secret->second;
        // The hook that added the secret may have failed to tell the cluster.
        const auto content = facts_.contents.find(label);
        if (content == facts_.contents.end()) {
            changes_.questions.insert({Question::About::secret_content, label});
            return {};
        }
        settle_password(relation, value_in(content->second, "password"), label, user);
        return secret->second;
    }

    // The old interface has no secrets: the login stands in the relation's data, and is kept there.
    void serve_old_client(const Relation& relation) {
        std::string database = value_in(relation.remote, "database");
        for (const auto& [name, bag] : relation.units) {
            if (database.empty()) database = value_in(bag, "database");
            if (!value_in(bag, "extensions").empty())
                return complain("extensions requested through relation");
            if (!value_in(bag, "roles").empty())
                return complain("roles requested through relation, use postgresql_client interface instead");
        }
        if (database.empty()) database = relation.application;
        if (relation.application.empty()) return;
        if (!is_database_name(database)) return complain("invalid database name");
        const std::string user = user_of(relation);
        std::string password = value_in(relation.own, "password");
        const bool fresh = password.empty();
        if (fresh) password = new_password(facts_, relation.key());
        wish_database(relation, database);
        const bool admin = relation.endpoint == "db-admin";
        UserWish& wanted =
            wish_user(relation, {database},
                      {.rights = admin ? std::vector<std::string>{"superuser"} : std::vector<std::string>{}});
        if (value_in(relation.own, "host").empty() || is_unknown(relation))
            settle_password(relation, password, relation.key(), wanted);
        if (fresh) {
            // Without a host nobody takes it for a login. It becomes one when the user is there.
            tell(changes_, relation, true, {{"password", password}});
            changes_.again = true;
            return;
        }
        if (!is_ready(relation, wanted)) return;
        const auto line = [&](const Host& host) {
            return fmt::format("dbname={} host={} password={} port={} user={}", database, host.name, password,
                               host.port, user);
        };
        tell(changes_, relation, true,
             {{"allowed-units", unit_names(relation)},
              {"allowed-subnets", subnets(relation)},
              {"host", hosts_.primary.name},
              {"port", std::to_string(hosts_.primary.port)},
              {"user", user},
              {"password", password},
              {"database", database},
              {"version", facts_.cluster ? facts_.cluster->version : ""},
              {"master", line(hosts_.primary)},
              {"standbys", facts_.units > 1 ? line(hosts_.readers) : ""}});
    }

    static std::string tls_label(const Relation& relation) {
        return fmt::format("{}.{}.tls.secret", relation.endpoint, relation.id);
    }
    // What clients have to know of the certificates.
    Bag tls_content() const {
        const auto issued = issued_certificate(facts_, Viewer::client);
        return {{"tls", issued ? "True" : "False"}, {"tls-ca", issued ? issued->authorities : "none"}};
    }

    // Clients learn when there is another authority, or none any more.
    void renew_tls_secrets() {
        const Bag content = tls_content();
        const std::string told = derived_password(value_in(content, "tls-ca"), "told").substr(0, kSaltLength);
        if (value_in(facts_.peers->own, "tls") == told) return;
        for (const Relation& relation : facts_.relations) {
            const std::string address = value_in(relation.own, "secret-tls");
            if (address.empty()) continue;
            changes_.changed_secrets.push_back({address.substr(address.rfind('/') + 1), content});
            tell(changes_, *facts_.peers, true, {{"tls", told}});
        }
    }

    // The cluster learns the password, unless it has it already.
    void settle_password(const Relation& relation, const std::string& password, std::string_view label,
                         UserWish& user) {
        if (scram_accepts(live_password(relation), password)) return;
        user.password = verifier(password, label);
    }

    // The first who asks for a database owns it; all may write in it.
    void wish_database(const Relation& relation, const std::string& name) {
        DatabaseWish& wanted = clients_.wishes.databases[name];
        if (wanted.owner.empty()) wanted.owner = user_of(relation);
        wanted.extensions = extensions_;
    }
    UserWish& wish_user(const Relation& relation, std::vector<std::string> databases, Powers powers) {
        UserWish& user = clients_.wishes.users[user_of(relation)];
        user.writes = std::move(databases);
        user.roles = std::move(powers.roles);
        user.rights = std::move(powers.rights);
        // An application that chooses its name must not get the role of somebody else by it.
        user.adopt = user_of(relation).starts_with(kClientPrefix);
        return user;
    }

    // A relation that is gone takes its user along, but no data. One that asks for something in vain keeps
    // the login that it has.
    void settle_other_users() {
        for (const auto& [name, user] : live_.users) {
            if (!name.starts_with(kClientPrefix) || clients_.wishes.users.contains(name)) continue;
            if (has_relation(name)) {
                clients_.wishes.users[name] = user;
                continue;
            }
            clients_.wishes.users[name].absent = true;
            // That charm does not always remove its second superuser.
            if (std::ranges::count(user.roles, pgbouncer_charm::kRole) > 0)
                clients_.wishes.users[pgbouncer_charm::lookup_user(name)].absent = true;
        }
    }

    bool has_relation(const std::string& user) const {
        return std::ranges::any_of(facts_.relations,
                                   [&](const Relation& relation) { return user_of(relation) == user; });
    }

    // Whether the login works by now. If that is a matter of moments, another hook looks again.
    bool is_ready(const Relation& relation, const UserWish& user) {
        if (!facts_.cluster || !facts_.cluster->leader()) return false;
        if (user.password.empty() && facts_.cluster->ready_users.contains(user_of(relation))) return true;
        if (!facts_.cluster->accounts_fail) changes_.again = true;
        return false;
    }

    std::string live_password(const Relation& relation) const {
        const auto found = live_.users.find(user_of(relation));
        return found == live_.users.end() || found->second.absent ? std::string() : found->second.password;
    }

    // The application has a login that the cluster does not know: there were no units for a while, and the
    // cluster is a new one.
    bool is_unknown(const Relation& relation) const {
        return facts_.cluster && live_password(relation).empty();
    }

    void complain(std::string trouble) {
        if (clients_.trouble.empty()) clients_.trouble = std::move(trouble);
    }

    static JsonObject without_snapshot(const Bag& bag) {
        JsonObject out;
        for (const auto& [key, value] : bag)
            if (key != "data") out[key] = value;
        return out;
    }

    static std::string unit_names(const Relation& relation) {
        std::vector<std::string> names;
        for (const auto& [name, bag] : relation.units) names.push_back(name);
        return join(names, ",");
    }

    // Clients take no login before their own networks are among the allowed ones.
    static std::string subnets(const Relation& relation) {
        std::set<std::string> all;
        for (const auto& [name, bag] : relation.units)
            for (const std::string& subnet : split(value_in(bag, "egress-subnets"), ','))
                if (!trim(subnet).empty()) all.emplace(trim(subnet));
        return join({all.begin(), all.end()}, ",");
    }

    std::string secret_address(const std::string& id) const {
        return fmt::format("secret://{}/{}", facts_.model_uuid, id);
    }
    std::string verifier(std::string_view password, std::string_view label) const {
        const std::string salt =
            derived_password(facts_.seed, fmt::format("{} salt", label)).substr(0, kSaltLength);
        return scram_verifier(password, salt, facts_.iterations).value_or("");
    }

    const Facts& facts_;
    Changes& changes_;
    const Hosts hosts_;
    const Hosts direct_hosts_;
    const std::vector<std::string> extensions_;
    Care live_;
    Clients clients_;
};

}  // namespace

Clients serve_clients(const Facts& facts, Changes& changes) {
    return Server(facts, changes).serve();
}

}  // namespace pgherd::charm
