// Scripts stand for PostgreSQL's programs here.
#include "postgres/host/binaries.h"

#include <filesystem>

#include <gtest/gtest.h>

#include "lib/base/files.h"
#include "temp_dir.h"

namespace pgherd::postgres {
namespace {

// The major version of programs that all have this text, or the error from where it gives the reason.
std::string version_of_programs(const std::string& text) {
    const TempDir temporary;
    PostgresConfig config;
    config.bin_dir = temporary.file("it's $here");
    std::filesystem::create_directory(config.bin_dir);
    for (const char* name : {"postgres", "initdb", "pg_controldata", "pg_basebackup", "pg_rewind"})
        EXPECT_TRUE(write_file_atomically(config.bin_dir + "/" + name, text, 0700));
    const auto found = find_binaries(config, std::nullopt);
    if (found) return std::to_string(found->major());
    return found.error().message.substr(found.error().message.find(": ") + 2);
}

TEST(Binaries, TellTheirVersionInEnglishAfterAnyWarning) {
    EXPECT_EQ(version_of_programs(R"sh(#!/bin/sh
echo 'libx.so: no version information available (required by y) for now' >&2
[ "$1 $LC_ALL" = '--version C' ] && echo 'pg_controldata (PostgreSQL) 16.4 (Debian 16.4-1)'
)sh"),
              "16");
}

TEST(Binaries, OfAnUnsupportedVersionAreRefused) {
    EXPECT_EQ(version_of_programs("#!/bin/sh\necho 'pg_controldata (PostgreSQL) 13.1'\n"),
              "PostgreSQL 14 to 19 is supported, but this is 13");
}

TEST(Binaries, ThatCannotRunAreRefusedWithTheCause) {
    EXPECT_EQ(version_of_programs("#!/bin/sh\necho 'libx.so is missing' >&2; exit 127\n"),
              "it does not report its version: libx.so is missing");
    EXPECT_EQ(version_of_programs("#!/bin/sh\n"), "it does not report its version");
    EXPECT_TRUE(version_of_programs("#!/no/such/shell\n").ends_with("No such file or directory"));
}

TEST(Binaries, ThatPrintWithoutEndAreRefused) {
    EXPECT_EQ(version_of_programs("#!/bin/sh\nexec yes\n"), "it does not report its version: y");
}

}  // namespace
}  // namespace pgherd::postgres
