// Two sites: two clusters with a store each, of which one takes writes and the other follows it.
//
// The sites share no store. Each keeps its own state in its configuration record, and reports it to the
// other. docs/adr/0023-sites.md has the design.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/endpoint.h"
#include "lib/base/lsn.h"
#include "lib/base/strong.h"
#include "lib/base/time.h"

namespace pgherd {

// On the primary site, for the other one.
inline constexpr const char* kSiteSlot = "pgherd_site";

// Keys of the configuration that only agents write. The last two outlast the link.
inline constexpr const char* kSiteStateKey = "site_state";
inline constexpr const char* kSiteAccountsKey = "site_accounts";    // see cluster/spec/site_accounts.h
inline constexpr const char* kSitePasswordsKey = "site_passwords";  // SiteState::secrets, without the link

// A period in which one site is the primary site. The first site has the odd numbers and the second the even
// ones, so the two never begin different terms with the same number. The higher number wins, unless both
// terms were begun by failovers that did not know of each other.
struct SiteTerm {
    std::int64_t number = 1;
    std::string primary;
    bool forced = false;  // by a failover, so the other site may have commits of its own
    // The following two apply to data with this identifier.
    SystemId system_id = {};
    Timeline used_timeline = {};  // the primary site promotes only to later ones
    // After a switchover: where the shutdown checkpoint of the former primary site begins.
    std::optional<WalPosition> last_record = {};
    // After a failover: it overrules the other site's terms up to this one. Version 0.3 does not record it.
    std::optional<std::int64_t> overrules = {};
    bool operator==(const SiteTerm&) const = default;
};

// The key `site_state` of the configuration. Only agents write it.
struct SiteState {
    std::string link;  // identifies the pair of sites: the first cluster's name, a slash, and a random text
    std::string name;
    std::string other;
    SiteTerm term;
    bool term_is_shared = false;  // the other site is known to have reached this term

    // The other site's term, if it conflicts with this one. Neither site takes writes until the next
    // failover.
    std::optional<SiteTerm> rival = {};

    // The other site, as it was last heard of. No addresses: it has never connected.
    std::vector<std::string> addresses = {};  // of its REST APIs
    Endpoint server = {};                     // its leader's PostgreSQL
    bool other_streams = false;               // as a replica, so it needs a slot
    bool other_sends_accounts = false;        // version 0.3 does not
    int major = 0;                            // of PostgreSQL on the primary site

    std::optional<WallTime> requested = {};  // an administrator has asked for a switchover in this term
    // This member is stopping the primary to hand over. No member takes writes until that is withdrawn.
    MemberName leaving = {};
    // A value of `site.primary` from before this term. It must not switch the sites back.
    std::string outdated_wish = {};
    std::vector<SystemId> former_data = {};  // that was replaced by a copy of the other site's
    std::string secrets = {};                // SiteSecrets, encrypted
    std::int64_t key_step = 0;               // their key_step(), for a member that cannot decrypt them

    bool is_primary() const { return term.primary == name; }
    std::int64_t next_own_term() const {
        if (rival && rival->number > term.number) return rival->number + 1;
        return term.number + (is_primary() ? 2 : 1);
    }
    // Whether an administrator has promoted each site without knowing that the other one was promoted too.
    bool conflicts_with(const SiteTerm& theirs) const {
        if (!is_primary() || theirs.primary != other || !term.forced || !theirs.forced) return false;
        if (term_is_shared && theirs.number < term.number) return false;
        const SiteTerm& higher = term.number > theirs.number ? term : theirs;
        const std::int64_t lower = std::min(term.number, theirs.number);
        return higher.overrules.value_or(lower) < lower;
    }
    bool operator==(const SiteState&) const = default;
};

// What a member tells the other site.
struct SiteReport {
    std::string link;
    std::string site;
    SiteTerm term;
    std::vector<std::string> addresses = {};
    bool from_leader = false;

    // Only the leader knows the rest.
    Endpoint server = {};
    bool takes_writes = false;
    bool checkpointed = false;  // since its promotion, so it can be the source of a rewind
    SystemId system_id = {};
    int major = 0;
    WalPosition position = {};
    Lsn replayed = {};
    Timeline restored = {};  // on which the data of the latest restore begins
    Lsn slot = {};           // from where the primary site keeps WAL for the other
    bool streams = false;
    Duration lag = {};
    Duration delay = {};
    std::vector<std::string> logical_slots = {};  // of the primary
    // The digest of the primary site's accounts, or "" if this site has none to go by. Version 0.3 omits it.
    std::optional<std::string> accounts = {};

    // The lowest Member::site_key_step of its members. Absent: one of them cannot replace the link's key.
    std::optional<std::int64_t> key_step = {};

    bool requests = false;      // see SiteState::requested
    std::string wish = {};      // `site.primary`, unless it is outdated
    bool leaving = false;       // see SiteState::leaving
    std::string obstacle = {};  // why it cannot take part in a switchover now
};

// Either site has a request, or both specs name the replica site.
inline bool wants_switchover(const SiteState& state, const std::string& wish, const SiteReport& other) {
    const bool both_wish = wish == other.wish && wish == (state.is_primary() ? state.other : state.name);
    return other.term.number == state.term.number && (state.requested || other.requests || both_wish);
}

}  // namespace pgherd
