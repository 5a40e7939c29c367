// backup, backups, verify, restore, cancel.
#include <map>

#include <fmt/format.h>

#include "cli/ctl/steward_order.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"

namespace pgherd::ctl {
namespace {

std::string size_text(std::int64_t bytes) {
    constexpr double kMegabyte = 1024.0 * 1024.0;
    const double size = double(bytes) / kMegabyte;
    return size >= 1024 ? fmt::format("{:.1f} GB", size / 1024) : fmt::format("{:.1f} MB", size);
}

Status backup(Context& context, const std::string& type) {
    JsonObject wish{{"do", "backup"}};
    if (!type.empty() && type != "full" && type != "diff" && type != "incr")
        return invalid(fmt::format("expected --type full, diff or incr, got \"{}\"", type));
    if (!type.empty()) wish["type"] = type;
    PGHERD_TRY(const std::string done, order(context, "backup", std::move(wish)));
    context.say("{}", done);
    return {};
}

// The latest proof of each backup, by its label. Any member may have made it.
Result<std::map<std::string, JsonObject>> proofs(Context& context) {
    PGHERD_TRY(const std::vector<JsonObject> told, ask_duty_everywhere(context, "verify"));
    std::map<std::string, JsonObject> all;
    for (const JsonObject& duty : told) {
        const JsonObject& latest = object_or_empty(duty, "latest");
        JsonObject& known = all[text_in(latest, "backup")];
        if (text_in(latest, "at") > text_in(known, "at")) known = latest;
    }
    return all;
}

std::string outcome(const JsonObject& proof) {
    if (proof.empty()) return {};
    return flag_in(proof, "good") ? fmt::format("good, restored in {} s", number_in(proof, "restore_seconds"))
                                  : "failed";
}

Status backups(Context& context, Format format) {
    PGHERD_TRY(const JsonObject duty, ask_duty(context, "backup"));
    PGHERD_TRY(const auto proved, proofs(context));
    const bool people = format == Format::pretty;
    Table table{"",
                {{"Backup"},
                 {"Type"},
                 {"Ended"},
                 {"TL", true},
                 {"Size", true},
                 {"Stored", true},
                 {"Verified"},
                 {"Outcome"},
                 {"PostgreSQL", true}},
                {}};
    for (const Json& entry : list_in(duty, "backups")) {
        if (!entry.is_object()) continue;
        const JsonObject& backup = entry.get_object();
        const auto size = [&](std::string_view key) {
            const std::int64_t bytes = number_in(backup, key);
            return people ? Json(size_text(bytes)) : Json(bytes);
        };
        const auto found = proved.find(text_in(backup, "label"));
        const JsonObject proof = found == proved.end() ? JsonObject() : found->second;
        table.rows.push_back({Json(text_in(backup, "label")), Json(text_in(backup, "type")),
                              Json(text_in(backup, "ended")), Json(number_in(backup, "timeline")),
                              size("size"), size("stored"), Json(text_in(proof, "at")), Json(outcome(proof)),
                              backup.contains("postgres") ? backup.at("postgres") : Json("")});
    }
    context.terminal.print(render(table, format, true));
    if (!people) return {};
    for (const auto& [label, proof] : proved)
        if (!proof.empty() && !flag_in(proof, "good")) context.say("{}", text_in(proof, "text"));
    if (const std::string work = text_in(duty, "work"); !work.empty()) context.say("under way: {}", work);
    context.say("{}", text_in(duty, "text"));
    return {};
}

Status verify(Context& context) {
    PGHERD_TRY(const std::string done, order_aside(context, "verify", JsonObject{{"do", "verify"}}));
    context.say("{}", done);
    return {};
}

struct RestoreOptions {
    std::string to;
    bool force = false;
};

Status restore(Context& context, const RestoreOptions& options) {
    if (options.to.empty())
        return invalid(
            "say to which moment: --to latest, a time with its zone, a backup, an LSN, a transaction or a "
            "name");
    if (!options.force)
        PGHERD_CHECK(
            confirm(context.terminal,
                    fmt::format("Bring the whole cluster back to {}? What was written since is set aside.",
                                options.to),
                    "restore"));
    PGHERD_TRY(const std::string done,
               order(context, "backup", JsonObject{{"do", "restore"}, {"to", options.to}}));
    context.say("{}", done);
    return {};
}

Status cancel(Context& context) {
    PGHERD_TRY(const int others, cancel_orders(context, "backup"));
    PGHERD_TRY(const int verifications, cancel_orders(context, "verify"));
    if (others + verifications == 0) context.say("No backup, verification or restore was asked for");
    return {};
}

}  // namespace

void add_cancel(CommandLine& line) {
    VerbLine verb =
        line.verb("cancel", "Cancel a backup, a verification, or a restore that has not taken over");
    verb.runs([](Context& context) { return cancel(context); });
}

void add_backup(CommandLine& line) {
    auto type = std::make_shared<std::string>();
    VerbLine verb = line.verb("backup", "Take a backup now, and wait until it is complete");
    verb.text("--type", *type,
              "full, diff (changes since the last full backup) or incr (changes since the last backup)",
              "TYPE");
    verb.examples("  pgherd ctl backup --type full\n");
    verb.runs([type](Context& context) { return backup(context, *type); });
}

void add_backups(CommandLine& line) {
    auto format = std::make_shared<Format>(Format::pretty);
    VerbLine verb = line.verb("backups", "Show the backups, and how far back a restore can go");
    verb.format("-f,--format", *format);
    verb.examples("  pgherd ctl backups --format json\n");
    verb.runs([format](Context& context) { return backups(context, *format); });
}

void add_verify(CommandLine& line) {
    VerbLine verb = line.verb("verify", "Verify the newest backup with a test restore next to a standby");
    verb.runs([](Context& context) { return verify(context); });
}

void add_restore(CommandLine& line) {
    auto options = std::make_shared<RestoreOptions>();
    VerbLine verb = line.verb("restore", "Restore the whole cluster to a point in time");
    verb.text("--to", options->to,
              "latest, a time with its time zone, a backup's label, an LSN, a transaction ID, or a restore "
              "point's name",
              "MOMENT");
    verb.flag("--force", options->force, "Do not ask for confirmation");
    verb.examples(
        "  pgherd ctl restore --to '2026-12-17 21:30:00+01:00'\n"
        "  pgherd ctl restore --to before_migration   after select "
        "pg_create_restore_point('before_migration')\n");
    verb.runs([options](Context& context) { return restore(context, *options); });
}

}  // namespace pgherd::ctl
