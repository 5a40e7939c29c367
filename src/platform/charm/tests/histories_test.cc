// Random legal histories against the double. Whatever was lost, doubled, late or killed, the end is the same
// as in the plain order.
#include <cstdlib>
#include <random>

#include <gtest/gtest.h>

#include "double.h"

namespace pgherd::charm {
namespace {

using Wish = std::function<void(Double&)>;

Relation client(int id, std::string application, std::string database) {
    return {.endpoint = "database",
            .id = id,
            .application = std::move(application),
            .remote = {{"database", std::move(database)},
                       {"requested-secrets", R"(["password", "tls", "tls-ca"])"}}};
}

void choose_name(Double& now, int id, const std::string& name) {
    const std::string address = fmt::format("secret:login{}", id);
    now.foreign_secrets[address] = {{"entity-name", name}};
    now.relations[id].remote["requested-entity-secret"] = address;
}

Relation authorities(int id, std::string list) {
    return {.endpoint = "receive-ca-cert",
            .id = id,
            .application = "ca",
            .remote = {{"certificates", std::move(list)}}};
}

// What people do, in this order. Some of it takes back what was before.
const std::vector<Wish>& wishes() {
    static const std::vector<Wish> all{
        [](Double& now) {
            now.relations[4] = client(4, "shop", "shop");
            choose_name(now, 4, "kim");
        },
        [](Double& now) { now.units["pgherd/1"] = {}; },
        [](Double& now) {
            now.relations[8] = authorities(8, R"(["A"])");
            now.relations[3] = client(3, "pooler", "pgbouncer");
            now.relations[3].remote["extra-user-roles"] = "SUPERUSER";
        },
        [](Double& now) {
            now.config["memory_work_mem"] = 8192;
            now.config["system-users"] = "secret:users";
        },
        [](Double& now) {
            now.relations[5] = client(5, "reports", "shop");
            now.relations[5].remote.erase("requested-secrets");
            now.relations[5].is_offer = true;
        },
        [](Double& now) { now.units["pgherd/2"] = {}; },
        [](Double& now) { now.trusted = true; },
        [](Double& now) {
            now.relations[6] = client(6, "tools", "oth*");
            now.foreign_secrets["secret:users"] = {{"operator", "first"}};
        },
        [](Double& now) {
            now.year = 15;
            now.change_foreign_secret("secret:users",
                                      {{"operator", "second"}, {"monitoring", "m"}, {"backup", "b"}});
        },
        [](Double& now) {
            now.relations[9] = authorities(9, R"(["B"])");
            now.relations[10] = client(10, "remote-5b88", "");
            now.relations[10].remote = {
                {"version", "v1"},
                {"requests",
                 R"([{"request-id": "a", "resource": "far"}, {"request-id": "b", "resource": "far"}])"}};
        },
        [](Double& now) {
            now.relations.erase(4);
            now.relations.erase(3);
        },
        [](Double& now) {
            now.relations.erase(8);
            now.relations[10].remote["requests"] = R"([{"request-id": "b", "resource": "far"}])";
        },
        [](Double& now) {
            now.relations[7] = client(7, "shop", "other");
            choose_name(now, 7, "kim");
        },
        [](Double& now) {
            now.config["synchronous-node-count"] = "majority";
            now.config["pause-after-unit-refresh"] = "all";
        },
        [](Double& now) {
            now.units.erase("pgherd/2");
            now.leader = "pgherd/0";
        },
    };
    return all;
}

// As a build has left it that knew of no authority for members.
void forget_authority(Double& now) {
    now.peers.erase("authority");
    for (auto& [label, secret] : now.secrets) secret.content.erase("internal-ca");
}

// Hooks on all units until none wants another one and nothing changes any more. One round more stands for the
// hooks that come when a member has come up.
void settle(Double& now) {
    for (int quiet = 0, rounds = 0; quiet < 2; ++rounds) {
        ASSERT_LT(rounds, 30) << "hooks go on for ever:\n" << now.visible();
        const std::string before = now.visible();
        now.again = false;
        for (const auto& [name, unit] : std::map(now.units)) {
            now.run(name);
            now.let_cluster_work();
        }
        quiet = now.again || now.visible() != before ? 0 : quiet + 1;
    }
}

std::string plain_order() {
    Double now;
    now.trusted = false;
    for (const Wish& wish : wishes()) {
        settle(now);
        wish(now);
    }
    settle(now);
    return now.visible();
}

std::string random_order(std::uint64_t seed) {
    std::mt19937_64 random(seed);
    const auto below = [&](std::uint64_t bound) { return random() % bound; };
    Double now;
    now.trusted = false;
    now.seed = seed * 1000;
    const auto any_unit = [&] {
        return std::next(now.units.begin(), std::ptrdiff_t(below(now.units.size())))->first;
    };
    for (const Wish& wish : wishes()) {
        for (std::uint64_t left = below(5); left > 0; --left) {
            switch (below(7)) {
                case 0: now.leader = any_unit(); break;
                case 1: now.let_cluster_work(); break;
                case 2:
                    now.units.at(any_unit()).mark = below(3) ? std::optional<std::string>("") : std::nullopt;
                    break;
                case 3: now.run(any_unit(), int(below(12)), below(2)); break;
                case 4: forget_authority(now); break;
                default: now.run(any_unit(), -1, below(2)); break;
            }
        }
        wish(now);
    }
    for (auto& [name, unit] : now.units)
        if (!unit.mark) unit.mark = "";
    settle(now);
    return now.visible();
}

TEST(Hooks, ComeToTheSameEndInAnyOrder) {
    const std::string expected = plain_order();
    EXPECT_NE(expected.find("readable opens"), std::string::npos) << expected;
    EXPECT_NE(expected.find("pgherd/1: active Standby, trusts B, and members of ca 1\n"), std::string::npos)
        << expected;
    EXPECT_TRUE(expected.contains("pgherd/1 has the password second\n")) << expected;
    EXPECT_TRUE(expected.contains(R"("other":{"owner":"kim"})")) << expected;
    EXPECT_TRUE(expected.contains("database:5 password: opens\n")) << expected;
    EXPECT_TRUE(expected.contains("database:10-b secret-user: readable opens\n")) << expected;
    EXPECT_FALSE(expected.contains("relation_id_10_a")) << expected;
    EXPECT_TRUE(expected.contains("monitoring logs in\nbackup logs in\n")) << expected;
    const char* asked = std::getenv("HISTORIES");
    const std::uint64_t count = asked ? std::strtoull(asked, nullptr, 10) : 200;
    for (std::uint64_t seed = 1; seed <= count; ++seed)
        ASSERT_EQ(random_order(seed), expected) << "history " << seed;
}

TEST(Hooks, GiveANewClusterTheChosenPasswordsFromTheStart) {
    Double now;
    now.config["system-users"] = "secret:users";
    now.foreign_secrets["secret:users"] = {{"operator", "chosen"}};
    settle(now);
    EXPECT_EQ(now.units.at("pgherd/0").password, "chosen");
    EXPECT_EQ(now.peers.at("passwords"), "1");
}

TEST(Hooks, AreRepeatedWhenTheAgentDidNotKnowItsNewPasswordYet) {
    Double now;
    settle(now);
    now.peers["passwords"] = "2";
    now.secrets.at("database-peers.pgherd.app").content["monitoring-password"] = "new";
    now.refusal = ErrorCode::failed;
    now.run("pgherd/0");
    EXPECT_TRUE(now.again);
}

TEST(Hooks, AreRepeatedWhenTheClusterWasBusy) {
    Double now;
    settle(now);
    now.config["memory_work_mem"] = 8192;
    now.refusal = ErrorCode::conflict;
    now.run("pgherd/0");
    EXPECT_TRUE(now.again);
}

}  // namespace
}  // namespace pgherd::charm
