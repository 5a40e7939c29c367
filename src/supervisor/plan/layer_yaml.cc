#include "supervisor/plan/layer_yaml.h"

#include <algorithm>
#include <charconv>
#include <map>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/json/yaml_tree.h"
#include "supervisor/plan/go_yaml.h"
#include "supervisor/plan/plan.h"
#include "supervisor/plan/texts.h"

namespace pgherd::supervise {
namespace {

// What is wrong with a text, told together and by line.
class Mistakes {
  public:
    void add(const YamlNode& where, std::string what) {
        constexpr std::size_t kMostLines = 200;
        if (lines_.size() < kMostLines) lines_.emplace_back(where.line, std::move(what));
    }
    bool none() const { return lines_.empty(); }
    std::string text() {
        std::ranges::sort(lines_);
        if (lines_.size() == 1) return fmt::format(" line {}: {}", lines_[0].first, lines_[0].second);
        std::string text;
        for (const auto& [line, what] : lines_) text += fmt::format("\n  line {}: {}", line, what);
        return text;
    }

  private:
    std::vector<std::pair<int, std::string>> lines_;
};

bool is_quoted(const YamlNode& node) {
    return node.tag == "!" || node.tag == "!!str" || node.tag == "tag:yaml.org,2002:str";
}

std::string describe(const YamlNode& node) {
    constexpr std::size_t kShown = 40;
    if (node.is_mapping()) return "a mapping";
    if (node.is_list()) return "a list";
    if (node.is_null()) return "empty";
    const std::string& text = node.text;
    return in_quotes(text.size() > kShown ? text.substr(0, kShown) + "..." : text);
}

// The pairs of a mapping, with those that a merge key ("<<") brings in.
class Pairs {
  public:
    Pairs(const YamlNode& map, Mistakes& mistakes) : mistakes_(mistakes) {
        std::vector<const YamlNode*> merged;
        for (const auto& pair : map.pairs) {
            if (!pair.key->is_scalar()) {
                mistakes.add(*pair.key, fmt::format("a key must be a string, not {}", describe(*pair.key)));
            } else if (pair.key->is_merge_key()) {
                merged.push_back(pair.value);
            } else if (const auto* before = find(pair.key->text)) {
                mistakes.add(*pair.key, fmt::format("{} is already defined on line {}",
                                                    in_quotes(before->name), before->key->line));
            } else {
                add(pair);
            }
        }
        for (const YamlNode* source : merged) merge(*source);
    }
    struct Pair {
        const YamlNode* key;
        const YamlNode* value;
        std::string name;
        bool used = false;
    };
    Pair* find(std::string_view name) {
        const auto found = positions_.find(name);
        return found == positions_.end() ? nullptr : &pairs_[found->second];
    }
    std::vector<Pair>& all() { return pairs_; }

  private:
    void add(const YamlNode::Pair& pair) {
        positions_.emplace(pair.key->text, pairs_.size());
        pairs_.push_back({pair.key, pair.value, pair.key->text});
    }
    void merge(const YamlNode& source) {
        if (source.is_list()) {
            for (const YamlNode* item : source.items)
                if (item->is_mapping()) merge(*item);
        } else if (!source.is_mapping()) {
            mistakes_.add(source, fmt::format("\"<<\" must refer to a mapping, not {}", describe(source)));
        } else {
            for (const auto& pair : source.pairs)
                if (pair.key->is_scalar() && !pair.key->is_merge_key() && !find(pair.key->text)) add(pair);
            for (const auto& pair : source.pairs)
                if (pair.key->is_merge_key()) merge(*pair.value);
        }
    }
    std::vector<Pair> pairs_;
    std::map<std::string_view, std::size_t> positions_;
    Mistakes& mistakes_;
};

// Reads the fields of one object. A field that nobody has asked for by the end is unknown.
class Object {
  public:
    // `subject` names the object in messages: `service "a"`.
    Object(const YamlNode& map, std::string subject, Mistakes& mistakes)
        : pairs_(map, mistakes), subject_(std::move(subject)), mistakes_(mistakes) {
        if (!map.is_mapping()) wrong(map, subject_, "a mapping");
    }
    ~Object() {
        for (const auto& pair : pairs_.all())
            if (!pair.used)
                mistakes_.add(*pair.key,
                              fmt::format("{} has an unknown field {}", subject_, in_quotes(pair.name)));
    }
    Object(const Object&) = delete;
    Object& operator=(const Object&) = delete;

