// The agent's configuration: file (or directory), then variables, merged into one document, then understood.
#include "cluster/patroni/agent_config.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <numeric>

#include <fmt/format.h>

#include "cluster/patroni/agent_config_sections.h"
#include "cluster/patroni/patroni_variables.h"
#include "cluster/patroni/tags.h"
#include "lib/base/files.h"
#include "lib/base/secret_file.h"
#include "lib/base/spelling.h"
#include "lib/base/text.h"
#include "lib/json/json.h"
#include "lib/json/yaml.h"

namespace pgherd {
namespace {

constexpr std::array<std::string_view, 20> kTopLevel{
    "name",       "scope", "namespace",  "thread_pool_size", "thread_stack_size", "log",       "bootstrap",
    "sqlite",     "etcd",  "etcd3",      "consul",           "zookeeper",         "exhibitor", "raft",
    "kubernetes", "citus", "postgresql", "restapi",          "watchdog",          "tags"};

// Unknown keys are allowed. But a key that is nearly a known one is a typing mistake, which would otherwise
// be reported as a missing setting.
void find_misspelt_keys(const Section& root) {
    for (const auto& [key, value] : root.object()) {
        std::string_view name = key;
        if (name == "ctl" || std::ranges::find(kTopLevel, name) != kTopLevel.end()) continue;
        const std::string_view near =
            name == "postgres" || name == "pg" ? "postgresql" : nearest_word(name, kTopLevel);
        if (!near.empty() && !root.object().contains(near))
            return root.mistake(name, fmt::format("unknown; did you mean \"{}\"?", near));
    }
}

void read_identity(const Section& root, AgentConfig& config) {
    std::string name;
    root.read("scope", config.scope);
    root.read("name", name);
    root.read("namespace", config.namespace_);
    for (auto [key, text, what] : {std::tuple{"scope", &config.scope, "the name of the cluster"},
                                   std::tuple{"name", &name, "the name of this member"}}) {
        if (text->empty()) return root.mistake(key, fmt::format("missing; expected {}", what));
        if (text->find('/') != std::string::npos)
            return root.mistake(key, fmt::format("\"{}\" must not contain \"/\"", *text));
    }
    // The record of the synchronous standbys is a list with commas, and "*" is any standby to PostgreSQL.
    if (name.contains(',') || name == "*" || trim(name) != name)
        return root.mistake("name",
                            fmt::format("\"{}\" must not contain a comma, begin or end with a space, or "
                                        "be \"*\"",
                                        name));
    config.name = MemberName(std::move(name));
    while (config.namespace_.starts_with('/')) config.namespace_.erase(0, 1);
    while (config.namespace_.ends_with('/')) config.namespace_.pop_back();
}

Result<AgentConfig> understand(JsonObject document, const Places& places) {
    AgentConfig config;
    config.source = places.source;
    config.document = std::move(document);
    Mistakes mistakes(places);
    Section root(config.document, "", mistakes);
    find_misspelt_keys(root);
    read_identity(root, config);
    read_store(root, config.store);
    config.tags = read_tags(root.section("tags"));
    read_log(root.section("log"), config.log);
    read_restapi(root.section("restapi"), config.restapi);
    read_ctl(root.section("ctl"), config.restapi, config.ctl);
    read_watchdog(root.section("watchdog"), config.watchdog);
    read_postgres(root.section("postgresql"), config.name, config.postgres);
    config.has_bootstrap = root.has("bootstrap");
    read_bootstrap(root.section("bootstrap"), config.bootstrap);
    PGHERD_CHECK(mistakes.status());
    return config;
}

struct Text {
    std::string source;
    std::string yaml;
};

// Later texts win over earlier ones, variables over all.
Result<AgentConfig> combine(const std::string& source, const std::vector<Text>& texts,
                            const Environment& environment) {
    Places places{source, {}};
    JsonObject document;
    bool first = true;
    auto add = [&](const JsonObject& object, const Places& more) {
        // In a single file a null is kept; in a later file it deletes the key of an earlier one.
        if (std::exchange(first, false))
            document = object;
        else
            merge_patch(document, object);
        for (const auto& [path, place] : more.places) places.places.insert_or_assign(path, place);
    };
    for (const Text& text : texts) {
        PGHERD_TRY(YamlDocument part, read_yaml(text.yaml, text.source));
        if (part.json.is_null()) continue;
        if (!part.json.is_object())
            return fail(ErrorCode::invalid, fmt::format("{}: expected sections (a mapping), got {}",
                                                        text.source, describe(part.json)));
        add(part.json.get_object(), part.places);
    }
    PGHERD_TRY(EnvironmentDocument variables, read_environment(environment));
    add(variables.object, variables.places);
    return understand(std::move(document), places);
}

}  // namespace

void read_password(const Section& section, std::string& password, std::string& file) {
    section.read("password", password);
    section.read("password_file", file);
    if (file.empty()) return;
    if (section.has("password"))
        return section.mistake("password_file", "there is a password as well; keep one of them");
    auto found = read_secret_file(file, "password file");
    if (!found) return section.mistake("password_file", found.error().message);
    password = std::move(found->secret);
}

Result<std::vector<std::string>> agent_config_files(const std::string& path) {
    std::error_code error;
    if (path.empty()) return {};
    if (!std::filesystem::is_directory(path, error)) return std::vector<std::string>{path};
    std::vector<std::string> files;
    for (std::filesystem::directory_iterator entry(path, error), end; !error && entry != end;
         entry.increment(error)) {
        const auto extension = entry->path().extension();
        if (extension == ".yml" || extension == ".yaml") files.push_back(entry->path());
    }
    if (error)
        return fail(ErrorCode::invalid,
                    fmt::format("cannot read configuration {}: {}", path, error.message()));
    if (files.empty())
        return fail(ErrorCode::invalid,
                    fmt::format("cannot read configuration {}: no *.yml file in it", path));
    std::ranges::sort(files);
    return files;
}

Result<AgentConfig> load_agent_config(const std::string& path, const Environment& environment) {
    if (path.empty()) {
        auto found = environment.find("PATRONI_CONFIGURATION");
        std::string text = found == environment.end() ? "" : found->second;
        return combine(text.empty() ? "environment" : "PATRONI_CONFIGURATION",
                       {{"PATRONI_CONFIGURATION", text}}, environment);
    }
    PGHERD_TRY(const std::vector<std::string> files, agent_config_files(path));
    std::vector<Text> texts;
    for (const std::string& file : files) {
        PGHERD_TRY(std::string text, read_file(file, "configuration"));
        texts.push_back({file, std::move(text)});
    }
    return combine(path, texts, environment);
}

Result<AgentConfig> parse_agent_config(std::string_view yaml, const std::string& source,
                                       const Environment& environment) {
    return combine(source, {{source, std::string(yaml)}}, environment);
}

}  // namespace pgherd
