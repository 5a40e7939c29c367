// Rosters for tests. A machine's id, name and address are one letter, and "w" is a witness.
#pragma once

#include <gtest/gtest.h>

#include "platform/roster/messages.h"

namespace pgherd::machine {

inline Entry entry_of(char letter) {
    const std::string name(1, letter);
    return {.id = name, .name = name, .address = name, .witness = letter == 'w'};
}

inline void add_joined(Roster& roster, char letter) {
    ASSERT_TRUE(admit(roster, entry_of(letter)));
    mark_joined(roster, entry_of(letter).id, {});
}

inline Roster roster_of(std::string_view letters) {
    Roster roster{.own_etcd = true};
    for (const char letter : letters) add_joined(roster, letter);
    return roster;
}

inline States states_of(const Roster& roster, std::string_view down = "") {
    States states;
    for (const Entry& entry : roster.machines)
        states.emplace(entry.name,
                       down.contains(entry.name)
                           ? Result<State>(fail("down"))
                           : State{.votes = entry.seated, .settled = true, .replaces_keys = true});
    return states;
}

inline std::string seats(const Roster& roster) {
    std::string letters;
    for (const Entry& entry : roster.machines)
        if (entry.seated) letters += entry.name;
    return letters;
}

}  // namespace pgherd::machine
