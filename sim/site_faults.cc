#include "sim/site_faults.h"

namespace pgherd::sim {

using namespace std::chrono_literals;

void SiteFaults::for_a_while(std::function<void()> end) {
    const Duration length = dice_.chance(0.5) ? dice_.between(20ms, 2s) : dice_.between(2s, 25s);
    world_.clock.after(length, [this, healings = healings_, end = std::move(end)] {
        if (healings == healings_) end();
    });
}

void SiteFaults::cut_between(int from_site, bool cut) {
    world_.trace.note(Trace::kNobody, cut ? "link cut from site" : "link back from site", from_site + 1U);
    cuts_.at(from_site) += cut ? 1 : -1;
    for (int from = 0; from < per_site(); ++from)
        for (int to = 0; to < per_site(); ++to) {
            const int sender = (from_site * per_site()) + from;
            const int receiver = ((1 - from_site) * per_site()) + to;
            if (cut)
                world_.network.cut(sender, receiver);
            else
                world_.network.heal(sender, receiver);
        }
}

void SiteFaults::cut_link() {
    for (const int site : {0, 1}) cut_between(site, true);
}

void SiteFaults::cut_within_site(int member, bool cut) {
    world_.trace.note(member, cut ? "cut from its site" : "back in its site", 0);
    const int first = member - (member % per_site());
    for (int other = first; other < first + per_site(); ++other)
        for (const auto& [from, to] : {std::pair(member, other), std::pair(other, member)}) {
            if (other == member) continue;
            if (cut)
                world_.network.cut(from, to);
            else
                world_.network.heal(from, to);
        }
}

void SiteFaults::cut_from_own_site(int member) {
    cut_off_ = member;
    cut_within_site(member, true);
}

void SiteFaults::power_off(int site) {
    for (int at = 0; at < per_site(); ++at) members_.at((site * per_site()) + at)->power_off();
}

void SiteFaults::strike_store(int member) {
    StoreHealth& store = stores_.at(member / per_site());
    const std::uint64_t kind = dice_.below(3);
    world_.trace.note(member, "store fault", kind + 1);
    if (kind == 0) {
        store.down = true;
        for_a_while([&store] { store.down = false; });
    } else if (kind == 1) {
        store.late = store.lost_answer = 0.5;
        for_a_while([&store] { store.late = store.lost_answer = 0; });
    } else {
        store.watch_stalled_until.at(member) = world_.clock.now() + dice_.between(1s, 20s);
    }
}

void SiteFaults::strike(int member) {
    Member& victim = *members_.at(member);
    const int site = member / per_site();
    switch (dice_.below(10)) {
        case 0: return victim.kill_brain();
        case 1: return victim.kill_guard();
        case 2: return victim.server().kill_postmaster();
        case 3: victim.stop_brain(); return for_a_while([&victim] { victim.continue_brain(); });
        case 4: victim.power_off(); return for_a_while([&victim] { victim.power_on(); });
        case 5:
            power_off(site);
            for (int at = 0; at < per_site(); ++at)
                for_a_while([this, number = (site * per_site()) + at] { members_.at(number)->power_on(); });
            return;
        case 6: cut_between(site, true); return for_a_while([this, site] { cut_between(site, false); });
        case 7:
            cut_link();
            return for_a_while([this] {
                for (const int from : {0, 1}) cut_between(from, false);
            });
        default: return strike_store(member);
    }
}

void SiteFaults::heal(bool link_too) {
    ++healings_;
    if (const auto member = std::exchange(cut_off_, std::nullopt)) cut_within_site(*member, false);
    for (const int site : {0, 1})
        while (link_too && cuts_.at(site) > 0) cut_between(site, false);
    for (StoreHealth& store : stores_) {
        store.down = false;
        store.late = store.lost_answer = 0;
    }
    for (const auto& member : members_) {
        member->power_on();
        member->continue_brain();
    }
}

}  // namespace pgherd::sim
