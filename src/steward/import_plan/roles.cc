#include "steward/import_plan/roles.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "lib/base/hash.h"
#include "lib/base/text.h"
#include "steward/import_plan/settings.h"
#include "steward/import_plan/texts.h"

namespace pgherd::importing {
namespace {

// The roles with which a managed service, or another pgherd, runs the source.
constexpr auto kServiceRoles = std::to_array<std::string_view>({"rds_ad",
                                                                "rds_extension",
                                                                "rds_iam",
                                                                "rds_password",
                                                                "rds_replication",
                                                                "rds_reserved",
                                                                "rds_superuser",
                                                                "rdsadmin",
                                                                "rdsproxyadmin",
                                                                "rdsrepladmin",
                                                                "rdstopmgr",
                                                                "rdswriteforwarduser",
                                                                "cloudsqladmin",
                                                                "cloudsqlagent",
                                                                "cloudsqlconnpooladmin",
                                                                "cloudsqliam*",
                                                                "cloudsqlimportexport",
                                                                "cloudsqlinactiveuser",
                                                                "cloudsqllogical",
                                                                "cloudsqlobservability",
                                                                "cloudsqlreplica",
                                                                "cloudsqlsuperuser",
                                                                "azure_pg_admin",
                                                                "azure_superuser",
                                                                "azuresu",
                                                                "cloud_admin",
                                                                "pgherd_*"});

bool is_service_role(const std::string& name) {
    return std::ranges::any_of(kServiceRoles,
                               [&](std::string_view pattern) { return matches(pattern, name); });
}

bool is_of_pgherd(const std::string& role) {
    return role.starts_with("pgherd_");
}

bool is_md5(const std::string& stored) {
    return stored.starts_with("md5");
}

std::string digest_of(const std::string& text) {
    return text.empty() ? "" : fmt::format("{:016x}", hash_of(text));
}

std::string grant_membership(const std::string& member, const std::string& group,
                             const std::string& options) {
    return fmt::format("GRANT {} TO {}{}", quote_identifier(group), quote_identifier(member),
                       options.empty() ? "" : " WITH " + options);
}

std::string grant_privilege(const std::string& role, const std::string& privilege) {
    return fmt::format("GRANT {} TO {}", privilege, quote_identifier(role));
}

std::string alter_setting(const std::string& role, const std::string& setting) {
    return with_setting("ALTER ROLE " + quote_identifier(role), setting);
}

class RolePlanner {
  public:
    explicit RolePlanner(const RoleFacts& facts) : facts_(facts) { plan_.created = facts.created; }

    RolePlan plan() {
        std::vector<std::string> changed;
        for (const auto& [name, role] : facts_.source) {
            if (role.imports) plan_.importer = name;
            if (!existed(name) && define(name, role)) changed.push_back(name);
        }
        for (const std::string& name : changed) take_back(name);
        for (const std::string& name : changed) equip(name);
        for (const auto& [name, role] : facts_.source) {
            if (role.group_of) check_database_group(name, *role.group_of);
            if (is_service_role(name)) continue;
            if (existed(name)) kept_.push_back(name);
            if (facts_.reserved.contains(name)) continue;
            join_at_cutover(name, role);
            if (existed(name)) equip_at_cutover(name, role);
        }
        find_members_of_cluster();
        lock_dropped_roles();
        report();
        return std::move(plan_);
    }

  private:
    bool existed(const std::string& name) const {
        return facts_.reserved.contains(name) ||
               (facts_.cluster.contains(name) && !facts_.created.contains(name));
    }

    // Empty if the cluster's password is to stay.
    std::string password_option(const std::string& name, const SourceRole& role) const {
        const auto present = facts_.cluster.find(name);
        const std::string now = present == facts_.cluster.end() ? "" : present->second.password;
        std::string stored = role.password.value_or("");
        if (!role.known_password.empty() && (!role.password || is_md5(stored))) stored = role.known_password;
        const auto former = facts_.created.find(name);
        const bool changed = role.password && former != facts_.created.end() &&
                             !former->second.password_digest.empty() &&
                             former->second.password_digest != digest_of(*role.password);
        if (stored.empty()) return changed ? " PASSWORD NULL" : "";
        if (is_md5(stored) && !changed && !now.empty() && !is_md5(now)) return {};
        return " PASSWORD " + quote_literal(stored);
    }

