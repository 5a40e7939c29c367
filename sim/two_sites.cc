#include "sim/two_sites.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "agent/site/envelope.h"
#include "cluster/patroni/site_files.h"
#include "cluster/patroni/site_state.h"
#include "sim/site_faults.h"
#include "sim/site_judge.h"
#include "sim/store/sim_store.h"

namespace pgherd::sim {

using namespace std::chrono_literals;

namespace {

constexpr int kChangesPerRun = 3;
constexpr auto kSiteNames = std::to_array({"paris", "lyon"});
// Faults strike when a member decides by one of these.
constexpr auto kStepsOfAChange = std::to_array<std::string_view>(
    {"site-switchover-begins", "checkpoint-before-site-switchover", "other-site-catches-up",
     "site-switchover", "site-fences-its-members", "site-waits-for-the-last-record", "site-hands-over",
     "site-switchover-is-given-up", "archive-before-following", "synchronous-set-before-promotion",
     "timeline-before-promotion", "promote", "start-as-a-standby-first", "rewind-to-the-remote-primary"});

struct SitesShape {
    int members = 2;  // of each site
    bool strict = true;
    bool joins = false;  // the second site is a cluster of its own at first
    JsonObject dcs;
};

SitesShape draw_sites(Dice& dice) {
    SitesShape shape{
        .members = dice.chance(0.3) ? 3 : 2, .strict = dice.chance(0.8), .joins = dice.chance(0.3)};
    shape.dcs = {{"ttl", dice.chance(0.5) ? 5 : 10},
                 {"loop_wait", 1},
                 {"retry_timeout", 2},
                 {"failsafe_mode", dice.chance(0.4)},
                 {"pgherd", JsonObject{{"failover", dice.chance(0.6) ? "quorum" : "lease"}}}};
    if (shape.strict) {
        shape.dcs["synchronous_mode"] = dice.chance(0.5) ? Json("quorum") : Json(true);
        shape.dcs["synchronous_mode_strict"] = true;
    }
    return shape;
}

class TwoSites {
  public:
    explicit TwoSites(const RunOptions& options);
    RunResult go();

  private:
    struct Site {
        explicit Site(VirtualClock& clock, Dice forked)
            : server(clock), dice(forked), store(server, clock, dice) {}
        StoreServer server;
        Dice dice;
        SimStore store;
        Member::Settings settings;
    };

    ha::Decision decide(const ha::Observation& seen, const ha::Memory& memory);
    void run_for(Duration length);
    void write();
    std::optional<std::string> ask(int site, const std::string& method, const std::string& path,
                                   const std::string& body = {});
    std::optional<api::SiteStatus> status(int site);
    const Server* primary() const;
    const char* restless();
    void come_to_rest();
    void start_site(int site);
    void link();
    void switch_over();
    void expect_a_way_on();
    bool request_failover(int site);
    bool takes_writes(int site) const;
    void fail_over();
    void fail_over_from_a_running_site();
    void fail_over_on_both_sites();

