#include "sim/site_judge.h"

#include <fmt/format.h>

namespace pgherd::sim {

void SiteJudge::opened(Server& server) {
    check_alone(server);
    check_commits(server);
}

void SiteJudge::acknowledged(Server& server, std::size_t place, int /*client*/, bool /*waited*/) {
    const WalRecord& record = server.disk().wal[place];
    if (!linked_ || record.value == 0) return;
    check_alone(server);
    commits_.push_back({.id = record.id, .place = place, .site = site_of(server), .at = clock_.now()});
}

void SiteJudge::new_timeline(Server& server, Timeline timeline) {
    if (!linked_ || timelines_.emplace(timeline.value, server.member()).second) return;
    violation("no two histories have the same timeline",
              fmt::format("{} creates timeline {} again", server.name(), timeline.value));
}

void SiteJudge::went_back(Server& server) {
    for (Commit& commit : commits_)
        if (!commit.lost && !server.disk().wal.holds(commit.place, commit.id))
            commit.lost = commit.undone = true;
    restored_at_ = clock_.now();
}

void SiteJudge::exited(int member, const std::string& why) {
    violation("no agent gives up", fmt::format("m{}: {}", member + 1, why));
}

void SiteJudge::violation(std::string_view invariant, std::string what) {
    if (!found_) found_ = {std::string(invariant), std::move(what)};
}

void SiteJudge::give_up(int site, bool still_runs) {
    given_up_ = site;
    may_split_ = still_runs;
}

void SiteJudge::consents(int site, const api::SiteStatus& status) {
    kept_until_.reset();
    if (status.loss_seconds && site != given_up_ && !on_both_sites_)
        kept_until_ = clock_.now() - std::chrono::seconds(*status.loss_seconds);
}

void SiteJudge::at_rest(const Server& primary) {
    check_commits(primary);
    const bool may_be_undone = given_up_ && kept_until_.value_or(Instant{}) <= restored_at_;
    for (Commit& commit : commits_)
        if (std::exchange(commit.undone, false) && !may_be_undone &&
            primary.disk().wal.holds(commit.place, commit.id))
            violation("no restore is undone without consent",
                      fmt::format("{} has record {} again", primary.name(), commit.place));
    kept_until_.reset();
    on_both_sites_ = false;
    given_up_.reset();
    may_split_ = false;
}

void SiteJudge::check_alone(const Server& server) {
    if (!linked_ || may_split_) return;
    for (const Server* other : servers_)
        if (site_of(*other) != site_of(server) && other->writable())
            violation("at most one site takes writes",
                      fmt::format("{} and {} both do", server.name(), other->name()));
}

void SiteJudge::check_commits(const Server& server) {
    const int site = site_of(server);
    if (may_split_ && site == given_up_) return;
    for (Commit& commit : commits_) {
        if (commit.lost || server.disk().wal.holds(commit.place, commit.id)) continue;
        // A replica site that fails over may also lack what it had acknowledged itself in an earlier term.
        const bool consented = given_up_ && (commit.site == given_up_ || site != given_up_);
        if (!consented && (strict_ || commit.site != site))
            return violation(
                "no acknowledged commit is lost without consent",
                fmt::format("{} lacks record {} of site {}", server.name(), commit.place, commit.site + 1));
        if (commit.at < kept_until_ && (strict_ || commit.site != site))
            return violation("a failover loses no more than the status has said",
                             fmt::format("{} lacks record {}", server.name(), commit.place));
        commit.lost = true;
        ++lost_;
    }
}

}  // namespace pgherd::sim
