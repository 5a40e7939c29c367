#include "platform/operator/definitions.h"

#include <fmt/format.h>

#include "lib/base/assert.h"
#include "lib/json/yaml.h"
#include "platform/kubernetes/object.h"
#include "platform/operator/definition_texts.h"
#include "platform/operator/document_keys.h"
#include "platform/operator/resource_fields.h"

namespace pgherd::kube_operator {
namespace {

JsonObject outline_of(std::string_view resource) {
    const auto all = parse_yaml(kDefinitionTexts, "definition_texts.h");
    PGHERD_ASSERT(all.has_value(), all.error().message);
    return object_or_empty(all->get_object(), resource);
}

JsonObject cluster_outline() {
    JsonObject outline = outline_of("cluster");
    JsonObject& spec = kubernetes::make_section(outline, {"schema", "properties", "spec"});
    JsonObject& own = kubernetes::make_section(spec, {"properties"});
    JsonObject all = document_properties();
    merge_patch(all, own);
    own = std::move(all);
    add_resource_keys(spec);
    return outline;
}

// Deleting a definition would delete all its resources, so Helm is told to keep it.
JsonObject definition(const JsonObject& outline) {
    const JsonObject& names = object_or_empty(outline, "names");
    const JsonObject version{{"name", "v1alpha1"},
                             {"served", true},
                             {"storage", true},
                             {"subresources", outline.at("subresources")},
                             {"additionalPrinterColumns", outline.at("columns")},
                             {"schema", JsonObject{{"openAPIV3Schema", outline.at("schema")}}}};
    return {{"apiVersion", "apiextensions.k8s.io/v1"},
            {"kind", "CustomResourceDefinition"},
            {"metadata", JsonObject{{"name", text_in(names, "plural") + ".pgherd.dev"},
                                    {"annotations", JsonObject{{"helm.sh/resource-policy", "keep"}}}}},
            {"spec", JsonObject{{"group", "pgherd.dev"},
                                {"scope", "Namespaced"},
                                {"names", names},
                                {"versions", kubernetes::JsonArray{version}}}}};
}

void add_rows(const JsonObject& schema, const std::string& path, std::string& table) {
    if (const JsonObject* entry = object_in(schema, "additionalProperties"))
        add_rows(*entry, path + "NAME.", table);
    for (const auto& [key, value] : object_or_empty(schema, "properties")) {
        const std::string name = path + std::string(key);
        const std::string text = text_in(value.get_object(), "description");
        if (name == "backup.origin.repository") {
            table +=
                fmt::format("| `{}` | {} It has the keys of `backup.repositories.NAME`. |\n", name, text);
            continue;
        }
        if (!text.empty()) table += fmt::format("| `{}` | {} |\n", name, text);
        add_rows(value.get_object(), name + ".", table);
    }
}

}  // namespace

std::string definitions_yaml() {
    return fmt::format("# Generated from src/platform/operator.\n{}---\n{}",
                       to_yaml(definition(cluster_outline())), to_yaml(definition(outline_of("backup"))));
}

std::string resource_reference() {
    std::string table = "| key | meaning |\n|---|---|\n";
    add_rows(kubernetes::section_at(cluster_outline(), {"schema", "properties", "spec"}), "", table);
    return table;
}

}  // namespace pgherd::kube_operator
