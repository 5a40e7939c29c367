#include "platform/operator/document_keys.h"

#include <array>
#include <cctype>
#include <utility>

#include <fmt/format.h>

#include "lib/base/characters.h"
#include "lib/base/text.h"
#include "lib/json/yaml.h"
#include "platform/kubernetes/shape.h"

namespace pgherd::kube_operator {
namespace {

using kubernetes::JsonArray;

constexpr std::string_view kCopied = "copy_";
constexpr const char* kAnyType = "x-kubernetes-preserve-unknown-fields";

struct FileKey {
    std::string_view key;
    std::string_view reference;
    std::string_view description;
};
constexpr auto kFileKeys = std::to_array<FileKey>({
    {"password_file", "passwordSecretRef",
     "Your own Secret with the password. Changing it rotates the password. If omitted, a password is "
     "generated."},
    {"key_file", "accessKeySecretRef", "The S3 access key ID."},
    {"secret_file", "secretKeySecretRef",
     "The S3 secret access key, the Azure account key or SAS, the GCS service account key, or the SFTP "
     "private key."},
    {"ca_file", "caSecretRef", "The CA certificates that verify the server."},
    {"known_hosts_file", "knownHostsSecretRef", "The SFTP server's host keys, as in known_hosts."},
    {"customer_key_file", "customerKeySecretRef",
     "32 bytes in base64 with which S3 encrypts the objects (SSE-C). Keep a copy of them elsewhere."},
    {"bind_password_file", "bindPasswordSecretRef", "The password for each rule with ldapbinddn."},
    {"link_file", "linkSecretRef",
     "The Secret from `kubectl pgherd site add`. It makes a new cluster a replica site, and cannot be added "
     "later."},
    {"passphrase_file", "passphraseSecretRef",
     "The passphrase that encrypts the backups. Keep a copy of it elsewhere."},
});

const FileKey* file_key(std::string_view key) {
    for (const FileKey& file : kFileKeys)
        if (file.key == key) return &file;
    return nullptr;
}

std::string resource_key(std::string_view key) {
    if (const FileKey* file = file_key(key)) return std::string(file->reference);
    std::string spelled;
    for (std::string word : split(key, '_')) {
        if (!spelled.empty()) word.front() = static_cast<char>(std::toupper(word.front()));
        spelled += word;
    }
    return spelled;
}

const JsonObject& document_schema() {
    static const JsonObject schema = [] {
        JsonObject all = *parse_json_object(cluster_document_schema());
        // The resource has its name elsewhere, and the operator orders restarts itself.
        for (const char* key : {"name", "restart_when_needed"}) all["properties"].as_object().erase(key);
        return all;
    }();
    return schema;
}

JsonObject reference_schema(const FileKey& file) {
    JsonObject key{{"type", "string"}, {"pattern", "^[-._a-zA-Z0-9]+$"}, {"maxLength", 100}};
    JsonArray required{"name"};
    if (file.key == "password_file")
        key["default"] = "password";
    else if (file.key == "link_file")
        key["default"] = "link";
    else
        required.emplace_back("key");
    const JsonObject name{
        {"type", "string"}, {"pattern", "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"}, {"maxLength", 140}};
    return {{"type", "object"},
            {"description", file.description},
            {"required", std::move(required)},
            {"properties", JsonObject{{"name", name}, {"key", std::move(key)}}}};
}

// A structural schema has one type for each value. YAML reads `off` as a boolean, so words may be of any
// type.
JsonObject structural_type(const JsonObject& schema) {
    if (const Json* words = schema.if_contains("enum")) return {{kAnyType, true}, {"enum", *words}};
    const JsonArray& types = list_in(schema, "type");
    if (types.empty()) return {{"type", schema.at("type")}};
    if (schema.contains("pattern")) return {{"x-kubernetes-int-or-string", true}};
    if (types.back() == "null") return {{"type", types.front()}, {"nullable", true}};
    return types.front() == "object" ? JsonObject{{"type", "object"}} : JsonObject{{kAnyType, true}};
}

JsonObject structural(const JsonObject& schema) {
    JsonObject out = structural_type(schema);
    // The API server would store a default in each resource.
    if (std::string text = text_in(schema, "description"); !text.empty()) {
        if (const Json* usual = schema.if_contains("default"))
            text += fmt::format(" Default: {}.",
                                usual->is_string() ? text_in(schema, "default") : to_text(*usual));
        out["description"] = text;
    }
    for (const char* key : {"pattern", "minimum", "maximum", "items"})
        if (const Json* value = schema.if_contains(key)) out[key] = *value;
    if (const JsonObject* entry = object_in(schema, "additionalProperties"))
        out["additionalProperties"] = structural(*entry);
    for (const auto& [key, inner] : object_or_empty(schema, "properties")) {
        const FileKey* file = file_key(key);
        kubernetes::make_section(out, {"properties"})[resource_key(key)] =
            file ? reference_schema(*file) : structural(inner.get_object());
    }
    return out;
}

class Translation {
  public:
    // `path` and `spelled`: where the value stands in the document and in the resource, with a dot behind it.
    Json translate(const Json& value, const JsonObject& schema, const std::string& path,
                   const std::string& spelled, const std::string& entry_name = {}) {
        if (!value.is_object()) return value;
        JsonObject out;
        if (const JsonObject* entry = object_in(schema, "additionalProperties"))
            for (const auto& [key, inner] : value.get_object()) {
                const std::string name(key);
                out[key] = translate(inner, *entry, path + name + ".", spelled + name + ".", name);
            }
        for (const auto& [key, inner_schema] : object_or_empty(schema, "properties")) {
            const std::string own = resource_key(key);
            const std::string inner_path = path + std::string(key);
            spellings_[inner_path] = spelled + own;
            const Json* inner = value.get_object().if_contains(own);
            if (!inner) continue;
            if (!file_key(key))
                out[key] =
                    translate(*inner, inner_schema.get_object(), inner_path + ".", spelled + own + ".");
            else
                out[key] = take_reference(object_or_empty(value.get_object(), own), key, entry_name);
        }
        return out;
    }

