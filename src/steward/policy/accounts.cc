#include "steward/policy/accounts.h"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::care {
namespace {

std::string id(std::string_view name) {
    return quote_identifier(name);
}

// PostgreSQL does not remember who has given a right. So whoever has one from pgherd is a member of this
// role, too, which can do nothing by itself.
std::string holders_of(std::string_view right) {
    return fmt::format("pgherd_has_{}", right);
}
bool holds_a_right(const std::string& role) {
    return std::ranges::any_of(kRights, [&](std::string_view right) { return role == holders_of(right); });
}

// PostgreSQL does not remember who has created a role either. A user with `adopt: false` is created as a
// member of this one.
constexpr const char* kCreated = "pgherd_created";

std::string locale_options(const DatabaseWish& wish) {
    std::string options;
    if (!wish.encoding.empty()) options += " ENCODING " + quote_literal(wish.encoding);
    if (!wish.locale.empty()) options += " LOCALE " + quote_literal(wish.locale);
    if (!wish.icu_locale.empty())
        options += " LOCALE_PROVIDER icu ICU_LOCALE " + quote_literal(wish.icu_locale);
    return options.empty() ? "" : " TEMPLATE template0" + options;
}

// en_US.UTF-8 is en_US.utf8, and ICU's de_DE is de-DE.
std::string plain_locale(std::string_view name) {
    std::string plain = to_lower(name);
    std::erase_if(plain, [](char c) { return c == '-' || c == '_'; });
    return plain == "posix" ? "c" : plain;
}

class ServerPlanner {
  public:
    ServerPlanner(const AccountWishes& wishes, const ServerSeen& seen) : wishes_(wishes), seen_(seen) {}

    AccountPlan plan() {
        if (wishes_.empty()) return {};
        if (!seen_.roles.contains(std::string(kGiver)))
            add("create the role that pgherd uses as the grantor of memberships",
                fmt::format("CREATE ROLE {} NOINHERIT", id(kGiver)));
        close_template();
        for (const auto& [name, user] : wishes_.users)
            if (!user.absent && may_change(name)) settle_user(name, user);
        for (const std::string& name : wishes_.databases_in_use()) {
            if (has_database(name)) {
                settle_groups(groups_of(name));
                settle_database(name);
            } else {
                plan_.problems.push_back(fmt::format(
                    "database \"{}\" does not exist, but users refer to it; add it under databases", name));
            }
        }
        for (const auto& [name, user] : wishes_.users) {
            if (user.absent || !may_change(name)) continue;
            settle_memberships(name, user);
            settle_rights(name, user);
        }
        return std::move(plan_);
    }

    AccountPlan plan_removals() {
        for (const auto& [name, database] : wishes_.databases)
            if (database.absent) remove_database(name);
        for (const auto& [name, user] : wishes_.users)
            if (user.absent && !is_somebody_elses(name) && may_change(name)) remove_user(name);
        return std::move(plan_);
    }

  private:
    void add(std::string what, std::string sql, bool secret = false) {
        plan_.statements.push_back({std::move(what), std::string(kHomeDatabase), std::move(sql), secret});
    }
    const RoleSeen* role(const std::string& name) const {
        const auto found = seen_.roles.find(name);
        return found == seen_.roles.end() ? nullptr : &found->second;
    }
    // Whether there will be such a role once the statements so far have run.
    bool has_role(const std::string& name) const {
        const auto wish = wishes_.users.find(name);
        return role(name) || (wish != wishes_.users.end() && !wish->second.absent);
    }
    bool has_database(const std::string& name) const {
        return seen_.databases.contains(name) || wishes_.databases.contains(name);
    }
    bool is_somebody_elses(const std::string& name) const {
        const auto wish = wishes_.users.find(name);
        return wish != wishes_.users.end() && !wish->second.adopt && role(name) &&
               !role(name)->member_of.contains(kCreated);
    }
    bool may_change(const std::string& name) {
        const bool of_agents = seen_.agents_users.contains(name) || name == seen_.superuser;
        if (!of_agents && !is_somebody_elses(name)) return true;
        const std::string_view why = of_agents
                                         ? "is reserved for the agents; define it in their configuration"
                                         : "already exists and was not changed; choose another name";
        if (plan_.refused.insert(name).second)
            plan_.problems.push_back(fmt::format("user \"{}\" {}", name, why));
        return false;
    }

    // One session in the template keeps everybody from creating databases. Copying it takes no right to
    // connect.
    void close_template() {
        const auto seen = seen_.databases.find("template1");
        if (seen == seen_.databases.end() || !seen->second.open_to_all) return;
        add("revoke public access to database \"template1\"",
            "REVOKE CONNECT ON DATABASE template1 FROM PUBLIC");
        add("terminate user sessions in database \"template1\"",
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'template1' AND NOT "
            "has_database_privilege(usesysid, 'template1', 'CONNECT')");
    }

