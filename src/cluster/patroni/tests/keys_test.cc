// The tables of keys.h agree with the readers, and docs/reference/agent-config.md is generated from them.
// REWRITE=1 updates the page.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "cluster/patroni/agent_config.h"
#include "cluster/patroni/known_keys.h"
#include "cluster/patroni/patroni_variables.h"
#include "lib/base/testing/reference_page.h"

namespace pgherd {
namespace {

using agent_keys::Key;

constexpr std::string_view kDynamicPrefix = "bootstrap.dcs.";

void set_key(JsonObject& document, std::string_view path, Json value) {
    const std::size_t dot = path.find('.');
    Json& inner = document[path.substr(0, dot)];
    if (dot == std::string_view::npos) {
        inner = std::move(value);
        return;
    }
    set_key(inner.is_object() ? inner.get_object() : inner.emplace_object(), path.substr(dot + 1),
            std::move(value));
}

// The smallest valid file in which `path` is read.
JsonObject smallest_file_for(std::string_view path) {
    JsonObject file{{"scope", "shop"}, {"name", "db1"}};
    set_key(file, "postgresql.data_dir", "/srv/shop/data");
    const std::string section(path.substr(0, path.find('.')));
    if (section == "etcd3" || section == "etcd")
        set_key(file, section + ".hosts", "etcd");
    else if (section == "kubernetes")
        set_key(file, section, JsonObject());
    else
        set_key(file, "sqlite.path", "store.db");
    if (path.contains("METHOD")) {
        set_key(file, section == "bootstrap" ? "bootstrap.method" : "postgresql.create_replica_methods",
                "METHOD");
        set_key(file, section + ".METHOD.command", "true");
    }
    if (path.contains("https_extra_headers")) set_key(file, "restapi.certfile", "server.crt");
    return file;
}

Result<KnownKeys::Values> values_in(const JsonObject& file) {
    KnownKeys::Values values;
    PGHERD_TRY(values.agent, parse_agent_config(to_text(file), "patroni.yml", {}));
    PGHERD_CHECK(read_steward_config(values.agent, values.steward));
    return values;
}

Status read_with(const std::string& path, Json value) {
    JsonObject file = smallest_file_for(path);
    set_key(file, path, std::move(value));
    PGHERD_CHECK(values_in(file));
    return {};
}

// The rows of the page by path, with the values that the smallest file gives them.
class DocumentedKeys {
  public:
    DocumentedKeys() {
        for (const KnownSection& section : known_.sections()) {
            const std::string& path = section.path;
            if (path == "etcd" || path.contains(".permanent_") || path == "postgresql.authentication.*")
                continue;
            const bool is_list = path == "kubernetes.ports.*";
            const std::string shown = path.substr(0, path.find('*')) + (is_list               ? "N"
                                                                        : path.ends_with('*') ? "NAME"
                                                                                              : "");
            for (const Key& key : section.keys)
                if (!path.starts_with("bootstrap.dcs.postgresql") || !is_inherited_postgres_key(key.name))
                    all.emplace(KnownSection{.path = shown}.path_of(key.name), key);
        }
        add("postgresql.authentication.superuser.", agent_keys::login(postgres_.superuser));
        add("postgresql.authentication.replication.", agent_keys::login(postgres_.replication));
        add("postgresql.authentication.rewind.", agent_keys::login(postgres_.rewind));
        add("postgresql.METHOD.", agent_keys::method(method_));
        add("bootstrap.METHOD.", agent_keys::method(method_));
        add("bootstrap.METHOD.", agent_keys::bootstrap_method(bootstrap_));
    }

    std::map<std::string, Key> all;

  private:
    void add(const std::string& prefix, const agent_keys::Table& table) {
        for (const Key& key : table.keys) all.emplace(prefix + std::string(key.name), key);
    }

