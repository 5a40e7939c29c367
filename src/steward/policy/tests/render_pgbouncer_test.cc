#include "steward/policy/render_pgbouncer.h"

#include <gtest/gtest.h>

namespace pgherd {
namespace {

using namespace std::chrono_literals;

PgbouncerSpec spec(std::string_view version = "1.24.1") {
    return {.wish = {.hold = 90s},
            .version = care::pgbouncer_version(version).value(),
            .servers = {{"10.0.0.1", 5432}},
            .listen = {"0.0.0.0", 6432},
            .directory = "/srv/steward",
            .users_file = "/srv/steward/users",
            .login = "reader",
            .password_query = "SELECT 1, 2",
            .sizes = {.each = 10, .database = 30}};
}

void expect_line(const std::string& text, const std::string& line) {
    EXPECT_NE(text.find("\n" + line + "\n"), std::string::npos) << line << " is not in:\n" << text;
}

TEST(RenderPgbouncer, LeadsAllDatabasesToTheServers) {
    PgbouncerSpec two = spec();
    expect_line(render_pgbouncer_ini(two), "* = host=10.0.0.1 port=5432 auth_user=reader");
    two.servers.push_back({"10.0.0.2", 5432});
    expect_line(render_pgbouncer_ini(two), "* = host=10.0.0.1,10.0.0.2 port=5432 auth_user=reader");
}

TEST(RenderPgbouncer, LetsClientsWaitForAPrimary) {
    const std::string text = render_pgbouncer_ini(spec());
    expect_line(text, "query_wait_timeout = 90");
    expect_line(text, "client_login_timeout = 95");
}

TEST(RenderPgbouncer, SetsNoTimeoutThatDisconnectsAPeerThatPausesReading) {
    EXPECT_FALSE(render_pgbouncer_ini(spec()).contains("tcp_user_timeout"));
}

TEST(RenderPgbouncer, GivesAVersionWithoutSuspendASparePoolForPasswordLookups) {
    const std::string before = render_pgbouncer_ini(spec("1.25.2"));
    const std::string after = render_pgbouncer_ini(spec("1.26.1"));
    EXPECT_FALSE(before.contains(kSpareLookup));
    expect_line(after, "pgherd_spare_lookup = dbname=postgres host=10.0.0.1 port=5432 auth_user=reader");
    EXPECT_EQ(pgbouncer_servers(after), pgbouncer_servers(before));
}

TEST(RenderPgbouncer, TellsWhichServerATextRoutesTo) {
    for (const char* version : {"1.18.0", "1.26.1"}) {
        const std::string text = render_pgbouncer_ini(spec(version));
        EXPECT_TRUE(pgbouncer_routes_to(text, {"10.0.0.1", 5432}));
        EXPECT_FALSE(pgbouncer_routes_to(text, {"10.0.0.1", 543}));
        EXPECT_FALSE(pgbouncer_routes_to(text, {"10.0.0.2", 5432}));
    }
}

TEST(RenderPgbouncer, OffersAndUsesTls) {
    EXPECT_EQ(render_pgbouncer_ini(spec()).find("tls"), std::string::npos);
    PgbouncerSpec encrypted = spec();
    encrypted.tls = {.cert_file = "/tls/server.crt", .key_file = "/tls/server.key"};
    encrypted.server_sslmode = "verify-full";
    encrypted.server_ca_file = "/tls/ca.crt";
    const std::string text = render_pgbouncer_ini(encrypted);
    expect_line(text, "client_tls_sslmode = prefer");
    expect_line(text, "client_tls_ca_file = /tls/ca.crt");
    expect_line(text, "server_tls_sslmode = verify-full");
    encrypted.tls_required = true;
    expect_line(render_pgbouncer_ini(encrypted), "client_tls_sslmode = require");
}

TEST(RenderPgbouncer, ReadsTheLoginsThatItHasWritten) {
    const std::vector<PoolerLogin> logins{{"reader_2", "new"}, {"a \"b\"", "\""}};
    EXPECT_EQ(read_pgbouncer_users(render_pgbouncer_users(logins)), logins);
    EXPECT_TRUE(read_pgbouncer_users("half a \"line").empty());
}

TEST(RenderPgbouncer, IgnoresASearchPathThatItWouldAcceptButCannotKeep) {
    const auto ignored = [](std::string_view version, int postgres_major) {
        PgbouncerSpec chosen = spec(version);
        chosen.postgres_major = postgres_major;
        return pgbouncer_setting(render_pgbouncer_ini(chosen), "ignore_startup_parameters");
    };
    EXPECT_EQ(ignored("1.26.1", 17), "extra_float_digits,search_path");
    EXPECT_EQ(ignored("1.26.1", 18), "extra_float_digits");
    EXPECT_EQ(ignored("1.25.2", 17), "extra_float_digits") << "it refuses one";
}

TEST(RenderPgbouncer, NamesOnlySettingsThatTheVersionHas) {
    const std::string oldest = render_pgbouncer_ini(spec("PgBouncer 1.18.0\nlibevent 2.1.12-stable\n"));
    for (const char* later :
         {"auth_user", "auth_dbname", "track_extra_parameters", "max_prepared_statements"})
        EXPECT_FALSE(oldest.contains(later)) << later;
    const std::string first = render_pgbouncer_ini(spec("1.21.0"));
    expect_line(first, "auth_dbname = postgres");
    expect_line(first, "max_prepared_statements = 200");
    EXPECT_TRUE(first.contains("\nserver_reset_query = CLOSE ALL;")) << "it would not notice DISCARD ALL";
    EXPECT_EQ(pgbouncer_setting(render_pgbouncer_ini(spec("1.22.0")), "server_reset_query"), kPoolerReset);
    EXPECT_FALSE(care::pgbouncer_version("no such program"));
}

TEST(RenderPgbouncer, DoesNotWaitForTheClientsOfAVersionThatWould) {
    EXPECT_FALSE(pgbouncer_service("pgbouncer", spec("1.22.1").version, "a.ini", "").kill_delay);
    EXPECT_EQ(pgbouncer_service("pgbouncer", spec("1.23.0").version, "a.ini", "").kill_delay, 200ms);
}

TEST(RenderPgbouncer, LetsARestrictedUserInFromItsNetworksAlone) {
    EXPECT_EQ(render_pgbouncer_hba({{"all", {"10.1.200.3/17", "fd00::1/8"}}}),
              "local all all md5\n"
              "host all \"all\" 10.1.128.0/17 md5\n"
              "host all \"all\" fd00::/8 md5\n"
              "host all \"all\" 0.0.0.0/0 reject\n"
              "host all \"all\" ::/0 reject\n"
              "host all all 0.0.0.0/0 md5\n"
              "host all all ::/0 md5\n");
}

TEST(RenderPgbouncer, TakesAUsersOwnSettings) {
    PgbouncerSpec own = spec();
    own.wish.settings = {{"server_lifetime", "60"}, {"max_client_conn", "5"}};
    const std::string text = render_pgbouncer_ini(own);
    expect_line(text, "server_lifetime = 60");
    expect_line(text, "max_client_conn = 5");
    EXPECT_EQ(text.find("max_client_conn = 1000"), std::string::npos);
}

}  // namespace
}  // namespace pgherd
