// The bodies below /site. docs/reference/rest-api.md describes each key.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "lib/json/codec.h"

namespace pgherd::api {

struct SiteStatus {
    std::string name;
    std::string other;
    std::string primary;
    std::int64_t term = 0;
    std::int64_t failover_term = 0;              // that a failover to this site would begin
    std::optional<std::int64_t> overrules = {};  // the other site's last term that it would overrule
    bool takes_writes = false;
    bool contested = false;  // both sites were promoted, and neither takes writes

    // Only the leader is in contact with the other site.
    std::optional<std::int64_t> silent_seconds;  // since it was last heard; absent if it never was
    bool reachable = false;
    bool other_takes_writes = false;
    bool in_step = false;  // the replica site has reached this term, and replays the primary's timeline
    std::int64_t lag_seconds = 0;
    std::int64_t delay_seconds = 0;
    std::uint64_t missing_bytes = 0;                // of WAL that the other site had when it was last heard
    std::optional<std::int64_t> loss_seconds = {};  // a failover loses no older commit; absent if unknown
    bool diverged =
        false;  // the other site's data has gone back or was replaced, and this site has not followed
    bool switchover = false;                      // is requested or under way
    std::vector<std::string> logical_slots = {};  // on the primary site; the replica site has no copies

    // How often the link's key has been replaced on all members of both sites. Absent if that is not known.
    std::optional<std::int64_t> key_number = {};
    std::string key_fingerprint = {};  // of the key in use here, once it has been replaced

    bool fails = false;
    bool warning = false;
    std::string text;
    std::string hint;

    bool is_primary() const { return primary == name; }
    // That version reports neither `loss_seconds` nor `diverged`, so their absence means nothing.
    bool is_from_version_0_3() const { return !overrules; }
};

// The body of POST /site/failover: what the status said when the administrator consented.
struct SiteFailover {
    std::int64_t term = 0;
    std::optional<std::int64_t> overrules = {};
};

// The body of POST /site, which answers with the link.
struct SiteAddition {
    std::string name;
    std::string other;
};

void fields(Codec& codec, SiteStatus& status);
void fields(Codec& codec, SiteFailover& failover);
void fields(Codec& codec, SiteAddition& addition);

}  // namespace pgherd::api
