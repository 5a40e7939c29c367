#include "steward/backup/restore.h"

#include <filesystem>

#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/backups/former_versions.h"
#include "postgres/host/datadir.h"
#include "postgres/sql/import_names.h"
#include "steward/backup/wal_queue.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kArchived = 2min;
// WAL counts as archived when all repositories have it. While one is in trouble, the others get it
// separately.
constexpr Duration kArchivedElsewhere = 3s;

// Where the instance is made.
std::string place_of_draft(const Tools& tools) {
    return tools.data_dir() + ".restoring";
}
// Its tablespaces are in directories whose names begin with this. The number of its timeline follows, as the
// data that it replaces may have come from a restore, too.
std::string tablespaces(const Tools& tools) {
    return tools.data_dir() + ".tablespaces-";
}
std::string configuration_file(const Tools& tools) {
    return tools.settings.directory + "/restore.conf";
}

std::string way_to_former_version(const Tools& tools, const care::Target& target, int major) {
    const bool is_name = target.kind == care::Target::Kind::name;
    const std::string timeline = target.timeline.known() ? fmt::format("@{}", target.timeline.value) : "";
    return fmt::format(
        "a running cluster cannot be restored to PostgreSQL {0}. Create a new cluster with another name, "
        "`postgres: {0}`, and `backup: {{origin: {{to: {1}, cluster: {2}, repository: …}}}}` with the "
        "settings of this cluster's repository",
        major, to_text(Json((is_name ? "name:" : "") + target.text + timeline)),
        to_text(Json(tools.settings.agent.scope)));
}

// A target that this version does not have may lie before a major upgrade.
Error explain_absence(const Tools& tools, const care::Target& target,
                      const std::vector<care::Repository>& repositories, Error why) {
    if (why.code != ErrorCode::not_found) return why;
    for (const care::Repository& repository : repositories) {
        const auto former = care::former_version_with(target, repository);
        if (!former) return former.error();
        if (*former)
            return {ErrorCode::not_found,
                    fmt::format("{} is before a major upgrade, and {}", target.text,
                                way_to_former_version(tools, target, (*former)->major))};
        if (repository.former.empty() ||
            (target.kind != care::Target::Kind::name && target.kind != care::Target::Kind::transaction))
            continue;
        why.message += ". If it is before the major upgrade: " +
                       way_to_former_version(tools, target, repository.former.front().major);
        break;
    }
    return why;
}

// A publisher does not resend what its subscriber has confirmed since the target.
Async<std::string> warn_of_subscriptions(sql::Connection& session) {
    PGHERD_CO_TRY(
        const sql::Table found,
        co_await session.query("SELECT coalesce(string_agg(quote_ident(subname), ', ' ORDER BY subname), '') "
                               "AS names FROM pg_subscription WHERE subenabled",
                               after(1min)));
    const std::string names = found.at(0, "names");
    if (names.empty()) co_return std::string();
    co_return "these subscriptions miss all changes since the target, and must be re-created: " + names;
}

// The restore would take the import's record with it, and leave its slots on the source. A server that cannot
// be asked may be the very reason for the restore.
Async<void> refuse_during_import(const Tools& tools) {
    const auto names = co_await tools.query(
        fmt::format("SELECT FROM {} WHERE state = '{}'", sql::kImportNames, sql::kImporting), 10s);
    if (!names || names->rows.empty()) co_return Status{};
    co_return fail("an import is in progress; end it with `pgherd ctl cancel import` first");
}

}  // namespace

Restore::Restore(const Tools& tools, const PgBackRest& pgbackrest, const News& news, Progress progress)
    : tools_(tools),
      news_(news),
      progress_(std::move(progress)),
      draft_(tools, pgbackrest, place_of_draft(tools), configuration_file(tools)) {}

Async<void> Restore::clear(const Tools& tools) {
    const std::string& data = tools.data_dir();
    const std::string restored = postgres::restored_path(data);
    // An agent that was killed may have left this mark in data that has taken over.
    PGHERD_CO_CHECK(postgres::remove_file(postgres::restored_mark(data)));
    std::vector<std::string> places{place_of_draft(tools)};
    PGHERD_CO_TRY(const bool marked, is_there(postgres::restored_mark(restored)));
    PGHERD_CO_TRY(const bool there, is_there(restored));
    if (marked)
        places.push_back(restored);
    else if (there)
        PGHERD_CO_CHECK(postgres::keep_former_data(data));
    const PgBackRest pgbackrest(tools);
    for (const std::string& place : places)
        PGHERD_CO_CHECK(co_await Draft(tools, pgbackrest, place, "").clear(tablespaces(tools)));
    co_return Status{};
}

