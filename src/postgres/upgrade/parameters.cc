#include "postgres/upgrade/parameters.h"

#include <algorithm>
#include <array>
#include <vector>

#include "lib/base/text.h"
#include "postgres/host/conf_file.h"

namespace pgherd::postgres::upgrade {
namespace {

struct Renamed {
    int since;
    std::string_view former;
    std::string_view present;  // empty: PostgreSQL does without it
};
constexpr std::array kRenamed{
    Renamed{.since = 15, .former = "stats_temp_directory", .present = ""},
    Renamed{.since = 16, .former = "force_parallel_mode", .present = "debug_parallel_query"},
    Renamed{.since = 18, .former = "ssl_ecdh_curve", .present = "ssl_groups"},
    Renamed{.since = 19, .former = "escape_string_warning", .present = ""},
};

// These reach outside of the server, or make it wait for others.
constexpr std::array<std::string_view, 13> kOutward{"data_directory",
                                                    "external_pid_file",
                                                    "archive_command",
                                                    "archive_library",
                                                    "restore_command",
                                                    "archive_cleanup_command",
                                                    "recovery_end_command",
                                                    "primary_conninfo",
                                                    "primary_slot_name",
                                                    "synchronous_standby_names",
                                                    "synchronized_standby_slots",
                                                    "unix_socket_group",
                                                    "stats_temp_directory"};

constexpr int kFirstWithWorkerSlots = 18;
constexpr int kFirstWithHalfTheLocks = 19;  // for the same max_locks_per_transaction
constexpr std::uint64_t kDefaultLocksPerProcess = 64;
constexpr std::uint64_t kDefaultWorkerSlots = 16;
constexpr std::uint64_t kMostWorkerSlots = 20'000;

const Renamed* renamed(std::string_view name, int major) {
    const auto* const found = std::ranges::find(kRenamed, name, &Renamed::former);
    return found != kRenamed.end() && major >= found->since ? found : nullptr;
}

}  // namespace

Settings for_version(Settings settings, int major) {
    for (const Renamed& each : kRenamed) {
        if (major < each.since) continue;
        auto former = settings.extract(std::string(each.former));
        if (former && !each.present.empty()) settings.emplace(each.present, std::move(former.mapped()));
    }
    return settings;
}

std::string conf_for_version(std::string_view text, int major) {
    std::vector<std::string> lines = split(text, '\n');
    for (std::string& line : lines) {
        const Renamed* change = renamed(parse_conf_line(line).value_or(ConfLine{}).name, major);
        if (change == nullptr) continue;
        if (change->present.empty())
            line.insert(0, "#");
        else
            line.replace(to_lower(line).find(change->former), change->former.size(), change->present);
    }
    return join(lines, "\n");
}

Settings for_scratch_server(Settings settings, const ScratchPlace& place) {
    std::erase_if(settings, [](const auto& setting) {
        return std::ranges::count(kOutward, setting.first) > 0 || setting.first.starts_with("log_");
    });
    Settings own{{"hba_file", place.hba_file},
                 {"ident_file", place.ident_file},
                 {"unix_socket_directories", quote_identifier(place.socket_dir)},
                 {"listen_addresses", ""},
                 {"ssl", "off"},
                 {"logging_collector", "off"},
                 {"lc_messages", "C"},
                 {"shared_buffers", "128MB"},
                 {"huge_pages", "off"},
                 // Compiling pg_upgrade's queries takes longer than running them, and clients wait meanwhile.
                 {"jit", "off"},
                 // A worker of an extension could write to tables that the standbys will never hear of.
                 {"max_worker_processes", "0"}};
    own.merge(settings);
    return own;
}

// The lock table has max_locks_per_transaction entries for each possible process. That parameter and
// max_connections are recorded in WAL, and a standby with lower values could not replay it. The number of
// autovacuum workers is not recorded, and none of them is started in binary upgrade mode.
Settings with_room_for_locks(Settings settings, int major, std::uint64_t locks) {
    const auto found = settings.find("max_locks_per_transaction");
    const std::uint64_t each =
        parse_uint(found == settings.end() ? "" : found->second).value_or(kDefaultLocksPerProcess);
    if (major >= kFirstWithHalfTheLocks) locks *= 2;
    const std::uint64_t slots = kDefaultWorkerSlots + (locks / std::max<std::uint64_t>(each, 1));
    settings[major >= kFirstWithWorkerSlots ? "autovacuum_worker_slots" : "autovacuum_max_workers"] =
        std::to_string(std::min(slots, kMostWorkerSlots));
    return settings;
}

}  // namespace pgherd::postgres::upgrade
