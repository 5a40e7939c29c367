#include "agent/health/judgement.h"

#include <algorithm>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "agent/ha/slots.h"
#include "cluster/model/apply_delay.h"
#include "lib/json/fields.h"

namespace pgherd::health {
namespace {

using Report = api::MemberStatus;

constexpr const char* kSeePostgresLog = "See the PostgreSQL log on that member.";

Problem ailing(Kind kind, const MemberName& member, Ailment ailment) {
    return {kind, member, describe(ailment, member), std::string(remedy(ailment))};
}

const DynamicConfig& config_of(const ClusterView& view) {
    static const DynamicConfig defaults;
    return view.config ? *view.config : defaults;
}

bool claims_to_lead(Role role) {
    return role == Role::primary || role == Role::promoted || role == Role::standby_leader;
}

Problem not_running(Kind kind, const Member& member, const DynamicConfig& config) {
    const std::string& name = member.name.text();
    return {
        kind, member.name,
        fmt::format("{} is not running: its state is \"{}\".", name, to_string(member.state)),
        config.pause
            ? fmt::format("A paused cluster starts no server. Run `pgherd ctl restart {}`, or resume.", name)
            : "This is normal for a moment during a restart or a restore. If it persists, see its log."};
}

std::optional<Problem> holding_upgrade(const ClusterView& view) {
    if (!view.upgrade || !view.upgrade->holds()) return std::nullopt;
    return Problem{Kind::no_writes,
                   {},
                   describe(*view.upgrade),
                   view.leader_member()
                       ? "`pgherd ctl operations` shows its progress."
                       : "The upgrade resumes or rolls back as soon as an agent is running."};
}

// The cluster as its members say it is, and what is wrong with it.
class Inspection {
  public:
    Inspection(ClusterView view, const Reports& reports)
        : view_(std::move(view)), config_(config_of(view_)), reports_(reports) {}

    std::vector<Problem> run() {
        // Everybody is down on purpose.
        if (auto upgrade = holding_upgrade(view_)) return {std::move(*upgrade)};
        for (auto& [name, member] : view_.members) hear(member);
        if (auto found = why_no_writes(view_)) problems_.insert(problems_.begin(), std::move(*found));
        for (const auto& [name, member] : view_.members)
            if (member.name == leader_name())
                inspect_leader(member);
            else if (!is_silent(name))
                inspect_standby(member);
        name_the_unreachable();
        miss_members();
        if (view_.leader_member() && (view_.members.size() > 1 || somebody_is_gone_)) seek_successor();
        if (config_.pause)
            add(Kind::paused, {}, "The cluster is paused, so automatic failover is disabled.",
                "Run `pgherd ctl resume` when the maintenance is over.");
        if (!view_.config_error.empty())
            add(Kind::store, {},
                fmt::format("The configuration in the store is invalid: {}.", view_.config_error),
                "Correct it with `pgherd ctl edit-config`.");
        return std::move(problems_);
    }

  private:
    void add(Kind kind, const MemberName& member, std::string text, std::string hint) {
        problems_.push_back({kind, member, std::move(text), std::move(hint)});
    }

    MemberName leader_name() const { return view_.unlocked() ? MemberName() : view_.leader->name; }

    // Null if the member was not asked, has not answered, or another one has answered in its place.
    const Report* report_of(const MemberName& name) const {
        const auto found = reports_.find(name);
        if (found == reports_.end() || !found->second) return nullptr;
        const Report& report = *found->second;
        return report.agent.name.empty() || report.agent.name == name.text() ? &report : nullptr;
    }
    bool is_silent(const MemberName& name) const { return reports_.contains(name) && !report_of(name); }

