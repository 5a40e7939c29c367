#include "platform/charm/clients.h"

#include <algorithm>
#include <array>
#include <set>

#include <fmt/format.h>

#include "cluster/model/default_ports.h"
#include "cluster/spec/cluster_document.h"
#include "cluster/spec/pgbouncer_charm.h"
#include "cluster/spec/relation_users.h"
#include "lib/base/text.h"
#include "platform/charm/client_names.h"
#include "platform/charm/client_roles.h"
#include "platform/charm/delivery.h"
#include "platform/charm/gateway.h"
#include "platform/charm/options.h"
#include "platform/charm/requests.h"
#include "platform/charm/tls.h"
#include "postgres/scram/scram.h"

namespace pgherd::charm {
namespace {

// An application that asks for "shop_*" gets all databases whose names begin with "shop_".
constexpr std::size_t kShortestPrefix = 3;
constexpr std::array kLoginFields{"username", "password", "uris", "read-only-uris"};

struct Host {
    std::string name;
    int port = kDefaultPostgresPort;
    std::string text() const { return fmt::format("{}:{}", name, port); }
};

enum class Route : std::uint8_t { direct, gateway, pooler };

Route chosen_route(const Facts& facts) {
    if (uses_gateway(facts)) return Route::gateway;
    return Options(facts.config).flag("pooler_enable") ? Route::pooler : Route::direct;
}

// Where clients connect to. The gateway or pooler of any member routes to the primary, or to standbys.
struct Hosts {
    Hosts(const Facts& facts, Route route) {
        const auto service = [&](std::string_view kind) {
            return fmt::format("{}-{}.{}.svc.cluster.local", facts.application(), kind, facts.model);
        };
        if (route == Route::gateway) {
            primary = {service("gateway"), kGatewayPort};
            readers = {service("gateway"), kStandbyGatewayPort};
        } else if (route == Route::pooler) {
            primary = {service("pooler"), kDefaultPoolerPort};
            readers = {service("pooler"), 6433};
        } else {
            primary = {service("primary")};
            readers = {service("replicas")};
        }
        if (facts.units < 2) readers = primary;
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
    return !name.empty() && name.size() <= 63 && !std::ranges::contains(kTaken, name) &&
           std::ranges::all_of(name, is_plain);
}

// It is known by what it asks for, because its application may have any name.
bool is_pgbouncer_charm(const Request& request) {
    if (value_in(request.asked, "database") != pgbouncer_charm::kDatabase) return false;
    const auto powers = powers_of(value_in(request.asked, "extra-user-roles"));
    return powers && std::ranges::count(powers->rights, "superuser") > 0;
}

class Server {
  public:
    Server(const Facts& facts, Changes& changes)
        : facts_(facts),
          changes_(changes),
          hosts_(facts, chosen_route(facts)),
          direct_hosts_(facts, Route::direct),
          extensions_(Options(facts.config).extensions()),
          issued_(issued_certificate(facts, Viewer::client)) {
        if (facts.cluster) live_ = read_care(facts.cluster->configuration).value_or(Care{});
    }

    Clients serve() {
        std::vector<std::pair<const Relation*, std::vector<Request>>> all;
        for (const Relation& relation : facts_.relations)
            if (auto requests = requests_in(relation))
                all.emplace_back(&relation, std::move(*requests));
            else
                refuse(relation, requests.error().message);
        // Those that ask for a prefix come last, when it is known which databases there are.
        for (const bool many : {false, true})
            for (auto& [relation, requests] : all)
                for (Request& request : requests) {
                    if (asks_for_many(request) != many) continue;
                    if (relation->endpoint == "database")
                        serve_client(request);
                    else
                        serve_old_client(request);
                }
        for (const auto& [relation, requests] : all) {
            for (const Request& request : requests) renew_tls_secret(request);
            tell_answers(*relation, requests, changes_);
        }
        if (tls_renewed_) tell(changes_, *facts_.peers, true, {{"tls", tls_mark()}});
        settle_other_users();
        release_chosen_names(facts_, live_, clients_.wishes, changes_);
        return std::move(clients_);
    }

  private:
    std::string user_of(const Request& request) const { return charm::user_of(facts_, request); }

    static bool asks_for_many(const Request& request) {
        return value_in(request.asked, "database").ends_with('*');
    }

