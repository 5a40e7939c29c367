#include "cluster/api/site_status.h"

namespace pgherd::api {

void fields(Codec& codec, SiteStatus& status) {
    codec.always("name", status.name);
    codec.always("other", status.other);
    codec.always("primary", status.primary);
    codec.always("term", status.term);
    codec.always("failover_term", status.failover_term);
    codec.field("overrules", status.overrules);
    codec.always("takes_writes", status.takes_writes);
    codec.field("contested", status.contested);
    codec.field("silent_seconds", status.silent_seconds);
    codec.always("reachable", status.reachable);
    codec.always("other_takes_writes", status.other_takes_writes);
    codec.always("in_step", status.in_step);
    codec.always("lag_seconds", status.lag_seconds);
    codec.always("delay_seconds", status.delay_seconds);
    codec.always("missing_bytes", status.missing_bytes);
    codec.field("loss_seconds", status.loss_seconds);
    codec.field("diverged", status.diverged);
    codec.always("switchover", status.switchover);
    codec.field("logical_slots", status.logical_slots);
    codec.field("key_number", status.key_number);
    codec.field("key_fingerprint", status.key_fingerprint);
    codec.always("fails", status.fails);
    codec.always("warning", status.warning);
    codec.always("text", status.text);
    codec.field("hint", status.hint);
}

void fields(Codec& codec, SiteFailover& failover) {
    codec.always("term", failover.term);
    codec.field("overrules", failover.overrules);
}

void fields(Codec& codec, SiteAddition& addition) {
    codec.always("name", addition.name);
    codec.always("other", addition.other);
}

}  // namespace pgherd::api
