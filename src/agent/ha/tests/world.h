// Observations and memories as text, one fact per word, for the decision tables in testdata/.
//
// Every case starts from the same small world: members a (this one), b and c, an initialized and configured
// cluster, a valid data directory on timeline 1 at 0/1000, the clock at 100 s. A line changes one part of it:
// `lock until=120`. Times are seconds on that clock; a position may have its timeline in front (`2:0/1000`).
// The words are in words.h.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>

#include "agent/ha/decision.h"
#include "agent/ha/failsafe.h"
#include "lib/base/text.h"

namespace pgherd::ha::testing {

struct World {
    ClusterView view;
    Observation seen;
    Memory memory;

    World();
    Observation observation() const {
        Observation result = seen;
        for (const auto& [name, member] : view.members) result.asks_voters[name] = member.failsafe_votes;
        if (!never_read) result.cluster = std::make_shared<ClusterView>(view);
        if (seen.pg.control && !seen.stored_wal && !wal_unread)
            result.stored_wal = {intact_wal(), seen.now - std::chrono::seconds(1)};
        return result;
    }
    WalPosition intact_wal() const {
        return {std::max(seen.pg.control->timeline, seen.pg.timeline), Lsn{1ULL << 40}};
    }
    bool never_read = false;
    bool wal_unread = false;
};

inline Instant at(double seconds) {
    return Instant(Duration(std::int64_t(seconds * 1e9)));
}

inline void add_member(ClusterView& view, const char* name, Role role) {
    Member member;
    member.name = MemberName(name);
    member.state = MemberState::running;
    member.role = role;
    member.failsafe_votes = member.leaves_former_leaders = true;
    view.members[member.name] = member;
}

inline World::World() {
    for (const char* name : {"a", "b", "c"}) add_member(view, name, Role::replica);
    view.revision = Revision(50);
    view.initialize_exists = true;
    view.initialize = SystemId(1);
    view.config_revision = Revision(2);
    seen.self.name = MemberName("a");
    seen.now = at(100);
    seen.wall = WallTime(std::chrono::seconds(1000));
    seen.store_ok = true;
    seen.failsafe_listed = seen.failsafe_list_certain = true;
    seen.pg.data = DataDirectory::valid;
    seen.pg.ours = true;
    seen.pg.timeline = Timeline{1};
    seen.pg.position = Lsn{0x1000};
    seen.pg.system_id = SystemId(1);
    seen.following = MemberName();
}

// The words of a line: `name`, `key=value`. Unknown words are mistakes.
class Words {
  public:
    using Setter = std::function<void(const std::string&)>;
    explicit Words(std::map<std::string, Setter> known) : known_(std::move(known)) {}
    void apply(const std::vector<std::string>& words) const {
        for (const std::string& word : words) {
            std::size_t equals = word.find('=');
            auto setter = known_.find(word.substr(0, equals));
            if (setter == known_.end()) throw std::runtime_error("unknown word: " + word);
            setter->second(equals == std::string::npos ? "" : word.substr(equals + 1));
        }
    }

  private:
    std::map<std::string, Setter> known_;
};

inline Instant instant(const std::string& text) {
    return at(std::stod(text));
}
inline Lsn lsn(const std::string& text) {
    auto parsed = parse_lsn(text);
    if (!parsed) throw std::runtime_error(parsed.error().message);
    return *parsed;
}
inline WalPosition wal(const std::string& text) {
    std::size_t colon = text.find(':');
    if (colon == std::string::npos) return {Timeline{1}, lsn(text)};
    return {Timeline{std::uint32_t(std::stoul(text.substr(0, colon)))}, lsn(text.substr(colon + 1))};
}
inline std::vector<MemberName> names(const std::string& text) {
    std::vector<MemberName> result;
    if (!text.empty())
        for (const std::string& name : split(text, ',')) result.emplace_back(std::string_view(name));
    return result;
}

template <class Enum>
Enum pick(const std::string& text, const std::map<std::string, Enum>& values) {
    auto found = values.find(text);
    if (found == values.end()) throw std::runtime_error("unknown value: " + text);
    return found->second;
}

inline const std::map<std::string, Operation>& operations() {
    static const std::map<std::string, Operation> all = [] {
        std::map<std::string, Operation> map;
        for (int i = 0; i <= int(Operation::checkpoint); ++i)
            map[std::string(to_string(Operation(i)))] = Operation(i);
        return map;
    }();
    return all;
}
inline const std::map<std::string, Memory::Rewind>& rewinds() {
    using R = Memory::Rewind;
    static const std::map<std::string, R> all = {
        {"unknown", R::unknown}, {"check", R::check},   {"needed", R::needed},  {"not_needed", R::not_needed},
        {"done", R::done},       {"failed", R::failed}, {"refused", R::refused}};
    return all;
}

}  // namespace pgherd::ha::testing
