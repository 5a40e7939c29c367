#include "steward/backup/verify_duty.h"

#include <algorithm>

#include <boost/asio/experimental/awaitable_operators.hpp>
#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/json/fields.h"
#include "postgres/backups/schedule.h"
#include "steward/backup/backup_duty.h"
#include "steward/backup/schedule.h"
#include "steward/backup/verify_run.h"
#include "steward/core/order_file.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLookAtSchedule = 1min;

std::string outcome_file(const Settings& settings) {
    return settings.directory + "/verified.json";
}

// What that file holds.
struct Kept {
    api::Verification latest;
    std::string served;
};
void fields(Codec& codec, Kept& kept) {
    api::fields(codec, kept.latest);
    codec.always("served", kept.served);
}

// Commits wait for synchronous standbys, so those come last.
std::string who_verifies(const Situation& now) {
    const api::ClusterMember* chosen = nullptr;
    for (const auto& [name, member] : now.members)
        if (member.streams() && (!chosen || (chosen->synchronous() && !member.synchronous())))
            chosen = &member;
    return chosen ? chosen->name : now.primary.value_or("");
}

}  // namespace

VerifyDuty::VerifyDuty(const Tools& tools)
    : tools_(tools),
      pgbackrest_(tools),
      draft_(tools, pgbackrest_, tools.data_dir() + ".verifying", tools.settings.directory + "/verify.conf",
             true),
      repositories_(tools, pgbackrest_),
      orders_("verify", make_order_file(tools.settings, "verify"), tools.loop.clock(),
              [this] { on_change(); }),
      served_(tools.loop.clock().wall()) {}

Async<Report> VerifyDuty::attend(News& news) {
    const SituationPtr now = news.latest();
    const BackupWish& wish = now->care.backup;
    if (!prepared_) {
        PGHERD_CO_CHECK(orders_.load());
        PGHERD_CO_CHECK(read_outcome());
        prepared_ = true;
        PGHERD_CO_CHECK(co_await clear());
    }
    orders_.take(*now);
    if (wish.repositories.empty()) {
        orders_.refuse("backups are disabled");
        co_return Report{};
    }
    PGHERD_CO_CHECK(keep_outcome());
    repositories_.use(wish.repositories);
    if (const auto order = orders_.next()) {
        PGHERD_CO_CHECK(co_await carry_out(news, order->id));
    } else if (repeat_at_ && boottime_now() >= *repeat_at_) {
        PGHERD_CO_CHECK(co_await carry_out(news, std::nullopt));
        repeat_at_.reset();
    } else if (const std::string verifier = who_verifies(*now); verifier != now->self) {
        alone_since_.reset();
        co_return co_await attend_elsewhere(now->member(verifier));
    } else if (!wish.verify.empty() && !expects_standbys(*now)) {
        PGHERD_CO_TRY(const Duration shift, co_await schedule_shift(tools_, wish));
        if (care::is_due(wish.verify, served_, tools_.loop.clock().wall(), shift))
            PGHERD_CO_CHECK(co_await carry_out(news, std::nullopt));
    }
    const bool failed = latest_ && !latest_->good;
    co_return Report{.text = latest_ && (failed || left_out_.empty()) ? latest_->text : left_out_,
                     .again = orders_.next() ? Duration{} : kLookAtSchedule,
                     .trouble = failed,
                     .warning = !failed && is_hindered_};
}

// A primary is without standbys for a moment after each start and each failover.
bool VerifyDuty::expects_standbys(const Situation& now) {
    if (!now.beside_primary() || number_in(now.config.document, "members") == 1) return false;
    alone_since_ = alone_since_.value_or(boottime_now());
    return boottime_now() - *alone_since_ < kLookAtSchedule;
}

// A verification that has failed here counts until a later one has been made elsewhere.
Async<Report> VerifyDuty::attend_elsewhere(const api::ClusterMember* verifier) {
    if (latest_ && !latest_->good && verifier) {
        const auto other = (co_await tools_.agent.steward_of(verifier->api_url)).duty("verify").latest;
        if (other && parse_iso(other->at).value_or(WallTime{}) > latest_->at) {
            latest_.reset();
            PGHERD_CO_CHECK(keep_outcome());
        }
    }
    if (latest_ && !latest_->good)
        co_return Report{.text = latest_->text, .again = kLookAtSchedule, .trouble = true};
    co_return Report{.text = "backups are verified by another member", .again = {}, .elsewhere = true};
}

asio::awaitable<std::string> VerifyDuty::await_reason_to_stop(News& news) {
    const bool led = news.latest()->beside_primary();
    const int major = tools_.data_major();
    for (;; co_await news.wait(Instant::max())) {
        orders_.take(*news.latest());
        if (order_ && orders_.is_cancelled(*order_)) co_return kCancelled;
        if (tools_.is_upgraded_from(major)) co_return "aborted because PostgreSQL was upgraded";
        if (!led && news.latest()->beside_primary())
            co_return "aborted because this member became the primary";
    }
}

void VerifyDuty::progress(std::string text) {
    work_ = std::move(text);
    if (order_) orders_.running(*order_, work_);
    on_change();
}

// If the order is lost, the primary still finds the damage, but in a bucket that may take days.
asio::awaitable<void> VerifyDuty::order_listing(SituationPtr now) const {
    const api::ClusterMember* primary = now->primary_member();
    if (!primary) co_return;
    const api::Order order{.duty = std::string(kListingDuty),
                           .id = fmt::format("{} {}", now->self, to_iso(began_))};
    if (const auto sent =
            api::accepted(co_await tools_.agent.call_member(primary->api_url, api::post_order(order)));
        !sent)
        tools_.log.warning("verify",
                           "cannot ask the primary to list the repositories again: " + sent.error().message);
}

