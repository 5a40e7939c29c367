#include "steward/backup/backup_duty.h"

#include <algorithm>

#include <boost/asio/experimental/awaitable_operators.hpp>
#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "lib/x509/certificate.h"
#include "steward/backup/backup_report.h"
#include "steward/backup/backup_run.h"
#include "steward/backup/restore.h"
#include "steward/backup/schedule.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLookSoon = 10s;  // while something is wrong, or WAL waits
constexpr Duration kOverdue = 15s;   // a look takes so much longer than the one before
constexpr Duration kLookAtChange = 250ms;
constexpr Duration kLongestChange = 15s;  // for a promotion or a configuration to take effect
constexpr Duration kFirstPause = 2s;      // after a backup that has failed; doubles each time
constexpr Duration kLongestPause = 1min;

// The subjects of the members' certificates, who may read files here. That is the member's host or its name,
// or all members have the same certificate.
std::vector<std::string> subjects(const Situation& now, const std::string& own_certificate) {
    std::vector<std::string> subjects{"localhost"};
    for (const auto& [name, member] : now.members) subjects.insert(subjects.end(), {name, member.host});
    const auto text = read_file(own_certificate);
    const auto own = read_certificates(text.value_or(""), own_certificate);
    if (own && !own->front().subject.empty()) subjects.push_back(own->front().subject);
    std::ranges::sort(subjects);
    const auto repeated = std::ranges::unique(subjects);
    subjects.erase(repeated.begin(), repeated.end());
    return subjects;
}

bool asks_for_restore(const JsonObject& wish) {
    return text_in(wish, "do") == "restore";
}

bool is_committed(const JsonObject& wish) {
    return wish.contains("committed");
}

}  // namespace

BackupDuty::BackupDuty(const Tools& tools)
    : tools_(tools),
      pgbackrest_(tools),
      agent_(tools.loop, tools.settings.agent),
      source_(tools, agent_),
      repositories_(tools, pgbackrest_),
      watch_(tools, pgbackrest_, repositories_),
      outlook_(tools.loop),
      orders_(tools, "backup", [this] { on_change(); }),
      tasks_(tools.loop.context()) {}

Async<Report> BackupDuty::attend(News& news) {
    const SituationPtr now = news.latest();
    orders_.take(*now);
    if (const auto id = orders_.next(is_committed); id && !job_)
        spawn(news, {.order = id, .restores = true}, restore(news, *id));
    if (takes_over()) co_return Report{job_->work, {}};
    // Before there is a primary, the same directory may be in use for the first data of a new cluster.
    if (!job_ && now->primary && !std::exchange(cleared_, true))
        PGHERD_CO_CHECK(co_await Restore::clear(tools_));
    const BackupWish& wish = now->care.backup;
    const bool upgraded = notice_upgrade();
    co_await outlook_.renew(news, major_, wish);
    if (upgraded || wish.repositories.empty() || !now->beside_primary()) {
        end_job();
        watch_.forget();
        window_.reset();
        wish_.reset();
        failed_.clear();
    }
    if (wish.repositories.empty()) co_return co_await attend_without_repository(*now);
    const auto changed = repositories_.configure(wish, subjects(*now, tools_.settings.backup_tls.cert_file));
    if (changed.value_or(false)) {
        watch_.forget();
        failed_.clear();
    }
    if (now->beside_primary()) PGHERD_CO_CHECK(co_await watch_.limit_queue(wish.queue));
    if (!changed) {
        end_job();
        orders_.refuse(changed.error().message);
        wish_.reset();
        unconfigured_ = true;
        co_return Report{.text = changed.error().message, .again = kLookSoon, .trouble = true};
    }
    // The error above is withdrawn at once, because the repositories may take long to answer.
    if (std::exchange(unconfigured_, false)) co_return Report{"checking the repositories", 0s};
    co_return now->beside_primary() ? co_await attend_to_primary(news) : co_await attend_to_standby(*now);
}

bool BackupDuty::notice_upgrade() {
    const int major = tools_.data_major();
    if (major == 0) return false;
    const int before = std::exchange(major_, major);
    if (before == 0 || before == major) return false;
    pgbackrest_.clear_spool();
    repositories_.forget();
    waits_since_.reset();
    return true;
}

// A promotion or a configuration may be on its way, but not for long.
bool BackupDuty::will_pass(const Error& why) {
    if (why.code != ErrorCode::conflict) return false;
    waits_since_ = waits_since_.value_or(boottime_now());
    return boottime_now() - *waits_since_ < kLongestChange;
}

