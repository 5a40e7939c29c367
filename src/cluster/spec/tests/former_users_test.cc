#include "cluster/spec/former_users.h"

#include <gtest/gtest.h>

#include "cluster/spec/access.h"
#include "cluster/spec/cluster_document.h"
#include "cluster/spec/hashes_apart.h"
#include "lib/base/text.h"
#include "lib/json/yaml.h"

namespace pgherd {
namespace {

constexpr auto kOnlyFromTen = "host all \"a\" 10.0.0.0/8 scram-sha-256\nhost all \"a\" all reject";

// The record after these were written one after the other, over one with a restricted user.
JsonObject record_after(std::initializer_list<const char*> changes) {
    JsonObject record =
        parse_yaml("pgherd: {users: {a: {from: [10.0.0.0/8], reads: [shop]}}}", "").value().get_object();
    for (const char* change : changes) {
        JsonObject wanted = parse_yaml(change, "").value().get_object();
        keep_restrictions(record, wanted);
        record = std::move(wanted);
    }
    return record;
}

std::string lines_after(std::initializer_list<const char*> changes) {
    return join(access_lines(record_after(changes), {}), "\n");
}

TEST(FormerUsers, KeepTheirRestrictionHoweverTheyLeave) {
    for (const char* change :
         {"ttl: 30", "pgherd: {}", "pgherd: {users: {b: {}}}", "pgherd: {users: {a: {absent: true}}}"}) {
        EXPECT_EQ(lines_after({change}), kOnlyFromTen) << change;
        EXPECT_EQ(lines_after({change, change, "ttl: 10"}), kOnlyFromTen) << change;
    }
    EXPECT_EQ(lines_after({"pgherd: {users: {a: {from: []}}}", "ttl: 30"}), "host all \"a\" all reject");
}

TEST(WrittenBack, AConfigurationKeepsTheHashesThatItsReaderHasNotSeen) {
    const std::string stored = R"({"pgherd":{"users":{"a":{"password":"SCRAM-SHA-256$1:a$b:c"}},)"
                               R"("databases":{"d":{"init_sql":["SELECT '$2a$x', 1"]}}}})";
    const JsonObject before = parse_json_object(stored).value();
    JsonObject wanted = parse_json_object(without_hashes(stored)).value();
    JsonObject& users = wanted["pgherd"].at("users").as_object();
    users["b"] = Json(users.at("a"));
    keep_restrictions(before, wanted);
    EXPECT_EQ(users.at("b").at("password"), "(hidden)") << "which is refused";
    users.erase("b");
    EXPECT_EQ(wanted, before);
    EXPECT_EQ(key_with_lost_hash(before, wanted), "");
    wanted["pgherd"].at("databases").at("d").at("init_sql").at(0) = "SELECT '(hidden)', 2";
    keep_restrictions(before, wanted);
    EXPECT_EQ(key_with_lost_hash(before, wanted), "pgherd.databases.d.init_sql");
}

TEST(FormerUsers, AreNoBusinessOfTheSteward) {
    EXPECT_EQ(to_text(record_after({"ttl: 30"})),
              R"({"ttl":30,"former_users":{"a":{"from":["10.0.0.0/8"]}}})");
}

TEST(FormerUsers, LoseTheirRestrictionOnlyByAWordAboutThem) {
    EXPECT_EQ(to_text(record_after({"ttl: 30", "pgherd: {users: {a: {}}}"})),
              R"({"pgherd":{"users":{"a":{}}}})");
    EXPECT_EQ(to_text(record_after({"ttl: 30", "former_users: {a: false}"})), "{}");
    EXPECT_EQ(lines_after({"ttl: 30", "former_users: {a: {}}"}), kOnlyFromTen);
    EXPECT_EQ(lines_after({"ttl: 30", "former_users: 5"}), kOnlyFromTen);
    EXPECT_EQ(lines_after({"ttl: 30", "former_users: {a: {from: ['::1']}}"}),
              "host all \"a\" ::1/128 scram-sha-256\nhost all \"a\" all reject");
}

TEST(ClusterDocument, RefusesAnEmptyFrom) {
    for (const char* text :
         {"users: {a: {from: []}}", "users:\n  a:\n    from:\n", "users: {a: {from: ''}}"}) {
        const auto document = read_cluster_document(text, "cluster.yml");
        ASSERT_FALSE(document) << text;
        EXPECT_TRUE(document.error().message.contains("users.a.from")) << document.error().message;
    }
}

}  // namespace
}  // namespace pgherd
