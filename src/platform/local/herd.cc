#include "platform/local/herd.h"

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <ctime>
#include <map>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <unistd.h>

#include "agent/health/ailment.h"
#include "cluster/patroni/records.h"
#include "cluster/spec/cluster_document.h"
#include "cluster/store_sqlite/store_sqlite.h"
#include "lib/base/command_words.h"
#include "lib/base/environment.h"
#include "lib/base/files.h"
#include "lib/base/text.h"
#include "lib/version/version.h"
#include "platform/local/idle_store.h"
#include "platform/local/leaving.h"
#include "supervisor/logs/outputs.h"

namespace pgherd::local {

using namespace std::chrono_literals;

namespace {

constexpr std::size_t kEvents = 8;
constexpr std::size_t kTailLines = 12;
constexpr std::uint64_t kHopeless =
    3;  // starts of an agent that ends each time, before the cluster was ever healthy
constexpr Duration kAgentAnswers = std::chrono::seconds(5);
constexpr Duration kOtherSiteAnswers = std::chrono::seconds(10);

std::string time_of_day(WallTime time) {
    auto seconds = std::chrono::system_clock::to_time_t(
        std::chrono::time_point_cast<std::chrono::system_clock::duration>(time));
    return fmt::format("{:%H:%M:%S}", fmt::localtime(seconds));
}

std::string page_url(const Description& description) {
    return fmt::format("http://127.0.0.1:{}/ui", description.members.front().rest_port);
}

std::vector<std::string> users_with_passwords(const ClusterView& cluster) {
    std::vector<std::string> names;
    if (!cluster.config) return names;
    const Care care = read_care(cluster.config->document).value_or(Care{});
    for (const auto& [name, user] : care.users)
        if (user.login && !user.absent && !user.password.empty()) names.push_back(name);
    return names;
}

// An agent obeys these variables rather than its file, and here the file counts.
void forget_foreign_settings() {
    for (const auto& [name, value] : current_environment())
        if (name.starts_with("PATRONI_") || name.starts_with("PG")) ::unsetenv(name.c_str());
}

}  // namespace

Herd::Herd(const Plan& plan, Duration timeout, Display& display, Settled settled)
    : plan_(plan),
      timeout_(timeout),
      display_(display),
      settled_(std::move(settled)),
      log_("supervisor", LogLevel::warning) {}

int Herd::run() {
    signals_ = std::make_unique<Signals>(loop_, std::vector{SIGINT, SIGTERM, SIGHUP, SIGWINCH},
                                         [this](int number) { handle_signal(number); });
    started_ = loop_.clock().now();
    event(fmt::format("starting {} member{} in {}", plan_.description.members.size(),
                      plan_.description.members.size() == 1 ? "" : "s", plan_.directory.path().string()));
    if (!plan_.leaving.empty()) event("removing " + join(plan_.leaving, ", ") + " as soon as it is safe");
    if (auto begun = start_members(); !begun) {
        settle(begun.error().message);
        return 1;
    }
    deadline_ = loop_.clock().call_at(started_ + timeout_, [this] {
        if (!was_settled_ && !question_) settle(why_not_healthy());
        refresh();
    });
    auto store = open_sqlite_store(loop_, plan_.directory.store().string());
    if (store) {
        store_ = std::move(*store);
        watch_ = store_->watch([this](Result<SnapshotPtr> result) { seen(std::move(result)); });
    } else {
        settle(store.error().message);
    }
    loop_.run();
    watch_.reset();
    return exit_code_;
}

Status Herd::start_members() {
    forget_foreign_settings();
    supervisor::Options options;
    options.directory = plan_.directory.path().string();
    options.socket = plan_.directory.supervisor_socket().string();
    options.persist = false;  // what runs is what `up` was told
    options.end_services_with_us = true;
    options.version = fmt::format("v{}", program_version());
    members_run_ = std::make_unique<supervisor::Daemon>(loop_, std::move(options), log_);
    members_run_->services().on_change = [this] { refresh(); };
    members_run_->on_end([this](int) {
        if (plan_.leaving.empty()) event("stopped; the data is kept in " + plan_.directory.path().string());
        refresh();
        loop_.stop();
    });
    members_run_->logs().add_output(std::make_shared<RotatedLogFiles>(
        loop_, LogFileOptions{.directory = plan_.directory.logs().string()}, log_));
    PGHERD_CHECK(members_run_->prepare());
    members_run_->start();
    return {};
}

void Herd::seen(Result<SnapshotPtr> result) {
    if (!result) return event("the store is unreachable: " + result.error().message);
    Snapshot snapshot = **result;
    // What the members of a killed `up` have left says nothing about their data now.
    if (!first_revision_) first_revision_ = snapshot.revision;
    if (!plan_.leaving.empty())
        std::erase_if(snapshot.records, [this](const auto& record) {
            return record.first.starts_with("members/") && record.second.modified <= first_revision_;
        });
    cluster_ = view_of(snapshot);
    if (!cluster_.initialize && !was_settled_) watch_bootstrap();
    refresh();
}

// Each failed attempt changes the store, and so does each start of an agent.
void Herd::watch_bootstrap() {
    for (const LocalMember& member : plan_.description.members)
        agents_.request("GET", fmt::format("http://127.0.0.1:{}/patroni", member.rest_port), {}, {},
                        loop_.clock().now() + kAgentAnswers,
                        [this, name = member.name](const Result<HttpClientResponse>& response) {
                            const auto status = parse_as<api::MemberStatus>(response ? response->body : "");
                            if (!status || cluster_.initialize || stopping_) return;
                            if (const Status trying = bootstrap_.take(name, *status); !trying) {
                                bootstrap_failed_ = true;
                                settle(trying.error().message);
                            }
                        });
}

void Herd::handle_signal(int number) {
    if (number == SIGWINCH) return refresh();
    stop();
}

void Herd::refresh() {
    auto before = std::exchange(members_, describe_members(plan_.description, cluster_, troubles()));
    for (const std::string& line : changes(before, members_))
        if (!before.empty() && (plan_.leaving.empty() || !stopping_)) event(line);
    if (!plan_.leaving.empty() && !was_settled_ && !stopping_) hand_over();
    bool healthy = plan_.leaving.empty() && is_healthy(members_) &&
                   (was_settled_ || !awaits_synchronous_standby(cluster_));
    if (healthy && !was_healthy_ && !stopping_)
        event(was_settled_ ? "healthy again"
                           : fmt::format("healthy after {}", to_text(loop_.clock().now() - started_)));
    was_healthy_ = healthy;
    if (healthy && !was_settled_) settle_healthy();
    if (hopeless() && !was_settled_ && !stopping_) settle(why_not_healthy());
    display_.show({fmt::format("pgherd: cluster \"{}\" in {}", plan_.description.scope,
                               plan_.directory.path().string()),
                   status_text(),
                   members_,
                   {events_.begin(), events_.end()},
                   hints()});
}

void Herd::hand_over() {
    const Handover next = next_handover(cluster_, members_, plan_.leaving);
    if (next.missing.empty()) return settle({});
    for (const std::string& name : next.to_stop)
        if (stopped_early_.insert(name).second)
            loop_.clock().post([this, name] {
                if (!stopping_ && members_run_->requests().stop({name}))
                    members_run_->runtime().tasks.settle();
            });
    if (!next.request || std::exchange(asks_for_switchover_, true)) return;
    const auto& pending = cluster_.failover;
    store_->swap({.key = "failover",
                  .expect = pending ? Expectation(IfRevision{pending->modified}) : Expectation(IfAbsent{}),
                  .value = write_failover(*next.request)},
                 loop_.clock().now() + timeout_,
                 [this](const Result<Revision>&) { asks_for_switchover_ = false; });
}

// The hints are printed once, so what they say of the gateway and the pooler has to be known by then.
void Herd::settle_healthy() {
    const Member* leader = cluster_.leader_member();
    const StewardQuestion::Topics topics{.gateway = plan_.gateway,
                                         .pooler = plan_.pooler.has_value(),
                                         .durability = !cluster_.sync.standbys.empty(),
                                         .users = users_with_passwords(cluster_),
                                         .leader = leader ? leader->name.text() : ""};
    if (is_replica() || (!topics.gateway && !topics.pooler && !topics.durability && topics.users.empty()))
        return settle({});
    if (question_) return;
    // No login through the gateway succeeds while the other site does not answer.
    const Instant limit = awaits_other_site() ? loop_.clock().now() + kOtherSiteAnswers : Instant::max();
    question_.emplace(loop_, plan_.description.members, topics, std::min(limit, started_ + timeout_),
                      [this](const StewardQuestion::Answer& answer) {
                          if (stopping_) return;
                          if (awaits_other_site())
                              event("this site is read-only; see `pgherd ctl site status`");
                          stewards_ = answer;
                          settle({});
                          refresh();
                      });
}

void Herd::settle(std::string why_not) {
    if (std::exchange(was_settled_, true)) return;
    if (why_not.empty() && plan_.leaving.empty()) announce();
    if (settled_(why_not)) return;
    exit_code_ = 1;
    // Not from inside of a refresh.
    loop_.clock().post([this] { stop(); });
}

void Herd::announce() {
    std::string text;
    for (const Hint& hint : all_connections()) text += hint.text + "\n";
    if (const Status written =
            write_file_atomically(plan_.directory.connections(), text, 0600, std::nullopt, Sync::later);
        !written)
        event(written.error().message);
    display_.hints(hints());
}

bool Herd::is_replica() const {
    return cluster_.config && cluster_.config->standby_cluster;
}

bool Herd::awaits_other_site() const {
    const Member* leader = cluster_.leader_member();
    return cluster_.config && cluster_.config->site && leader && !leader->takes_writes();
}

bool Herd::awaits_a_decision() const {
    if (cluster_.config && cluster_.config->site) return true;
    return std::ranges::any_of(cluster_.members, [&](const auto& entry) {
        const Member& member = entry.second;
        return member.running() &&
               (cluster_.unlocked() || health::ailment_in(member) == health::Ailment::diverged);
    });
}

std::string Herd::why_not_healthy() {
    std::string missing = next_handover(cluster_, members_, plan_.leaving).missing;
    if (missing.empty() && awaits_synchronous_standby(cluster_)) missing = "no standby is synchronous";
    std::string why =
        fmt::format("not healthy after {}: {}", to_text(loop_.clock().now() - started_), missing);
    for (const MemberView& member : members_) {
        if (member.state == "streaming" || (member.role == "leader" && member.state == "running")) continue;
        auto log = plan_.directory.agent_log(member.name);
        std::string tail = tail_of(log, kTailLines);
        if (!tail.empty()) why += fmt::format("\n--- last lines of {}:\n{}", log.string(), tail);
    }
    while (why.ends_with('\n')) why.pop_back();
    return why;
}

// --- the end ----------------------------------------------------------------------------------------------

std::map<std::string, std::string> Herd::troubles() const {
    std::map<std::string, std::string> found;
    for (const auto& [name, service] : members_run_->services().all()) {
        if (service.current == "backoff") found[name] = "its agent exited and is being restarted";
        if (service.current == "error") found[name] = "its agent exited";
        if (service.current == "inactive" && stopping_) found[name] = "stopped";
    }
    return found;
}

bool Herd::hopeless() const {
    return std::ranges::any_of(members_run_->services().all(), [this](const auto& service) {
        const auto& members = plan_.description.members;
        const bool member = std::ranges::contains(members, service.first, &LocalMember::name);
        const bool stays = !std::ranges::contains(plan_.leaving, service.first);
        return member && stays && service.second.current == "backoff" &&
               service.second.machine.starts() >= kHopeless;
    });
}

void Herd::stop() {
    if (std::exchange(stopping_, true)) return;
    event("stopping");
    // A gateway would serve its sessions for as long as the primary runs.
    std::vector<std::string> standbys;
    for (const std::string& name : members_run_->services().all_running())
        if (!cluster_.led_by(MemberName(name)) && !name.ends_with("-gateway")) standbys.push_back(name);
    auto change = standbys.empty() ? Result<supervise::ChangeId>(fail("no members to stop"))
                                   : members_run_->requests().stop(standbys);
    if (!change) return stop_the_rest();
    members_run_->runtime().tasks.wait_for_change(*change, std::nullopt, [this](bool) { stop_the_rest(); });
    members_run_->runtime().tasks.settle();
}

void Herd::stop_the_rest() {
    members_run_->shut_down(0, "shutdown requested");
}

// --- texts ------------------------------------------------------------------------------------------------

void Herd::event(const std::string& text) {
    std::string line = time_of_day(loop_.clock().wall()) + " " + text;
    display_.event(line);
    events_.push_back(std::move(line));
    if (events_.size() > kEvents) events_.pop_front();
}

std::string Herd::status_text() const {
    if (stopping_) return members_run_->services().all_running().empty() ? "stopped" : "stopping";
    std::string missing = what_is_missing(members_);
    if (!missing.empty()) return was_settled_ ? missing : "starting: " + missing;
    return cluster_.config && cluster_.config->pause ? "healthy, paused" : "healthy";
}

std::string Herd::command(std::string_view words) const {
    return fmt::format("{} {}{}", plan_.program, words, plan_.dir_option);
}

// Scripts read these lines.
std::vector<Hint> Herd::all_connections() const {
    const auto line = [this](auto make) { return make(plan_.directory, plan_.description, plan_.login); };
    std::vector<Hint> hints{{"connect:  " + line(psql_line)}};
    if (is_replica())
        hints = {{"read:     " + line(reader_line)},
                 {"          This cluster is a read-only replica; see " + command("ctl site status")}};
    else if (!stewards_.gateway_trouble.empty())
        hints.push_back({"gateway:  did not work at startup on " + stewards_.gateway_trouble});
    else if (plan_.gateway)
        hints = {{"connect:  " + line(gateway_line)},
                 {"uri:      " + line(gateway_uri)},
                 {"direct:   " + line(psql_line)}};
    if (plan_.pooler && !is_replica()) {
        hints.push_back({"pooler:   " + line(pooler_line)});
        if (plan_.pooler == PoolMode::transaction)
            hints.push_back({"          This is transaction pooling: sessions do not keep their state."});
        if (stewards_.prepared_statements == false)
            hints.push_back(
                {"          This PgBouncer does not support prepared statements (1.21 does), so psycopg 3, "
                 "asyncpg, JDBC and pgx should use the first connection above."});
    }
    if (plan_.login.tls == ClientTls::unverified)
        hints.push_back(
            {"tls:      PostgreSQL presents your own certificate; add sslmode=verify-full and sslrootcert "
             "with its CA to verify it."});
    hints.push_back({fmt::format("page:     {}  (changes require user {} and the password in {})",
                                 page_url(plan_.description), kRestUser,
                                 join_command({plan_.directory.rest_password().string()}))});
    return hints;
}

std::vector<Hint> Herd::one_connection() const {
    const std::string by_ctl = "connect:  " + command("ctl psql");
    std::vector<Hint> hints{{by_ctl}};
    if (is_replica())
        hints.push_back({"          This cluster is a read-only replica; see " + command("ctl site status")});
    else if (!stewards_.gateway_trouble.empty())
        hints.push_back({"gateway:  did not work at startup on " + stewards_.gateway_trouble,
                         "gateway:  did not work at startup; see " + command("ctl status")});
    else if (plan_.gateway)
        hints = {
            {"connect:  " + short_gateway_line(plan_.directory, plan_.description, plan_.login), by_ctl}};
    // The live view has an empty line above its hints.
    if (plan_.detached) hints.insert(hints.begin(), Hint{});
    hints.insert(hints.end(),
                 {Hint{},
                  {"page:     " + page_url(plan_.description)},
                  {"more:     " + command("ctl dsn --all") + "  (other connections, and the page's login)",
                   "more:     " + command("ctl dsn --all")}});
    return hints;
}

std::vector<Hint> Herd::hints() const {
    if (stopping_) return {{"start again:  " + command("up")}};
    std::vector<Hint> hints = plan_.on_terminal ? one_connection() : all_connections();
    if (!plan_.removed.empty())
        hints.push_back(
            {fmt::format("removed:  {}; the data is in {} until you delete it", join(plan_.removed, ", "),
                         join_command({plan_.directory.removed_members().string()}))});
    hints.push_back(
        {plan_.on_terminal ? "check:    " + command("ctl status") : "inspect:  " + command("ctl list")});
    hints.push_back({"logs:     " + command("ctl logs")});
    if (plan_.detached)
        hints.push_back({"stop:     " + command("down")});
    else
        hints.push_back({"stop:     Ctrl-C, or " + command("down"), "stop:     Ctrl-C"});
    return hints;
}

}  // namespace pgherd::local
