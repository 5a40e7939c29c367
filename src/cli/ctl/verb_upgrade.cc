// upgrade: to another major version of PostgreSQL, or without --to to the programs that are installed now.
// The agents do a major upgrade by themselves. This asks for it, and tells how far they are.

#include <filesystem>

#include "cli/ctl/minor_upgrade.h"
#include "cli/ctl/verb.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"

namespace pgherd::ctl {
namespace {

constexpr Duration kLookAtUpgrade = std::chrono::milliseconds(200);
constexpr int kSilentLooks = 300;  // at a store that does not answer

struct UpgradeOptions {
    std::string to;
    std::string postgres_bin;
    bool check = false;
    bool force = false;
    bool cancel = false;
};

// Asks the leader, or else any member that can be reached.
Result<std::string> ask_a_member(Context& context, const ClusterView& view, const RestCall& call) {
    Error last{.code = ErrorCode::unavailable, .message = "the cluster has no members"};
    for (const Member* member : leader_first(view)) {
        const auto answer = context.remote.call(*member, call);
        if (!answer && answer.error().maybe_done()) return std::unexpected(answer.error());
        if (!answer) {
            last = answer.error();
            continue;
        }
        const std::string text(trim(answer->body));
        if (answer->status / 100 == 2) return text;
        if (answer->status == 501)
            return fail(fmt::format("{} cannot upgrade PostgreSQL. Upgrade pgherd there first.",
                                    member->name.text()));
        return fail(answer->status == 400 ? ErrorCode::invalid : ErrorCode::failed, text);
    }
    return std::unexpected(std::move(last));
}

Status cancel_upgrade(Context& context, const ClusterView& view) {
    PGHERD_TRY(const std::string text, ask_a_member(context, view, {.method = "DELETE", .path = "upgrade"}));
    context.say("{}", text);
    return {};
}

// Empty if the leader's steward knows of none.
std::string newest_backup(Context& context, const ClusterView& view) {
    const auto answer = ask_a_member(context, view, {.method = "GET", .path = "steward"});
    const JsonObject duties = parse_json_object(answer.value_or("")).value_or(JsonObject{});
    return text_in(object_or_empty(duties, "backup"), "newest_backup");
}

Status ask_for_consent(Context& context, const ClusterView& view, std::int64_t to) {
    const std::string backup = newest_backup(context, view);
    context.say("Writes and reads stop while pg_upgrade runs, and clients of the pooler wait.");
    context.say("Once PostgreSQL {} has started, the only way back is a backup.", to);
    if (backup.empty())
        context.say("pgherd knows of no backup of this cluster. `pgherd ctl backup` takes one.");
    else
        context.say("The newest backup is of {}.", backup);
    return confirm(context.terminal,
                   fmt::format("Upgrade the cluster {} to PostgreSQL {}?", context.scope, to), "upgrade");
}

// Until the first attempt ends that is not the one of `before`. Ctrl-C cancels it, if that is still possible.
Status follow_upgrade(Context& context, std::optional<WallTime> before) {
    context.remote.catch_interrupts();
    std::string told;
    bool cancelled = false;
    for (int silent = 0; silent < kSilentLooks && context.remote.interrupts() < 2;) {
        const auto loaded = context.remote.load();
        const std::optional<UpgradeRecord> upgrade = loaded ? loaded->view.upgrade : std::nullopt;
        if (!upgrade || upgrade->began == before) {
            ++silent;
            context.remote.sleep(kLookAtUpgrade);
            continue;
        }
        silent = 0;
        const std::string text = describe(*upgrade);
        if (upgrade->phase == UpgradePhase::failed) return fail(text);
        if (std::exchange(told, text) != text) context.say("{}", text);
        if (!upgrade->under_way()) return {};
        if (context.remote.interrupts() > 0 && !std::exchange(cancelled, true))
            if (const auto ended =
                    ask_a_member(context, loaded->view, {.method = "DELETE", .path = "upgrade"});
                !ended)
                context.terminal.complain(ended.error().message);
        context.remote.sleep(kLookAtUpgrade);
    }
    return fail(ErrorCode::unavailable,
                "the end of the upgrade was not seen; the members go on, and `pgherd ctl status` says where "
                "it stands");
}

Status upgrade_major(Context& context, const ClusterView& view, const UpgradeOptions& options) {
    const auto to = parse_int(options.to);
    if (!to) return invalid(fmt::format("--to takes a major version such as 18, not \"{}\"", options.to));
    JsonObject body{{"to", *to}, {"check", options.check}};
    std::error_code error;
    if (!options.postgres_bin.empty())
        body["bin_dir"] = std::filesystem::absolute(options.postgres_bin, error).lexically_normal().string();
    if (!options.check && !options.force) PGHERD_CHECK(ask_for_consent(context, view, *to));
    PGHERD_CHECK(ask_a_member(context, view, {.method = "POST", .path = "upgrade", .body = to_text(body)}));
    PGHERD_CHECK(
        follow_upgrade(context, view.upgrade.transform([](const auto& former) { return former.began; })));
    if (!options.check)
        context.say(
            "Statistics, extensions and a full backup follow. `pgherd ctl status` shows how far they are.");
    return {};
}

Status upgrade(Context& context, const UpgradeOptions& options) {
    if (options.cancel && (options.check || !options.to.empty()))
        return invalid("--cancel takes neither --to nor --check");
    if (options.to.empty() && !options.postgres_bin.empty()) return invalid("--postgres-bin needs --to");
    if (options.to.empty() && !options.cancel) return upgrade_minor(context, options.check, options.force);
    PGHERD_TRY(const Loaded loaded, context.remote.load());
    return options.cancel ? cancel_upgrade(context, loaded.view)
                          : upgrade_major(context, loaded.view, options);
}

}  // namespace

void add_upgrade(CommandLine& line) {
    auto options = std::make_shared<UpgradeOptions>();
    VerbLine verb = line.verb(
        "upgrade", "Upgrade PostgreSQL to a newer major version, or to the installed minor version");
    verb.text("--to", options->to, "The major version; without it, a minor upgrade", "MAJOR");
    verb.text("--postgres-bin", options->postgres_bin,
              "The programs of that version on every member; default: /usr/lib/postgresql/MAJOR/bin", "DIR");
    verb.flag("--check", options->check, "Only rehearse; nothing is stopped or changed");
    verb.flag("--cancel", options->cancel,
              "Give up a major upgrade that has not started the new version yet");
    verb.flag("--force", options->force, "Do not ask for confirmation");
    verb.examples(
        "  pgherd ctl upgrade --to 18 --check   says what stands in the way\n"
        "  pgherd ctl upgrade --to 18           rehearses, and then upgrades all members\n"
        "  pgherd ctl upgrade                   restarts members whose programs were updated, the standbys "
        "first\n");
    verb.runs([options](Context& context) { return upgrade(context, *options); });
}

}  // namespace pgherd::ctl
