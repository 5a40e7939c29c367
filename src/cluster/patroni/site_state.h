// The key `site_state` of the configuration record.
//
// It is part of that record so that one compare-and-swap changes the site's role together with
// `standby_cluster`, and so that members recall it when the store has lost its records.
#pragma once

#include <optional>

#include "cluster/model/dynamic_config.h"
#include "lib/json/codec.h"

namespace pgherd {

void fields(Codec& codec, SiteTerm& term);
void fields(Codec& codec, SiteState& state);
void fields(Codec& codec, SiteReport& report);

std::optional<SiteState> read_site_state(const JsonObject& config);
// Logins that are derived from the cluster's name are replicated, so both sites use the name in
// SiteState::link.
std::string name_for_logins(const std::optional<SiteState>& state, const std::string& own);
// How a replica site follows the other one.
struct SiteFollowing {
    bool streams = true;
    Duration delay = {};
};
// Also sets or removes `standby_cluster`.
void write_site_state(JsonObject& config, const std::optional<SiteState>& state, SiteFollowing following);
// Everybody else who writes the configuration calls this, so that no edit changes the site's role.
void keep_site_state(const JsonObject& before, JsonObject& wanted);

}  // namespace pgherd
