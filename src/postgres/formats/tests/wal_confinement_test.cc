#include "postgres/formats/wal_confinement.h"

#include <cstdint>
#include <cstring>
#include <vector>

#include <boost/crc.hpp>
#include <gtest/gtest.h>

namespace pgherd::postgres {
namespace {

constexpr std::size_t kPage = 1024, kSegment = 2 * kPage;

template <class Number>
std::string bytes_of(Number number) {
    return {reinterpret_cast<const char*>(&number), sizeof number};
}

std::string record(char manager, char info, const std::string& data) {
    const std::string body = (data.size() > 255 ? "\xFE" + bytes_of(std::uint32_t(data.size()))
                                                : "\xFF" + bytes_of(std::uint8_t(data.size()))) +
                             data;
    const std::string header = bytes_of(std::uint32_t(24 + body.size())) + std::string(12, 'x') + info +
                               manager + std::string(2, '\0');
    boost::crc_optimal<32, 0x1EDC6F41, 0xFFFFFFFF, 0xFFFFFFFF, true, true> crc;
    crc.process_bytes(body.data(), body.size());
    crc.process_bytes(header.data(), header.size());
    return header + bytes_of(std::uint32_t(crc.checksum())) + body;
}

std::string create_tablespace(const std::string& path) {
    return record(5, 0, bytes_of(std::uint32_t(16384)) + path + '\0');
}

std::string emptied(const std::string& path) {
    return '\0' + path.substr(1);
}

// Three segments with these records, laid out in pages as PostgreSQL does.
std::string wal_of(const std::vector<std::string>& records) {
    std::string wal;
    const auto begin_page = [&](std::size_t remaining) {
        const bool first = wal.size() % kSegment == 0;
        wal += "mm" + bytes_of(std::uint16_t((remaining ? 1 : 0) | (first ? 2 : 0))) + "tttt" +
               bytes_of(std::uint64_t(wal.size())) + bytes_of(std::uint32_t(remaining)) + "....";
        if (first) wal += "systemid" + bytes_of(std::uint32_t(kSegment)) + bytes_of(std::uint32_t(kPage));
    };
    for (const std::string& one : records) {
        for (std::size_t at = 0; at < one.size(); ++at) {
            if (wal.size() % kPage == 0) begin_page(at == 0 ? 0 : one.size() - at);
            wal += one[at];
        }
        wal.resize((wal.size() + 7) / 8 * 8);
    }
    while (wal.size() < 3 * kSegment) {
        if (wal.size() % kPage == 0) begin_page(0);
        wal += '\0';
    }
    return wal;
}

std::string confined(std::string wal) {
    std::string head;
    for (std::size_t at = 0; at < wal.size(); at += kSegment)
        head = confine_wal(std::span(wal).subspan(at, kSegment), head).value();
    return wal;
}

TEST(WalConfinement, EmptiesThePathWhereverPagesAndSegmentsCutTheRecord) {
    for (const std::string& path : {std::string("/x"), std::string("/srv/fast"), "/" + std::string(249, 'a'),
                                    "/" + std::string(250, 'a'), "/" + std::string(990, 'a')})
        for (std::size_t before = 0; before < kSegment + 64; before += 8) {
            const std::string other = record(10, 0, std::string(before, '/'));
            ASSERT_EQ(confined(wal_of({other, create_tablespace(path), other})),
                      wal_of({other, create_tablespace(emptied(path)), other}))
                << before << " bytes before a path of " << path.size();
        }
}

TEST(WalConfinement, LeavesOtherRecordsAndThoseThatAreInPlace) {
    const std::string wal = wal_of({record(5, 0x10, "drop"), create_tablespace(""),
                                    create_tablespace(emptied("/srv/fast")), record(4, 0, "oid /path")});
    EXPECT_EQ(confined(wal), wal);
}

TEST(WalConfinement, DoesNotHealADamagedRecord) {
    std::string damaged = create_tablespace("/srv/fast"), expected = create_tablespace(emptied("/srv/fast"));
    damaged[35] = expected[35] = '?';
    EXPECT_EQ(confined(wal_of({damaged})), wal_of({expected}));
}

TEST(WalConfinement, FindsTheRecordAfterOneThatACrashHasCutOff) {
    const auto after_crash = [](const std::string& path) {
        const std::string cut = wal_of({record(10, 0, std::string(3 * kPage, 'a'))});
        return cut.substr(0, kSegment) + wal_of({create_tablespace(path)});
    };
    EXPECT_EQ(confined(after_crash("/srv/fast")), after_crash(emptied("/srv/fast")));
}

TEST(WalConfinement, RefusesWhatItDoesNotUnderstand) {
    std::string unknown = wal_of({create_tablespace("relative")}).substr(0, kSegment), text(kSegment, 'a');
    EXPECT_FALSE(confine_wal(unknown, ""));
    EXPECT_FALSE(confine_wal(text, ""));
}

}  // namespace
}  // namespace pgherd::postgres
