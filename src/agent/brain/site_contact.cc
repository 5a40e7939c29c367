#include "agent/brain/site_contact.h"

#include <memory>
#include <set>
#include <utility>

namespace pgherd::agent {
namespace {

constexpr Duration kSiteAnswers = std::chrono::seconds(2);

Result<site::Message> open_answer(Result<std::string> text, const SiteSecrets& secrets,
                                  const std::string& question, const std::string& own_site) {
    PGHERD_TRY(const std::string sealed, std::move(text));
    auto answer = site::open_message(sealed, secrets);
    if (!answer || answer->question != question || answer->report.site == own_site)
        return fail("the answer does not come from the other site");
    return std::move(*answer);
}

}  // namespace

void SiteContact::ask(const site::Message& own, const SiteSecrets& secrets,
                      std::vector<std::string> addresses) {
    if (rounds_.asking) return;
    const auto sealed = site::seal_message(own, secrets);
    std::set<std::string> all(addresses.begin(), addresses.end());
    all.insert(named_.begin(), named_.end());
    if (!leader_address_.empty()) all = {leader_address_};
    if (!sealed || all.empty()) return;
    rounds_.asking = true;
    rounds_.asked = clock_.now();
    outstanding_ = all.size();
    const std::uint64_t round = ++round_;
    for (const std::string& address : all)
        peers_.tell_site(address, *sealed, clock_.now() + kSiteAnswers,
                         scope_.bind([this, round, address, secrets, question = own.question,
                                      name = own.report.site](Result<std::string> text) {
                             if (round == round_)
                                 answered(address, open_answer(std::move(text), secrets, question, name));
                         }));
}

void SiteContact::try_link(const SiteLink& link, const std::string& question, Done<void> done) {
    const SiteState& own = link.state;
    const auto sealed = site::seal_message(
        {{.link = own.link, .site = own.name, .term = own.term}, {}, question}, link.secrets);
    if (!sealed || own.addresses.empty()) return done(fail("the link has no addresses"));
    // The attempt succeeds as soon as one address confirms the link, and fails when all have failed.
    struct Attempt {
        std::size_t outstanding;
        Done<void> done;

        void take(const Status& result) {
            if (outstanding == 0) return;
            outstanding = result ? 0 : outstanding - 1;
            if (outstanding == 0) done(result);
        }
    };
    const auto attempt = std::make_shared<Attempt>(own.addresses.size(), std::move(done));
    for (const std::string& address : own.addresses)
        peers_.tell_site(address, *sealed, clock_.now() + kSiteAnswers,
                         scope_.bind([attempt, link, question](Result<std::string> text) {
                             auto answer =
                                 open_answer(std::move(text), link.secrets, question, link.state.name);
                             if (answer && answer->report.term.primary != link.state.other)
                                 answer = fail("it is no longer the primary site");
                             attempt->take(answer ? Status{} : std::unexpected(answer.error()));
                         }));
}

void SiteContact::answered(const std::string& address, Result<site::Message> answer) {
    const bool from_leader = answer && answer->report.from_leader;
    const bool asked_all = std::exchange(leader_address_, from_leader ? address : "").empty();
    if (answer) {
        rounds_.answered = rounds_.asked;
        error_ = from_leader ? "" : "it has no leader";
        hear(*answer);
    } else if (rounds_.answered != rounds_.asked) {
        error_ = answer.error().message;
    }
    if (from_leader || --outstanding_ == 0) {
        ++round_;
        rounds_.asking = false;
        if (rounds_.answered != rounds_.asked && asked_all) rounds_.unanswered = rounds_.asked;
    }
    changed_();
}

// A question can be replayed, so it counts as an answer only if it names a term that is new here.
void SiteContact::hear_question(const site::Message& theirs, std::int64_t own_term) {
    if (theirs.report.term.number > std::max(own_term, rounds_.term)) rounds_.answered = clock_.now();
    hear(theirs);
    changed_();
}

void SiteContact::hear(const site::Message& theirs) {
    const SiteTerm& term = theirs.report.term;
    if (term.number < rounds_.term) return;
    rounds_.term = term.number;
    highest_ = term;
    named_ = theirs.report.addresses;
    if (!theirs.report.from_leader) return;
    leader_ = theirs;
    rounds_.heard = clock_.now();
}

void SiteContact::forget() {
    ++round_;
    rounds_ = {};
    leader_address_.clear();
    named_.clear();
    leader_.reset();
    highest_.reset();
    error_.clear();
}

}  // namespace pgherd::agent
