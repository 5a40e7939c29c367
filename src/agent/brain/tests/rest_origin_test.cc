// What a browser does for a page of somebody else, and who counts as one of pgherd's own programs.
#include <gtest/gtest.h>

#include "agent/brain/rest_auth.h"
#include "rest_state.h"

namespace pgherd::agent {
namespace {

using SentHeaders = std::map<std::string, std::string>;

Api api_with_a_hash(SentHeaders headers) {
    Api api(primary());
    api.state.config.restapi.connect_address = {"db1.example.com", 8008};
    ClusterView view = three_members();
    view.config = *parse_dynamic_config({{"secret", "SCRAM-SHA-256$4096:x"}});
    show(api.state, view);
    api.headers = std::move(headers);
    return api;
}

int status_of_a_change(SentHeaders headers) {
    return api_with_a_hash(std::move(headers)).ask("POST", "/reload").status;
}

bool shows_the_hash(Api api) {
    return api.ask("GET", "/config").body.contains("SCRAM");
}

TEST(RestOrigin, APageOfAnotherOriginChangesNothingAndSeesNoHash) {
    for (const char* origin :
         {"http://other.example", "null", "http://127.0.0.1:9000", "http://127.0.0.1:8008.other.example"}) {
        const SentHeaders headers{{"host", "127.0.0.1:8008"}, {"origin", origin}};
        EXPECT_EQ(status_of_a_change(headers), 403) << origin;
        EXPECT_FALSE(shows_the_hash(api_with_a_hash(headers))) << origin;
    }
}

TEST(RestOrigin, TheMembersOwnPageWorksUnderEachOfItsNames) {
    for (const std::string host :
         {"127.0.0.1:8008", "[::1]:8008", "localhost:9000", "DB1.example.com:8008", "c1"}) {
        const SentHeaders headers{{"host", host}, {"origin", "http://" + host}};
        EXPECT_EQ(status_of_a_change(headers), 200) << host;
        EXPECT_TRUE(shows_the_hash(api_with_a_hash(headers))) << host;
    }
}

TEST(RestOrigin, AForeignNameGetsNothingForBeingOnThisMachineOrOnTheAllowlist) {
    const SentHeaders read{{"host", "other.example:8008"}};
    EXPECT_EQ(status_of_a_change({{"host", "other.example:8008"}, {"origin", "http://other.example:8008"}}),
              403);
    EXPECT_EQ(status_of_a_change(read), 200) << "a script names no origin";
    Api api = api_with_a_hash(read);
    EXPECT_FALSE(shows_the_hash(api));
    api.state.config.restapi.allowlist = {"localhost"};
    EXPECT_FALSE(shows_the_hash(api));
}

TEST(RestOrigin, CredentialsCountUnderAnyNameAndBehindAProxy) {
    Api api = api_with_a_hash({{"host", "inner:8008"},
                               {"x-forwarded-host", "pg.example"},
                               {"origin", "http://pg.example"},
                               {"authorization", "Basic " + base64_encode("admin:")}});
    api.state.config.restapi.username = "admin";
    EXPECT_EQ(api.ask("POST", "/reload").status, 200);
    EXPECT_TRUE(shows_the_hash(api));
    api.headers["origin"] = "http://other.example";
    EXPECT_EQ(api.ask("POST", "/reload").status, 403);
}

TEST(RestOrigin, ALocalCallerNeedsTheCredentialsToSeeHashesButNotTheAllowlist) {
    Api api = api_with_a_hash({});
    api.state.config.restapi.username = "admin";
    api.state.config.restapi.allowlist = {"10.0.0.0/8"};
    EXPECT_FALSE(shows_the_hash(api));
    api.headers["authorization"] = "Basic " + base64_encode("admin:");
    EXPECT_TRUE(shows_the_hash(api));
    api.from_this_machine = false;
    EXPECT_FALSE(shows_the_hash(api));
}

TEST(RestOrigin, TheCharmSeesHashesFromItsOwnPod) {
    Api api = api_with_a_hash({});
    api.state.config.restapi.username = "admin";
    api.state.config.document["steward"] = JsonObject{{"outer_supervisor_socket", "/charm/pebble.socket"}};
    EXPECT_TRUE(shows_the_hash(api));
    api.peer = "127.0.0.6";
    EXPECT_FALSE(shows_the_hash(api)) << "a service mesh's proxy";
}

TEST(RestOrigin, AnOwnProgramHasToShowTheCredentials) {
    AgentState state = primary();
    HttpRequest request{.method = "GET"};
    EXPECT_FALSE(is_own_program(state, request));
    request.headers["user-agent"] = "pgherd";
    EXPECT_TRUE(is_own_program(state, request));
    state.config.restapi.username = "admin";
    EXPECT_FALSE(is_own_program(state, request));
    request.headers["authorization"] = "Basic " + base64_encode("admin:");
    EXPECT_TRUE(is_own_program(state, request));
}

}  // namespace
}  // namespace pgherd::agent
