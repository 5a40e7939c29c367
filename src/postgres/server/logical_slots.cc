// The permanent logical slots, which survive a failover.
//
// From PostgreSQL 17 on the server itself keeps copies on standbys. Before, it has no function that makes a
// logical slot on a standby. So the file of the slot is copied from the primary, which PostgreSQL reads when
// it starts, and the copy is advanced to what the subscriber has confirmed. Patroni does the same.
#include <algorithm>
#include <filesystem>
#include <set>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "postgres/server/datadir.h"
#include "postgres/server/slots.h"

namespace pgherd::postgres {

namespace {

std::string bytes_of(std::string_view hexadecimal) {
    std::string bytes;
    for (std::size_t at = 0; at + 1 < hexadecimal.size(); at += 2)
        bytes += static_cast<char>(std::strtoul(std::string(hexadecimal.substr(at, 2)).c_str(), nullptr, 16));
    return bytes;
}

// `segment` is the name of a WAL file without its timeline.
bool has_segment(const std::string& data_dir, std::string_view segment) {
    std::error_code error;
    for (std::filesystem::directory_iterator file(data_dir + "/pg_wal", error), end; !error && file != end;
         file.increment(error))
        if (file->path().filename().string().size() == 24 && file->path().string().ends_with(segment))
            return true;
    return false;
}

}  // namespace

Async<void> Instance::Slots::keep_logical_slot(std::string name, LogicalSlot slot) {
    const auto found = std::ranges::find(server_.answer_.slots, name, &SlotState::name);
    const bool there = found != server_.answer_.slots.end();
    std::string statement;
    if (server_.answer_.primary() && !there) {
        statement = fmt::format(
            "SELECT pg_create_logical_replication_slot({0}, {1}{2}) WHERE NOT EXISTS (SELECT FROM "
            "pg_replication_slots WHERE slot_name = {0})",
            quote_literal(name), quote_literal(slot.spec.plugin),
            server_.answer_.server_version >= 170000 ? ", failover => true" : "");
    } else if (server_.answer_.standby() && there && !found->active && !found->failover) {
        const Lsn to = std::min(slot.confirmed, server_.answer_.replayed);
        if (found->confirmed_flush_lsn && *found->confirmed_flush_lsn < to)
            statement = fmt::format("SELECT pg_replication_slot_advance({}, {}::pg_lsn)", quote_literal(name),
                                    quote_literal(to_string(to)));
    }
    if (statement.empty()) co_return Status{};
    const Instant deadline = after(std::chrono::seconds(10));
    PGHERD_CO_TRY(const auto session,
                  co_await server_.connect_local(deadline, {{"dbname", slot.spec.database}}));
    const auto done = co_await session->query(statement, deadline);
    if (done) co_return Status{};
    // The copy needs WAL that is gone here. Without it, a new copy can be made.
    if (there && done.error().message.contains("has already been removed"))
        static_cast<void>(co_await session->query(
            fmt::format("SELECT pg_drop_replication_slot({})", quote_literal(name)), deadline));
    co_return std::unexpected(done.error());
}

// Nobody moves on what the configuration no longer has, so it would hold WAL for ever.
Async<void> Instance::Slots::drop_former_logical_slots(const std::map<std::string, LogicalSlot>& wanted) {
    if (!server_.answer_.in_recovery) co_return Status{};
    const std::string notes = server_.data_dir() + "/pgherd.logical-slots";
    const std::set<std::string> noted = read_names(notes);
    std::set<std::string> names;
    for (const auto& [name, slot] : wanted) names.insert(name);
    std::string former;
    for (const std::string& name : noted) {
        const auto found = std::ranges::find(server_.answer_.slots, name, &SlotState::name);
        if (wanted.contains(name) || found == server_.answer_.slots.end() || !found->logical) continue;
        names.insert(name);  // until it is gone: a subscriber may still use it
        // PostgreSQL removes its own copies itself.
        const bool is_copy = server_.answer_.standby() && found->failover;
        if (!found->active && !is_copy) former += (former.empty() ? "" : ", ") + quote_literal(name);
    }
    if (names != noted)
        PGHERD_CO_CHECK(
            write_file(server_.identity_, notes, join({names.begin(), names.end()}, "\n") + "\n"));
    if (former.empty()) co_return Status{};
    PGHERD_CO_CHECK(co_await server_.query(
        fmt::format("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots "
                    "WHERE slot_name IN ({}) AND NOT active",
                    former),
        after(std::chrono::seconds(10))));
    co_return Status{};
}

Async<void> Instance::Slots::keep_logical_slots(std::map<std::string, LogicalSlot> wanted) {
    Status result = co_await drop_former_logical_slots(wanted);
    for (auto& [name, slot] : wanted) {
        auto kept = co_await keep_logical_slot(name, std::move(slot));
        if (!kept && result)
            result = std::unexpected(
                with_context(std::move(kept).error(), fmt::format("cannot keep the logical slot {}", name)));
    }
    co_return result;
}

Async<bool> Instance::Slots::copy_slots(Upstream source, std::vector<std::string> names, Duration timeout) {
    const Instant deadline = after(timeout);
    PGHERD_CO_TRY(const auto session, co_await server_.log_in_as_rewind(source));
    for (std::string& name : names) name = quote_literal(name);
    const std::string query = fmt::format(
        "SELECT slot_name, right(pg_walfile_name(restart_lsn), 16) AS wal, "
        "encode(pg_read_binary_file('pg_replslot/' || slot_name || '/state'), 'hex') AS state "
        "FROM pg_replication_slots WHERE slot_name IN ({}) AND NOT pg_is_in_recovery()",
        join(names, ", "));
    PGHERD_CO_TRY(const Table found, co_await session->query(query, after(std::chrono::seconds(5))));
    std::map<std::string, std::string> files;
    for (std::size_t row = 0; row < found.rows.size(); ++row)
        if (has_segment(server_.data_dir(), found.at(row, "wal")))
            files[found.at(row, "slot_name")] = bytes_of(found.at(row, "state"));
    if (files.empty()) co_return false;
    PGHERD_CO_CHECK(co_await server_.learn_upstream());
    PGHERD_CO_CHECK(co_await server_.stop(StopMode::fast, MemberName(), deadline));
    Status copied;
    for (const auto& [name, state] : files) {
        const std::string directory = server_.data_dir() + "/pg_replslot/" + name;
        if (copied) copied = make_directory(server_.identity_, directory);
        if (copied) copied = write_file(server_.identity_, directory + "/state", state);
    }
    PGHERD_CO_CHECK(
        co_await server_.start(server_.spec_.value_or(StartSpec{.standby = true}),
                               std::max<Duration>(left_until(deadline), std::chrono::seconds(5))));
    PGHERD_CO_CHECK(copied);
    co_return true;
}

}  // namespace pgherd::postgres
