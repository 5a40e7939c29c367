#include "postgres/upgrade/obstacles.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::postgres::upgrade {
namespace {

constexpr int kFirstToKeepLogicalReplication = 17;

constexpr const char* kServer = R"(
    SELECT NOT pg_is_in_recovery() AS is_primary, pg_encoding_to_char(encoding) AS encoding, datcollate, datctype,
           pg_size_bytes(current_setting('wal_segment_size')) >> 20 AS segment,
           current_setting('data_checksums') AS checksums,
           (SELECT last_failed_time > coalesce(last_archived_time, '-infinity') FROM pg_stat_archiver)
               AND EXISTS (SELECT FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready') AS archive_fails
    FROM pg_database WHERE datname = 'template0')";

constexpr const char* kDatabases = "SELECT datname FROM pg_database WHERE datallowconn ORDER BY oid";

std::string slot_obstacle(const Survey::Slot& slot, int from) {
    if (!slot.logical)
        return fmt::format(
            "The consumer of physical slot \"{}\" cannot follow an upgrade. Drop the slot, remove it from "
            "`slots`, and set up its consumer again afterwards.",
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
    PGHERD_CO_TRY(const sql::Table slots,
                  co_await session.query("SELECT slot_name, slot_type, active FROM pg_replication_slots "
                                         "WHERE NOT temporary ORDER BY 1",
                                         deadline));
    PGHERD_CO_TRY(const sql::Table subscriptions,
                  co_await session.query("SELECT subname FROM pg_subscription ORDER BY 1", deadline));
    PGHERD_CO_TRY(const sql::Table databases, co_await session.query(kDatabases, deadline));
    Survey found{.primary = server.at(0, "is_primary") == "t",
                 .archive_fails = server.at(0, "archive_fails") == "t",
                 .encoding = server.at(0, "encoding"),
                 .collate = server.at(0, "datcollate"),
                 .ctype = server.at(0, "datctype"),
                 .wal_segment_megabytes = server.at(0, "segment"),
                 .checksums = server.at(0, "checksums") == "on"};
    for (std::size_t row = 0; row < slots.rows.size(); ++row)
        found.slots.push_back({.name = slots.at(row, "slot_name"),
                               .logical = slots.at(row, "slot_type") == "logical",
                               .active = slots.at(row, "active") == "t"});
    for (std::size_t row = 0; row < subscriptions.rows.size(); ++row)
        found.subscriptions.push_back(subscriptions.at(row, "subname"));
    for (std::size_t row = 0; row < databases.rows.size(); ++row)
        found.databases.push_back(databases.at(row, "datname"));
    co_return found;
}

std::vector<std::string> obstacles(const Survey& server, int from,
                                   const std::vector<std::string>& member_slots) {
    std::vector<std::string> found;
    for (const Survey::Slot& slot : server.slots) {
        // A standby has copies of the primary's logical slots, and the primary speaks for them.
        const bool replaced =
            slot.logical ? !server.primary : std::ranges::count(member_slots, slot.name) > 0;
        if (std::string why = replaced ? "" : slot_obstacle(slot, from); !why.empty()) found.push_back(why);
    }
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
            "the "
            "archive first.");
    return found;
}

}  // namespace pgherd::postgres::upgrade
