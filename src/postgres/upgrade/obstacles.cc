#include "postgres/upgrade/obstacles.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::postgres::upgrade {
namespace {

constexpr int kFirstToKeepLogicalReplication = 17;
// A standby's replay is awaited while pg_upgrade runs, so a delay of this length does not extend the pause.
constexpr Duration kHarmlessDelay = std::chrono::seconds(5);

constexpr const char* kServer = R"(
    SELECT NOT pg_is_in_recovery() AS is_primary, pg_encoding_to_char(encoding) AS encoding, datcollate, datctype,
           pg_size_bytes(current_setting('wal_segment_size')) >> 20 AS segment,
           current_setting('data_checksums') AS checksums, current_setting('hba_file') AS hba_file,
           (SELECT setting FROM pg_settings WHERE name = 'recovery_min_apply_delay') AS delay,
           (SELECT 'lz4' = ANY (enumvals) FROM pg_settings WHERE name = 'default_toast_compression') AS lz4,
           greatest(pg_last_wal_receive_lsn() - pg_last_wal_replay_lsn(), 0) AS backlog,
           (SELECT last_failed_time > coalesce(last_archived_time, '-infinity') FROM pg_stat_archiver)
               AND EXISTS (SELECT FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready') AS archive_fails
    FROM pg_database WHERE datname = 'template0')";

// The column `synced` exists from PostgreSQL 17 on.
constexpr const char* kSlots = R"(
    SELECT slot_name, slot_type, active, to_jsonb(slot) ->> 'synced' AS synced
    FROM pg_replication_slots AS slot WHERE NOT temporary ORDER BY 1)";

constexpr const char* kDatabases = "SELECT datname FROM pg_database WHERE datallowconn ORDER BY oid";

constexpr const char* kPreloads = R"(
    SELECT split_part(entry, '=', 1) AS parameter, substr(entry, strpos(entry, '=') + 1) AS libraries
    FROM pg_db_role_setting, unnest(setconfig) AS entry WHERE entry ~ '^(session|local)_preload_libraries=(?!(""|)$)'
    UNION SELECT name, setting FROM pg_settings WHERE name = 'archive_library' AND setting NOT IN ('', 'shell')
    ORDER BY 1, 2)";

std::string slot_obstacle(const Survey::Slot& slot, bool primary, int from) {
    if (!slot.logical)
        return fmt::format(
            "The consumer of physical slot \"{}\" cannot follow an upgrade. Drop the slot, remove it from "
            "`slots`, and set up its consumer again afterwards.",
            slot.name);
    if (!primary)
        return fmt::format(
            "Logical slot \"{}\" would be lost, because slots that were created on a standby are not "
            "preserved. Let its consumer catch up, and drop the slot.",
            slot.name);
    if (from < kFirstToKeepLogicalReplication)
        return fmt::format(
            "Logical slot \"{}\" would be lost, because slots are preserved only when upgrading from "
            "PostgreSQL {} or later. Stop the writes that its consumer needs, let it catch up, drop the slot "
            "and remove it from `slots`. Re-create it before these writes resume.",
            slot.name, kFirstToKeepLogicalReplication);
    if (slot.active) return {};
    return fmt::format(
        "Logical slot \"{}\" is preserved only if its consumer has read all WAL, but no consumer is "
        "connected. Start the consumer, or drop the slot.",
        slot.name);
}

}  // namespace

Async<Survey> survey(sql::Connection& session, Instant deadline) {
    PGHERD_CO_TRY(const sql::Table server, co_await session.query(kServer, deadline));
    PGHERD_CO_TRY(const sql::Table slots, co_await session.query(kSlots, deadline));
    PGHERD_CO_TRY(const sql::Table subscriptions,
                  co_await session.query("SELECT subname FROM pg_subscription ORDER BY 1", deadline));
    PGHERD_CO_TRY(const sql::Table databases, co_await session.query(kDatabases, deadline));
    PGHERD_CO_TRY(const sql::Table preloads, co_await session.query(kPreloads, deadline));
    Survey found{.primary = server.at(0, "is_primary") == "t",
                 .archive_fails = server.at(0, "archive_fails") == "t",
                 .apply_delay = std::chrono::milliseconds(parse_int(server.at(0, "delay")).value_or(0)),
                 .replay_backlog = parse_uint(server.at(0, "backlog")).value_or(0),
                 .hba_file = server.at(0, "hba_file"),
                 .has_lz4 = server.at(0, "lz4") == "t",
                 .encoding = server.at(0, "encoding"),
                 .collate = server.at(0, "datcollate"),
                 .ctype = server.at(0, "datctype"),
                 .wal_segment_megabytes = server.at(0, "segment"),
                 .checksums = server.at(0, "checksums") == "on"};
    for (std::size_t row = 0; row < slots.rows.size(); ++row)
        found.slots.push_back({.name = slots.at(row, "slot_name"),
                               .logical = slots.at(row, "slot_type") == "logical",
                               .active = slots.at(row, "active") == "t",
                               .synced = slots.at(row, "synced") == "true"});
    for (std::size_t row = 0; row < subscriptions.rows.size(); ++row)
        found.subscriptions.push_back(subscriptions.at(row, "subname"));
    for (std::size_t row = 0; row < databases.rows.size(); ++row)
        found.databases.push_back(databases.at(row, "datname"));
    for (std::size_t row = 0; row < preloads.rows.size(); ++row)
        found.preloads.push_back({preloads.at(row, "parameter"), preloads.at(row, "libraries")});
    co_return found;
}

std::vector<std::string> obstacles(const Survey& server, int from,
                                   const std::vector<std::string>& member_slots) {
    std::vector<std::string> found;
    for (const Survey::Slot& slot : server.slots) {
        // A standby's copies of logical slots are made again, but not the primary's originals.
        const bool replaced = (slot.synced || std::ranges::count(member_slots, slot.name) > 0) &&
                              !(slot.logical && server.primary);
        if (std::string why = replaced ? "" : slot_obstacle(slot, server.primary, from); !why.empty())
            found.push_back(why);
    }
    if (!server.primary && server.apply_delay > kHarmlessDelay)
        found.push_back(
            fmt::format("This is a delayed standby (recovery_min_apply_delay is {}), and clients would have "
                        "to wait until it has replayed all WAL. Remove the delay for the upgrade, or stop "
                        "this member and let it be cloned again afterwards.",
                        to_text(server.apply_delay)));
    if (!server.primary) return found;
    if (from < kFirstToKeepLogicalReplication)
        for (const std::string& name : server.subscriptions)
            found.push_back(fmt::format(
                "Subscription \"{}\" would lose its replication state, which is preserved only when "
                "upgrading from PostgreSQL {} or later. Drop it, and re-create it afterwards.",
                name, kFirstToKeepLogicalReplication));
    if (server.archive_fails)
        found.emplace_back(
            "WAL is not being archived, so the backups would lack the last commits of this version. Repair "
            "the archive first.");
    return found;
}

}  // namespace pgherd::postgres::upgrade