    // The value of `key`, nothing when absent or null.
    const YamlNode* value(std::string_view key) {
        auto* pair = pairs_.find(key);
        if (!pair) return nullptr;
        pair->used = true;
        if (pair->value->is_null()) return nullptr;
        return pair->value;
    }
    void read(std::string_view key, std::string& target) {
        const YamlNode* node = value(key);
        if (node && node->is_scalar())
            target = node->text;
        else if (node)
            wrong(*node, key, "a string");
    }
    bool read_int(std::string_view key, int& target) {
        const YamlNode* node = value(key);
        if (!node) return false;
        const auto number = parse_int(node->text);
        if (is_quoted(*node) || !number || *number < INT32_MIN || *number > INT32_MAX) {
            wrong(*node, key, "an integer");
            return false;
        }
        target = static_cast<int>(*number);
        return true;
    }
    void read(std::string_view key, std::optional<int>& target) {
        if (int number = 0; read_int(key, number)) target = number;
    }
    void read(std::string_view key, std::optional<Duration>& target) {
        const YamlNode* node = value(key);
        if (!node) return;
        const auto duration = parse_duration_text(node->text);
        if (duration && node->text != "0")
            target = *duration;
        else
            wrong(*node, key, "a duration such as \"1m30s\"");
    }
    void read(std::string_view key, std::optional<double>& target) {
        const YamlNode* node = value(key);
        if (!node) return;
        const std::string& text = node->text;
        double number = 0;
        const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
        if (error != std::errc() || end != text.data() + text.size())
            wrong(*node, key, "a number");
        else
            target = number;
    }
    void read(std::string_view key, std::vector<std::string>& target) {
        const YamlNode* node = value(key);
        if (!node) return;
        if (!node->is_list()) return wrong(*node, key, "a list");
        for (const YamlNode* item : node->items)
            if (item->is_scalar() || item->is_null())
                target.push_back(item->text);
            else
                wrong(*item, fmt::format("an item of {}", key), "a string");
    }
    void read(std::string_view key, StringMap& target) {
        const YamlNode* node = value(key);
        if (!node) return;
        if (!node->is_mapping()) return wrong(*node, key, "a mapping");
        Pairs pairs(*node, mistakes_);
        for (const auto& pair : pairs.all())
            if (pair.value->is_scalar() || pair.value->is_null())
                target[pair.name] = pair.value->text;
            else
                wrong(*pair.value, fmt::format("{} in {}", in_quotes(pair.name), key), "a string");
    }
    void read(UserGroup& owner) {
        read("user-id", owner.user_id);
        read("user", owner.user);
        read("group-id", owner.group_id);
        read("group", owner.group);
    }

    // The value of `key` is an object itself.
    template <class T>
    void read_object(std::string_view key, std::optional<T>& target) {
        const YamlNode* node = value(key);
        if (!node) return;
        Object object(*node, fmt::format("\"{}\" of {}", key, subject_), mistakes_);
        read_fields(object, target.emplace());
    }
    // The value of `key` is a section: objects by their names.
    template <class Map>
    void read_section(std::string_view key, std::string_view what, Map& target) {
        const YamlNode* node = value(key);
        if (!node) return;
        if (!node->is_mapping()) return wrong(*node, key, "a mapping");
        Pairs pairs(*node, mistakes_);
        for (const auto& pair : pairs.all()) {
            if (pair.value->is_null()) {  // an empty value has no line of its own
                mistakes_.add(*pair.key, fmt::format("{} {} is empty", what, in_quotes(pair.name)));
                continue;
            }
            Object object(*pair.value, fmt::format("{} {}", what, in_quotes(pair.name)), mistakes_);
            read_fields(object, target[pair.name]);
        }
    }

  private:
    void wrong(const YamlNode& node, std::string_view what, std::string_view wanted) {
        mistakes_.add(node, fmt::format("{} must be {}, not {}", what, wanted, describe(node)));
    }

