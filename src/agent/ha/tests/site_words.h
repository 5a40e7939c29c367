// The words for two sites: `site` for this one, paris, and `other` for what was heard of lyon.
//
// Unless a case says otherwise, paris is the primary site in term 1, and lyon has reached that term.
#pragma once

#include "world.h"

namespace pgherd::ha::testing {

inline void set_site(World& w, const std::vector<std::string>& words) {
    SiteState& site =
        w.seen.config.site.emplace(SiteState{.link = "link",
                                             .name = "paris",
                                             .other = "lyon",
                                             .term = {.primary = "paris", .system_id = SystemId(1)},
                                             .term_is_shared = true,
                                             .addresses = {"lyon"}});
    SiteMemory& memory = w.memory.site;
    Words({{"replica",
            [&](auto&) {
                site.term.primary = "lyon";
                w.seen.config.standby_cluster = StandbyClusterSpec{.host = "lyon"};
            }},
           {"unshared", [&](auto&) { site.term_is_shared = false; }},
           {"rival", [&](auto&) { site.rival = SiteTerm{.number = 2, .primary = "lyon", .forced = true}; }},
           {"used", [&](auto& v) { site.term.used_timeline = Timeline{std::uint32_t(std::stoul(v))}; }},
           {"last_record", [&](auto& v) { site.term.last_record = wal(v); }},
           {"leaving", [&](auto& v) { site.leaving = MemberName(v); }},
           {"former", [&](auto& v) { site.former_data = {SystemId(std::stoull(v))}; }},
           {"served", [&](auto& v) { memory.served = instant(v); }},
           {"stopped", [&](auto& v) { memory.stopped = instant(v); }},
           {"not_before", [&](auto& v) { memory.not_before = instant(v); }},
           {"stalled",
            [&](auto& v) {
                memory.stalled_at = Lsn{w.seen.pg.position.value + w.seen.pg.replayed.value};
                memory.stalled_since = instant(v);
            }},
           {"copies", [&](auto&) { memory.copies = true; }}})
        .apply(words);
}

inline void set_other_site(World& w, const std::vector<std::string>& words) {
    OtherSite& other = w.seen.other_site;
    other.heard = at(99.995);
    other.asked = other.answered = at(99.9);
    other.term = 1;
    SiteReport& report = other.report.emplace(SiteReport{.link = "link",
                                                         .site = "lyon",
                                                         .system_id = SystemId(1),
                                                         .position = wal("0/1000"),
                                                         .replayed = Lsn{0x1000}});
    Words({{"silent", [&](auto&) { other = {.asked = at(99.9), .unanswered = at(99.9)}; }},
           {"term", [&](auto& v) { other.term = report.term.number = std::stoll(v); }},
           {"serves",
            [&](auto&) {
                report.takes_writes = report.checkpointed = true;
                report.slot = Lsn{0x800};
            }},
           {"conflicts", [&](auto&) { other.conflicts = true; }},
           {"lacks_accounts", [&](auto&) { other.lacks_accounts = true; }},
           {"slot", [&](auto& v) { report.slot = lsn(v); }},
           {"system", [&](auto& v) { report.system_id = SystemId(std::stoull(v)); }},
           {"replayed", [&](auto& v) { report.replayed = lsn(v); }},
           {"no_binaries", [&](auto&) { other.has_binaries = false; }},
           {"switchover", [&](auto&) { other.switchover_due = other.switchover_wanted = true; }}})
        .apply(words);
}

}  // namespace pgherd::ha::testing
