#include "platform/machine/shared_files.h"

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>

#include "cluster/spec/repository_files.h"
#include "lib/base/text.h"
#include "lib/eventloop/complete.h"
#include "platform/machine/peers.h"
#include "platform/machine/registry.h"
#include "platform/roster/token.h"
#include "postgres/host/identity.h"
#include "postgres/scram/scram.h"

namespace pgherd::machine {
namespace {

using Path = std::filesystem::path;

// The old and the new files together must fit into one request to etcd, which takes 1.5 MB.
constexpr std::size_t kFileBytes = std::size_t{384} * 1024;
constexpr std::size_t kEncodedFileBytes = kFileBytes / 3 * 4;
constexpr std::size_t kDigestLength = 12;

std::vector<std::string*> paths_in(Care& care) {
    std::vector paths{&care.ldap.bind_password_file, &care.ldap.ca_file, &care.site.link_file};
    const auto add = [&](RepositoryWish& repository) {
        for (const auto file : kRepositoryFiles) paths.push_back(&(repository.*file));
    };
    add(care.backup.origin.repository);
    for (auto& [name, repository] : care.backup.repositories) add(repository);
    std::erase_if(paths, [](const std::string* path) { return path->empty(); });
    return paths;
}

}  // namespace

SharedFiles files_in_use(Care care, const SharedFiles& files) {
    SharedFiles used;
    for (const std::string* path : paths_in(care))
        if (const auto found = files.find(Path(*path).filename()); found != files.end()) used.insert(*found);
    return used;
}

Result<SharedFiles> copy_files(Care& care, const std::string& spec_dir, SharedFiles in_use,
                               const std::string& roster_key, const OnKept& on_kept) {
    for (std::string* path : paths_in(care)) {
        if (Path(*path).parent_path() == kSharedFilesDir && in_use.contains(Path(*path).filename())) continue;
        auto copy = std::ranges::find(in_use, *path, [](const auto& entry) { return entry.second.source; });
        const auto content = read_file(Path(spec_dir) / *path, {}, kFileBytes);
        if (content) {
            const auto same = std::ranges::find_if(in_use, [&](const auto& entry) {
                return entry.second.source == *path && entry.second.content == base64_encode(*content);
            });
            // The digest is keyed, because the configuration is no secret.
            const std::string digest = fingerprint_of(hmac_sha256(roster_key, *path + '\0' + *content));
            const std::string name =
                fmt::format("{}-{}", Path(*path).filename().string(), digest.substr(0, kDigestLength));
            // An unchanged file keeps its name, even after the roster key has been replaced.
            copy =
                same != in_use.end() ? same : in_use.try_emplace(name, *path, base64_encode(*content)).first;
        } else if (copy == in_use.end() || content.error().code != ErrorCode::not_found) {
            return invalid(content.error().message);
        } else if (on_kept) {
            on_kept(*path);
        }
        *path = Path(kSharedFilesDir) / copy->first;
    }
    for (const auto& [name, repository] : care.backup.repositories)
        for (const std::string& path : {repository.passphrase_file, repository.customer_key_file})
            if (!path.empty()) in_use.at(Path(path).filename()).encrypts = true;
    std::size_t size = 0;
    for (const auto& [name, file] : files_in_use(care, in_use)) size += file.content.size();
    if (size > kEncodedFileBytes)
        return invalid(fmt::format("the files that the spec names exceed {} kB in total", kFileBytes / 1024));
    return in_use;
}

Status write_shared_files(const SharedFiles& files) {
    for (const auto& [name, file] : files) {
        PGHERD_TRY(const std::string content, base64_decode(file.content));
        PGHERD_CHECK(put_file(Path(kSharedFilesDir) / name, content));
    }
    for (const std::filesystem::path& file : entries_of(kSharedFilesDir))
        if (!files.contains(file.filename())) PGHERD_CHECK(postgres::remove_file(file));
    return {};
}

void merge_files(SharedFiles& stored, SharedFiles wanted, WallTime read_at, WallTime now) {
    constexpr auto kLongestApply = std::chrono::minutes(2);
    for (auto& [name, file] : wanted) file.published = unix_seconds(now);
    for (const auto& [name, file] : stored)
        if (file.encrypts || file.published > unix_seconds(read_at - kLongestApply))
            wanted.try_emplace(name, file);
    stored = std::move(wanted);
}

Status publish_files(const Home& home, const SharedFiles& files, WallTime read_at) {
    if (files.empty() && home.roster.files.empty()) return {};
    EventLoop loop;
    PGHERD_TRY(Registry registry, Registry::open(loop, home));
    const auto replace = [&](Roster& roster) -> Status {
        merge_files(roster.files, files, read_at, wall_now());
        return {};
    };
    PGHERD_TRY(const Roster roster, complete(loop, registry.update(replace)));
    Peers peers(loop);
    complete(loop, peers.announce(roster));
    return {};
}

}  // namespace pgherd::machine
