// Tells whoever reads a trace what the agents decide, answer and write. None of it counts for the run's hash.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "agent/ha/decision.h"
#include "lib/ports/http.h"
#include "sim/store/sim_store.h"
#include "sim/trace.h"

namespace pgherd::sim {

class Narrator {
  public:
    Narrator(Trace& trace, VirtualClock& clock, StoreServer& store);

    void decided(const ha::Observation& seen, const ha::Decision& decision);
    void answered(int member, const HttpRequest& question, const HttpResponse& answer);

  private:
    void look_at_the_store();

    Trace& trace_;
    StoreServer& store_;
    std::map<MemberName, std::string> decisions_;  // the last one of each member
    std::map<MemberName, std::string> receivers_;  // to whom each member last saw its server send WAL
    std::map<std::string, std::string> records_;   // the store as it was last told
    std::shared_ptr<void> listening_;
};

}  // namespace pgherd::sim
