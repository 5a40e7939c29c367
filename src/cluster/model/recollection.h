// What a member recalls of the store: enough to tell that the store has lost records, and to put them back.
//
// Each member keeps it on its disk, and tells it in `GET /patroni`. Its revisions are those of the era `era`.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cluster/model/cluster.h"

namespace pgherd {

struct Recollection {
    std::string scope;
    SystemId system_id;  // 0: nothing is recalled
    std::int64_t era = 0;
    MemberName leader;    // who had the lock last …
    Revision leadership;  // … by this revision of the leader record
    Timeline timeline;    // the highest on which a leader has published that it runs
    SyncRecord sync;
    TimelineClaim claim;
    Revision config_revision;
    std::string config_hash;
    // All who may lead next or are named in `sync`, with the address of their REST API, if that is known.
    std::map<MemberName, std::string> members;
    std::vector<std::string> retain_slots;  // of `status`: it also names the members that may not lead
    // From the file of an older pgherd, which has nothing but names: `members` are those of a lost `sync`.
    bool names_only = false;

    bool empty() const { return system_id == SystemId(); }
};

}  // namespace pgherd
