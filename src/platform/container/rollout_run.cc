#include "platform/container/rollout_run.h"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <map>
#include <memory>
#include <optional>

#include <fmt/format.h>

#include "cluster/client/member_client.h"
#include "cluster/kube_api/api.h"
#include "cluster/kube_api/objects.h"
#include "cluster/kube_api/stream.h"
#include "cluster/patroni/agent_config.h"
#include "cluster/patroni/member_seen.h"
#include "lib/eventloop/log.h"
#include "lib/eventloop/loop.h"
#include "lib/eventloop/signals.h"
#include "lib/eventloop/spawn.h"
#include "lib/eventloop/wakeup.h"
#include "lib/json/fields.h"
#include "lib/json/json.h"
#include "platform/container/kept_services.h"
#include "platform/kubernetes/object.h"
#include "platform/rollout/pause.h"
#include "platform/rollout/rollout.h"
#include "platform/rollout/strength.h"

namespace pgherd::container {
namespace {

using namespace std::chrono_literals;

constexpr Duration kAgain = 5s;     // after an error, or while changes of the StatefulSet are not told
constexpr Duration kUnderWay = 1s;  // between two looks while a rollout is under way
constexpr Duration kCallLimit = 10s;
constexpr Duration kSwitchoverLimit = 60s;

bool is_ready(const JsonObject& pod) {
    return text_in(kubernetes::condition_of(pod, "Ready"), "status") == "True";
}

// What GET /cluster says.
struct ClusterFacts {
    bool paused = false;
    bool any_synchronous = false;
    std::string leader;
    std::map<std::string, MemberSeen> members;
};

ClusterFacts read_cluster(const JsonObject& body) {
    ClusterFacts facts;
    facts.paused = flag_in(body, "pause");
    for (const Json& entry : list_in(body, "members")) {
        if (!entry.is_object()) continue;
        MemberSeen member = parse_member_seen(entry.get_object());
        if (member.leads()) facts.leader = member.name;
        facts.any_synchronous = facts.any_synchronous || member.synchronous();
        facts.members[member.name] = std::move(member);
    }
    return facts;
}

class Rollout {
  public:
    Rollout(EventLoop& loop, std::string path, AgentConfig config, kube::Access access, Log& log)
        : path_(std::move(path)),
          config_(std::move(config)),
          log_(log),
          api_(loop, std::move(access), config_.store.kubernetes),
          loop_(loop),
          clock_(loop.clock()),
          news_(loop.context().get_executor()),
          agent_(loop, config_.ctl,
                 [this](const ServerEvent& event) {
                     if (event.type != "decision" && event.type != "positions") news_.notify();
                 }),
          services_(loop, api_, stateful_set(), [this] { news_.notify(); }) {}

    // Looks at the cluster whenever the agent or the API reports a change. While a rollout is under way it
    // also looks every second, because no event reports how far a standby lags.
    asio::awaitable<void> run() {
        while (true) {
            const auto finished = co_await look();
            if (!finished) say(finished.error().message);
            const bool told = agent_.events().connected() && (!stateful_set_ || stateful_set_->good());
            if (finished && *finished && told)
                co_await news_.wait();
            else
                co_await news_.wait_for(finished && !*finished ? kUnderWay : kAgain);
        }
    }

  private:
    // Only the primary's pod acts on a changed StatefulSet, so only that one watches it.
    void follow_stateful_set(bool leads) {
        if (!leads && stateful_set_) stateful_set_->end();
        if (!leads) stateful_set_.reset();
        if (!leads || stateful_set_) return;
        const auto wake = [this](const auto&) { news_.notify(); };
        stateful_set_ = std::make_shared<kube::Stream>(
            loop_, api_,
            fmt::format("/apis/apps/v1/namespaces/{}/statefulsets?fieldSelector=metadata.name%3D{}",
                        api_.name_space(), stateful_set()),
            kube::Stream::Handlers{.on_list = wake, .on_event = wake, .on_trouble = wake});
        stateful_set_->begin();
    }

