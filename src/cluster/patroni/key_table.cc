#include "cluster/patroni/key_table.h"

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::agent_keys {
namespace {

struct FieldReader {
    const Section& section;
    std::string_view key;

    void operator()(auto* value) const { section.read(key, *value); }
    void operator()(Line line) const { read_line(section, key, *line.value); }
    void operator()(Address address) const { section.read(key, *address.value, address.default_port); }
    void operator()(Size size) const { section.read_bytes(key, *size.bytes); }
    void operator()(ListOrString list) const { section.read_list_or_text(key, *list.value); }
    void operator()(Options options) const { section.read_arguments(key, *options.arguments); }
    void operator()(Entry entry) const { section.read(key, (*entry.mapping)[std::string(key)]); }
    void operator()(const Custom&) const {}
    void operator()(Choice choice) const {
        std::string text = *choice.value;
        section.read(key, text);
        for (const std::string& word : split(choice.words, ','))
            if (iequals(trim(word), text)) {
                *choice.value = trim(word);
                return;
            }
        section.mistake(key, fmt::format("expected one of {}, got \"{}\"", choice.words, text));
    }
};

struct FieldType {
    std::string_view operator()(std::string*) const { return "string"; }
    std::string_view operator()(bool*) const { return "boolean"; }
    std::string_view operator()(int*) const { return "integer"; }
    std::string_view operator()(std::uint16_t*) const { return "integer"; }
    std::string_view operator()(Duration*) const { return "duration"; }
    std::string_view operator()(List*) const { return "list"; }
    std::string_view operator()(Mapping*) const { return "mapping"; }
    std::string_view operator()(Line) const { return "string"; }
    std::string_view operator()(Choice choice) const { return choice.words; }
    std::string_view operator()(Address) const { return "address"; }
    std::string_view operator()(Size) const { return "size"; }
    std::string_view operator()(ListOrString) const { return "list or string"; }
    std::string_view operator()(Options) const { return "options"; }
    std::string_view operator()(Entry) const { return "string"; }
    std::string_view operator()(const Custom& custom) const { return custom.type; }
};

struct FieldValue {
    std::string operator()(auto* scalar) const { return fmt::format("{}", *scalar); }
    std::string operator()(Duration* value) const {
        return fmt::format("{}s", std::chrono::duration<double>(*value).count());
    }
    std::string operator()(List* list) const { return join(*list, ", "); }
    std::string operator()(Mapping* mapping) const {
        List pairs;
        for (const auto& [name, value] : *mapping) pairs.push_back(fmt::format("{}: {}", name, value));
        return join(pairs, ", ");
    }
    std::string operator()(Line line) const { return *line.value; }
    std::string operator()(Choice choice) const { return *choice.value; }
    std::string operator()(Address address) const {
        return address.value->port == 0 || address.value->host.empty() ? "" : to_string(*address.value);
    }
    std::string operator()(Size size) const { return std::to_string(*size.bytes); }
    std::string operator()(ListOrString list) const { return (*this)(list.value); }
    std::string operator()(Options options) const { return (*this)(options.arguments); }
    std::string operator()(Entry) const { return {}; }
    std::string operator()(const Custom& custom) const { return custom.default_value; }
};

void read_key(const Section& section, std::string_view name, const Field& field) {
    if (const std::size_t dot = name.find('.'); dot != std::string_view::npos)
        return read_key(section.section(name.substr(0, dot)), name.substr(dot + 1), field);
    if (section.has(name)) std::visit(FieldReader{section, name}, field);
}

}  // namespace

void read_keys(const Section& section, const Table& table) {
    for (const Key& key : table.keys) read_key(section, key.name, key.field);
}

void read_line(const Section& section, std::string_view key, std::string& target) {
    section.read(key, target);
    if (target.contains('\n') || target.contains('\0'))
        section.mistake(key, "must not contain a newline or a null character");
}

std::string_view type_of(const Field& field) {
    return std::visit(FieldType{}, field);
}

std::string value_of(const Field& field) {
    return std::visit(FieldValue{}, field);
}

}  // namespace pgherd::agent_keys