    void settle_user(const std::string& name, const UserWish& wish) {
        const RoleSeen* seen = role(name);
        std::string options;
        if (!seen || seen->login != wish.login) options += wish.login ? " LOGIN" : " NOLOGIN";
        const bool inherit = wish.inherit.value_or(!seen || seen->inherit);
        std::string regrants;
        if (inherit != (!seen || seen->inherit)) {
            options += inherit ? " INHERIT" : " NOINHERIT";
            if (seen && seen_.memberships_have_options)
                for (const std::string& group : seen->given)
                    regrants += fmt::format("; GRANT {} TO {} WITH INHERIT {} GRANTED BY {}", id(group),
                                            id(name), inherit, id(kGiver));
        }
        if (wish.connections != (seen ? seen->connections : -1))
            options += fmt::format(" CONNECTION LIMIT {}", wish.connections);
        const bool new_password = !wish.password.empty() && (!seen || seen->password != wish.password);
        if (new_password) options += fmt::format(" PASSWORD {}", quote_literal(wish.password));
        if (!seen && !wish.adopt) {
            make_role(kCreated);
            options += " IN ROLE " + id(kCreated);
        }
        if (options.empty()) return;
        add(fmt::format("{} user \"{}\"", seen ? "change" : "create", name),
            fmt::format("{} ROLE {}{}{}", seen ? "ALTER" : "CREATE", id(name), options, regrants),
            new_password);
    }

    // A role that nobody logs in with, and that has no rights by itself.
    void make_role(const std::string& name) {
        if (!role(name) && made_.insert(name).second)
            add(fmt::format("create role \"{}\"", name), "CREATE ROLE " + id(name));
    }

    void settle_groups(const Groups& groups) {
        for (const std::string& group : {groups.reads, groups.writes, groups.heirs}) make_role(group);
        const RoleSeen* writers = role(groups.writes);
        if (!writers || !writers->member_of.contains(groups.reads))
            add("grant read access to writers",
                fmt::format("GRANT {} TO {}", id(groups.reads), id(groups.writes)));
    }

    void settle_database(const std::string& name) {
        const DatabaseWish wish =
            wishes_.databases.contains(name) ? wishes_.databases.at(name) : DatabaseWish{};
        const auto seen = seen_.databases.find(name);
        const std::string owner = known_owner(name, wish);
        const bool fresh = seen == seen_.databases.end();
        if (fresh) {
            add(fmt::format("create database \"{}\"", name),
                fmt::format("CREATE DATABASE {}{}{} ALLOW_CONNECTIONS false", id(name),
                            owner.empty() ? "" : " OWNER " + id(owner), locale_options(wish)));
        } else {
            if (!owner.empty() && seen->second.owner != owner) give_database(name, owner);
            compare_locale(name, wish, seen->second);
        }
        const std::string mark = wish.init_sql.empty() ? ""
                                                       : fmt::format("; ALTER DATABASE {} SET {} = 'pending'",
                                                                     id(name), kInitSqlPending);
        const std::string readers = groups_of(name).reads;
        const std::string invite =
            fmt::format("GRANT CONNECT, TEMPORARY ON DATABASE {} TO {}", id(name), id(readers));
        // A database opens when it is closed to strangers, so an interruption leaves none that is open to
        // all.
        if (fresh || seen->second.unfinished)
            add(fmt::format("allow connections to database \"{}\"", name),
                fmt::format(
                    "REVOKE ALL ON DATABASE {0} FROM PUBLIC; {1}; ALTER DATABASE {0} ALLOW_CONNECTIONS "
                    "true{2}",
                    id(name), invite, mark));
        else if (!seen->second.guests.contains(readers))
            add(fmt::format("grant its users access to database \"{}\"", name), invite);
    }

    void compare_locale(const std::string& name, const DatabaseWish& wish, const DatabaseSeen& seen) {
        const auto compare = [&](std::string_view key, const std::string& wished, const std::string& actual) {
            if (!wished.empty() && plain_locale(wished) != plain_locale(actual))
                plan_.problems.push_back(
                    fmt::format("the {} of database \"{}\" is \"{}\" and cannot be changed to \"{}\"; "
                                "correct the spec, or dump the data into a new database",
                                key, name, actual, wished));
        };
        const auto known = seen_.encodings.find(wish.encoding);
        compare("encoding", known == seen_.encodings.end() ? wish.encoding : known->second, seen.encoding);
        compare("locale", wish.locale, seen.locale);
        compare("ICU locale", wish.icu_locale, seen.icu_locale);
    }

