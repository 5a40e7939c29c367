#include "steward/import_plan/schema_changes.h"

#include <algorithm>
#include <map>
#include <utility>

namespace pgherd::importing {
namespace {

// Collects the objects that must go together.
class Doomed {
  public:
    explicit Doomed(const Schema& schema) {
        for (const SchemaObject& object : schema) {
            by_key_.emplace(object.key, &object);
            for (const std::string& key : object.needs) dependents_.emplace(key, &object);
        }
    }

    const std::set<const SchemaObject*>& objects() const { return doomed_; }

    void add(const SchemaObject& first) {
        for (std::vector pending{&first}; !pending.empty();) {
            const SchemaObject* object = pending.back();
            pending.pop_back();
            if (!doomed_.insert(object).second) continue;
            for (auto [at, end] = dependents_.equal_range(object->key); at != end; ++at)
                pending.push_back(at->second);
            std::ranges::copy(wholes_of(*object), std::back_inserter(pending));
        }
    }

    // The index of a partition can go only with its table, or with the index of the parent.
    void add_partitioned_indexes() {
        for (std::size_t before = 0; std::exchange(before, doomed_.size()) != doomed_.size();)
            for (const SchemaObject* object : std::set(doomed_)) {
                if (object->kind != "INDEX ATTACH") continue;
                const auto needs = needs_of(*object);
                if (std::ranges::any_of(needs, [this](const SchemaObject* need) {
                        return need->kind == "TABLE" && doomed_.contains(need);
                    }))
                    continue;
                for (const SchemaObject* need : needs)
                    if (need->is_index()) add(*need);
            }
    }

  private:
    std::vector<const SchemaObject*> needs_of(const SchemaObject& object) const {
        std::vector<const SchemaObject*> needs;
        for (const std::string& key : object.needs) needs.push_back(by_key_.at(key));
        return needs;
    }

    // An object that has no statement to undo it goes with the one of its name, or else with its table.
    std::vector<const SchemaObject*> wholes_of(const SchemaObject& part) const {
        if (!part.undo.empty() || part.stage == Stage::sealing || part.is_index() ||
            part.kind == "INDEX ATTACH")
            return {};
        std::vector<const SchemaObject*> needs = needs_of(part);
        if (const auto namesake = std::ranges::find(needs, part.name, &SchemaObject::name);
            namesake != needs.end())
            return {*namesake};
        std::erase_if(needs, [](const SchemaObject* need) { return need->kind != "TABLE"; });
        return needs;
    }

    std::map<std::string_view, const SchemaObject*> by_key_;
    std::multimap<std::string_view, const SchemaObject*> dependents_;
    std::set<const SchemaObject*> doomed_;
};

}  // namespace

std::vector<std::string> changes_between(const Schema& former, const Schema& next) {
    std::set<std::string> titles;
    for (const auto& [one, other] : {std::pair(&former, &next), std::pair(&next, &former)}) {
        std::set<std::pair<std::string_view, std::string_view>> known;
        for (const SchemaObject& object : *other) known.emplace(object.key, object.set_owner);
        for (const SchemaObject& object : *one)
            if (!known.contains({object.key, object.set_owner})) titles.insert(object.title());
    }
    return {titles.begin(), titles.end()};
}

std::vector<const SchemaObject*> objects_to_undo(const Schema& former, const Schema& next,
                                                 const std::set<std::string>& stale) {
    std::set<std::string_view> wanted;
    for (const SchemaObject& object : next) wanted.insert(object.key);
    Doomed doomed(former);
    for (const SchemaObject& object : former)
        if (!wanted.contains(object.key) || object.stage == Stage::sealing ||
            (object.kind == "TABLE" && stale.contains(object.table)))
            doomed.add(object);
    doomed.add_partitioned_indexes();
    return {doomed.objects().rbegin(), doomed.objects().rend()};
}

}  // namespace pgherd::importing
