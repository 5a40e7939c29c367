#include "lib/eventloop/watched_files.h"

#include <filesystem>
#include <set>

#include "lib/base/files.h"

namespace pgherd {
namespace {

namespace fs = std::filesystem;

constexpr Duration kSettle = std::chrono::milliseconds(100);
constexpr int kMostLinks = 8;

// Of the file, and of each file that a link leads to on the way.
void add_directories(fs::path file, std::set<std::string>& directories) {
    for (int links = 0; links < kMostLinks; ++links) {
        const fs::path parent = file.has_parent_path() ? file.parent_path() : ".";
        directories.insert(parent);
        std::error_code no_link;
        const fs::path target = fs::read_symlink(file, no_link);
        if (no_link) return;
        file = parent / target;
    }
}

}  // namespace

bool WatchedFiles::watch(std::vector<std::string> files) {
    std::erase(files, "");
    if (files == files_) return false;
    files_ = std::move(files);
    std::set<std::string> directories;
    for (const std::string& file : files_) add_directories(file, directories);
    directories_.clear();
    for (const std::string& directory : directories)
        directories_.push_back(std::make_unique<FileEvents>(loop_, directory, Watched::entries, [this] {
            if (!settled_)
                settled_ = loop_.clock().call_at(loop_.clock().now() + kSettle, [this] { look(); });
        }));
    stamp_ = file_stamp(files_);
    return true;
}

void WatchedFiles::look() {
    settled_.reset();
    std::string stamp = file_stamp(files_);
    if (stamp == stamp_) return;
    stamp_ = std::move(stamp);
    changed_();
}

}  // namespace pgherd