    RunOptions options_;
    Dice dice_;
    SitesShape shape_;
    VirtualClock clock_;
    Trace trace_;
    Network network_;
    SiteJudge judge_;
    World world_;
    std::array<Site, 2> sites_;
    std::array<StoreHealth, 2> health_;
    std::vector<std::unique_ptr<Member>> members_;
    SiteFaults faults_;
    RunResult result_;
    int strikes_left_ = 0;
    std::map<MemberName, std::string_view> last_rules_;
    Instant last_step_;  // of a change of sites
    std::uint64_t last_value_ = 0;
};

TwoSites::TwoSites(const RunOptions& options)
    : options_(options),
      dice_(options.seed),
      shape_(draw_sites(dice_)),
      trace_(clock_, options.reading),
      network_(2 * shape_.members, dice_.fork()),
      judge_(shape_.members, shape_.strict),
      world_{clock_, network_, trace_, judge_, dice_.fork()},
      sites_{Site(clock_, dice_.fork()), Site(clock_, dice_.fork())},
      faults_(world_, members_, health_, dice_.fork()) {
    const Rest rest = [this](int member, HttpRequest request,
                             std::move_only_function<void(HttpResponse)> reply) {
        return members_.at(member)->handle(std::move(request), std::move(reply));
    };
    const int all = 2 * shape_.members;
    for (int number = 0; number < all; ++number) {
        const auto index = static_cast<std::size_t>(number / shape_.members);
        Site& site = sites_.at(index);
        site.settings = {
            .members = all,
            .dcs = shape_.dcs,
            .decide = [this](const auto& seen, const auto& memory) { return decide(seen, memory); },
            .replication_password = kSiteNames.at(index)};
        health_.at(index).watch_stalled_until.resize(static_cast<std::size_t>(all));
        members_.push_back(
            std::make_unique<Member>(world_, site.store, health_.at(index), site.settings, number, rest));
        world_.servers.push_back(&members_.back()->server());
    }
    network_.on_change([this] { std::ranges::for_each(world_.servers, &Server::network_changed); });
    judge_.watch(world_.servers);
}

ha::Decision TwoSites::decide(const ha::Observation& seen, const ha::Memory& memory) {
    ha::Decision decision = ha::decide_without(options_.without, seen, memory);
    ++result_.rules[std::string(decision.rule)];
    for (const std::string_view duty : decision.duties) ++result_.rules[std::string(duty)];
    const bool is_step = std::exchange(last_rules_[seen.self.name], decision.rule) != decision.rule &&
                         std::ranges::count(kStepsOfAChange, decision.rule) > 0;
    if (is_step) last_step_ = clock_.now();
    if (is_step && strikes_left_ > 0 && dice_.chance(0.2)) {
        --strikes_left_;
        const int decider = seen.self.name.text().back() - '1';
        const int victim = dice_.chance(0.6) ? decider : static_cast<int>(dice_.below(members_.size()));
        clock_.after(dice_.chance(0.5) ? Duration{} : dice_.between(0ms, 20ms),
                     [this, victim] { faults_.strike(victim); });
    }
    return decision;
}

void TwoSites::run_for(Duration length) {
    const Instant until = clock_.now() + length;
    while (!judge_.found() && clock_.now() < until) clock_.run_until(std::min(until, clock_.now() + 5ms));
}

// Clients try every server, so that none can take writes unnoticed.
void TwoSites::write() {
    for (Server* server : world_.servers) server->commit(0, ++last_value_);
    clock_.after(dice_.about(clock_.now() - last_step_ < 1s ? 60ms : 900ms), [this] { write(); });
}

// The first answer with the status 200 from a member of the site.
std::optional<std::string> TwoSites::ask(int site, const std::string& method, const std::string& path,
                                         const std::string& body) {
    for (int at = 0; at < shape_.members; ++at) {
        const auto answer = std::make_shared<std::optional<HttpResponse>>();
        HttpRequest request;
        request.method = method;
        request.path = path;
        request.body = body;
        request.from_this_machine = true;
        const int member = (site * shape_.members) + at;
        if (!members_.at(member)->handle(std::move(request),
                                         [answer](HttpResponse response) { *answer = std::move(response); }))
            continue;
        for (int waited = 0; !*answer && waited < 1000; ++waited) run_for(5ms);
        if (method != "GET")
            trace_.note(member, "operator", 0, [&] {
                return fmt::format("{} {}: {}", method, path,
                                   *answer ? (*answer)->body.substr(0, 100) : "no answer");
            });
        if (*answer && (*answer)->status == 200) return (*answer)->body;
    }
    return std::nullopt;
}

// As the leader of the site tells it.
std::optional<api::SiteStatus> TwoSites::status(int site) {
    return parse_as<api::MemberStatus>(ask(site, "GET", "/leader").value_or("{}"))
        .value_or(api::MemberStatus{})
        .site;
}

const Server* TwoSites::primary() const {
    const auto found = std::ranges::find_if(world_.servers, &Server::writable);
    return found == world_.servers.end() ? nullptr : *found;
}

// Null if the sites are at rest.
const char* TwoSites::restless() {
    const Server* first = primary();
    if (!first) return "no site takes writes";
    for (const Server* server : world_.servers) {
        if (server == first) continue;
        if (!server->standby() || !server->streaming()) return "a member does not stream";
        if (!server->disk().wal.is_prefix_of(first->disk().wal) ||
            server->disk().wal.timeline() != first->disk().wal.timeline())
            return "a member has another history";
    }
    for (const int site : {0, 1})
        if (const auto said = status(site); !said || said->fails || said->warning || said->switchover)
            return "the status of a site is not well";
    return nullptr;
}

void TwoSites::come_to_rest() {
    strikes_left_ = 0;
    run_for(30ms);
    faults_.heal();
    const Instant begin = clock_.now();
    for (int quiet = 0; quiet < 3 && !judge_.found();) {
        run_for(1s);
        const char* why = restless();
        quiet = why == nullptr ? quiet + 1 : 0;
        if (why == nullptr || clock_.now() - begin < 180s) continue;
        std::string state = why;
        for (const Server* server : world_.servers)
            state += fmt::format("\n    {}: {}", server->name(), server->describe());
        return judge_.violation("after faults the sites come to rest", state);
    }
    result_.to_rest = std::max(result_.to_rest, clock_.now() - begin);
    if (!judge_.found()) judge_.at_rest(*primary());
}

void TwoSites::start_site(int site) {
    for (int at = 0; at < shape_.members; ++at)
        clock_.after(dice_.between(0ms, 500ms),
                     [&member = members_.at((site * shape_.members) + at)] { member->start_brain(); });
}

void TwoSites::link() {
    start_site(0);
    if (shape_.joins) start_site(1);
    run_for(10s);
    const auto text = ask(0, "POST", "/site", write_json(api::SiteAddition{kSiteNames[0], kSiteNames[1]}));
    if (!text) return judge_.violation("a site can be added", "it was refused");
    if (shape_.joins) {
        if (!ask(1, "POST", "/site/join", to_text(JsonObject{{"link", *text}})))
            return judge_.violation("a site can join", "it was refused");
        run_for(1s);
    } else {
        Member::Settings& settings = sites_[1].settings;
        const auto link = site::accept_link(*parse_site_link(*text),
                                            {.replication = {.password = settings.replication_password}});
        write_site_state(settings.dcs, link->state, {});
        start_site(1);
    }
    judge_.link();
    write();
    if (dice_.chance(0.5)) return;
    run_for(dice_.between(0s, 3s));
    faults_.strike(shape_.members +
                   static_cast<int>(dice_.below(static_cast<std::uint64_t>(shape_.members))));
    run_for(15s);
}

void TwoSites::switch_over() {
    const int from = judge_.site_of(*primary());
    strikes_left_ = 1 + static_cast<int>(dice_.below(3));
    const int site = static_cast<int>(dice_.below(2));
    const std::string body = to_text(JsonObject{{"to", kSiteNames.at(1 - from)}});
    // A request fails while a store still suffers from the last fault, or from the first new one.
    for (const Instant limit = clock_.now() + 90s;
         !ask(site, "POST", "/site/switchover", body) && !judge_.found(); run_for(1s))
        if (clock_.now() > limit)
            return judge_.violation("a switchover is possible at rest", "it was refused");
    run_for(dice_.between(3s, 25s));
    if (dice_.chance(0.3)) expect_a_way_on();
    come_to_rest();
    if (!judge_.found() && judge_.site_of(*primary()) == from)
        judge_.violation("a switchover resumes", "the sites are at rest in their former roles");
}

// The link stays cut, and everything else is well.
void TwoSites::expect_a_way_on() {
    strikes_left_ = 0;
    run_for(30ms);
    faults_.cut_link();
    faults_.heal(false);
    run_for(70s);
    if (primary()) return;
    for (const int site : {0, 1})
        if (!ask(site, "GET", "/leader").value_or("").contains("pgherd ctl site failover"))
            judge_.violation("the status names a way on", fmt::format("{} does not", kSiteNames.at(site)));
}

void TwoSites::fail_over() {
    const int from = judge_.site_of(*primary());
    const bool still_runs = dice_.chance(0.4);
    const auto before = status(1 - from);
    faults_.cut_link();
    run_for(dice_.between(0s, 2s));
    if (!still_runs) faults_.power_off(from);
    run_for(dice_.between(0s, 15s));
    judge_.give_up(from, still_runs);
    if (!before ||
        !ask(1 - from, "POST", "/site/failover", to_text(JsonObject{{"term", before->failover_term}})))
        return judge_.violation("a failover is possible", "it was refused");
    if (still_runs) members_.at(primary() ? primary()->member() : 0)->kill_guard();
    run_for(20s);
    // The former primary site returns, at first without its link.
    faults_.heal(dice_.chance(0.3));
    run_for(dice_.between(0s, 40s));
    come_to_rest();
    if (!judge_.found() && judge_.site_of(*primary()) == from)
        judge_.violation("a failover lasts", "the former primary site has taken its role back");
}

// A site that has just been powered on needs a while to elect a leader.
bool TwoSites::request_failover(int site) {
    for (const Instant limit = clock_.now() + 90s; clock_.now() < limit && !judge_.found(); run_for(1s))
        if (const auto now = status(site);
            now && ask(site, "POST", "/site/failover", to_text(JsonObject{{"term", now->failover_term}})))
            return true;
    judge_.violation("a failover is possible", "it was refused");
    return false;
}

bool TwoSites::takes_writes(int site) const {
    return std::ranges::any_of(world_.servers, [&](const Server* server) {
        return judge_.site_of(*server) == site && server->writable();
    });
}

// Nothing but the news of the failover stops the former primary.
void TwoSites::fail_over_from_a_running_site() {
    const int from = judge_.site_of(*primary());
    const bool paused = dice_.chance(0.5) && ask(from, "PATCH", "/config", R"({"pause":true})");
    faults_.cut_link();
    run_for(dice_.between(0s, 15s));
    judge_.give_up(from, true);
    if (!request_failover(1 - from)) return;
    run_for(dice_.between(5s, 20s));
    faults_.heal();
    run_for(10s);
    if (takes_writes(from))
        return judge_.violation(
            "a site that hears of a failover stops its writes",
            fmt::format("{} goes on{}", kSiteNames.at(from), paused ? " in its pause" : ""));
    if (paused && !ask(from, "PATCH", "/config", R"({"pause":null})"))
        return judge_.violation("a former primary site can be resumed", "it was refused");
    come_to_rest();
}

void TwoSites::fail_over_on_both_sites() {
    const int from = judge_.site_of(*primary()), first = static_cast<int>(dice_.below(2));
    const int chosen = static_cast<int>(dice_.below(2));
    faults_.cut_link();
    faults_.power_off(from);
    judge_.give_up(1 - chosen, true);
    run_for(15s);
    faults_.heal(false);
    for (const int site : {first, 1 - first}) {
        if (!request_failover(site)) return;
        run_for(dice_.between(5s, 20s));
    }
    faults_.heal();
    run_for(dice_.between(10s, 40s));
    for (const int site : {0, 1})
        if (takes_writes(site) || !status(site).value_or(api::SiteStatus{}).contested)
            return judge_.violation("two sites that were both promoted wait for a choice",
                                    fmt::format("{} does not", kSiteNames.at(site)));
    if (!request_failover(chosen)) return;
    come_to_rest();
    if (!judge_.found() && judge_.site_of(*primary()) != chosen)
        judge_.violation("a failover lasts", "the site that was not chosen is the primary site");
}

RunResult TwoSites::go() {
    const Instant begin = clock_.now();
    result_.description = fmt::format("two sites of {}{}, {}", shape_.members,
                                      shape_.joins ? ", the second joins" : "", to_text(shape_.dcs));
    link();
    come_to_rest();
    for (; result_.site_changes < kChangesPerRun && !judge_.found(); ++result_.site_changes)
        if (const std::uint64_t kind = dice_.below(20); kind < 12)
            switch_over();
        else if (kind < 16)
            fail_over();
        else if (kind < 18)
            fail_over_from_a_running_site();
        else
            fail_over_on_both_sites();
    result_.violation = judge_.found();
    result_.hash = trace_.hash();
    result_.events = clock_.calls();
    result_.simulated = clock_.now() - begin;
    result_.acknowledged = judge_.acknowledged_count();
    result_.lost = judge_.lost_count();
    result_.members = 2 * shape_.members;
    result_.tail.assign(trace_.tail().begin(), trace_.tail().end());
    for (const Server* server : world_.servers) result_.elections += server->promotions();
    return std::move(result_);
}

}  // namespace

RunResult run_two_sites(const RunOptions& options) {
    return TwoSites(options).go();
}

}  // namespace pgherd::sim