    void give_database(const std::string& name, const std::string& owner) {
        add(fmt::format("change the owner of database \"{}\" to \"{}\"", name, owner),
            fmt::format("ALTER DATABASE {} OWNER TO {}", id(name), id(owner)));
    }

    // Empty if there is no such role, or no wish.
    std::string known_owner(const std::string& name, const DatabaseWish& wish) {
        if (is_somebody_elses(wish.owner)) return "";
        if (wish.owner.empty() || has_role(wish.owner)) return wish.owner;
        plan_.problems.push_back(fmt::format(
            "cannot change the owner of database \"{}\" to \"{}\": role does not exist; add it under users",
            name, wish.owner));
        return "";
    }

    std::set<std::string> wished_memberships(const std::string& name, const UserWish& wish) {
        std::set<std::string> wished;
        for (const std::string& database : wish.reads)
            if (has_database(database)) wished.insert(groups_of(database).reads);
        for (const std::string& database : wish.writes)
            if (has_database(database)) wished.insert(groups_of(database).writes);
        for (const auto& [database, its] : wishes_.databases)
            if (its.owner == name && !its.absent)
                wished.insert({groups_of(database).writes, groups_of(database).heirs});
        for (const std::string& other : wish.roles) {
            if (has_role(other))
                wished.insert(other);
            else
                plan_.problems.push_back(
                    fmt::format("cannot make \"{}\" a member of \"{}\": role does not exist", name, other));
        }
        return wished;
    }

    const RoleSeen& role_or_nothing(const std::string& name) const {
        static const RoleSeen nothing;
        return role(name) ? *role(name) : nothing;
    }

    void settle_memberships(const std::string& name, const UserWish& wish) {
        const RoleSeen& seen = role_or_nothing(name);
        const std::set<std::string> wished = wished_memberships(name, wish);
        for (const std::string& group : wished)
            if (!seen.member_of.contains(group))
                add(fmt::format("make \"{}\" a member of \"{}\"", name, group), membership(group, name));
        for (const std::string& group : seen.given)
            if (!wished.contains(group) && !holds_a_right(group))
                add(fmt::format("revoke the membership of \"{}\" in \"{}\"", name, group),
                    end_of_membership(group, name));
    }

    // Only who may administer a role can give it to others.
    static std::string membership(const std::string& group, const std::string& name) {
        return fmt::format("GRANT {0} TO {2} WITH ADMIN OPTION; GRANT {0} TO {1} GRANTED BY {2}", id(group),
                           id(name), id(kGiver));
    }
    static std::string end_of_membership(const std::string& group, const std::string& name) {
        return fmt::format("REVOKE {} FROM {} GRANTED BY {}", id(group), id(name), id(kGiver));
    }

    void settle_rights(const std::string& name, const UserWish& wish) {
        for (const std::string_view right : kRights) {
            const std::string holders = holders_of(right);
            const bool wished = std::ranges::contains(wish.rights, right);
            if (wished == role_or_nothing(name).given.contains(holders)) continue;
            if (wished) make_role(holders);
            add(fmt::format("{} \"{}\" the attribute \"{}\"", wished ? "grant" : "revoke from", name, right),
                fmt::format("ALTER ROLE {} {}{}; {}", id(name), wished ? "" : "no", right,
                            wished ? membership(holders, name) : end_of_membership(holders, name)));
        }
    }

    void remove_database(const std::string& name) {
        if (name == kHomeDatabase) {
            plan_.problems.push_back(fmt::format(
                "database \"{}\" cannot be dropped because agents and tools connect to it", name));
            return;
        }
        if (seen_.databases.contains(name))
            add(fmt::format("drop database \"{}\"", name),
                fmt::format("DROP DATABASE {} WITH (FORCE)", id(name)));
        const Groups groups = groups_of(name);
        for (const std::string& group : {groups.writes, groups.reads, groups.heirs})
            if (role(group)) remove_role(group);
    }

    void remove_user(const std::string& name) {
        if (!role(name)) return;
        add(fmt::format("disable login for user \"{}\"", name),
            fmt::format("ALTER ROLE {} NOLOGIN", id(name)));
        add(fmt::format("terminate the sessions of user \"{}\"", name),
            fmt::format("SELECT pg_terminate_backend(pid, 3000) FROM pg_stat_activity WHERE usename = {}",
                        quote_literal(name)));
        remove_role(name);
    }

    bool is_to_go(const std::string& database) const {
        const auto wish = wishes_.databases.find(database);
        return wish != wishes_.databases.end() && wish->second.absent && database != kHomeDatabase;
    }

