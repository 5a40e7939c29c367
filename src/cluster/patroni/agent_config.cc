// The agent's configuration: file (or directory), then variables, merged into one document, then understood.
#include "cluster/patroni/agent_config.h"

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>

#include "cluster/patroni/agent_config_sections.h"
#include "cluster/patroni/patroni_spellings.h"
#include "cluster/patroni/patroni_variables.h"
#include "cluster/patroni/site_files.h"
#include "cluster/patroni/tags.h"
#include "lib/base/files.h"
#include "lib/base/secret_file.h"
#include "lib/base/text.h"
#include "lib/json/json.h"
#include "lib/json/yaml.h"

namespace pgherd {
namespace {

bool has_key(const JsonObject& document, std::string_view path) {
    const std::size_t dot = path.find('.');
    const Json* value = document.if_contains(path.substr(0, dot));
    if (!value || dot == std::string_view::npos) return value && !value->is_null();
    return value->is_object() && has_key(value->get_object(), path.substr(dot + 1));
}

// If a key is missing because it is misspelt, the spelling is what the user must hear about. The only mistake
// without a key is the lack of a store.
Error with_its_cause(Error mistake, const JsonObject& document, const std::vector<Remark>& remarks) {
    const auto cause = std::ranges::find_if(remarks, [&](const Remark& remark) {
        if (remark.meant.empty()) return false;
        if (mistake.key.empty()) return !remark.meant.contains('.');
        return mistake.key.starts_with(remark.meant) &&
               !has_key(document, mistake.key.substr(0, mistake.key.find('[')));
    });
    if (cause != remarks.end()) mistake.message = cause->text;
    return mistake;
}

void read_identity(const Section& root, AgentConfig& config) {
    std::string name;
    read_keys(root, agent_keys::top(config));
    agent_keys::read_line(root, "name", name);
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

Result<AgentConfig> understand(JsonObject document, Places places, std::vector<Remark>* remarks) {
    rewrite_patroni_spellings(document, places);
    AgentConfig config;
    config.source = places.source;
    config.document = std::move(document);
    Mistakes mistakes(places);
    Section root(config.document, "", mistakes);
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
    if (Status status = mistakes.status(); !status)
        return std::unexpected(
            with_its_cause(std::move(status).error(), config.document, remarks_on(config, places)));
    if (remarks) *remarks = remarks_on(config, places);
    return config;
}

struct Text {
    std::string source;
    std::string yaml;
};

// A variable wins over the file also when one of them has the password and the other a file with it.
void drop_overridden_passwords(JsonObject& section, const JsonObject& variables) {
    if (variables.contains("password")) section.erase("password_file");
    if (variables.contains("password_file")) section.erase("password");
    for (const auto& [key, value] : variables)
        if (Json* inner = section.if_contains(key); inner && inner->is_object() && value.is_object())
            drop_overridden_passwords(inner->get_object(), value.get_object());
}

// Later texts win over earlier ones, variables over all.
Result<AgentConfig> combine(const std::string& source, const std::vector<Text>& texts,
                            const Environment& environment, std::vector<Remark>* remarks) {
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
    drop_overridden_passwords(document, variables.object);
    add(variables.object, variables.places);
    return understand(std::move(document), std::move(places), remarks);
}

}  // namespace

void read_password_file(const Section& section, std::string& password) {
    std::string file;
    section.read("password_file", file);
    if (file.empty()) return;
    if (section.has("password"))
        return section.mistake("password_file", "cannot be used together with \"password\"");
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
        // Editors leave links that lead nowhere beside the files that they have open.
        std::error_code unreadable;
        const auto type = entry->status(unreadable).type();
        if (type == std::filesystem::file_type::directory || type == std::filesystem::file_type::not_found)
            continue;
        if (extension == ".yml" || extension == ".yaml") files.push_back(entry->path());
    }
    if (error)
        return fail(ErrorCode::invalid,
                    fmt::format("cannot read configuration {}: {}", path, error.message()));
    if (files.empty())
        return fail(ErrorCode::invalid,
                    fmt::format("cannot read configuration {}: the directory contains no *.yml file", path));
    std::ranges::sort(files);
    return files;
}

Result<AgentConfig> load_agent_config(const std::string& path, const Environment& environment,
                                      std::vector<Remark>* remarks) {
    if (path.empty()) {
        auto found = environment.find("PATRONI_CONFIGURATION");
        std::string text = found == environment.end() ? "" : found->second;
        return combine(text.empty() ? "environment" : "PATRONI_CONFIGURATION",
                       {{"PATRONI_CONFIGURATION", text}}, environment, remarks);
    }
    PGHERD_TRY(const std::vector<std::string> files, agent_config_files(path));
    std::vector<Text> texts;
    for (const std::string& file : files) {
        PGHERD_TRY(std::string text, read_file(file, "configuration"));
        texts.push_back({file, std::move(text)});
    }
    PGHERD_TRY(AgentConfig config, combine(path, texts, environment, remarks));
    use_kept_site_accounts(config.postgres);
    return config;
}

Result<AgentConfig> parse_agent_config(std::string_view yaml, const std::string& source,
                                       const Environment& environment, std::vector<Remark>* remarks) {
    return combine(source, {{source, std::string(yaml)}}, environment, remarks);
}

}  // namespace pgherd
