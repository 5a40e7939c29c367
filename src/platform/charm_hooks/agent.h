// This unit's agent, and the one of the primary, over their REST API.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "cluster/api/request.h"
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

    // `agent`: as address_of() gives it. A password is needed to change something. Any status is a reply.
    Result<api::Reply> call(const std::string& agent, const api::Request& request,
                            const std::string& password = {});
    // The body of a success, from this unit's agent.
    template <class T>
    Result<T> get(std::string path) {
        return api::accepted_as<T>(look(std::move(path)));
    }

  private:
    Result<api::Reply> look(std::string path, const std::string& agent = kAgent);

    EventLoop& loop_;
    HttpClient client_;
    std::function<std::string()> authorities_;  // empty = they are known
    Descriptor authorities_file_;  // OpenSSL takes trust anchors that are no roots only from a file
};

// Where the member's agent is, out of GET /cluster: "http://10.1.2.3:8008".
std::string address_of(const api::ClusterMember& member);

}  // namespace pgherd::juju
