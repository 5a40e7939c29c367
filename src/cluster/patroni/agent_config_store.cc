// Exactly one section says where the cluster's state lives: sqlite, etcd3 (or etcd, which means version 3
// here as well), kubernetes.
#include <algorithm>

#include <fmt/format.h>

#include "cluster/patroni/agent_config_sections.h"
#include "lib/base/hosts_file.h"
#include "lib/base/text.h"

namespace pgherd {
namespace {

using agent_keys::kEtcdPort;

constexpr std::string_view kSupported[] = {"sqlite", "etcd3", "etcd", "kubernetes"};
constexpr std::string_view kUnsupported[] = {"consul", "zookeeper", "exhibitor", "raft"};

// "host:port" or "https://host:port".
void add_endpoint(const Section& etcd, std::string_view key, std::string_view text, std::uint16_t port,
                  StoreConfig& store) {
    auto rest = trim(text);
    if (auto scheme = rest.find("://"); scheme != std::string_view::npos) {
        if (rest.substr(0, scheme) == "https")
            store.https = true;
        else if (rest.substr(0, scheme) != "http")
            return etcd.mistake(key, fmt::format("expected http or https, got \"{}\"", rest));
        rest.remove_prefix(scheme + 3);
        rest = rest.substr(0, rest.find('/'));
    }
    auto endpoint = parse_endpoint(rest, port);
    if (!endpoint)
        return etcd.mistake(key, fmt::format("expected host:port, but {}", endpoint.error().message));
    if (!std::ranges::contains(store.endpoints, *endpoint)) store.endpoints.push_back(*endpoint);
}

void read_etcd(const Section& etcd, StoreConfig& store) {
    store.kind = StoreKind::etcd;
    for (auto key : {"srv", "proxy"})
        if (etcd.has(key)) etcd.mistake(key, "not supported; list the servers under \"hosts\"");
    std::string protocol = "http";
    etcd.read_choice("protocol", protocol, {"http", "https"});
    store.https = protocol == "https";

    std::string host, url;
    std::uint16_t port = kEtcdPort;
    std::vector<std::string> hosts;
    etcd.read("host", host);
    etcd.read("url", url);
    etcd.read("port", port);
    etcd.read_list_or_text("hosts", hosts);
    if (!host.empty()) add_endpoint(etcd, "host", host, port, store);
    if (!url.empty()) add_endpoint(etcd, "url", url, kEtcdPort, store);
    for (const auto& entry : hosts) add_endpoint(etcd, "hosts", entry, port, store);
    etcd.read("hosts_file", store.hosts_file);
    if (!store.hosts_file.empty()) {
        auto listed = store.endpoints.empty() ? read_hosts_file(store.hosts_file)
                                              : invalid("cannot be used together with hosts, host or url");
        if (!listed) return etcd.mistake("hosts_file", listed.error().message);
        store.endpoints = std::move(*listed);
    }
    if (store.endpoints.empty()) etcd.mistake("hosts", "missing; expected a list of host:port");

    read_keys(etcd, agent_keys::etcd(store));
    read_password_file(etcd, store.password);
}

// Port names and numbers that the leader's Endpoints offer; Patroni's default is one nameless 5432.
void read_ports(const Section& kubernetes, std::vector<KubernetesPort>& ports) {
    const Json* list = kubernetes.find("ports");
    if (!list) return;
    if (!list->is_array() || list->get_array().empty())
        return kubernetes.mistake(
            "ports", fmt::format("expected a list of {{name: …, port: …}}, got {}", describe(*list)));
    ports.clear();
    for (const Json& entry : list->get_array()) {
        if (!entry.is_object())
            return kubernetes.mistake("ports",
                                      fmt::format("expected {{name: …, port: …}}, got {}", describe(entry)));
        Mistakes mistakes;
        Section section(entry.get_object(), "", mistakes);
        KubernetesPort port;
        read_keys(section, agent_keys::kubernetes_port(port));
        if (auto status = mistakes.status(); !status)
            return kubernetes.mistake("ports", status.error().message);
        ports.push_back(std::move(port));
    }
}

void read_http_codes(const Section& kubernetes, std::vector<int>& codes) {
    constexpr std::string_view kKey = "retriable_http_codes";
    std::vector<std::string> texts;
    const Json* value = kubernetes.find(kKey);
    if (value && value->is_int64())
        texts.push_back(std::to_string(value->get_int64()));
    else
        kubernetes.read_list_or_text(kKey, texts);
    for (const auto& text : texts) {
        auto code = parse_int(trim(text));
        if (!code || *code < 400 || *code > 599)
            return kubernetes.mistake(
                kKey, fmt::format("expected HTTP status codes (400 to 599), got \"{}\"", text));
        codes.push_back(int(*code));
    }
}

// What an object of Kubernetes may be called: the cluster's name is a part of such names, and a label's
// value.
bool names_an_object(std::string_view text) {
    auto letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); };
    return !text.empty() && text.size() <= 63 && letter(text.front()) && letter(text.back()) &&
           std::ranges::all_of(text, [&](char c) { return letter(c) || c == '-' || c == '.'; });
}

void read_kubernetes(const Section& root, const Section& kubernetes, StoreConfig& store) {
    store.kind = StoreKind::kubernetes;
    KubernetesConfig& config = store.kubernetes;
    read_keys(kubernetes, agent_keys::kubernetes(config));
    read_ports(kubernetes, config.ports);
    read_http_codes(kubernetes, config.retriable_http_codes);
    for (auto& host : config.hosts)
        if (host.find("://") == std::string::npos) host.insert(0, "https://");
    std::string scope;
    root.read("scope", scope);
    if (!scope.empty() && !names_an_object(scope))
        root.mistake("scope", fmt::format("\"{}\" cannot be used in names of Kubernetes objects: expected "
                                          "lowercase letters, digits, \"-\" and \".\"",
                                          scope));
}

void read_sqlite(const Section& sqlite, StoreConfig& store) {
    store.kind = StoreKind::sqlite;
    read_keys(sqlite, agent_keys::sqlite(store));
    if (store.path.empty()) sqlite.mistake("path", "missing; expected the path of the database file");
}

}  // namespace

void read_store(const Section& root, StoreConfig& store) {
    for (auto name : kUnsupported)
        if (root.has(name))
            return root.mistake(name, "this store is not supported; use one of sqlite, etcd3, kubernetes");
    std::vector<std::string_view> found;
    for (auto name : kSupported)
        if (root.object().contains(name)) found.push_back(name);
    // A template may leave the heading of a store that is not used.
    const auto is_empty = [&](std::string_view name) { return !root.has(name); };
    if (!std::ranges::all_of(found, is_empty)) std::erase_if(found, is_empty);
    if (found.empty())
        return root.mistake("", "no store: expected one of the sections sqlite, etcd3 (or etcd), kubernetes");
    if (found.size() > 1)
        return root.mistake(
            found[1],
            fmt::format("cannot be used together with \"{}\"; expected exactly one store", found[0]));
    Section section = root.section(found[0]);
    if (found[0] == "kubernetes")
        read_kubernetes(root, section, store);
    else if (found[0] == "sqlite")
        read_sqlite(section, store);
    else
        read_etcd(section, store);
}

}  // namespace pgherd
