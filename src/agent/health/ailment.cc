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
    {Ailment::hangs, "hangs", "PostgreSQL of {} runs, but does not answer.",
     "Check its processes and its disk."},
    {Ailment::refuses_logins, "refuses_logins",
     "PostgreSQL of {} refuses logins, because it recovers from a crash or stops.",
     "If that lasts, see its log."},
    {Ailment::not_promoted, "not_promoted", "{} leads, but is not promoted yet.",
     "If that lasts, see its log."},
    {Ailment::connections_used_up, "connections_used_up", "All connections of {} are in use.",
     "End idle sessions, use the pooler, or raise max_connections."},
    {Ailment::commits_wait, "commits_wait",
     "Commits on {} wait for synchronous standbys that do not confirm them.", "Bring a standby back."},
    {Ailment::read_only, "read_only", "{} refuses writes, because default_transaction_read_only is on.",
     "Reset that parameter."},
    {Ailment::replay_blocked, "replay_blocked", "A query on {} blocks replay, so its readers get old data.",
     "Cancel the query, or lower max_standby_streaming_delay."},
    {Ailment::replay_paused, "replay_paused", "Replay is paused on {}, so its readers get old data.",
     "Call pg_wal_replay_resume() there."},
    {Ailment::replay_limits, "replay_limits",
     "Replay on {} stands still, because max_connections or a similar limit is lower than on the primary.",
     "Restart the member."},
    {Ailment::replay_restore_command, "replay_restore_command",
     "Replay on {} stands still, because restore_command hangs.", "Check the archive."},
    {Ailment::replay_stalled, "replay_stalled", "Replay on {} stands still, so its readers get old data.",
     "Check its disk and PostgreSQL's log."},
    {Ailment::diverged, "diverged",
     "{} has commits that the leader lacks, so it does not follow it and gets no readers.",
     "Save what you need from it, and then run `pgherd ctl reinit --force` for it."},
    {Ailment::other, "other", "{} does not serve its clients.", "Its own GET /patroni says why."},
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
