// What a site must keep secret. Roles are replicated with the data, so both sites use the same passwords.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "cluster/model/site.h"

namespace pgherd {

struct SiteAccount {
    std::string username;
    std::string password;
    // The password that this site had configured when it took over the other's.
    std::string replaces = {};
    bool operator==(const SiteAccount&) const = default;
};

// How to log in to a site's PostgreSQL.
struct SiteLogin {
    std::map<std::string, SiteAccount> accounts;  // by the key in postgresql.authentication
    std::string sslmode;
    std::string authorities;  // CA certificates
    bool operator==(const SiteLogin&) const = default;
};

inline constexpr std::int64_t kStepsPerKey = 3;

struct SiteSecrets {
    std::string link;
    std::string key;  // encrypts the messages between the sites
    SiteLogin other;  // its accounts are empty until this site has been a replica
    // The other site's accounts replace all of this one's. Otherwise a password that was changed here wins.
    bool replica = false;

    // The replacement of `key` (agent/site/key_change.h).
    std::int64_t key_number = 0;   // how often it has been replaced
    std::string private_key = {};  // this site's part in the key agreement that is under way
    std::string next_key = {};     // the result, until the other site is known to have it too

    bool replaces_key() const { return !private_key.empty(); }
    // Each change of the keys increases it, so of two copies the one with the higher step is the later one.
    std::int64_t key_step() const {
        return (key_number * kStepsPerKey) + (replaces_key() ? 1 : 0) + (next_key.empty() ? 0 : 1);
    }
    bool operator==(const SiteSecrets&) const = default;
};

// What `pgherd ctl site add` writes for the new site.
struct SiteLink {
    SiteState state;
    SiteSecrets secrets;
};

}  // namespace pgherd
