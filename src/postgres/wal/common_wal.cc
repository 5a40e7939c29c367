#include "postgres/wal/common_wal.h"

#include <filesystem>

#include <fmt/format.h>

#include "lib/base/files.h"

namespace pgherd::postgres {

std::string rewind_scratch(const std::string& data_dir) {
    const std::string wal = data_dir + "/pg_wal";
    std::error_code error;
    const std::string place =
        std::filesystem::is_symlink(wal, error) ? std::filesystem::canonical(wal, error).string() : data_dir;
    return copy_scratch(place.empty() ? data_dir : place);
}

std::string copy_scratch(const std::string& data_dir) {
    return data_dir + ".pgherd-rewind";
}

bool has_rewind_scratch(const std::string& data_dir) {
    // If in doubt, the caller ends the tools of an interrupted rewind and removes what they have left.
    return is_there(rewind_scratch(data_dir)).value_or(true) ||
           is_there(copy_scratch(data_dir)).value_or(true);
}

Status keep_wal(const Identity& identity, const std::string& data_dir,
                const std::vector<std::string>& names) {
    const std::filesystem::path kept = rewind_scratch(data_dir), wal = data_dir + "/pg_wal";
    PGHERD_CHECK(make_directory(identity, kept));
    for (const std::string& name : names) {
        std::error_code error;
        std::filesystem::create_hard_link(wal / name, kept / name, error);
        if (error)
            return fail(fmt::format("cannot link {} into {}: {}", name, kept.string(), error.message()));
    }
    return {};
}

Status put_kept_wal_back(const Identity& identity, const std::string& data_dir) {
    const std::filesystem::path kept = rewind_scratch(data_dir), wal = data_dir + "/pg_wal";
    std::error_code error;
    for (std::filesystem::directory_iterator file(kept, error), end; !error && file != end;
         file.increment(error)) {
        const std::string name = file->path().filename();
        if (exists(wal / name)) continue;
        std::filesystem::create_hard_link(file->path(), wal / name, error);
        if (error) break;
        // What was not archived is kept elsewhere (unarchived_wal.h). A promotion must not archive it again.
        const std::string status = wal / "archive_status" / name;
        PGHERD_CHECK(remove_file(status + ".ready"));
        PGHERD_CHECK(write_file(identity, status + ".done", "", 0600, Sync::later));
    }
    if (error)
        return fail(
            fmt::format("cannot move the WAL files back from {}: {}", kept.string(), error.message()));
    return {};
}

Status drop_rewind_scratch(const std::string& data_dir) {
    PGHERD_CHECK(remove_tree(rewind_scratch(data_dir)));
    return remove_tree(copy_scratch(data_dir));
}

}  // namespace pgherd::postgres
