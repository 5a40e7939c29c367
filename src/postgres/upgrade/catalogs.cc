#include "postgres/upgrade/catalogs.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <functional>
#include <set>
#include <utility>

#include <boost/json/value_from.hpp>
#include <fmt/format.h>
#include <sys/stat.h>

#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "lib/json/json.h"
#include "postgres/upgrade/workspace.h"

namespace pgherd::postgres::upgrade {
namespace {

namespace fs = std::filesystem;

constexpr const char* kDigits = "0123456789";

using Visit = std::function<void(const fs::path& relative, const struct stat& info)>;

// Parents come first. Of a tablespace only this version's directory counts.
void walk(const fs::path& root, int major, const Visit& visit) {
    for (std::vector<fs::path> folders{""}; !folders.empty();) {
        const fs::path folder = std::move(folders.back());
        folders.pop_back();
        for (const auto& entry : fs::directory_iterator(root / folder)) {
            const fs::path relative = folder / entry.path().filename();
            const bool of_another_version =
                folder.parent_path() == "pg_tblspc" &&
                !relative.filename().native().starts_with(tablespace_prefix(major));
            struct stat info{};
            if (of_another_version || ::stat(entry.path().c_str(), &info) != 0) continue;
            visit(relative, info);
            // Users' own directories may be anything, and a standby gets its slots from its agent.
            const std::string top = *relative.begin();
            const bool is_postgres = top == "base" || top == "global" || top.starts_with("pg_");
            if (S_ISDIR(info.st_mode) && is_postgres && top != "pg_replslot" && top != "pg_log")
                folders.push_back(relative);
        }
    }
}

// The part of each file that lies in one piece.
struct Span {
    const Manifest::File* file;
    std::uint64_t offset;
    std::uint64_t size;
};

std::vector<Span> spans_of(const Manifest& manifest, std::size_t number) {
    const std::uint64_t begin = number * Manifest::kPiece;
    const std::uint64_t end = begin + Manifest::kPiece;
    std::vector<Span> spans;
    std::uint64_t at = 0;
    for (const Manifest::File& file : manifest.files) {
        const std::uint64_t from = std::max(at, begin);
        const std::uint64_t to = std::min(at + file.size, end);
        if (from < to) spans.push_back({.file = &file, .offset = from - at, .size = to - from});
        at += file.size;
    }
    return spans;
}

Result<std::string> inner_path(const Json& value) {
    const fs::path path(value.is_string() ? std::string(value.get_string()) : "");
    if (path.empty() || path.is_absolute() || std::ranges::count(path, fs::path("..")) > 0)
        return invalid("the leader's manifest has a path outside the data directory: " + to_text(value));
    return path.string();
}

Status read_paths(const JsonObject& document, std::string_view key, std::vector<std::string>& paths) {
    for (const Json& entry : list_in(document, key)) {
        PGHERD_TRY(std::string path, inner_path(entry));
        paths.push_back(std::move(path));
    }
    return {};
}

}  // namespace

std::size_t Manifest::pieces() const {
    std::uint64_t size = 0;
    for (const File& file : files) size += file.size;
    return (size + kPiece - 1) / kPiece;
}

std::string write_manifest(const Manifest& manifest) {
    boost::json::array files;
    for (const Manifest::File& file : manifest.files)
        files.push_back(JsonObject{{"path", file.path}, {"size", file.size}});
    boost::json::array tables;
    for (const auto& [former, table] : manifest.tables)
        tables.push_back(JsonObject{{"former", former}, {"path", table.path}, {"logged", table.logged}});
    return to_text(JsonObject{{"tablespaces", boost::json::value_from(manifest.tablespaces)},
                              {"directories", boost::json::value_from(manifest.directories)},
                              {"files", std::move(files)},
                              {"tables", std::move(tables)}});
}

Result<Manifest> parse_manifest(std::string_view text) {
    PGHERD_TRY(JsonObject document, parse_json_object(text));
    Manifest manifest;
    PGHERD_CHECK(read_paths(document, "tablespaces", manifest.tablespaces));
    PGHERD_CHECK(read_paths(document, "directories", manifest.directories));
    const auto fields_of = [](const Json& entry) {
        return entry.is_object() ? entry.get_object() : JsonObject{};
    };
    for (const Json& entry : list_in(document, "files")) {
        JsonObject fields = fields_of(entry);
        PGHERD_TRY(std::string path, inner_path(fields["path"]));
        manifest.files.push_back(
            {.path = std::move(path), .size = static_cast<std::uint64_t>(number_in(fields, "size"))});
    }
    for (const Json& entry : list_in(document, "tables")) {
        JsonObject fields = fields_of(entry);
        PGHERD_TRY(const std::string former, inner_path(fields["former"]));
        PGHERD_TRY(std::string path, inner_path(fields["path"]));
        manifest.tables[former] = {.path = std::move(path), .logged = flag_in(fields, "logged")};
    }
    return manifest;
}

Manifest describe_instance(const Instances& instances) {
    std::map<std::pair<dev_t, ino_t>, std::string> linked;
    walk(instances.former, instances.from, [&](const fs::path& path, const struct stat& info) {
        if (S_ISREG(info.st_mode) && info.st_nlink > 1) linked[{info.st_dev, info.st_ino}] = path;
    });
    Manifest manifest;
    walk(instances.upgraded, instances.to, [&](const fs::path& path, const struct stat& info) {
        const auto former = linked.find({info.st_dev, info.st_ino});
        if (S_ISDIR(info.st_mode))
            (path.parent_path() == "pg_tblspc" ? manifest.tablespaces : manifest.directories).push_back(path);
        else if (former == linked.end())
            manifest.files.push_back({.path = path, .size = static_cast<std::uint64_t>(info.st_size)});
        else if (path.filename().native().find_first_not_of(kDigits) == std::string::npos)
            manifest.tables[former->second] = {
                .path = path, .logged = !fs::exists(instances.former + "/" + former->second + "_init")};
    });
    return manifest;
}

Result<std::string> read_piece(const Manifest& manifest, const std::string& upgraded, std::size_t number) {
    std::string bytes;
    bytes.reserve(Manifest::kPiece);
    for (const Span& span : spans_of(manifest, number)) {
        std::ifstream file(upgraded + "/" + span.file->path, std::ios::binary);
        const std::size_t at = bytes.size();
        bytes.resize(at + span.size);
        file.seekg(static_cast<std::streamoff>(span.offset));
        if (!file.read(&bytes[at], static_cast<std::streamsize>(span.size)))
            return fail(fmt::format("cannot read {}/{}", upgraded, span.file->path));
    }
    return bytes;
}

void make_directories(const Manifest& manifest, const Instances& instances) {
    const fs::path former = instances.former;
    const fs::path upgraded = instances.upgraded;
    // The mode of a data directory says whether its group may read.
    const fs::perms mode = fs::status(former).permissions();
    const auto make = [&](const fs::path& folder) {
        fs::create_directory(folder);
        fs::permissions(folder, mode);
    };
    make(upgraded);
    make(upgraded / "pg_tblspc");
    for (const std::string& tablespace : manifest.tablespaces)
        if (fs::is_symlink(former / tablespace))
            fs::copy_symlink(former / tablespace, upgraded / tablespace);
        else
            make(upgraded / tablespace);
    for (const std::string& folder : manifest.directories) make(upgraded / folder);
    for (const Manifest::File& file : manifest.files) {
        std::ofstream(upgraded / file.path).close();
        fs::permissions(upgraded / file.path,
                        mode & ~(fs::perms::owner_exec | fs::perms::group_exec | fs::perms::set_gid));
    }
}

Status write_piece(const Manifest& manifest, const std::string& upgraded, std::size_t number,
                   std::string_view bytes) {
    for (const Span& span : spans_of(manifest, number)) {
        if (bytes.size() < span.size) return fail("the leader sent less catalog data than expected");
        std::ofstream file(upgraded + "/" + span.file->path, std::ios::binary | std::ios::app);
        if (!file.write(bytes.data(), static_cast<std::streamsize>(span.size)).flush())
            return fail(fmt::format("cannot write {}/{}; is the disk full?", upgraded, span.file->path));
        bytes.remove_prefix(span.size);
    }
    if (!bytes.empty()) return fail("the leader sent more catalog data than expected");
    return {};
}

// The files of a standby may differ from the primary's in their sizes, their segments and their forks, and
// still say the same. So each table gets exactly the files that it has here.
Status link_tables(const Manifest& manifest, const Instances& instances) {
    std::set<std::string> found;
    walk(instances.former, instances.from, [&](const fs::path& path, const struct stat& info) {
        const std::string name = path.filename();
        const std::size_t digits = std::min(name.find_first_not_of(kDigits), name.size());
        const std::string suffix = name.substr(digits);
        const auto table = manifest.tables.find(path.parent_path() / name.substr(0, digits));
        // pg_upgrade makes the empty form of an unlogged table anew.
        if (!S_ISREG(info.st_mode) || table == manifest.tables.end() || suffix == "_init") return;
        const std::string second_name = instances.upgraded + "/" + table->second.path + suffix;
        fs::remove(second_name);
        fs::create_hard_link(instances.former / path, second_name);
        if (suffix.empty()) found.insert(table->first);
    });
    for (const auto& [former, table] : manifest.tables)
        if (table.logged && !found.contains(former))
            return fail(fmt::format("{}/{} is missing, but exists on the primary. Reinitialize this member.",
                                    instances.former, former));
    return {};
}

}  // namespace pgherd::postgres::upgrade
