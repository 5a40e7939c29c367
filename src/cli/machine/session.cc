#include "cli/machine/session.h"

#include <set>

#include "cli/ctl/verb.h"
#include "cli/machine/console.h"
#include "cluster/spec/care_mark.h"
#include "cluster/spec/cluster_document.h"
#include "lib/base/assert.h"
#include "lib/base/random_password.h"
#include "lib/eventloop/complete.h"
#include "platform/roster/key_change.h"
#include "platform/roster/resilience.h"
#include "platform/roster/token.h"
#include "platform/systemd/render_machine.h"

namespace pgherd::machine {
namespace {

class CapturingTerminal final : public ctl::Terminal {
  public:
    explicit CapturingTerminal(std::string& output) : output_(output) {}
    void print(std::string_view text) override { output_ += text; }
    void complain(std::string_view text) override { output_.append(text) += '\n'; }
    bool interactive() const override { return false; }
    std::string read_line(std::string_view, bool) override { return {}; }
    void clear() override {}
    bool has_screen() const override { return false; }

  private:
    std::string& output_;
};

Result<ctl::Location> own_location() {
    return ctl::locate({.config = kMachineAgentFile}, {});
}

}  // namespace

// The machine service replaces the keys in it, and forgets the moves, while a command waits.
void Session::reload_identity() {
    if (auto home = load_home()) home_.identity = std::move(home->identity);
}

States Session::survey() {
    reload_identity();
    while (true) {
        const std::vector<Entry> asked = home_.roster.machines;
        States states = complete(loop_, peers_.survey(home_.located(), keep_newest(home_.roster)));
        if (asked == home_.roster.machines) return states;
    }
}

Status Session::update(Registry::Change change) {
    reload_identity();
    PGHERD_TRY(Registry registry, Registry::open(loop_, home_));
    PGHERD_TRY(Roster roster, complete(loop_, registry.update(std::move(change))));
    if (roster != home_.roster) announce(std::move(roster));
    return {};
}

Names Session::announce(Roster roster) {
    home_.roster = std::move(roster);
    return complete(loop_, peers_.announce(home_.roster));
}

Result<std::string> Session::create_token(Duration ttl) {
    Token token;
    PGHERD_TRY(token.secret, random_password());
    PGHERD_CHECK(update([&](Roster& roster) {
        token.fingerprint =
            roster.keys.in_force.empty() ? fingerprint_of(identity().cluster) : roster.keys.in_force;
        add_token(roster, token.secret, ttl, wall_now());
        return Status();
    }));
    for (const Entry& member : home_.roster.members())
        token.addresses.insert(
            member.id == identity().self.id ? token.addresses.begin() : token.addresses.end(),
            member.address);
    return write_token(token);
}

Result<ClusterView> Session::cluster() {
    if (!remote_) {
        PGHERD_TRY(ctl::Location location, own_location());
        PGHERD_TRY(remote_, ctl::connect(location));
    }
    PGHERD_TRY(ctl::Loaded loaded, remote_->load());
    return std::move(loaded.view);
}

Result<api::MemberStatus> Session::status_of(const Member& member) {
    PGHERD_ASSERT(remote_ != nullptr, "the member is from cluster()");
    return api::status_in(remote_->call(member, api::get("patroni", kPeerPatience)));
}

bool Session::spec_is_applied() {
    const auto view = cluster();
    const Member* self = view && view->config ? view->member(MemberName(identity().self.name)) : nullptr;
    if (!self) return identity().self.witness;
    const auto report = api::steward_report_in(remote_->call(*self, api::get("steward", kPeerPatience)));
    const auto care = read_care(view->config->document);
    if (!report || !care) return false;
    if (care->gateway.enabled && !view->config->standby_cluster && report->duty("gateway").login.empty())
        return false;
    return std::ranges::all_of(std::array{"accounts", "gateway", "pooler"}, [&](const char* duty) {
        return report->duty(duty).mark == care_mark(view->config->document);
    });
}

Status Session::run_ctl(const std::vector<std::string>& words, std::string& output) {
    ctl::CommandLine line;
    if (line.parse(words)) return fail("invalid arguments for pgherd ctl");
    PGHERD_TRY(ctl::Location location, own_location());
    CapturingTerminal terminal(output);
    return ctl::run_verb(line, location, terminal);
}

Status Session::wait(Duration timeout, const std::function<Result<Pending>()>& pending) {
    std::set<std::string> told;
    for (Instant deadline = after(timeout);;) {
        PGHERD_TRY(const Pending now, pending());
        if (now.text.empty()) return {};
        const bool is_new = told.insert(now.text).second;
        if (is_new) say("Waiting for {}", now.text);
        if (is_new || now.busy) deadline = after(timeout);
        if (boottime_now() > deadline)
            return fail(
                ErrorCode::timeout,
                fmt::format("timed out waiting for {}{}{}\npgherd keeps trying; see `journalctl -u pgherd`",
                            now.text, now.detail.empty() ? "" : ": ", now.detail));
        loop_.run_until([] { return false; }, std::chrono::milliseconds(250));
    }
}

Session::Pending Session::etcd_membership() {
    const States states = survey();
    const bool all_seated_are_up = std::ranges::all_of(
        roster().machines, [&](const Entry& entry) { return !entry.seated || state_of(states, entry.name); });
    for (const Entry& entry : roster().machines)
        if (const State* state = state_of(states, entry.name);
            state && entry.seated && (!state->votes || (all_seated_are_up && !state->settled)))
            return {"etcd's voters",
                    fmt::format("{}: {}", entry.name, state->trouble.empty() ? "not ready" : state->trouble)};
    return {};
}

void say_assessment(const Roster& roster, const States& states) {
    const api::DutyReport report = assess(roster, states, wall_now());
    say("{}: {}", report.fails() ? "FAILED" : report.warning ? "WARNING" : "OK", report.text);
    if (!report.hint.empty()) say("Hint: {}", report.hint);
}

}  // namespace pgherd::machine
