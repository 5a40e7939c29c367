// What pgBackRest reads, compared with what is expected.
#include "steward/policy/render_pgbackrest.h"

#include <gtest/gtest.h>

namespace pgherd {
namespace {

bool has_line(const std::string& text, const std::string& line) {
    return text.find("\n" + line + "\n") != std::string::npos;
}

BackupSpec member() {
    return {.stanza = "demo",
            .directory = "/steward/pgbackrest",
            .data_dir = "/data",
            .socket_dir = "/run/pg",
            .port = 5433,
            .superuser = "postgres",
            .secrets = {{"s3", {.key = "K", .secret = "S", .passphrase = "P"}}},
            .cores = 8};
}

TEST(PgBackRestConf, RunsAsManyProcessesAsTheMemberCanAfford) {
    const auto restores_with = [](const BackupWish& wish, const BackupSpec& spec, int count) {
        return has_line(render_pgbackrest_conf(wish, spec).value(),
                        "[global:restore]\nprocess-max=" + std::to_string(count));
    };
    BackupSpec spec = member();
    EXPECT_TRUE(restores_with({}, spec, 16));
    EXPECT_TRUE(restores_with({.processes = 3}, spec, 3));
    spec.memory = 512 << 20;
    EXPECT_TRUE(restores_with({}, spec, 4));
}

std::string conf_with(const RepositoryWish& repository) {
    return render_pgbackrest_conf({.repositories = {{"s3", repository}}}, member()).value();
}

// These call a fixed address of their cloud, so no test runs them.
TEST(PgBackRestConf, HasNoKeysForTheIdentityOfAMachine) {
    for (const auto& [type, line] : {std::pair{RepositoryType::s3, "repo1-s3-key-type=auto"},
                                     {RepositoryType::azure, "repo1-azure-key-type=auto"},
                                     {RepositoryType::gcs, "repo1-gcs-key-type=auto"}}) {
        const std::string text =
            conf_with({.bucket = "b", .type = type, .credentials = RepositoryLogin::instance});
        EXPECT_TRUE(has_line(text, line)) << text;
        EXPECT_FALSE(text.contains("-key=") || text.contains("-key-secret=")) << text;
    }
}

TEST(PgBackRestConf, TakesAzuresEndpointAsThePortalShowsIt) {
    EXPECT_TRUE(has_line(
        conf_with({.endpoint = "https://shop.blob.core.usgovcloudapi.net/", .type = RepositoryType::azure}),
        "repo1-azure-endpoint=blob.core.usgovcloudapi.net"));
}

// Otherwise WAL would be archived to a repository whose owner has not been checked.
TEST(PgBackRestConf, ShowsEveryChangeOfThePlace) {
    using enum RepositoryType;
    const std::vector<RepositoryWish> places{{},
                                             {.bucket = "a"},
                                             {.bucket = "a", .type = gcs},
                                             {.bucket = "b", .type = gcs},
                                             {.bucket = "a", .endpoint = "e", .type = gcs},
                                             {.bucket = "a", .type = azure},
                                             {.bucket = "b", .type = azure},
                                             {.bucket = "a", .type = azure, .account = "x"},
                                             {.bucket = "a", .endpoint = "e", .type = azure},
                                             {.endpoint = "a", .type = sftp},
                                             {.endpoint = "b", .type = sftp},
                                             {.endpoint = "a:23", .type = sftp},
                                             {.endpoint = "a", .type = sftp, .account = "x"}};
    for (const RepositoryWish& one : places)
        for (const RepositoryWish& other : places) {
            EXPECT_EQ(one.place() == other.place(), &one == &other) << one.place();
            EXPECT_EQ(place_options(conf_with(one)) == place_options(conf_with(other)), &one == &other)
                << one.place();
        }
}

TEST(PgBackRestConf, FitsOnlyTheDefaultQueueToTheVolume) {
    BackupSpec spec = member();
    spec.wal_volume = std::int64_t{2} << 30;
    EXPECT_TRUE(has_line(render_pgbackrest_conf({}, spec).value(), "archive-push-queue-max=536870912"));
    EXPECT_EQ(queue_limit(1 << 30, spec.wal_volume), 1 << 30);
    EXPECT_EQ(queue_limit(BackupWish{}.queue, std::int64_t{1} << 40), BackupWish{}.queue);
}

TEST(PgBackRestConf, NumbersTheRepositoriesInTheOrderOfTheirNames) {
    const BackupWish wish{.repositories = {{"disk", {.path = "/backups"}},
                                           {"s3",
                                            {.path = "/c1",
                                             .bucket = "b",
                                             .endpoint = "s3.local:17070",
                                             .region = "eu",
                                             .host_style = true,
                                             .ca_file = "/ca.crt"}}},
                          .keep = std::chrono::hours(24 * 30)};
    const std::string text = render_pgbackrest_conf(wish, member()).value();
    for (const char* line :
         {"repo1-path=/backups", "repo1-retention-full=30", "repo2-path=/c1", "repo2-type=s3",
          "repo2-s3-bucket=b", "repo2-s3-endpoint=s3.local:17070", "repo2-s3-region=eu",
          "repo2-s3-uri-style=host", "repo2-s3-key=K", "repo2-s3-key-secret=S",
          "repo2-storage-ca-file=/ca.crt", "repo2-cipher-type=aes-256-cbc", "repo2-cipher-pass=P",
          "process-max=4", "[demo]", "pg1-path=/data", "pg1-port=5433", "pg1-socket-path=/run/pg",
          "pg1-user=postgres"})
        EXPECT_TRUE(has_line(text, line)) << line << "\n" << text;
    EXPECT_FALSE(has_line(text, "repo1-cipher-type=aes-256-cbc"));
}

// pgBackRest counts whole days.
TEST(PgBackRestConf, KeepsBackupsForNoLessThanWasAskedFor) {
    const auto text = [](int hours) {
        return render_pgbackrest_conf(
                   {.repositories = {{"disk", {.path = "/backups"}}}, .keep = std::chrono::hours(hours)},
                   member())
            .value();
    };
    EXPECT_TRUE(has_line(text(24), "repo1-retention-full=1"));
    EXPECT_TRUE(has_line(text(36), "repo1-retention-full=2"));
    EXPECT_TRUE(has_line(text(0), "repo1-retention-full=1"));
}

TEST(PgBackRestConf, LendsFilesOnlyToMembers) {
    BackupSpec spec = member();
    EXPECT_EQ(render_pgbackrest_conf({}, spec).value().find("tls-server"), std::string::npos);
    spec.server = {.listen = {"10.0.0.1", 8432},
                   .certificate = "/tls/server.crt",
                   .key = "/tls/server.key",
                   .authorities = "/tls/ca.crt",
                   .clients = {"db1", "db2"}};
    const std::string text = render_pgbackrest_conf({}, spec).value();
    for (const char* line : {"tls-server-address=10.0.0.1", "tls-server-port=8432",
                             "tls-server-auth=db1=demo", "tls-server-auth=db2=demo"})
        EXPECT_TRUE(has_line(text, line)) << line << "\n" << text;
}

TEST(PgBackRestConf, BoundsTheWalThatWaitsForARepository) {
    const std::string text = render_pgbackrest_conf({.queue = 0}, member()).value();
    EXPECT_TRUE(has_line(text, "archive-push-queue-max=16777216")) << "a segment must be able to wait";
}

TEST(PgBackRestConf, NoValueAddsALine) {
    const auto path =
        render_pgbackrest_conf({.repositories = {{"disk", {.path = "/b\ncompress-level=7"}}}}, member());
    ASSERT_FALSE(path);
    EXPECT_EQ(path.error().message,
              "cannot write pgbackrest.conf: repo1-path contains a line break or a zero byte");
    BackupSpec spec = member();
    spec.stanza = "a]\n[global";
    EXPECT_FALSE(render_pgbackrest_conf({}, spec));
}

}  // namespace
}  // namespace pgherd
