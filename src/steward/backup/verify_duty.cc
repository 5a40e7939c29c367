#include "steward/backup/verify_duty.h"

#include <algorithm>
#include <filesystem>

#include <boost/asio/experimental/awaitable_operators.hpp>
#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "postgres/server/datadir.h"
#include "steward/backup/schedule.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLookAtSchedule = 1min;
constexpr std::int64_t kRoomBeside = std::int64_t(1) << 30;  // that a scratch instance leaves to others

std::string outcome_file(const Settings& settings) {
    return settings.directory + "/verified.json";
}

// Commits wait for synchronous standbys, so those come last.
std::string who_verifies(const Situation& now) {
    const MemberSeen* chosen = nullptr;
    for (const auto& [name, member] : now.members)
        if (member.state == "streaming" && (!chosen || (chosen->synchronous() && !member.synchronous())))
            chosen = &member;
    return chosen ? chosen->name : now.primary.value_or("");
}

}  // namespace

VerifyDuty::VerifyDuty(const Tools& tools)
    : tools_(tools),
      pgbackrest_(tools),
      draft_(tools, pgbackrest_, tools.settings.agent.postgres.data_dir + ".verifying",
             tools.settings.directory + "/verify.conf", true),
      began_(tools.loop.clock().wall()) {}

Async<Report> VerifyDuty::attend(News& news) {
    const SituationPtr now = news.latest();
    const BackupWish& wish = now->care.backup;
    if (!std::exchange(prepared_, true)) {
        PGHERD_CO_CHECK(clear());
        PGHERD_CO_CHECK(read_outcome());
    }
    orders_.take(*now);
    if (wish.repositories.empty()) {
        orders_.refuse("there are no backups");
        co_return Report{};
    }
    const auto order = orders_.next();
    bool due = order.has_value();
    if (!due && !wish.verify.empty()) {
        if (who_verifies(*now) != now->self)
            co_return Report{.text = "another member verifies backups", .again = {}, .elsewhere = true};
        PGHERD_CO_TRY(const Duration shift, co_await schedule_shift(tools_, wish));
        due = care::is_due(wish.verify, latest_ ? latest_->at : began_, tools_.loop.clock().wall(), shift);
    }
    if (due) PGHERD_CO_CHECK(co_await carry_out(news, order));
    co_return Report{.text = latest_ ? latest_->text : "",
                     .again = wish.verify.empty() ? std::nullopt : std::optional<Duration>(kLookAtSchedule),
                     .trouble = latest_ && !latest_->good};
}

// Until this member, which was a standby, is the primary.
asio::awaitable<void> VerifyDuty::await_office(News& news) {
    const bool leads = news.latest()->beside_primary();
    while (leads || !news.latest()->beside_primary()) {
        co_await news.wait(after(1h));
        orders_.take(*news.latest());
    }
}

void VerifyDuty::progress(std::string text) {
    work_ = std::move(text);
    if (order_) orders_.running(*order_, work_);
    on_change();
}

Async<void> VerifyDuty::carry_out(News& news, std::optional<std::string> order) {
    using namespace asio::experimental::awaitable_operators;
    order_ = std::move(order);
    Outcome attempt{.backup = {}, .at = std::chrono::floor<std::chrono::seconds>(tools_.loop.clock().wall())};
    auto ended = co_await (verify(attempt) || await_office(news));
    work_.clear();
    if (ended.index() == 1) {
        // That says nothing of the backup. A standby begins anew.
        if (const auto id = std::exchange(order_, std::nullopt))
            orders_.ended(*id, fail("this member became the primary, so it has stopped to verify"));
        co_return clear();
    }
    const Status done = std::get<0>(ended);
    attempt.good = done.has_value();
    if (done) {
        attempt.text = fmt::format("the backup {} is good; restoring it took {}", attempt.backup,
                                   pgherd::to_text(attempt.took));
    } else {
        ++failures_;
        attempt.text =
            fmt::format("{} could not be verified: {}",
                        attempt.backup.empty() ? "the newest backup" : "the backup " + attempt.backup,
                        done.error().message);
    }
    latest_ = std::move(attempt);
    if (const auto id = std::exchange(order_, std::nullopt))
        orders_.ended(*id, done ? Result<std::string>(latest_->text) : fail(latest_->text));
    PGHERD_CO_CHECK(clear());
    co_return keep_outcome();
}

