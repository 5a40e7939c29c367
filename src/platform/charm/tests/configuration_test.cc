#include "platform/charm/configuration.h"

#include <gtest/gtest.h>

#include "cluster/spec/access.h"
#include "cluster/spec/cluster_document.h"
#include "cluster/spec/former_users.h"
#include "cluster/spec/relation_users.h"
#include "cluster/spec/site_accounts.h"
#include "platform/charm/clients.h"
#include "postgres/scram/scram.h"

namespace pgherd::charm {
namespace {

std::string endpoint_for(const std::string& address) {
    Facts facts{.unit = "pg/0"};
    facts.relations.push_back({.endpoint = "s3-parameters",
                               .remote = {{"bucket", "b"}, {"access-key", "k"}, {"endpoint", address}}});
    const Care care = read_care(wanted_configuration(facts, {}, {}).value()).value();
    return care.backup.repositories.at("s3").endpoint;
}

TEST(Configuration, KeepsTheSchemeOfAnS3ServerWithoutTls) {
    EXPECT_EQ(endpoint_for("https://minio:9000/"), "minio:9000");
    EXPECT_EQ(endpoint_for("http://minio:9000/"), "http://minio:9000");
    EXPECT_EQ(endpoint_for("http://s3.amazonaws.com"), "s3.amazonaws.com");
}

TEST(Configuration, ListsAChosenNameUntilItsUserIsDropped) {
    const ClientWishes clients{.users = {{"chosen", {.adopt = false}}, {"relation_id_7", {}}}};
    const JsonObject related = wanted_configuration({.unit = "pg/0"}, clients, {}).value();
    EXPECT_EQ(to_text(related.at(kRelationUsers)), R"(["chosen"])");
    EXPECT_EQ(wanted_configuration({.unit = "pg/0"}, clients, related).value(), related);
    EXPECT_TRUE(is_relation_user(wanted_configuration({.unit = "pg/0"}, {}, related).value(), "chosen"));
    const ClientWishes gone{.users = {{"chosen", {.adopt = false, .absent = true}}}};
    EXPECT_FALSE(wanted_configuration({.unit = "pg/0"}, gone, related).value().contains(kRelationUsers));
}

TEST(Configuration, KeepsTheLimitsThatAnAdministratorHasSetForARelationsUser) {
    const UserWish limited{.connections = 5, .login = false};
    const JsonObject live =
        wanted_configuration({.unit = "pg/0"}, {.users = {{"relation_id_7", limited}}}, {}).value();
    EXPECT_EQ(wanted_configuration({.unit = "pg/0"}, {.users = {{"relation_id_7", {}}}}, live).value(), live);
}

TEST(Configuration, KeepsARestrictionThatAdmitsNobody) {
    const JsonObject live = parse_json_object(R"({"pgherd": {"users": {"bob": {"from": []}}}})").value();
    const JsonObject wanted = wanted_configuration({.unit = "pg/0"}, {}, live).value();
    EXPECT_EQ(restrictions(wanted, {}), (Restrictions{{"bob", {}}}));
    EXPECT_EQ(wanted_configuration({.unit = "pg/0"}, {}, wanted).value(), wanted);
}

TEST(Configuration, OfALeavingUnitGivesNoUserToARelation) {
    Facts facts{.unit = "pg/0"};
    facts.leaving = true;
    const ClientWishes unchanged{.users = {{"bob", {.adopt = false}}}};
    EXPECT_FALSE(is_relation_user(wanted_configuration(facts, unchanged, {}).value(), "bob"));
}

TEST(Configuration, OfALeavingUnitLocksNoUserOut) {
    Facts facts{.unit = "pg/0"};
    facts.leaving = true;
    const std::string password = scram_verifier("secret", "salt", 1).value();
    const ClientWishes unchanged{.users = {{"bob", {.password = password, .absent = true}}}};
    const JsonObject live = wanted_configuration(facts, unchanged, {}).value();
    EXPECT_EQ(wanted_configuration(facts, unchanged, live).value(), live);
}

TEST(Configuration, DropsTheUserOfARemovedRelationButNotAnEditedOneOfTheOtherSite) {
    Facts facts{.unit = "pg/0"};
    facts.peers.emplace();
    JsonObject& live = facts.cluster.emplace().configuration = {{kSiteStateKey, JsonObject{}}};
    const auto write = [&](JsonObject wanted) {
        keep_restrictions(live, wanted);
        live = std::move(wanted);
    };
    write(wanted_configuration(facts, {.users = {{"relation_id_7", {}}}}, live).value());
    JsonObject edited = live;
    edited["pgherd"].at("users").as_object()["relation_id_5"] = JsonObject{{"connections", 5}};
    write(edited);

    Changes changes;
    write(wanted_configuration(facts, serve_clients(facts, changes).wishes, live).value());
    const Care care = read_care(live).value();
    EXPECT_TRUE(care.users.at("relation_id_7").absent);
    EXPECT_EQ(care.users.at("relation_id_5"), UserWish{.connections = 5});
}

TEST(Configuration, AddressesABucketOfAwsInItsRegion) {
    const auto address = [](Bag s3) {
        s3.insert({{"bucket", "b"}, {"access-key", "k"}});
        Facts facts{.unit = "pg/0"};
        facts.relations.push_back({.endpoint = "s3-parameters", .remote = std::move(s3)});
        const Care care = read_care(wanted_configuration(facts, {}, {}).value()).value();
        const RepositoryWish& repository = care.backup.repositories.at("s3");
        return repository.endpoint + (repository.host_style ? " host" : " path");
    };
    EXPECT_EQ(address({}), "s3.amazonaws.com host");
    EXPECT_EQ(address({{"region", "eu-west-1"}}), "s3.eu-west-1.amazonaws.com host");
    EXPECT_EQ(address({{"region", "cn-north-1"}, {"endpoint", "https://s3.amazonaws.com"}}),
              "s3.cn-north-1.amazonaws.com.cn host");
    EXPECT_EQ(address({{"bucket", "with.dot"}}), "s3.amazonaws.com path");
    EXPECT_EQ(address({{"s3-uri-style", "path"}}), "s3.amazonaws.com path");
    EXPECT_EQ(address({{"region", "eu-west-1"}, {"endpoint", "minio:9000"}}), "minio:9000 path");
}

TEST(Configuration, RemovesBackupsOnlyIfTheIntegratorAsksForIt) {
    const auto keep = [](const std::string& days) {
        Facts facts{.unit = "pg/0"};
        facts.relations.push_back(
            {.endpoint = "s3-parameters",
             .remote = {{"bucket", "b"}, {"access-key", "k"}, {"delete-older-than-days", days}}});
        return read_care(wanted_configuration(facts, {}, {}).value()).value().backup.keep;
    };
    EXPECT_EQ(keep("30"), std::chrono::days(30));
    EXPECT_GT(keep(""), std::chrono::years(99));
    EXPECT_GT(keep("9999999"), std::chrono::years(99));
}

}  // namespace
}  // namespace pgherd::charm
