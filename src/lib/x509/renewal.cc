#include "lib/x509/renewal.h"

#include <algorithm>

namespace pgherd::care {
namespace {

using namespace std::chrono_literals;

constexpr int kRenewedBeforeEnd = 3;  // a third of its life
constexpr int kHeardOf = 6;           // a sixth of an authority's life
// Certificates count in whole seconds.
constexpr Duration kRounding = 1s;
// For clocks of other machines that are behind. Short lives are for tests on one machine.
constexpr Duration kMostBackdating = 1h;
constexpr int kBackdated = 100;  // a hundredth of its life

WallTime::duration coarse(Duration duration) {
    return std::chrono::duration_cast<WallTime::duration>(duration);
}

WallTime begins_to_sign(const Validity& authority) {
    return authority.from + (authority.until - authority.from) / kHeardOf;
}

// Near its end an authority could sign only what runs out at once.
bool lasts(const Validity& authority, const Lifetimes& lifetimes, WallTime now) {
    const Duration wanted = std::min(lifetimes.member, lifetimes.authority / kRenewedBeforeEnd);
    return authority.until - now >= wanted / kRenewedBeforeEnd;
}

// The newest authority that everybody has heard of. If there is none, the oldest, as it has been known for
// longer than the others.
std::optional<std::size_t> choose_signer(std::span<const Authority> authorities, const Lifetimes& lifetimes,
                                         WallTime now) {
    std::optional<std::size_t> known, oldest;
    for (std::size_t i = 0; i < authorities.size(); ++i) {
        const auto& [valid, has_key] = authorities[i];
        if (!has_key || !lasts(valid, lifetimes, now)) continue;
        if (!oldest || valid.from < authorities[*oldest].valid.from) oldest = i;
        if (now >= begins_to_sign(valid) && (!known || valid.from > authorities[*known].valid.from))
            known = i;
    }
    return known ? known : oldest;
}

}  // namespace

WallTime renewal(const Validity& certificate, Duration lifetime, WallTime now) {
    if (certificate.until - now > lifetime + kRounding) return now;
    return certificate.until - (certificate.until - certificate.from) / kRenewedBeforeEnd;
}

AuthorityPlan plan_authorities(std::span<const Authority> authorities, const Lifetimes& lifetimes,
                               WallTime now) {
    AuthorityPlan plan{.signer = choose_signer(authorities, lifetimes, now)};
    const Validity* newest = nullptr;
    for (const Authority& authority : authorities) {
        if (!authority.has_key) continue;
        if (!newest || authority.valid.from >= newest->from) newest = &authority.valid;
        if (const WallTime begin = begins_to_sign(authority.valid); begin > now)
            plan.again = std::min(plan.again, begin);
    }
    const WallTime successor = newest ? renewal(*newest, lifetimes.authority, now) : now;
    plan.successor_due = !plan.signer || successor <= now;
    plan.again = std::min(plan.again, successor);
    return plan;
}

Validity new_validity(Duration lifetime, WallTime now) {
    const Duration backdating = std::min(lifetime / kBackdated, kMostBackdating);
    return {std::chrono::floor<std::chrono::seconds>(now - coarse(backdating)),
            std::chrono::ceil<std::chrono::seconds>(now + coarse(lifetime))};
}

Validity within(Validity certificate, const Validity& authority) {
    return {std::max(certificate.from, authority.from), std::min(certificate.until, authority.until)};
}

}  // namespace pgherd::care
