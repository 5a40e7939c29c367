// Notes become changes in three steps: who had the lock and when (reigns), when a primary began to take
// writes, and what was noted between the beginning of the trouble and that.
#include "cluster/history/change.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <optional>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "cluster/history/sessions.h"
#include "lib/json/fields.h"

namespace pgherd::story {
namespace {

using Notes = std::vector<Note>;

struct Reign {
    std::string leader;
    WallTime since;
};

// Those of one moment stay as they are: a member notes several things at once.
Notes in_order(Notes notes) {
    std::multimap<WallTime, Note> ordered;
    for (Note& note : notes) ordered.emplace(note.time, std::move(note));
    Notes all;
    for (auto& [time, note] : ordered) all.push_back(std::move(note));
    return all;
}

bool is(const Note& note, std::string_view what, std::string_view member) {
    return note.what == what && note.member == member;
}
bool begins_to_serve(const Note& note) {
    return note.what == kServes && flag_in(note.fields, "serves");
}
bool stops_to_serve(const Note& note) {
    return note.what == kServes && !flag_in(note.fields, "serves");
}

// Members see the same change one after the other, so a note that tells of an older record counts for
// nothing.
std::vector<Reign> reigns(const Notes& notes) {
    std::vector<Reign> all;
    std::int64_t newest = 0;
    for (const Note& note : notes) {
        if (note.what != kLeader) continue;
        const std::string leader = text_in(note.fields, "leader");
        const std::int64_t revision = number_in(note.fields, "revision");
        if (leader.empty() || revision <= newest) continue;
        newest = revision;
        if (all.empty() || all.back().leader != leader) all.push_back({leader, note.time});
    }
    return all;
}

// Who was the primary before `now` began to serve. A member that took the lock and gave it back at once was
// none; one whose notes of that time are missing may have been.
std::string former_primary(const Notes& notes, const std::vector<Reign>& reigns, const Note* before,
                           const Note& now) {
    auto reign = std::ranges::find_if(reigns.rbegin(), reigns.rend(), [&](const Reign& one) {
        return one.leader == now.member && one.since <= now.time;
    });
    if (before && (reign == reigns.rend() || (before->member == now.member && before->time >= reign->since)))
        return before->member;
    for (; reign != reigns.rend(); ++reign) {
        if (reign->leader == now.member) continue;
        const auto of_them = [&](const Note& note) {
            return note.member == reign->leader && note.time <= now.time;
        };
        if (before && before->member == reign->leader) break;
        if (std::ranges::none_of(notes, of_them)) return reign->leader;
    }
    return before ? before->member : "";
}

struct Window {
    const Notes& notes;
    std::string from;
    const Note& now;
    WallTime since;  // `from` last led without trouble
    WallTime until;  // the next primary began to serve, or nobody has since

