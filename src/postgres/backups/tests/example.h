// Repositories for tests, from a few words each, and the tables in testdata.
#pragma once

#include <fstream>
#include <functional>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "lib/base/text.h"
#include "postgres/backups/catalog.h"

namespace pgherd::care::example {

inline std::string word(std::string_view text) {
    return std::string(trim(text));
}

// "10:30" or "10:30:01", on the day of the examples.
inline WallTime at(std::string_view time) {
    return parse_iso(fmt::format("2026-12-17T{}Z", trim(time))).value();
}

// A position in the segment of this number.
inline Lsn in_segment(std::uint64_t number, std::uint64_t offset = 0x100) {
    return {number * kDefaultSegmentSize + offset};
}

// Calls `check` with the fields of each case.
inline void for_each_case(const char* file,
                          const std::function<void(const std::vector<std::string>&)>& check) {
    std::ifstream lines(std::string(PGHERD_TESTDATA "/") + file);
    int cases = 0;
    for (std::string line; std::getline(lines, line);) {
        if (line.empty() || line[0] == '#') continue;
        SCOPED_TRACE(line);
        check(split(line, '|'));
        ++cases;
    }
    EXPECT_GT(cases, 5) << file;
}

inline void add_wal(Repository& repository, Timeline timeline, std::uint32_t first, std::uint32_t last) {
    for (std::uint32_t number = first; number <= last; ++number)
        repository.segments[{timeline, 0, number}] = number;
    repository.first_archived.try_emplace(timeline, at("11:00"));
}

inline void add_backup(Repository& repository, const char* label, const char* ended, Timeline timeline,
                       std::uint32_t segment) {
    repository.backups.push_back({.label = label,
                                  .began = at(ended),
                                  .ended = at(ended),
                                  .begin = in_segment(segment, 0x28),
                                  .end = {timeline, in_segment(segment)}});
}

inline constexpr const char* kFailover = "1\t0/4000800\tno recovery target specified\n";

// The life that testdata/restore.txt describes.
inline Repository after_a_restore() {
    Repository repository{.own = true, .has_stanza = true, .system_id = 7, .major = 15, .archive = "15-1"};
    add_wal(repository, {1}, 2, 4);
    add_wal(repository, {2}, 4, 9);
    add_wal(repository, {4}, 6, 8);
    add_backup(repository, "20261217-090000F", "09:00", {1}, 2);
    add_backup(repository, "20261217-100000F", "10:00", {2}, 5);
    add_backup(repository, "20261217-103000F", "10:30", {2}, 8);
    add_backup(repository, "20261217-113000F", "11:30", {4}, 7);
    repository.histories[{2}] = kFailover;
    repository.histories[{4}] =
        std::string(kFailover) + "\n2\t0/6000800\tbefore 2026-12-17 10:10:00+00\n\n" +
        restored_comment({}, 800) +
        takeover_comment({.time = at("11:00"),
                          .former = {2},
                          .former_end = Checkmark{at("11:00"), {{2}, in_segment(10, 0x28)}},
                          .first_unused = 900});
    repository.seal = Seal{
        .home = "here", .written = at("11:50"), .complete = Checkmark{at("11:50"), {{4}, in_segment(8)}}};
    return repository;
}

// "no 2/5" removes that segment of timeline 2. "bad 2/5" marks it as damaged. Others: "no seal", "no
// comments", "no history", "no timeline 4", and for the backup with that index "spoilt 3", "suspect 3" and
// "pages 3".
inline void change(Repository& repository, const std::string& how) {
    const auto words = split(how, ' ');
    const auto number = [](const std::string& digits) {
        return static_cast<std::uint32_t>(parse_uint(digits).value());
    };
    if (how == "no seal") {
        repository.seal.reset();
    } else if (how == "no comments") {
        const std::string history = repository.histories[{4}].value_or("");
        repository.histories[{4}] = history.substr(0, history.find('#'));
    } else if (how == "no timeline 4") {
        std::erase_if(repository.segments, [](const auto& entry) { return entry.first.timeline.value == 4; });
    } else if (words[0] == "spoilt") {
        repository.backups.at(number(words[1])).flaw = "its files are missing";
    } else if (words[0] == "suspect") {
        repository.backups.at(number(words[1])).suspicion = "a file is corrupt";
    } else if (words[0] == "pages") {
        repository.backups.at(number(words[1])).damaged = true;
    } else if (how == "no history") {
        repository.histories.erase({4});
    } else if (words[0] == "bad") {
        repository.damaged_wal.insert({{number(words[1].substr(0, 1))}, 0, number(words[1].substr(2))});
    } else if (const auto place = split(words.back(), '/'); place.size() == 2) {
        EXPECT_EQ(repository.segments.erase({{number(place[0])}, 0, number(place[1])}), 1U);
    } else {
        EXPECT_EQ(how, "");
    }
}

inline Repository changed(std::string_view changes, int number = 1) {
    Repository repository = after_a_restore();
    repository.number = number;
    for (BackupSeen& backup : repository.backups) backup.repository = number;
    for (const std::string& how : split(changes, ',')) change(repository, word(how));
    return repository;
}

}  // namespace pgherd::care::example