Async<void> VerifyDuty::carry_out(News& news, std::optional<std::string> order) {
    using namespace asio::experimental::awaitable_operators;
    order_ = std::move(order);
    began_ = tools_.loop.clock().wall();
    Outcome attempt{.backup = {}, .at = std::chrono::floor<std::chrono::seconds>(tools_.loop.clock().wall())};
    auto ended = co_await (verify(attempt) || await_reason_to_stop(news));
    co_await order_listing(news.latest());
    repeat_at_.reset();
    if (attempt.recorded_damage)
        repeat_at_ = after(kLookAtSchedule + 2 * (tools_.loop.clock().wall() - began_));
    work_.clear();
    left_out_.clear();
    is_hindered_ = false;
    repositories_.forget();
    const Status cleared = co_await clear();
    if (ended.index() == 1) {
        // That says nothing of the backup. If it was due, a standby begins anew.
        if (const auto id = std::exchange(order_, std::nullopt)) orders_.ended(*id, fail(std::get<1>(ended)));
        co_return cleared;
    }
    const Status done = std::get<0>(ended);
    // No backup was tried. The duty `backup` reports a repository that cannot be used, and the next look
    // tries that again. Where there is no backup or no room, the schedule asks for nothing.
    const bool left_out = !done && done.error().code == ErrorCode::cancelled;
    if (left_out || !attempt.backup.empty()) served_ = attempt.at;
    if (!done && (left_out || attempt.backup.empty())) {
        left_out_ = "no backup was verified: " + done.error().message;
        is_hindered_ = !left_out || !attempt.backup.empty();
        if (const auto id = std::exchange(order_, std::nullopt)) orders_.ended(*id, fail(left_out_));
        co_return keep_outcome();
    }
    attempt.good = done.has_value();
    if (done) {
        attempt.text = fmt::format("backup {} verified; the test restore took {}", attempt.backup,
                                   pgherd::to_text(attempt.took));
    } else {
        ++failures_;
        attempt.text = fmt::format("verification of {} {} failed: {}",
                                   care::WalFile::named(attempt.backup) ? "WAL file" : "backup",
                                   attempt.backup, done.error().message);
    }
    latest_ = std::move(attempt);
    if (const auto id = std::exchange(order_, std::nullopt))
        orders_.ended(*id, done ? Result<Achievement>({latest_->text}) : fail(latest_->text));
    PGHERD_CO_CHECK(cleared);
    co_return keep_outcome();
}

// Error: cancelled, if it cannot begin for a reason that is no fault of a backup. The outcome is that of the
// first repository that fails, or else of the last one.
Async<void> VerifyDuty::verify(Outcome& attempt) {
    progress("looking for the latest backup");
    PGHERD_CO_CHECK(co_await repositories_.renew({Survey::Depth::whole}));
    const std::vector<care::Repository>& repositories = repositories_.all();
    if (!care::any_is_usable(repositories)) co_return fail(care::trouble_of(repositories));
    Status outcome = fail(ErrorCode::cancelled, "no backup yet");
    for (const care::Repository& repository : repositories) {
        if (!repository.trouble.empty() || repository.backups.empty()) continue;
        VerifyRun run(tools_, pgbackrest_, draft_, repositories_,
                      [this](std::string text) { progress(std::move(text)); });
        Status done = co_await run.run(repository);
        PGHERD_CO_CHECK(co_await clear());
        attempt.recorded_damage = attempt.recorded_damage || run.has_recorded_damage();
        const bool has_failed = !outcome && outcome.error().code != ErrorCode::cancelled;
        const bool was_tried = done || done.error().code != ErrorCode::cancelled;
        if (!attempt.backup.empty() && (has_failed || (outcome && !was_tried))) continue;
        if (!done && repositories.size() > 1)
            done = std::unexpected(with_context(done.error(), repository.title()));
        outcome = std::move(done);
        attempt.backup = run.subject();
        attempt.took = run.took();
    }
    co_return outcome;
}

Async<void> VerifyDuty::clear() const {
    const std::string tablespaces = draft_.place() + ".tablespaces";
    PGHERD_CO_CHECK(co_await draft_.clear(tablespaces));
    co_return remove_tree(tablespaces);
}

Status VerifyDuty::read_outcome() {
    PGHERD_TRY(const auto text, read_if_there(outcome_file(tools_.settings)));
    const auto kept = parse_as<Kept>(text.value_or(""));
    if (!kept) return {};  // nothing was verified here, or the file is damaged
    served_ = parse_iso(kept->served).value_or(served_);
    const api::Verification& latest = kept->latest;
    if (const auto at = parse_iso(latest.at))
        latest_ = {latest.backup, *at, std::chrono::seconds(latest.restore_seconds), latest.good,
                   latest.text};
    return {};
}

Status VerifyDuty::keep_outcome() const {
    api::DutyReport shown;
    show(shown);
    const Kept kept{shown.latest.value_or(api::Verification{}), to_iso(served_)};
    PGHERD_CHECK(tools_.make_directory(tools_.settings.directory));
    return tools_.write_file(outcome_file(tools_.settings), write_json(kept));
}

void VerifyDuty::show(api::DutyReport& shown) const {
    orders_.show(shown);
    shown.work = work_;
    if (!work_.empty() && !order_)
        shown.automatic = {.kind = api::OperationKind::verify,
                           .state = api::OperationState::running,
                           .text = work_,
                           .began = to_iso(began_)};
    if (latest_)
        shown.latest = {latest_->backup, to_iso(latest_->at), latest_->took / 1s, latest_->good,
                        latest_->text};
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
