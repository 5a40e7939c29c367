// The cases of testdata/disk.txt: what is read from the volumes, and what follows.
#include "steward/policy/disk.h"

#include <sstream>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "lib/base/testing/case_file.h"
#include "lib/base/text.h"

namespace pgherd::care {
namespace {

using namespace std::chrono_literals;

struct Situation {
    std::vector<Volume> volumes;
    std::vector<Reading> readings;
    std::optional<ReserveFacts> reserve;
};

std::int64_t bytes_in(std::istringstream& words) {
    std::string text;
    words >> text;
    return parse_bytes(text).value();
}
Duration time_in(std::istringstream& words) {
    std::string text;
    words >> text;
    return parse_duration(text).value();
}

void take_reserve(Situation& situation, std::istringstream& words) {
    ReserveFacts& facts = situation.reserve.emplace();
    for (std::string what; words >> what;) {
        if (what == "wished")
            facts.wished = bytes_in(words);
        else if (what == "held")
            facts.held = bytes_in(words);
        else if (what == "free")
            facts.free = bytes_in(words);
        else if (what == "full-for")
            facts.full_for = time_in(words);
        else if (what == "another-leads")
            facts.another_leads = true;
        else if (what == "primary")
            facts.server = LocalServer::primary;
        else if (what == "just-recovered")
            facts.just_recovered = true;
        else if (what == "down")
            facts.server = LocalServer::down;
        else if (what == "others-run")
            facts.others_run = true;
        else
            ADD_FAILURE() << "unknown word: " << what;
    }
}

void take(Situation& situation, const std::string& line) {
    std::istringstream words(line);
    std::string what;
    words >> what;
    if (what == "volume") {
        Volume& volume = situation.volumes.emplace_back();
        volume.size = bytes_in(words);
        volume.free = bytes_in(words);
        for (std::string held; words >> held;) volume.holds.push_back(held);
    } else if (what == "inodes") {
        words >> situation.volumes.back().inodes >> situation.volumes.back().free_inodes;
    } else if (what == "fault") {
        std::getline(words >> std::ws, situation.volumes.back().fault);
    } else if (what == "read") {
        const Duration at = time_in(words);
        add_reading(situation.readings, {Instant(at), bytes_in(words)});
    } else if (what == "reserve") {
        take_reserve(situation, words);
    } else {
        ADD_FAILURE() << "unknown line: " << line;
    }
}

std::string_view to_text(ReserveOrder order) {
    if (order == ReserveOrder::hold_a_part) return "hold a part";
    return order == ReserveOrder::keep ? "keep" : order == ReserveOrder::make ? "make" : "give back";
}

std::string answer(Situation situation) {
    std::string text;
    if (!situation.volumes.empty()) situation.volumes.front().full_in = full_in(situation.readings);
    for (const Volume& volume : situation.volumes)
        text += describe(volume) + (refuses_writes(volume) ? " (refuses writes)" : "") +
                (runs_low(volume) ? " (low)\n" : "\n");
    if (!situation.volumes.empty())
        text += fmt::format("look again in {}\n", pgherd::to_text(next_look(situation.volumes)));
    if (situation.reserve) {
        const ReserveDecision decision = decide_reserve(*situation.reserve);
        text += fmt::format("{}: {}\n", decision.rule, to_text(decision.order));
        if (decision.order == ReserveOrder::hold_a_part) text += fmt::format("{} MB\n", decision.size >> 20);
    }
    return text;
}

TEST(Disk, IsLookedAfterAsTheCasesSay) {
    testing::check_cases(PGHERD_TESTDATA "/disk.txt", [](const testing::Case& test) {
        Situation situation;
        for (const std::string& line : split(trim(test.given.at(0)), '\n')) take(situation, line);
        return answer(situation);
    });
}

TEST(Disk, KeepsFewReadingsThatReachFarBack) {
    std::vector<Reading> readings;
    for (Duration time{}; time < 10h; time += 1s) add_reading(readings, {Instant(time), 0});
    EXPECT_LE(readings.size(), 16u);
    EXPECT_GT(readings.back().at - readings.front().at, 20min);
}

// A reserve that was given back must not be made at the next look, and given back again.
TEST(Disk, DoesNotMakeAReserveThatItWouldGiveBack) {
    for (std::int64_t wished = 1 << 20; wished < std::int64_t{1} << 34; wished *= 3) {
        for (std::int64_t free = 0; free < 4 * wished; free += wished / 5) {
            ReserveFacts facts{.wished = wished, .held = 0, .free = free};
            if (decide_reserve(facts).order != ReserveOrder::make) continue;
            facts.held = wished;
            facts.free -= wished;
            EXPECT_EQ(decide_reserve(facts).order, ReserveOrder::keep) << wished << " of " << free;
        }
    }
}

}  // namespace
}  // namespace pgherd::care