    void hear(Member& member) {
        const auto asked = reports_.find(member.name);
        if (asked == reports_.end()) return;
        const std::string& name = member.name.text();
        if (!asked->second)
            return add(Kind::no_answer, member.name,
                       fmt::format("{} is unreachable: {}.", name, asked->second.error().message),
                       "Check its machine and its agent.");
        const Report* report = report_of(member.name);
        if (!report)
            return add(Kind::disagreement, member.name,
                       fmt::format("{} responds at the address of {}.", asked->second->agent.name, name),
                       "Correct restapi.connect_address.");
        compare(member, *report);
        member.state = report->state;
        member.role = report->role;
        member.replication_state = report->replication_state;
        member.replay_lsn.reset();
        const Ailment ailment = ailment_in(*report);
        note_ailment(member, ailment == Ailment::none && waits_for_nobody(member, *report)
                                 ? Ailment::commits_wait
                                 : ailment);
    }

    void compare(const Member& record, const Report& report) {
        const std::string& name = record.name.text();
        if (report.store_unreachable || report.failsafe_mode_is_active)
            return problems_.push_back(lacks_store(record.name));
        if (record.running() && claims_to_lead(record.role) != claims_to_lead(report.role))
            add(Kind::disagreement, record.name,
                fmt::format("The store lists {} with role {}, but the member reports {}.", name,
                            to_string(record.role), to_string(report.role)),
                "If this persists, check whether the store was restored or replaced.");
        else if (report.cluster_unlocked && !view_.unlocked())
            add(Kind::disagreement, record.name,
                fmt::format("The store lists {} as the leader, but {} sees no leader.", leader_name().text(),
                            name),
                "If this persists, check whether both use the same store.");
        else if (report.leader_missed && !view_.unlocked())
            add(Kind::no_answer, record.name,
                fmt::format("{} is not receiving heartbeats from the leader {}.", name, leader_name().text()),
                "Check the network between them.");
    }

    // Patroni and earlier releases do not say themselves that their commits wait.
    bool waits_for_nobody(const Member& member, const Report& report) const {
        const bool needs_standbys = config_.synchronous_mode_strict || !view_.sync.standbys.empty();
        return view_.led_by(member.name) && config_.is_synchronous() && needs_standbys &&
               std::ranges::none_of(report.replication, &api::Receiver::confirms);
    }

    // Whether it takes writes is for why_no_writes() to say.
    void inspect_leader(const Member& leader) {
        const Ailment ailment = ailment_in(leader);
        if (!leader.running() || is_silent(leader.name)) return;
        if (stops_replay(ailment) && config_.standby_cluster)
            problems_.push_back(ailing(Kind::replay, leader.name, ailment));
        // The check `site` has the lag of a site that follows the repository alone.
        const bool from_repository =
            config_.site && config_.standby_cluster && config_.standby_cluster->host.empty();
        if (leader.role == Role::standby_leader && leader.replication_state.empty() && !from_repository &&
            !waits_out_delay(leader))
            add(Kind::not_streaming, leader.name,
                fmt::format("The standby leader {} is not receiving WAL.", leader.name.text()),
                "Check the source cluster and PostgreSQL's log.");
        const Report* report = report_of(leader.name);
        if (!report || ailment != Ailment::none) return;
        const auto receivers = std::ranges::count_if(report->replication, &api::Receiver::streams);
        const auto streaming = std::ranges::count_if(view_.members, [&](auto& entry) {
            const Member& other = entry.second;
            return other.name != leader.name && other.streams() && !view_.member(other.tags.replicatefrom) &&
                   !is_silent(other.name);
        });
        if (receivers < streaming)
            add(Kind::not_streaming, leader.name,
                fmt::format("{} is sending WAL to only {} of the {} standbys that report streaming.",
                            leader.name.text(), receivers, streaming),
                "Check the network and each standby's upstream server.");
    }