Async<Restored> Restore::run(api::Order order, Repositories repositories) {
    PGHERD_CO_TRY(const auto identity, tools_.identity());
    const WallTime now = tools_.loop.clock().wall();
    PGHERD_CO_TRY(const care::Target target, co_await read_target(order.to, now));
    PGHERD_CO_CHECK(co_await refuse_during_import(tools_));
    PGHERD_CO_TRY(const WalPosition present, co_await archive_the_present(repositories));
    PGHERD_CO_CHECK(co_await repositories.renew({Survey::Depth::whole}));
    const auto explained = [&](Error why) {
        return explain_absence(tools_, target, repositories.all(), std::move(why));
    };
    auto routes = care::routes_to(target, repositories.all(), present, now);
    if (!routes) co_return std::unexpected(explained(routes.error()));
    PGHERD_CO_TRY(claimed_, co_await claim_timeline());
    PGHERD_CO_TRY(postgres::Parameters settings, co_await settings_of_server(tools_));
    // Standbys begin at the last checkpoint before the restored moment, and find that WAL only here.
    settings["wal_keep_size"] = settings["max_wal_size"];
    std::uint32_t next = 0;
    std::string subscriptions;
    // NOLINTNEXTLINE(*-capturing-lambda-coroutines): each call is awaited while the lambda lives
    const auto work = [&](sql::Connection& session) -> Async<void> {
        Care care = news_.latest()->care;
        if (order.remove_absent_users) care.users.clear();
        PGHERD_CO_CHECK(co_await check_absent(session, std::move(care)));
        PGHERD_CO_TRY(next, co_await next_transaction(session));
        PGHERD_CO_TRY(subscriptions, co_await warn_of_subscriptions(session));
        const PostgresConfig& server = tools_.settings.agent.postgres;
        co_return co_await draft_.set_passwords(session,
                                                {server.superuser, server.replication, server.rewind});
    };
    Recovery recovery(
        draft_, repositories.all(),
        {.tablespaces = tablespaces(tools_) + std::to_string(claimed_.value),
         .settings = std::move(settings),
         .progress = progress_,
         .prepare =
             [&](const care::Route& route) { return copy_histories(route.timeline, present.timeline); },
         .work = work});
    PGHERD_CO_CHECK(co_await clear(tools_));
    const auto reached = co_await recovery.run(std::move(*routes));
    for (const auto& [where, finding] : recovery.findings())
        co_await repositories.record(where.first, where.second, finding);
    if (!reached) co_return std::unexpected(explained(reached.error()));
    PGHERD_CO_TRY(const Timeline begun, postgres::newest_timeline(draft_.place()));
    if (begun != claimed_)
        co_return fail(
            fmt::format("the archive already contains timeline {}, which was not written by this cluster",
                        claimed_.value));
    const care::Line line(repositories.cluster().timeline, repositories.cluster().history);
    PGHERD_CO_CHECK(
        postgres::add_to_history(identity, draft_.place(), care::restored_comment(line.founding(), next)));
    PGHERD_CO_CHECK(tools_.write_file(postgres::restored_mark(draft_.place()), ""));
    const std::string place = postgres::restored_path(tools_.data_dir());
    std::error_code error;
    std::filesystem::rename(draft_.place(), place, error);
    if (error)
        co_return fail(fmt::format("cannot rename {} to {}: {}", draft_.place(), place, error.message()));
    std::vector notes{reached->note, subscriptions};
    std::erase(notes, "");
    co_return Restored{claimed_.value, reached->target, join(notes, "; ")};
}

// Standbys ask their primary for the history of each number. The promotion takes the first number that has
// none, which must be the one that was claimed.
Status Restore::copy_histories(Timeline from, Timeline present) const {
    for (Timeline timeline{2}; timeline <= present; ++timeline.value) {
        PGHERD_TRY(const auto text, read_if_there(postgres::history_path(tools_.data_dir(), timeline)));
        if (text) PGHERD_CHECK(tools_.write_file(postgres::history_path(draft_.place(), timeline), *text));
    }
    PGHERD_TRY(const auto identity, tools_.identity());
    return postgres::pass_over_timelines(identity, draft_.place(), from, claimed_);
}

// The newest moments can be restored only if the WAL until now is in the repository. A transaction ends each
// moment before it, also in a cluster where nothing happens. An earlier moment may be there without it.
Async<WalPosition> Restore::archive_the_present(const Repositories& repositories) {
    progress_("archiving the latest changes");
    const Instant deadline = after(10s);
    PGHERD_CO_TRY(const auto session, co_await tools_.connect("postgres", deadline));
    PGHERD_CO_CHECK(co_await session->query("SELECT txid_current()", deadline));
    PGHERD_CO_TRY(const auto now,
                  co_await session->query(
                      "SELECT lsn, pg_walfile_name(lsn - 1) AS file FROM pg_switch_wal() AS lsn", deadline));
    const care::WalFile file = care::WalFile::named(now.at(0, "file")).value_or(care::WalFile{});
    const Duration patience = care::trouble_of(repositories.all()).empty() ? kArchived : kArchivedElsewhere;
    if (!co_await WalQueue(tools_).await_archived(file, after(patience)) && repositories.all().size() > 1)
        for (const care::Repository& repository : repositories.all())
            if (repository.trouble.empty())
                static_cast<void>(co_await repositories.push_ahead(repository.number));
    PGHERD_CO_TRY(const Lsn lsn, parse_lsn(now.at(0, "lsn")));
    co_return WalPosition{file.timeline, lsn};
}

Async<Timeline> Restore::claim_timeline() {
    PGHERD_CO_TRY(const std::string answer, co_await tools_.agent.demand({"POST", "timeline"}));
    PGHERD_CO_TRY(const std::uint64_t number, parse_uint(answer));
    co_return Timeline{static_cast<std::uint32_t>(number)};
}

}  // namespace pgherd::steward
