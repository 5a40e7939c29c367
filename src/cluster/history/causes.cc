// Why the primary changed. The first cause that fits the notes is told, so what the former primary itself has
// decided comes before what can only be concluded from its silence.
#include <algorithm>
#include <initializer_list>

#include <fmt/format.h>

#include "cluster/history/change.h"
#include "lib/json/fields.h"

namespace pgherd::story {
namespace {

const Note* decided(const std::vector<Note>& notes, std::initializer_list<std::string_view> rules) {
    const auto found = std::ranges::find_if(notes, [&](const Note& note) {
        const std::string rule = text_in(note.fields, "rule");
        return note.what == kDecision && std::ranges::contains(rules, rule);
    });
    return found == notes.end() ? nullptr : &*found;
}

const Note* noted(const std::vector<Note>& notes, std::string_view what, std::string_view flag = {},
                  bool value = true) {
    const auto found = std::ranges::find_if(notes, [&](const Note& note) {
        return note.what == what && (flag.empty() || flag_in(note.fields, flag) == value);
    });
    return found == notes.end() ? nullptr : &*found;
}

// An agent that begins and finds a crashed server does not know how that came about.
const Note* crashed(const Evidence& e) {
    const Note* crash = noted(e.old, kPostgres, "crashed");
    const Note* start = noted(e.old, kStarted);
    return crash && (!start || crash < start) ? crash : nullptr;
}
// The postmaster went on, and all its other processes are new.
const Note* session_crashed(const Evidence& e) {
    return e.from == e.to ? noted(e.old, kServes, "after_crash") : nullptr;
}
const Note* gave_way(const Evidence& e) {
    return e.from == e.to ? nullptr : decided(e.old, {"recovery-gives-way", "failover-instead-of-recovery"});
}
// Others have seen it coming. The former primary cannot tell any more what it was about.
const Note* planned(const Evidence& e) {
    const auto found = std::ranges::find_if(e.others, [&](const Note& note) {
        return note.what == kPlanned && text_in(note.fields, "leader") == e.from;
    });
    return e.silent && found != e.others.end() ? &*found : nullptr;
}
const Note* store_lost(const std::vector<Note>& notes) {
    return noted(notes, kStore, "answers", false);
}
// The agent did not run, and PostgreSQL ended meanwhile or because of it.
const Note* slept(const Evidence& e) {
    return noted(e.old, kAwoke);
}

// Why PostgreSQL could not be started again, where somebody has tried.
std::string failed_start(const Evidence& e) {
    for (const Note& note : e.old)
        if (note.what == kOperation && text_in(note.fields, "operation") == "start")
            if (const std::string error = text_in(note.fields, "error"); !error.empty())
                return ", and could not be restarted: " + error;
    return {};
}

std::string ended_by_an_operator(const Evidence& e) {
    const bool scheduled = decided(e.old, {"request-waits-for-its-time"}) != nullptr;
    return fmt::format("A switchover from {} to {} was requested{}.", e.from, e.to,
                       scheduled ? " for a scheduled time" : "");
}

std::string machine_or_processes(const Evidence& e) {
    const Note* start = noted(e.old, kStarted);
    const bool booted = flag_in(start->fields, "booted");
    return booted
               ? fmt::format("The machine of {} went down and was restarted.", e.from)
               : fmt::format("The agent and PostgreSQL on {} were killed; the machine kept running.", e.from);
}

struct Row {
    std::string_view name;
    bool (*fits)(const Evidence&);
    std::string (*text)(const Evidence&);
};

constexpr Row kCauses[] = {
    {"new-cluster", [](const Evidence& e) { return e.from.empty(); },
     [](const Evidence& e) { return fmt::format("The cluster was new: {} initialized it.", e.to); }},

    {"switchover", [](const Evidence& e) { return decided(e.old, {"switchover"}) && !crashed(e); },
     ended_by_an_operator},

    {"disk-full", [](const Evidence& e) { return decided(e.old, {"full-disk-hands-over"}) != nullptr; },
     [](const Evidence& e) {
         return fmt::format("The disk of {} was almost full, so it switched over.", e.from);
     }},

    {"restore", [](const Evidence& e) { return noted(e.old, kServes, "restored") != nullptr; },
     [](const Evidence& e) {
         return fmt::format(
             "An administrator restored the cluster to an earlier point in time, and {} continued with the "
             "restored data.",
             e.to);
     }},

    {"wal-lost",
     [](const Evidence& e) { return decided(e.old, {"failover-after-a-loss-of-wal"}) != nullptr; },
     [](const Evidence& e) {
         return fmt::format("PostgreSQL on {} went down, and its disk had lost WAL. Check that disk.",
                            e.from);
     }},

    {"upgrade", [](const Evidence& e) { return decided(e.old, {"upgrade-stops-the-primary"}) != nullptr; },
     [](const Evidence& e) {
         return fmt::format("PostgreSQL on {} was stopped for a major upgrade.", e.from);
     }},

    {"restart", [](const Evidence& e) { return decided(e.old, {"restart-requested"}) != nullptr; },
     [](const Evidence& e) { return fmt::format("A restart of PostgreSQL on {} was requested.", e.from); }},

    {"agent-stopped",
     [](const Evidence& e) {
         return decided(e.old, {"end-stops-postgres", "end-gives-up-the-lease", "end"}) != nullptr;
     },
     [](const Evidence& e) {
         return fmt::format(
             "The agent of {} was shut down (its service was stopped, or its machine was shut down).",
             e.from);
     }},

    {"session-crashed",
     [](const Evidence& e) { return gave_way(e) && flag_in(gave_way(e)->fields, "process_crashed"); },
     [](const Evidence& e) {
         return fmt::format(
             "A PostgreSQL process on {} crashed or was killed, which terminates all sessions. {} took over "
             "because that was faster than crash recovery.",
             e.from, e.to);
     }},

    {"postgres-crashed", [](const Evidence& e) { return gave_way(e) != nullptr; },
     [](const Evidence& e) {
         return fmt::format(
             "PostgreSQL on {} exited unexpectedly. {} took over because that was faster than crash "
             "recovery.",
             e.from, e.to);
     }},

    {"disk-hangs",
     [](const Evidence& e) {
         const Note* unfit = decided(e.old, {"leader-cannot-serve"});
         return unfit && flag_in(unfit->fields, "wal_stands_still");
     },
     [](const Evidence& e) {
         return fmt::format(
             "PostgreSQL on {} stopped writing WAL while sessions were waiting for it: its disk hung.",
             e.from);
     }},

    {"postgres-hangs", [](const Evidence& e) { return decided(e.old, {"leader-cannot-serve"}) != nullptr; },
     [](const Evidence& e) {
         return fmt::format("PostgreSQL on {} was running, but did not respond for a long time.", e.from);
     }},

    {"standby-cluster",
     [](const Evidence& e) { return decided(e.old, {"standby-cluster-stops-its-primary"}) != nullptr; },
     [](const Evidence&) { return std::string("The cluster was demoted to a standby cluster."); }},

    {"agent-hung", [](const Evidence& e) { return slept(e) != nullptr; },
     [](const Evidence& e) {
         return fmt::format(
             "The agent of {} did not run for {} s (it was suspended or starved of CPU, or its machine was "
             "frozen), so its lease expired and the guard terminated PostgreSQL.",
             e.from, number_in(slept(e)->fields, "seconds"));
     }},

    {"store-away",
     [](const Evidence& e) {
         return decided(e.old, {"demote-before-the-lease-ends", "lock-lost", "store-silent-former-leader"}) &&
                store_lost(e.old) && store_lost(e.others);
     },
     [](const Evidence& e) {
         return fmt::format(
             "The store was unreachable for all members, so {} could not renew its lease and had to stop.",
             e.from);
     }},

    {"cut-off",
     [](const Evidence& e) {
         return decided(e.old, {"demote-before-the-lease-ends", "lock-lost", "another-leads",
                                "store-silent-former-leader"}) &&
                store_lost(e.old);
     },
     [](const Evidence& e) {
         return fmt::format(
             "{} was cut off from the store, could not renew its lease and had to stop. The other members "
             "could reach the store.",
             e.from);
     }},

    {"store-slow",
     [](const Evidence& e) { return decided(e.old, {"demote-before-the-lease-ends"}) != nullptr; },
     [](const Evidence& e) {
         return fmt::format(
             "The store was reachable, but did not renew the lease of {} in time, so it had to stop: the "
             "store, its disk or this machine was overloaded.",
             e.from);
     }},

    {"lock-taken-away",
     [](const Evidence& e) { return decided(e.old, {"lock-lost", "another-leads"}) && !crashed(e); },
     [](const Evidence& e) {
         return fmt::format(
             "The leader lock of {} disappeared although the store was reachable: it was deleted, or the "
             "store lost it.",
             e.from);
     }},

    {"start-too-slow", [](const Evidence& e) { return decided(e.old, {"start-took-too-long"}) != nullptr; },
     [](const Evidence& e) {
         return fmt::format("PostgreSQL on {} crashed and did not start within primary_start_timeout.",
                            e.from);
     }},

    {"session-crashed",
     [](const Evidence& e) {
         return crashed(e) && e.from == e.to && noted(e.old, kDecision, "process_crashed");
     },
     [](const Evidence& e) {
         return fmt::format(
             "A PostgreSQL process on {} crashed or was killed, which terminates all sessions. PostgreSQL "
             "was restarted in place.",
             e.from);
     }},

    {"postgres-crashed", [](const Evidence& e) { return crashed(e) != nullptr; },
     [](const Evidence& e) {
         return fmt::format("PostgreSQL on {} exited unexpectedly{}.{}", e.from, failed_start(e),
                            e.from == e.to ? " It was restarted in place." : "");
     }},

    {"killed", [](const Evidence& e) { return noted(e.old, kStarted) != nullptr; }, machine_or_processes},

    {"switchover",
     [](const Evidence& e) { return planned(e) && text_in(planned(e)->fields, "why") == "request"; },
     ended_by_an_operator},

    {"stopped-in-order", [](const Evidence& e) { return planned(e) != nullptr; },
     [](const Evidence& e) {
         return fmt::format(
             "{} had announced that it would stop (its agent was shut down, or its disk was full). Its own "
             "event history is unavailable.",
             e.from);
     }},

    {"gone", [](const Evidence& e) { return e.silent; },
     [](const Evidence& e) {
         return fmt::format(
             "{} stopped renewing its lease. Its own event history is unavailable, so it is unknown whether "
             "it was down or cut off.",
             e.from);
     }},

    {"session-crashed", [](const Evidence& e) { return session_crashed(e) != nullptr; },
     [](const Evidence& e) {
         constexpr std::size_t kDate = std::string_view("2026-01-31T").size(), kTime = 8;
         return fmt::format(
             "A PostgreSQL process on {} crashed or was killed at {}. PostgreSQL then terminated all "
             "sessions and recovered automatically.",
             e.from, text_in(session_crashed(e)->fields, "sessions").substr(kDate, kTime));
     }},

    {"did-not-answer", [](const Evidence& e) { return e.from == e.to; },
     [](const Evidence& e) { return fmt::format("PostgreSQL on {} was briefly unresponsive.", e.from); }},

    {"unknown", [](const Evidence&) { return true; },
     [](const Evidence& e) {
         return fmt::format("The members' event history does not show why {} stopped serving.", e.from);
     }},
};

}  // namespace

Cause find_cause(const Evidence& evidence) {
    const auto row = std::ranges::find_if(kCauses, [&](const Row& cause) { return cause.fits(evidence); });
    return {std::string(row->name), row->text(evidence)};
}

}  // namespace pgherd::story
