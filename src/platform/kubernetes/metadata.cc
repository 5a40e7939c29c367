#include "platform/kubernetes/metadata.h"

#include <fmt/format.h>

#include "lib/json/difference.h"

namespace pgherd::kubernetes {
namespace {

constexpr const char* kInherited = "pgherd.dev/inherited";

}  // namespace

void add_usual_metadata(JsonObject& object, const Shape& shape, std::string_view component) {
    JsonObject& labels = make_section(object, {"metadata", "labels"});
    labels.emplace("app.kubernetes.io/name", "postgresql");
    labels.emplace("app.kubernetes.io/instance", shape.name);
    labels.emplace("app.kubernetes.io/component", component);
    inherit(object, shape.inherited_metadata);
}

void inherit(JsonObject& object, const JsonObject& inherited) {
    merge_patch(object, inheritance_patch(object, inherited));
}

JsonObject inheritance_patch(const JsonObject& object, const JsonObject& inherited) {
    const JsonObject before = parse_json_object(annotation_of(object, kInherited)).value_or(JsonObject());
    JsonObject after;
    JsonObject patch;
    for (const char* section : {"labels", "annotations"}) {
        const JsonObject& present = section_at(object, {"metadata", section});
        const JsonObject& former = object_or_empty(before, section);
        const JsonObject& wanted = object_or_empty(inherited, section);
        for (const auto& [key, value] : wanted) {
            const Json* seen = present.if_contains(key);
            if (seen && !former.contains(key)) continue;
            make_section(after, {section})[key] = value;
            if (!seen || *seen != value) make_section(patch, {"metadata", section})[key] = value;
        }
        for (const auto& [key, value] : former)
            if (!wanted.contains(key)) make_section(patch, {"metadata", section})[key] = nullptr;
    }
    if (after != before)
        make_section(patch, {"metadata", "annotations"})[kInherited] =
            after.empty() ? Json() : Json(to_text(sorted_keys(after)));
    return patch;
}

Status check_metadata(const JsonObject& metadata) {
    const auto refuse = [](std::string_view what, std::string_view key) {
        return invalid(fmt::format("the {} `{}` is reserved for pgherd; remove it", what, key));
    };
    for (const auto& [key, value] : object_or_empty(metadata, "labels"))
        if (key == kScopeLabel || key == "role" || key.starts_with("pgherd.dev/"))
            return refuse("label", key);
    for (const auto& [key, value] : object_or_empty(metadata, "annotations"))
        if (key == "status" || key.starts_with("pgherd.dev/")) return refuse("annotation", key);
    return {};
}

}  // namespace pgherd::kubernetes