Async<Report> BackupDuty::attend_without_repository(const Situation& now) {
    PGHERD_CO_CHECK(permit_archiving(tools_, false));
    PGHERD_CO_CHECK(co_await source_.keep());
    repositories_.forget();
    Report report{"there are no backups, as the configuration names no repository", {}};
    if (!orders_.next()) {
        waits_since_.reset();
        co_return report;
    }
    if (now.primary && !now.beside_primary()) orders_.refuse("this member does not lead");
    const Status named = orders_.next() ? co_await name_repository() : Status{};
    if (!named && !will_pass(named.error())) orders_.refuse(named.error().message);
    report.again = 1s;
    co_return report;
}

// The first backup that somebody asks for begins with a repository, if this member knows a place for one.
Async<void> BackupDuty::name_repository() {
    const std::string& place = tools_.settings.backup_directory;
    if (place.empty() || orders_.next(asks_for_restore))
        co_return fail(ErrorCode::invalid,
                       "the configuration names no repository for backups (pgherd.backup.repositories)");
    PGHERD_CO_CHECK(co_await pgbackrest_.check_version(tools_.data_major(), {}));
    PGHERD_CO_CHECK(co_await watch_.check_settings());
    const JsonObject repositories{{"local", JsonObject{{"path", place}}}};
    const JsonObject patch{{"pgherd", JsonObject{{"backup", JsonObject{{"repositories", repositories}}}}}};
    PGHERD_CO_CHECK(co_await agent_.call("PATCH", "config", to_text(patch), 10s));
    co_return Status{};
}

// A former primary may have WAL left to archive, and the next one shall not wait for its permit. What is
// wrong with the repositories is for the primary's steward to report.
Async<Report> BackupDuty::attend_to_standby(const Situation& now) {
    if (!orders_.next())
        waits_since_.reset();
    else if (now.primary)
        orders_.refuse("this member does not lead");
    else if (!will_pass({.code = ErrorCode::conflict}))
        orders_.refuse("no member is the primary");
    PGHERD_CO_CHECK(co_await source_.lend());
    Report report{now.config.standby_cluster ? "a standby cluster makes no backups and archives no WAL"
                                             : "pgBackRest is ready to archive when this member leads",
                  {}};
    if (const MemberSeen* self = now.member(now.self);
        !may_archive(tools_) && now.primary && self && self->state == "streaming") {
        const Status renewed = co_await repositories_.renew(Survey::Depth::archive);
        PGHERD_CO_CHECK(permit_archiving(tools_, renewed && repositories_.may_be_written()));
        if (!may_archive(tools_)) report.again = kLookSoon;
    }
    if (now.primary) repositories_.forget();
    if (orders_.next()) report.again = 1s;
    co_return report;
}

// What a job has done is looked at before people are told that it has ended.
Async<Report> BackupDuty::attend_to_primary(News& news) {
    const SituationPtr now = news.latest();
    const bool has_ended = job_ && job_->outcome;
    const bool was_restarted = looked_ && repositories_.may_be_written() && !may_archive(tools_);
    if (has_ended || was_restarted || (!job_ && orders_.next()) || wish_ != now->care.backup ||
        boottime_now() >= next_look_)
        looked_ = co_await look(*now, has_ended && job_->outcome->has_value());
    if (has_ended) end_job();
    if (looked_)
        PGHERD_CO_CHECK(co_await begin_job(news));
    else if (!changing_)
        orders_.refuse(looked_.error().message);
    orders_.explain(job_ ? "waiting for another backup or restore to end"
                         : care::trouble_of(repositories_.all()));
    co_return report();
}

