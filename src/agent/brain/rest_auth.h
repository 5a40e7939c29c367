// Who may change something over the REST API.
//
// Everybody may read, as in Patroni. A caller that changes something must pass each check that is configured:
// an address on the allowlist, a client certificate, a user and password. If none is configured, only callers
// on this machine may change something; Patroni lets everybody. A request that a proxy has passed on, as its
// headers say, does not count as one from this machine. What a browser does for a page of another site is
// refused, and without credentials also what it may do for a page under a foreign name for this member. Names
// are not resolved: the allowlist has addresses, networks ("10.0.0.0/8") and "localhost".
#pragma once

#include <optional>
#include <string_view>

#include "agent/brain/state.h"
#include "lib/ports/http.h"

namespace pgherd::agent {

enum class Caller {
    anyone,   // users and their tools
    member,   // other members and their stewards: no allowlist, and not only from this machine
    gateway,  // the same, or an application's gateway
};

// Gives nothing if the caller has the right.
std::optional<HttpResponse> refuse_access(const AgentState& state, const HttpRequest& request, Caller caller);

// The PostgreSQL user as whom an application's gateway has authenticated; empty for all other callers.
std::string gateway_user(const AgentState& state, const HttpRequest& request);

// The configuration holds hashes of passwords, with which anybody could try guesses at home. They are shown
// to those who may change them. On this machine the allowlist does not apply, because the steward needs them.
bool may_see_hashes(const AgentState& state, const HttpRequest& request);

// A steward, another member or `ctl`, for whom places are reserved. Where no credentials are configured, the
// caller's word is all there is.
bool is_own_program(const AgentState& state, const HttpRequest& request);

// `network`: an address, a network in CIDR notation, or "localhost". IPv4 addresses within IPv6
// ("::ffff:10.0.0.1") are IPv4.
bool in_network(std::string_view address, std::string_view network);

// Takes the same time wherever the texts differ.
bool equal_in_constant_time(std::string_view given, std::string_view expected);

}  // namespace pgherd::agent
