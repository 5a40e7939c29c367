// What users and other members may ask of an agent over the REST API.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "cluster/api/gateway_report.h"
#include "cluster/api/request.h"
#include "cluster/api/steward_report.h"
#include "cluster/model/cluster.h"
#include "cluster/model/peer.h"
#include "lib/base/time.h"
#include "lib/ports/completion.h"

namespace pgherd::agent {

struct RestartRequest {
    std::optional<WallTime> schedule;
    std::optional<Role> role;
    std::string postgres_version;
    std::optional<Duration> timeout;
    bool restart_pending = false;
    // If known: the restored instance takes the place of the data directory. This timeline was claimed for
    // it.
    Timeline restored_timeline;
};

// The answer to a command: an HTTP status, a line for people, and a reason for programs.
struct CommandAnswer {
    int status = 200;
    std::string text;
    api::Reason reason = api::Reason::none;
};

// How long the store may take to write what somebody has asked for.
inline constexpr Duration kWriteLimit = std::chrono::seconds(5);

class Commands {
  public:
    virtual ~Commands() = default;
    using Answer = std::move_only_function<void(CommandAnswer)>;

    // Merge into the dynamic configuration, or replace it. The answer has the new document as its text.
    virtual void patch_config(JsonObject patch, Answer answer) = 0;
    virtual void put_config(JsonObject document, Answer answer) = 0;
    // Answers whether this document would be accepted (status 200), and changes nothing.
    virtual void check_config(JsonObject document, Answer answer) = 0;
    // A switchover names the leader, a failover does not. Answers when it is done, has failed, or is
    // scheduled.
    virtual void switchover(FailoverRequest request, Answer answer) = 0;
    virtual void cancel_switchover(Answer answer) = 0;
    // The gateways prepare as for a switchover, but none follows. The answer has an api::DryRunResult as its
    // text.
    virtual void check_switchover(MemberName candidate, Answer answer) = 0;
    // The pooler of a member holds its clients, because this leader is about to hand over or to restart.
    virtual void pooler_holds(const MemberName& member, Answer answer) = 0;
    virtual void restart(RestartRequest request, Answer answer) = 0;
    virtual void cancel_restart(Answer answer) = 0;
    virtual void reload(Answer answer) = 0;
    virtual void reinitialize(bool force, bool from_leader, Answer answer) = 0;
    // A leader that cannot reach the store asks this member to confirm it. An error says why it does not.
    virtual Result<FailsafeAnswer> failsafe(const FailsafeMessage& message) = 0;
    // The steward beside this agent tells how its duties do, and its metrics.
    virtual void take_steward_report(api::StewardUpdate update) = 0;
    // It is shutting down. That holds until a steward reports again.
    virtual void steward_leaves() = 0;
    // A gateway at `host` reports. Fails if there are too many.
    virtual Status take_gateway_report(api::GatewayReport report, std::string host) = 0;
    // Claims the number of a timeline that nobody has, for an instance that is being restored. The answer has
    // it as its text.
    virtual void claim_timeline(Answer answer) = 0;
    // Something for the steward beside this agent to do.
    virtual void order(JsonObject order, Answer answer) = 0;
    // The answer has the secret of that order as its text. The agent then forgets it.
    virtual void take_order_secret(const std::string& id, Answer answer) = 0;
    // A candidate has asked for this member's state, and relies on the answer for a while.
    virtual void asked_by_candidate(Then answer) = 0;
    // Calls `answer` when the state of a standby is from after this call.
    virtual void look_anew(Then answer) = 0;
};

struct UpgradeRequest {
    int to = 0;
    std::string bin_dir;
    bool check_only = false;
};

class UpgradeCommands {
  public:
    virtual ~UpgradeCommands() = default;
    // Answers when the store has the request. The members go on from there.
    virtual void begin(UpgradeRequest request, Commands::Answer answer) = 0;
    virtual void cancel(Commands::Answer answer) = 0;
    // For a standby. The answer has the bytes as its text.
    virtual void piece(const std::string& secret, std::size_t number, Commands::Answer answer) = 0;
};

class SiteCommands {
  public:
    virtual ~SiteCommands() = default;
    // The answer has the link as its text.
    virtual void add(api::SiteAddition addition, Commands::Answer answer) = 0;
    // Makes this cluster the replica site of the link. It will replace its data.
    virtual void join(std::string link, Commands::Answer answer) = 0;
    virtual void remove(Commands::Answer answer) = 0;
    // These two answer when the store has the request. The members go on from there.
    virtual void request_switchover(bool requested, Commands::Answer answer) = 0;
    virtual void fail_over(api::SiteFailover consent, Commands::Answer answer) = 0;
    // Begins to replace the key of the link, unless that is under way. The answer has the number of the new
    // key as its text.
    virtual void replace_key(Commands::Answer answer) = 0;
    // Both the message and the text of the answer are encrypted.
    virtual void exchange(std::string message, Commands::Answer answer) = 0;
};

}  // namespace pgherd::agent
