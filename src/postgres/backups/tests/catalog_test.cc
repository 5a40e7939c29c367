#include "postgres/backups/catalog.h"

#include "example.h"
#include "postgres/backups/diagnosis.h"
#include "postgres/backups/versions.h"

namespace pgherd::care {
namespace {

// As pgBackRest 2.45 prints it.
constexpr const char* kInfo =
    R"([{"archive":[{"database":{"id":1,"repo-key":1},"id":"15-1","max":"000000010000000000000003","min":"000000010000000000000001"}],)"
    R"("backup":[{"archive":{"start":"0000000A0000000000000002","stop":"0000000A0000000000000002"},"backrest":{"format":5,"version":"2.45"},)"
    R"("database":{"id":1,"repo-key":1},"error":false,"info":{"delta":22992547,"repository":{"delta":2821639,"size":2821639},"size":22992547},)"
    R"("label":"20261217-212827F","lsn":{"start":"0/2000028","stop":"0/2000100"},"prior":null,"reference":null,)"
    R"("timestamp":{"start":1797542907,"stop":1797542910},"type":"full"}],"cipher":"none","db":[{"id":1,"repo-key":1,"system-id":7720387962936968305,)"
    R"("version":"15"}],"name":"c","repo":[{"cipher":"none","key":1,"status":{"code":0,"message":"ok"}}],"status":{"code":0,"message":"ok"}}])";

Repository from_info(std::string_view part = "", std::string_view instead = "") {
    std::string info = kInfo;
    info.replace(info.find(part), part.size(), instead);
    return read_info(info).value().at(0);
}

TEST(Repository, IsReadFromWhatPgBackRestPrints) {
    const Repository repository = from_info();
    ASSERT_EQ(repository.backups.size(), 1U);
    const BackupSeen& backup = repository.backups[0];
    EXPECT_EQ(backup.label, "20261217-212827F");
    EXPECT_EQ(backup.end, (WalPosition{{10}, Lsn{0x2000100}}));
    EXPECT_EQ(to_iso(backup.ended), "2026-12-17T21:28:30+00:00");
    EXPECT_EQ(backup.stored, 2821639);
    EXPECT_TRUE(repository.has_stanza);
    EXPECT_EQ(repository.archive, "15-1");
    EXPECT_EQ(repository.system_id, 7720387962936968305U);
    EXPECT_EQ(repository.segment_size, kDefaultSegmentSize);
}

TEST(Repository, WithAWrongPassphraseIsDiagnosedAndItsRandomBytesAreDropped) {
    Repository repository = from_info(
        R"("code":0,"message":"ok")",
        R"("code":99,"message":"unable to load info file:\nFormatError: key/value found outside of section at line 1: )"
        "\x81\x9aZ\x07\x1f\xf5"
        R"(\f\nHINT: has a stanza-create been performed?")");
    repository.name = "s3";
    EXPECT_EQ(describe_trouble(repository, repository.trouble),
              "repository \"s3\" cannot be decrypted (check `passphrase_file`)");
}

TEST(Repository, KeepsTheBackupsOfAnEarlierVersionApart) {
    const Repository repository =
        from_info(R"("db":[)", R"("db":[{"id":2,"repo-key":1,"system-id":5,"version":"16"},)");
    EXPECT_EQ(repository.system_id, 5U);
    EXPECT_EQ(repository.archive, "16-2");
    EXPECT_TRUE(repository.backups.empty());
    ASSERT_EQ(repository.former.size(), 1U);
    EXPECT_EQ(repository.former[0].archive, "15-1");
    EXPECT_EQ(repository.former[0].backups.size(), 1U);
}

TEST(Repository, LearnsTheSizeOfSegmentsFromABackup) {
    EXPECT_EQ(from_info("0/2000028", "0/8000028").segment_size, 64U << 20U);
}

TEST(Repository, CountsOnlyWholeSegmentsAndHistories) {
    Repository repository;
    std::set<std::string> folders;
    ASSERT_TRUE(add_archived(
        repository,
        R"({".":{"type":"path"},"0000000100000000":{"type":"path"},)"
        R"("0000000100000000/000000010000000000000002-00000000000000ab99.zst":{"type":"file","time":5},)"
        R"("0000000100000000/000000010000000000000003-ab.zst.pgbackrest.tmp":{"type":"file","time":6},)"
        R"("0000000100000000/000000010000000000000004.partial-ab.zst":{"type":"file","time":7},)"
        R"("0000000100000000/000000010000000000000005.00000028.backup":{"type":"file","time":8},)"
        R"("0000000B.history":{"type":"file","time":9},"pgherd-seal.json":{"type":"file","time":9}})",
        folders));
    EXPECT_EQ(repository.segments, (std::map<WalFile, WalChecksum>{{{{1}, 0, 2}, 0xab}}));
    EXPECT_EQ(repository.newest_timeline(), Timeline{11});
    EXPECT_TRUE(repository.has_seal);
    EXPECT_TRUE(folders.contains("0000000100000000"));
}

TEST(Repository, KnowsABackupThatBuildsOnAMissingOne) {
    Repository repository{.backups = {{.label = "a"}, {.label = "b", .references = {"a"}}, {.label = "c"}}};
    compare_with_files(repository, {{"b", std::nullopt}, {"c", std::nullopt}});
    EXPECT_EQ(repository.backups[0].flaw, "its files are missing");
    EXPECT_EQ(repository.backups[1].flaw, "it depends on a, which is missing");
    EXPECT_TRUE(repository.backups[2].good());
}

TEST(Repository, SuspectsABackupThatHasFewerBytesThanWereStored) {
    std::map<std::string, BackupFiles> files;
    ASSERT_TRUE(add_backup_files(
        files, R"({"a/backup.manifest":{"type":"file","size":900},"a/bundle":{"type":"path"},)"
               R"("a/bundle/1":{"type":"file","size":60},"b/bundle/1":{"type":"file","size":5}})"));
    Repository repository{.backups = {{.label = "a", .stored = 100}, {.label = "b", .stored = 5}}};
    compare_with_files(repository, {files.begin(), files.end()});
    EXPECT_EQ(repository.backups[0].suspicion, "40 of its 100 bytes are missing");
    EXPECT_EQ(repository.backups[1].flaw, "its manifest is missing");
}

TEST(Repository, ThatDoesNotKnowTheClusterIsNotInTrouble) {
    const auto with_status = [](int code, const char* message) {
        return read_info(fmt::format(
                             R"([{{"name":"c","repo":[{{"key":1,"status":{{"code":{},"message":"{}"}}}}]}}])",
                             code, message))
            .value();
    };
    EXPECT_FALSE(with_status(1, "missing stanza path")[0].has_stanza);
    EXPECT_TRUE(any_is_usable(with_status(2, "no valid backups")));
    EXPECT_FALSE(any_is_usable(with_status(99, "other")));
    EXPECT_EQ(trouble_of(with_status(99, "other")), "repository 1 cannot be used: other");
}

TEST(Seal, IsReadAsItWasWritten) {
    const Seal seal{.founding = {example::at("09:00"), {3}},
                    .home = "here",
                    .written = example::at("11:00"),
                    .complete = Checkmark{example::at("10:59"), {{4}, Lsn{0x5000028}}}};
    EXPECT_EQ(read_seal(write_seal(seal)).value(), seal);
    EXPECT_FALSE(read_seal("{}"));
}

// A restore that heads for timeline 2 and stops on timeline 1 names timeline 2 as its parent.
TEST(Line, LeavesOutATimelineThatARecoveryHasNotReached) {
    const Line line({3}, "1\t0/9000000\tno recovery target specified\n2\t0/5000000\tbefore 2026-12-17\n");
    EXPECT_TRUE(line.contains({{1}, Lsn{0x5000000}}));
    EXPECT_FALSE(line.contains({{1}, Lsn{0x8000000}}));
    EXPECT_EQ(line.timeline_at(Lsn{0x9000000}), Timeline{3});
}

TEST(Line, HandsTheFoundingDownToLaterTimelines) {
    const Founding founding{example::at("09:00"), {2}};
    const Line line({3}, example::kFailover + restored_comment(founding, 1) +
                             "\n2\t0/5000000\tno recovery target specified\n");
    EXPECT_EQ(line.founding(), founding);
    EXPECT_EQ(line.takeover().value_or(Takeover{}).timeline, Timeline{2});
}

TEST(PgBackRest, IsToldToAcceptInvalidPagesOnlyIfItKnowsTheOption) {
    EXPECT_TRUE(options_to_accept_invalid_pages("pgBackRest 2.59.3\n").empty());
    EXPECT_EQ(options_to_accept_invalid_pages("pgBackRest 2.60.0\n").size(), 1U);
}

TEST(PgBackRest, MustBeNewEnoughForPostgresAndForAServerWithoutTls) {
    EXPECT_TRUE(check_pgbackrest("pgBackRest 2.45\n", 15, {}));
    EXPECT_FALSE(check_pgbackrest("pgBackRest 2.9", 15, {}));
    EXPECT_FALSE(check_pgbackrest("pgBackRest 2.45", 16, {}));
    EXPECT_FALSE(check_pgbackrest("pgBackRest 2.53", 17, {}));
    EXPECT_TRUE(check_pgbackrest("pgBackRest 2.53.1", 17, {}));
    EXPECT_EQ(check_pgbackrest("pgBackRest 2.54.2", 18, {}).error().message,
              "pgBackRest 2.54.2 is too old for PostgreSQL 18, which needs version 2.55 or later");
    const BackupWish plain{.repositories = {{"s3", {.bucket = "b", .endpoint = "http://minio:9000"}}}};
    EXPECT_FALSE(check_pgbackrest("pgBackRest 2.57.0", 18, plain));
    EXPECT_TRUE(check_pgbackrest("pgBackRest 2.58dev", 18, plain));
}

}  // namespace
}  // namespace pgherd::care
