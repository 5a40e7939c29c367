#include "steward/backup/backup_duty.h"

#include <algorithm>
#include <filesystem>

#include <boost/asio/experimental/awaitable_operators.hpp>
#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "lib/x509/certificate.h"
#include "steward/backup/restore.h"
#include "steward/backup/schedule.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLongestBackup = 24h * 7;
constexpr Duration kLookAgain = 1min;
constexpr Duration kLookAtArchive = 10s;  // while WAL waits
constexpr std::int64_t kSegment = 16 * 1024 * 1024;

double seconds(WallTime time) {
    return std::chrono::duration<double>(time.time_since_epoch()).count();
}

// The last "12.3%" in a piece of pgBackRest's output.
std::optional<std::string> percentage(std::string_view output) {
    const auto end = output.rfind('%');
    if (end == std::string_view::npos) return std::nullopt;
    const auto begin = output.find_last_not_of("0123456789.", end - 1);
    return std::string(output.substr(begin == std::string_view::npos ? 0 : begin + 1, end - begin));
}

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

const care::BackupSeen* latest(const care::Inventory& inventory, care::BackupKind kind) {
    const care::BackupSeen* found = nullptr;
    for (const care::BackupSeen& backup : inventory.backups)
        if (backup.kind <= kind) found = &backup;
    return found;
}

}  // namespace

Async<Report> BackupDuty::attend(News& news) {
    const SituationPtr now = news.latest();
    orders_.take(*now);
    const BackupWish& wish = now->care.backup;
    if (wish.repositories.empty() && !next_order()) {
        PGHERD_CO_CHECK(co_await source_.keep());
        co_return Report{"there are no backups, as the configuration names no repository", {}};
    }
    // While nobody leads, this member may be on its way to.
    if (now->primary && !now->beside_primary()) orders_.refuse("this member does not lead");
    if (wish.repositories.empty()) {
        const Status named = co_await name_repository();
        if (!named) orders_.refuse(named.error().message);
        PGHERD_CO_CHECK(named);
        co_return Report{"the first repository is named", 5s};
    }
    if (const Status configured =
            pgbackrest_.configure(wish, subjects(*now, tools_.settings.backup_tls.cert_file));
        !configured) {
        orders_.refuse(configured.error().message);
        co_return std::unexpected(configured.error());
    }
    if (!now->beside_primary()) {
        PGHERD_CO_CHECK(co_await source_.lend());
        co_return Report{"pgBackRest is ready to archive when this member leads", {}};
    }
    co_return co_await attend_to_primary(news);
}

Async<Report> BackupDuty::attend_to_primary(News& news) {
    if (!std::exchange(cleared_, true)) PGHERD_CO_CHECK(Restore::clear(tools_));
    if (const Status looked = co_await look(); !looked) {
        ++failures_;
        // Only a promotion or a configuration that is on its way is worth waiting for.
        if (looked.error().code != ErrorCode::conflict) orders_.refuse(looked.error().message);
        co_return std::unexpected(looked.error());
    }
    while (const auto order = next_order()) {
        co_await carry_out(news, *order);
        PGHERD_CO_CHECK(co_await look());
    }
    const Status made = co_await make_due_backup(news);
    if (!made && made.error().code == ErrorCode::cancelled) co_return Report{made.error().message, 0s};
    PGHERD_CO_CHECK(made);
    const std::string trouble = care::trouble_of(*inventory_);
    if (!trouble.empty()) ++failures_;
    co_return Report{.text = summary() + (trouble.empty() ? "" : "; " + trouble),
                     .again = archive_.stands_still() ? kLookAtArchive : kLookAgain,
                     .trouble = !trouble.empty()};
}

// The first one that succeeds. A repository that takes none, as it is full, say, does not hold up the others.
Async<void> BackupDuty::make_due_backup(News& news) {
    const SituationPtr now = news.latest();
    const BackupWish& wish = now->care.backup;
    PGHERD_CO_TRY(const Duration shift, co_await schedule_shift(tools_, wish));
    care::Inventory inventory = *inventory_;
    Status failed;
    while (const auto due =
               care::due_backup(wish, inventory, tools_.loop.clock().wall(), pgbackrest_.lost_wal(), shift)) {
        const auto made = co_await back_up(news, *due, [](const std::string&) {});
        if (made) {
            PGHERD_CO_CHECK(co_await look());
            break;
        }
        failed = std::unexpected(made.error());
        if (made.error().code == ErrorCode::cancelled) break;
        ++failures_;
        std::erase_if(inventory.repositories, [&](const care::Inventory::Repository& repository) {
            return repository.number == due->repository;
        });
    }
    co_return failed;
}

