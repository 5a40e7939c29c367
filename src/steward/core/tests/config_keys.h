// Finds the keys of the agent's file by asking its readers, so that there is no second list to forget.
//
// A reader rejects a value of the wrong type, and says what it expected. So every name that is quoted in the
// readers' sources is tried in every section, with a value that no key accepts. The steward's tests are the
// first that can call the readers of all sections.
#pragma once

#include <fmt/format.h>

#include "cluster/patroni/agent_config.h"
#include "lib/json/json.h"
#include "reference_page.h"
#include "steward/core/settings.h"
#include "temp_dir.h"

namespace pgherd::steward {

inline std::string sources_of_readers() {
    std::string text = repository_text("src/steward/core/settings.cc");
    for (const auto& entry : std::filesystem::directory_iterator(in_repository("src/cluster/patroni"))) {
        const std::string name = entry.path().filename();
        if (name.starts_with("agent_config") || name.starts_with("dynamic_config") ||
            name.starts_with("tags"))
            text += repository_text("src/cluster/patroni/" + name);
    }
    return text;
}

inline void set_key(JsonObject& document, std::string_view path, Json value) {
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
inline JsonObject file_for(std::string_view path) {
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

inline Result<Settings> read_settings(const JsonObject& file) {
    const TempDir dir;
    std::ofstream(dir.file("agent.yml")) << to_text(file);
    return load_settings(dir.file("agent.yml"));
}

// What the readers say of `path` with this value; empty if they have no objection to that key. An objection
// to the first element of a list begins with "[0]".
inline std::string objection(const std::string& path, Json value) {
    JsonObject file = file_for(path);
    set_key(file, path, std::move(value));
    const auto message = [](const auto& result) { return result ? "" : result.error().message; };
    const std::string text = path.starts_with("steward") ? message(read_settings(file))
                                                         : message(parse_agent_config(to_text(file), "", {}));
    for (const char* element : {"", "[0]"}) {
        const std::string key = fmt::format("key \"{}{}\": ", path, element);
        if (const auto at = text.find(key); at != std::string::npos)
            return element + text.substr(at + key.size());
    }
    return "";
}

// The type in the words of the page, or "section". Empty: there is no such key.
inline std::string type_of(const std::string& path) {
    static const Json wrong = *parse_json("[[]]");
    std::string said = objection(path, wrong);
    if (said.empty()) said = objection(path, JsonObject());
    if (said.empty() || said.starts_with("unknown")) return "";
    if (said.starts_with("expected a section"))
        return objection(path + ".NAME", wrong).starts_with("expected a text or a number") ? "mapping"
                                                                                           : "section";
    if (said.starts_with("[0]expected a text"))
        return objection(path, "?").starts_with("expected a list") ? "list" : "list or string";
    constexpr std::string_view one_of = "expected one of ";
    if (const std::string choices = objection(path, "?"); choices.starts_with(one_of))
        return choices.substr(one_of.size(), choices.find(", got") - one_of.size());
    constexpr std::pair<std::string_view, const char*> types[] = {
        {"expected a text", "string"},
        {"expected true or false", "boolean"},
        {"expected a whole number", "integer"},
        {"expected seconds", "duration"},
        {"expected bytes", "size"},
        {"expected host:port", "address"},
        {"expected a list of options", "options"},
        {"expected {name", "list of mappings"},
        {"[0]expected name", "list of mappings"},
        {"expected off, on or quorum", "off, on, quorum"},
        {"not supported", "unsupported"}};
    for (const auto& [words, type] : types)
        if (said.contains(words)) return type;
    ADD_FAILURE() << "type_of() does not know this objection to " << path << ": " << said;
    return "";
}

// All keys with their types. NAME stands for any name, and METHOD for that of a user's method.
class ConfigKeys {
  public:
    // In a section that takes any name, a key of the same type can be found only if it is in `expected`.
    explicit ConfigKeys(std::set<std::string> expected) : expected_(std::move(expected)) {
        names_.insert("METHOD");
        search("");
    }
    const std::map<std::string, std::string>& types() const { return types_; }

  private:
    void search(const std::string& prefix) {
        const std::string of_any = type_of(prefix + "NAME");
        if (!of_any.empty()) add(prefix + "NAME", of_any);
        for (const std::string& name : names_) {
            const std::string path = prefix + name, type = type_of(path);
            if (!type.empty() && (type != of_any || expected_.contains(path))) add(path, type);
        }
    }
    // A section that is expected as a key is another name for a section, and is not searched again.
    void add(const std::string& path, const std::string& type) {
        if (type == "section" && !expected_.contains(path)) return search(path + ".");
        types_[path] = type;
    }

    std::set<std::string> expected_;
    std::set<std::string> names_ = quoted_names(sources_of_readers());
    std::map<std::string, std::string> types_;
};

}  // namespace pgherd::steward
