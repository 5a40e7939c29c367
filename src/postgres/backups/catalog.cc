#include "postgres/backups/catalog.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "cluster/spec/cron.h"
#include "lib/base/hash.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"

namespace pgherd::care {
namespace {

struct KindWord {
    std::string_view word;
    std::string_view short_word;
    BackupKind kind;
};
constexpr std::array<KindWord, 3> kKinds{{{"full", "full", BackupKind::full},
                                          {"differential", "diff", BackupKind::differential},
                                          {"incremental", "incr", BackupKind::incremental}}};

// pgBackRest's codes of a repository's state.
constexpr std::int64_t kMissingStanza = 1;
constexpr std::int64_t kNoBackup = 2;

WallTime moment(std::int64_t seconds) {
    return WallTime(std::chrono::seconds(seconds));
}

// The first eight digits of a WAL file's name.
Timeline timeline_of(std::string_view wal_file) {
    std::uint32_t number = 0;
    for (const char digit : wal_file.substr(0, 8))
        number = number * 16 + std::uint32_t(is_digit(digit) ? digit - '0' : (digit | 32) - 'a' + 10);
    return {number};
}

BackupSeen read_backup(const JsonObject& object) {
    const JsonObject& info = object_or_empty(object, "info");
    const JsonObject& times = object_or_empty(object, "timestamp");
    return {.label = text_in(object, "label"),
            .repository = int(number_in(object_or_empty(object, "database"), "repo-key", 1)),
            .kind = parse_backup_kind(text_in(object, "type")).value_or(BackupKind::full),
            .began = moment(number_in(times, "start")),
            .ended = moment(number_in(times, "stop")),
            .end = {timeline_of(text_in(object_or_empty(object, "archive"), "stop")),
                    parse_lsn(text_in(object_or_empty(object, "lsn"), "stop")).value_or(Lsn{})},
            .last_file = text_in(object_or_empty(object, "archive"), "stop"),
            .size = number_in(info, "size"),
            .stored = number_in(object_or_empty(info, "repository"), "delta"),
            .damaged = flag_in(object, "error")};
}

Inventory::Repository read_repository(const JsonObject& object) {
    const JsonObject& status = object_or_empty(object, "status");
    const std::int64_t code = number_in(status, "code");
    Inventory::Repository repository{.number = int(number_in(object, "key", 1)),
                                     .has_stanza = code != kMissingStanza};
    if (code != 0 && code != kMissingStanza && code != kNoBackup)
        repository.trouble = text_in(status, "message");
    return repository;
}

// When the latest backup began that has everything which one of `kind` would have. Nothing: there is none.
std::optional<WallTime> latest_of(const Inventory& inventory, int repository, BackupKind kind) {
    std::optional<WallTime> latest;
    for (const BackupSeen& backup : inventory.backups)
        if (backup.repository == repository && backup.kind <= kind)
            latest = std::max(latest.value_or(backup.began), backup.began);
    return latest;
}

// Whether all backups are older than this WAL file.
bool ends_before(const Inventory& inventory, int repository, std::string_view file) {
    return std::ranges::none_of(inventory.backups, [&](const BackupSeen& backup) {
        return backup.repository == repository && backup.last_file >= file;
    });
}

// Whether the WAL position is on the way to the present.
bool on_the_line(WalPosition at, WalPosition now, const std::vector<HistoryLine>& history) {
    if (at.timeline == now.timeline) return true;
    return std::ranges::any_of(
        history, [&](const HistoryLine& line) { return line.timeline == at.timeline && at.lsn <= line.lsn; });
}

}  // namespace

bool is_due(const std::string& schedule, std::optional<WallTime> latest, WallTime now, Duration shift) {
    const auto whole = std::chrono::floor<std::chrono::seconds>(shift);
    const auto cron = parse_cron(schedule);
    const auto moment = cron ? latest_moment(*cron, now + whole) : std::nullopt;
    return moment && latest && *latest + whole < *moment;
}

Duration delay_of(std::string_view cluster, Duration jitter) {
    const std::int64_t most = jitter / std::chrono::seconds(1);
    if (most <= 0) return {};
    return std::chrono::seconds(hash_of(cluster) % (std::uint64_t(most) + 1));
}

Timeline newest_timeline(std::string_view names) {
    Timeline newest{1};
    for (const std::string& line : split(names, '\n'))
        if (const std::string_view name = trim(line);
            name.size() >= 16 && name.find_first_not_of("0123456789ABCDEF") >= 8)
            newest = std::max(newest, timeline_of(name));
    return newest;
}

std::string_view to_string(BackupKind kind) {
    return std::ranges::find(kKinds, kind, &KindWord::kind)->word;
}

std::optional<BackupKind> parse_backup_kind(std::string_view word) {
    for (const KindWord& known : kKinds)
        if (word == known.word || word == known.short_word) return known.kind;
    return std::nullopt;
}

Result<Inventory> read_inventory(std::string_view output) {
    // Warnings stand in lines before the answer.
    const std::string_view text = trim(output);
    const auto begin = text.rfind('\n');
    PGHERD_TRY(const Json stanzas,
               parse_json(begin == std::string_view::npos ? text : text.substr(begin + 1)));
    Inventory inventory;
    if (!stanzas.is_array() || stanzas.get_array().empty() || !stanzas.get_array()[0].is_object())
        return fail("pgBackRest's answer names no stanza");
    const JsonObject& stanza = stanzas.get_array()[0].get_object();
    for (const Json& repository : list_in(stanza, "repo"))
        if (repository.is_object())
            inventory.repositories.push_back(read_repository(repository.get_object()));
    for (const Json& backup : list_in(stanza, "backup"))
        if (backup.is_object()) inventory.backups.push_back(read_backup(backup.get_object()));
    for (const Json& archive : list_in(stanza, "archive"))
        if (archive.is_object()) inventory.archive = text_in(archive.get_object(), "id");
    std::ranges::sort(inventory.backups, {}, &BackupSeen::ended);
    return inventory;
}

std::string trouble_of(const Inventory& inventory) {
    std::vector<std::string> troubles;
    for (const Inventory::Repository& repository : inventory.repositories)
        if (!repository.trouble.empty())
            troubles.push_back(
                fmt::format("repository {} cannot be used: {}", repository.number, repository.trouble));
    return join(troubles, "; ");
}

bool is_usable(const Inventory& inventory) {
    return std::ranges::any_of(inventory.repositories, &std::string::empty, &Inventory::Repository::trouble);
}

std::optional<DueBackup> due_backup(const BackupWish& wish, const Inventory& inventory, WallTime now,
                                    std::string_view lost, Duration shift) {
    for (const Inventory::Repository& repository : inventory.repositories) {
        if (!repository.trouble.empty()) continue;
        const auto latest = [&](BackupKind kind) { return latest_of(inventory, repository.number, kind); };
        const auto due = [&](BackupKind kind, std::string_view why) {
            return DueBackup{repository.number, kind, why};
        };
        const auto last = latest(BackupKind::incremental);
        if (!latest(BackupKind::full)) return due(BackupKind::full, "there is none yet");
        if (is_due(wish.full, latest(BackupKind::full), now, shift))
            return due(BackupKind::full, "its time has come");
        if (is_due(wish.differential, latest(BackupKind::differential), now, shift))
            return due(BackupKind::differential, "its time has come");
        if (ends_before(inventory, repository.number, lost))
            return due(BackupKind::incremental, "WAL was thrown away since the last one");
        if (is_due(wish.incremental, last, now, shift))
            return due(BackupKind::incremental, "its time has come");
    }
    return std::nullopt;
}

std::string last_lost_file(std::string_view log) {
    constexpr std::string_view kWords = "dropped WAL file '";
    const auto at = log.rfind(kWords);
    if (at == std::string_view::npos) return {};
    const std::string_view rest = log.substr(at + kWords.size());
    return std::string(rest.substr(0, rest.find('\'')));
}

Result<Target> parse_target(std::string_view text) {
    text = trim(text);
    Target target{.text = std::string(text)};
    if (text.empty()) return invalid("no moment is named");
    if (text == "latest") return target;
    if (const auto time = parse_iso(text)) {
        target.kind = Target::Kind::time;
        target.time = *time;
        target.text = to_iso(*time);
    } else if (parse_iso(std::string(text) + "Z")) {
        return invalid(fmt::format("the time \"{}\" needs a zone, such as \"{}Z\" for UTC", text, text));
    } else if (const auto lsn = parse_lsn(text)) {
        target.kind = Target::Kind::lsn;
        target.lsn = *lsn;
    } else {
        target.kind = parse_uint(text) ? Target::Kind::transaction : Target::Kind::name;
    }
    return target;
}

Result<std::vector<BackupSeen>> backups_for(const Target& target, const Inventory& inventory,
                                            WalPosition position, const std::vector<HistoryLine>& history,
                                            WallTime now) {
    std::vector<BackupSeen> usable = inventory.backups;
    std::erase_if(usable, [&](const BackupSeen& backup) {
        return backup.damaged || !on_the_line(backup.end, position, history);
    });
    if (usable.empty()) return fail(ErrorCode::not_found, "there is no backup of this cluster's history");
    const BackupSeen oldest = usable.front();
    const bool by_time = target.kind == Target::Kind::time, by_lsn = target.kind == Target::Kind::lsn;
    if (by_time && target.time > now)
        return invalid(fmt::format("{} is in the future; now it is {}", target.text, to_iso(now)));
    if (by_lsn && target.lsn > position.lsn)
        return invalid(fmt::format("{} is not written yet; the WAL ends at {}", target.text,
                                   pgherd::to_string(position.lsn)));
    // pgBackRest tells whole seconds, rounded down.
    std::erase_if(usable, [&](const BackupSeen& backup) {
        return (by_time && backup.ended + std::chrono::seconds(1) > target.time) ||
               (by_lsn && backup.end.lsn > target.lsn);
    });
    if (usable.empty())
        return fail(
            ErrorCode::not_found,
            fmt::format("{} is before the end of the oldest backup; the earliest that can be restored "
                        "is {} ({})",
                        target.text, to_iso(oldest.ended + std::chrono::seconds(1)),
                        pgherd::to_string(oldest.end.lsn)));
    std::ranges::reverse(usable);
    const bool place_unknown = target.kind == Target::Kind::transaction || target.kind == Target::Kind::name;
    if (!place_unknown) usable.resize(1);
    return usable;
}

std::map<std::string, std::string> recovery_settings(const Target& target, Timeline timeline) {
    std::map<std::string, std::string> settings{{"recovery_target_timeline", std::to_string(timeline.value)},
                                                {"recovery_target_action", "promote"}};
    switch (target.kind) {
        case Target::Kind::latest: break;
        case Target::Kind::time: settings["recovery_target_time"] = target.text; break;
        case Target::Kind::lsn: settings["recovery_target_lsn"] = target.text; break;
        case Target::Kind::transaction: settings["recovery_target_xid"] = target.text; break;
        case Target::Kind::name: settings["recovery_target_name"] = target.text; break;
    }
    return settings;
}

}  // namespace pgherd::care
