// The golden list of mistakes: testdata/mistakes.txt.
#include <gtest/gtest.h>

#include "cluster/spec/cluster_document.h"
#include "lib/base/testing/case_file.h"

namespace pgherd {
namespace {

TEST(ClusterDocumentMistakes, EachGetsOneClearMessage) {
    testing::check_cases(PGHERD_TESTDATA "/mistakes.txt", [](const testing::Case& test) {
        const auto document = read_cluster_document(test.given.at(0), "shop.yml");
        return document ? "no mistake" : document.error().message;
    });
}

}  // namespace
}  // namespace pgherd
