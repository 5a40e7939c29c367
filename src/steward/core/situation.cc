#include "steward/core/situation.h"

#include <algorithm>
#include <array>

#include "cluster/patroni/dynamic_config.h"
#include "cluster/spec/access.h"
#include "cluster/spec/care_mark.h"
#include "cluster/spec/cluster_document.h"
#include "cluster/spec/site_accounts.h"

namespace pgherd::steward {
namespace {

constexpr auto kEventsOfNoConcern =
    std::to_array<std::string_view>({"leader", "problems", "scheduled_switchover", "troubles"});

struct OrderEvent {
    api::Order order;
};
void fields(Codec& codec, OrderEvent& event) {
    codec.always("order", event.order);
}

void take_config(Situation& situation, const JsonObject& config) {
    if (auto care = read_care(with_site_accounts(config))) {
        situation.care = std::move(*care);
        situation.mark = care_mark(config);
        situation.care_mistake.clear();
    } else {
        situation.care_mistake = care.error().message;
        // The other site's accounts do not fit this site's spec. That holds up only the accounts.
        if (auto own = read_care(config)) {
            situation.care = std::move(*own);
            situation.care.users.clear();
            situation.care.databases.clear();
            situation.care.tls.required = encryption(config).required;
            situation.mark = care_mark(config);
            situation.care_mistake.insert(0, "with the other site's accounts, ");
        }
    }
    if (auto dynamic = parse_dynamic_config(config)) situation.config = std::move(*dynamic);
}

// Whoever asks repeats an order that seems to have been lost.
void take_order(Situation& situation, const api::Order& order) {
    constexpr std::size_t kKept = 16;
    if (std::ranges::contains(situation.orders, order)) return;
    if (situation.orders.size() == kKept) situation.orders.erase(situation.orders.begin());
    situation.orders.push_back(order);
}

}  // namespace

const api::ClusterMember* Situation::member(const std::string& name) const {
    const auto found = members.find(name);
    return found == members.end() ? nullptr : &found->second;
}

const api::ClusterMember* Situation::serving_leader() const {
    for (const auto& [name, member] : members)
        if (member.role == api::ListedRole::standby_leader) return &member;
    return primary_member();
}

SituationReader::SituationReader(std::string self, const JsonObject& bootstrap) {
    situation_.self = std::move(self);
    const Care first = read_care(bootstrap).value_or(Care{});
    if (!first.site.link_file.empty() && first.site.source == SiteSource::repository)
        first_backup_ = first.backup;
}

api::Change SituationReader::apply(std::string_view type, std::string_view data) {
    if (type == "order") {
        const auto event = parse_as<OrderEvent>(data);
        if (event) take_order(situation_, event->order);
        return event ? api::Change::other : api::Change::none;
    }
    if (std::ranges::count(kEventsOfNoConcern, type) > 0) return api::Change::none;
    const api::Change change = api::apply_event(snapshot_, type, data);
    if (change == api::Change::none) return change;
    if (change == api::Change::config) take_config(situation_, snapshot_.config);
    if (snapshot_.config.empty()) situation_.care.backup = first_backup_;
    situation_.members.clear();
    for (const api::ClusterMember& member : snapshot_.members) situation_.members[member.name] = member;
    situation_.primary = snapshot_.primary;
    situation_.handing_over = snapshot_.handing_over;
    situation_.upgrading = snapshot_.upgrading;
    situation_.stale = snapshot_.stale;
    return change;
}

}  // namespace pgherd::steward
