#include "supervisor/plan/layer_yaml.h"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>
#include <yaml-cpp/yaml.h>

#include "lib/base/text.h"
#include "supervisor/plan/go_yaml.h"
#include "supervisor/plan/plan.h"
#include "supervisor/plan/texts.h"

namespace pgherd::supervise {
namespace {

// What is wrong with a text, told together and by line.
class Mistakes {
  public:
    void add(const YAML::Node& where, std::string what) {
        lines_.emplace_back(where.Mark().line + 1, std::move(what));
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

bool is_quoted(const YAML::Node& node) {
    return node.Tag() == "!" || node.Tag() == "!!str" || node.Tag() == "tag:yaml.org,2002:str";
}

std::string describe(const YAML::Node& node) {
    constexpr std::size_t kShown = 40;
    if (node.IsMap()) return "a mapping";
    if (node.IsSequence()) return "a list";
    if (node.IsNull()) return "empty";
    const std::string& text = node.Scalar();
    return in_quotes(text.size() > kShown ? text.substr(0, kShown) + "..." : text);
}

// The pairs of a mapping, with those that a merge key ("<<") brings in.
class Pairs {
  public:
    Pairs(const YAML::Node& map, Mistakes& mistakes) : mistakes_(mistakes) {
        std::vector<YAML::Node> merged;
        for (const auto& pair : map) {
            if (!pair.first.IsScalar()) {
                mistakes.add(pair.first, fmt::format("a key must be a text, not {}", describe(pair.first)));
            } else if (pair.first.Scalar() == "<<" && !is_quoted(pair.first)) {
                merged.push_back(pair.second);
            } else if (const auto* before = find(pair.first.Scalar())) {
                mistakes.add(pair.first, fmt::format("{} stands in line {} already", in_quotes(before->name),
                                                     before->key.Mark().line + 1));
            } else {
                pairs_.push_back({pair.first, pair.second, pair.first.Scalar()});
            }
        }
        for (const YAML::Node& source : merged) merge(source);
    }
    struct Pair {
        YAML::Node key;
        YAML::Node value;
        std::string name;
        bool used = false;
    };
    Pair* find(std::string_view name) {
        const auto found = std::ranges::find(pairs_, name, &Pair::name);
        return found == pairs_.end() ? nullptr : &*found;
    }
    std::vector<Pair>& all() { return pairs_; }

  private:
    void merge(const YAML::Node& source) {
        if (source.IsSequence()) {
            for (const auto& item : source)
                if (item.IsMap()) merge(item);
        } else if (!source.IsMap()) {
            mistakes_.add(source, fmt::format("\"<<\" must name a mapping, not {}", describe(source)));
        } else {
            for (const auto& pair : source)
                if (pair.first.IsScalar() && !find(pair.first.Scalar()))
                    pairs_.push_back({pair.first, pair.second, pair.first.Scalar()});
        }
    }
    std::vector<Pair> pairs_;
    Mistakes& mistakes_;
};

// Reads the fields of one object. A field that nobody has asked for by the end is unknown.
class Object {
  public:
    // `subject` names the object in messages: `service "a"`.
    Object(const YAML::Node& map, std::string subject, Mistakes& mistakes)
        : pairs_(map.IsMap() ? map : YAML::Node(YAML::NodeType::Map), mistakes),
          subject_(std::move(subject)),
          mistakes_(mistakes) {
        if (!map.IsMap()) wrong(map, subject_, "a mapping");
    }
    ~Object() {
        for (const auto& pair : pairs_.all())
            if (!pair.used)
                mistakes_.add(pair.key,
                              fmt::format("{} has an unknown field {}", subject_, in_quotes(pair.name)));
    }
    Object(const Object&) = delete;
    Object& operator=(const Object&) = delete;

    // The value of `key`, nothing when absent or null.
    std::optional<YAML::Node> value(std::string_view key) {
        auto* pair = pairs_.find(key);
        if (!pair) return std::nullopt;
        pair->used = true;
        if (pair->value.IsNull()) return std::nullopt;
        return pair->value;
    }
    void read(std::string_view key, std::string& target) {
        const auto node = value(key);
        if (node && node->IsScalar())
            target = node->Scalar();
        else if (node)
            wrong(*node, key, "a text");
    }
    bool read_int(std::string_view key, int& target) {
        const auto node = value(key);
        if (!node) return false;
        const auto number = parse_int(node->Scalar());
        if (is_quoted(*node) || !number || *number < INT32_MIN || *number > INT32_MAX) {
            wrong(*node, key, "a whole number");
            return false;
        }
        target = static_cast<int>(*number);
        return true;
    }
    void read(std::string_view key, std::optional<int>& target) {
        if (int number = 0; read_int(key, number)) target = number;
    }
    void read(std::string_view key, std::optional<Duration>& target) {
        const auto node = value(key);
        if (!node) return;
        const auto duration = parse_duration_text(node->Scalar());
        if (duration && node->Scalar() != "0")
            target = *duration;
        else
            wrong(*node, key, "a duration such as \"1m30s\"");
    }
    void read(std::string_view key, std::optional<double>& target) {
        const auto node = value(key);
        if (!node) return;
        const std::string& text = node->Scalar();
        double number = 0;
        const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
        if (error != std::errc() || end != text.data() + text.size())
            wrong(*node, key, "a number");
        else
            target = number;
    }
    void read(std::string_view key, std::vector<std::string>& target) {
        const auto node = value(key);
        if (!node) return;
        if (!node->IsSequence()) return wrong(*node, key, "a list");
        for (const auto& item : *node)
            if (item.IsScalar() || item.IsNull())
                target.push_back(item.IsNull() ? "" : item.Scalar());
            else
                wrong(item, fmt::format("an item of {}", key), "a text");
    }
    void read(std::string_view key, StringMap& target) {
        const auto node = value(key);
        if (!node) return;
        if (!node->IsMap()) return wrong(*node, key, "a mapping");
        Pairs pairs(*node, mistakes_);
        for (const auto& pair : pairs.all())
            if (pair.value.IsScalar() || pair.value.IsNull())
                target[pair.name] = pair.value.IsNull() ? "" : pair.value.Scalar();
            else
                wrong(pair.value, fmt::format("{} in {}", in_quotes(pair.name), key), "a text");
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
        const auto node = value(key);
        if (!node) return;
        Object object(*node, fmt::format("\"{}\" of {}", key, subject_), mistakes_);
        read_fields(object, target.emplace());
    }
    // The value of `key` is a section: objects by their names.
    template <class Map>
    void read_section(std::string_view key, std::string_view what, Map& target) {
        const auto node = value(key);
        if (!node) return;
        if (!node->IsMap()) return wrong(*node, key, "a mapping");
        Pairs pairs(*node, mistakes_);
        for (const auto& pair : pairs.all()) {
            if (pair.value.IsNull()) {  // an empty value has no line of its own
                mistakes_.add(pair.key, fmt::format("{} {} is empty", what, in_quotes(pair.name)));
                continue;
            }
            Object object(pair.value, fmt::format("{} {}", what, in_quotes(pair.name)), mistakes_);
            read_fields(object, target[pair.name]);
        }
    }

  private:
    void wrong(const YAML::Node& node, std::string_view what, std::string_view wanted) {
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

void read_layer(const YAML::Node& root, Layer& layer, Mistakes& mistakes) {
    if (root.IsNull()) return;
    Object object(root, "the layer", mistakes);
    object.read("summary", layer.summary);
    object.read("description", layer.description);
    object.read_section("services", "service", layer.sections.services);
    object.read_section("checks", "check", layer.sections.checks);
    object.read_section("log-targets", "log target", layer.sections.log_targets);
    object.read_section("workloads", "workload", layer.sections.workloads);
    if (const auto pairing = object.value("pairing"))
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
    try {
        Mistakes mistakes;
        read_layer(YAML::Load(std::string(yaml)), layer, mistakes);
        if (!mistakes.none()) return refuse(mistakes.text());
    } catch (const YAML::Exception& error) {
        return refuse(fmt::format(" line {}: {}", error.mark.line + 1, error.msg));
    } catch (const std::exception& error) {
        return refuse(fmt::format(" {}", error.what()));
    }
    PGHERD_CHECK(validate_layer(layer));
    return layer;
}

}  // namespace pgherd::supervise
