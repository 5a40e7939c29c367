// What a site must keep secret. Roles are replicated with the data, so both sites use the same passwords.
#pragma once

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

struct SiteSecrets {
    std::string link;
    std::string key;  // encrypts the messages between the sites
    SiteLogin other;  // its accounts are empty until this site has been a replica
    // The other site's accounts replace all of this one's. Otherwise a password that was changed here wins.
    bool replica = false;
    bool operator==(const SiteSecrets&) const = default;
};

// What `pgherd ctl site add` writes for the new site.
struct SiteLink {
    SiteState state;
    SiteSecrets secrets;
};

}  // namespace pgherd
