#include "platform/charm/offers.h"

#include <gtest/gtest.h>

namespace pgherd::charm {
namespace {

TEST(Offers, NameThePoolersExporterOnlyWhileItRuns) {
    for (const bool enabled : {false, true}) {
        Facts facts{.unit = "pg/0", .leader = true, .config = {{"pooler_enable", enabled}}};
        facts.relations.push_back({.endpoint = "metrics-endpoint"});
        Changes changes;
        make_offers(facts, changes);
        EXPECT_EQ(changes.bags.front().values.at("scrape_jobs").contains("*:9127"), enabled);
    }
}

}  // namespace
}  // namespace pgherd::charm