    // The first note of this kind by `member` between `after` and the new primary.
    const Note* first(std::string_view what, std::string_view member, WallTime after,
                      bool (*fits)(const Note&)) const {
        for (const Note& note : notes)
            if (is(note, what, member) && note.time >= after && note.time <= now.time && fits(note))
                return &note;
        return nullptr;
    }
};

bool is_steady(const Note& note) {
    if (note.what != kDecision) return false;
    const std::string rule = text_in(note.fields, "rule");
    return rule == "leading" || rule == "leading-a-standby-cluster";
}

// The trouble begins after the last time at which `from` decided to go on as before. If its notes are
// missing, as while its pod is being replaced, that is no earlier than the others saw it take the lock.
WallTime begin_of_trouble(const Notes& notes, const std::string& from, const Note* before, const Note& now) {
    WallTime begin = before ? before->time : WallTime();
    if (!before || before->member != from)
        for (const Note& note : notes)
            if (note.what == kLeader && text_in(note.fields, "leader") == from && note.time < now.time)
                begin = std::max(begin, note.time + WallTime::duration(1));
    for (const Note& note : notes)
        if (note.member == from && note.time > begin && note.time < now.time && is_steady(note))
            begin = note.time;
    return begin;
}

// Its notes are gone with its disk, so it does not know any more why it was away.
bool has_forgotten(const Note& note) {
    return note.what == kStarted && flag_in(note.fields, "first");
}

Evidence gather(const Window& window) {
    Evidence evidence{.from = window.from, .to = window.now.member, .old = {}, .others = {}};
    bool returned = false, remembers = false;
    for (const Note& note : window.notes) {
        // A gateway's report arrives at any time, and says nothing about the cause.
        if (note.time <= window.since || note.time > window.until || note.what == kSessions) continue;
        const bool old = note.member == window.from;
        const bool later = note.time > window.now.time;
        if (!later) (old ? evidence.old : evidence.others).push_back(note);
        // What it notes first when it is back tells why it was away.
        if (!later || !old || window.from == window.now.member || std::exchange(returned, true)) continue;
        remembers = !has_forgotten(note);
        if (remembers && (note.what == kStarted || note.what == kAwoke)) evidence.old.push_back(note);
    }
    evidence.silent = evidence.old.empty() && !remembers;
    return evidence;
}

bool frees_the_lock(const Note& note) {
    return text_in(note.fields, "leader").empty();
}

bool follows_silence(const Note& note) {
    return note.fields.contains("last_sign");
}

// When the last standby stopped receiving WAL. One that had stopped earlier says nothing about the primary.
std::optional<WallTime> end_of_streaming(const Window& window) {
    std::map<std::string, std::optional<WallTime>> ends;
    for (const Note& note : window.notes) {
        if (note.what != kStreams || note.time > window.now.time || note.member == window.from) continue;
        std::optional<WallTime>& end = ends[note.member];
        end = text_in(note.fields, "from").empty() ? std::optional(end.value_or(note.time)) : std::nullopt;
    }
    if (!ends[window.now.member]) return std::nullopt;
    std::optional<WallTime> last;
    for (const auto& [member, end] : ends) last = std::max(last, end);
    return last > window.since ? last : std::nullopt;
}

// When writes ended: as the former primary says, at its last sign of life, or when its standbys got nothing
// any more; at the latest when the lock was free. A primary that hands over has served until it says so.
WallTime end_of_writes(const Window& window, bool planned) {
    const Note* stop = window.first(kServes, window.from, window.since, stops_to_serve);
    if (stop && planned) return stop->time;
    WallTime end = window.now.time;
    if (flag_in(window.now.fields, "after_crash"))
        if (const auto sessions = parse_iso(text_in(window.now.fields, "sessions")))
            end = std::min(end, *sessions);
    if (const Note* free = window.first(kLeader, window.now.member, window.since, frees_the_lock))
        end = free->time;
    if (stop) end = std::min(end, stop->time);
    if (const Note* silence = window.first(kLeader, window.now.member, window.since, follows_silence))
        end = std::min(end, parse_iso(text_in(silence->fields, "last_sign")).value_or(end));
    return std::min(end, end_of_streaming(window).value_or(end));
}

bool replaces_a_silent_leader(const Note& note) {
    return text_in(note.fields, "rule") == "take-over-from-a-silent-leader";
}

const Note* known_as_primary(const Window& window) {
    const auto found = std::ranges::find_if(window.notes, [&](const Note& note) {
        return is(note, kKnown, window.now.member) && note.time >= window.now.time &&
               note.time < window.until;
    });
    return found == window.notes.end() ? nullptr : &*found;
}

bool is_planned(std::string_view cause) {
    return cause == "switchover" || cause == "disk-full" || cause == "agent-stopped";
}

std::vector<Phase> phases(const Window& window, WallTime end, const std::string& cause) {
    const std::string& to = window.now.member;
    const WallTime at = window.now.time;
    if (window.from == to) return {{"return", "until PostgreSQL accepted writes again", at - end}};
    const Note* free = window.first(kLeader, to, window.since, frees_the_lock);
    const Note* missed = free ? nullptr : window.first(kDecision, to, window.since, replaces_a_silent_leader);
    const Note* noticed = free ? free : missed;
    const Note* taken = window.first(kLeader, to, noticed ? noticed->time : end, [](const Note& note) {
        return text_in(note.fields, "leader") == note.member;
    });
    const Note* fenced = window.first(kDecision, to, taken ? taken->time : end, [](const Note& note) {
        return text_in(note.fields, "rule") == "promote";
    });
    const bool planned = is_planned(cause);
    const std::tuple<const char*, std::string, const Note*> steps[] = {
        {"notice",
         missed    ? "the members confirmed that none of them could reach " + window.from
         : planned ? window.from + " shut down cleanly and released the lock"
                   : "the lease of " + window.from + " expired or was released",
         noticed},
        {"choose", "the other members compared positions, and " + to + " acquired the lock", taken},
        {"fence", to + " waited until " + window.from + " could no longer acknowledge commits", fenced},
        {"promote", "PostgreSQL on " + to + " was promoted and accepted writes", &window.now},
        {"route", "poolers and Services routed clients to " + to, known_as_primary(window)}};
    std::vector<Phase> all;
    WallTime last = end;
    for (const auto& [name, text, note] : steps) {
        if (!note) continue;
        const WallTime next = std::max(last, note->time);
        all.push_back({name, text, next - last});
        last = next;
    }
    return all;
}

std::string compare(const JsonObject& answer, std::int64_t own, const std::string& to) {
    if (!flag_in(answer, "answers")) return "did not respond";
    if (flag_in(answer, "primary")) return "was still running as a primary";
    const std::int64_t missing = own - number_in(answer, "position");
    if (missing == 0) return "had the same WAL as " + to;
    constexpr std::int64_t kKilobyte = 1024;
    return fmt::format("had {} kB {} WAL than {}", std::abs(missing) / kKilobyte + 1,
                       missing > 0 ? "less" : "more", to);
}

std::vector<Answer> answers(const Window& window, std::string_view cause) {
    const Note* race = window.first(kDecision, window.now.member, window.since, [](const Note& note) {
        return text_in(note.fields, "rule") == "take-the-lock";
    });
    std::vector<Answer> all;
    if (!race) return all;
    for (const auto& [name, value] : object_or_empty(race->fields, "asked")) {
        const JsonObject* answer = value.if_object();
        const bool handed_over = name == window.from && is_planned(cause);
        // A leader that has handed over is expected to be down, so its silence is not reported.
        if (!answer || (handed_over && !flag_in(*answer, "answers"))) continue;
        all.push_back({name, compare(*answer, number_in(race->fields, "position"), window.now.member)});
    }
    return all;
}

// The former primary publishes its position only every few seconds, so the amount is a lower bound.
std::string asynchronous_loss(const Window& window, std::string_view cause) {
    const Note* race = window.first(kDecision, window.now.member, window.since, [](const Note& note) {
        return text_in(note.fields, "rule") == "take-the-lock" && note.fields.contains("asynchronous_lag");
    });
    if (!race || window.from.empty() || window.from == window.now.member || is_planned(cause)) return {};
    const std::int64_t lag = number_in(race->fields, "asynchronous_lag");
    return fmt::format(" Replication was asynchronous, so any commits that {} had not received are lost{}.",
                       window.now.member, lag > 0 ? fmt::format(" (at least {} bytes of WAL)", lag) : "");
}

Change change(const Window& window) {
    Evidence evidence = gather(window);
    auto [cause, text] = find_cause(evidence);
    const WallTime end = end_of_writes(window, is_planned(cause));
    Change change{.at = window.now.time, .from = window.from, .to = window.now.member};
    if (!window.from.empty()) {
        change.without_primary = window.now.time - end;
        change.phases = phases(window, end, cause);
        change.asked = answers(window, cause);
    }
    change.text = text + asynchronous_loss(window, cause);
    change.cause = std::move(cause);
    for (const Note& note : window.notes)
        if (note.time > window.since && note.time <= window.now.time) change.notes.push_back(note);
    return change;
}

// Its agent was started again, and PostgreSQL had gone on.
bool went_on(const Notes& notes, const Note& before, const Note& now) {
    if (flag_in(now.fields, "after_crash")) return false;
    const bool same = before.member == now.member &&
                      text_in(before.fields, "postmaster") == text_in(now.fields, "postmaster");
    return same && std::ranges::none_of(notes, [&](const Note& note) {
               return stops_to_serve(note) && note.member == now.member && note.time >= before.time &&
                      note.time <= now.time;
           });
}

bool makes_a_cluster(const Note& note) {
    return note.what == kDecision && text_in(note.fields, "rule") == "new-cluster-takes-the-lock";
}

}  // namespace

std::vector<Change> tell(std::vector<Note> unordered) {
    const Notes notes = in_order(std::move(unordered));
    const std::vector<Reign> all_reigns = reigns(notes);
    std::vector<const Note*> beginnings;
    const Note* last = nullptr;
    for (const Note& note : notes) {
        if (!begins_to_serve(note) || (last && went_on(notes, *last, note))) continue;
        beginnings.push_back(last = &note);
    }
    std::vector<Change> changes;
    for (std::size_t i = 0; i < beginnings.size(); ++i) {
        const Note* before = i > 0 ? beginnings[i - 1] : nullptr;
        const Note& now = *beginnings[i];
        const std::string from = former_primary(notes, all_reigns, before, now);
        // The notes begin in the middle of the cluster's life.
        if (from.empty() && std::ranges::none_of(notes, makes_a_cluster)) continue;
        const WallTime until = i + 1 < beginnings.size() ? beginnings[i + 1]->time : WallTime::max();
        changes.push_back(change({notes, from, now, begin_of_trouble(notes, from, before, now), until}));
    }
    add_sessions(changes, notes);
    return changes;
}

}  // namespace pgherd::story
