// From values to the record of a running cluster. What has its default is left out.
#include <algorithm>

#include <fmt/format.h>

#include "cluster/spec/form.h"
#include "cluster/spec/scalars.h"
#include "lib/json/difference.h"
#include "lib/json/fields.h"

namespace pgherd {
namespace {

using namespace cluster_document;

template <class Value>
JsonObject write_form(const Value& value);

class Writer {
  public:
    explicit Writer(JsonObject& out) : out_(out) {}

    void operator()(std::string_view key, const auto& field, std::string_view, Range = {}) {
        out_[key] = to_json(field);
    }
    template <class Entry>
        requires requires(Writer& writer, Entry& entry) { form(writer, entry); }
    void operator()(std::string_view key, Entry& field, std::string_view) {
        out_[key] = write_form(field);
    }
    template <class Entry>
        requires(!std::same_as<Entry, std::string>)
    void operator()(std::string_view key, std::map<std::string, Entry>& field, std::string_view) {
        JsonObject entries;
        for (auto& [name, entry] : field) entries[name] = write_form(entry);
        out_[key] = std::move(entries);
    }

  private:
    JsonObject& out_;
};

template <class Value>
JsonObject write_whole(Value value) {
    JsonObject out;
    Writer writer(out);
    form(writer, value);
    return out;
}

template <class Value>
JsonObject write_form(const Value& value) {
    const JsonObject usual = write_whole(Value{});
    JsonObject out;
    for (const auto& [key, written] : write_whole(value))
        if (usual.at(key) != written) out[key] = written;
    return out;
}

Json synchronous_mode(SynchronousMode mode) {
    if (mode == SynchronousMode::quorum) return "quorum";
    return mode == SynchronousMode::on;
}

// An empty section would only be in the way of people who read the record.
void put_section(JsonObject& object, std::string_view key, JsonObject section) {
    if (section.empty())
        object.erase(key);
    else
        object[key] = std::move(section);
}

// A value that means the same stays as somebody has written it: 100 and "100".
JsonObject written_as_before(const std::map<std::string, std::string>& parameters, const JsonObject& before) {
    JsonObject out;
    for (const auto& [name, value] : parameters) {
        const Json* old = before.if_contains(name);
        out[name] = old && scalar_text(*old) == value ? *old : Json(value);
    }
    return out;
}

// A password that nobody names is left as it is, and so the record goes on to say which one that is.
Care with_passwords_of(const Care& live, Care care) {
    for (auto& [name, user] : care.users) {
        user.password_file.clear();
        const auto before = live.users.find(name);
        if (user.password.empty() && !user.absent && before != live.users.end())
            user.password = before->second.password;
    }
    return care;
}

}  // namespace

JsonObject apply_document(const ClusterDocument& document, const JsonObject& config) {
    JsonObject result = config;
    result["synchronous_mode"] = synchronous_mode(document.synchronous);
    if (document.synchronous_standbys > 0) result["synchronous_node_count"] = document.synchronous_standbys;
    if (document.synchronous_strict) result["synchronous_mode_strict"] = *document.synchronous_strict;
    const Json* before = config.if_contains("postgresql");
    JsonObject postgresql = before && before->is_object() ? before->get_object() : JsonObject{};
    put_section(postgresql, "parameters",
                written_as_before(document.parameters, object_or_empty(postgresql, "parameters")));
    put_section(result, "postgresql", std::move(postgresql));
    const auto live = read_care(config);
    const Care care = with_passwords_of(live.value_or(Care{}), document.care);
    if (live != care) put_section(result, "pgherd", write_form(care));
    return result;
}

void keep_backups(ClusterDocument& document, const Care& live) {
    BackupWish& wish = document.care.backup;
    if (!document.names_backup) wish = live.backup;
    if (wish.repositories.empty()) wish.repositories = live.backup.repositories;
}

std::string without_hashes(std::string text) {
    for (const std::string_view kind : {"SCRAM-SHA-256$", "AES-256-GCM$", "$2a$", "$2b$", "$2y$"})
        for (std::size_t at = 0; (at = text.find(kind, at)) != std::string::npos;)
            text.replace(at, std::min(text.find_first_of("\"'\\\n", at), text.size()) - at, "(hidden)");
    return text;
}

std::string configuration_difference(const JsonObject& before, const JsonObject& after) {
    return without_hashes(difference(before, after));
}

}  // namespace pgherd
