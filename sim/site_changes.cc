#include "sim/site_changes.h"

#include <fmt/format.h>

#include "lib/base/text.h"
#include "sim/two_sites.h"

namespace pgherd::sim {

using namespace std::chrono_literals;

namespace {

// A request fails while a store still suffers from a fault, or while a site elects a leader.
constexpr Duration kRequestSucceeds = 90s;

class SiteOperator {
  public:
    explicit SiteOperator(TwoSites& sites)
        : sites_(sites), dice_(sites.dice()), judge_(sites.judge()), faults_(sites.faults()) {}
    void change();
    void replace_key();

  private:
    int any_site() { return static_cast<int>(dice_.below(2)); }
    void wait(Duration least, Duration most) { sites_.run_for(dice_.between(least, most)); }
    std::optional<std::string> insist(int site, const std::string& method, const std::string& path,
                                      const std::string& body = {});
    bool pause(int site) { return sites_.ask(site, "PATCH", "/config", R"({"pause":true})").has_value(); }
    void resume(int site) { insist(site, "PATCH", "/config", R"({"pause":null})"); }
    bool request_switchover(int from);
    bool request_failover(int site);
    bool restore(int site);
    void expect_primary_site(int site, std::string_view invariant);
    void expect_a_way_on();

    void switch_over(int from);
    void switch_over_and_pause(int from);
    void switch_over_and_lose_the_new_leader(int from);
    void fail_over(int from);
    void fail_over_from_a_running_site(int from);
    void fail_over_on_both_sites(int from);
    void restore_and_go_on(int from);
    void remove_and_link_again(int from);

