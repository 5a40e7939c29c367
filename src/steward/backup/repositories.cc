#include "steward/backup/repositories.h"

#include <algorithm>
#include <filesystem>
#include <ranges>

#include <boost/asio/ip/host_name.hpp>
#include <fmt/format.h>

#include "cluster/model/agent_config.h"
#include "lib/base/files.h"
#include "lib/base/hash.h"
#include "lib/base/text.h"
#include "postgres/backups/findings.h"
#include "postgres/config/archive.h"
#include "postgres/host/datadir.h"
#include "postgres/host/identity.h"
#include "steward/backup/former_archive.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

// Many machines have the same name. Their IDs must not be shown.
std::string on_this_machine() {
    boost::system::error_code ignored;
    const auto id =
        static_cast<std::uint32_t>(hash_of("pgherd " + read_file("/etc/machine-id").value_or("")));
    return fmt::format(" on {} {:08x}", boost::asio::ip::host_name(ignored), id);
}

// Says where the cluster's store is, which tells it from a copy of its files (postgres/backups/ownership.h).
// It is the same on all members. Empty for etcd, whose addresses members may spell differently.
std::string home_of(const StoreConfig& store) {
    if (store.kind == StoreKind::kubernetes) return "namespace " + store.kubernetes.namespace_;
    if (store.kind != StoreKind::sqlite) return {};
    std::error_code ignored;
    return std::filesystem::weakly_canonical(store.path, ignored).string() + on_this_machine();
}

// Only a file on this machine can be seen.
care::OwnersHome look_for_home(const std::string& home, const StoreConfig& own) {
    const std::string machine = on_this_machine();
    if (!home.ends_with(machine)) return care::OwnersHome::unknown;
    if (home == home_of(own)) return care::OwnersHome::gone;
    const auto there = is_there(home.substr(0, home.size() - machine.size()));
    if (!there) return care::OwnersHome::unknown;
    return *there ? care::OwnersHome::there : care::OwnersHome::gone;
}

std::string single_configuration(const Tools& tools, int number) {
    return fmt::format("{}/pgbackrest-{}.conf", tools.settings.directory, number);
}

}  // namespace

bool are_same_places(const std::map<std::string, RepositoryWish>& some,
                     const std::map<std::string, RepositoryWish>& others) {
    const auto place = [](const auto& entry) { return entry.second.place(); };
    return std::ranges::equal(some, others, {}, place, place);
}

Repositories::Repositories(const Tools& tools, const PgBackRest& pgbackrest)
    : tools_(tools),
      pgbackrest_(pgbackrest),
      used_(tools),
      cluster_{.running_since = tools.loop.clock().wall()} {}

void Repositories::forget() {
    surveys_ = Survey::of_all(pgbackrest_, configured_);
    all_.clear();
    outdated_.clear();
    conflict_.reset();
}

// PostgreSQL reads the same file, and must not archive to a repository that nobody has looked at. The file
// also tells a steward that has just started what its predecessor had permitted.
Result<bool> Repositories::configure(const BackupWish& wish, std::vector<std::string> hosts) {
    if (!pgbackrest_.is_configured_for(wish))
        PGHERD_CHECK(postgres::withdraw_archive_permit(tools_.settings.agent));
    const bool changed = use(wish.repositories);
    PGHERD_CHECK(pgbackrest_.configure(wish, std::move(hosts)));
    return changed;
}

bool Repositories::use(const std::map<std::string, RepositoryWish>& repositories) {
    const auto before = std::exchange(configured_, repositories);
    const bool changed = !are_same_places(before, repositories);
    if (changed || repositories.empty()) {
        used_.keep_only(repositories);
        // These have the secrets of the repositories.
        for (std::size_t number = 1; number <= before.size(); ++number)
            static_cast<void>(postgres::remove_file(single_configuration(tools_, static_cast<int>(number))));
    }
    if (changed || !std::ranges::equal(std::views::keys(before), std::views::keys(repositories))) forget();
    return changed;
}

const RepositoryWish& Repositories::wish_of(const care::Repository& repository) const {
    return configured_.at(repository.name);
}

Result<Survey> Repositories::survey(int number) const {
    if (number > std::ssize(surveys_)) return fail("the repository configuration has changed");
    return Survey(pgbackrest_, surveys_[static_cast<std::size_t>(number) - 1].place());
}

