#include "cli/ctl/rolling_restart.h"

#include <algorithm>
#include <set>

#include "cli/ctl/operations.h"
#include "cluster/model/server_version.h"
#include "cluster/rolling/planner.h"
#include "lib/base/text.h"

namespace pgherd::ctl {
namespace {

// The successor is chosen only when the step is taken, by how far each standby is then.
std::string planned_text(const rolling::Step& step) {
    if (step.action != rolling::Step::Action::switchover) return step.text;
    return step.text + " (the successor may change)";
}

class RollingRestart {
  public:
    RollingRestart(Context& context, rolling::RestartFor cause) : context_(context), cause_(cause) {}

    Status run(bool check) {
        PGHERD_CHECK(look());
        // The agents may not have noticed yet what was installed or changed just before this command.
        if (std::ranges::any_of(facts_.members, [](const rolling::Member& member) {
                return member.need == rolling::Need::nothing || !member.settled;
            })) {
            context_.remote.sleep(kAgentsNotice);
            PGHERD_CHECK(look());
        }
        const std::vector<rolling::Step> plan = rolling::whole_plan(facts_);
        const std::string obstacle = plan.empty()         ? unready_member()
                                     : plan.back().acts() ? ""
                                                          : plan.back().text;
        if (!obstacle.empty()) return fail(fmt::format("cannot {} now: {}", verb(), obstacle));
        if (plan.empty())
            return conclude(upgrades() ? "No other minor version is installed. " + versions()
                                       : "No member needs a restart");
        if (check || !context_.terminal.yes) {
            context_.say("The {} has these steps:", verb());
            for (const rolling::Step& step : plan) context_.say("  {}", planned_text(step));
        }
        if (check) return {};
        PGHERD_CHECK(
            context_.confirm(verb(), "Are you sure you want to {} cluster {}?", verb(), context_.scope));
        PGHERD_CHECK(take_steps());
        return conclude(upgrades() ? versions() : "No restarts are pending.");
    }

  private:
    static constexpr Duration kAgentsNotice = std::chrono::seconds(3);  // they look every second
    static constexpr Duration kBetweenLooks = std::chrono::milliseconds(250);
    static constexpr Duration kLongestWait = std::chrono::minutes(5);

    bool upgrades() const { return cause_ == rolling::RestartFor::minor_version; }
    std::string verb() const { return upgrades() ? "upgrade" : "restart"; }

    // A member whose record goes away meanwhile still counts.
    Status look() {
        PGHERD_TRY(Loaded loaded, context_.remote.load());
        view_ = std::move(loaded.view);
        rolling::Statuses statuses;
        for (const auto& [name, member] : view_.members) {
            names_.insert(name.text());
            if (auto status = api::status_in(context_.remote.call(member, api::get("patroni"))))
                statuses[name.text()] = std::move(*status);
        }
        if (names_.empty()) return fail("the cluster has no members");
        const DynamicConfig config = view_.config ? *view_.config : DynamicConfig{};
        facts_ = rolling::facts_of(api::list_cluster(view_, config), config, statuses);
        for (const std::string& name : names_) facts_.member(name);
        rolling::want_restarts(facts_, cause_);
        facts_.note_running(list_operations(context_, view_));
        facts_.attempts = attempts_;
        return {};
    }

    // A member that is not ready may have a restart pending that nobody sees.
    std::string unready_member() const {
        const auto member = std::ranges::find(facts_.members, false, &rolling::Member::ready);
        return member == facts_.members.end() ? "" : member->name + " is not ready";
    }

    // No step is left, but a limit may still be pending in a standby cluster.
    Status conclude(const std::string& success) {
        const std::string left = upgrades() ? "" : rolling::next_step(facts_).text;
        if (!left.empty()) return fail("a restart is still pending: " + left);
        context_.say("{}", success);
        return {};
    }

    Status take_steps() {
        for (Duration waited{};;) {
            PGHERD_CHECK(look());
            const rolling::Step step = rolling::next_step(facts_);
            std::string obstacle = step.action == rolling::Step::Action::none ? unready_member() : step.text;
            if (obstacle.empty()) return {};
            if (step.acts()) {
                PGHERD_TRY(obstacle, take(step));
            }
            if (obstacle.empty()) {
                waited = {};
                continue;
            }
            if (step.action == rolling::Step::Action::stuck && waited >= kAgentsNotice)
                return fail(fmt::format("the {} has stopped: {}", verb(), obstacle));
            if (waited >= kLongestWait)
                return fail(fmt::format("the {} is incomplete because {}; run it again to continue", verb(),
                                        obstacle));
            context_.remote.sleep(kBetweenLooks);
            waited += kBetweenLooks;
        }
    }

    // Gives why the member cannot do it yet, or an empty text when it has.
    Result<std::string> take(const rolling::Step& step) {
        if (std::exchange(announced_, step.text) != step.text) context_.say("{}", step.text);
        const auto reply =
            context_.remote.call(*view_.member(MemberName(step.member)), rolling::request_for(step));
        const auto done = api::accepted(reply);
        if (done) {
            attempts_.insert(step.attempt);
            return "";
        }
        if (reply && reply->reason == api::Reason::busy)
            return fmt::format("{} reports: {}", step.member, done.error().message);
        return fail(
            fmt::format("the {} stopped because it could not {}: {}; check `pgherd ctl list`, and run it "
                        "again to continue",
                        verb(), step.text, done.error().message));
    }

    std::string versions() const {
        std::set<int> different;
        std::vector<std::string> each;
        for (const rolling::Member& member : facts_.members) {
            different.insert(member.version);
            each.push_back(fmt::format("{} on {}", server_version_text(member.version), member.name));
        }
        if (different.size() == 1)
            return fmt::format("All members run PostgreSQL {}.", server_version_text(*different.begin()));
        return fmt::format("The members run different versions of PostgreSQL: {}.", join(each, ", "));
    }

    Context& context_;
    rolling::RestartFor cause_;
    ClusterView view_;
    rolling::Facts facts_;
    std::set<std::string> names_;
    std::set<std::string> attempts_;
    std::string announced_;
};

}  // namespace

Status restart_in_turn(Context& context, rolling::RestartFor cause, bool check) {
    return RollingRestart(context, cause).run(check);
}

}  // namespace pgherd::ctl
