// The checksum itself is compared with PostgreSQL's in tests/real/test_checks.py.
#include "steward/checks/page_scan.h"

#include <filesystem>
#include <fstream>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "postgres/formats/data_page.h"

namespace pgherd::steward {
namespace {

class PageScan : public ::testing::Test {
  protected:
    void TearDown() override { std::filesystem::remove_all(files_.data_dir); }

    // One page for each letter: sound, zeros or corrupt.
    void write(const std::string& path, std::string_view pages) const {
        const std::filesystem::path whole = files_.data_dir + "/" + path;
        std::filesystem::create_directories(whole.parent_path());
        std::ofstream file(whole);
        for (const char kind : pages) {
            std::string page(postgres::kDataPageSize, kind == 'c' ? '\xff' : '\0');
            if (kind == 's') page[15] = page[17] = 0x20;
            file << page;
        }
    }
    std::vector<std::string> pass(std::uint64_t budget, int& slices) const {
        std::vector<std::string> found;
        ScanCursor cursor;
        do {
            const ScanSlice slice = scan_pages(files_, cursor, budget).value();
            for (const care::Suspect& one : slice.suspects)
                found.push_back(fmt::format("{} {} {}", one.path, one.block, to_string(one.state)));
            cursor = slice.next;
        } while (++slices < 100 && !cursor.path.empty());
        return found;
    }

    DataFiles files_{::testing::TempDir() + "page-scan-" + std::to_string(::getpid()), 15, false};
};

TEST_F(PageScan, FindsTheSamePagesInSlicesOfAnySize) {
    write("base/1/10", "szzsc");
    write("base/1/10_fsm", "c");
    write("base/1/t3_11", "c");
    write("base/16/20.1", std::string(40, 's') + "c");
    write("base/pgsql_tmp/30", "c");
    write("global/40", "c");
    write("pg_tblspc/9/PG_15_1/1/50", "c");
    write("pg_tblspc/9/PG_14_1/1/60", "c");
    const std::vector<std::string> expected{"base/1/10 1 zeros", "base/1/10 4 corrupt",
                                            "base/16/20.1 40 corrupt", "global/40 0 corrupt",
                                            "pg_tblspc/9/PG_15_1/1/50 0 corrupt"};
    int whole = 0, small = 0;
    EXPECT_EQ(pass(1 << 20, whole), expected);
    EXPECT_EQ(pass(1, small), expected);
    EXPECT_EQ(whole, 1);
    EXPECT_GT(small, 6);
}

TEST_F(PageScan, TellsAMissingFileFromAShortOne) {
    write("base/1/10", "s");
    write("base/1/PG_VERSION", "");
    EXPECT_EQ(read_page(files_, "base/1/10", 0)->state, care::PageState::sound);
    EXPECT_EQ(read_page(files_, "base/1/10", 1)->state, care::PageState::past_end);
    EXPECT_EQ(read_page(files_, "base/2/10", 0)->state, care::PageState::no_file);
    EXPECT_EQ(read_page(files_, "base/1/PG_VERSION", 0)->state, care::PageState::sound);
}

}  // namespace
}  // namespace pgherd::steward
