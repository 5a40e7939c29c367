#include "sim/two_sites.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "agent/site/envelope.h"
#include "cluster/patroni/site_files.h"
#include "cluster/patroni/site_state.h"

namespace pgherd::sim {

using namespace std::chrono_literals;

namespace {

// Faults strike when a member decides by one of these.
constexpr auto kStepsOfAChange = std::to_array<std::string_view>(
    {"site-switchover-begins", "checkpoint-before-site-switchover", "other-site-catches-up",
     "site-switchover", "site-fences-its-members", "site-waits-for-the-last-record", "site-hands-over",
     "site-switchover-is-given-up", "archive-before-following", "synchronous-set-before-promotion",
     "timeline-before-promotion", "promote", "start-as-a-standby-first", "rewind-to-the-remote-primary"});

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

}  // namespace

TwoSites::TwoSites(const RunOptions& options)
    : options_(options),
      dice_(options.seed),
      shape_(draw_sites(dice_)),
      trace_(clock_, options.reading),
      network_(2 * shape_.members, dice_.fork()),
      judge_(clock_, shape_.members, shape_.strict),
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
            .replication_password = kSiteNames.at(index),
            .rest_password = fmt::format("rest of {}", kSiteNames.at(index))};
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

std::optional<std::string> TwoSites::ask_member(int member, const std::string& method,
                                                const std::string& path, const std::string& body) {
    const auto answer = std::make_shared<std::optional<HttpResponse>>();
    HttpRequest request;
    request.method = method;
    request.path = path;
    request.body = body;
    request.from_this_machine = true;
    if (!members_.at(member)->handle(std::move(request),
                                     [answer](HttpResponse response) { *answer = std::move(response); }))
        return std::nullopt;
    for (int waited = 0; !*answer && waited < 4000 && !judge_.found(); ++waited) run_for(5ms);
    if (method != "GET")
        trace_.note(member, "operator", 0, [&] {
            return fmt::format("{} {}: {}", method, path,
                               *answer ? (*answer)->body.substr(0, 100) : "no answer");
        });
    return *answer && (*answer)->status == 200 ? std::optional((*answer)->body) : std::nullopt;
}

std::optional<std::string> TwoSites::ask(int site, const std::string& method, const std::string& path,
                                         const std::string& body) {
    for (int at = 0; at < shape_.members; ++at)
        if (auto answer = ask_member((site * shape_.members) + at, method, path, body)) return answer;
    return std::nullopt;
}

bool TwoSites::within(Duration patience, const std::function<bool()>& done) {
    for (const Instant limit = clock_.now() + patience; clock_.now() < limit && !judge_.found(); run_for(1s))
        if (done()) return true;
    return false;
}

std::optional<api::SiteStatus> TwoSites::status(int site) {
    return parse_as<api::MemberStatus>(ask(site, "GET", "/leader").value_or("{}"))
        .value_or(api::MemberStatus{})
        .site;
}

bool TwoSites::takes_writes(int site) const {
    return std::ranges::any_of(world_.servers, [&](const Server* server) {
        return judge_.site_of(*server) == site && server->writable();
    });
}

Server* TwoSites::primary() const {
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

void TwoSites::heal(bool link_too) {
    strikes_left_ = 0;
    run_for(30ms);
    faults_.heal(link_too);
}

// After an outage of a whole site, a member may keep commits of which nobody knows whether they were
// acknowledged. The judge does, and would object.
void TwoSites::discard_kept_commits() {
    for (const Server* server : world_.servers)
        if (last_rules_[MemberName(server->name())] == "keep-commits-that-the-leader-lacks") {
            result_.operator_decided = true;
            ask_member(server->member(), "POST", "/reinitialize", R"({"force":true})");
        }
}

void TwoSites::come_to_rest() {
    heal();
    const Instant begin = clock_.now();
    for (int quiet = 0; quiet < 3 && !judge_.found();) {
        run_for(1s);
        if (clock_.now() - begin > 60s) discard_kept_commits();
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

RunResult TwoSites::go(const std::function<void()>& change, const std::function<void()>& last) {
    constexpr int kChangesPerRun = 3;
    const Instant begin = clock_.now();
    result_.description = fmt::format("two sites of {}{}, {}", shape_.members,
                                      shape_.joins ? ", the second joins" : "", to_text(shape_.dcs));
    link();
    come_to_rest();
    for (; result_.site_changes < kChangesPerRun && !judge_.found(); ++result_.site_changes) change();
    if (!judge_.found()) last();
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

}  // namespace pgherd::sim