    // What it owns goes to the heirs, database by database, as a session sees only its own one. Functions and
    // views must not go to the superuser: they would run with all rights for everybody who may use them.
    // Those of a role that is a superuser itself do so already, and some things only a superuser can own.
    void remove_role(const std::string& name) {
        const bool is_superuser = role(name)->superuser;
        // Whoever owns a database may create in it, which is not for the heirs.
        for (const auto& [database, seen] : seen_.databases)
            if (seen.owner == name && !is_to_go(database)) give_database(database, seen_.superuser);
        std::set<std::string> databases = role(name)->databases;
        databases.insert(std::string(kHomeDatabase));
        for (const std::string& database : databases) {
            if (is_to_go(database)) continue;
            const std::string heir = is_superuser ? seen_.superuser : groups_of(database).heirs;
            if (!is_superuser) make_role(heir);
            plan_.statements.push_back(
                {fmt::format("reassign objects owned by \"{}\" in database \"{}\" to \"{}\"", name, database,
                             heir),
                 database,
                 fmt::format("REASSIGN OWNED BY {0} TO {1}; DROP OWNED BY {0}", id(name), id(heir))});
        }
        add(fmt::format("drop role \"{}\"", name), "DROP ROLE " + id(name));
    }

    const AccountWishes& wishes_;
    const ServerSeen& seen_;
    std::set<std::string> made_;  // roles without a login that the plan makes
    AccountPlan plan_;
};

}  // namespace

std::set<std::string> AccountWishes::databases_in_use() const {
    std::set<std::string> names;
    for (const auto& [name, database] : databases)
        if (!database.absent) names.insert(name);
    for (const auto& [name, user] : users) {
        if (user.absent) continue;
        names.insert(user.reads.begin(), user.reads.end());
        names.insert(user.writes.begin(), user.writes.end());
    }
    return names;
}

std::set<std::string> leaving(const AccountWishes& wishes) {
    std::set<std::string> names;
    for (const auto& [name, user] : wishes.users)
        if (user.absent) names.insert(name);
    for (const auto& [name, database] : wishes.databases) {
        if (!database.absent) continue;
        const Groups groups = groups_of(name);
        names.insert({groups.reads, groups.writes, groups.heirs});
    }
    return names;
}

AccountPlan plan_server(const AccountWishes& wishes, const ServerSeen& seen) {
    return ServerPlanner(wishes, seen).plan();
}

AccountPlan plan_removals(const AccountWishes& wishes, const ServerSeen& seen) {
    return ServerPlanner(wishes, seen).plan_removals();
}

AccountPlan plan_inside(const std::string& database, const DatabaseWish& wish, const InsideSeen& seen) {
    AccountPlan plan;
    const auto add = [&](std::string what, std::string sql) {
        plan.statements.push_back(
            {fmt::format("{} in database \"{}\"", what, database), database, std::move(sql)});
    };
    if (seen.public_is_open)
        add("transfer schema public to the database owner",
            "ALTER SCHEMA public OWNER TO pg_database_owner; REVOKE CREATE ON SCHEMA public FROM PUBLIC");
    for (const std::string& grant : grants(groups_of(database), seen.gaps))
        add("set the privileges of readers and writers", grant);
    for (const std::string& extension : seen.commented) {
        add(fmt::format("remove the comment on extension \"{}\"", extension),
            fmt::format("COMMENT ON EXTENSION {} IS NULL", id(extension)));
        plan.statements.back().needed = false;
    }
    for (const std::string& extension : wish.extensions) {
        if (seen.extensions.contains(extension)) continue;
        if (seen.available.contains(extension)) {
            // To restore a dump, the owner has to drop the extension and set its comment.
            const std::string create =
                fmt::format("CREATE EXTENSION IF NOT EXISTS {} SCHEMA public CASCADE", id(extension));
            add(fmt::format("create extension \"{}\"", extension),
                seen.trusted.contains(extension)
                    ? fmt::format("SET LOCAL ROLE {}; {}", id(seen.owner), create)
                    : create);
            plan.statements.back().needed = false;
        } else {
            plan.problems.push_back(fmt::format(
                "cannot create extension \"{1}\" in database \"{0}\": it is not installed on this machine; "
                "install its package on all members (on Debian: apt-cache search postgresql-{2} {1})",
                database, extension, seen.version));
        }
    }
    // EXECUTE refuses COMMIT and ROLLBACK, so the mark goes only if all of the SQL has taken effect.
    if (seen.awaits_init_sql) {
        std::string block;
        for (const std::string& sql : wish.init_sql) block += fmt::format("EXECUTE {}; ", quote_literal(sql));
        add("run init_sql",
            fmt::format("ALTER DATABASE {} RESET {}; SET search_path = public; DO {}", id(database),
                        kInitSqlPending, quote_literal(fmt::format("BEGIN {}END", block))));
        plan.statements.back().of_user = true;
    }
    return plan;
}

}  // namespace pgherd::care