    std::string stateful_set() const {
        const std::string& own = config_.name.text();
        return own.substr(0, own.rfind('-'));
    }

    // One look and at most one step. Gives whether nothing is left to do.
    Async<bool> look() {
        // Passwords in files may have changed.
        if (auto config = load_agent_config(path_, current_environment())) config_ = std::move(*config);
        agent_.use_credentials(config_.ctl);
        agent_.follow({config_.restapi.url()});
        auto answer = co_await ask("GET", "cluster", "", kCallLimit);
        if (!answer) co_return std::unexpected(std::move(answer).error());
        const ClusterFacts cluster = read_cluster(*answer);
        const bool leads = cluster.leader == config_.name.text();
        follow_stateful_set(leads);
        if (!leads) services_.rest();
        if (!leads) co_return true;
        if (const auto kept = co_await services_.look(); !kept)
            log_.warning("services", kept.error().message);
        auto facts = co_await gather(cluster);
        if (!facts) co_return std::unexpected(std::move(facts).error());
        const auto upgrading = co_await is_upgrading();
        if (!upgrading) co_return std::unexpected(upgrading.error());
        facts->upgrading = *upgrading;
        const auto configuration = co_await ask("GET", "config", "", kCallLimit);
        if (!configuration) co_return std::unexpected(configuration.error());
        const rollout::Progress noted = rollout::read_progress(*configuration);
        const rollout::Progress progress = rollout::advance(noted, *facts);
        // The note comes before the step, which may remove the pod by which a rollback is known.
        if (progress != noted) co_return co_await note(rollout::progress_patch(noted, progress));
        const rollout::Step step = rollout::next_step(*facts, progress);
        if (!step.finished || step.why != said_) say(step.why);
        if (const auto* replace = std::get_if<rollout::Replace>(&step.what))
            co_return co_await evict(replace->pod);
        if (const auto* hand_over = std::get_if<rollout::Switchover>(&step.what))
            co_return co_await switch_over(hand_over->to);
        co_return step.finished;
    }

    Async<rollout::Facts> gather(const ClusterFacts& cluster) {
        auto set = co_await api_.call({.method = "GET",
                                       .path = fmt::format("/apis/apps/v1/namespaces/{}/statefulsets/{}",
                                                           api_.name_space(), stateful_set())},
                                      clock_.now() + kCallLimit);
        if (!set) co_return std::unexpected(std::move(set).error());
        auto pods = co_await api_.call(
            {.method = "GET",
             .path = fmt::format("/api/v1/namespaces/{}/pods?labelSelector={}%3D{}", api_.name_space(),
                                 config_.store.kubernetes.scope_label, config_.scope)},
            clock_.now() + kCallLimit);
        if (!pods) co_return std::unexpected(std::move(pods).error());
        rollout::Facts facts;
        facts.wanted = static_cast<int>(number_in(object_or_empty(*set, "spec"), "replicas", 0));
        facts.paused = cluster.paused;
        const JsonObject& status = object_or_empty(*set, "status");
        facts.revision = text_in(status, "updateRevision");
        // The controller has not looked at the newest template yet.
        if (number_in(status, "observedGeneration", 0) !=
            number_in(object_or_empty(*set, "metadata"), "generation", 0))
            co_return fail("the StatefulSet's change is not observed yet");
        for (const Json& entry : list_in(*pods, "items")) {
            if (!entry.is_object()) continue;
            const JsonObject& metadata = object_or_empty(entry.get_object(), "metadata");
            const std::string name = text_in(metadata, "name");
            rollout::PodFacts pod{.name = MemberName(name)};
            pod.revision = text_in(object_or_empty(metadata, "labels"), "controller-revision-hash");
            pod.updated = pod.revision == facts.revision;
            pod.leaving = metadata.contains("deletionTimestamp");
            if (const auto member = cluster.members.find(name); member != cluster.members.end()) {
                pod.leads = member->second.leads();
                pod.well = rollout::is_well(member->second) && is_ready(entry.get_object());
                pod.can_lead = pod.well && member->second.may_lead &&
                               (member->second.synchronous() || !cluster.any_synchronous);
            }
            facts.pods.push_back(std::move(pod));
        }
        std::ranges::sort(facts.pods, {}, &rollout::PodFacts::name);
        co_return facts;
    }