    // False if nothing has changed on the source.
    bool define(const std::string& name, const SourceRole& role) {
        const bool service = is_service_role(name);
        const std::string definition =
            fmt::format("{} {} {} {} {}", role.attributes, role.password.value_or(""), role.groups,
                        role.settings, role.comment + join(role.privileges, "") + role.given_password);
        const Role next{.digest = digest_of(definition),
                        .awaits_password = role.login && !service && role.known_password.empty() &&
                                           (!role.password || is_md5(*role.password)),
                        .password_digest = digest_of(role.password.value_or(""))};
        const bool is_new = !facts_.cluster.contains(name);
        if (service && role.login) demoted_.push_back(name);
        if (std::exchange(plan_.created[name], next) == next && !is_new) return false;
        plan_.statements.push_back(
            fmt::format("{} ROLE {} {}", is_new ? "CREATE" : "ALTER", quote_identifier(name),
                        service ? "NOLOGIN" : role.attributes + password_option(name, role)));
        plan_.statements.push_back(
            fmt::format("COMMENT ON ROLE {} IS {}", quote_identifier(name), quote_literal(role.comment)));
        return true;
    }

    void take_back(const std::string& name) {
        const auto present = facts_.cluster.find(name);
        if (present == facts_.cluster.end()) return;
        plan_.statements.push_back(fmt::format("ALTER ROLE {} RESET ALL", quote_identifier(name)));
        for (const std::string& group : present->second.groups)
            plan_.statements.push_back(
                fmt::format("REVOKE {} FROM {}", quote_identifier(group), quote_identifier(name)));
        for (const std::string& privilege : present->second.privileges)
            plan_.statements.push_back(fmt::format("REVOKE {} FROM {}", privilege, quote_identifier(name)));
    }

    // The other groups of pgherd stand for databases and rights that are not imported.
    bool may_join(const std::string& group) const {
        const auto role = facts_.source.find(group);
        const bool of_database = role != facts_.source.end() && role->second.group_of;
        if (is_of_pgherd(group) && !of_database) return false;
        if (!existed(group)) return plan_.created.contains(group);
        return !facts_.reserved.contains(group) && (of_database || !is_service_role(group)) &&
               !facts_.cluster.at(group).superuser;
    }

    bool reaches_further(const std::string& name) const {
        return existed(name) && !facts_.cluster.at(name).other_database.empty();
    }

    std::string also(std::string_view effect, const std::string& role) const {
        return fmt::format("in the cluster it would also {} database \"{}\"", effect,
                           facts_.cluster.at(role).other_database);
    }

    void add_gain(const std::string& name, std::string detail) {
        plan_.gains.push_back({plain_name(name), std::move(detail)});
    }

    void equip(const std::string& name) {
        const SourceRole& role = facts_.source.at(name);
        for (const auto& [group, options] : role.groups)
            if (may_join(group) && !reaches_further(group))
                plan_.statements.push_back(grant_membership(name, group, options));
        for (const std::string& privilege : role.privileges)
            plan_.statements.push_back(grant_privilege(name, privilege));
        for (const std::string& setting : role.settings)
            plan_.statements.push_back(alter_setting(name, setting));
    }

    // A group that both sides have gives the source's members what it has in the cluster. They wait for the
    // cut-over, and so for their acceptance.
    void join_at_cutover(const std::string& name, const SourceRole& role) {
        const auto present = facts_.cluster.find(name);
        for (const auto& [group, options] : role.groups) {
            if (!may_join(group) || !(existed(name) || existed(group))) continue;
            if (present != facts_.cluster.end() &&
                (present->second.groups.contains(group) || present->second.groups_of_spec.contains(group)))
                continue;
            // The cluster spec cannot revoke a membership that the superuser has granted.
            const bool up_to_spec =
                existed(name) && is_of_pgherd(group) && role.groups_of_spec.contains(group);
            const bool only_for_import = role.imports && group.starts_with("pg_") && reaches_further(group);
            if (up_to_spec || only_for_import) {
                left_out_.push_back(fmt::format("{} in {}", name, group));
                continue;
            }
            plan_.at_cutover.push_back(grant_membership(name, group, options));
            if (reaches_further(group))
                add_gain(fmt::format("membership of {} in {}", name, group), also("give access to", group));
        }
    }

    // Settings and privileges on parameters apply in all databases.
    void equip_at_cutover(const std::string& name, const SourceRole& role) {
        const ClusterRole& present = facts_.cluster.at(name);
        for (const std::string& privilege : role.privileges) {
            if (std::ranges::count(present.privileges, privilege) > 0) continue;
            plan_.at_cutover.push_back(grant_privilege(name, privilege));
            if (reaches_further(name))
                add_gain(fmt::format("privilege {} for {}", privilege, name), also("apply in", name));
        }
        for (const std::string& setting : role.settings) {
            if (std::ranges::count(present.settings, setting) > 0) continue;
            plan_.at_cutover.push_back(alter_setting(name, setting));
            const std::string title = fmt::format("setting {} of role {}", setting_name(setting), name);
            if (reaches_further(name))
                add_gain(title, also("apply in", name));
            else if (std::ranges::count(present.settings, setting_name(setting), setting_name) > 0)
                add_gain(title, "it would replace the value that the cluster has");
        }
    }

