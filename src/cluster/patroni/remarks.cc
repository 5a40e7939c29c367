#include "cluster/patroni/remarks.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "cluster/patroni/known_keys.h"
#include "lib/base/spelling.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"

namespace pgherd {
namespace {

std::string key_path(std::string_view section, std::string_view key) {
    return section.empty() ? std::string(key) : fmt::format("{}.{}", section, key);
}

// The same for "useSlots", "use-slots" and "use_slots".
std::string letters_of(std::string_view key) {
    std::string letters = to_lower(key);
    std::erase_if(letters, [](char c) { return c == '_' || c == '-' || c == ' '; });
    return letters;
}

// A key that the section has already was not meant.
std::string_view key_meant(std::string_view key, const KnownSection& known, const JsonObject& section) {
    std::vector<std::string_view> names = known.names;
    std::erase_if(names, [&](std::string_view name) {
        return section.contains(name) || (known.takes_own_keys && name == fmt::format("no{}", key));
    });
    for (const std::string_view name : names)
        if (letters_of(name) == letters_of(key)) return name;
    if (const std::string_view near = nearest_word(key, names); !near.empty() || known.takes_own_keys)
        return near;
    // One of them is longer: "pg_hba_conf", "data_directory", "auth".
    constexpr std::size_t kTelling = 4;
    for (const std::string_view name : names)
        if (!known.path.empty() && std::min(name.size(), key.size()) >= kTelling &&
            (key.starts_with(name) || name.starts_with(key)))
            return name;
    return {};
}

// Wrong indentation puts a key into a section around the right one, or into one within it.
std::string_view proper_section(const KnownKeys& all, std::string_view key, const KnownSection& here) {
    const auto within = [](std::string_view inner, std::string_view outer) {
        return outer.empty() || inner.starts_with(fmt::format("{}.", outer));
    };
    for (const KnownSection& other : all.sections())
        if (!other.path.ends_with('*') && other.has(key) &&
            (within(other.path, here.path) || within(here.path, other.path)))
            return other.path.empty() ? "the top level" : std::string_view(other.path);
    return {};
}

// These are no keys of pgherd or Patroni, and no mistakes either.
bool has_a_purpose(std::string_view path, std::string_view key, const Json& value) {
    if (key.starts_with("x-") || key.starts_with('.')) return true;  // holders of anchors
    // Spilo copies the variables KUBERNETES_PORT… and KUBERNETES_SERVICE_… of its pod.
    if (path == "kubernetes") return key == "port" || key.starts_with("port_") || key.starts_with("service_");
    const bool has_methods = path == "bootstrap" || path.ends_with("postgresql");
    return has_methods && value.is_object() && value.get_object().contains("command");
}

bool is_an_address(std::string_view entry) {
    return entry == "localhost" || entry.contains(':') ||
           entry.find_first_not_of("0123456789./") == std::string_view::npos;
}

class Review {
  public:
    Review(const AgentConfig& config, const Places& places) : config_(config), places_(places) {}

    std::vector<Remark> run() && {
        look_at(config_.document, "");
        look_at_store();
        look_at_features();
        return std::move(remarks_);
    }

  private:
    void warn(std::string_view path, std::string_view what) {
        remarks_.push_back({.text = fmt::format("{}: key \"{}\": {}", places_.of(path), path, what)});
    }
    void object(std::string_view path, std::string_view what, std::string meant = "") {
        warn(path, what);
        remarks_.back().serious = true;
        remarks_.back().meant = std::move(meant);
    }

    void look_at(const JsonObject& section, const std::string& path) {
        const KnownSection* known = known_.find(path);
        for (const auto& [key, value] : section) {
            const std::string inner = key_path(path, key);
            const bool is_known = known && known->has(key);
            if (value.is_null()) continue;
            if (known && !is_known) {
                if (!has_a_purpose(path, key, value)) unknown(*known, section, path, key);
                continue;
            }
            if (is_known) look_at_text(inner, key, value);
            if (value.is_object() && inner != "bootstrap.dcs.pgherd") look_at(value.get_object(), inner);
            for (std::size_t i = 0; value.is_array() && i < value.get_array().size(); ++i)
                if (const auto* item = value.get_array()[i].if_object())
                    look_at(*item, fmt::format("{}[{}]", inner, i));
        }
    }