    KnownKeys known_{values_in(smallest_file_for("")).value()};
    PostgresConfig postgres_;
    BootstrapConfig bootstrap_;
    ReplicaMethod method_;
};

// Sets every variable that consists of a section and a name, and sees which documented keys they set.
ReferencePage::Rows variable_rows(const std::map<std::string, Key>& keys) {
    const KnownKeys known;
    std::set<std::string> prefixes{"", "postgresql_bin_", "superuser_", "replication_", "rewind_"}, names;
    for (const KnownSection& section : known.sections()) {
        if (!section.path.empty() && !section.path.contains('.')) prefixes.insert(section.path + "_");
        for (const std::string_view name : section.names) names.emplace(name);
    }
    Environment environment;
    for (const std::string& prefix : prefixes)
        for (const std::string& name : names) {
            std::string variable = fmt::format("PATRONI_{}{}", prefix, name);
            std::ranges::transform(variable, variable.begin(), [](char c) { return char(std::toupper(c)); });
            environment[variable] = "{}";
        }
    ReferencePage::Rows rows;
    const EnvironmentDocument set = read_environment(environment).value();
    for (const auto& [path, variable] : set.places.places) {
        const std::string section = path.substr(0, path.rfind('.'));
        const bool in_mapping = keys.contains(section) && type_of(keys.at(section).field) == "mapping";
        const bool read = keys.contains(path) && type_of(keys.at(path).field) != "unsupported";
        if (read || in_mapping || keys.contains(section + ".NAME")) rows[as_code(variable)] = {as_code(path)};
    }
    return rows;
}

TEST(AgentKeys, AreThoseOfTheReferencePage) {
    const DocumentedKeys keys;
    ReferencePage::Rows local, dynamic;
    for (const auto& [path, key] : keys.all) {
        const std::string value = value_of(key.field);
        const bool is_required = key.traits & agent_keys::kRequired;
        const bool is_dynamic = path.starts_with(kDynamicPrefix);
        (is_dynamic ? dynamic : local)[as_code(path.substr(is_dynamic ? kDynamicPrefix.size() : 0))] = {
            std::string(type_of(key.field)),
            is_required     ? "required"
            : value.empty() ? "none"
                            : as_code(value),
            std::string(key.description)};
    }
    ReferencePage page("docs/reference/agent-config.md");
    page.update("key", local);
    page.update("setting", dynamic);
    page.update("variable", variable_rows(keys.all));
    page.check();
}

// A Custom row whose section forgets to read it fails here.
TEST(AgentKeys, AreAllReadAndNamedInTheErrorForAWrongValue) {
    const DocumentedKeys keys;
    for (const auto& [path, key] : keys.all) {
        if (path.contains(".N.")) continue;
        // Patroni takes a list for log.type, and so does pgherd.
        const Status read = read_with(path, path == "log.type" ? Json(JsonObject()) : *parse_json("[[]]"));
        ASSERT_FALSE(read) << path << " is not read";
        EXPECT_EQ(read.error().key.substr(0, read.error().key.find('[')), path) << read.error().message;
    }
}

TEST(AgentKeys, AreRequiredExactlyIfTheirRowsSaySo) {
    const DocumentedKeys keys;
    for (const auto& [path, key] : keys.all) {
        // These are the only ones of their kind in the smallest file, but have alternatives.
        if (path == "etcd" || path == "etcd3.hosts" || path.contains(".N.")) continue;
        EXPECT_EQ(!read_with(path, nullptr), (key.traits & agent_keys::kRequired) != 0) << path;
    }
}

TEST(StewardConfig, UsesTheMembersCertificateForBackupsUnlessAnotherIsSet) {
    JsonObject file = smallest_file_for("");
    file["steward"] = JsonObject{{"tls_cert_file", "member.crt"},
                                 {"tls_ca_file", "ca.crt"},
                                 {"backup_ca_file", "other.crt"},
                                 {"pooler", "db1"}};
    const StewardConfig steward = values_in(file).value().steward;
    EXPECT_EQ(steward.backup_tls.cert_file, "member.crt");
    EXPECT_EQ(steward.backup_tls.ca_file, "other.crt");
    EXPECT_EQ(steward.pooler.port, 6432);
}

}  // namespace
}  // namespace pgherd
