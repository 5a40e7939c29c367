// Which changes of files are told.
#include "lib/eventloop/watched_files.h"

#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>

#include "temp_dir.h"

namespace pgherd {
namespace {

using namespace std::chrono_literals;
namespace fs = std::filesystem;

TEST(WatchedFiles, TellsOnceWhenAMountedSecretIsReplacedAndNothingOfOtherFiles) {
    const TempDir dir;
    const fs::path root = dir.path();
    const auto write = [](const fs::path& file, const char* text) { std::ofstream(file) << text; };
    for (const char* version : {"1", "2"}) {
        fs::create_directory(root / version);
        write(root / version / "password", version);
        write(root / version / "user", version);
    }
    fs::create_symlink("1", root / "data");
    fs::create_symlink("data/password", root / "password");
    fs::create_symlink("data/user", root / "user");

    EventLoop loop;
    int told = 0;
    WatchedFiles files(loop, [&] { ++told; });
    files.watch({root / "password", "", root / "user"});
    write(root / "other", "x");
    EXPECT_FALSE(loop.run_until([&] { return told > 0; }, 300ms));
    fs::create_symlink("2", root / "new");
    fs::rename(root / "new", root / "data");
    EXPECT_TRUE(loop.run_until([&] { return told > 0; }, 5s));
    EXPECT_FALSE(loop.run_until([&] { return told > 1; }, 300ms));
}

TEST(WatchedFiles, TellsWhenTheTargetOfALinkIsReplaced) {
    const TempDir dir;
    const fs::path root = dir.path();
    fs::create_directory(root / "elsewhere");
    fs::create_directory(root / "here");
    std::ofstream(root / "elsewhere" / "file") << "1";
    fs::create_symlink(root / "elsewhere" / "file", root / "here" / "file");

    EventLoop loop;
    int told = 0;
    WatchedFiles files(loop, [&] { ++told; });
    files.watch({root / "here" / "file"});
    std::ofstream(root / "elsewhere" / "new") << "22";
    fs::rename(root / "elsewhere" / "new", root / "elsewhere" / "file");
    EXPECT_TRUE(loop.run_until([&] { return told > 0; }, 5s));
}

}  // namespace
}  // namespace pgherd