    void unknown(const KnownSection& known, const JsonObject& section, const std::string& path,
                 std::string_view key) {
        const std::string inner = key_path(path, key);
        // Kubernetes sets variables such as PATRONI_SERVICE_HOST for a Service that is called patroni.
        const std::string place = places_.of(inner);
        if (place.starts_with("PATRONI_") && !place.contains(':')) return;
        const std::string_view home = proper_section(known_, key, known),
                               meant = key_meant(key, known, section);
        // "ttl" at the top is no misspelt "ctl".
        const bool misplaced = path.empty() && !home.empty() && !section.at(key).is_object();
        if (!meant.empty() && !misplaced)
            object(inner, fmt::format("unknown; did you mean \"{}\"?", meant), key_path(path, meant));
        else if (!home.empty() && path != "tags")
            warn(inner, fmt::format("has no effect here; move it to {}", home));
        else if (!known.takes_own_keys)
            warn(inner, "unknown and ignored");
    }

    void look_at_text(const std::string& path, std::string_view key, const Json& value) {
        const bool is_password = key.ends_with("password");
        if ((is_password || key == "name" || key == "scope" || key == "username") &&
            (value.is_bool() || value.is_double()))
            warn(path, fmt::format("YAML reads it as {}, which may change its spelling; put it in quotes",
                                   value.is_bool() ? "a boolean" : "a floating-point number"));
        if (is_password && value.is_string() && std::string_view(value.get_string()).contains('\n'))
            object(path,
                   "contains a newline, which a password file cannot hold; in YAML, use `|-` instead of `|`");
    }

    void look_at_store() {
        for (const std::string name : {"etcd3", "etcd"}) {
            const JsonObject& etcd = object_or_empty(config_.document, name);
            if (config_.store.endpoints.size() == 1 && !etcd.empty() && !etcd.contains("hosts") &&
                !etcd.contains("hosts_file") && !etcd.contains("use_proxies"))
                warn(key_path(name, etcd.contains("url") ? "url" : "host"),
                     "Patroni discovers the other etcd servers through this one, but pgherd does not; list "
                     "all "
                     "of them under \"hosts\"");
        }
        if (object_in(config_.document, "etcd"))
            warn("etcd", fmt::format("pgherd reads it as etcd3, and does not see what Patroni writes with it "
                                     "(API v2). The cluster uses v2 if `ETCDCTL_API=2 etcdctl ls {}members` "
                                     "lists members; then move all of them to etcd3 under Patroni first",
                                     config_.key_prefix()));
    }

    void look_at_features() {
        const JsonObject& document = config_.document;
        const JsonObject& postgresql = object_or_empty(document, "postgresql");
        if (object_in(document, "citus"))
            object("citus", "Citus is not supported, and pgherd does not see the records of its groups");
        if (object_in(object_or_empty(document, "bootstrap"), "users"))
            warn("bootstrap.users", "these users are not created; create them in bootstrap.post_bootstrap");
        if (const std::string name = text_in(postgresql, "database"); !name.empty() && name != "postgres")
            warn("postgresql.database", "has no effect; the agent connects to the database postgres");
        if (postgresql.contains("use_slots"))
            warn("postgresql.use_slots", "has no effect here; move it to bootstrap.dcs.postgresql");
        const JsonObject& watchdog = object_or_empty(document, "watchdog");
        if (!watchdog.empty() && !watchdog.contains("mode"))
            warn("watchdog", "has no mode, so the watchdog is off; Patroni's default is `mode: automatic`");
        for (const std::string& entry : config_.restapi.allowlist)
            if (!is_an_address(entry))
                warn("restapi.allowlist",
                     fmt::format("host names are not resolved, so \"{}\" matches no client", entry));
        const JsonObject& shared =
            object_or_empty(object_or_empty(object_or_empty(document, "bootstrap"), "dcs"), "postgresql");
        for (const ReplicaMethod& method : config_.postgres.create_replica_methods)
            if (method.name != "basebackup" && !postgresql.contains(method.name) &&
                !shared.contains(method.name))
                warn("postgresql.create_replica_methods",
                     fmt::format("\"{}\" has no section, so a program of that name is run", method.name));
    }

    const AgentConfig& config_;
    const Places& places_;
    const KnownKeys known_;
    std::vector<Remark> remarks_;
};

}  // namespace

std::vector<Remark> remarks_on(const AgentConfig& config, const Places& places) {
    return Review(config, places).run();
}

}  // namespace pgherd
