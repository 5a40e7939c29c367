// This unit's agent, and the one of the primary, over their REST API.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "lib/base/descriptor.h"
#include "lib/http/client.h"
#include "platform/charm/facts.h"

namespace pgherd::juju {

inline constexpr const char* kAgent = "http://127.0.0.1:8008";
inline constexpr const char* kAgentUser = "pgherd";

class Agent {
  public:
    // `authorities`: gives the certificates by which other units' agents are verified. It is called once,
    // when one of them is asked.
    Agent(EventLoop& loop, std::function<std::string()> authorities)
        : loop_(loop),
          client_(loop, {.connect_timeout = std::chrono::seconds(1)}),
          authorities_(std::move(authorities)) {}

    // What this unit's agent says of the cluster. Nothing: it does not answer, or knows nothing yet.
    // `with_accounts`: also what the steward beside the primary says of them.
    std::optional<charm::Cluster> cluster(const std::string& member, bool with_accounts);

    // `where`: the whole URL. A password is needed to change something. An answer that is no success is an
    // error with its text.
    Result<std::string> call(std::string method, std::string where, std::string body = {},
                             const std::string& password = {}, Duration limit = std::chrono::seconds(5));
    Result<JsonObject> get(const std::string& where);

  private:
    EventLoop& loop_;
    HttpClient client_;
    std::function<std::string()> authorities_;  // empty = they are known
    Descriptor authorities_file_;  // OpenSSL takes trust anchors that are no roots only from a file
};

// Where the member's agent is, out of GET /cluster: "http://10.1.2.3:8008".
std::string address_of(const JsonObject& member);

}  // namespace pgherd::juju
