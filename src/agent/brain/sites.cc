#include "agent/brain/sites.h"

#include <utility>

#include <fmt/format.h>

#include "agent/brain/gate.h"
#include "agent/brain/site_report.h"
#include "agent/site/key_change.h"
#include "cluster/model/default_ports.h"
#include "cluster/model/server_version.h"
#include "cluster/patroni/dynamic_config.h"
#include "cluster/patroni/site_files.h"
#include "cluster/patroni/site_state.h"
#include "cluster/spec/cluster_document.h"
#include "cluster/spec/site_accounts.h"

namespace pgherd::agent {

using namespace std::chrono_literals;

namespace {

constexpr const char* kConfigRecord = "config";
// The primary site asks only if the replica's questions do not arrive.
constexpr Duration kReplicaAsks = 2s;
constexpr Duration kPrimaryAsks = 3s;
constexpr Duration kLookForBinaries = 10s;
constexpr std::size_t kLargestAccountsInRequest = std::size_t{512} * 1024;  // the REST API accepts 1 MB

// A cluster that joins a site of version 0.3 must not set its former passwords again when it becomes the
// primary site.
void forget_users_passwords(JsonObject& config) {
    std::error_code absent;
    Json* care = config.if_contains("pgherd");
    Json* users = care ? care->find_pointer("/users", absent) : nullptr;
    if (!users || !users->is_object()) return;
    for (auto& [name, user] : users->get_object())
        if (user.is_object()) user.get_object().erase("password");
}

CommandAnswer config_is_busy() {
    return {409, "Another change of the configuration is already in progress", api::Reason::busy};
}

}  // namespace

Sites::Sites(AgentState& state, StoreMirror& mirror, Instance& instance, Ports ports,
             std::function<void()> changed)
    : state_(state),
      mirror_(mirror),
      instance_(instance),
      ports_(ports),
      changed_(std::move(changed)),
      keyring_(state, ports.host),
      contact_(ports.peers, ports.clock, changed_) {}

void Sites::configure(const JsonObject& config) {
    wish_ = read_care(config).value_or(Care{}).site;
    accounts_.configure(config);
}

// --- what is known

const SiteReport* Sites::recent_report() const {
    const auto& leader = contact_.leader();
    return leader && ports_.clock.now() - contact_.rounds().heard < site::kSilence ? &leader->report
                                                                                   : nullptr;
}

SiteReport Sites::own_report(const SiteState& site) const {
    SiteReport report = describe_site(
        state_, site, wish_, ports_.host ? ports_.host->lasting_addresses() : std::vector<std::string>());
    const auto commit_age = state_.seen.pg.replayed_timestamp.transform(
        [&](WallTime committed) { return Duration(state_.seen.wall - committed); });
    if (!site.is_primary()) report.lag = lag_.at(ports_.clock.now(), recent_report() != nullptr, commit_age);
    if (report.from_leader) report.accounts = accounts_.digest(site);
    return report;
}

site::Message Sites::message(const SiteReport* theirs, std::string question) const {
    site::Message own{own_report(*site()), keyring_.own_login(), std::move(question)};
    if (theirs && own.report.from_leader) own.accounts = accounts_.wanted_by(*theirs, *site());
    if (const SiteSecrets* secrets = keyring_.current()) own.offer = site::key_offer(*secrets, own.report);
    return own;
}

site::Picture Sites::picture(const SiteReport& own) const {
    const Instant now = ports_.clock.now();
    const auto& leader = contact_.leader();
    return {.state = *site(),
            .wish = wish_,
            .own = own,
            .other = leader ? &leader->report : nullptr,
            .silent = now - (leader ? contact_.rounds().heard : speaks_since_.value_or(now)),
            .error = contact_.error(),
            .local_trouble = keyring_.trouble().empty() ? lacking_binaries_ : keyring_.trouble(),
            .highest_term_heard = contact_.rounds().term,
            .since_complete = lag_.since_complete(now),
            .last_position = lag_.last_position(),
            .secrets = keyring_.current()};
}

site::OwnData Sites::own_data() const {
    return {state_.seen.cluster->initialize.value_or(SystemId()),
            {ha::unused_timeline(state_.seen).value - 1}};
}

std::string Sites::random_text() {
    return fmt::format("{:016x}{:016x}", ports_.random.next(), ports_.random.next());
}

void Sites::follow_link() {
    const std::string link = site() ? site()->link : "";
    const std::int64_t term = site() ? site()->term.number : 0;
    if (std::exchange(link_, link) != link) {
        contact_.forget();
        speaks_since_.reset();
    }
    if (std::exchange(term_, term) == term) return;
    lag_ = {};
    if (site())
        ports_.log.info("site", fmt::format("{} is the primary site in term {}", site()->term.primary, term));
}

// Each member needs them before it gives up its data for a copy of another version.
void Sites::prepare_version() {
    const SiteReport* other = recent_report();
    const int major = other && other->takes_writes ? other->major : site()->major;
    const Instant now = ports_.clock.now();
    const bool has_them = site()->is_primary() || major == 0 || major == prepared_major_ ||
                          major == major_of(state_.seen.pg.server_version);
    if (has_them || !ports_.host) return lacking_binaries_.clear();
    if (!lacking_binaries_.empty() && now < prepare_again_) return;
    prepare_again_ = now + kLookForBinaries;
    const Status prepared = ports_.host->prepare_version(major);
    if (prepared) prepared_major_ = major;
    lacking_binaries_ =
        prepared ? "" : fmt::format("cannot copy {}: {}", site()->other, prepared.error().message);
}

void Sites::measure_lag() {
    if (site()->is_primary()) return;
    const SiteReport* other = recent_report();
    const Instant heard = contact_.rounds().heard;
    if (other && other->takes_writes && std::exchange(sampled_, heard) != heard)
        lag_.primary_is_at(other->position.lsn, heard);
    const PostgresState& pg = state_.seen.pg;
    // Positions on a diverged timeline, or of other data, prove nothing.
    if (pg.standby() && other && pg.system_id == other->system_id && pg.timeline == other->position.timeline)
        lag_.replica_is_at(pg.replayed);
}

void Sites::observe() {
    follow_link();
    keyring_.step();
    state_.site_key_step = keyring_.key_step();
    ha::OtherSite& seen = state_.seen.other_site;
    seen = contact_.rounds();
    if (!site()) return;
    prepare_version();
    measure_lag();
    seen.conflicts = contact_.highest_term() && site()->conflicts_with(*contact_.highest_term());
    seen.has_binaries = lacking_binaries_.empty();
    const SiteReport* other = recent_report();
    if (!other) return;
    seen.report = *other;
    if (!speaks_for_site(state_)) return;
    if (std::exchange(accounts_heard_, seen.heard) != seen.heard) accounts_.hear(*contact_.leader(), *site());
    seen.lacks_accounts = other->accounts && other->accounts != accounts_.digest(*site());
    seen.switchover_wanted = wants_switchover(*site(), site::wish_in_force(*site(), wish_), *other);
    if (!seen.switchover_wanted) return;
    const SiteReport own = own_report(*site());
    seen.switchover_due =
        site::switchover_obstacle(picture(own)).empty() && !steward_has_yet_to_report(state_);
}

// --- what is done

void Sites::maintain() {
    next_due_ = Instant::max();
    const JsonObject& document = state_.seen.config.document;
    const bool was_linked = document.contains(kSiteAccountsKey) || document.contains(kSitePasswordsKey);
    if (!site() && was_linked && state_.seen.store_ok && speaks_for_site(state_))
        store(with_inheritance(document, std::nullopt), {});
    if (!site() || !state_.seen.cluster) return state_.site.reset();
    if (!speaks_for_site(state_))
        speaks_since_.reset();
    else if (!speaks_since_)
        speaks_since_ = ports_.clock.now();
    if (state_.seen.store_ok && !state_.seen.doubt) settle();
    if (speaks_since_) keep_in_contact();
    const SiteReport own = own_report(*site());
    state_.site = site::describe(picture(own));
}

SiteSecrets Sites::wanted_secrets(const SiteState& site, const SiteReport* other) {
    // Only a site that takes writes has passwords that are known to be in force.
    SiteSecrets wanted =
        keyring_.with_login(other && other->position.lsn.valid() ? &contact_.leader()->login : nullptr,
                            !site.is_primary() && other && other->takes_writes);
    if (!other || (!contact_.leader()->offer && !wanted.replaces_key())) return wanted;
    return site::follow_key_change(std::move(wanted), own_report(site), *contact_.leader(),
                                   [this] { return random_key(); });
}

void Sites::settle() {
    SiteState next = *site();
    const site::OwnData data = own_data();
    if (const auto& term = contact_.highest_term())
        next = site::follow_term(next, *term, wish_, data.system_id);
    if (speaks_since_) {
        const SiteReport* other = recent_report();
        if (other) next = site::note_other_site(next, *other);
        next = site::drop_outdated_requests(next, wish_, state_.seen.wall);
        if (keyring_.secrets()) keyring_.seal_into(next, wanted_secrets(next, other));
        const bool other_is_down = other ? !other->takes_writes : contact_.rounds().unanswered.has_value();
        if (wish_.failover_term == next.next_own_term() && other_is_down && state_.seen.pg.standby())
            next =
                site::fail_over(next, wish_, data, contact_.leader() ? &contact_.leader()->report : nullptr);
    }
    // The leader also keeps `standby_cluster` in line with the spec.
    if (speaks_since_ || next != *site()) write(std::move(next));
}

void Sites::keep_in_contact() {
    const ha::OtherSite& rounds = contact_.rounds();
    const SiteReport own = own_report(*site());
    const std::string news =
        fmt::format("{} {} {} {} {} {} {} {} {} {}", own.term.number, own.restored.value, own.takes_writes,
                    own.checkpointed, own.requests, own.wish, own.obstacle, own.accounts.value_or(""),
                    state_.seen.other_site.lacks_accounts, own.key_step.value_or(0));
    const Instant last =
        std::max(rounds.asked.value_or(Instant{}), site()->is_primary() ? rounds.heard : Instant{});
    const Instant due = last + (site()->is_primary() ? kPrimaryAsks : kReplicaAsks);
    if (rounds.asking) return;
    if (news == told_ && ports_.clock.now() < due) {
        if (!site()->addresses.empty()) next_due_ = due;
        return;
    }
    told_ = news;
    ask();
}

void Sites::ask() {
    const SiteSecrets* secrets = keyring_.current();
    if (!secrets) return;
    std::vector<std::string> addresses = site()->addresses;
    for (const std::string& peer : wish_.peers)
        if (const auto endpoint = parse_endpoint(peer, kDefaultRestPort))
            addresses.push_back(site_api_url(*endpoint));
    site::Message own = message(recent_report(), random_text());
    // The answer to the other site's own question has them instead.
    const std::size_t copies = secrets->next_key.empty() ? 1 : 2;
    if (own.accounts && copies * to_text(*own.accounts).size() > kLargestAccountsInRequest)
        own.accounts.reset();
    contact_.ask(own, *secrets, std::move(addresses));
}

void Sites::hand_over(const SiteTerm& term) {
    write(site::enter_term(*site(), term, wish_));
}

void Sites::write(std::optional<SiteState> site, Commands::Answer answer) {
    JsonObject document = state_.seen.config.document;
    const bool follows = site && !site->is_primary();
    if (follows && !state_.seen.config.site && !site->other_sends_accounts) forget_users_passwords(document);
    if (follows && state_.seen.config.site && state_.seen.config.site->is_primary() &&
        site->other_sends_accounts)
        hand_over_accounts(document);
    write_site_state(document, site,
                     {.streams = wish_.source != SiteSource::repository, .delay = wish_.delay});
    store(with_inheritance(std::move(document), site), std::move(answer));
}

// What this site has taken over from the other stays in force without the link.
JsonObject Sites::with_inheritance(JsonObject document, const std::optional<SiteState>& site) {
    const bool has_steward = state_.config.document.contains("steward");
    const bool confirmed = !has_steward || state_.steward.report.duty("accounts").confirmed;
    if (speaks_for_site(state_)) accounts_.update(document, site, confirmed);
    if (const std::string passwords = site ? "" : keyring_.sealed_without_link(); passwords.empty())
        document.erase(kSitePasswordsKey);
    else
        document[kSitePasswordsKey] = passwords;
    return document;
}

void Sites::store(const JsonObject& document, Commands::Answer answer) {
    if (!answer) answer = [](const CommandAnswer&) {};
    const ClusterView& view = *state_.seen.cluster;
    if (document == state_.seen.config.document) return answer({200, ""});
    // A new site has its configuration only in memory until the first copy is complete.
    if (!view.config_revision && !view.initialize) {
        if (auto config = parse_dynamic_config(document)) state_.seen.config = std::move(*config);
        configure(state_.seen.config.document);
        changed_();
        return answer({200, ""});
    }
    if (!view.config || view.config->document != state_.seen.config.document ||
        mirror_.writing(kConfigRecord))
        return answer(config_is_busy());
    mirror_.write({kConfigRecord, IfRevision{*view.config_revision}, to_text(document), {}}, kWriteLimit,
                  [answer = std::move(answer)](Result<Revision> result) mutable {
                      if (result) return answer({200, ""});
                      if (result.error().code == ErrorCode::conflict) return answer(config_is_busy());
                      answer({502, "Could not write to the store: " + result.error().message});
                  });
}

void Sites::complete(Upstream& upstream) const {
    if (!site() || !keyring_.secrets() || upstream.none()) return;
    const SiteLogin& login = keyring_.secrets()->other;
    upstream.options = {
        {"sslmode", login.sslmode},
        {"sslrootcert", login.sslmode == "verify-ca" ? site_authorities_path(state_.config.postgres) : ""}};
}

}  // namespace pgherd::agent
