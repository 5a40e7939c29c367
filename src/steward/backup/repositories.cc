#include "steward/backup/repositories.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/host/datadir.h"
#include "postgres/server/archive.h"
#include "steward/backup/former_archive.h"
#include "steward/backup/home.h"

namespace pgherd::steward {

using namespace std::chrono_literals;

bool are_same_places(const std::map<std::string, RepositoryWish>& some,
                     const std::map<std::string, RepositoryWish>& others) {
    const auto place = [](const auto& entry) {
        return std::tie(entry.second.endpoint, entry.second.bucket, entry.second.path);
    };
    return std::ranges::equal(some, others, {}, place, place);
}

Repositories::Repositories(const Tools& tools, const PgBackRest& pgbackrest)
    : tools_(tools),
      pgbackrest_(pgbackrest),
      survey_(pgbackrest),
      cluster_{.running_since = tools.loop.clock().wall()} {}

void Repositories::forget() {
    survey_ = Survey(pgbackrest_);
    all_.clear();
    outdated_.clear();
    conflict_.reset();
}

// PostgreSQL reads the same file, and must not archive to a repository that nobody has looked at. The file
// also tells a steward that has just started what its predecessor had permitted.
Result<bool> Repositories::configure(const BackupWish& wish, std::vector<std::string> hosts) {
    if (!pgbackrest_.is_configured_for(wish))
        PGHERD_CHECK(postgres::withdraw_archive_permit(tools_.settings.agent));
    const bool changed = !are_same_places(std::exchange(configured_, wish.repositories), wish.repositories);
    if (changed) forget();
    PGHERD_CHECK(pgbackrest_.configure(wish, std::move(hosts)));
    return changed;
}

// pgBackRest pushes to all the repositories in its configuration, and upgrades all of them.
Result<PgBackRest> Repositories::single(int number) const {
    PgBackRest single(tools_, pgbackrest_.stanza(), tools_.settings.directory + "/pgbackrest-single.conf");
    PGHERD_CHECK(single.configure({.repositories = {*std::next(configured_.begin(), number - 1)}}, {}));
    return single;
}

Async<void> Repositories::push(int number, std::string file) const {
    PGHERD_CO_TRY(const PgBackRest pgbackrest, single(number));
    co_return co_await pgbackrest.push(std::move(file));
}

Async<void> Repositories::push_ahead(int number) const {
    PGHERD_CO_TRY(const PgBackRest pgbackrest, single(number));
    co_return co_await pgbackrest.push_ahead(fmt::format("ahead-{}", number));
}

Async<void> Repositories::identify() {
    const Instant deadline = after(10s);
    PGHERD_CO_TRY(const auto session, co_await tools_.connect("postgres", deadline));
    PGHERD_CO_TRY(
        const auto answer,
        co_await session->query("SELECT system_identifier, current_setting('server_version_num')::int "
                                "/ 10000 AS major FROM pg_control_system()",
                                deadline));
    PGHERD_CO_TRY(const std::int64_t system_id, parse_int(answer.at(0, "system_identifier")));
    const std::string& data = tools_.settings.agent.postgres.data_dir;
    PGHERD_CO_TRY(const Timeline newest, postgres::newest_timeline(data));
    cluster_.system_id = static_cast<std::uint64_t>(system_id);
    cluster_.major = static_cast<int>(parse_int(answer.at(0, "major")).value_or(0));
    cluster_.timeline = std::max(newest, Timeline{1});
    cluster_.predecessors = read_predecessors(tools_);
    cluster_.home = home_of(tools_.settings.agent.store);
    PGHERD_CO_TRY(cluster_.history,
                  newest.known() ? read_file(postgres::history_path(data, newest)) : std::string());
    co_return Status{};
}

// The cluster is looked at last, so that it is not behind what its primary has archived meanwhile.
Async<void> Repositories::renew(Survey::Depth depth) {
    PGHERD_CO_TRY(std::vector<care::Repository> found, co_await survey_.read(depth, all_));
    PGHERD_CO_CHECK(co_await identify());
    all_ = std::move(found);
    conflict_.reset();
    has_stanza_ = false;
    outdated_.clear();
    for (care::Repository& repository : all_)
        if (repository.trouble.empty()) judge(repository);
    // Archiving goes on without the note, also on a full disk. It is needed only after a major upgrade.
    if (conflict_ || may_be_written()) static_cast<void>(note_ownership(tools_, cluster_, !conflict_));
    co_return Status{};
}

void Repositories::judge(care::Repository& repository) {
    using Kind = care::Verdict::Kind;
    const care::OwnersHome home = repository.seal
                                      ? look_for_home(repository.seal->home, tools_.settings.agent.store)
                                      : care::OwnersHome::unknown;
    const care::Verdict verdict =
        care::judge_ownership(repository, cluster_, home, tools_.loop.clock().wall());
    if (verdict.kind == Kind::own) {
        has_stanza_ = has_stanza_ || repository.has_stanza;
        return;
    }
    care::Repository unusable{.number = repository.number, .has_stanza = true, .trouble = verdict.why};
    if (verdict.kind == Kind::unproven)
        unusable.trouble += fmt::format(
            ", or, if they belong to this cluster, run `{} stanza-upgrade` as the PostgreSQL user",
            postgres::pgbackrest_command(tools_.settings.agent));
    if (verdict.kind == Kind::outdated) {
        outdated_.push_back(repository);
        unusable.major = cluster_.major;
        unusable.former = std::exchange(repository.former, {});
        if (!repository.backups.empty()) unusable.former.insert(unusable.former.begin(), repository);
    } else {
        conflict_ = std::max(conflict_.value_or(verdict.kind), verdict.kind);
    }
    repository = std::move(unusable);
}

Async<void> Repositories::upgrade_stanza(const care::Repository& repository) const {
    PGHERD_CO_TRY(const PgBackRest pgbackrest, single(repository.number));
    PGHERD_CO_CHECK(co_await close_former_archive(tools_, pgbackrest, repository));
    PGHERD_CO_CHECK(co_await pgbackrest.run({"stanza-upgrade"}, 5min));
    tools_.log.info("backup", fmt::format("upgrading repository {} from PostgreSQL {} to {}",
                                          repository.number, repository.major, cluster_.major));
    co_return Status{};
}

// One that fails holds up no other. The former version's WAL is kept until each has got it.
Async<void> Repositories::follow_upgrade() {
    const std::vector<care::Repository> outdated = outdated_;
    std::map<int, std::string> failures;
    for (const care::Repository& repository : outdated)
        if (const Status upgraded = co_await upgrade_stanza(repository); !upgraded)
            failures[repository.number] = upgraded.error().message;
    PGHERD_CO_CHECK(co_await renew(Survey::Depth::whole));
    for (care::Repository& repository : all_)
        if (!repository.trouble.empty() && failures.contains(repository.number))
            repository.trouble += ": " + failures[repository.number];
    if (!care::trouble_of(all_).empty()) co_return Status{};
    for (const care::Repository& repository : outdated)
        PGHERD_CO_CHECK(remove_former_wal(tools_, repository));
    co_return Status{};
}

// pgBackRest creates a stanza in all of them at once, and stops at the first that is unreachable.
Async<void> Repositories::renew_and_prepare(Survey::Depth depth) {
    PGHERD_CO_CHECK(co_await renew(depth));
    if (!conflict_ && !outdated_.empty()) PGHERD_CO_CHECK(co_await follow_upgrade());
    if (conflict_ || std::ranges::all_of(all(), &care::Repository::has_stanza)) co_return Status{};
    const auto prepared = co_await pgbackrest_.run({"stanza-create"}, 5min);
    PGHERD_CO_CHECK(co_await renew(depth));
    for (care::Repository& repository : all_)
        if (!repository.has_stanza)
            repository.trouble =
                prepared ? "the repository has lost the data written to it" : prepared.error().message;
    co_return Status{};
}

}  // namespace pgherd::steward
