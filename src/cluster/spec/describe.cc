// What the table says of the keys, for editors and for the guide.
#include <algorithm>

#include <fmt/format.h>

#include "cluster/spec/form.h"
#include "cluster/spec/scalars.h"

namespace pgherd {
namespace {

using namespace cluster_document;

JsonObject kind_of(const std::string&) {
    return {{"type", "string"}};
}
JsonObject kind_of(bool) {
    return {{"type", "boolean"}};
}
JsonObject kind_of(std::optional<bool>) {
    return kind_of(true);
}
JsonObject kind_of(Duration) {
    return {{"type", {"string", "number"}}, {"pattern", "^[0-9.]+( ?[A-Za-z]+( ?[0-9.]+ ?[A-Za-z]+)*)?$"}};
}
JsonObject kind_of(Bytes) {
    return {{"type", {"string", "integer"}}, {"pattern", "^[0-9.]+ ?(B|bytes?|[kKMGT]i?B?)?$"}};
}
JsonObject kind_of(const std::vector<std::string>&) {
    return {{"type", "array"}, {"items", JsonObject{{"type", "string"}}}};
}
JsonObject kind_of(const std::map<std::string, std::string>&) {
    return {{"type", "object"},
            {"additionalProperties", JsonObject{{"type", {"string", "number", "boolean"}}}}};
}
template <class Value, std::size_t N>
JsonObject kind_of(Choice<Value, N> choice) {
    boost::json::array words;
    for (const auto& [word, value] : choice.words) {
        words.emplace_back(word);
        if (word == "on") words.emplace_back(true);  // as YAML reads `on` and `off` without quotes
        if (word == "off") words.emplace_back(false);
    }
    return {{"enum", std::move(words)}};
}

// Without Markdown's marks, which editors show as they are.
std::string plain(std::string_view text) {
    std::string out(text);
    std::erase(out, '`');
    return out;
}

bool is_empty(const Json& json) {
    const std::string text = to_text(json);
    return text == "\"\"" || text == "[]" || text == "{}" || json.is_null();
}

template <class Value>
JsonObject schema_of(Value& value);

class Schema {
  public:
    explicit Schema(JsonObject& properties) : properties_(properties) {}

    void operator()(std::string_view key, const auto& field, std::string_view meaning, Range = {}) {
        JsonObject schema = kind_of(field);
        if (std::ranges::count(kSchedules, key) > 0) schema["type"] = {"string", "null"};
        if (Json usual = to_json(field); !is_empty(usual)) schema["default"] = std::move(usual);
        add(key, std::move(schema), meaning);
    }
    void operator()(std::string_view key, int& field, std::string_view meaning, Range range) {
        add(key, {{"type", "integer"}, {"minimum", range.least}, {"maximum", range.most}, {"default", field}},
            meaning);
    }
    template <class Entry>
        requires requires(Schema& schema, Entry& entry) { form(schema, entry); }
    void operator()(std::string_view key, Entry& field, std::string_view meaning) {
        JsonObject schema = schema_of(field);
        if constexpr (requires { field.enabled; }) schema["type"] = {"object", "boolean"};  // `tls: off`
        add(key, std::move(schema), meaning);
    }
    template <class Entry>
        requires(!std::same_as<Entry, std::string>)
    void operator()(std::string_view key, std::map<std::string, Entry>&, std::string_view meaning) {
        Entry entry;
        JsonObject one = schema_of(entry);
        one["type"] = {"object", "null"};
        add(key, {{"type", "object"}, {"additionalProperties", std::move(one)}}, meaning);
    }

  private:
    void add(std::string_view key, JsonObject schema, std::string_view meaning) {
        schema["description"] = plain(meaning);
        properties_[key] = std::move(schema);
    }
    JsonObject& properties_;
};

template <class Value>
JsonObject schema_of(Value& value) {
    JsonObject properties;
    Schema schema(properties);
    form(schema, value);
    return {{"type", "object"}, {"properties", std::move(properties)}, {"additionalProperties", false}};
}

class Reference {
  public:
    Reference(std::string& out, std::string path) : out_(out), path_(std::move(path)) {}

    void operator()(std::string_view key, const auto& field, std::string_view meaning, Range = {}) {
        const Json usual = to_json(field);
        const std::string text = usual.is_string() ? std::string(usual.get_string()) : to_text(usual);
        line(key, is_empty(usual) ? "" : fmt::format("`{}`", text), meaning);
    }
    template <class Entry>
        requires requires(Reference& reference, Entry& entry) { form(reference, entry); }
    void operator()(std::string_view key, Entry& field, std::string_view meaning) {
        line(key, "", meaning);
        Reference inner(out_, fmt::format("{}{}.", path_, key));
        form(inner, field);
    }
    void operator()(std::string_view key, RepositoryWish&, std::string_view meaning) {
        line(key, "", fmt::format("{} It has the keys of `backup.repositories.NAME`.", meaning));
    }
    template <class Entry>
        requires(!std::same_as<Entry, std::string>)
    void operator()(std::string_view key, std::map<std::string, Entry>&, std::string_view meaning) {
        line(key, "", meaning);
        Entry entry;
        Reference inner(out_, fmt::format("{}{}.NAME.", path_, key));
        form(inner, entry);
    }

  private:
    void line(std::string_view key, std::string_view usual, std::string_view meaning) {
        out_ += fmt::format("| `{}{}` | {} | {} |\n", path_, key, usual, meaning);
    }
    std::string& out_;
    std::string path_;
};

ClusterDocument usual_document() {
    return *read_cluster_document("", "");
}

}  // namespace

std::string cluster_document_schema() {
    ClusterDocument document = usual_document();
    JsonObject schema{{"$schema", "https://json-schema.org/draft/2020-12/schema"},
                      {"title", "pgherd cluster spec"}};
    for (const auto& [key, value] : schema_of(document)) schema[key] = value;
    schema["patternProperties"] = {{"^x-", JsonObject{{"description", "Ignored; can hold YAML anchors."}}}};
    return to_pretty(schema) + "\n";
}

std::string cluster_document_reference() {
    ClusterDocument document = usual_document();
    std::string out = "| key | default | meaning |\n|---|---|---|\n";
    Reference reference(out, "");
    form(reference, document);
    return out;
}

}  // namespace pgherd
