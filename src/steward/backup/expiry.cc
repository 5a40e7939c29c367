#include "steward/backup/expiry.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "postgres/backups/diagnosis.h"
#include "postgres/backups/schedule.h"
#include "postgres/backups/target.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLongestExpiry = 24h;

bool is_label(const std::string& name) {
    const auto target = care::parse_target(name, {});
    return target && target->kind == care::Target::Kind::backup;
}

Async<void> remove_backup(const PgBackRest& pgbackrest, const Survey& survey, std::string label) {
    PGHERD_CO_CHECK(co_await survey.ask(
        {"repo-rm", "--recurse", fmt::format("backup/{}/{}", pgbackrest.stanza(), label)}));
    co_return Status{};
}

// pgBackRest keeps the files of a failed backup for the next attempt. They may be what has filled the
// repository, and they keep the WAL out. Only a complete backup has this manifest.
Async<void> remove_failed_backups(const PgBackRest& pgbackrest, const Survey& survey,
                                  const care::Repository& repository) {
    const std::string path = "backup/" + pgbackrest.stanza();
    PGHERD_CO_TRY(const std::string names, co_await survey.ask({"repo-ls", path}));
    for (const std::string& name : split(trim(names), '\n')) {
        if (!is_label(name) || (!repository.backups.empty() && name <= repository.backups.back().label))
            continue;
        PGHERD_CO_TRY(const std::string manifest,
                      co_await survey.ask(
                          {"repo-ls", R"(--filter=^backup\.manifest$)", fmt::format("{}/{}", path, name)}));
        if (trim(manifest).empty()) PGHERD_CO_CHECK(co_await remove_backup(pgbackrest, survey, name));
    }
    co_return Status{};
}

// pgBackRest writes its new list of backups before it removes any, and that needs room. The newest one goes
// first, so that none is left without the one that it builds on.
Async<void> remove_expired_files(const PgBackRest& pgbackrest, const Survey& survey,
                                 std::vector<std::string> command) {
    constexpr std::string_view kRemoves = "remove expired backup ";
    command.insert(command.end(), {"--dry-run", "--log-level-console=info"});
    PGHERD_CO_TRY(const std::string log,
                  co_await pgbackrest.run_despite_invalid_pages(std::move(command), kLongestExpiry));
    for (const std::string& line : split(log, '\n'))
        if (const auto at = line.find(kRemoves); at != std::string::npos)
            if (const std::string label(trim(line.substr(at + kRemoves.size()))); is_label(label))
                PGHERD_CO_CHECK(co_await remove_backup(pgbackrest, survey, label));
    co_return Status{};
}

}  // namespace

Async<void> expire(const Tools& tools, const PgBackRest& pgbackrest, Repositories repositories, int number,
                   Duration keep) {
    PGHERD_CO_TRY(const Survey survey, repositories.survey(number));
    PGHERD_CO_CHECK(co_await repositories.renew({}));
    const care::Repository& repository = repositories.all().at(static_cast<std::size_t>(number) - 1);
    if (!repository.own) co_return Status{};
    PGHERD_CO_CHECK(co_await remove_failed_backups(pgbackrest, survey, repository));
    const auto days = care::retention_days(keep, repository, tools.loop.clock().wall());
    if (!days) co_return Status{};
    const std::vector<std::string> command{"expire", fmt::format("--repo={}", number),
                                           fmt::format("--repo{}-retention-full={}", number, *days)};
    auto expired = co_await pgbackrest.run_despite_invalid_pages(command, kLongestExpiry);
    if (!expired && care::says_full(expired.error().message)) {
        PGHERD_CO_CHECK(co_await remove_expired_files(pgbackrest, survey, command));
        expired = co_await pgbackrest.run_despite_invalid_pages(command, kLongestExpiry);
    }
    PGHERD_CO_CHECK(expired);
    co_return Status{};
}

}  // namespace pgherd::steward
