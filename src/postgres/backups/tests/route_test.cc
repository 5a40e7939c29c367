#include "postgres/backups/route.h"

#include "example.h"
#include "postgres/backups/itinerary.h"
#include "postgres/backups/window.h"

namespace pgherd::care {
namespace {

using example::at;
using example::changed;
using example::in_segment;

Result<std::vector<Route>> routes(std::string_view target, const std::vector<Repository>& repositories,
                                  const std::optional<WalPosition>& present = {}) {
    return routes_to(parse_target(target, at("12:00")).value(), repositories, present, at("12:00"));
}

std::string described(const std::vector<Route>& found) {
    std::vector<std::string> words;
    words.reserve(found.size());
    for (const Route& route : found)
        words.push_back(fmt::format("{}@{}{}{}", route.backup.label.substr(9, 4), route.timeline.value,
                                    route.enough ? "+" : "", route.gap ? " up to " + route.gap->name() : ""));
    return join(words, " ");
}

TEST(Target, IsReadAsTheTableSays) {
    example::for_each_case("targets.txt", [](const std::vector<std::string>& fields) {
        constexpr std::array kKinds{"latest", "time", "lsn", "transaction", "name", "backup"};
        const auto target = parse_target(fields.at(0), at("12:00"));
        const std::string expected = example::word(fields.at(1));
        if (!target) {
            EXPECT_TRUE(target.error().message.contains(expected)) << target.error().message;
            return;
        }
        const std::string timeline =
            target->timeline.known() ? fmt::format("on {}", target->timeline.value) : "";
        EXPECT_EQ(trim(fmt::format("{} {} {}{}", kKinds.at(static_cast<std::size_t>(target->kind)),
                                   target->text, target->zone, timeline)),
                  expected);
    });
}

TEST(Route, LeadsWhereTheTableSays) {
    example::for_each_case("restore.txt", [](const std::vector<std::string>& fields) {
        const auto found = routes(fields.at(1), {changed(fields.at(0))});
        const std::string expected = example::word(fields.at(2));
        if (found)
            EXPECT_EQ(described(*found), expected);
        else
            EXPECT_TRUE(found.error().message.contains(expected)) << found.error().message;
    });
}

TEST(Route, ToLatestMustReachThePresentOfARunningCluster) {
    EXPECT_TRUE(routes("latest", {changed("")}, WalPosition{{4}, in_segment(9, 0)}));
    EXPECT_FALSE(routes("latest", {changed("")}, WalPosition{{4}, in_segment(9)}));
    EXPECT_FALSE(routes("latest", {changed("no timeline 4")}, WalPosition{{4}, in_segment(8)}));
}

TEST(Route, TakesEachSegmentFromWhicheverRepositoryHasIt) {
    const std::vector both{changed("no 4/8, no seal, bad 4/7"), changed("no 4/6, spoilt 3", 2)};
    const auto found = routes("latest", both).value();
    EXPECT_EQ(described(found), "1130@4+ 1000@4+ 1000@4+ 0900@4+ 0900@4+");
    std::vector<std::string> places;
    for (const auto& [file, sources] : wal_sources(found[1], both)) {
        places.push_back(fmt::format("{}/{}:", file.timeline.value, file.low));
        for (const WalSource& source : sources) places.back() += std::to_string(source.repository);
    }
    EXPECT_EQ(join(places, " "), "2/5:12 4/6:1 4/7:21 4/8:2");
}

TEST(Route, LeavesOutARepositoryWithAnotherHistory) {
    Repository copy = changed("", 2);
    copy.histories[{4}] = "1\t0/3000000\tno recovery target specified\n";
    copy.seal.reset();
    EXPECT_FALSE(routes("latest", {changed("no 4/8"), copy}));
    copy.histories[{4}] = example::kFailover;  // only truncated
    EXPECT_TRUE(routes("latest", {changed("no 4/8"), copy}));
}

// The routes that are tried if the first one fails for this reason.
std::string after_a(Setback setback, std::string_view target) {
    Itinerary itinerary(routes(target, {changed(""), changed("spoilt 0, spoilt 3", 2)}).value());
    itinerary.failed(itinerary.next().value_or(Route{}), setback);
    std::vector<Route> rest;
    while (auto route = itinerary.next()) rest.push_back(std::move(*route));
    return described(rest);
}

TEST(Itinerary, SkipsTheRoutesThatMustFailForTheSameReason) {
    using Cause = Setback::Cause;
    EXPECT_EQ(after_a({Cause::backup}, "latest"), "1000@4+ 1000@4+ 0900@4+");
    EXPECT_EQ(after_a({Cause::repository}, "latest"), "1000@4+");
    EXPECT_EQ(after_a({Cause::wal, {}, {{4}, 0, 8}}, "latest"), "");
    EXPECT_EQ(after_a({Cause::absent}, "2026-12-17T11:55:00Z"), "");
    EXPECT_EQ(after_a({Cause::too_young}, "2026-12-17T11:55:00Z"), "1000@4 1000@4 0900@4");
    EXPECT_EQ(after_a({Cause::wal, {}, {{4}, 0, 8}}, "750@4"), "1000@4 1000@4 0900@4");
    EXPECT_EQ(after_a({Cause::hopeless}, "750@4"), "");
}

TEST(Itinerary, GivesUpAfterTwoFailuresWithoutAKnownCause) {
    Itinerary itinerary(routes("latest", {changed("")}).value());
    int attempts = 0;
    for (; const auto route = itinerary.next(); ++attempts)
        itinerary.failed(*route, {Setback::Cause::unknown, {ErrorCode::failed, "no such library"}});
    EXPECT_EQ(attempts, 2);
    EXPECT_EQ(itinerary.why().message, "no such library");
}

TEST(Route, RefusesARecoveryThatEndedBehindAGapOrBeforeTheSeal) {
    const Route broken = routes("2026-12-17T11:10:00Z", {changed("no 4/6")}).value().at(0);
    EXPECT_TRUE(check_end(broken, in_segment(5), true));
    EXPECT_FALSE(check_end(broken, in_segment(6), true));
    const Route latest = routes("latest", {changed("")}).value().at(0);
    EXPECT_TRUE(check_end(latest, in_segment(9, 0), false));
    EXPECT_FALSE(check_end(latest, in_segment(8, 0), false));
}

TEST(Window, IsWhatTheTableSays) {
    example::for_each_case("window.txt", [](const std::vector<std::string>& fields) {
        const auto window = window_of(changed(fields.at(0)));
        const auto clock = [](WallTime time) { return to_iso(time).substr(11, 8); };
        EXPECT_EQ(window ? example::word(fmt::format("{} {} {}", clock(window->begins), clock(window->ends),
                                                     window->gap ? window->gap->name() : ""))
                         : window.error().message,
                  example::word(fields.at(1)));
    });
}

}  // namespace
}  // namespace pgherd::care