// pgBackRest pushes to all the repositories in its configuration, and creates and upgrades all of them.
Result<PgBackRest> Repositories::single(int number) const {
    PGHERD_TRY(const Survey one, survey(number));
    PgBackRest single(tools_, pgbackrest_.stanza(), single_configuration(tools_, number));
    PGHERD_CHECK(single.configure({.repositories = {*configured_.find(one.place().name)}}, {}));
    return single;
}

Async<void> Repositories::push(int number, std::string file) const {
    PGHERD_CO_TRY(const PgBackRest pgbackrest, single(number));
    co_return co_await pgbackrest.push(std::move(file));
}

Async<void> Repositories::put(int number, std::string name, std::string content) const {
    const postgres::TemporaryFile file(fmt::format("{}/pgbackrest/{}", tools_.settings.directory, name));
    PGHERD_CO_CHECK(tools_.write_file(file.path(), content, Sync::later));
    co_return co_await push(number, file.path());
}

asio::awaitable<void> Repositories::record(int number, std::string subject, care::Damage finding) const {
    const Status recorded = co_await put(number, fmt::format("{}{}", care::kFindingPrefix, subject),
                                         care::write_finding(finding));
    const auto one = survey(number);
    tools_.log.warning(
        "backup",
        fmt::format("{} in repository \"{}\" is damaged: {}{}", subject, one ? one->place().name : "",
                    finding.why, recorded ? "" : "; cannot record that there: " + recorded.error().message));
}

Async<void> Repositories::push_ahead(int number) const {
    PGHERD_CO_TRY(const PgBackRest pgbackrest, single(number));
    co_return co_await pgbackrest.push_ahead(fmt::format("ahead-{}", number),
                                             std::ranges::any_of(surveys_, &Survey::hangs));
}

bool Repositories::any_is_writable() const {
    return std::ranges::any_of(all_,
                               [](const care::Repository& one) { return one.own && one.trouble.empty(); });
}

bool Repositories::remembers_all() const {
    return std::ranges::all_of(configured_, [&](const auto& entry) {
        return used_.contains(cluster_.system_id, entry.second).value_or(false);
    });
}

Async<void> Repositories::identify() {
    PGHERD_CO_TRY(
        const auto answer,
        co_await tools_.query("SELECT system_identifier, current_setting('server_version_num')::int "
                              "/ 10000 AS major FROM pg_control_system()",
                              10s));
    PGHERD_CO_TRY(const std::int64_t system_id, parse_int(answer.at(0, "system_identifier")));
    const std::string& data = tools_.data_dir();
    PGHERD_CO_TRY(const Timeline newest, postgres::newest_timeline(data));
    cluster_.system_id = static_cast<std::uint64_t>(system_id);
    cluster_.major = static_cast<int>(parse_int(answer.at(0, "major")).value_or(0));
    cluster_.timeline = std::max(newest, Timeline{1});
    PGHERD_CO_TRY(cluster_.predecessors, read_predecessors(tools_));
    cluster_.home = home_of(tools_.settings.agent.store);
    PGHERD_CO_TRY(cluster_.history,
                  newest.known() ? read_file(postgres::history_path(data, newest)) : std::string());
    co_return Status{};
}

// The cluster is looked at last, so that it is not behind what its primary has archived meanwhile.
Async<void> Repositories::renew(Renewal renewal) {
    std::vector<care::Repository> found;
    for (Survey& survey : surveys_) {
        const Survey::Place place = survey.place();
        const care::Repository* known = found.size() < all_.size() ? &all_[found.size()] : nullptr;
        const bool idle = known && renewal.idle.contains(place.number);
        if (const Status secrets = PgBackRest::check_secrets(configured_.at(place.name)); !secrets)
            found.push_back({.number = place.number,
                             .name = place.name,
                             .has_stanza = true,
                             .trouble = secrets.error().message});
        else if (idle && survey.is_recent())
            found.push_back(*known);
        else
            found.push_back(co_await survey.read(idle ? Survey::Depth::idle : renewal.depth, known));
    }
    PGHERD_CO_CHECK(co_await identify());
    cluster_.claims = renewal.claim.empty() ? std::nullopt : std::optional(renewal.claim);
    all_ = std::move(found);
    conflict_.reset();
    outdated_.clear();
    for (care::Repository& repository : all_)
        if (repository.trouble.empty()) judge(repository);
    // Archiving goes on without the note, also on a full disk. It is needed only after a major upgrade.
    if (conflict_ || may_be_written()) static_cast<void>(note_ownership(tools_, cluster_, !conflict_));
    co_return Status{};
}