    Pairs pairs_;
    std::string subject_;
    Mistakes& mistakes_;
};

void read_fields(Object& object, Service& service) {
    object.read("summary", service.summary);
    object.read("description", service.description);
    object.read("startup", service.startup);
    object.read("override", service.override);
    object.read("command", service.command);
    object.read("after", service.after);
    object.read("before", service.before);
    object.read("requires", service.requirements);
    object.read("workload", service.workload);
    object.read("environment", service.environment);
    object.read(service.owner);
    object.read("working-dir", service.working_dir);
    object.read("on-success", service.on_success);
    object.read("on-failure", service.on_failure);
    object.read("on-check-failure", service.on_check_failure);
    object.read("backoff-delay", service.backoff_delay);
    object.read("backoff-factor", service.backoff_factor);
    object.read("backoff-limit", service.backoff_limit);
    object.read("kill-delay", service.kill_delay);
}

void read_fields(Object& object, HttpCheck& check) {
    object.read("url", check.url);
    object.read("headers", check.headers);
}
void read_fields(Object& object, TcpCheck& check) {
    object.read_int("port", check.port);
    object.read("host", check.host);
}
void read_fields(Object& object, ExecCheck& check) {
    object.read("command", check.command);
    object.read("service-context", check.service_context);
    object.read("environment", check.environment);
    object.read(check.owner);
    object.read("working-dir", check.working_dir);
}

void read_fields(Object& object, Check& check) {
    object.read("override", check.override);
    object.read("level", check.level);
    object.read("startup", check.startup);
    object.read("period", check.period);
    object.read("timeout", check.timeout);
    object.read_int("threshold", check.threshold);
    object.read_object("http", check.http);
    object.read_object("tcp", check.tcp);
    object.read_object("exec", check.exec);
}

void read_fields(Object& object, LogTarget& target) {
    object.read("type", target.type);
    object.read("location", target.location);
    object.read("services", target.services);
    object.read("override", target.override);
    object.read("labels", target.labels);
}

void read_fields(Object& object, Workload& workload) {
    object.read("override", workload.override);
    object.read("environment", workload.environment);
    object.read(workload.owner);
}

void read_layer(const YamlNode& root, Layer& layer, Mistakes& mistakes) {
    if (root.is_null()) return;
    Object object(root, "the layer", mistakes);
    object.read("summary", layer.summary);
    object.read("description", layer.description);
    object.read_section("services", "service", layer.sections.services);
    object.read_section("checks", "check", layer.sections.checks);
    object.read_section("log-targets", "log target", layer.sections.log_targets);
    object.read_section("workloads", "workload", layer.sections.workloads);
    if (const YamlNode* pairing = object.value("pairing"))
        Object(*pairing, "pairing", mistakes).read("mode", layer.sections.pairing_mode);
}

}  // namespace

Result<Layer> parse_layer(int order, std::string_view label, std::string_view yaml) {
    Layer layer;
    layer.order = order;
    layer.label = label;
    const auto refuse = [&](std::string_view why) {
        return invalid(fmt::format("cannot parse layer {}:{}", in_quotes(label), why));
    };
    // Like Pebble, this reads the first document and does not look at the rest.
    const auto tree = read_yaml_tree(yaml, 1);
    if (!tree && tree.error().line == 0) return refuse(" " + tree.error().what);
    if (!tree) return refuse(fmt::format(" line {}: {}", tree.error().line, tree.error().what));
    Mistakes mistakes;
    if (!tree->documents.empty()) read_layer(*tree->documents.front(), layer, mistakes);
    if (!mistakes.none()) return refuse(mistakes.text());
    PGHERD_CHECK(validate_layer(layer));
    return layer;
}

std::vector<std::string> layer_flaws(std::string_view yaml) {
    std::vector<std::string> flaws;
    const auto tree = read_yaml_tree(yaml, 1);
    if (!tree) return flaws;
    for (const YamlError& flaw : tree->flaws)
        flaws.push_back(fmt::format("line {}: {}", flaw.line, flaw.what));
    if (unclosed_yaml_quote(yaml, 1))
        flaws.emplace_back("unterminated quoted string, so the rest of the file is read as one value");
    const auto two = read_yaml_tree(yaml, 2);
    if (!two || (two->documents.size() == 2 && !two->documents[1]->is_null()))
        flaws.emplace_back("only the first document is read; move the others to separate files");
    return flaws;
}

}  // namespace pgherd::supervise
