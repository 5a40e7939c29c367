#include "postgres/backups/diagnosis.h"

#include <gtest/gtest.h>

namespace pgherd::care {
namespace {

TEST(PgBackRestError, HasItsCauseButNoLaterLinesOfTheLog) {
    EXPECT_EQ(
        error_in("2027-01-05 19:55:06.701 P00   WARN: unable to check pg2: [AccessError] access denied\n"
                 "2027-01-05 19:55:06.703 P00  ERROR: [056]: unable to find standby cluster\n"
                 "2027-01-05 19:55:06.704 P00 DETAIL: statistics: {\"tls.client\":{\"total\":2}}\n"
                 "2027-01-05 19:55:06.704 P00   INFO: backup command end: aborted with exception [056]\n"),
        "[056]: unable to find standby cluster (unable to check pg2: [AccessError] access denied)");
}

}  // namespace
}  // namespace pgherd::care
