#include "steward/backup/pgbackrest_ports.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "lib/base/files.h"
#include "lib/x509/certificate.h"
#include "postgres/config/archive.h"
#include "postgres/host/controldata.h"
#include "postgres/host/datadir.h"
#include "steward/backup/backup_run.h"
#include "steward/backup/damaged_members.h"
#include "steward/backup/expiry.h"
#include "steward/backup/restore.h"
#include "steward/backup/schedule.h"

namespace pgherd::steward {
namespace {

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

}  // namespace

asio::awaitable<bool> PgBackRestPorts::follow_version(BackupWish wish) {
    const int major = tools_.data_major();
    const int before = major == 0 ? major_ : std::exchange(major_, major);
    const bool upgraded = before != 0 && before != major_;
    if (upgraded) {
        pgbackrest_.clear_spool();
        repositories_.forget();
    }
    copy_ = copy_identity(tools_);
    co_await source_.follow_certificates();
    co_await outlook_.renew(major_, std::move(wish));
    co_return upgraded;
}

Async<void> PgBackRestPorts::switch_off(bool has_primary) {
    PGHERD_CO_CHECK(permit_archiving(tools_, false));
    PGHERD_CO_CHECK(co_await source_.keep());
    if (has_primary) repositories_.use({});
    repositories_.forget();
    co_return Status{};
}

Async<std::string> PgBackRestPorts::place_for_repository() {
    if (tools_.settings.backup_directory.empty()) co_return std::string();
    PGHERD_CO_CHECK(co_await pgbackrest_.check_version(tools_.data_major(), {}));
    PGHERD_CO_CHECK(co_await watch_.check_settings());
    co_return tools_.settings.backup_directory;
}

Result<bool> PgBackRestPorts::configure(const Situation& now) {
    repositories_.note_site(now.config.site);
    PGHERD_TRY(const bool changed,
               repositories_.configure(now.care.backup, subjects(now, tools_.settings.backup_tls.cert_file)));
    source_.note_primary(now);
    return changed;
}

// A standby cluster archives only the WAL that a member has kept from its time as the primary. The permit is
// withdrawn once that WAL is archived, because the repository may have another owner by the next promotion.
Async<bool> PgBackRestPorts::permit_kept_wal(const api::ClusterMember& self) {
    const auto system = postgres::control_system_id(tools_.data_dir());
    if (!system || !(self.streams() || self.state == kInArchiveRecovery)) co_return false;
    PGHERD_CO_TRY(const bool has_kept_wal, is_there(postgres::unarchived_path(tools_.data_dir(), *system)));
    bool permitted = false;
    if (has_kept_wal) {
        const Status renewed = co_await repositories_.renew({Survey::Depth::archive});
        permitted = renewed && repositories_.may_be_written();
        repositories_.forget();
    }
    PGHERD_CO_CHECK(permit_archiving(tools_, permitted));
    co_return has_kept_wal;
}

// A former primary may have WAL left to archive, and the next primary must not have to wait for its permit.
Async<bool> PgBackRestPorts::prepare_to_lead(SituationPtr now) {
    const Status lent = co_await source_.lend();  // Archiving does not depend on it.
    const api::ClusterMember* self = now->own_member();
    if (self && !now->primary && now->config.standby_cluster) {
        PGHERD_CO_TRY(const bool again_soon, co_await permit_kept_wal(*self));
        PGHERD_CO_CHECK(lent);
        co_return again_soon;
    }
    const auto is_prepared = [&] { return may_archive(tools_) && repositories_.remembers_all(); };
    const bool looks = now->primary && self && self->streams() && !is_prepared();
    if (looks) {
        const Status renewed = co_await repositories_.renew({Survey::Depth::archive});
        if (!may_archive(tools_) || repositories_.has_conflict())
            PGHERD_CO_CHECK(permit_archiving(tools_, renewed && repositories_.may_be_written()));
    }
    if (now->primary) repositories_.forget();
    PGHERD_CO_CHECK(lent);
    co_return looks && !is_prepared();
}

Async<void> PgBackRestPorts::look(Look look) {
    const BackupWish& wish = look.now->care.backup;
    has_own_directory_only_ = std::ranges::all_of(wish.repositories, [&](const auto& entry) {
        return entry.second.is_directory() && entry.second.path == tools_.settings.backup_directory;
    });
    if (look.checks_version) PGHERD_CO_CHECK(co_await pgbackrest_.check_version(tools_.data_major(), wish));
    PGHERD_CO_CHECK(co_await watch_.look(look));
    const Status names = co_await check_database_names(tools_);
    wrong_name_ = !names && names.error().code == ErrorCode::invalid ? names.error().message : "";
    std::vector<care::Damage> findings;
    for (const care::Repository& repository : repositories_.all())
        for (const auto& [subject, finding] : repository.findings)
            if (finding && !finding->member.empty()) findings.push_back(*finding);
    damaged_members_ = co_await find_damaged_members(tools_, look.now, std::move(findings));
    co_return Status{};
}

Archive::Concerns PgBackRestPorts::concerns() const {
    Concerns concerns{.failures = watch_.twins()};
    for (const auto& [member, text] : damaged_members_) concerns.failures.push_back(text);
    if (has_own_directory_only_)
        concerns.warnings.emplace_back(
            "the backups are in the cluster's own directory, so they are lost together with it");
    return concerns;
}

Async<Duration> PgBackRestPorts::schedule_shift(BackupWish wish) {
    co_return co_await steward::schedule_shift(tools_, wish);
}

Archive::Access PgBackRestPorts::access() const {
    if (repositories_.waits_for_owner()) return Access::waits_for_owner;
    if (repositories_.any_is_writable()) return Access::writable;
    return repositories_.has_conflict() ? Access::foreign : Access::read_only;
}

void PgBackRestPorts::show(api::DutyReport& report) const {
    report.copy = copy_;
    source_.show(report);
    outlook_.show(report);
}

Async<Achievement> PgBackRestPorts::back_up(int repository, care::DueBackup backup, News& news,
                                            Progress progress) {
    const auto names = std::views::keys(damaged_members_);
    BackupRun run(tools_, pgbackrest_, repositories_, source_, {names.begin(), names.end()},
                  std::move(progress));
    co_return co_await run.run(repository, std::move(backup), news);
}

Async<void> PgBackRestPorts::expire(int repository, Duration keep) {
    return steward::expire(tools_, pgbackrest_, repositories_, repository, keep);
}

Async<Restored> PgBackRestPorts::restore(api::Order order, const News& news, Progress progress) {
    Restore restore(tools_, pgbackrest_, news, std::move(progress));
    co_return co_await restore.run(std::move(order), repositories_);
}

// When the restored data runs, the agent moves the former data away.
BackupWork::Exchange PgBackRestPorts::exchange(const Restored& restored) const {
    const std::string& data = tools_.data_dir();
    const std::string beside = postgres::restored_path(data);
    if (const auto history = postgres::read_history(data, Timeline{restored.timeline});
        history && !history->empty())
        return is_there(beside).value_or(true) ? Exchange::unfinished : Exchange::done;
    return tools_.is_upgraded_from(postgres::data_version(beside).value_or(0).value_or(0))
               ? Exchange::outdated
               : Exchange::pending;
}

std::string PgBackRestPorts::former_data() const {
    return postgres::newest_former_data(tools_.data_dir());
}

Async<void> PgBackRestPorts::clear_restore() {
    return Restore::clear(tools_);
}

}  // namespace pgherd::steward
