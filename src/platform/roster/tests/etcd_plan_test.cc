// The machines' steps against a model of etcd's membership, in random orders.
#include "platform/roster/etcd_plan.h"

#include <random>

#include "platform/roster/render.h"
#include "rosters.h"

namespace pgherd::machine {
namespace {

class Model {
  public:
    explicit Model(unsigned seed) : random_(seed) {}

    // A join, a removal of a running or a dead machine, or a lost disk.
    void disturb() {
        const char letter = "abcdew"[random_() % 6];
        const std::string name(1, letter);
        dead_.clear();
        if (!roster.named(name)) {
            data_[name] = EtcdData::none;
            return add_joined(roster, letter);
        }
        const auto fault = members.size() == 3 ? random_() % 3 : 0;
        if (fault == 1) {
            data_[name] = random_() % 2 ? EtcdData::none : EtcdData::configured;
        } else if (roster.machines.size() > 1) {
            if (fault == 2) dead_ = {name};
            remove_machine(roster, name, dead_);
        }
    }

    void step() {
        const Entry self = roster.machines[random_() % roster.machines.size()];
        EtcdData& data = data_[self.name];
        const EtcdStep step = next_etcd_step(roster, self, members, data, dead_);
        const auto member = std::ranges::find(members, step.member, &EtcdMember::id);
        switch (step.kind) {
            case EtcdStep::Kind::none: break;
            case EtcdStep::Kind::discard_data: data = EtcdData::none; break;
            case EtcdStep::Kind::remove: members.erase(member); break;
            case EtcdStep::Kind::promote:
                member->learner = std::exchange(data, EtcdData::present) != EtcdData::present;
                break;
            case EtcdStep::Kind::add_self:
                if (votes() < std::ssize(members)) break;  // etcd refuses
                members.push_back({std::to_string(++ids_), self.address, true});
                if (random_() % 4) data = EtcdData::configured;  // or it was killed before that
        }
    }

    std::ptrdiff_t votes() {
        return std::ranges::count_if(members, [&](const EtcdMember& member) {
            return !member.learner && !dead_.contains(member.address) &&
                   data_[member.address] == EtcdData::present;
        });
    }

    Roster roster = roster_of("a");
    EtcdMembers members{{"0", "a"}};

  private:
    std::mt19937 random_;
    std::map<std::string, EtcdData> data_{{"a", EtcdData::present}};
    Names dead_;
    int ids_ = 0;
};

TEST(EtcdPlan, FollowsTheRosterAndNeverLosesTheMajority) {
    for (unsigned seed = 0; seed < 200; ++seed) {
        Model model(seed);
        for (int event = 0; event < 30; ++event) {
            model.disturb();
            for (int steps = 0;
                 !is_settled(model.roster, model.members) || model.votes() < std::ssize(model.members);
                 ++steps) {
                ASSERT_LT(steps, 1000) << "seed " << seed;
                model.step();
                ASSERT_GT(2 * model.votes(), std::ranges::count(model.members, false, &EtcdMember::learner))
                    << "seed " << seed;
            }
        }
    }
}

TEST(EtcdPlan, ADeadLearnerMakesRoomForAnother) {
    const EtcdMembers members{{"1", "a"}, {"2", "b", true}};
    EXPECT_EQ(next_etcd_step(roster_of("abc"), entry_of('c'), members, EtcdData::none, {}), EtcdStep{});
    EXPECT_EQ(next_etcd_step(roster_of("abc"), entry_of('c'), members, EtcdData::none, {"b"}),
              (EtcdStep{EtcdStep::Kind::remove, "2"}));
}

TEST(EtcdPlan, ClientsGetTheVotersWithTheirOwnFirst) {
    const std::string hosts = voter_hosts({{"1", "a"}, {"2", "b", true}, {"3", "c"}}, entry_of('c'));
    EXPECT_EQ(hosts, "c:2379\na:2379\n");
    EXPECT_EQ(with_seated_hosts(hosts, roster_of("abcd")), hosts + "b:2379\n");
}

TEST(EtcdPlan, OnlyTheFounderMayStartANewCluster) {
    Roster roster = roster_of("a");
    EXPECT_EQ(etcd_config(roster, entry_of('a'), {}, "").at("initial-cluster-state"), "existing");
    roster.founder = "a";
    EXPECT_EQ(etcd_config(roster, entry_of('a'), {}, "").at("initial-cluster-state"), "new");
}

}  // namespace
}  // namespace pgherd::machine