    // A pooler is not sent through another one.
    const Hosts& hosts_for(const Request& request) const {
        return is_pgbouncer_charm(request) ? direct_hosts_ : hosts_;
    }

    // One that has a login from an earlier build keeps it up to date.
    bool can_be_served(const Request& request) {
        if (request.asked.contains("entity-type")) {
            refuse(*request.relation, "additional users and groups (entity-type) are not supported");
            return request.is_served();
        }
        if (request.relation->is_offer && request.wants_in_secret("password")) {
            refuse(*request.relation,
                   fmt::format("Juju shares no secrets with an offer. Use `juju offer {}:database` instead",
                               facts_.application()));
            return false;
        }
        return true;
    }

    void serve_client(Request& request) {
        if (!can_be_served(request)) return;
        const std::string asked = value_in(request.asked, "database");
        const bool many = asks_for_many(request);
        const std::string prefix = asked.substr(0, asked.size() - (many ? 1 : 0));
        if (many && prefix.size() < kShortestPrefix) return complain("Prefix too short");
        const bool pgbouncer = is_pgbouncer_charm(request);
        if (!pgbouncer && !is_database_name(prefix)) return complain("invalid database name");
        const auto powers = powers_of(value_in(request.asked, "extra-user-roles"));
        if (!powers) return complain("invalid role(s) for extra user roles");
        const auto chosen = settle_chosen_login(facts_, request, live_, changes_);
        if (!chosen) return complain(chosen.error().message);
        if (!*chosen) return;

        const std::vector<std::string> databases = many ? databases_with(prefix) : std::vector{asked};
        if (!many && !pgbouncer) wish_database(request, asked);
        UserWish& user = wish_user(request, pgbouncer ? std::vector<std::string>{} : databases, *powers);
        if (pgbouncer) user.roles.emplace_back(pgbouncer_charm::kRole);
        const bool begins =
            gets_secrets(request) ? secret_id(request, "secret-user").empty() : !request.is_served();
        if (begins || is_unknown(request)) {
            const auto secret = login_of(request, databases, **chosen, user);
            if (!begins && !secret) return forget_removed_login(request);
            if (begins && (!secret || !is_ready(request, user))) return;
            if (begins && gets_secrets(request)) offer_secrets(request, *secret);
        }
        if (!facts_.cluster) return;  // it knows the version, and which databases there are
        const Bag addresses{{"endpoints", hosts_for(request).primary.text()},
                            {"read-only-endpoints", hosts_for(request).readers.text()},
                            {"prefix-databases", many ? join(databases, ",") : ""}};
        const bool moved = std::ranges::any_of(addresses, [&](const auto& field) {
            return value_in(request.answer, field.first) != field.second;
        });
        const bool lacks_fields =
            !request.wants_in_secret("password") && !request.answer.contains("password");
        if (moved || lacks_fields || is_unknown(request)) renew_login(request, databases);
        for (const auto& [key, value] : addresses) request.answer[key] = value;
        request.answer["database"] = asked;
        request.answer["version"] = facts_.cluster->version;
        settle_plain_fields(request);
    }

    // A relation that was suspended under an earlier release may have lost its secrets, so it is served anew.
    void forget_removed_login(Request& request) const {
        const auto seen = facts_.secrets.find(request.label("user"));
        if (seen == facts_.secrets.end() || seen->second) return;
        for (const char* field : {"secret-user", "secret-tls", "password"}) request.answer[field] = "";
    }

    // Another model may have Juju 2.9, where the library fails on the address of a secret.
    static bool gets_secrets(const Request& request) {
        return request.wants_in_secret("password") ||
               !(request.relation->is_offer || request.relation->is_consumer());
    }

    // Lets the application read its secrets, and says where they are.
    void offer_secrets(Request& request, const SecretSeen& login) {
        const auto offer = [&](const char* key, const SecretSeen& secret) {
            if (!secret.granted.contains(request.relation->application))
                changes_.grants.push_back({secret.id, request.relation->key()});
            request.answer[key] = secret_address(secret.id);
        };
        offer("secret-user", login);
        if (const auto* tls = ask_secret(facts_, request.label("tls"), changes_); tls && *tls)
            offer("secret-tls", **tls);
    }

