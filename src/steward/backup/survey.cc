#include "steward/backup/survey.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "postgres/backups/window.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLongestAnswer = 10min;
// Listing everything takes at most this part of the time. A small archive is listed at each look.
constexpr int kPartOfTheTime = 20;

const care::Repository* same_as(const care::Repository& repository,
                                const std::vector<care::Repository>& all) {
    const auto found = std::ranges::find_if(all, [&](const care::Repository& other) {
        return other.number == repository.number && other.trouble.empty() &&
               other.system_id == repository.system_id && other.archive == repository.archive;
    });
    return found == all.end() ? nullptr : &*found;
}

}  // namespace

std::string Survey::archive_path(const care::Repository& repository, std::string_view name) const {
    return fmt::format("archive/{}/{}{}{}", pgbackrest_->stanza(), repository.archive,
                       name.empty() ? "" : "/", name);
}

Async<std::string> Survey::ask(int repository, std::vector<std::string> arguments) const {
    arguments.insert(arguments.end(), {fmt::format("--repo={}", repository), "--log-level-stderr=error"});
    return pgbackrest_->run(std::move(arguments), kLongestAnswer);
}

Async<std::vector<care::Repository>> Survey::read(Depth depth, const std::vector<care::Repository>& known) {
    PGHERD_CO_TRY(const std::string info, co_await pgbackrest_->run({"info", "--output=json"}, 2min));
    PGHERD_CO_TRY(std::vector<care::Repository> found, care::read_info(info));
    const bool whole = depth == Depth::whole || boottime_now() >= next_whole_;
    const Instant began = boottime_now();
    for (care::Repository& repository : found) {
        if (!repository.trouble.empty() || !repository.has_stanza) continue;
        Status done = co_await read_archive(repository, same_as(repository, known), whole);
        if (done && depth != Depth::archive)
            done = co_await read_former(repository, known, depth == Depth::whole);
        if (done && depth != Depth::archive) done = co_await read_backups(repository);
        if (!done) repository.trouble = done.error().message;
    }
    if (whole) next_whole_ = after((boottime_now() - began) * kPartOfTheTime);
    co_return found;
}

// Nothing is added to the archive of a former version, and only a backup makes some of it expire.
Async<void> Survey::read_former(care::Repository& repository, const std::vector<care::Repository>& known,
                                bool whole) {
    const care::Repository* before = whole ? nullptr : same_as(repository, known);
    for (care::Repository& former : repository.former) {
        const care::Repository* same = before ? same_as(former, before->former) : nullptr;
        if (!same || same->segments.empty()) {
            PGHERD_CO_CHECK(co_await read_archive(former, nullptr, true));
            continue;
        }
        std::vector<care::BackupSeen> backups = std::move(former.backups);
        former = *same;
        former.backups = std::move(backups);
    }
    co_return Status{};
}

// The answer is one JSON object with a flat entry for each file. It is read in pieces, as it may be huge.
Async<void> Survey::list(care::Repository& repository, std::string folder, bool recursively,
                         std::set<std::string>& folders) const {
    std::string rest;
    Status added;
    const auto add = [&](std::string_view piece) {
        rest += piece;
        const auto cut = rest.rfind("},\"");
        if (cut == std::string::npos || !added) return;
        added = care::add_archived(repository, rest.substr(0, cut) + "}}", folders);
        rest.replace(0, cut + 2, "{");
    };
    std::vector<std::string> words{"repo-ls", fmt::format("--repo={}", repository.number), "--output=json",
                                   "--log-level-stderr=error", archive_path(repository, folder)};
    if (recursively) words.emplace_back("--recurse");
    PGHERD_CO_CHECK(co_await pgbackrest_->run(std::move(words), kLongestAnswer, add));
    PGHERD_CO_CHECK(added);
    co_return care::add_archived(repository, rest, folders);
}

Async<void> Survey::read_archive(care::Repository& repository, const care::Repository* known, bool whole) {
    const bool all = whole || !known || known->segments.empty();
    std::set<std::string> folders;
    PGHERD_CO_CHECK(co_await list(repository, "", all, folders));
    if (!all) {
        repository.segments = known->segments;
        repository.first_archived.insert(known->first_archived.begin(), known->first_archived.end());
        // Files may also have come late, to the end of an earlier timeline or into the folder before.
        const std::uint32_t newest = known->segments.rbegin()->high;
        std::set<std::string> none;
        for (const std::string& folder : folders)
            if (const auto first = care::WalFile::named(folder + "00000000");
                first && first->high + 1 >= newest)
                PGHERD_CO_CHECK(co_await list(repository, folder, false, none));
    }
    if (repository.has_seal) {
        PGHERD_CO_TRY(
            const std::string text,
            co_await ask(repository.number, {"repo-get", archive_path(repository, care::kSealName)}));
        if (const auto seal = care::read_seal(text)) repository.seal = *seal;
    }
    for (auto& [timeline, text] : repository.histories)
        if (known && known->histories.contains(timeline)) text = known->histories.at(timeline);
    while (const auto timeline = care::unread_history(repository)) {
        PGHERD_CO_TRY(repository.histories[*timeline],
                      co_await ask(repository.number,
                                   {"repo-get", archive_path(repository, care::history_name(*timeline))}));
    }
    co_return Status{};
}

// pgBackRest lists a backup whose files are gone, and one whose manifest it cannot read back.
Async<void> Survey::read_backups(care::Repository& repository) {
    if (repository.backups.empty() && repository.former.empty()) co_return Status{};
    PGHERD_CO_TRY(const std::string names,
                  co_await ask(repository.number, {"repo-ls", "backup/" + pgbackrest_->stanza()}));
    const std::vector<std::string> folders = split(names, '\n');
    std::vector versions{&repository};
    for (care::Repository& former : repository.former) versions.push_back(&former);
    for (care::Repository* version : versions) {
        care::mark_missing_backups(*version, {folders.begin(), folders.end()});
        for (care::BackupSeen& backup : version->backups) {
            if (!backup.flaw.empty()) continue;
            const std::pair key(repository.number, backup.label);
            if (!manifests_.contains(key)) {
                PGHERD_CO_TRY(std::string flaw, co_await flaw_of(repository.number, backup.label));
                manifests_[key] = std::move(flaw);
            }
            backup.flaw = manifests_[key];
        }
    }
    co_return Status{};
}

// pgBackRest reports a manifest that it cannot load as the status of the stanza.
Async<std::string> Survey::flaw_of(int repository, std::string label) const {
    const auto answer = co_await ask(repository, {"info", "--set=" + label});
    const std::string& said = answer ? *answer : answer.error().message;
    for (const std::string_view kind : {"FormatError", "ChecksumError", "FileMissingError"})
        if (said.contains("backup.manifest") && said.contains(kind))
            co_return fmt::format("pgBackRest cannot read its manifest ({})", kind);
    PGHERD_CO_CHECK(answer);
    if (said.contains("status: error")) co_return fail("cannot read the manifest of backup " + label);
    co_return std::string();
}

}  // namespace pgherd::steward
