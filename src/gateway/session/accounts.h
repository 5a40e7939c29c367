// A port: where a session learns whether a server would admit its client, and which password to expect.
#pragma once

#include <functional>
#include <string>

#include "gateway/auth/known_password.h"
#include "gateway/policy/hba.h"
#include "gateway/policy/routes.h"

namespace pgherd::gateway {

struct Applicant {
    Startup startup;
    Origin origin;
};

struct Account {
    std::string stored_password;  // empty if there is no such user, or no valid password
    bool allows_md5 = false;
    bool being_imported = false;  // the client's database
    KnownPasswordPtr password = {};
};

class Accounts {
  public:
    virtual ~Accounts() = default;
    // May be called from any thread. `done` is called once, on any thread. The error kConnectionFailure means
    // that the server could not be asked.
    virtual void look_up(Server server, Applicant applicant, std::function<void(Outcome<Account>)> done) = 0;
};

}  // namespace pgherd::gateway
