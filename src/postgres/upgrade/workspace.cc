#include "postgres/upgrade/workspace.h"

#include <cerrno>
#include <filesystem>
#include <system_error>
#include <vector>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "lib/base/descriptor.h"
#include "lib/base/files.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "lib/json/json.h"
#include "postgres/host/datadir.h"

namespace pgherd::postgres::upgrade {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kNote = "complete.json";
constexpr std::string_view kClaim = "tablespaces";  // the two major versions
constexpr std::string_view kOwnWalFolder = "pgherd-";
constexpr std::uintmax_t kNoRoom = std::uintmax_t{1} << 20;

std::vector<fs::path> tablespace_folders(const std::string& data_dir, int major) {
    std::vector<fs::path> folders;
    for (const auto& tablespace : fs::directory_iterator(data_dir + "/pg_tblspc"))
        for (const auto& entry : fs::directory_iterator(tablespace))
            if (entry.path().filename().native().starts_with(tablespace_prefix(major)))
                folders.push_back(entry.path());
    return folders;
}

bool is_own_wal_folder(const fs::path& folder) {
    return folder.filename().native().starts_with(kOwnWalFolder);
}

// One of the two folders lies inside the other, or they are neighbours.
void remove_wal_elsewhere(const fs::path& link, const fs::path& live_link) {
    if (!fs::is_symlink(link) || !fs::exists(link)) return;
    const fs::path folder = fs::canonical(link);
    const fs::path live = fs::canonical(live_link);
    if (folder == live) return;
    for (const auto& entry : fs::directory_iterator(folder))
        if (entry.path() != live && entry.path().filename() != "lost+found") fs::remove_all(entry);
    if (is_own_wal_folder(folder)) fs::remove(folder);
}

void remove_sockets(const std::string& folder) {
    std::error_code ignored;
    if (folder.starts_with(kSocketsPrefix) && folder.find('/', kSocketsPrefix.size()) == std::string::npos)
        fs::remove_all(folder, ignored);
}

}  // namespace

std::string tablespace_prefix(int major) {
    return fmt::format("PG_{}_", major);
}

Workspace Workspace::for_trial() const {
    Workspace trial = *this;
    trial.data_dir_ = path("trial");
    return trial;
}

Result<std::optional<UpgradedData>> Workspace::upgraded(const std::optional<ControlData>& control) const {
    PGHERD_TRY(const auto text, read_if_there(path(kNote)));
    if (!text) return std::nullopt;
    PGHERD_TRY(const JsonObject note, parse_json_object(*text));
    PGHERD_TRY(const std::uint64_t system_id, parse_uint(text_in(note, "system_id")));
    PGHERD_TRY(const std::uint64_t former, parse_uint(text_in(note, "former_system_id")));
    PGHERD_TRY(const Lsn checkpoint, parse_lsn(text_in(note, "checkpoint")));
    const bool as_made =
        control && control->state == ControlState::shut_down && control->checkpoint == checkpoint;
    return UpgradedData{.system_id = SystemId(system_id),
                        .former_system_id = SystemId(former),
                        .unused = as_made || (control && control->system_id == SystemId(former))};
}

Status Workspace::note_complete(const Identity& identity, const ControlData& upgraded,
                                SystemId former) const {
    return write_file(identity, path(kNote),
                      to_text(JsonObject{{"system_id", std::to_string(upgraded.system_id.value())},
                                         {"former_system_id", std::to_string(former.value())},
                                         {"checkpoint", to_string(upgraded.checkpoint)}}));
}

Status Workspace::exchange() const {
    PGHERD_CHECK(exchange_directories(data_dir_, beside()));
    return sync_parent(beside());
}

Status Workspace::restore_control_file() const {
    const std::string control = data_dir_ + "/global/pg_control";
    PGHERD_TRY(const bool there, is_there(control));
    if (there) return {};
    PGHERD_TRY(const bool renamed, is_there(control + ".old"));
    if (!renamed) return {};
    PGHERD_CHECK(rename_file(control + ".old", control, "cannot restore " + control));
    return sync_parent(control);
}

Status Workspace::check_tablespaces(int to) const {
    const auto taken = tablespace_folders(data_dir_, to);
    if (taken.empty()) return {};
    return fail(fmt::format("{} already exists. Remove it, unless another cluster uses it.",
                            fs::canonical(taken.front()).string()));
}

Status Workspace::claim_tablespaces(const Identity& identity, int from, int to) const {
    PGHERD_CHECK(check_tablespaces(to));
    return write_file(identity, path(kClaim), fmt::format("{} {}", from, to));
}

void Workspace::place_wal(int to) const {
    const fs::path live = data_dir_ + "/pg_wal";
    if (!fs::is_symlink(live)) return;
    fs::path volume = fs::canonical(live);
    if (is_own_wal_folder(volume)) volume = volume.parent_path();
    const fs::path place = volume / fmt::format("{}{}", kOwnWalFolder, to);
    const fs::path own = beside() + "/pg_wal";
    fs::remove_all(place);
    // The link comes first, so that discard() finds half a copy, which may have filled the volume.
    fs::rename(own, path("wal"));
    fs::create_directory_symlink(place, own);
    std::error_code error;
    fs::copy(path("wal"), place, fs::copy_options::recursive, error);
    // The library calls every write that fails an error of the device.
    if (error && fs::space(volume).available < kNoRoom)
        error = make_error_code(std::errc::no_space_on_device);
    if (error) throw fs::filesystem_error("cannot copy the new WAL", place, error);
    fs::remove_all(path("wal"));
}

// One flush for each file system takes less time than one for each file.
Status Workspace::sync() const {
    std::vector<fs::path> places{beside()};
    if (fs::is_symlink(beside() + "/pg_wal")) places.emplace_back(beside() + "/pg_wal");
    for (const auto& tablespace : fs::directory_iterator(beside() + "/pg_tblspc"))
        places.push_back(tablespace.path());
    for (const fs::path& place : places) {
        const Descriptor folder(::open(place.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
        if (folder.get() < 0 || ::syncfs(folder.get()) != 0)
            return fail(fmt::format("cannot flush {} to disk: {}", place.string(),
                                    std::generic_category().message(errno)));
    }
    return {};
}

// The note goes first, so that what an interruption leaves is not taken for an instance.
Status Workspace::discard() const {
    if (!fs::exists(root())) return {};
    PGHERD_CHECK(remove_file(path(kNote)));
    PGHERD_CHECK(sync_parent(path(kNote)));
    PGHERD_TRY(const std::optional<int> live, data_version(data_dir_));
    if (!live) return fail(fmt::format("cannot remove {}: {} is not a data directory", root(), data_dir_));
    for (const std::string& word : split(read_file(path(kClaim)).value_or(""), ' ')) {
        const int major = static_cast<int>(parse_int(word).value_or(*live));
        if (major == *live) continue;
        for (const fs::path& folder : tablespace_folders(data_dir_, major)) fs::remove_all(folder);
    }
    remove_wal_elsewhere(beside() + "/pg_wal", data_dir_ + "/pg_wal");
    remove_sockets(read_file(path(kSocketsNote)).value_or(""));
    fs::remove_all(root());
    return {};
}

}  // namespace pgherd::postgres::upgrade
