// Whom PostgreSQL is to follow, with which name and slot, and whom it follows now.
#include <fmt/format.h>

#include "agent/brain/agent.h"
#include "agent/ha/slots.h"
#include "lib/base/text.h"

namespace pgherd::agent {

namespace {

constexpr std::string_view kSomebodyElse = "(somebody else)";

// Members go over to TLS one after the other, or leave it. A standby that follows its upstream in the former
// way has to begin anew.
bool encrypts_as_it_should(const AgentConfig& config, const Member& upstream, const std::string& conninfo) {
    const auto mode = config.postgres.replication.options.find("sslmode");
    if (!upstream.tls || mode == config.postgres.replication.options.end()) return true;
    return conninfo.contains(fmt::format("sslmode='{}'", *upstream.tls ? mode->second : "prefer"));
}

}  // namespace

// Asynchronous standbys confirm nothing, so they keep their plain names.
syncrep::Naming Agent::naming() const {
    const auto view = mirror_.view();
    const bool synchronous = state_.seen.config.synchronous_mode != SynchronousMode::off;
    if (!view || !synchronous || state_.config.tags.plain_application_name) return {};
    return {state_.config.scope, &view->members};
}

bool Agent::follows_as_it_should(const Member& member) const {
    const std::string& conninfo = state_.seen.pg.primary_conninfo;
    const Upstream wanted = upstream(member.name);
    const bool qualified = conninfo.contains(fmt::format(
        "application_name='{}'", syncrep::qualified_name(state_.config.name, state_.config.scope)));
    return encrypts_as_it_should(state_.config, member, conninfo) &&
           state_.seen.pg.primary_slot_name == wanted.slot && qualified == !wanted.application_name.empty();
}

Upstream Agent::upstream(const MemberName& name) const {
    if (name == ha::former_upstream()) return former_upstream_;
    const DynamicConfig& config = state_.seen.config;
    const MemberName& self = state_.config.name;
    if (name == ha::other_site() && config.site) {
        Upstream wanted{.host = config.site->server.host, .port = config.site->server.port};
        sites_.complete(wanted);
        return wanted;
    }
    if (name.empty()) {
        const auto& remote = config.standby_cluster;
        if (!remote || !(led() || state_.seen.initialize_mine)) return {};
        Upstream wanted{{}, remote->host, remote->port, remote->primary_slot_name};
        // The members of a cluster spec have the same names in every cluster, so also in the remote one.
        if (config.document.contains("pgherd") && !state_.config.tags.plain_application_name)
            wanted.application_name = syncrep::qualified_name(self, "standby-cluster-" + state_.config.scope);
        sites_.complete(wanted);
        return wanted;
    }
    const Member* member = mirror_.view() ? mirror_.view()->member(name) : nullptr;
    if (!member) return {};
    Upstream wanted{name, member->host(), member->port(), "", member->tls.value_or(true)};
    // A member that may not lead keeps slots only for those that always stream from it. A candidate fetches
    // from a standby, which may not have made its slots yet.
    const bool is_candidate = mirror_.view()->unlocked() || led();
    const bool has_slot = (member->tags.may_lead() && !is_candidate) ||
                          state_.config.tags.replicatefrom == name || mirror_.view()->led_by(name);
    if (config.use_slots && has_slot) wanted.slot = ha::slot_name(self);
    if (naming().qualifies_with(name))
        wanted.application_name = syncrep::qualified_name(self, state_.config.scope);
    return wanted;
}

std::optional<MemberName> Agent::following() const {
    const std::string& conninfo = state_.seen.pg.primary_conninfo;
    const auto& remote = state_.seen.config.standby_cluster;
    const bool from_archive = remote && remote->host.empty() && state_.leads();
    if (conninfo.empty()) return from_archive ? std::nullopt : std::optional(MemberName());
    std::string host, port = "5432";
    for (const std::string& word : split(conninfo, ' ')) {
        std::string_view text(word);
        auto value = [&] { return std::string(text.substr(text.find('=') + 1)); };
        if (text.starts_with("host=")) host = value();
        if (text.starts_with("port=")) port = value();
    }
    std::erase(host, '\'');
    std::erase(port, '\'');
    if (mirror_.view())
        for (const auto& [name, member] : mirror_.view()->members)
            if (member.host() == host && std::to_string(member.port()) == port)
                return follows_as_it_should(member) ? name : MemberName(kSomebodyElse);
    if (!remote && !state_.seen.config.site) return std::nullopt;
    // A leader may still point to its predecessor, or to a former source. A new agent may have missed a
    // change of the slot or the TLS options, so it sets them again.
    const Upstream wanted = upstream(remote ? MemberName() : ha::other_site());
    const bool as_wanted =
        wanted.host == host && std::to_string(wanted.port) == port && pointed_to_ == wanted;
    return as_wanted ? std::nullopt : std::optional(MemberName(kSomebodyElse));
}

}  // namespace pgherd::agent
