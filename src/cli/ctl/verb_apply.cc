// apply: brings a cluster document into a cluster that runs.
#include <filesystem>

#include <fmt/format.h>

#include "cli/ctl/config_change.h"
#include "cli/ctl/members_here.h"
#include "cli/ctl/named_file.h"
#include "cluster/model/server_version.h"
#include "cluster/spec/cluster_document.h"
#include "cluster/spec/keep_gateway.h"
#include "cluster/spec/late_link.h"
#include "lib/base/files.h"
#include "platform/machine/shared_files.h"
#include "postgres/host/identity.h"
#include "postgres/scram/document_passwords.h"

namespace pgherd::ctl {
namespace {

// On machines of `init` or `join`, the spec's files need to exist only where they were first applied. So a
// user whose password file is not here keeps the password that it has.
void keep_absent_passwords(Context& context, Care& wanted, const Care& live, const std::string& spec_dir) {
    for (auto& [name, user] : wanted.users) {
        const auto known = live.users.find(name);
        if (user.password_file.empty() || known == live.users.end() || known->second.password.empty() ||
            is_there(std::filesystem::path(spec_dir) / user.password_file).value_or(true))
            continue;
        context.terminal.complain(fmt::format(
            "User \"{}\" keeps its password, because {} is not on this machine", name, user.password_file));
        user.password_file.clear();
    }
}

// Makes `wanted` name copies of its files. Returns the step that sends these to all machines.
Result<std::function<Status()>> share_files(Context& context, Care& wanted, const Care& live,
                                            const std::string& spec_dir) {
    PGHERD_TRY(const machine::Home home, machine::load_home());
    const auto tell_kept = [&](const std::string& path) {
        context.terminal.complain(
            fmt::format("The cluster keeps its copy of {}, which is not on this machine", path));
    };
    PGHERD_TRY(const machine::SharedFiles files,
               machine::copy_files(wanted, spec_dir, machine::files_in_use(live, home.roster.files),
                                   home.identity.cluster.roster_key, tell_kept));
    return [home, files, read_at = wall_now()] { return machine::publish_files(home, files, read_at); };
}

struct ApplyOptions {
    std::string file;
    bool dry_run = false;
};

Result<ClusterDocument> load_document(const std::string& path) {
    const bool piped = path == "-";
    PGHERD_TRY(const std::string text, read_named_file(piped ? "/dev/stdin" : path, ErrorCode::invalid));
    return read_cluster_document(text, piped ? "standard input" : path);
}

// Members come and go by other means than the configuration.
void compare_members(Context& context, const ClusterDocument& document, const ClusterView& view) {
    const auto members = static_cast<int>(view.members.size());
    if (members == document.members) return;
    context.say(
        "The cluster has {} members, but the spec has {}: add or remove members with `pgherd up SPEC` on one "
        "machine, or with `kubectl scale` on Kubernetes",
        members, document.members);
}

// The first member that tells its version speaks for all. The leader comes first, as a standby may be the
// last one to get a major upgrade.
Status compare_versions(Context& context, const ClusterDocument& document, const ClusterView& view) {
    if (document.postgres == 0) return {};
    std::vector<const Member*> members;
    for (const auto& [name, member] : view.members)
        members.insert(view.led_by(name) ? members.begin() : members.end(), &member);
    for (const Member* member : members) {
        const auto status =
            api::status_in(context.remote.call(*member, api::get("patroni", std::chrono::seconds(3))));
        const int major = status ? major_of(status->server_version) : 0;
        if (major == document.postgres) return {};
        if (major == 0) continue;
        const std::string remedy =
            document.postgres > major
                ? fmt::format("Run `pgherd ctl upgrade --to {}` first, and then apply the spec again",
                              document.postgres)
                : fmt::format("A cluster cannot be downgraded, so set `postgres: {}`", major);
        return invalid(fmt::format(
            "nothing was changed: the spec has `postgres: {}`, but the cluster runs PostgreSQL {}. {}",
            document.postgres, major, remedy));
    }
    context.terminal.complain("No member reported its PostgreSQL version, so `postgres` was not checked");
    return {};
}

void tell_what_is_left(Context& context, const ClusterDocument& document) {
    for (const auto& [name, user] : document.care.users)
        if (!user.absent && user.password.empty())
            context.say("User \"{}\" has no password yet: set password_file in the spec", name);
}

Status apply(Context& context, const ApplyOptions& options) {
    PGHERD_TRY(ClusterDocument document, load_document(options.file));
    print_warnings(document, options.file);
    if (!document.name.empty() && document.name != context.scope)
        return invalid(
            fmt::format("{} describes cluster \"{}\", but this is cluster \"{}\"; select another cluster "
                        "with --dir, -c or --store",
                        options.file, document.name, context.scope));
    PGHERD_TRY(const LiveConfig live, load_config(context));
    PGHERD_CHECK(compare_versions(context, document, live.view));
    const PasswordFolders folders{.document = std::filesystem::path(options.file).parent_path().string()};
    const Care before = read_care(live.document).value_or(Care{});
    const bool has_other_site = live.view.config && live.view.config->site;
    PGHERD_CHECK(refuse_late_link(document.care, before, has_other_site));
    // The link is needed only to create a cluster, so its file may be gone.
    if (std::string& link = document.care.site.link_file; !link.empty()) link = before.site.link_file;
    const bool managed = context.agent && is_of_managed_machine(*context.agent);
    if (managed) keep_absent_passwords(context, document.care, before, folders.document);
    PGHERD_CHECK(settle_passwords(document.care.users, before.users, folders));
    keep_backups(document, before);
    keep_gateway(document, before);
    ChangeOptions change{.dry_run = options.dry_run, .no_answer = options.file == "-"};
    if (managed) {
        PGHERD_TRY(change.before_write, share_files(context, document.care, before, folders.document));
    }
    PGHERD_TRY(const bool changed,
               change_config(context, live, apply_document(document, live.document), change));
    if (!managed) compare_members(context, document, live.view);
    if (!changed) return {};
    if (!has_other_site) tell_what_is_left(context, document);
    if (has_other_site && !live.view.config->site->is_primary() &&
        (document.care.users != before.users || document.care.databases != before.databases))
        context.say("Users and databases follow the primary site, so apply this spec on {} too",
                    live.view.config->site->other);
    context.say("The members are applying it; `pgherd ctl list` shows which of them need a restart");
    return {};
}

}  // namespace

void add_apply(CommandLine& line) {
    auto options = std::make_shared<ApplyOptions>();
    VerbLine verb = line.bare_verb("apply", "Apply a cluster spec");
    verb.word("SPEC", options->file, "The cluster spec; - is standard input").required = true;
    verb.dry_run(options->dry_run, "Only show what would change");
    verb.yes();
    verb.examples(
        "  pgherd ctl apply shop.yml             shows the changes, and asks for confirmation\n"
        "  pgherd ctl apply shop.yml --dry-run   only shows the changes\n");
    verb.runs([options](Context& context) { return apply(context, *options); });
}

}  // namespace pgherd::ctl