// --- what people ask for

// A restore does not wait for a backup.
std::optional<std::string> BackupDuty::next_order() const {
    const auto restore = orders_.next(asks_for_restore);
    return restore ? restore : orders_.next();
}

asio::awaitable<void> BackupDuty::carry_out(News& news, std::string id) {
    const JsonObject wish = orders_.wish(id);
    const auto progress = [this, id](std::string text) { orders_.running(id, std::move(text)); };
    Result<std::string> done = fail(ErrorCode::invalid, "there is no such thing to do with backups");
    if (asks_for_restore(wish)) {
        Restore restore(tools_, pgbackrest_, agent_, progress);
        auto target = care::parse_target(text_in(wish, "to"));
        if (target)
            done = co_await restore.run(std::move(*target));
        else
            done = std::unexpected(target.error());
    } else if (text_in(wish, "do") == "backup") {
        const auto kind = care::parse_backup_kind(text_in(wish, "type"));
        const care::Inventory inventory = *inventory_;  // each backup renews it
        for (const care::Inventory::Repository& repository : inventory.repositories) {
            if (!repository.trouble.empty()) continue;
            done = co_await back_up(
                news, {repository.number, kind.value_or(care::BackupKind::incremental), "it was asked for"},
                progress);
            if (!done) break;
        }
        if (const std::string trouble = care::trouble_of(inventory); done && !trouble.empty())
            *done += "; " + trouble;
    }
    orders_.ended(id, done);
}

// The first backup that somebody asks for begins with a repository, if this member knows a place for one.
Async<void> BackupDuty::name_repository() {
    const std::string& place = tools_.settings.backup_directory;
    if (place.empty())
        co_return fail(ErrorCode::invalid,
                       "the configuration names no repository for backups (pgherd.backup.repositories)");
    PGHERD_CO_CHECK(co_await pgbackrest_.is_installed());
    const JsonObject repositories{{"local", JsonObject{{"path", place}}}};
    const JsonObject patch{{"pgherd", JsonObject{{"backup", JsonObject{{"repositories", repositories}}}}}};
    PGHERD_CO_CHECK(co_await agent_.call("PATCH", "config", to_text(patch), 10s));
    co_return Status{};
}

// --- what is so

Async<void> BackupDuty::look() {
    PGHERD_CO_CHECK(co_await look_at_archive());
    PGHERD_CO_TRY(inventory_, co_await pgbackrest_.inventory());
    if (!std::ranges::all_of(inventory_->repositories, &care::Inventory::Repository::has_stanza))
        PGHERD_CO_CHECK(co_await tell_repositories());
    if (!care::is_usable(*inventory_))
        co_return fail(care::trouble_of(*inventory_) +
                       (archive_.stands_still() ? "; " + archive_.backlog() : ""));
    on_change();
    if (const std::string timeline = archive_.timeline; completed_timeline_ != timeline) {
        PGHERD_CO_CHECK(co_await complete_archive());
        // Those that are away now are completed when they are back.
        if (care::trouble_of(*inventory_).empty()) completed_timeline_ = timeline;
    }
    co_return Status{};
}

// pgBackRest tells all of them of the cluster, and stops at the first that is away.
Async<void> BackupDuty::tell_repositories() {
    const auto told = co_await pgbackrest_.run({"stanza-create"}, 5min);
    PGHERD_CO_TRY(inventory_, co_await pgbackrest_.inventory());
    for (care::Inventory::Repository& repository : inventory_->repositories)
        if (!told && !repository.has_stanza) repository.trouble = told.error().message;
    co_return Status{};
}