Async<void> BackupDuty::look(const Situation& now, bool at_once) {
    const Instant began = boottime_now();
    overdue_ = tools_.loop.clock().call_at(after(look_took_ ? kOverdue + 2 * *look_took_ : 24h), [this] {
        stuck_ = true;
        on_change();
    });
    Status looked;
    if (wish_ != now.care.backup || !looked_)
        looked = co_await pgbackrest_.check_version(tools_.data_major(), now.care.backup);
    wish_ = now.care.backup;
    if (looked) looked = co_await watch_.look(now.care.backup, at_once);
    const Status names = looked ? co_await check_database_names(tools_) : Status{};
    wrong_name_ = !names && names.error().code == ErrorCode::invalid ? names.error().message : "";
    overdue_ = {};
    stuck_ = false;
    look_took_ = boottime_now() - began;
    window_ = looked ? best_window(repositories_.all()) : std::nullopt;
    changing_ = !looked && will_pass(looked.error());
    if (looked) waits_since_.reset();
    const bool well = looked && care::trouble_of(repositories_.all()).empty();
    if (!well && !changing_) ++failures_;
    const bool settled = well && watch_.behind() < 2s && (window_ || !has_backups(repositories_.all()));
    next_look_ = changing_ ? after(kLookAtChange) : settled ? began + kBetweenArchiveLooks : after(kLookSoon);
    co_return looked;
}

// --- jobs

bool BackupDuty::takes_over() const {
    return job_ && !job_->outcome && job_->order && is_committed(orders_.wish(*job_->order));
}

// A restore can do with a repository that takes nothing more.
Async<void> BackupDuty::begin_job(News& news) {
    if (job_ || repositories_.waits_for_owner()) co_return Status{};
    if (const auto id = orders_.next(asks_for_restore); id && !repositories_.has_conflict()) {
        spawn(news, {.order = id, .restores = true}, restore(news, *id));
        co_return Status{};
    }
    if (!repositories_.may_be_written()) {
        orders_.refuse(care::trouble_of(repositories_.all()));
        co_return Status{};
    }
    while (const auto id = orders_.next()) {
        const JsonObject& wish = orders_.wish(*id);
        if (text_in(wish, "do") != "backup") {
            orders_.ended(*id, invalid("there is no such thing to do with backups"));
            continue;
        }
        const auto kind =
            care::parse_backup_kind(text_in(wish, "type")).value_or(care::BackupKind::incremental);
        Backups backups;
        for (const care::Repository& repository : repositories_.all())
            if (repository.trouble.empty())
                backups[repository.number] = {care::possible_kind(kind, repository), "it was asked for"};
        spawn(news, {.order = id}, back_up(news, std::move(backups)));
        co_return Status{};
    }
    PGHERD_CO_TRY(Backups backups, co_await due_backups(news.latest()->care.backup));
    if (!backups.empty()) spawn(news, {}, back_up(news, std::move(backups)));
    co_return Status{};
}

Async<BackupDuty::Backups> BackupDuty::due_backups(BackupWish wish) {
    PGHERD_CO_TRY(const Duration shift, co_await schedule_shift(tools_, wish));
    Backups backups;
    for (const care::Repository& repository : repositories_.all()) {
        if (!repository.trouble.empty() || !wrong_name_.empty()) continue;
        auto due =
            care::due_backup(wish, repository, tools_.loop.clock().wall(), watch_.broken(repository), shift);
        const auto failure = failed_.find(repository.number);
        if (due && (failure == failed_.end() || boottime_now() >= failure->second.next_attempt))
            backups[repository.number] = std::move(*due);
    }
    co_return backups;
}

void BackupDuty::spawn(News& news, Job job, Async<std::string> work) {
    job_ = std::move(job);
    if (job_->order) orders_.running(*job_->order, "");
    tasks_.spawn(run_job(news, std::move(work)));
}

asio::awaitable<void> BackupDuty::run_job(News& news, Async<std::string> work) {
    using namespace asio::experimental::awaitable_operators;
    auto ended = co_await (std::move(work) || await_reason_to_stop(news));
    Result<std::string> outcome =
        ended.index() == 0 ? std::move(std::get<0>(ended)) : fail(ErrorCode::cancelled, std::get<1>(ended));
    if (job_->restores && !outcome)
        if (const Status cleared = co_await Restore::clear(tools_); !cleared)
            outcome = fail(outcome.error().message + "; " + cleared.error().message);
    job_->outcome = std::move(outcome);
    news.look_again();
}

asio::awaitable<std::string> BackupDuty::await_reason_to_stop(News& news) {
    const auto repositories = news.latest()->care.backup.repositories;
    const int major = tools_.data_major();
    for (;; co_await news.wait(Instant::max())) {
        const SituationPtr now = news.latest();
        orders_.take(*now);
        if (takes_over()) continue;
        if (job_->order && orders_.is_cancelled(*job_->order)) co_return kCancelled;
        if (now->primary && !now->beside_primary()) co_return "it was ended, as another member leads now";
        if (tools_.is_upgraded_from(major)) co_return "it was ended, as PostgreSQL was upgraded";
        if (!are_same_places(now->care.backup.repositories, repositories))
            co_return "it was ended, as the repositories were changed";
        if (!job_->restores && orders_.next(asks_for_restore))
            co_return "the backup was ended, as a restore was asked for";
    }
}

