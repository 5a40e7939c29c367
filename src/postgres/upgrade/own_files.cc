#include "postgres/upgrade/own_files.h"

#include <algorithm>
#include <array>
#include <filesystem>

#include "lib/base/files.h"
#include "postgres/upgrade/parameters.h"

namespace pgherd::postgres::upgrade {
namespace {

namespace fs = std::filesystem;

// They say something of one instance, or of one run of it. pgherd's are the settings that have worked with
// the former version.
constexpr std::array<std::string_view, 9> kLeftBehind{
    "postmaster.",     "backup_label", "backup_manifest",  "tablespace_map",      "standby.signal",
    "recovery.signal", "pgsql_tmp",    "current_logfiles", "pgherd.settings.json"};

Status carry(const Identity& identity, const fs::directory_entry& entry, const fs::path& target, int major) {
    if (entry.is_symlink()) {
        fs::copy_symlink(entry, target);
    } else if (entry.is_directory()) {
        fs::create_directory(target, entry);
    } else if (entry.is_regular_file() && target.extension() == ".conf") {
        PGHERD_TRY(const std::string text, read_file(entry.path()));
        return write_file(identity, target, conf_for_version(text, major),
                          static_cast<mode_t>(entry.status().permissions()), Sync::later);
    } else if (entry.is_regular_file()) {
        // The kernel lets only its owner link a file, and a certificate may be root's.
        std::error_code not_linked;
        fs::create_hard_link(entry, target, not_linked);
        if (not_linked) fs::copy_file(entry, target);
    }
    return {};
}

}  // namespace

void remove_scratch_files(const std::string& upgraded) {
    for (const char* name : {"postgresql.conf", "postgresql.auto.conf", "pg_hba.conf", "pg_ident.conf",
                             "postmaster.opts", "pg_upgrade_output.d"})
        fs::remove_all(fs::path(upgraded) / name);
}

Status carry_own_files(const Identity& identity, const std::string& former, const std::string& upgraded,
                       int major) {
    for (const auto& entry : fs::directory_iterator(former)) {
        const std::string name = entry.path().filename();
        const fs::path target = fs::path(upgraded) / name;
        const auto begins_name = [&](std::string_view begin) { return name.starts_with(begin); };
        if (std::ranges::any_of(kLeftBehind, begins_name) || name == "lost+found" || fs::exists(target))
            continue;
        PGHERD_CHECK(carry(identity, entry, target, major));
        if (entry.is_symlink() || !entry.is_directory()) continue;
        for (const auto& inner : fs::recursive_directory_iterator(entry))
            PGHERD_CHECK(carry(identity, inner, target / inner.path().lexically_relative(entry), major));
    }
    return {};
}

}  // namespace pgherd::postgres::upgrade
