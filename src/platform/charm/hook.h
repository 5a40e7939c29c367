// One hook from beginning to end, on a world that a test can replace.
#pragma once

#include "platform/charm/changes.h"
#include "platform/charm/facts.h"

namespace pgherd::charm {

// Juju, the workload container and the cluster, as a hook reaches them.
//
// What Juju buffers (secrets, grants, relation data) takes effect when the hook has ended well; everything
// else at once.
class World {
  public:
    virtual ~World() = default;

    virtual Result<Facts> gather() = 0;
    virtual Status answer(const Question& question, Facts& facts) = 0;

    // Errors of these mean that the container or the cluster is away. A later hook does it.
    virtual Status deliver(const Delivery& delivery) = 0;
    virtual Status watch(const std::string& question) = 0;
    virtual Status configure(const JsonObject& patch) = 0;
    virtual Status command(const api::Request& request) = 0;
    // Makes a new link, and offers it in the relation `replication-offer`.
    virtual Status renew_link() = 0;

    virtual Status add_secret(const NewSecret& secret) = 0;
    virtual Status change_secret(const ChangedSecret& secret) = 0;
    virtual Status remove_secret(const std::string& id) = 0;
    virtual Status grant(const Grant& grant) = 0;
    virtual Status write(const BagChange& change) = 0;
    virtual Status set_status(const UnitStatus& status, const std::string& version) = 0;
    // Has Juju run another hook soon.
    virtual void look_again() = 0;
    virtual void note(const std::string& text) = 0;
};

// An error makes the hook fail, and Juju repeats it.
Status run_hook(World& world);

}  // namespace pgherd::charm
