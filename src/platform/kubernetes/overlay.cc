#include "platform/kubernetes/overlay.h"

#include <algorithm>

#include <fmt/format.h>

#include "platform/kubernetes/metadata.h"

namespace pgherd::kubernetes {
namespace {

void merge_entries(JsonArray& list, const JsonArray& entries, std::string_view key) {
    const std::string_view identity = key == "volumeMounts" ? "mountPath" : "name";
    for (const Json& entry : entries) {
        const std::string name = text_in(entry.get_object(), identity);
        auto* same = std::ranges::find_if(list, [&](const Json& one) {
            return !name.empty() && one.is_object() && text_in(one.get_object(), identity) == name;
        });
        if (same == list.end())
            list.push_back(entry);
        else if (key == "volumes" || key == "env")
            *same = entry;
        else
            apply_overlay(same->get_object(), entry.get_object());
    }
}

std::vector<std::string> values_of(const JsonArray& list, std::string_view key) {
    std::vector<std::string> values;
    for (const Json& entry : list)
        if (entry.is_object()) values.push_back(text_in(entry.get_object(), key));
    return values;
}

std::unexpected<Error> reserved(std::string_view what, std::string_view name) {
    return invalid(fmt::format("the {} `{}` cannot be changed here", what, name));
}

bool are_lists_of_objects(const JsonObject& object, std::initializer_list<std::string_view> keys) {
    return std::ranges::all_of(keys, [&](std::string_view key) {
        const Json* list = object.if_contains(key);
        return !list || (list->is_array() && std::ranges::all_of(list->get_array(), &Json::is_object));
    });
}

Status check_own_container(const JsonObject& own, const JsonObject& changes) {
    if (!are_lists_of_objects(changes, {"env", "volumeMounts"}))
        return invalid("`env` and `volumeMounts` must be lists of objects");
    for (const char* key : {"image", "resources", "command", "args"})
        if (changes.contains(key)) return reserved("container's key", key);
    for (const std::string& name : values_of(list_in(changes, "env"), "name"))
        if (name == "PGDATA" || name == "POSTGRES_INITDB_WALDIR" ||
            !entry_with(list_in(own, "env"), "name", name).empty())
            return reserved("variable", name);
    for (const std::string& path : values_of(list_in(changes, "volumeMounts"), "mountPath"))
        if (path.starts_with("/var/lib/postgresql") ||
            !entry_with(list_in(own, "volumeMounts"), "mountPath", path).empty())
            return reserved("mount at", path);
    return {};
}

}  // namespace

void apply_overlay(JsonObject& pod, const JsonObject& overlay) {
    for (const auto& [key, value] : overlay) {
        Json* present = pod.if_contains(key);
        if (value.is_null())
            pod.erase(key);
        else if (value.is_object())
            apply_overlay(make_section(pod, {key}), value.get_object());
        else if (present && present->is_array() && are_lists_of_objects(overlay, {key}))
            merge_entries(present->get_array(), value.get_array(), key);
        else
            pod[key] = value;
    }
}

Status check_overlay(const JsonObject& pod, const JsonObject& overlay) {
    PGHERD_CHECK(check_metadata(object_or_empty(overlay, "metadata")));
    const JsonObject& spec = object_or_empty(pod, "spec");
    const JsonObject& changes = object_or_empty(overlay, "spec");
    if (!are_lists_of_objects(changes, {"containers", "volumes"}))
        return invalid("`containers` and `volumes` must be lists of objects");
    for (const char* key : {"serviceAccountName", "automountServiceAccountToken"})
        if (changes.contains(key)) return reserved("key", key);
    for (const std::string& name : values_of(list_in(changes, "volumes"), "name")) {
        const bool is_own = name == "data" || name == "wal" || name == "tls" ||
                            !entry_with(list_in(spec, "volumes"), "name", name).empty();
        if (is_own && name != "tmp" && name != "shm") return reserved("volume", name);
    }
    const JsonObject& own = list_in(spec, "containers").front().as_object();
    for (const Json& entry : list_in(changes, "containers")) {
        const JsonObject& container = entry.get_object();
        if (text_in(container, "name") == text_in(own, "name"))
            PGHERD_CHECK(check_own_container(own, container));
        else if (!container.contains("image"))
            return invalid(fmt::format("the container `{}` has no image; pgherd's container is named `{}`",
                                       text_in(container, "name"), text_in(own, "name")));
    }
    return {};
}

}  // namespace pgherd::kubernetes