void Repositories::judge(care::Repository& repository) {
    using Kind = care::Verdict::Kind;
    if (!repository.has_stanza) {
        if (cluster_.claims == repository.name) return;
        const RepositoryWish& wish = wish_of(repository);
        const Result<bool> was_used = used_.contains(cluster_.system_id, wish);
        if (!was_used)
            repository.trouble =
                "cannot tell whether it is new or has lost its backups: " + was_used.error().message;
        else if (*was_used)
            repository.trouble = fmt::format(
                "the backups of this cluster are no longer there. {}To start the repository anew, run "
                "`pgherd ctl backup --claim {}`",
                wish.is_directory()
                    ? fmt::format("If {} is on a volume that is not mounted, mount it. ", wish.path)
                    : "",
                repository.name);
        return;
    }
    const care::OwnersHome home = repository.seal
                                      ? look_for_home(repository.seal->home, tools_.settings.agent.store)
                                      : care::OwnersHome::unknown;
    const care::Verdict verdict =
        care::judge_ownership(repository, cluster_, home, tools_.loop.clock().wall());
    if (verdict.kind == Kind::own) {
        repository.own = true;
        used_.add(cluster_.system_id, wish_of(repository));
        return;
    }
    care::Repository unusable{
        .number = repository.number, .name = repository.name, .has_stanza = true, .trouble = verdict.why};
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
    tools_.log.info("backup", fmt::format("upgrading {} from PostgreSQL {} to {}", repository.title(),
                                          repository.major, cluster_.major));
    co_return Status{};
}

// One that fails holds up no other. The former version's WAL is kept until each has got it.
Async<void> Repositories::follow_upgrade(std::string claim) {
    const std::vector<care::Repository> outdated = outdated_;
    std::map<int, std::string> failures;
    for (const care::Repository& repository : outdated)
        if (const Status upgraded = co_await upgrade_stanza(repository); !upgraded)
            failures[repository.number] = upgraded.error().message;
    PGHERD_CO_CHECK(co_await renew({.depth = Survey::Depth::whole, .claim = std::move(claim)}));
    for (care::Repository& repository : all_)
        if (!repository.trouble.empty() && failures.contains(repository.number))
            repository.trouble += ": " + failures[repository.number];
    if (!care::trouble_of(all_).empty()) co_return Status{};
    for (const care::Repository& repository : outdated)
        PGHERD_CO_CHECK(remove_former_wal(tools_, repository));
    co_return Status{};
}

// pgBackRest says what is wrong with a directory that cannot be made.
Async<void> Repositories::create_stanza(const care::Repository& repository) const {
    PGHERD_CO_TRY(const auto identity, tools_.identity());
    if (const RepositoryWish& wish = wish_of(repository); wish.is_directory())
        static_cast<void>(postgres::make_directory(identity, wish.path, 0750));
    PGHERD_CO_TRY(const PgBackRest pgbackrest, single(repository.number));
    auto created = co_await pgbackrest.run({"stanza-create"}, 5min);
    if (!created && cluster_.claims == repository.name)
        created.error().message +=
            ". If files such as backup.info are missing, put them back, or use another `path`";
    PGHERD_CO_CHECK(created);
    co_return Status{};
}

Async<void> Repositories::renew_and_prepare(Renewal renewal) {
    PGHERD_CO_CHECK(co_await renew(renewal));
    if (!conflict_ && !outdated_.empty()) PGHERD_CO_CHECK(co_await follow_upgrade(renewal.claim));
    std::map<int, Status> created;
    for (const care::Repository& repository : all_)
        if (!repository.has_stanza && repository.trouble.empty())
            created[repository.number] = co_await create_stanza(repository);
    if (created.empty()) co_return Status{};
    PGHERD_CO_CHECK(co_await renew(renewal));
    for (care::Repository& repository : all_)
        if (const auto done = created.find(repository.number);
            done != created.end() && !repository.has_stanza)
            repository.trouble =
                done->second ? "it has lost the data written to it" : done->second.error().message;
    co_return Status{};
}

}  // namespace pgherd::steward
