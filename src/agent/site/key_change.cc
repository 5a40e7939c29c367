#include "agent/site/key_change.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "postgres/scram/key_agreement.h"
#include "postgres/scram/scram.h"

namespace pgherd::site {

std::optional<std::int64_t> lowest_key_step(const ClusterView& view) {
    if (view.members.empty()) return std::nullopt;
    // An absent step compares as the lowest.
    const auto step_of = [](const auto& entry) { return entry.second.site_key_step; };
    return step_of(*std::ranges::min_element(view.members, {}, step_of));
}

std::optional<KeyOffer> key_offer(const SiteSecrets& secrets, const SiteReport& own) {
    const bool all_members_have_it = own.key_step > secrets.key_number * kStepsPerKey;
    if (!secrets.replaces_key() || !all_members_have_it) return std::nullopt;
    return KeyOffer{secrets.key_number + 1, base64_encode(public_key_of(secrets.private_key))};
}

SiteSecrets follow_key_change(SiteSecrets secrets, const SiteReport& own, const Message& theirs,
                              const std::function<std::string()>& draw) {
    if (!secrets.next_key.empty() && theirs.opened_with == secrets.next_key) {
        secrets.key = std::exchange(secrets.next_key, "");
        secrets.private_key.clear();
        ++secrets.key_number;
        return secrets;
    }
    if (!theirs.offer || theirs.offer->number != secrets.key_number + 1 || !own.key_step) return secrets;
    const std::string private_key = secrets.replaces_key() ? secrets.private_key : draw();
    if (const auto agreed =
            agreed_secret(private_key, base64_decode(theirs.offer->public_key).value_or(""))) {
        secrets.private_key = private_key;
        secrets.next_key = base64_encode(hmac_sha256(secrets.key, *agreed));
    }
    return secrets;
}

std::string key_fingerprint(const SiteSecrets& secrets) {
    constexpr std::size_t kBytes = 16;
    std::string text;
    for (const char byte : hmac_sha256(secrets.key, "pgherd site fingerprint").substr(0, kBytes))
        text += fmt::format("{:02x}", static_cast<unsigned char>(byte));
    return text;
}

}  // namespace pgherd::site