    // Names the key of a mistake as the resource spells it.
    std::string respell(const Error& mistake) const {
        if (mistake.key.empty()) return mistake.message;
        return about(mistake.key, mistake.message);
    }
    std::string about(const std::string& key, std::string_view message) const {
        const auto spelled = spellings_.find(key);
        return fmt::format("spec.{}: {}", visible(spelled == spellings_.end() ? key : spelled->second),
                           message);
    }

    DocumentInResource read;

  private:
    std::string take_reference(const JsonObject& reference, std::string_view key, const std::string& user) {
        const SecretKey source{text_in(reference, "name"), text_in(reference, "key")};
        const std::string file = fmt::format("{}{}_{}", kCopied, source.secret, source.key);
        if (key == "password_file")
            read.passwords[user] = source;
        else
            read.backup_files[file] = source;
        return fmt::format("{}/{}", kubernetes::kBackupFiles, file);
    }

    std::map<std::string, std::string> spellings_;
};

}  // namespace

JsonObject document_properties() {
    return object_or_empty(structural(document_schema()), "properties");
}

Result<DocumentInResource> read_document_keys(const JsonObject& spec) {
    Translation translation;
    const std::string yaml = to_yaml(translation.translate(spec, document_schema(), "", ""));
    std::vector<Error> mistakes;
    auto document = read_cluster_document(yaml, "", {}, &mistakes);
    if (!document) {
        std::vector<std::string> lines;
        for (const Error& mistake : mistakes) lines.push_back(translation.respell(mistake));
        return invalid(lines.empty() ? document.error().message : join(lines, "\n"));
    }
    for (const auto& [key, doubt] : document->doubts)
        if (!key.empty()) translation.read.warnings.push_back(translation.about(key, doubt));
    translation.read.document = std::move(*document);
    return std::move(translation.read);
}

bool is_copied_backup_file(std::string_view name) {
    return name.starts_with(kCopied);
}

}  // namespace pgherd::kube_operator
