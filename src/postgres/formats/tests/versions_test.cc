// Checks each format against files recorded from every supported major version by testdata/capture.sh.
#include <sstream>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "lib/base/files.h"
#include "postgres/formats/rewind_relay.h"
#include "postgres/formats/slot_file.h"
#include "postgres/formats/wal_confinement.h"
#include "postgres/formats/wal_format.h"
#include "postgres/formats/wal_reader.h"

namespace pgherd::postgres {
namespace {

constexpr std::size_t kFixtureSegmentSize = 1 << 20;

class Versions : public ::testing::TestWithParam<int> {
  protected:
    static std::string fixture(std::string_view name) {
        return read_file(fmt::format("{}/{}/{}", PGHERD_TESTDATA, GetParam(), name)).value();
    }
    // The fixture omits the zeros after the last record.
    static std::string segment() {
        std::string wal = fixture("wal");
        wal.resize(kFixtureSegmentSize);
        return wal;
    }
};

struct WalSummary {
    int records = 0;
    int commits = 0;
    std::uint64_t bytes = 0;
    bool operator==(const WalSummary&) const = default;
};

WalSummary summarize(std::span<const char> segment) {
    const auto begin = number_at<std::uint64_t>(segment, wal_page::kAddress);
    WalReader reader([&](Lsn page) { return segment.subspan(page.value - begin, WalReader::kPageSize); },
                     segment.size(), Lsn{begin});
    WalSummary summary;
    while (const auto record = reader.next()) {
        ++summary.records;
        if (record->commits) ++summary.commits;
    }
    summary.bytes = reader.end().value - begin;
    return summary;
}

// A simple-query message of the frontend protocol.
std::string query_message(const std::string& text) {
    const std::size_t length = text.size() + 5;
    return std::string{'Q', 0, 0, static_cast<char>(length >> 8), static_cast<char>(length)} + text + '\0';
}

TEST_P(Versions, SlotFileHasThePositionsThatTheServerReports) {
    std::string restart, confirmed;
    std::istringstream(fixture("slot.txt")) >> restart >> confirmed;
    const SlotFile file = parse_slot_file(fixture("slot")).value();
    EXPECT_EQ(file.restart, parse_lsn(restart).value());
    EXPECT_EQ(file.confirmed, parse_lsn(confirmed).value());
    EXPECT_FALSE(file.invalidated);
    EXPECT_EQ(file.unsynced, fixture("slot"));
}

TEST_P(Versions, InvalidatedSlotIsRecognized) {
    EXPECT_TRUE(parse_slot_file(fixture("slot-invalidated")).value().invalidated);
}

TEST_P(Versions, DamagedSlotFileIsRejected) {
    std::string bytes = fixture("slot");
    EXPECT_FALSE(parse_slot_file(bytes.substr(1)));
    bytes[100] ^= 1;
    EXPECT_FALSE(parse_slot_file(bytes));
}

TEST_P(Versions, WalReaderFindsTheRecordsThatWaldumpFinds) {
    const WalSummary expected{
        .records = std::stoi(fixture("wal.txt")), .commits = 1, .bytes = fixture("wal").size()};
    EXPECT_EQ(summarize(segment()), expected);
}

TEST_P(Versions, APageThatAbortsARecordIsToldFromAnOrdinaryOne) {
    EXPECT_TRUE(aborts_record(fixture("wal-aborting")));
    EXPECT_FALSE(aborts_record(fixture("wal")));
}

TEST_P(Versions, ConfinementEmptiesTheTablespacePathAndKeepsChecksumsValid) {
    std::string wal = segment();
    const std::size_t path = wal.find("/tmp/fixture.");
    ASSERT_NE(path, std::string::npos);
    ASSERT_TRUE(confine_wal(wal, ""));
    EXPECT_EQ(wal[path], '\0');
    EXPECT_EQ(summarize(wal), summarize(segment()));
}

TEST_P(Versions, RelayFiltersTheFileListingOfPgRewind) {
    const std::string listing = fixture("listing.txt");
    const UnwantedWal unwanted{.common = {"000000010000000000000001"}, .last = "000000020000000000000003"};
    const std::string filtered = filter_file_listing(query_message(listing), unwanted);
    const std::string query = filtered.substr(5, filtered.size() - 6);
    EXPECT_EQ(filtered, query_message(query));
    EXPECT_TRUE(query.starts_with("SELECT * FROM (" + listing.substr(0, listing.find(';')) + ") listed"));
    EXPECT_TRUE(query.contains(unwanted.common[0]));
    EXPECT_TRUE(query.contains(unwanted.last));
}

INSTANTIATE_TEST_SUITE_P(Postgres, Versions, ::testing::Range(14, 20), ::testing::PrintToStringParamName());

class VersionsWithSlotSync : public Versions {};

TEST_P(VersionsWithSlotSync, ClearingTheSyncedFlagRestoresTheOriginalSlot) {
    ASSERT_NE(fixture("slot-synced"), fixture("slot"));
    EXPECT_EQ(parse_slot_file(fixture("slot-synced")).value().unsynced, fixture("slot"));
}

INSTANTIATE_TEST_SUITE_P(Postgres, VersionsWithSlotSync, ::testing::Range(17, 20),
                         ::testing::PrintToStringParamName());

TEST(RewindRelay, PassesOtherMessagesUnchanged) {
    const std::string message = query_message("SHOW full_page_writes");
    EXPECT_EQ(filter_file_listing(message, {}), message);
}

}  // namespace
}  // namespace pgherd::postgres