// The newest one on the way to the present.
Async<care::BackupSeen> VerifyDuty::newest_backup(Timeline& timeline) const {
    const Instant deadline = after(10s);
    PGHERD_CO_TRY(const auto session, co_await tools_.connect("postgres", deadline));
    PGHERD_CO_TRY(
        const auto here,
        co_await session->query(
            "SELECT greatest((SELECT timeline_id FROM pg_control_checkpoint()), (SELECT received_tli FROM "
            "pg_stat_wal_receiver)) AS timeline, CASE WHEN pg_is_in_recovery() THEN "
            "pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END AS lsn",
            deadline));
    PGHERD_CO_TRY(const std::uint64_t number, parse_uint(here.at(0, "timeline")));
    PGHERD_CO_TRY(const Lsn lsn, parse_lsn(here.at(0, "lsn")));
    timeline = {static_cast<std::uint32_t>(number)};
    PGHERD_CO_TRY(const care::Inventory inventory, co_await pgbackrest_.inventory());
    PGHERD_CO_TRY(const auto history,
                  postgres::read_history(tools_.settings.agent.postgres.data_dir, timeline));
    PGHERD_CO_TRY(const auto backups,
                  care::backups_for({}, inventory, {timeline, lsn}, history, tools_.loop.clock().wall()));
    co_return backups.front();
}

Async<void> VerifyDuty::verify(Outcome& attempt) {
    progress("looking for the newest backup");
    Timeline timeline;
    PGHERD_CO_TRY(const care::BackupSeen backup, co_await newest_backup(timeline));
    attempt.backup = backup.label;
    std::error_code error;
    const auto room = std::filesystem::space(std::filesystem::path(draft_.place()).parent_path(), error);
    if (!error && std::int64_t(room.available) < backup.size + backup.size / 4 + kRoomBeside)
        co_return fail(fmt::format("it needs {} MB, and too little is free here", backup.size >> 20));
    progress("restoring the backup " + backup.label);
    const Instant began = boottime_now();
    PGHERD_CO_CHECK(co_await draft_.fetch(backup, draft_.place() + ".tablespaces"));
    PGHERD_CO_TRY(const postgres::Parameters limits, co_await draft_.limits());
    progress("recovering the backup " + backup.label);
    PGHERD_CO_TRY(const care::Target target, care::parse_target("latest"));
    co_return co_await draft_.run(target, timeline, limits, [&](sql::Connection&) -> Async<void> {
        attempt.took = boottime_now() - began;
        progress("reading all tables and indexes of the backup " + backup.label);
        return draft_.check();
    });
}

Status VerifyDuty::clear() const {
    const std::filesystem::path place = draft_.place();
    std::error_code error;
    for (const auto& entry : std::filesystem::directory_iterator(place.parent_path(), error))
        if (entry.path().filename().string().starts_with(place.filename().string()))
            std::filesystem::remove_all(entry.path(), error);
    if (error) return fail(fmt::format("cannot remove {}: {}", place.string(), error.message()));
    return {};
}

Status VerifyDuty::read_outcome() {
    const auto text = read_file(outcome_file(tools_.settings));
    const auto kept = text ? parse_json_object(*text) : std::unexpected(text.error());
    if (!kept) return {};  // nothing was verified here, or the file is damaged
    latest_ = Outcome{.backup = text_in(*kept, "backup"),
                      .at = parse_iso(text_in(*kept, "at")).value_or(WallTime{}),
                      .took = std::chrono::seconds(number_in(*kept, "restore_seconds")),
                      .good = flag_in(*kept, "good"),
                      .text = text_in(*kept, "text")};
    return {};
}

Status VerifyDuty::keep_outcome() const {
    JsonObject kept;
    show(kept);
    PGHERD_TRY(const auto identity, postgres::find_identity(tools_.settings.agent.postgres.run_as));
    return postgres::write_file(identity, outcome_file(tools_.settings),
                                to_text(object_or_empty(kept, "latest")));
}

void VerifyDuty::show(JsonObject& shown) const {
    orders_.show(shown);
    if (!work_.empty()) shown["work"] = work_;
    if (latest_)
        shown["latest"] = JsonObject{{"backup", latest_->backup},
                                     {"at", to_iso(latest_->at)},
                                     {"restore_seconds", latest_->took / 1s},
                                     {"good", latest_->good},
                                     {"text", latest_->text}};
}

void VerifyDuty::show_metrics(Exposition& metrics) const {
    if (!latest_) return;
    if (latest_->good) {
        metrics.single("pgherd_steward_verify_succeeded_timestamp_seconds",
                       std::chrono::duration<double>(latest_->at.time_since_epoch()).count());
        metrics.single("pgherd_steward_verify_restore_seconds", latest_->took / 1s);
    }
    metrics.single("pgherd_steward_verify_failures_total", failures_);
}

}  // namespace pgherd::steward
