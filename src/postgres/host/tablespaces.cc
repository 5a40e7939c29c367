#include "postgres/host/tablespaces.h"

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <optional>
#include <set>
#include <system_error>

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/files.h"
#include "lib/base/process_info.h"
#include "lib/base/text.h"
#include "postgres/host/identity.h"

namespace pgherd::postgres {

namespace fs = std::filesystem;

namespace {

struct Link {
    fs::path path;  // pg_tblspc/<oid>
    fs::path tablespace;
};

std::unexpected<Error> cannot(std::string_view verb, const fs::path& path, const std::error_code& error,
                              std::string_view advice = "") {
    return fail(fmt::format("cannot {} {}: {}{}", verb, path.string(), error.message(), advice));
}

std::error_code last_error() {
    return {errno, std::generic_category()};
}

// A tablespace that is a plain directory in pg_tblspc is moved with the data directory.
Result<std::vector<Link>> links_of(const fs::path& data_dir) {
    std::vector<Link> links;
    PGHERD_TRY(const auto names, names_in(data_dir / "pg_tblspc"));
    for (const std::string& name : names) {
        const fs::path path = data_dir / "pg_tblspc" / name;
        std::error_code error;
        if (!fs::is_symlink(fs::symlink_status(path, error))) continue;
        const fs::path target = fs::read_symlink(path, error);
        if (error) return cannot("read", path, error);
        if (target.is_absolute()) links.push_back({path, target.lexically_normal()});
    }
    return links;
}

bool names_a_version(const std::string& name) {
    const auto parts = split(name, '_');
    return parts.size() == 3 && parts[0] == "PG" && parse_uint(parts[1]) && parse_uint(parts[2]);
}

// Whether another running instance of this machine uses the tablespace, for example a copy of the data
// directory that somebody made by hand.
Result<std::optional<std::string>> other_user_of(const fs::path& tablespace) {
    const auto processes = all_processes();
    if (processes.empty()) return fail("cannot list the processes on this machine");
    std::set<fs::path> places;
    for (const auto& process : processes) {
        std::error_code error;
        const fs::path place = fs::read_symlink(fmt::format("/proc/{}/cwd", process.pid), error);
        if (!error) places.insert(place);
    }
    for (const fs::path& place : places) {
        std::error_code error;
        if (!fs::exists(place / "PG_VERSION", error)) continue;
        PGHERD_TRY(const auto links, links_of(place));
        for (const Link& link : links)
            if (fs::equivalent(link.tablespace, tablespace, error)) return std::optional(place.string());
    }
    return std::nullopt;
}

Status check_unused(const fs::path& tablespace) {
    PGHERD_TRY(const auto user, other_user_of(tablespace));
    if (!user) return {};
    return fail(ErrorCode::conflict,
                fmt::format("cannot empty tablespace {}: it is also used by the instance in {}",
                            tablespace.string(), *user));
}

// It belongs to the owner of the tablespace, PostgreSQL's user.
Status make_like(const fs::path& directory, const fs::path& model) {
    struct stat info{};
    if (::stat(model.c_str(), &info) != 0) return cannot("stat", model, last_error());
    if (::mkdir(directory.c_str(), 0700) == 0) {
        if (::geteuid() == 0 && ::chown(directory.c_str(), info.st_uid, info.st_gid) != 0)
            return cannot("change the owner of", directory, last_error());
    } else if (errno != EEXIST) {
        return cannot("create", directory, last_error(),
                      "; it is needed for the tablespace files of the old data directory: give the "
                      "PostgreSQL user write access there, or empty the tablespace manually");
    }
    return {};
}

Status move_directory(const fs::path& from, const fs::path& to) {
    PGHERD_CHECK(make_like(to.parent_path(), from.parent_path()));
    PGHERD_CHECK(remove_tree(to));
    if (::rename(from.c_str(), to.c_str()) == 0) return {};
    return cannot("move", from, last_error(),
                  errno == EXDEV ? "; the tablespace is a mount point: empty it manually" : "");
}

Status point_link(const fs::path& link, const fs::path& target) {
    const fs::path fresh = link.string() + std::string(kUnfinished);
    ::unlink(fresh.c_str());
    if (::symlink(target.c_str(), fresh.c_str()) != 0 || ::rename(fresh.c_str(), link.c_str()) != 0)
        return cannot("change", link, last_error());
    return {};
}

std::string shared_list(const std::string& data_dir) {
    return data_dir + "/pgherd.shared-tablespaces";
}

}  // namespace

// The major version is in PG_VERSION. The catalog version is in pg_control,
// behind the system identifier (8 bytes) and the version of the file (4 bytes).
Result<std::string> version_directory(const fs::path& data_dir) {
    PGHERD_TRY(const std::string version, read_file((data_dir / "PG_VERSION").string()));
    PGHERD_TRY(const std::string control, read_file((data_dir / "global/pg_control").string()));
    std::uint32_t catalog = 0;
    if (control.size() < 16 || trim(version).empty())
        return fail(fmt::format("cannot determine the version of {}", data_dir.string()));
    std::memcpy(&catalog, control.data() + 12, sizeof catalog);
    return fmt::format("PG_{}_{}", trim(version), catalog);
}

Result<TablespaceLinks> linked_tablespaces(const std::string& data_dir) {
    PGHERD_TRY(const auto links, links_of(data_dir));
    TablespaceLinks locations;
    for (const Link& link : links) locations[link.path.filename()] = link.tablespace;
    return locations;
}

Status check_tablespaces_present(const std::string& data_dir) {
    PGHERD_TRY(const auto links, links_of(data_dir));
    for (const Link& link : links) {
        PGHERD_TRY(const auto names, names_in(link.tablespace));
        if (std::ranges::any_of(names, names_a_version)) continue;
        PGHERD_TRY(const std::string version, version_directory(data_dir));
        return fail(
            fmt::format("tablespace directory {} is missing; mount its volume, or re-clone the member "
                        "with `pgherd ctl reinit`; if the tablespace had only temporary files or was "
                        "being dropped, create the directory",
                        (link.tablespace / version).string()));
    }
    return {};
}

Status record_shared_tablespaces(const Identity& identity, const std::string& data_dir,
                                 const std::vector<std::string>& oids) {
    return write_file(identity, shared_list(data_dir), join(oids, "\n"));
}

Status unlink_shared_tablespaces(const std::string& data_dir) {
    PGHERD_TRY(const auto list, read_if_there(shared_list(data_dir)));
    if (!list) return {};
    PGHERD_TRY(const auto links, links_of(data_dir));
    for (const Link& link : links)
        if (std::ranges::count(split(*list, '\n'), link.path.filename().string()) > 0)
            PGHERD_CHECK(remove_file(link.path));
    return {};
}

std::string local_tablespace_path(const std::string& data_dir, const std::string& oid) {
    return fmt::format("{}.local-tablespaces/{}", data_dir, oid);
}

Status rename_old_tablespaces(const std::string& moved_data_dir, const std::string& suffix) {
    PGHERD_TRY(const auto links, links_of(moved_data_dir));
    for (const auto& [link, tablespace] : links) {
        if (!tablespace.string().ends_with(".failed")) continue;
        const std::string renamed = tablespace.string() + suffix;
        if (::rename(tablespace.c_str(), renamed.c_str()) != 0 && errno != ENOENT)
            return cannot("move", tablespace, last_error());
        PGHERD_CHECK(point_link(link, renamed));
    }
    return {};
}

Status move_tablespaces_aside(const std::string& moved_data_dir) {
    PGHERD_TRY(const auto links, links_of(moved_data_dir));
    for (const auto& [link, tablespace] : links) {
        if (tablespace.string().ends_with(".failed")) continue;
        PGHERD_TRY(const std::string version, version_directory(moved_data_dir));
        const fs::path aside = tablespace.string() + ".failed";
        PGHERD_TRY(const bool there, is_there((tablespace / version).string()));
        if (there) {
            PGHERD_CHECK(check_unused(tablespace));
            PGHERD_CHECK(move_directory(tablespace / version, aside / version));
        }
        PGHERD_CHECK(point_link(link, aside));
    }
    return {};
}

Status remove_linked_tablespaces(const std::string& data_dir) {
    PGHERD_TRY(const auto links, links_of(data_dir));
    for (const Link& link : links) {
        PGHERD_TRY(const std::string version, version_directory(data_dir));
        PGHERD_CHECK(check_unused(link.tablespace));
        PGHERD_CHECK(remove_tree(link.tablespace / version));
    }
    return {};
}

Status remove_made_tablespaces(const std::string& data_dir, const std::string& made) {
    PGHERD_TRY(const auto links, links_of(data_dir));
    for (const Link& link : links) {
        if (!link.tablespace.string().starts_with(made)) continue;
        PGHERD_CHECK(check_unused(link.tablespace));
        PGHERD_CHECK(remove_tree(link.tablespace));
        std::error_code others;
        fs::remove(link.tablespace.parent_path(), others);  // if this was the last one in it
    }
    return {};
}

Status move_tablespaces_out(const std::string& data_dir, const std::string& made) {
    PGHERD_TRY(const auto names, names_in(fs::path(data_dir) / "pg_tblspc"));
    for (const std::string& name : names) {
        const fs::path entry = fs::path(data_dir) / "pg_tblspc" / name;
        std::error_code error;
        if (!fs::is_directory(fs::symlink_status(entry, error))) continue;
        // pgBackRest names the others there as their tablespaces, whose names cannot begin with "pg_".
        const fs::path target = fs::path(made) / ("pg_" + name);
        PGHERD_CHECK(move_directory(entry, target));
        PGHERD_CHECK(point_link(entry, target));
        PGHERD_CHECK(sync_parent(target.string()));
        PGHERD_CHECK(sync_parent(entry.string()));
    }
    return {};
}

Status clear_tablespace(const std::string& tablespace) {
    PGHERD_TRY(const auto names, names_in(tablespace));
    for (const std::string& name : names) {
        if (!names_a_version(name)) continue;
        PGHERD_CHECK(check_unused(tablespace));
        PGHERD_CHECK(remove_tree(fs::path(tablespace) / name));
    }
    return {};
}

bool may_be_filled(const std::string& tablespace) {
    const auto names = names_in(tablespace);
    return names && names->empty();
}

std::string mapped_tablespace(const std::string& location, const std::vector<std::string>& options) {
    const std::string wanted = "--tablespace-mapping=" + location + "=";
    const auto found =
        std::ranges::find_if(options, [&](const std::string& option) { return option.starts_with(wanted); });
    return found == options.end() ? location : found->substr(wanted.size());
}

}  // namespace pgherd::postgres