Async<void> BackupDuty::look_at_archive() {
    const Instant deadline = after(20s);
    PGHERD_CO_TRY(const auto session, co_await tools_.connect("postgres", deadline));
    PGHERD_CO_TRY(
        const auto answer,
        co_await session->query(
            "SELECT current_setting('archive_mode') AS mode, current_setting('archive_command') AS command, "
            "CASE WHEN pg_is_in_recovery() THEN '' ELSE left(pg_walfile_name(pg_current_wal_lsn()), 8) END "
            "AS timeline, count(modification) AS files, "
            "coalesce(extract(epoch FROM now() - min(modification)), 0)::bigint AS seconds "
            "FROM (SELECT modification FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready') AS waiting",
            deadline));
    archive_ = {.waiting = parse_int(answer.at(0, "files")).value_or(0) * kSegment,
                .behind = std::chrono::seconds(parse_int(answer.at(0, "seconds")).value_or(0)),
                .timeline = answer.at(0, "timeline"),
                .trouble = pgbackrest_.archive_trouble()};
    if (archive_.timeline.empty()) co_return fail(ErrorCode::conflict, "PostgreSQL is not the primary yet");
    if (answer.at(0, "mode") == "off")
        co_return fail("PostgreSQL does not archive its WAL before it is restarted (archive_mode is off)");
    if (answer.at(0, "command").find("pgbackrest") == std::string::npos)
        co_return fail(ErrorCode::conflict, "PostgreSQL does not archive its WAL to pgBackRest yet");
    co_return Status{};
}

// WAL that the former primary had not archived when it died is here as well, but PostgreSQL takes it for
// archived: a standby marks everything that it receives. What the repositories lack is marked anew.
Async<void> BackupDuty::complete_archive() {
    namespace fs = std::filesystem;
    const fs::path folder = tools_.settings.agent.postgres.data_dir + "/pg_wal/archive_status";
    std::map<std::string, std::vector<std::string>> done;  // by the directory in the archive
    std::error_code error;
    for (const auto& entry : fs::directory_iterator(folder, error))
        if (const std::string name = entry.path().stem().string();
            entry.path().extension() == ".done" && name.size() == 24)
            done[name.substr(0, 16)].push_back(name);
    if (inventory_->archive.empty()) co_return Status{};
    for (const care::Inventory::Repository& repository : inventory_->repositories)
        for (const auto& [place, files] : done) {
            if (!repository.trouble.empty()) break;
            PGHERD_CO_TRY(
                const std::string archived,
                co_await pgbackrest_.run({"repo-ls", fmt::format("--repo={}", repository.number),
                                          fmt::format("archive/{}/{}/{}", tools_.settings.agent.scope,
                                                      inventory_->archive, place)},
                                         1min));
            for (const std::string& file : files)
                if (archived.find(file) == std::string::npos)
                    fs::rename(folder / (file + ".done"), folder / (file + ".ready"), error);
        }
    co_return Status{};
}

// --- backups

// Until somebody wants a restore.
asio::awaitable<void> BackupDuty::await_restore(News& news) {
    while (true) {
        orders_.take(*news.latest());
        if (orders_.next(asks_for_restore)) co_return;
        co_await news.wait(after(1h));
    }
}

Async<std::string> BackupDuty::back_up(News& news, care::DueBackup backup,
                                       std::function<void(std::string)> progress) {
    const auto say = [&](const std::string& text) {
        work_ = text;
        progress(text);
        on_change();
    };
    struct Work {
        std::string& text;
        ~Work() { text.clear(); }
    } const work{work_};
    // The others build on a full one.
    if (!inventory_ || !std::ranges::any_of(inventory_->backups, [&](const care::BackupSeen& seen) {
            return seen.repository == backup.repository && seen.kind == care::BackupKind::full;
        }))
        backup.kind = care::BackupKind::full;
    const std::string what = fmt::format("{} backup", care::to_string(backup.kind));
    const auto standby = co_await source_.find(*news.latest());
    const std::string from = standby && *standby ? (*standby)->name : "the primary";
    tools_.log.info("backup", fmt::format("a {} of {} begins: {}", what, from, backup.why));
    say(what + " of " + from);
    Status made = co_await read_files(
        news, backup, standby && *standby ? (*standby)->options : std::vector<std::string>{}, say);
    // Whose files are read makes no difference to the archive.
    const bool archives = made || made.error().message.find("was not archived") == std::string::npos;
    if (const std::string trouble = pgbackrest_.archive_trouble(); !archives && !trouble.empty())
        co_return fail("the WAL of the backup does not reach the repository: " + trouble);
    if (!made && archives && made.error().code != ErrorCode::cancelled && standby && *standby) {
        tools_.log.warning("backup",
                           fmt::format("the files of {} cannot be used: {}", from, made.error().message));
        say(what + " of the primary");
        made = co_await read_files(news, backup, {}, say);
    }
    PGHERD_CO_CHECK(made);
    PGHERD_CO_TRY(inventory_, co_await pgbackrest_.inventory());
    co_return fmt::format("{} {} is complete", what,
                          inventory_->backups.empty() ? "" : inventory_->backups.back().label);
}

