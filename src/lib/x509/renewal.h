// When certificates are due, and which authority signs them.
//
// A certificate is renewed after two thirds of its life. An authority gets its successor at the same point of
// its own life. The successor is only trusted at first; it signs after a sixth of its life, when everybody
// has heard of it. The former authority stays among the trusted ones until it runs out, and what it signs
// never outlives it. So at every moment each certificate in use has an authority that all trust.
//
// Everything follows from the certificates themselves: nothing else remembers how far a change has come.
#pragma once

#include <cstddef>
#include <optional>
#include <span>

#include "lib/base/time.h"

namespace pgherd::care {

struct Validity {
    WallTime from;
    WallTime until;
    bool operator==(const Validity&) const = default;
};

struct Lifetimes {
    Duration member;     // of the certificates that an authority signs
    Duration authority;  // of the authority's own certificate
};

struct Authority {
    Validity valid;
    bool has_key = false;  // its key is here, so it can sign
};

// When a certificate is to be replaced, which may have been before now. One that lives longer than is wished
// by now is replaced at once.
WallTime renewal(const Validity& certificate, Duration lifetime, WallTime now);

struct AuthorityPlan {
    bool successor_due = false;         // make a new authority, and plan again
    std::optional<std::size_t> signer;  // keys of older authorities are no longer needed
    WallTime again = WallTime::max();   // this plan holds until then
};
AuthorityPlan plan_authorities(std::span<const Authority> authorities, const Lifetimes& lifetimes,
                               WallTime now);

// For a certificate that begins now.
Validity new_validity(Duration lifetime, WallTime now);
// What an authority signs ends with it.
Validity within(Validity certificate, const Validity& authority);

}  // namespace pgherd::care
