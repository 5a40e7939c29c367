// What administrators and the other site ask of this one.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "agent/brain/gate.h"
#include "agent/brain/site_report.h"
#include "agent/brain/sites.h"
#include "agent/site/key_change.h"
#include "cluster/patroni/site_files.h"

namespace pgherd::agent {
namespace {

constexpr std::size_t kLongestSiteName = 40;

bool is_site_name(std::string_view name) {
    return !name.empty() && name.size() <= kLongestSiteName && name.front() >= 'a' && name.front() <= 'z' &&
           name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string_view::npos;
}

CommandAnswer already_linked(const SiteState& site) {
    return {409, fmt::format(
                     "This cluster is already linked with the site {}. Run `pgherd ctl site remove` first.",
                     site.other)};
}

// Such a member would take writes without regard to the other site.
std::optional<CommandAnswer> refuse_earlier_release(const ClusterView& view) {
    for (const auto& [name, member] : view.members)
        if (!member.knows_sites)
            return CommandAnswer{
                409, fmt::format("{} runs Patroni or an earlier pgherd. Upgrade it first.", name.text())};
    return std::nullopt;
}

// Answers with `text` if the write succeeds.
Commands::Answer then_say(std::string text, Commands::Answer answer) {
    return [text = std::move(text), answer = std::move(answer)](CommandAnswer written) mutable {
        answer(written.status == 200 ? CommandAnswer{200, std::move(text)} : std::move(written));
    };
}

}  // namespace

std::optional<CommandAnswer> Sites::refusal(bool needs_site) const {
    const auto& view = state_.seen.cluster;
    if (!view || !state_.seen.store_ok || state_.seen.doubt)
        return CommandAnswer{503, "The store is currently unavailable."};
    if (needs_site && !site()) return CommandAnswer{404, "This cluster has no second site."};
    if (!view->config || !view->initialize) return CommandAnswer{503, "The cluster has no data yet."};
    return std::nullopt;
}

void Sites::add(api::SiteAddition addition, Commands::Answer answer) {
    if (auto refused = refusal(false)) return answer(std::move(*refused));
    if (!is_site_name(addition.name) || !is_site_name(addition.other) || addition.name == addition.other)
        return answer({400, fmt::format("The sites need two different names of up to {} lowercase letters, "
                                        "digits and hyphens, beginning with a letter.",
                                        kLongestSiteName)});
    // Until the other site has connected, its link can be had again.
    const bool again = site() && site()->addresses.empty() && site()->name == addition.name &&
                       site()->other == addition.other && keyring_.secrets();
    if (site() && !again) return answer(already_linked(*site()));
    if (state_.standby_cluster()) return answer({409, "A standby cluster cannot have a second site."});
    if (!state_.leads() || !state_.seen.pg.primary()) return answer({409, "This member is not the primary."});
    if (auto refused = refuse_earlier_release(*state_.seen.cluster)) return answer(std::move(*refused));
    const SiteSecrets secrets =
        again ? *keyring_.secrets()
              : SiteSecrets{.link = fmt::format("{}/{}", state_.config.scope, random_text()),
                            .key = random_key(),
                            .other = {.accounts = keyring_.secrets().value_or(SiteSecrets{}).other.accounts}};
    SiteState own = again ? *site()
                          : SiteState{.link = secrets.link,
                                      .name = addition.name,
                                      .other = addition.other,
                                      .term = {.primary = addition.name}};
    auto sealed = site::seal_secrets(secrets, state_.config.postgres);
    if (!sealed) return answer({409, sealed.error().message});
    own.secrets = std::move(*sealed);
    const SiteReport report = own_report(own);
    const SiteLink link{
        .state = site::note_other_site(
            {.link = own.link, .name = own.other, .other = own.name, .term = own.term}, report),
        .secrets = {.link = secrets.link, .key = secrets.key, .other = keyring_.own_login()}};
    write(std::move(own), then_say(write_site_link(link), std::move(answer)));
}

void Sites::join(std::string text, Commands::Answer answer) {
    if (auto refused = refusal(false)) return answer(std::move(*refused));
    auto link = parse_site_link(text);
    if (link) link = site::accept_link(std::move(*link), state_.config.postgres);
    if (!link) return answer({400, link.error().message});
    if (site() && site()->link == link->state.link && site()->name == link->state.name)
        return answer({200, ""});
    // A replica site has nothing to lose by a new link, and must not be promoted in between.
    if (site() && site()->is_primary()) return answer(already_linked(*site()));
    if (state_.paused()) return answer({409, "The cluster is paused. Run `pgherd ctl resume` first."});
    if (auto refused = refuse_earlier_release(*state_.seen.cluster)) return answer(std::move(*refused));
    if (auto refused = refuse_overlap(state_, api::OperationKind::site_switchover))
        return answer(std::move(*refused));
    contact_.try_link(
        *link, random_text(), [this, state = link->state, answer = std::move(answer)](Status works) mutable {
            if (!works)
                return answer(
                    {409, fmt::format("Nothing was changed, because {} did not confirm the link: {}",
                                      state.other, works.error().message)});
            write(std::move(state), std::move(answer));
        });
}

void Sites::remove(Commands::Answer answer) {
    if (auto refused = refusal(true)) return answer(std::move(*refused));
    if (!site()->is_primary())
        return answer({409,
                       "This is the replica site. To make it a cluster of its own, run `pgherd ctl site "
                       "failover` first."});
    if (!site()->leaving.empty())
        return answer({409, "A switchover is already in progress", api::Reason::busy});
    // The term has the timelines and the WAL that a promotion must respect.
    const Member* leader = state_.seen.cluster->leader_member();
    if (!leader || !leader->takes_writes())
        return answer({409,
                       "This site accepts no writes yet. If it is waiting for the other site, run `pgherd "
                       "ctl site failover` first."});
    write(std::nullopt, std::move(answer));
}

void Sites::request_switchover(bool requested, Commands::Answer answer) {
    if (auto refused = refusal(true)) return answer(std::move(*refused));
    SiteState next = *site();
    next.requested.reset();
    // Only the leader can tell that there is nothing to withdraw.
    if (!requested && (site()->requested || state_.leads() || !state_.seen.cluster->leader))
        return write(std::move(next), std::move(answer));
    if (!state_.leads()) return answer({409, "This member is not the leader."});
    const SiteReport own = own_report(next);
    if (const std::string obstacle = site::switchover_obstacle(picture(own)); !obstacle.empty())
        return answer({409, fmt::format("Cannot switch over: {}.", obstacle)});
    next.requested = state_.seen.wall;
    write(std::move(next), std::move(answer));
}

void Sites::fail_over(api::SiteFailover consent, Commands::Answer answer) {
    const std::int64_t term = consent.term;
    if (auto refused = refusal(true)) return answer(std::move(*refused));
    if (term == site()->term.number && site()->term.forced && site()->is_primary()) return answer({200, ""});
    if (term != site()->next_own_term())
        return answer(
            {409, fmt::format("The sites have changed meanwhile: a failover would now begin term {}.",
                              site()->next_own_term())});
    if (consent.overrules && *consent.overrules < site::latest_known_term_of_other(*site()))
        return answer({409, fmt::format("The sites have changed meanwhile: {} was promoted, and a failover "
                                        "would set its commits aside.",
                                        site()->other)});
    const Member* leader = state_.seen.cluster->leader_member();
    if (site()->is_primary() && leader && leader->takes_writes() && !leader->replay_lsn)
        return answer({409, "This site already accepts writes."});
    if (state_.paused()) return answer({409, "The cluster is paused. Run `pgherd ctl resume` first."});
    // An interrupted rewind or copy may have left no data, and then neither site would accept writes.
    if (std::ranges::none_of(state_.seen.cluster->members,
                             [](const auto& entry) { return entry.second.running(); }))
        return answer({409,
                       "PostgreSQL is running on no member of this site, so none can be promoted. See "
                       "`pgherd ctl status`.",
                       api::Reason::busy});
    const site::OwnData data = own_data();
    if (const SiteReport* other = recent_report();
        other && other->takes_writes && other->system_id != data.system_id)
        return answer({409, fmt::format("This site has not copied the data of {} yet.", site()->other)});
    write(site::fail_over(*site(), wish_, data, contact_.leader() ? &contact_.leader()->report : nullptr),
          std::move(answer));
}

void Sites::replace_key(Commands::Answer answer) {
    if (auto refused = refusal(true)) return answer(std::move(*refused));
    if (!state_.leads()) return answer({409, "This member is not the leader."});
    const auto refuse = [&](const std::string& why) {
        answer({409, fmt::format("Cannot replace the key: {}.", why)});
    };
    const auto refuse_for = [&](const std::string& member) {
        refuse(member +
               " runs an earlier release, has no password of its own in restapi.authentication, or cannot "
               "decrypt the link");
    };
    for (const auto& [name, member] : state_.seen.cluster->members)
        if (!member.site_key_step) return refuse_for(name.text());
    const SiteReport* other = recent_report();
    if (!other) return refuse(site()->other + " is unreachable");
    if (!other->key_step) return refuse_for("a member of " + site()->other);
    if (!keyring_.current()) return refuse(keyring_.trouble());
    SiteSecrets secrets = *keyring_.current();
    const std::string next_number = std::to_string(secrets.key_number + 1);
    if (secrets.replaces_key()) return answer({200, next_number});
    // This leader has finished a replacement that other members are still completing.
    if (std::min(site::lowest_key_step(*state_.seen.cluster), other->key_step) < secrets.key_step())
        return answer({200, std::to_string(secrets.key_number)});
    secrets.private_key = random_key();
    SiteState next = *site();
    if (!keyring_.seal_into(next, std::move(secrets))) return refuse_for(state_.config.name.text());
    write(std::move(next), then_say(next_number, std::move(answer)));
}

void Sites::exchange(std::string text, Commands::Answer answer) {
    const auto theirs = keyring_.current() ? site::open_message(text, *keyring_.current()) : std::nullopt;
    if (!theirs || theirs->report.site != site()->other)
        return answer({403, "that cluster is not linked with this site, or has removed it"});
    contact_.hear_question(*theirs, site()->term.number);
    Then respond = [this, report = theirs->report, question = theirs->question,
                    answer = std::move(answer)]() mutable {
        // An outdated term must not pass for permission to take writes.
        if (!keyring_.current() || !state_.seen.store_ok || state_.seen.doubt)
            return answer({503, "that site cannot reach its store"});
        state_.seen.pg = instance_.state();
        auto sealed = site::seal_message(message(&report, question), *keyring_.current());
        answer(sealed ? CommandAnswer{200, std::move(*sealed)} : CommandAnswer{500, sealed.error().message});
    };
    // Clients may be waiting for the news that the last record has been replayed.
    if (theirs->report.leaving && state_.seen.pg.standby())
        return instance_.observe_anew(scope_.bind(std::move(respond)));
    respond();
}

}  // namespace pgherd::agent
