#include "postgres/backups/findings.h"

#include "example.h"
#include "postgres/backups/diagnosis.h"

namespace pgherd::care {
namespace {

using example::changed;

TEST(Finding, IsReadAsItWasWrittenAndCountsAlsoIfItIsGarbage) {
    const Damage finding{"why", "member-2", "12-34", {"base/5/16384"}};
    EXPECT_EQ(read_finding(write_finding(finding)), finding);
    EXPECT_FALSE(read_finding("garbage").why.empty());
}

TEST(Finding, MarksItsSubjectAndTheBackupsThatBuildOnIt) {
    Repository repository = changed("");
    repository.backups[2].references = {"20261217-100000F"};
    std::set<std::string> folders;
    ASSERT_TRUE(add_archived(repository,
                             R"({"pgherd-damaged-20261217-100000F":{"type":"file"},)"
                             R"("pgherd-damaged-000000020000000000000006":{"type":"file"},)"
                             R"("pgherd-damaged-20261216-100000F":{"type":"file"},)"
                             R"("pgherd-damaged-20261218-100000F":{"type":"file"},)"
                             R"("000000040000000000000007-ab.zst":{"type":"file","size":0}})",
                             folders));
    apply_findings(repository);
    EXPECT_FALSE(repository.backups[1].good());
    EXPECT_EQ(repository.backups[2].suspicion, "it depends on 20261217-100000F, which is damaged");
    EXPECT_TRUE(repository.backups[3].good());
    EXPECT_EQ(repository.damaged_wal, (std::set<WalFile>{{{2}, 0, 6}, {{4}, 0, 7}}));
    EXPECT_EQ(expired_findings(repository), std::vector<std::string>{"20261216-100000F"});
}

TEST(Finding, IsTakenFromTheLogOfAVerificationUnlessItIsKnownOrHasExpired) {
    const auto findings = findings_in(
        "P01   INFO: invalid checksum '15-1/0000000200000000/000000020000000000000006-ab.zst'\n"
        "P01   WARN: file missing '15-1/0000000100000000/000000010000000000000001-ab.zst'\n"
        "P01   INFO: file missing '20261217-090000F/bundle/1'\n"
        "P01   INFO: invalid size '20261217-100000F/bundle/1'\n"
        "P01   INFO: invalid result 20261217-103000F/bundle/1: [29] raised from local-1: zst error: [-20]\n"
        "P01   INFO: invalid result 20261217-113000F/bundle/1: [49] unable to connect to 's3:443'\n"
        "P01   INFO: file missing '20261210-090000F/bundle/1'\n",
        changed("suspect 1"));
    std::vector<std::string> subjects;
    subjects.reserve(findings.size());
    for (const auto& [subject, finding] : findings) subjects.push_back(subject);
    EXPECT_EQ(join(subjects, " "), "000000020000000000000006 20261217-090000F 20261217-103000F");
}

TEST(WalRepair, NeedsAnotherRepositoryForWhatIsMissing) {
    const std::vector all{changed("no 2/5, no 2/6, bad 2/7, bad 4/8"), changed("no 2/6, bad 2/7", 2)};
    std::vector<std::string> words;
    for (const WalRepair& repair : wal_repairs(all[0], all))
        words.push_back(fmt::format("{} from {}", repair.file.low, repair.sources.size()));
    EXPECT_EQ(join(words, ", "), "8 from 1, 7 from 0, 5 from 1");
}

TEST(Trouble, NamesTheRepositoryAndTheCause) {
    const std::vector<Repository> all{{.number = 1, .name = "nfs"}, {.number = 2, .name = "s3"}};
    EXPECT_EQ(
        describe_trouble(all[1], "archive-push failed: repo1: [FileOpenError] [30] Read-only file system"),
        R"(repository "s3" is read-only: [FileOpenError] [30] Read-only file system)");
    EXPECT_TRUE(describe_refusal(all, "error(s): repo2: [FileWriteError] [28] No space left on device")
                    .starts_with(R"(repository "s3" is full)"));
    EXPECT_EQ(fault_in("[HostConnectError] unable to connect to 's3:443': [111] Connection refused"),
              Fault::unreachable);
}

TEST(Diagnosis, KeepsOnlyTheCodeAndTheMessageOfAnS3Error) {
    EXPECT_EQ(describe_trouble({.name = "s3"},
                               "HTTP request failed with 403 (Forbidden): *** Path/Query ***: GET /b *** "
                               "Request Headers ***: host: h "
                               "*** Response Content ***: <Error><Code>InvalidAccessKeyId</Code><Message>No "
                               "such key.</Message></Error>"),
              "repository \"s3\" rejects the credentials: HTTP request failed with 403 (Forbidden): "
              "InvalidAccessKeyId: No such key.");
}

}  // namespace
}  // namespace pgherd::care