    Async<bool> is_upgrading() {
        const auto upgrade = co_await ask("GET", "upgrade", "", kCallLimit);
        if (upgrade) co_return rollout::is_under_way(text_in(*upgrade, "phase"));
        if (upgrade.error().code == ErrorCode::not_found) co_return false;
        co_return std::unexpected(upgrade.error());
    }

    Async<bool> note(JsonObject patch) {
        auto done = co_await ask("PATCH", "config", to_text(patch), kCallLimit);
        if (!done)
            co_return std::unexpected(with_context(std::move(done).error(), "cannot note the progress"));
        co_return false;
    }

    // Through the eviction API, so that a PodDisruptionBudget has its say.
    Async<bool> evict(const MemberName& pod) {
        const JsonObject body{
            {"apiVersion", "policy/v1"},
            {"kind", "Eviction"},
            {"metadata", JsonObject{{"name", pod.text()}, {"namespace", api_.name_space()}}}};
        auto done = co_await api_.call(
            {.method = "POST",
             .path = fmt::format("/api/v1/namespaces/{}/pods/{}/eviction", api_.name_space(), pod.text()),
             .body = to_text(body)},
            clock_.now() + kCallLimit);
        if (!done)
            co_return std::unexpected(with_context(std::move(done).error(), "cannot replace " + pod.text()));
        co_return false;
    }

    Async<bool> switch_over(const MemberName& to) {
        const JsonObject body{{"leader", config_.name.text()}, {"candidate", to.text()}};
        auto done = co_await ask("POST", "switchover", to_text(body), kSwitchoverLimit);
        if (!done) co_return std::unexpected(with_context(std::move(done).error(), "cannot hand over"));
        co_return false;
    }

    // Asks the agent beside this process.
    Async<JsonObject> ask(std::string method, std::string endpoint, std::string body, Duration limit) {
        auto answer = co_await agent_.call(std::move(method), config_.restapi.url(), std::move(endpoint),
                                           std::move(body), clock_.now() + limit);
        if (!answer) co_return std::unexpected(std::move(answer).error());
        if (answer->status / 100 != 2)
            co_return fail(answer->status == 404 ? ErrorCode::not_found : ErrorCode::failed,
                           fmt::format("{} {}", answer->status, answer->body));
        auto object = parse_json_object(answer->body);
        co_return object ? std::move(*object) : JsonObject{};
    }

    void say(const std::string& text) {
        if (text != said_) log_.info("rollout", text);
        said_ = text;
    }

    std::string path_;
    AgentConfig config_;
    Log& log_;
    kube::Api api_;
    EventLoop& loop_;
    Clock& clock_;
    Wakeup news_;
    MemberClient agent_;
    std::shared_ptr<kube::Stream> stateful_set_;
    KeptServices services_;
    std::string said_ = "every pod is as it should be";
};

}  // namespace

Status run_rollout(const std::string& agent_config) {
    PGHERD_TRY(AgentConfig config, load_agent_config(agent_config, current_environment()));
    if (config.store.kind != StoreKind::kubernetes)
        return fail(ErrorCode::invalid, "a rollout needs Kubernetes, and this cluster is not there");
    PGHERD_TRY(kube::Access access, kube::find_access(config.store.kubernetes, current_environment()));
    EventLoop loop;
    LogWriter log("rollout");
    const Signals signals(loop, {SIGTERM, SIGINT}, [&](int) { loop.stop(); });
    Rollout rollout(loop, agent_config, std::move(config), std::move(access), log);
    spawn(loop, rollout.run());
    loop.run();
    return {};
}

}  // namespace pgherd::container
