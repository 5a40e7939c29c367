// How a standby gets its copies of logical slots.
//
// PostgreSQL has no function that makes a slot at a position in the past, and it reads the files of slots
// only when it starts. So before each start of a standby the missing ones are fetched from its upstream, each
// with what it needs and this member lacks:
//   - the WAL from its restart_lsn on, which a new clone does not have;
//   - the snapshot of that position, without which decoding may begin too late and skip transactions;
//   - the mappings of catalogs that were rewritten since.
// The slot's own file comes last, so a copy that is there is whole.
#include <algorithm>
#include <charconv>
#include <filesystem>
#include <ranges>
#include <utility>

#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/backups/wal_file.h"
#include "postgres/config/rendering.h"
#include "postgres/formats/slot_file.h"
#include "postgres/host/datadir.h"
#include "postgres/server/slots.h"
#include "postgres/wal/room.h"

namespace pgherd::postgres {

struct Slots::Copy {
    std::string name;
    std::string state;
    std::vector<std::string> needs;  // paths in the data directory
};

namespace {

// PostgreSQL is down meanwhile. A slot that needs more waits until its consumer has advanced.
constexpr std::uint64_t kMostFetchedWal = std::uint64_t{256} << 20;
constexpr Duration kFetchLimit = std::chrono::seconds(20);
constexpr std::size_t kFetchedPiece = std::size_t{1} << 20;

std::string bytes_of(std::string_view hexadecimal) {
    std::string bytes(hexadecimal.size() / 2, '\0');
    for (std::size_t at = 0; at < bytes.size(); ++at) {
        unsigned char byte = 0;
        std::from_chars(&hexadecimal[2 * at], &hexadecimal[2 * at + 1] + 1, byte, 16);
        bytes[at] = static_cast<char>(byte);
    }
    return bytes;
}

// The name of a WAL file without its timeline. Empty for other files.
std::string_view segment_in(std::string_view file) {
    return care::is_segment_name(file) ? file.substr(8) : std::string_view();
}

std::string segment_at(Lsn position, std::uint64_t size) {
    return std::string(segment_in(care::WalFile::at({Timeline{}, position}, size).name()));
}

std::string oldest_segment(const std::vector<std::string>& files) {
    std::string oldest;
    for (const std::string& file : files)
        if (const auto segment = segment_in(file); !segment.empty() && (oldest.empty() || segment < oldest))
            oldest = segment;
    return oldest;
}

std::vector<std::string> slots_on_disk(const std::string& data_dir) {
    return names_in(data_dir + "/pg_replslot").value_or(std::vector<std::string>());
}

// PostgreSQL would not start with a slot that has no file, and removes a directory NAME.tmp.
Status install_slot(const Identity& identity, const std::string& directory, std::string_view state) {
    if (exists(directory)) return write_file(identity, directory + "/state", state);
    const std::string draft = directory + ".tmp";
    PGHERD_CHECK(make_directory(identity, draft));
    PGHERD_CHECK(write_file(identity, draft + "/state", state));
    PGHERD_CHECK(rename_file(draft, directory, "cannot rename " + draft));
    return sync_parent(directory);
}

// A primary keeps this slot for subscriptions with retain_dead_tuples. Nothing advances or can drop it on a
// standby, where it would hold back the new primary's vacuum for ever.
Status remove_conflict_detection_slot(const std::string& data_dir) {
    const std::string directory = slot_directory(data_dir, "pg_conflict_detection");
    PGHERD_TRY(const bool there, is_there(directory));
    return there ? rename_file(directory, directory + ".tmp", "cannot rename " + directory) : Status{};
}

// With these settings PostgreSQL would refuse to start.
Status check_settings_for(Parameters settings, std::size_t slots) {
    if (settings["wal_level"] != "logical") return fail(ErrorCode::invalid, "wal_level is not logical");
    if (std::cmp_greater(slots, parse_int(settings["max_replication_slots"]).value_or(0)))
        return fail(ErrorCode::invalid, fmt::format("max_replication_slots is less than {}", slots));
    return {};
}

}  // namespace

// Leaves out the slots that the source does not have, or that need too much WAL.
Async<std::vector<Slots::Copy>> Slots::plan_copies(Connection& source, std::vector<std::string> names,
                                                   Instant deadline) {
    const std::string& data_dir = host_.data_dir();
    PGHERD_CO_TRY(const auto own_wal, names_in_wal(data_dir));
    const std::string oldest = oldest_segment(own_wal);
    const std::uint64_t most = std::min(kMostFetchedWal, room_left(data_dir).value_or(0) / 4);
    std::vector<Copy> copies;
    std::size_t slots = slots_on_disk(data_dir).size();
    for (const std::string& name : names) {
        PGHERD_CO_TRY(
            const Table found,
            co_await source.query(
                fmt::format(
                    "SELECT encode(pg_read_binary_file('pg_replslot/' || slot_name || '/state'), 'hex') "
                    "AS state, "
                    "(SELECT bytes_per_wal_segment FROM pg_control_init()) AS segment_size, "
                    "(SELECT string_agg(f, ' ' ORDER BY right(f, 16) DESC) "
                    " FROM pg_ls_dir('pg_wal', true, false) f) AS wal, "
                    "(SELECT string_agg(f, ' ') "
                    "FROM pg_ls_dir('pg_logical/mappings', true, false) f) AS maps "
                    "FROM pg_replication_slots WHERE slot_name = {} AND confirmed_flush_lsn IS NOT NULL "
                    "AND NOT temporary",
                    quote_literal(name)),
                deadline));
        if (found.rows.empty() || oldest.empty()) continue;
        PGHERD_CO_TRY(const SlotFile file, parse_slot_file(bytes_of(found.at(0, "state"))));
        PGHERD_CO_TRY(const std::uint64_t size, parse_uint(found.at(0, "segment_size")));
        if (file.invalidated || size == 0) continue;
        Copy copy{name, file.unsynced, {}};
        // The newest come first, so that the WAL here has no hole if the fetching fails.
        const std::string first = segment_at(file.restart, size);
        for (const std::string& wal : split(found.at(0, "wal"), ' '))
            if (segment_in(wal) >= first && segment_in(wal) < oldest) copy.needs.push_back("pg_wal/" + wal);
        const bool reaches_back =
            oldest <= first || (!copy.needs.empty() && copy.needs.back().ends_with(first));
        if (!reaches_back || copy.needs.size() * size > most) continue;
        copy.needs.push_back(fmt::format("pg_logical/snapshots/{:X}-{:X}.snap", file.restart.value >> 32,
                                         file.restart.value & 0xFFFFFFFF));
        for (const std::string& map : split(found.at(0, "maps"), ' '))
            if (map.starts_with("map-") && !map.contains('/'))
                copy.needs.push_back("pg_logical/mappings/" + map);
        if (!exists(slot_directory(data_dir, name))) ++slots;
        PGHERD_CO_CHECK(check_settings_for(command_line(configuration_.render_input()), slots));
        copies.push_back(std::move(copy));
    }
    co_return copies;
}

// Only a WAL file must be there. A new slot has no snapshot yet, and a mapping goes when no slot needs it.
Async<void> Slots::fetch_file(Connection& source, std::string path, Instant deadline) {
    const std::string target = fmt::format("{}/{}", host_.data_dir(), path);
    if (exists(target)) co_return Status{};
    const bool is_wal = path.starts_with("pg_wal/");
    std::string content;
    while (true) {
        PGHERD_CO_TRY(const Table answer,
                      co_await source.query(
                          fmt::format("SELECT encode(pg_read_binary_file({}, {}, {}, {}), 'hex') AS piece",
                                      quote_literal(path), content.size(), kFetchedPiece, !is_wal),
                          deadline));
        if (!answer.rows.at(0).at(0)) co_return Status{};
        const std::string piece = bytes_of(answer.at(0, "piece"));
        content += piece;
        if (piece.size() < kFetchedPiece) break;
    }
    // To archive it is the business of the source.
    if (is_wal)
        PGHERD_CO_CHECK(write_file(host_.identity(),
                                   fmt::format("{}/pg_wal/archive_status/{}.done", host_.data_dir(),
                                               std::filesystem::path(path).filename().string()),
                                   "", 0600, Sync::later));
    co_return write_file(host_.identity(), target, content);
}

Async<void> Slots::fetch_copies(Upstream source, std::vector<std::string> names) {
    const Instant deadline = after(kFetchLimit);
    PGHERD_CO_TRY(const auto session, co_await sessions_.log_in_as_rewind(source));
    PGHERD_CO_TRY(const auto copies, co_await plan_copies(*session, std::move(names), deadline));
    for (const Copy& copy : copies) {
        for (const std::string& path : copy.needs)
            PGHERD_CO_CHECK(co_await fetch_file(*session, path, deadline));
        PGHERD_CO_CHECK(
            install_slot(host_.identity(), slot_directory(host_.data_dir(), copy.name), copy.state));
        outdated_.erase(copy.name);
        log_.info("logical-slot-copied", fmt::format("copied logical slot {}", copy.name));
    }
    co_return Status{};
}

asio::awaitable<void> Slots::before_start(StartSpec spec) {
    was_primary_ = false;
    compare_due_ = true;
    last_seen_.clear();

    if (!spec.standby) co_return;
    const std::string& data_dir = host_.data_dir();
    if (configuration_.render_input().major >= 19)
        if (const auto removed = remove_conflict_detection_slot(data_dir); !removed)
            log_.warning("logical-slots", removed.error().message);
    std::vector<std::string> names = permanent();
    if (names.empty()) co_return;
    Status done;
    for (const std::string& name : slots_on_disk(data_dir))
        if (const auto file = read_slot_file(data_dir, name); file && done)
            done = install_slot(host_.identity(), slot_directory(data_dir, name), file->unsynced);
    std::erase_if(names, [&](const std::string& name) {
        const auto file = read_slot_file(data_dir, name);
        return file && !file->invalidated && !outdated_.contains(name);
    });
    const Upstream source = copy_from_.value_or(spec.upstream);
    const bool copies = host_.config().tags.may_lead() && !settings_.dynamic().standby_cluster;
    if (done && copies && !names.empty() && !source.none()) done = co_await fetch_copies(source, names);
    if (!done) log_.warning("logical-slots", "cannot copy the logical slots: " + done.error().message);
}

Async<bool> Slots::mark_for_copying(Upstream source, std::vector<std::string> names) {
    PGHERD_CO_TRY(const auto session, co_await sessions_.log_in_as_rewind(source));
    PGHERD_CO_TRY(const auto copies, co_await plan_copies(*session, std::move(names), after(kFetchLimit)));
    for (const Copy& copy : copies) outdated_.insert(copy.name);
    co_return !copies.empty();
}

}  // namespace pgherd::postgres
