#include "platform/roster/messages.h"

namespace pgherd {

Json to_json(const Endpoint& endpoint) {
    return Json(to_string(endpoint));
}

bool from_json(const Json& json, Endpoint& endpoint) {
    const auto parsed = parse_endpoint(scalar_text(json).value_or(""));
    if (parsed) endpoint = *parsed;
    return parsed.has_value();
}

void fields(Codec& codec, EtcdStore& store) {
    codec.field("hosts", store.endpoints);
    codec.field("hosts_file", store.hosts_file);
    codec.field("https", store.https);
    codec.field("cacert", store.tls.ca_file);
    codec.field("cert", store.tls.cert_file);
    codec.field("key", store.tls.key_file);
    codec.field("username", store.username);
    codec.field("password_file", store.password_file);
}

}  // namespace pgherd

namespace pgherd::machine {

Names unreachable_in(const States& states) {
    Names names;
    for (const auto& [name, state] : states)
        if (!state) names.insert(name);
    return names;
}

const State* state_of(const States& states, const std::string& name) {
    const auto found = states.find(name);
    return found != states.end() && found->second ? &*found->second : nullptr;
}

void fields(Codec& codec, ClusterKeys& keys) {
    codec.always("scope", keys.scope);
    codec.always("roster_key", keys.roster_key);
    codec.always("ca", keys.ca);
    codec.always("ca_key", keys.ca_key);
    codec.field("former", keys.former);
}

void fields(Codec& codec, Identity& identity) {
    codec.always("self", identity.self);
    codec.always("cluster", identity.cluster);
    codec.field("adopted", identity.adopted);
    codec.field("adopts", identity.adopts);
    codec.field("networks", identity.networks);
    codec.field("spare", identity.spare);
    codec.field("moves", identity.moves);
}

void fields(Codec& codec, Hello& hello) {
    codec.always("ca", hello.ca);
    codec.always("time", hello.time);
}

void fields(Codec& codec, Inquiry& inquiry) {
    codec.always("id", inquiry.id);
    codec.always("address", inquiry.address);
    codec.always("keys", inquiry.keys);
}

void fields(Codec& codec, Standing& standing) {
    codec.field("removal", standing.removal);
}

void fields(Codec& codec, Application& application) {
    codec.always("secret", application.secret);
    codec.always("machine", application.machine);
}

void fields(Codec& codec, Requirements& requirements) {
    codec.field("postgres", requirements.postgres);
    codec.field("own_etcd", requirements.own_etcd);
    codec.field("etcd", requirements.etcd);
    codec.field("architecture", requirements.architecture);
    codec.field("libc", requirements.libc);
    codec.field("data_size", requirements.data_size);
    codec.field("gateway", requirements.gateway);
    codec.field("pooler", requirements.pooler);
    codec.field("backups", requirements.backups);
    codec.field("monitoring", requirements.monitoring);
    codec.field("locales", requirements.locales);
    codec.field("libraries", requirements.libraries);
    codec.field("open_ports", requirements.open_ports);
    codec.field("closed_ports", requirements.closed_ports);
}

void fields(Codec& codec, Admission& admission) {
    codec.always("cluster", admission.cluster);
    codec.always("roster", admission.roster);
    codec.always("etcd", admission.etcd);
    codec.always("files", admission.files);
    codec.field("internal_backup_tls", admission.internal_backup_tls);
    codec.field("sandbox", admission.sandbox);
}

void fields(Codec& codec, State& state) {
    codec.always("id", state.id);
    codec.always("version", state.version);
    codec.field("votes", state.votes);
    codec.field("trouble", state.trouble);
    codec.field("settled", state.settled);
    codec.field("outdated", state.outdated);
    codec.always("time", state.time);
    codec.field("alarm", state.alarm);
    codec.field("replaces_keys", state.replaces_keys);
    codec.field("unmanaged_password", state.unmanaged_password);
    codec.field("unconfined", state.unconfined);
    codec.field("broken_links", state.broken_links);
}

}  // namespace pgherd::machine
