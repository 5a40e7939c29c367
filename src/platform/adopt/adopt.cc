#include "platform/adopt/adopt.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>

#include <boost/json/array.hpp>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include "cluster/patroni/dynamic_config.h"
#include "lib/base/files.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "platform/local/user.h"
#include "postgres/config/adoption.h"
#include "postgres/host/binaries.h"

namespace pgherd::adopt {
namespace {

using Path = std::filesystem::path;

constexpr std::string_view kFormerFile = ".before-pgherd";
constexpr std::string_view kStartConf =
    "# This instance belongs to pgherd. Started from here, it could be a second primary.\ndisabled\n";

// The mount that has this path, or would have it.
std::uint64_t mount_of(Path path) {
    struct statx info{};
    while (::statx(AT_FDCWD, path.c_str(), 0, STATX_MNT_ID, &info) != 0 && path.has_relative_path())
        path = path.parent_path();
    return info.stx_mnt_id;
}

void check_place(Plan& plan, const std::string& target) {
    const std::string& source = plan.instance.data_dir;
    std::error_code error;
    plan.moves = !std::filesystem::equivalent(source, target, error);
    if (!plan.moves) return;
    const std::uint64_t mount = mount_of(source);
    if (postgres::exists(target) && !std::filesystem::is_empty(target, error))
        plan.obstacles.push_back(fmt::format(
            "{}, the member's data directory, is not empty; stop pgherd and move it aside", target));
    else if (mount != mount_of(target) || mount != mount_of(Path(source).parent_path()))
        plan.obstacles.push_back(fmt::format(
            "it cannot be moved to {}, which is on another file system; {} {}", target,
            plan.caller == Caller::init ? "keep it in place with --data-dir" : "set postgresql.data_dir to",
            source));
}

Result<bool> has_signal_file(const std::string& data_dir) {
    PGHERD_TRY(const bool standby, is_there(data_dir + "/standby.signal"));
    return standby ? true : is_there(data_dir + "/recovery.signal");
}

void check_instance(Plan& plan, const AgentConfig& member, const DynamicConfig& first) {
    const PlainInstance& instance = plan.instance;
    const auto add = [&](std::string text) { plan.obstacles.push_back(std::move(text)); };
    const Result<bool> recovers = has_signal_file(instance.data_dir);
    if (!recovers) return add(recovers.error().message);
    AgentConfig in_place = member;
    in_place.postgres.data_dir = instance.data_dir;
    in_place.postgres.config_dir = Path(instance.conf_file).parent_path();
    const Result<bool> unmanaged = postgres::awaits_adoption(in_place.postgres);
    if (!unmanaged) return add(unmanaged.error().message);
    if (!*unmanaged)
        return add(
            "it is already managed by pgherd or Patroni; point an agent's postgresql.data_dir at it instead");
    if (*recovers)
        add("it is a standby or in recovery; adopt its primary, and let the other members clone it");
    if (!member.postgres.config_dir.empty() && member.postgres.config_dir != member.postgres.data_dir)
        add("its settings will be in the data directory; remove postgresql.config_dir from the agent's "
            "configuration file");
    if (const auto programs = postgres::find_binaries(member.postgres, instance.version); !programs)
        add(programs.error().message);
    // The access files are carried over from wherever they are.
    for (const char* parameter : {"hba_file", "ident_file"})
        in_place.postgres.parameters.try_emplace(parameter, "carried");
    const std::vector<std::string> found = postgres::obstacles_to_adoption(in_place, first);
    std::ranges::for_each(found, add);
    if (!found.empty() && plan.caller == Caller::init)
        add("with `pgherd init`, such parameters belong under `parameters:` in the cluster spec");
    else if (!found.empty() && object_in(member.document, "steward"))
        add("if the agent's configuration file comes from `pgherd render`, put such parameters under "
            "`parameters:` in the cluster spec, and render again");
}

Result<std::vector<std::string>> entries_of(const std::string& file) {
    PGHERD_TRY(const std::string text, read_file(file));
    return entries_in(text, file);
}

Status carry_rules(Plan& plan, const AgentConfig& member, const std::vector<std::string>& networks) {
    const auto present = entries_of(plan.instance.access_file("hba_file", "pg_hba.conf"));
    const std::string ident_file = plan.instance.access_file("ident_file", "pg_ident.conf");
    const auto maps =
        is_there(ident_file).value_or(true) ? entries_of(ident_file) : std::vector<std::string>();
    PGHERD_TRY(plan.added,
               added_rules(member.postgres, present.value_or(std::vector<std::string>()), networks));
    if (!present || !maps) {
        plan.obstacles.push_back((present ? maps : present).error().message);
        return {};
    }
    boost::json::array rules;
    for (const auto& part : {plan.added.before, *present, plan.added.after})
        for (const std::string& rule : part) rules.emplace_back(rule);
    JsonObject postgresql = object_or_empty(plan.first_config, "postgresql");
    postgresql["pg_hba"] = std::move(rules);
    if (!maps->empty() && !postgresql.contains("pg_ident"))
        postgresql["pg_ident"] = boost::json::array(maps->begin(), maps->end());
    plan.first_config["postgresql"] = std::move(postgresql);
    return {};
}

Status write_into_data_dir(const Plan& plan) {
    const PlainInstance& instance = plan.instance;
    for (const char* name : {"/postgresql.conf", "/pg_hba.conf", "/pg_ident.conf"}) {
        const std::string file = instance.data_dir + name, former = file + std::string(kFormerFile);
        PGHERD_TRY(const bool is_kept, is_there(former));
        if (is_kept) continue;
        PGHERD_TRY(const auto text, read_if_there(file));
        if (text) PGHERD_CHECK(write_file_atomically(former, *text));
    }
    // An agent fills an empty store from this file.
    PGHERD_CHECK(
        write_file_atomically(instance.data_dir + "/patroni.dynamic.json", to_text(plan.first_config)));
    // Only postgresql.conf tells where access files of other names are, and it is about to forget that.
    for (const auto& [parameter, name] :
         {std::pair{"hba_file", "pg_hba.conf"}, {"ident_file", "pg_ident.conf"}}) {
        PGHERD_TRY(const auto text, read_if_there(instance.access_file(parameter, name)));
        if (text) PGHERD_CHECK(write_file_atomically(Path(instance.data_dir) / name, *text));
    }
    PGHERD_CHECK(write_file_atomically(instance.data_dir + "/postgresql.conf",
                                       carried_settings(instance.conf, instance.conf_file)));
    // It names the former configuration file.
    return postgres::remove_file(instance.data_dir + "/postmaster.opts");
}

Status take_files(const Plan& plan, const std::string& target) {
    const PlainInstance& instance = plan.instance;
    if (!instance.debian_name.empty())
        PGHERD_CHECK(write_file_atomically(instance.start_conf(), kStartConf, 0644));
    PGHERD_CHECK(write_into_data_dir(plan));
    if (!plan.moves) return {};
    if (::rename(instance.data_dir.c_str(), target.c_str()) != 0)
        return fail(fmt::format("cannot move {} to {}: {}", instance.data_dir, target, std::strerror(errno)));
    PGHERD_CHECK(sync_parent(instance.data_dir));
    return sync_parent(target);
}

}  // namespace

Result<Plan> make_plan(const AgentConfig& member, const std::string& instance,
                       const std::vector<std::string>& networks, Caller caller) {
    Plan plan{.caller = caller, .first_config = member.bootstrap.dcs};
    PGHERD_TRY(plan.instance, find_instance(instance));
    PGHERD_TRY(const DynamicConfig first, parse_dynamic_config(member.bootstrap.dcs));
    plan.carries_rules = member.postgres.pg_hba.empty() && first.pg_hba.empty();
    if (plan.carries_rules) PGHERD_CHECK(carry_rules(plan, member, networks));
    check_place(plan, member.postgres.data_dir);
    check_instance(plan, member, first);
    return plan;
}

std::string describe(const Plan& plan, const AgentConfig& member) {
    const PlainInstance& instance = plan.instance;
    const PostgresConfig& postgres = member.postgres;
    std::string text = fmt::format("PostgreSQL {} in {} will become member {} of cluster {}.\n",
                                   instance.version, instance.data_dir, member.name.text(), member.scope);
    const auto add = [&](const std::string& line) { text += "  - " + line + "\n"; };
    add(plan.caller == Caller::init ? "It will be restarted."
                                    : "It will be stopped. Clients cannot connect until you start pgherd.");
    add(instance.debian_name.empty()
            ? "Disable the service that currently starts it, which could otherwise start a second primary."
            : fmt::format("{} will be set to disabled, so that Debian's unit never starts it again.",
                          instance.start_conf()));
    if (plan.moves) add(fmt::format("Its directory will be renamed to {}.", postgres.data_dir));
    add(fmt::format("All members will get the settings of {}.", instance.conf_file));
    add(fmt::format("It will listen on {}, port {}.", join(postgres.listen_hosts, ", "), postgres.port));
    if (postgres.parameters.contains("ssl_cert_file"))
        add(fmt::format("It will present the certificate {}.", postgres.parameters.at("ssl_cert_file")));
    if (!postgres.superuser.password.empty())
        add(fmt::format("User {} will get the password {}.", postgres.superuser.username,
                        postgres.superuser.password_file.empty() ? "from the agent's configuration file"
                                                                 : "in " + postgres.superuser.password_file));
    if (!plan.carries_rules) {
        add("The pg_hba lines in the agent's configuration file will replace its pg_hba.conf.");
        return text;
    }
    add(fmt::format("pg_hba.conf will be, on all members:\n      {}\n      (the lines of {})\n      {}",
                    join(plan.added.before, "\n      "), instance.access_file("hba_file", "pg_hba.conf"),
                    join(plan.added.after, "\n      ")));
    const JsonObject& care = object_or_empty(plan.first_config, "pgherd");
    if (flag_in(object_or_empty(care, "gateway"), "enabled"))
        add("The gateway applies these rules to its clients' addresses, and always requires a password.");
    if (flag_in(object_or_empty(care, "pooler"), "enabled"))
        add("The pooler accepts any user with a password, from any address; restrict that with `from` in the "
            "cluster spec.");
    return text;
}

Status carry_out(const Plan& plan, const AgentConfig& member) {
    const PlainInstance& instance = plan.instance;
    const std::string& target = member.postgres.data_dir;
    PGHERD_TRY(const local::User owner, local::owner_of(instance.data_dir));
    const postgres::Identity identity{.change = owner.change, .uid = owner.uid, .gid = owner.gid};
    const std::string parent = Path(target).parent_path();
    if (!postgres::exists(parent)) PGHERD_CHECK(postgres::make_directory(identity, parent));
    for (const std::string& directory : {parent, Path(instance.data_dir).parent_path().string()})
        if (plan.moves && !postgres::may_write(identity, directory))
            return fail(fmt::format("cannot move {} to {}: its owner has no write permission on {}",
                                    instance.data_dir, target, directory));
    PGHERD_CHECK(stop(instance));
    // These directories belong to PostgreSQL's user, whose links root must not follow.
    const local::ActingAs acting(owner);
    if (const Status taken = take_files(plan, target); !taken)
        return fail(fmt::format("{}. PostgreSQL is stopped; fix the problem, and run this command again",
                                taken.error().message));
    return {};
}

}  // namespace pgherd::adopt