    // The addresses in a login follow the cluster: readers get standbys once there are some.
    void renew_login(Request& request, const std::vector<std::string>& databases) {
        const Bag* content = ask_content(facts_, request.label("user"), changes_);
        if (!content) return;
        const Bag wanted = login(request, value_in(*content, "password"), databases);
        if (const std::string id = secret_id(request, "secret-user"); !id.empty() && *content != wanted)
            changes_.changed_secrets.push_back({id, wanted});
        if (request.wants_in_secret("password")) return;
        for (const char* field : kLoginFields) request.answer[field] = value_in(wanted, field);
    }

    // An application that keeps the password secret does not get it through a URI that it has not named.
    void settle_plain_fields(Request& request) const {
        if (request.wants_in_secret("password"))
            for (const char* field : kLoginFields) request.answer[field] = "";
        const Bag tls = tls_content(request);
        const auto is_plain_field = [&](const char* field) {
            return !gets_secrets(request) || !request.wants_in_secret(field);
        };
        request.answer["tls"] = is_plain_field("tls") ? value_in(tls, "tls") : "";
        request.answer["tls-ca"] = is_plain_field("tls-ca") && issued_ ? issued_->authorities : "";
    }

    // Empty if the application has not been given that secret.
    static std::string secret_id(const Request& request, std::string_view field) {
        const std::string address = value_in(request.answer, field);
        return address.substr(address.rfind('/') + 1);
    }

    // Those of relations, also of former ones, and those that people have added to the configuration.
    std::vector<std::string> databases_with(std::string_view prefix) const {
        std::set<std::string> found;
        for (const auto* all : {&clients_.wishes.databases, &live_.databases})
            for (const auto& [name, database] : *all)
                if (name.starts_with(prefix) && !database.absent) found.insert(name);
        return {found.begin(), found.end()};
    }

    // What the secret of a user tells. Without a database there is no address to connect to.
    Bag login(const Request& request, const std::string& password,
              const std::vector<std::string>& databases) const {
        const std::string name = user_of(request);
        Bag content{{"username", name}, {"password", password}};
        if (databases.empty()) return content;
        content["uris"] = uri(name, password, hosts_for(request).primary, databases.front());
        content["read-only-uris"] = uri(name, password, hosts_for(request).readers, databases.front());
        return content;
    }

    // The secret with the user's login, once there is one. A new one is only added now.
    std::optional<SecretSeen> login_of(const Request& request, const std::vector<std::string>& databases,
                                       const std::string& chosen_password, UserWish& user) {
        const std::string label = request.label("user");
        const auto* secret = ask_secret(facts_, label, changes_);
        if (!secret) return {};
        if (!*secret) {
            const std::string password =
                chosen_password.empty() ? new_password(facts_, label) : chosen_password;
            user.password = verifier(password, label);
            changes_.secrets.push_back({label, login(request, password, databases)});
            changes_.secrets.push_back({request.label("tls"), tls_content(request)});
            changes_.again = true;
            return {};
        }
        if (!facts_.cluster) return *secret;
        // The hook that added the secret may have failed to tell the cluster.
        const Bag* content = ask_content(facts_, label, changes_);
        if (!content) return {};
        settle_password(request, value_in(*content, "password"), label, user);
        return *secret;
    }

