#include "steward/backup/wal_fetch.h"

#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <memory>

#include <fcntl.h>
#include <fmt/format.h>
#include <openssl/evp.h>
#include <unistd.h>

#include "lib/base/descriptor.h"
#include "lib/base/files.h"
#include "lib/base/text.h"
#include "lib/json/codec.h"
#include "lib/process/start_process.h"
#include "postgres/backups/combined.h"
#include "postgres/backups/diagnosis.h"
#include "postgres/backups/wal_file.h"
#include "postgres/formats/wal_confinement.h"

namespace pgherd::steward {
namespace {

// The files in the directory, beside the history and one list of sources for each folder of the archive.
constexpr std::string_view kPlan = "/plan.json";
constexpr std::string_view kUnreadable = "/unreadable";  // the name of a segment, a blank, and the reason
constexpr std::string_view kDamaged = "/damaged";        // a directory of empty files "SEGMENT-REPOSITORY"
constexpr std::string_view kErrors = "/pgbackrest.err";

struct FetchPlan {
    std::vector<std::string> pgbackrest;
    std::map<std::string, std::string> titles;  // of the repositories, by their numbers
    int first = 1;                              // the one that is read ahead
    // The cluster may go on archiving from this segment on. Empty if the route ends at a gap.
    std::string next;
};

void fields(Codec& codec, FetchPlan& plan) {
    codec.always("pgbackrest", plan.pgbackrest);
    codec.always("titles", plan.titles);
    codec.always("first", plan.first);
    codec.always("next", plan.next);
}

// Gives the wait status. The output goes to a file, because a background process inherits the descriptor.
Result<int> run_pgbackrest(std::vector<std::string> command, const std::string& errors) {
    const Descriptor output(::open(errors.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
    if (!output) return fail(fmt::format("cannot create {}: {}", errors, std::strerror(errno)));
    return run_process({.command = std::move(command),
                        .environment = current_environment(),
                        .standard_output = output.get(),
                        .standard_error = output.get(),
                        .join_our_group = true});
}

class WalFetch {
  public:
    WalFetch(FetchPlan plan, const std::vector<std::string>& args)
        : plan_(std::move(plan)), name_(args[0]), file_(args[1]), directory_(args[2]) {}

    // Each gives whether the file is there now.
    Result<bool> history() const;
    Result<bool> segment(const care::WalFile& file) const;

  private:
    struct Source {
        int repository;
        std::optional<care::WalChecksum> checksum;  // unknown for a file that was not listed
    };

    std::vector<Source> unlisted() const;
    Result<std::vector<Source>> sources_of(const care::WalFile& file) const;
    Status get(int repository, bool ahead) const;
    Status get_sound(const Source& source) const;
    std::string path(std::string_view name) const { return fmt::format("{}{}", directory_, name); }

    FetchPlan plan_;
    std::string name_, file_, directory_;
};

std::vector<WalFetch::Source> WalFetch::unlisted() const {
    std::vector<Source> sources{{plan_.first, {}}};
    for (const auto& [number, title] : plan_.titles)
        if (const auto other = static_cast<int>(parse_int(number).value_or(0)); other != plan_.first)
            sources.push_back({other, {}});
    return sources;
}

Result<std::vector<WalFetch::Source>> WalFetch::sources_of(const care::WalFile& file) const {
    const auto next = care::WalFile::named(plan_.next);
    if (next && file >= *next && file.timeline == next->timeline) return unlisted();
    PGHERD_TRY(const auto list, read_if_there(path("/" + file.folder())));
    std::vector<Source> sources;
    for (const std::string& line : split(list.value_or(""), '\n'))
        if (const auto words = split(line, ' '); words.size() == 3 && words[0] == name_)
            sources.push_back(
                {static_cast<int>(parse_int(words[1]).value_or(0)), parse_uint(words[2]).value_or(0)});
    return sources;
}

// Error: not_found, if the repository does not have the file.
Status WalFetch::get(int repository, bool ahead) const {
    std::vector<std::string> words = plan_.pgbackrest;
    if (ahead)
        words.insert(words.end(), {"--spool-path=" + directory_, "--archive-timeout=10"});
    else
        words.emplace_back("--no-archive-async");
    words.insert(words.end(), {fmt::format("--repo={}", repository), name_, file_});
    PGHERD_TRY(const int status, run_pgbackrest(std::move(words), path(kErrors)));
    if (status == 0) return {};
    if (exit_code_of(status) == 1) return fail(ErrorCode::not_found, "it is missing");
    return fail(
        care::error_in(read_file(path(kErrors)).value_or(""))
            .value_or(fmt::format("pgbackrest archive-get exited with code {}", exit_code_of(status))));
}

// pgBackRest fetches files ahead in a background process. If that finds its lock taken, it ends without a
// word, and the file never comes (pgBackRest's issue 2423). So such a file is fetched directly.
Status WalFetch::get_sound(const Source& source) const {
    const bool ahead = source.repository == plan_.first;
    Status got = get(source.repository, ahead);
    if (!got && ahead) got = get(source.repository, false);
    bool damaged = !got && care::fault_in(got.error().message) == care::Fault::corrupt;
    if (got && source.checksum) {
        PGHERD_TRY(const care::WalChecksum checksum, wal_checksum(file_));
        damaged = checksum != *source.checksum;
    }
    if (!damaged) return got;
    PGHERD_CHECK(write_file_atomically(fmt::format("{}/{}-{}", path(kDamaged), name_, source.repository), "",
                                       0600, std::nullopt, Sync::later));
    return fail("it is corrupt");
}

// PostgreSQL also asks for the histories of earlier timelines, and to find an unused number.
Result<bool> WalFetch::history() const {
    PGHERD_TRY(const auto text, read_if_there(path("/" + name_)));
    if (text) {
        PGHERD_CHECK(write_file_atomically(file_, *text, 0600, std::nullopt, Sync::later));
        return true;
    }
    for (const Source& source : unlisted())
        if (get(source.repository, false) && care::is_whole_history(read_file(file_).value_or("")))
            return true;
    return false;
}

// A segment that cannot be read is the end of the WAL for PostgreSQL, which reads ahead and may not need it.
Result<bool> WalFetch::segment(const care::WalFile& file) const {
    PGHERD_TRY(const std::vector<Source> sources, sources_of(file));
    std::vector<std::string> reasons;
    bool is_absent = false;
    for (const Source& source : sources) {
        const Status got = get_sound(source);
        if (got) {
            if (read_wal_fetch(directory_).unreadable == file)
                PGHERD_CHECK(postgres::remove_file(path(kUnreadable)));
            PGHERD_CHECK(postgres::confine_wal_file(file_, directory_));
            return true;
        }
        is_absent = is_absent || (!source.checksum && got.error().code == ErrorCode::not_found);
        reasons.push_back(
            fmt::format("{}: {}", plan_.titles.at(std::to_string(source.repository)), got.error().message));
    }
    if (!reasons.empty() && !is_absent)
        PGHERD_CHECK(write_file_atomically(path(kUnreadable),
                                           fmt::format("{} {}", name_, join(reasons, "; ")), 0600,
                                           std::nullopt, Sync::later));
    return false;
}

Result<bool> fetch_wal(const std::vector<std::string>& args) {
    if (args.size() != 3) return fail("expected NAME FILE DIRECTORY");
    PGHERD_TRY(const std::string text, read_file(fmt::format("{}{}", args[2], kPlan)));
    PGHERD_TRY(FetchPlan plan, parse_as<FetchPlan>(text));
    const WalFetch fetch(std::move(plan), args);
    const auto file = care::WalFile::named(args[0]);
    return file ? fetch.segment(*file) : fetch.history();
}

}  // namespace

Status plan_wal_fetch(const postgres::Identity& identity, const std::string& directory,
                      std::vector<std::string> pgbackrest, const care::Route& route,
                      const std::vector<care::Repository>& repositories) {
    FetchPlan plan{.pgbackrest = std::move(pgbackrest), .first = route.backup.repository};
    for (const care::Repository* part : care::parts_with(route.system_id, repositories))
        plan.titles[std::to_string(part->number)] =
            std::ranges::find(repositories, part->number, &care::Repository::number)->title();
    if (!route.gap) plan.next = care::WalFile::at({route.timeline, route.reach}, route.segment_size).name();
    std::map<std::string, std::string> files{{std::string(kPlan), write_json(plan)}};
    if (!route.history.empty()) files["/" + care::history_name(route.timeline)] = route.history;
    for (const auto& [file, sources] : care::wal_sources(route, repositories))
        for (const care::WalSource& source : sources)
            files["/" + file.folder()] +=
                fmt::format("{} {} {}\n", file.name(), source.repository, source.checksum);
    PGHERD_CHECK(postgres::make_directory(identity, fmt::format("{}{}", directory, kDamaged)));
    for (const auto& [name, content] : files)
        PGHERD_CHECK(postgres::write_file(identity, directory + name, content, 0600, Sync::later));
    return {};
}

WalFetchOutcome read_wal_fetch(const std::string& directory) {
    WalFetchOutcome outcome;
    const std::string note = read_file(fmt::format("{}{}", directory, kUnreadable)).value_or("");
    outcome.unreadable = care::WalFile::named(note.substr(0, note.find(' ')));
    if (outcome.unreadable)
        outcome.why = fmt::format("WAL file {} cannot be read from {}", outcome.unreadable->name(),
                                  note.substr(note.find(' ') + 1));
    std::error_code absent;
    for (const auto& entry :
         std::filesystem::directory_iterator(fmt::format("{}{}", directory, kDamaged), absent)) {
        const auto words = split(entry.path().filename().string(), '-');
        const auto file = care::WalFile::named(words.front());
        if (const auto number = parse_int(words.back()); file && number)
            outcome.damaged.push_back({static_cast<int>(*number), *file});
    }
    return outcome;
}

Result<care::WalChecksum> wal_checksum(const std::string& path) {
    const Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    const std::unique_ptr<EVP_MD_CTX, decltype(&::EVP_MD_CTX_free)> digest(::EVP_MD_CTX_new(),
                                                                           ::EVP_MD_CTX_free);
    if (!digest || ::EVP_DigestInit_ex(digest.get(), ::EVP_sha1(), nullptr) != 1)
        return fail("cannot compute SHA-1");
    std::vector<char> buffer(std::size_t{1} << 18);
    ssize_t count = -1;
    while (file && (count = ::read(file.get(), buffer.data(), buffer.size())) > 0)
        ::EVP_DigestUpdate(digest.get(), buffer.data(), static_cast<std::size_t>(count));
    if (count < 0) return fail(fmt::format("cannot read {}: {}", path, std::strerror(errno)));
    std::array<unsigned char, EVP_MAX_MD_SIZE> bytes{};
    ::EVP_DigestFinal_ex(digest.get(), bytes.data(), nullptr);
    care::WalChecksum checksum = 0;
    for (std::size_t at = 0; at < sizeof checksum; ++at) checksum = checksum << 8 | bytes.at(at);
    return checksum;
}

// PostgreSQL takes an exit code up to 125 for the end of the WAL.
int fetch_wal_main(const std::vector<std::string>& args) {
    const Result<bool> fetched = fetch_wal(args);
    if (fetched) return *fetched ? 0 : 1;
    fmt::print(stderr, "{}{}\n", kFetchWalFailed, fetched.error().message);
    return 255;
}

}  // namespace pgherd::steward
