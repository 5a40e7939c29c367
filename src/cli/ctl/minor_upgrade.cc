#include "cli/ctl/minor_upgrade.h"

#include <algorithm>
#include <set>

#include "cluster/model/server_version.h"
#include "lib/base/text.h"
#include "lib/json/json.h"
#include "steward/policy/minor_upgrade.h"

namespace pgherd::ctl {
namespace {

class MinorUpgrade {
  public:
    explicit MinorUpgrade(Context& context) : context_(context) {}

    Status run(bool check, bool force) {
        PGHERD_CHECK(look());
        // The command often follows the installation at once.
        if (!std::ranges::all_of(facts_.members, &care::MinorMember::pending)) {
            context_.remote.sleep(kAgentsNotice);
            PGHERD_CHECK(look());
        }
        const std::vector<care::MinorStep> plan = care::plan_minor_upgrade(facts_);
        if (plan.empty()) {
            context_.say("No other minor version is installed. {}", versions());
            return {};
        }
        if (plan.back().action == Action::wait) return fail("cannot upgrade now: " + plan.back().text);
        if (check || !force) {
            context_.say("The upgrade has these steps:");
            for (const care::MinorStep& step : plan) context_.say("  {}", step.text);
        }
        if (check) return {};
        if (!force)
            PGHERD_CHECK(confirm(context_.terminal,
                                 fmt::format("Are you sure you want to upgrade cluster {}?", context_.scope),
                                 "upgrade"));
        PGHERD_CHECK(take_steps());
        context_.say("{}", versions());
        return {};
    }

  private:
    using Action = care::MinorStep::Action;

    static constexpr Duration kAgentsNotice = std::chrono::seconds(3);  // they look every second
    static constexpr Duration kBetweenLooks = std::chrono::milliseconds(250);
    static constexpr Duration kLongestWait = std::chrono::minutes(5);
    static constexpr Duration kQuorumPatience = std::chrono::seconds(10);
    static constexpr Duration kLongestStep = std::chrono::minutes(10);

    // The records in the store may be older than the latest restart, so the members are asked. One whose
    // record goes away meanwhile still counts.
    Status look() {
        PGHERD_TRY(Loaded loaded, context_.remote.load());
        view_ = std::move(loaded.view);
        for (const auto& [name, member] : view_.members) names_.insert(name.text());
        if (names_.empty()) return fail("the cluster has no members");
        const DynamicConfig config = view_.config ? *view_.config : DynamicConfig{};
        facts_ = {.paused = config.pause, .members = {}};
        for (const std::string& name : names_) {
            facts_.members.push_back(care::read_minor_member(name, status_of(name), config));
            facts_.members.back().tried = restarted_.contains(name);
        }
        return {};
    }

    JsonObject status_of(const std::string& name) {
        const Member* member = view_.member(MemberName(name));
        if (!member) return {};
        const auto answer = context_.remote.call(*member, {"GET", "patroni", ""});
        return answer ? parse_json_object(answer->body).value_or(JsonObject()) : JsonObject();
    }

    Status take_steps() {
        for (Duration waited{};;) {
            PGHERD_CHECK(look());
            const care::MinorStep step = care::next_minor_step(facts_);
            if (step.action == Action::none) return {};
            std::string obstacle = step.text;
            if (step.action != Action::wait && (quorum_is_back() || waited >= kQuorumPatience)) {
                PGHERD_TRY(obstacle, take(step));
            }
            if (obstacle.empty()) {
                waited = {};
                continue;
            }
            if (waited >= kLongestWait)
                return fail(fmt::format("the upgrade is not finished, because {}; run it again to continue",
                                        obstacle));
            context_.remote.sleep(kBetweenLooks);
            waited += kBetweenLooks;
        }
    }

    // Otherwise the next restart could take away the only standby that confirms commits.
    bool quorum_is_back() const {
        if (!view_.config || view_.config->synchronous_mode != SynchronousMode::quorum) return true;
        if (view_.config->standby_cluster) return true;
        return std::ranges::none_of(facts_.members, [](const care::MinorMember& member) {
            return member.tried && member.may_succeed && !member.synchronous;
        });
    }

    // Gives why the member cannot do it yet, or an empty text when it has.
    Result<std::string> take(const care::MinorStep& step) {
        if (std::exchange(announced_, step.text) != step.text) context_.say("{}", step.text);
        const bool restarts = step.action == Action::restart;
        const JsonObject body =
            restarts ? JsonObject{{"restart_pending", true}} : JsonObject{{"leader", step.member}};
        const RestCall call{"POST", restarts ? "restart" : "switchover", to_text(body), kLongestStep};
        const auto answer = context_.remote.call(*view_.member(MemberName(step.member)), call);
        if (answer && answer->status == 200) {
            restarted_.insert(step.member);
            return "";
        }
        const std::string why = answer ? std::string(trim(answer->body)) : answer.error().message;
        if (answer && why.ends_with("already in progress"))
            return fmt::format("{} says: {}", step.member, why);
        return fail(
            fmt::format("the upgrade has stopped at the {} of {}: {}; look at `pgherd ctl list`, and "
                        "run it again to continue",
                        call.path, step.member, why));
    }

    std::string versions() const {
        std::set<int> different;
        std::vector<std::string> each;
        for (const care::MinorMember& member : facts_.members) {
            different.insert(member.running);
            each.push_back(fmt::format("{} on {}", server_version_text(member.running), member.name));
        }
        if (different.size() == 1)
            return fmt::format("All members run PostgreSQL {}.", server_version_text(*different.begin()));
        return fmt::format("The members run different versions of PostgreSQL: {}.", join(each, ", "));
    }

    Context& context_;
    ClusterView view_;
    care::MinorFacts facts_;
    std::set<std::string> names_;
    std::set<std::string> restarted_;
    std::string announced_;
};

}  // namespace

Status upgrade_minor(Context& context, bool check, bool force) {
    return MinorUpgrade(context).run(check, force);
}

}  // namespace pgherd::ctl