void BackupDuty::end_job() {
    if (!job_ || !job_->outcome) return;
    Job job = *std::exchange(job_, std::nullopt);
    if (const std::string trouble = care::trouble_of(repositories_.all());
        !job.restores && *job.outcome && !trouble.empty())
        **job.outcome += "; " + trouble;
    if (job.order) orders_.ended(*job.order, *job.outcome);
}

// A repository that takes none, as it is full, say, does not hold up the others.
Async<std::string> BackupDuty::back_up(News& news, Backups backups) {
    Result<std::string> outcome;
    for (const auto& [number, backup] : backups) {
        BackupRun run(tools_, pgbackrest_, source_, [this](std::string text) { progress(std::move(text)); });
        const auto made = co_await run.run(number, backup, news.latest());
        if (outcome) outcome = made;
        if (made) {
            failed_.erase(number);
            continue;
        }
        ++failures_;
        if (job_->order) continue;  // whoever has asked for it is told
        Failure& failure = failed_[number];
        failure.text = made.error().message;
        failure.pause = std::clamp(2 * failure.pause, kFirstPause, kLongestPause);
        failure.next_attempt = after(failure.pause);
    }
    co_return outcome;
}

Async<std::string> BackupDuty::restore(News& news, std::string id) {
    const auto commit = [&](JsonObject note) {
        orders_.take(*news.latest());
        return orders_.commit(id, std::move(note));
    };
    Restore restore(tools_, pgbackrest_, agent_, news,
                    [this](std::string text) { progress(std::move(text)); });
    co_return co_await restore.run(orders_.wish(id), repositories_, commit);
}

void BackupDuty::progress(std::string text) {
    job_->work = text;
    if (job_->order) orders_.running(*job_->order, std::move(text));
    on_change();
}

// --- what others see

Report BackupDuty::report() const {
    Instant again = next_look_;
    if (!looked_)
        return {.text = changing_ ? "PostgreSQL is about to archive its WAL" : looked_.error().message,
                .again = left_until(again),
                .trouble = !changing_};
    std::vector<std::string> troubles{care::trouble_of(repositories_.all()), watch_.backlog(), wrong_name_};
    for (const care::Repository& repository : repositories_.all())
        if (const std::string broken = watch_.broken(repository); !broken.empty())
            troubles.push_back(
                fmt::format("repository {} needs a new backup: {}", repository.number, broken));
    for (const auto& [number, failure] : failed_) {
        troubles.push_back("the last backup has failed: " + failure.text);
        if (failure.next_attempt > boottime_now()) again = std::min(again, failure.next_attempt);
    }
    std::erase(troubles, "");
    const std::string state = summary(repositories_.all(), window_);
    Report report{.again = left_until(again),
                  .trouble = !troubles.empty(),
                  .gist = state.substr(0, state.find(", up to")) + join(troubles, "; ")};
    if (care::any_is_usable(repositories_.all()) || window_) troubles.insert(troubles.begin(), state);
    for (const std::string& former : former_summaries(repositories_.all())) troubles.push_back(former);
    report.text = join(troubles, "; ");
    return report;
}

std::string BackupDuty::stuck() const {
    return stuck_ ? "PostgreSQL or a repository does not answer" : "";
}

void BackupDuty::show(JsonObject& shown) const {
    source_.show(shown);
    outlook_.show(shown);
    if (job_ && !job_->outcome) shown["work"] = job_->work;
    orders_.show(shown);
    if (!wish_) return;
    show_backups(repositories_.all(), window_, shown);
    shown["archive"] = JsonObject{{"waiting", watch_.waiting()}, {"behind", watch_.behind() / 1s}};
}

void BackupDuty::show_metrics(Exposition& metrics) const {
    if (!wish_) return;
    show_backups(repositories_.all(), window_, metrics);
    metrics.single("pgherd_steward_backup_archive_waiting_bytes", watch_.waiting());
    metrics.single("pgherd_steward_backup_archive_behind_seconds", watch_.behind() / 1s);
    metrics.single("pgherd_steward_backup_failures_total", failures_);
}

}  // namespace pgherd::steward
