#include "postgres/backups/ownership.h"

#include "example.h"

namespace pgherd::care {
namespace {

using example::at;
using Kind = Verdict::Kind;

// The repository's owner has last written at 11:50, on timeline 4.
class Ownership : public testing::Test {
  public:
    Kind verdict(OwnersHome home = OwnersHome::unknown, const char* now = "12:00") const {
        return judge_ownership(repository, cluster, home, at(now)).kind;
    }
    void promote(const std::string& comments = "") {
        cluster.history += "4\t0/9000000\tno recovery target specified\n" + comments;
        cluster.timeline = {5};
    }
    void make_from_backups(const char* time) { promote(restored_comment({at(time), {5}}, 0)); }

    Repository repository = example::after_a_restore();
    Claimant cluster{.system_id = 7,
                     .major = 15,
                     .timeline = {4},
                     .history = repository.histories[{4}].value_or(""),
                     .home = "here",
                     .running_since = at("11:51")};
};

TEST_F(Ownership, StaysWithAClusterThroughItsFailovers) {
    EXPECT_EQ(verdict(), Kind::own);
    promote();
    EXPECT_EQ(verdict(), Kind::own);
    repository.seal.reset();
    EXPECT_EQ(verdict(), Kind::own);
}

TEST_F(Ownership, PassesBetweenTwoSitesWithTheTerm) {
    Seal seal = repository.seal.value_or(Seal{});
    seal.link = "link";
    seal.term = 3;
    repository.seal = read_seal(write_seal(seal)).value();
    cluster.home = "the other site";
    promote();
    EXPECT_NE(verdict(OwnersHome::there), Kind::own);
    cluster.link = "link";
    cluster.term = 4;
    EXPECT_EQ(verdict(OwnersHome::there), Kind::own);
    cluster.term = 2;
    EXPECT_EQ(verdict(OwnersHome::gone), Kind::foreign);
}

TEST_F(Ownership, NeverPassesToAnotherSystem) {
    cluster.system_id = 8;
    EXPECT_EQ(verdict(OwnersHome::gone), Kind::foreign);
}

TEST_F(Ownership, PassesToAClusterFromItsBackupsWhenTheOwnerIsGoneOrStaysSilent) {
    make_from_backups("11:51");
    EXPECT_EQ(verdict(OwnersHome::unknown, "11:51:59"), Kind::wait);
    EXPECT_EQ(verdict(OwnersHome::unknown, "11:52"), Kind::own);
    EXPECT_EQ(verdict(OwnersHome::gone, "11:51"), Kind::own);
    EXPECT_EQ(verdict(OwnersHome::there), Kind::foreign);
}

TEST_F(Ownership, PassesToAClusterAtAnotherHomeOnlyWhenAnAdministratorClaimsIt) {
    repository.name = "s3";
    cluster.home = "staging";
    make_from_backups("11:51");
    EXPECT_EQ(verdict(), Kind::unclaimed);
    EXPECT_EQ(verdict(OwnersHome::gone), Kind::own);
    cluster.claims = "s3";
    EXPECT_EQ(verdict(), Kind::own);
    EXPECT_EQ(verdict(OwnersHome::unknown, "11:51"), Kind::wait);
    EXPECT_EQ(verdict(OwnersHome::there), Kind::foreign);
}

TEST_F(Ownership, DoesNotPassUnaskedToAClusterThatWasMadeFromAStalerRepository) {
    cluster.history +=
        "4\t0/7000000\tno recovery target specified\n" + restored_comment({at("11:51"), {5}}, 0) +
        takeover_comment({.time = at("11:51"),
                          .former = {4},
                          .former_end = Checkmark{at("11:20"), {{4}, example::in_segment(6)}}});
    cluster.timeline = {5};
    EXPECT_EQ(verdict(OwnersHome::gone), Kind::unclaimed);
}

TEST_F(Ownership, SurvivesATruncatedHistory) {
    repository.histories[{4}] = example::kFailover;
    EXPECT_EQ(verdict(), Kind::own);
}

TEST_F(Ownership, NeverPassesToACopyThatTheOwnerHasOutlived) {
    make_from_backups("11:49");
    EXPECT_EQ(verdict(OwnersHome::gone), Kind::foreign);
    repository.seal.reset();
    repository.last_archived = at("11:50");
    EXPECT_EQ(verdict(), Kind::foreign);
}

TEST_F(Ownership, PassesToMovedFilesOnlyIfTheyHaveAllThatTheOwnerWrote) {
    cluster.home = "elsewhere";
    EXPECT_EQ(verdict(), Kind::own);
    cluster.running_since = at("11:49");
    EXPECT_EQ(verdict(), Kind::foreign);
    cluster.running_since = at("11:51");
    cluster.history += "4\t0/7000000\tno recovery target specified\n";
    cluster.timeline = {5};
    EXPECT_EQ(verdict(), Kind::foreign);
}

TEST_F(Ownership, EndsWhereTheRepositoryHasOtherWalUnderTheSameNames) {
    cluster.history = example::kFailover;
    EXPECT_EQ(verdict(), Kind::foreign);
    cluster.timeline = {2};
    EXPECT_EQ(verdict(), Kind::foreign);
}

// The cluster was upgraded at 11:51.
class OwnershipAfterUpgrade : public Ownership {
  public:
    OwnershipAfterUpgrade() {
        cluster = {
            .system_id = 8,
            .major = 18,
            .timeline = {1},
            .home = "here",
            .predecessors = {{.system_id = 7, .major = 15, .ended = at("11:51"), .as_owner = Founding{}}}};
    }
    Predecessor& before() { return cluster.predecessors.front(); }
};

TEST_F(OwnershipAfterUpgrade, StaysWithTheOwnerAlsoInAnotherPlace) {
    EXPECT_EQ(verdict(), Kind::outdated);
    cluster.home = "elsewhere";
    EXPECT_EQ(verdict(OwnersHome::gone), Kind::outdated);
}

TEST_F(OwnershipAfterUpgrade, NeverPassesToACopyOfTheFiles) {
    before().ended = at("11:40");
    EXPECT_EQ(verdict(), Kind::foreign);
    before().ended = at("11:51");
    cluster.home = "elsewhere";
    EXPECT_EQ(verdict(OwnersHome::there), Kind::foreign);
    EXPECT_EQ(verdict(OwnersHome::unknown, "23:00"), Kind::unproven);
}

TEST_F(OwnershipAfterUpgrade, NeverPassesToACopyFromTheBackups) {
    before().as_owner = Founding{at("11:00"), {5}};
    EXPECT_EQ(verdict(), Kind::foreign);
    before().as_owner.reset();
    EXPECT_EQ(verdict(OwnersHome::unknown, "23:00"), Kind::unproven);
}

TEST_F(OwnershipAfterUpgrade, NeedsNoProofWhereTheClusterHasTheOwnersVeryDirectory) {
    before().as_owner.reset();
    EXPECT_EQ(verdict(OwnersHome::gone), Kind::outdated);
}

TEST_F(OwnershipAfterUpgrade, NeverPassesToAnotherSystem) {
    before().system_id = 6;
    EXPECT_EQ(verdict(OwnersHome::gone), Kind::foreign);
}

}  // namespace
}  // namespace pgherd::care
