// Replaces the key of a link, so that the old key and the recorded messages do not reveal the new one.
//
// Both sites take the same three steps, and store each before they tell the other site of it:
//
// 1. A site draws a private key, because an administrator asks for it or because the other site makes an
//    offer. Once all its members have that key, its leader offers the public key.
// 2. With the other site's offer it computes the next key, and then uses both keys.
// 3. It drops the old key when a message shows that the other site has the next one too.
//
// So the sites always have a key in common, and a new leader continues from the stored step.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "agent/site/envelope.h"
#include "cluster/model/cluster.h"

namespace pgherd::site {

// For SiteReport::key_step.
std::optional<std::int64_t> lowest_key_step(const ClusterView& view);

// `own`: the report of this site's leader.
std::optional<KeyOffer> key_offer(const SiteSecrets& secrets, const SiteReport& own);
// The secrets after a message of the other site's leader. `draw` gives a new private key.
SiteSecrets follow_key_change(SiteSecrets secrets, const SiteReport& own, const Message& theirs,
                              const std::function<std::string()>& draw);

// Lets an administrator verify that both sites have the same key, without revealing it.
std::string key_fingerprint(const SiteSecrets& secrets);

}  // namespace pgherd::site
