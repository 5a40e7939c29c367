#include "supervisor/daemon/layer_directory.h"

#include <filesystem>

#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "supervisor/plan/layer_stack.h"
#include "supervisor/plan/layer_yaml.h"

namespace pgherd::supervisor {

namespace fs = std::filesystem;
using namespace supervise;

namespace {

constexpr int kLevel = 1000;

// "001-web.yml", "001-web.YAML", "001-web.yaml.txt" and "001-web", but no backup such as "001-web.yaml.bak".
bool is_meant_as_layer(const DirectoryEntry& entry) {
    const std::string name = to_lower(entry.name);
    if (name.starts_with('.') || entry.name.ends_with(entry.directory ? ".d" : ".yaml")) return false;
    if (is_digit(name.front()) && !name.contains('.')) return true;
    return name.ends_with(".yml") || name.ends_with(".yaml") || name.ends_with(".json") ||
           name.ends_with(".yaml.txt");
}

Result<std::vector<NamedLayerFile>> list(const std::string& path, bool nested, LayerDirectory& found) {
    std::vector<DirectoryEntry> entries;
    std::error_code error;
    for (fs::directory_iterator at(path, error), end; !error && at != end; at.increment(error))
        entries.push_back({at->path().filename().string(), fs::is_directory(at->path(), error)});
    if (error) return fail(fmt::format("cannot read layers directory {}: {}", path, error.message()));
    for (const DirectoryEntry& entry : entries)
        if (is_meant_as_layer(entry))
            found.warnings.push_back(
                fmt::format("ignoring {}/{}: layer files must end in .yaml, and layer directories in .d",
                            path, entry.name));
    auto files = layer_files(entries, nested);
    if (!files)
        return std::unexpected(
            with_context(files.error(), fmt::format("cannot read layers directory {}", path)));
    return files;
}

Status read_layer(const std::string& path, int order, const std::string& label, LayerDirectory& found) {
    PGHERD_TRY(const std::string text, read_file(path));
    auto layer = parse_layer(order, label, text);
    if (!layer) return std::unexpected(with_context(layer.error(), path));
    found.layers.push_back(std::move(*layer));
    for (const std::string& flaw : layer_flaws(text))
        found.warnings.push_back(fmt::format("{}: {}", path, flaw));
    return {};
}

}  // namespace

Result<LayerDirectory> read_layer_directory(const std::string& path) {
    LayerDirectory found;
    std::error_code error;
    if (!fs::exists(path, error)) return found;
    PGHERD_TRY(const std::vector<NamedLayerFile> files, list(path, false, found));
    for (const NamedLayerFile& file : files) {
        const std::string name = path + "/" + file.name;
        if (!file.parts.directory) {
            PGHERD_CHECK(read_layer(name, file.parts.order * kLevel, file.parts.label, found));
            continue;
        }
        PGHERD_TRY(const std::vector<NamedLayerFile> inner, list(name, true, found));
        for (const NamedLayerFile& nested : inner)
            PGHERD_CHECK(read_layer(name + "/" + nested.name, file.parts.order * kLevel + nested.parts.order,
                                    file.parts.label + "/" + nested.parts.label, found));
    }
    return found;
}

Status prepare_directory(const std::string& path, bool create, const std::string& copy_once) {
    std::error_code error;
    if (create) {
        fs::create_directories(path + "/layers", error);
        if (error) return fail(fmt::format("cannot create directory {}: {}", path, error.message()));
    }
    const fs::file_status there = fs::status(path, error);
    if (there.type() == fs::file_type::not_found)
        return fail(
            ErrorCode::not_found,
            fmt::format(
                "directory {} does not exist; create it with --create-dirs, or set $PEBBLE to another",
                path));
    if (there.type() == fs::file_type::none)
        return fail(fmt::format("cannot use directory {}: {}", path, error.message()));
    if (there.type() != fs::file_type::directory)
        return fail(ErrorCode::invalid, fmt::format("cannot use {}: not a directory", path));
    if (copy_once.empty()) return {};
    const std::string layers = path + "/layers";
    if (fs::exists(layers, error) && !fs::is_empty(layers, error)) return {};
    if (!fs::is_directory(copy_once, error)) return {};
    fs::copy(copy_once, path, fs::copy_options::recursive | fs::copy_options::skip_existing, error);
    if (error) return fail(fmt::format("cannot copy {} to {}: {}", copy_once, path, error.message()));
    return {};
}

}  // namespace pgherd::supervisor
