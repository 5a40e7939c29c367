// How the steward asks an exporter whether a scrape works.
//
// A probe takes the way of a scrape: the same port, TLS and path, and a new login to the server. It leaves
// out the figures, so its cost does not grow with the cluster. The answer is 200, or 503 with the cause.
#pragma once

namespace pgherd::probe {

// GET /metrics?probe
inline constexpr const char* kParameter = "probe";
// An exporter repeats this variable in this header. By that the steward tells its own exporter from another
// program that has taken the port.
inline constexpr const char* kIdVariable = "PGHERD_EXPORTER_ID";
inline constexpr const char* kIdHeader = "pgherd-exporter";
// The steward does not know the scrapers' password. It sends the bearer token that this key of the web
// configuration holds.
inline constexpr const char* kTokenKey = "pgherd_probe_token";

}  // namespace pgherd::probe