    // The cluster's members of a group that both sides have get what it has on the source.
    void find_members_of_cluster() {
        for (const auto& [name, role] : facts_.cluster) {
            if (facts_.source.contains(name) || !existed(name) || role.superuser || is_service_role(name))
                continue;
            std::set<std::string> groups = role.groups_of_spec;
            std::erase_if(groups, is_of_pgherd);  // The spec names their databases.
            groups.insert(role.groups.begin(), role.groups.end());
            for (const std::string& group : groups)
                if (facts_.source.contains(group) && may_join(group))
                    add_gain(fmt::format("membership of {} in {}", name, group),
                             "only the cluster has it, and it would give access to what is imported");
        }
    }

    // Such a group is named after its database, and gets its members from the cluster spec.
    void check_database_group(const std::string& name, const Database& database) {
        if (database.name == database.target && !reaches_further(name)) return;
        add_gain(
            "role " + name,
            fmt::format("it has privileges in \"{}\", and the cluster spec would grant it to the users of "
                        "another database",
                        database.target));
    }

    // The copy may still have objects of theirs.
    void lock_dropped_roles() {
        for (auto& [name, role] : plan_.created)
            if (!facts_.source.contains(name) && std::exchange(role, {}) != Role{} &&
                facts_.cluster.contains(name))
                plan_.statements.push_back(fmt::format("ALTER ROLE {} NOLOGIN", quote_identifier(name)));
    }

    void report() {
        const auto warn = [&](const std::vector<std::string>& names, std::string_view text,
                              std::string remedy) {
            if (!names.empty())
                plan_.findings.push_back(
                    {false, fmt::format("{}: {}", text, name_list(names)), std::move(remedy)});
        };
        std::vector<std::string> unreadable;
        std::vector<std::string> hashed;
        for (const auto& [name, role] : plan_.created)
            if (role.awaits_password) (facts_.source.at(name).password ? hashed : unreadable).push_back(name);
        const std::string set_password =
            "Set their passwords in the cluster once the import has begun, or make them NOLOGIN there.";
        warn(unreadable, "only a superuser can read the passwords of these roles", set_password);
        warn(hashed, "these roles have MD5 passwords, which the cluster does not accept by default",
             set_password);
        warn(kept_,
             "these roles exist in the cluster, and keep the attributes and passwords that they have there",
             "");
        std::vector<std::string> superusers;
        for (const auto& [name, role] : facts_.source)
            if (plan_.created.contains(name) && !is_service_role(name) &&
                role.attributes.contains(" SUPERUSER"))
                superusers.push_back(name);
        warn(superusers, "these roles become superusers of the whole cluster",
             "Run ALTER ROLE name NOSUPERUSER on the source for those that should not.");
        warn(left_out_, "these memberships are not imported",
             "Give those that are needed in the cluster spec.");
        warn(demoted_,
             "these roles belong to the source's service, and are created without login or attributes", "");
    }

    const RoleFacts& facts_;
    RolePlan plan_;
    std::vector<std::string> kept_;
    std::vector<std::string> demoted_;
    std::vector<std::string> left_out_;  // memberships
};

}  // namespace

RolePlan plan_roles(const RoleFacts& facts) {
    return RolePlanner(facts).plan();
}

std::vector<Difference> compare_roles(Inventory source, Inventory cluster, const RolePlan& plan) {
    constexpr std::string_view kRole = "role ";
    const auto is_of_service = [&](const auto& entry) {
        const std::string& role = entry.second.part_of.empty() ? entry.first : entry.second.part_of;
        return role.starts_with(kRole) && is_service_role(role.substr(kRole.size()));
    };
    std::erase_if(source, [&](const auto& entry) {
        return is_of_service(entry) ||
               (!cluster.contains(entry.first) &&
                entry.first.starts_with(plain_name("membership of " + plan.importer + " in ")));
    });
    std::erase_if(cluster, [&](const auto& entry) {
        const std::string& name = entry.first;
        return is_of_service(entry) ||
               (!source.contains(name) &&
                (name.starts_with(kRole) || name.starts_with("setting ") || entry.second.part_of.empty()));
    });
    for (const auto& [name, role] : plan.created)
        if (const auto item = cluster.find(plain_name("role " + name));
            role.awaits_password && item != cluster.end() && item->second.aspects["login"] == "NOLOGIN")
            item->second.aspects.erase("login");
    std::vector<Difference> differences = compare_inventories(source, cluster);
    differences.insert(differences.end(), plan.gains.begin(), plan.gains.end());
    return differences;
}

}  // namespace pgherd::importing
