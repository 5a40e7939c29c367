#include "agent/health/ailment.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "lib/json/fields.h"

namespace pgherd::health {
namespace {

constexpr std::string_view kRecordKey = "ailment";

struct Wording {
    Ailment ailment;
    std::string_view name;
    std::string_view text;  // {} is the member
    std::string_view remedy;
};

constexpr auto kWordings = std::to_array<Wording>({
    {Ailment::none, "", "", ""},
    {Ailment::hangs, "hangs", "PostgreSQL on {} is running but not responding.",
     "Check its processes and its disk."},
    {Ailment::refuses_logins, "refuses_logins",
     "PostgreSQL on {} is rejecting connections because it is in crash recovery or shutting down.",
     "If this persists, see its log."},
    {Ailment::not_promoted, "not_promoted", "{} is the leader, but has not been promoted yet.",
     "If this persists, see its log."},
    {Ailment::connections_used_up, "connections_used_up", "All connection slots on {} are in use.",
     "Terminate idle sessions, use the pooler, or increase max_connections."},
    {Ailment::commits_wait, "commits_wait",
     "Commits on {} are waiting for synchronous standbys that do not acknowledge them.",
     "Bring a standby back online."},
    {Ailment::read_only, "read_only", "{} rejects writes because default_transaction_read_only is on.",
     "Reset that parameter."},
    {Ailment::replay_blocked, "replay_blocked",
     "A query on {} is blocking WAL replay, so reads there return stale data.",
     "Cancel the query, or lower max_standby_streaming_delay."},
    {Ailment::replay_paused, "replay_paused", "WAL replay is paused on {}, so reads there return stale data.",
     "Call pg_wal_replay_resume() there."},
    {Ailment::replay_limits, "replay_limits",
     "WAL replay on {} is stalled because max_connections or a similar setting is lower than on the primary.",
     "Restart the member."},
    {Ailment::replay_restore_command, "replay_restore_command",
     "WAL replay on {} is stalled because restore_command is hanging.", "Check the archive."},
    {Ailment::replay_stalled, "replay_stalled",
     "WAL replay on {} is stalled, so reads there return stale data.",
     "Check its disk and PostgreSQL's log."},
    {Ailment::diverged, "diverged",
     "{} has commits that are missing on the leader, so it is not replicating and receives no read traffic.",
     "Save any data you need from it, and then run `pgherd ctl reinit --force` for it."},
    {Ailment::other, "other", "{} is not serving clients.", "See GET /patroni on that member for details."},
});

const Wording& wording_of(Ailment ailment) {
    return *std::ranges::find(kWordings, ailment, &Wording::ailment);
}

}  // namespace

std::string_view to_string(Ailment ailment) {
    return wording_of(ailment).name;
}

Ailment parse_ailment(std::string_view name) {
    const auto* found = std::ranges::find(kWordings, name, &Wording::name);
    return found == kWordings.end() ? Ailment::other : found->ailment;
}

std::string describe(Ailment ailment, const MemberName& member) {
    return fmt::format(fmt::runtime(wording_of(ailment).text), member.text());
}

std::string_view remedy(Ailment ailment) {
    return wording_of(ailment).remedy;
}

bool stops_replay(Ailment ailment) {
    return ailment >= Ailment::replay_blocked && ailment <= Ailment::replay_stalled;
}

bool turns_clients_away(Ailment ailment) {
    return ailment == Ailment::hangs || ailment == Ailment::refuses_logins || ailment == Ailment::diverged ||
           stops_replay(ailment);
}

Ailment ailment_in(const Member& record) {
    return parse_ailment(text_in(record.unknown, kRecordKey));
}

Ailment ailment_in(const api::MemberStatus& status) {
    if (!status.ailment.empty()) return parse_ailment(status.ailment);
    // Patroni and earlier releases name no ailment, but these can be told from their answers.
    if (status.unresponsive) return Ailment::hangs;
    if (status.xlog && status.xlog->paused) return Ailment::replay_paused;
    const bool replays = status.xlog && status.xlog->replayed_location;
    return status.role == Role::primary && replays ? Ailment::not_promoted : Ailment::none;
}

void note_ailment(Member& record, Ailment ailment) {
    if (ailment == Ailment::none)
        record.unknown.erase(kRecordKey);
    else
        record.unknown[kRecordKey] = to_string(ailment);
}

}  // namespace pgherd::health