// `options` say whose files are read, if they are not the primary's.
Async<void> BackupDuty::read_files(News& news, const care::DueBackup& backup,
                                   std::vector<std::string> options,
                                   const std::function<void(const std::string&)>& say) {
    using namespace asio::experimental::awaitable_operators;
    const std::string type = backup.kind == care::BackupKind::full           ? "full"
                             : backup.kind == care::BackupKind::differential ? "diff"
                                                                             : "incr";
    const auto read = [&, next = Instant{}](std::string_view output) mutable {
        const auto done = percentage(output);
        if (!done || boottime_now() < next) return;
        next = after(1s);
        say(fmt::format("{} backup: {}", care::to_string(backup.kind), *done));
    };
    options.insert(options.begin(), {"backup", fmt::format("--repo={}", backup.repository), "--type=" + type,
                                     "--log-level-console=detail"});
    auto ended = co_await (pgbackrest_.run(std::move(options), kLongestBackup, read) || await_restore(news));
    if (ended.index() == 1)
        co_return fail(ErrorCode::cancelled, "the backup was ended, as a restore was asked for");
    PGHERD_CO_CHECK(std::get<0>(ended));
    co_return Status{};
}

// --- what others see

bool BackupDuty::Archive::stands_still() const {
    return waiting > kSegment;
}

std::string BackupDuty::Archive::backlog() const {
    return fmt::format("{} MB of WAL wait for the repository, the oldest for {}", waiting / (1024 * 1024),
                       to_text(behind));
}

std::string BackupDuty::summary() const {
    if (!inventory_ || inventory_->backups.empty()) return "there is no backup yet";
    const std::string why = archive_.trouble.empty() ? "" : ": " + archive_.trouble;
    const std::string behind = archive_.stands_still() ? "; " + archive_.backlog() + why : "";
    const std::size_t count = inventory_->backups.size();
    return fmt::format("{} backup{}; each moment since {} can be restored{}", count, count == 1 ? "" : "s",
                       to_iso(inventory_->backups.front().ended), behind);
}

void BackupDuty::show(JsonObject& shown) const {
    source_.show(shown);
    if (!work_.empty()) shown["work"] = work_;
    orders_.show(shown);
    if (!inventory_) return;
    boost::json::array backups;
    for (const care::BackupSeen& backup : inventory_->backups)
        backups.push_back(JsonObject{{"label", backup.label},
                                     {"repository", backup.repository},
                                     {"type", Json(care::to_string(backup.kind))},
                                     {"began", to_iso(backup.began)},
                                     {"ended", to_iso(backup.ended)},
                                     {"timeline", backup.end.timeline.value},
                                     {"lsn", to_string(backup.end.lsn)},
                                     {"size", backup.size},
                                     {"stored", backup.stored},
                                     {"damaged", backup.damaged}});
    shown["backups"] = std::move(backups);
    shown["archive"] = JsonObject{{"waiting", archive_.waiting}, {"behind", archive_.behind / 1s}};
}

void BackupDuty::show_metrics(Exposition& metrics) const {
    if (!inventory_) return;
    metrics.family("pgherd_steward_backup_ended_timestamp_seconds");
    for (const auto kind :
         {care::BackupKind::full, care::BackupKind::differential, care::BackupKind::incremental})
        if (const care::BackupSeen* backup = latest(*inventory_, kind))
            metrics.sample(seconds(backup->ended), {{"type", care::to_string(kind)}});
    if (!inventory_->backups.empty())
        metrics.single("pgherd_steward_backup_window_begins_timestamp_seconds",
                       seconds(inventory_->backups.front().ended));
    metrics.single("pgherd_steward_backup_archive_waiting_bytes", archive_.waiting);
    metrics.single("pgherd_steward_backup_archive_behind_seconds", archive_.behind / 1s);
    metrics.single("pgherd_steward_backup_failures_total", failures_);
}

}  // namespace pgherd::steward