    TwoSites& sites_;
    Dice& dice_;
    SiteJudge& judge_;
    SiteFaults& faults_;
};

void SiteOperator::change() {
    const int from = judge_.site_of(*sites_.primary());
    const std::uint64_t kind = dice_.below(20);
    if (kind < 7) return switch_over(from);
    if (kind < 9) return switch_over_and_pause(from);
    if (kind < 10) return switch_over_and_lose_the_new_leader(from);
    if (kind < 13) return fail_over(from);
    if (kind < 15) return fail_over_from_a_running_site(from);
    if (kind < 17) return fail_over_on_both_sites(from);
    if (kind < 19) return restore_and_go_on(from);
    remove_and_link_again(from);
}

std::optional<std::string> SiteOperator::insist(int site, const std::string& method, const std::string& path,
                                                const std::string& body) {
    std::optional<std::string> answer;
    if (!sites_.within(kRequestSucceeds,
                       [&] { return (answer = sites_.ask(site, method, path, body)).has_value(); }))
        judge_.violation(
            "a request succeeds in the end",
            fmt::format("{} refuses {} {} {}", kSiteNames.at(site), method, path, body.substr(0, 50)));
    return answer;
}

bool SiteOperator::request_switchover(int from) {
    return insist(any_site(), "POST", "/site/switchover",
                  to_text(JsonObject{{"to", kSiteNames.at(1 - from)}}))
        .has_value();
}

bool SiteOperator::request_failover(int site) {
    const bool accepted = sites_.within(kRequestSucceeds, [&] {
        const auto status = sites_.status(site);
        if (status) judge_.consents(site, *status);
        return status && sites_.ask(site, "POST", "/site/failover",
                                    write_json(api::SiteFailover{status->failover_term, status->overrules}));
    });
    if (!accepted) judge_.violation("a failover is possible", "it was refused");
    return accepted;
}

// As the steward does it.
bool SiteOperator::restore(int site) {
    Server& server = *sites_.primary();
    const auto timeline = parse_uint(insist(site, "POST", "/timeline").value_or(""));
    if (!timeline) return false;
    server.put_restored({static_cast<std::uint32_t>(*timeline)});
    const JsonObject body{{"restored_timeline", *timeline}, {"timeout", 120}};
    if (sites_.ask_member(server.member(), "POST", "/restart", to_text(body))) return true;
    judge_.violation("a restore is possible at rest", "it has failed");
    return false;
}

void SiteOperator::expect_primary_site(int site, std::string_view invariant) {
    sites_.come_to_rest();
    if (!judge_.found() && !sites_.takes_writes(site))
        judge_.violation(invariant, fmt::format("{} is the primary site", kSiteNames.at(1 - site)));
}

// The link stays cut, and everything else is well.
void SiteOperator::expect_a_way_on() {
    sites_.heal(false);
    faults_.cut_link();
    sites_.run_for(70s);
    if (sites_.primary()) return;
    for (const int site : {0, 1})
        if (!sites_.ask(site, "GET", "/leader").value_or("").contains("pgherd ctl site failover"))
            judge_.violation("the status names a way on", fmt::format("{} does not", kSiteNames.at(site)));
}

void SiteOperator::switch_over(int from) {
    sites_.strike_at_steps(1 + static_cast<int>(dice_.below(3)));
    if (!request_switchover(from)) return;
    wait(3s, 25s);
    if (dice_.chance(0.3)) expect_a_way_on();
    expect_primary_site(1 - from, "a switchover resumes");
}

void SiteOperator::switch_over_and_pause(int from) {
    if (!request_switchover(from)) return;
    wait(0s, dice_.chance(0.7) ? 500ms : 3s);
    const int site = any_site();
    pause(site);
    wait(1s, 40s);
    resume(site);
    expect_primary_site(1 - from, "a switchover resumes");
}

// The other members of the new primary site lag behind, and one of them has to take over.
void SiteOperator::switch_over_and_lose_the_new_leader(int from) {
    const int first = (1 - from) * sites_.members_per_site();
    int leader = first;
    while (leader + 1 < first + sites_.members_per_site() && !sites_.ask_member(leader, "GET", "/leader"))
        ++leader;
    faults_.cut_from_own_site(leader);
    if (!request_switchover(from)) return;
    for (int waited = 0; waited < 2000 && sites_.status(from).value_or(api::SiteStatus{}).is_primary();
         ++waited)
        sites_.run_for(5ms);
    sites_.member(leader).power_off();
    wait(15s, 40s);
    expect_primary_site(1 - from, "a switchover resumes");
}

void SiteOperator::fail_over(int from) {
    const bool still_runs = dice_.chance(0.4);
    faults_.cut_link();
    wait(0s, 2s);
    if (!still_runs) faults_.power_off(from);
    wait(0s, 15s);
    judge_.give_up(from, still_runs);
    if (!request_failover(1 - from)) return;
    if (still_runs) sites_.member(sites_.primary() ? sites_.primary()->member() : 0).kill_guard();
    sites_.run_for(20s);
    // The former primary site returns, at first without its link.
    sites_.heal(dice_.chance(0.3));
    wait(0s, 40s);
    expect_primary_site(1 - from, "a failover lasts");
}

// Nothing but the news of the failover stops the former primary.
void SiteOperator::fail_over_from_a_running_site(int from) {
    const bool paused = dice_.chance(0.5) && pause(from);
    faults_.cut_link();
    wait(0s, 15s);
    judge_.give_up(from, true);
    if (!request_failover(1 - from)) return;
    wait(5s, 20s);
    sites_.heal();
    sites_.run_for(10s);
    if (sites_.takes_writes(from))
        return judge_.violation(
            "a site that hears of a failover stops its writes",
            fmt::format("{} goes on{}", kSiteNames.at(from), paused ? " in its pause" : ""));
    if (paused) resume(from);
    expect_primary_site(1 - from, "a failover lasts");
}

// A site can be promoted again after each outage.
void SiteOperator::fail_over_on_both_sites(int from) {
    const int first = any_site(), chosen = any_site();
    std::vector<int> order{first, 1 - first};
    while (order.size() < 5 && dice_.chance(0.4)) order.push_back(any_site());
    faults_.cut_link();
    judge_.give_up(1 - chosen, true);
    judge_.fails_over_on_both_sites();
    for (std::size_t at = 0; at < order.size(); ++at) {
        const int site = order[at];
        if (at >= 2 || site == from) {
            faults_.power_off(site);
            sites_.run_for(15s);
            sites_.heal(false);
        }
        // A site whose term the other has not reached accepts writes without asking it.
        if (at >= 2 && sites_.within(30s, [&] { return sites_.takes_writes(site); })) continue;
        if (!request_failover(site)) return;
        wait(5s, 20s);
    }
    sites_.heal();
    wait(10s, 40s);
    for (const int site : {0, 1})
        if (sites_.takes_writes(site) || !sites_.status(site).value_or(api::SiteStatus{}).contested)
            return judge_.violation("two sites that were both promoted wait for a choice",
                                    fmt::format("{} does not", kSiteNames.at(site)));
    if (request_failover(chosen)) expect_primary_site(chosen, "a failover lasts");
}

void SiteOperator::restore_and_go_on(int from) {
    if (!restore(from)) return;
    wait(0s, dice_.chance(0.7) ? 1s : 10s);
    const std::uint64_t then = dice_.below(3);
    if (then == 0) return switch_over(from);
    if (then == 1) return fail_over(from);
    faults_.strike(static_cast<int>(dice_.below(2 * static_cast<std::uint64_t>(sites_.members_per_site()))));
    wait(3s, 25s);
    expect_primary_site(from, "only an operator changes the primary site");
}

// The removed site keeps running, and may be about to take over.
void SiteOperator::remove_and_link_again(int from) {
    if (dice_.chance(0.3) && request_switchover(from)) wait(0s, 300ms);
    int kept = from;
    const bool removed = sites_.within(kRequestSucceeds, [&] {
        kept = sites_.primary() ? judge_.site_of(*sites_.primary()) : kept;
        return sites_.ask(kept, "DELETE", "/site").has_value();
    });
    if (!removed) return judge_.violation("a site can be removed", "it was refused");
    wait(0s, 5s);
    faults_.power_off(kept);
    wait(1s, 90s);
    sites_.heal();
    if (!sites_.within(60s, [&] { return sites_.takes_writes(kept); }))
        return judge_.violation("a removed site is not waited for", "no member takes writes");
    const auto link = insist(kept, "POST", "/site",
                             write_json(api::SiteAddition{kSiteNames.at(kept), kSiteNames.at(1 - kept)}));
    if (link && insist(1 - kept, "POST", "/site/join", to_text(JsonObject{{"link", *link}})))
        expect_primary_site(kept, "only an operator changes the primary site");
}

// Either site asks, or both. The steps take milliseconds, so the faults follow at once. The sites may also
// switch over meanwhile.
void SiteOperator::replace_key() {
    const int from = judge_.site_of(*sites_.primary()), site = any_site();
    const auto before = sites_.status(site).value_or(api::SiteStatus{});
    if (!insist(site, "POST", "/site/rotate")) return;
    if (dice_.chance(0.2)) sites_.ask(1 - site, "POST", "/site/rotate");
    for (std::uint64_t faults = dice_.below(4); faults > 0; --faults) {
        faults_.strike(
            static_cast<int>(dice_.below(2 * static_cast<std::uint64_t>(sites_.members_per_site()))));
        wait(0ms, dice_.chance(0.7) ? 10ms : 8s);
    }
    const bool switches = dice_.chance(0.2) && request_switchover(from);
    wait(0s, 25s);
    expect_primary_site(switches ? 1 - from : from, "a new key does not change the primary site");
    const bool replaced = sites_.within(10s, [&] {
        const auto one = sites_.status(0), other = sites_.status(1);
        return one && other && one->key_number > before.key_number && one->key_number == other->key_number &&
               one->key_fingerprint != before.key_fingerprint &&
               one->key_fingerprint == other->key_fingerprint;
    });
    if (!replaced && !judge_.found()) judge_.violation("both sites get the same new key", "they have not");
}

}  // namespace

RunResult run_two_sites(const RunOptions& options) {
    TwoSites sites(options);
    SiteOperator site_operator(sites);
    return sites.go([&] { site_operator.change(); }, [&] { site_operator.replace_key(); });
}

}  // namespace pgherd::sim