    void inspect_standby(const Member& member) {
        const std::string& name = member.name.text();
        const Ailment ailment = ailment_in(member);
        if (!member.running())
            problems_.push_back(not_running(Kind::member_down, member, config_));
        else if (member.role == Role::primary)
            add(Kind::member_down, member.name,
                fmt::format("{} is running as a primary, but is not the leader.", name),
                "Do not let clients connect to it.");
        else if (ailment != Ailment::none)
            problems_.push_back(
                ailing(stops_replay(ailment) ? Kind::replay : Kind::member_down, member.name, ailment));
        else if (waits_out_delay(member))
            return;
        else if (!gets_wal(member))
            add(Kind::not_streaming, member.name,
                fmt::format("{} is not streaming{}.", name,
                            member.replication_state == kInArchiveRecovery
                                ? ", and receives WAL only from the archive"
                                : ""),
                kSeePostgresLog);
        else if (const Member* leader = view_.leader_member();
                 leader && leader->timeline && member.timeline && *member.timeline < *leader->timeline &&
                 !member.tags.nostream)
            add(Kind::not_streaming, member.name,
                fmt::format("{} is still on timeline {}, but the leader is on timeline {}.", name,
                            member.timeline->value, leader->timeline->value),
                kSeePostgresLog);
    }

    // Whoever asks for the status may reach a member that the leader does not, or the original of a copy.
    void name_the_unreachable() {
        const Member* leader = view_.leader_member();
        if (!leader) return;
        for (const std::string& name : leader->unreachable)
            if (const Member* member = view_.member(MemberName(name)))
                add(Kind::member_down, member->name,
                    fmt::format("The leader {} cannot reach {} at its address {}.", leader->name.text(), name,
                                member->api_url),
                    "Check its restapi.connect_address and its firewall, and whether a copy of its machine "
                    "is running elsewhere.");
    }

    static bool gets_wal(const Member& member) { return member.streams() || member.tags.nostream; }

    // Those who have left a trace, by the names of their slots. The name is empty where only the slot is
    // left.
    std::map<std::string, MemberName> gone() const {
        std::map<std::string, MemberName> traces;
        const auto trace = [&](const MemberName& name) { traces[ha::slot_name(name)] = name; };
        for (const std::string& slot : view_.status.retain_slots) traces[slot] = {};
        // Only a primary with these modes keeps the two records up to date.
        if (config_.is_synchronous()) std::ranges::for_each(view_.sync.standbys, trace);
        if (config_.failsafe_mode && !config_.standby_cluster)
            for (const auto& [name, url] : view_.failsafe) trace(name);
        for (const auto& [name, member] : view_.members) traces.erase(ha::slot_name(name));
        return traces;
    }

    void miss_members() {
        const auto traces = gone();
        const auto expected = number_in(config_.document, kMembersKey);
        const std::size_t present = view_.members.size();
        for (const auto& [slot, name] : traces)
            add(Kind::member_gone, name,
                fmt::format("{} is missing.",
                            name.empty() ? "The member with replication slot " + slot : name.text()),
                fmt::format("Start it again. If it was removed intentionally, this clears after "
                            "member_slots_ttl ({} min).",
                            std::chrono::ceil<std::chrono::minutes>(config_.member_slots_ttl).count()));
        const bool too_few = std::cmp_less(present + traces.size(), expected);
        if (too_few)
            add(Kind::member_gone, {},
                fmt::format("The cluster has {} of its {} members.", present, expected),
                fmt::format("Start the others. If they were removed intentionally, run `pgherd ctl "
                            "edit-config --set {}={}`.",
                            kMembersKey, present));
        somebody_is_gone_ = too_few || !traces.empty();
    }

    bool follows(const Member& member) const {
        const Ailment ailment = ailment_in(member);
        return !view_.led_by(member.name) && !is_silent(member.name) && member.running() &&
               gets_wal(member) && ailment != Ailment::hangs && ailment != Ailment::refuses_logins;
    }

    // Positions in records are of different moments. A report is later than the leader's position, so the lag
    // is at least this much.
    bool lags_too_much(const Member& member) const {
        const Report* report = report_of(member.name);
        const Lsn received = report && report->xlog && !report->promoted() ? report->xlog->furthest() : Lsn{};
        const std::int64_t allowed = config_.maximum_lag_on_failover;
        return received.valid() && view_.status.optime && allowed >= 0 &&
               std::cmp_greater(bytes_between(received, *view_.status.optime), allowed);
    }