    // The old interface has no secrets: the login stands in the relation's data, and is kept there.
    void serve_old_client(const Request& request) {
        const Relation& relation = *request.relation;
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
        const std::string user = user_of(request);
        std::string password = value_in(relation.own, "password");
        const bool fresh = password.empty();
        if (fresh) password = new_password(facts_, relation.key());
        wish_database(request, database);
        const bool admin = relation.endpoint == "db-admin";
        UserWish& wanted =
            wish_user(request, {database},
                      {.rights = admin ? std::vector<std::string>{"superuser"} : std::vector<std::string>{}});
        if (value_in(relation.own, "host").empty() || is_unknown(request))
            settle_password(request, password, relation.key(), wanted);
        if (fresh) {
            // Without a host nobody takes it for a login. It becomes one when the user is there.
            tell(changes_, relation, true, {{"password", password}});
            changes_.again = true;
            return;
        }
        if (!is_ready(request, wanted)) return;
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

    // What clients have to know of the certificates. Version 1 reads `tls` as JSON.
    Bag tls_content(const Request& request) const {
        if (!request.is_version_1())
            return {{"tls", issued_ ? "True" : "False"}, {"tls-ca", issued_ ? issued_->authorities : "none"}};
        return issued_ ? Bag{{"tls", "true"}, {"tls-ca", issued_->authorities}} : Bag{{"tls", "false"}};
    }
    std::string tls_mark() const {
        return derived_password(issued_ ? issued_->authorities : "none", "told").substr(0, kSaltLength);
    }

    // Clients learn when there is another authority, or none any more. One that gets its login only now, or
    // whose relation was suspended, may have missed that.
    void renew_tls_secret(const Request& request) {
        const std::string id = secret_id(request, "secret-tls");
        if (id.empty()) return;
        if (value_in(facts_.peers->own, "tls") != tls_mark()) {
            tls_renewed_ = true;
        } else {
            if (!facts_.secrets.contains(request.label("user"))) return;  // its login is settled
            const Bag* content = ask_content(facts_, request.label("tls"), changes_);
            if (!content || *content == tls_content(request)) return;
        }
        changes_.changed_secrets.push_back({id, tls_content(request)});
    }

    // The cluster learns the password, unless it has it already.
    void settle_password(const Request& request, const std::string& password, std::string_view label,
                         UserWish& user) {
        if (scram_accepts(live_password(request), password)) return;
        user.password = verifier(password, label);
    }

    // The first who asks for a database owns it; all may write in it.
    void wish_database(const Request& request, const std::string& name) {
        DatabaseWish& wanted = clients_.wishes.databases[name];
        if (wanted.owner.empty()) wanted.owner = user_of(request);
        wanted.extensions = extensions_;
    }
    UserWish& wish_user(const Request& request, std::vector<std::string> databases, Powers powers) {
        UserWish& user = clients_.wishes.users[user_of(request)];
        user.writes = std::move(databases);
        user.roles = std::move(powers.roles);
        user.rights = std::move(powers.rights);
        // An application that chooses its name must not get the role of somebody else by it.
        user.adopt = user_of(request).starts_with(kClientPrefix);
        return user;
    }

    // A request that is gone takes its user along, but no data. One that asks for something in vain keeps
    // the login that it has.
    void settle_other_users() {
        for (const auto& [name, user] : live_.users) {
            if (!name.starts_with(kClientPrefix) || clients_.wishes.users.contains(name)) continue;
            if (is_asked_for(facts_, name)) {
                clients_.wishes.users[name] = user;
                continue;
            }
            if (is_other_sites_relation_user(facts_.cluster->configuration, name)) continue;
            clients_.wishes.users[name].absent = true;
            // That charm does not always remove its second superuser.
            if (std::ranges::count(user.roles, pgbouncer_charm::kRole) > 0)
                clients_.wishes.users[pgbouncer_charm::lookup_user(name)].absent = true;
        }
    }

    // Whether the login works by now. If that is a matter of moments, another hook looks again.
    bool is_ready(const Request& request, const UserWish& user) {
        if (!facts_.cluster || !facts_.cluster->takes_writes()) return false;
        if (user.password.empty() && facts_.cluster->ready_users.contains(user_of(request))) return true;
        if (!facts_.cluster->accounts_fail) changes_.again = true;
        return false;
    }

    std::string live_password(const Request& request) const {
        const auto found = live_.users.find(user_of(request));
        return found == live_.users.end() || found->second.absent ? std::string() : found->second.password;
    }

    // The application has a login that the cluster does not know: the relation was suspended, or there were
    // no units for a while and the cluster is a new one.
    bool is_unknown(const Request& request) const { return facts_.cluster && live_password(request).empty(); }

    void complain(std::string trouble) {
        if (clients_.trouble.empty()) clients_.trouble = std::move(trouble);
    }

    void refuse(const Relation& relation, std::string_view reason) {
        complain(fmt::format("Cannot serve {} ({}): {}", relation.application, relation.key(), reason));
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
    const std::optional<Issued> issued_;  // for clients
    bool tls_renewed_ = false;
    Care live_;
    Clients clients_;
};

}  // namespace

Clients serve_clients(const Facts& facts, Changes& changes) {
    // Juju breaks all relations of a unit that is removed, although they go on for the application.
    if (facts.leaving) {
        const Care live = facts.cluster ? read_care(facts.cluster->configuration).value_or(Care{}) : Care{};
        return {.wishes = {live.databases, live.users}};
    }
    return Server(facts, changes).serve();
}

}  // namespace pgherd::charm