    void seek_successor() {
        const auto any = [&](const auto& condition) {
            return std::ranges::any_of(view_.members, [&](const auto& entry) {
                return follows(entry.second) && condition(entry.second);
            });
        };
        const auto nobody = [&](std::string_view why, std::string hint) {
            add(Kind::no_successor, {},
                fmt::format("No member can take over from {}: {}.", leader_name().text(), why),
                std::move(hint));
        };
        if (!any([](const Member&) { return true; }))
            nobody("no standby is replicating from it", "Bring a standby back online.");
        else if (!any([](const Member& member) { return member.tags.may_lead(); }))
            nobody("the tags of all its standbys prevent their promotion",
                   any([](const Member& member) { return is_delayed(member.tags); })
                       ? "Add a standby without a delay, or set the tag nofailover to false on one of them."
                       : "Remove the nofailover tag from one of them.");
        else if (config_.is_synchronous()) {
            if (!any([&](const Member& member) { return view_.sync.contains(member.name); }))
                nobody("no standby is synchronous", "Check their lag and their tags.");
        } else if (!any([&](const Member& member) {
                       return member.tags.may_lead() && !lags_too_much(member);
                   }))
            nobody("its standbys lag by more than maximum_lag_on_failover",
                   "Check their disks and the network.");
    }

    ClusterView view_;
    const DynamicConfig& config_;
    const Reports& reports_;
    std::vector<Problem> problems_;
    bool somebody_is_gone_ = false;
};

}  // namespace

std::string_view to_string(Kind kind) {
    switch (kind) {
        case Kind::no_writes: return "no_writes";
        case Kind::member_down: return "member_down";
        case Kind::member_gone: return "member_gone";
        case Kind::not_streaming: return "not_streaming";
        case Kind::replay: return "replay";
        case Kind::no_successor: return "no_successor";
        case Kind::paused: return "paused";
        case Kind::store: return "store";
        case Kind::no_answer: return "no_answer";
        case Kind::disagreement: return "disagreement";
    }
    std::unreachable();
}

std::vector<Problem> judge(const ClusterView& view, const Reports& reports) {
    return Inspection(view, reports).run();
}

std::optional<Problem> why_no_writes(const ClusterView& view) {
    if (auto upgrade = holding_upgrade(view)) return upgrade;
    if (view.unlocked())
        return Problem{
            Kind::no_writes, {}, "The cluster has no leader.", "If this persists, see the members' logs."};
    const MemberName& name = view.leader->name;
    const Member* leader = view.leader_member();
    if (!leader)
        return Problem{Kind::no_writes, name,
                       name.text() + " holds the leader lock, but has no member record in the store.",
                       "If this persists, check its agent."};
    if (!leader->running()) return not_running(Kind::no_writes, *leader, config_of(view));
    Ailment ailment = ailment_in(*leader);
    if (config_of(view).standby_cluster) {
        if (leader->role != Role::standby_leader)
            return Problem{Kind::no_writes, name, name.text() + " is not running as the standby leader yet.",
                           "If this persists, see its log."};
        if (stops_replay(ailment)) return std::nullopt;
    } else if (leader->role != Role::primary || leader->replay_lsn) {
        // A member has the role from the start of its promotion, and a replay position until the end.
        ailment = Ailment::not_promoted;
    }
    if (ailment == Ailment::none) return std::nullopt;
    return ailing(Kind::no_writes, name, ailment);
}

bool change_is_over(const ClusterView& view) {
    if (!why_no_writes(view)) return true;
    const Member* leader = view.leader_member();
    if (!leader || !leader->takes_writes() || leader->replay_lsn) return false;
    return ailment_in(*leader) == Ailment::connections_used_up || ailment_in(*leader) == Ailment::read_only;
}

Problem lacks_store(const MemberName& member) {
    return {Kind::store, member, member.text() + " cannot reach the store, which is required for failover.",
            "Check the store and the network."};
}

}  // namespace pgherd::health
