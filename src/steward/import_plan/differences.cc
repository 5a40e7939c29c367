#include "steward/import_plan/differences.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/base/utf8.h"
#include "steward/import_plan/texts.h"

namespace pgherd::importing {
namespace {

constexpr std::size_t kLongestShownAspect = 200;
constexpr std::size_t kMostShownDifferences = 40;

bool is_extension(const std::string& name) {
    return name.starts_with("extension ");
}

std::set<std::string> extensions_of(const Inventory& inventory) {
    std::set<std::string> extensions;
    for (const auto& [name, item] : inventory)
        if (is_extension(name)) extensions.insert(item.extension);
    return extensions;
}

std::string differing_aspects(const Item& source, const Item& cluster) {
    std::vector<std::string> details;
    for (const auto& [aspect, there] : source.aspects) {
        const auto here = cluster.aspects.find(aspect);
        if (here == cluster.aspects.end() || here->second == there) continue;
        if (std::max(there.size(), here->second.size()) > kLongestShownAspect)
            details.push_back(fmt::format("it differs in its {}", aspect));
        else
            details.push_back(fmt::format("it has the {} \"{}\" on the source, and \"{}\" in the cluster",
                                          aspect, there, here->second));
    }
    return to_utf8(join(details, "; "));
}

std::string shell_word(const std::string& text) {
    std::string word = "'";
    for (const char c : text) word += c == '\'' ? std::string("'\\''") : std::string(1, c);
    return word + "'";
}

}  // namespace

std::string plain_name(std::string_view name) {
    const bool converts = !is_utf8(name);
    std::string plain;
    for (const char c : name) {
        const auto byte = static_cast<unsigned char>(c);
        if (converts && byte >= 0x80U)
            plain += {static_cast<char>(0xc0U | byte >> 6U), static_cast<char>(byte & 0xbfU)};
        else if (c != '"')
            plain += c;
    }
    constexpr std::string_view kCatalog = "pg_catalog.";
    for (std::size_t at = 0; (at = plain.find(kCatalog, at)) != std::string::npos;)
        plain.erase(at, kCatalog.size());
    return plain;
}

bool matches(std::string_view pattern, std::string_view name) {
    const std::vector<std::string> parts = split(pattern, '*');
    if (parts.size() == 1) return pattern == name;
    if (!name.starts_with(parts.front())) return false;
    name.remove_prefix(parts.front().size());
    for (std::size_t at = 1; at + 1 < parts.size(); ++at) {
        const std::size_t found = name.find(parts[at]);
        if (found == std::string_view::npos) return false;
        name.remove_prefix(found + parts[at].size());
    }
    return name.ends_with(parts.back());
}

std::vector<Difference> compare_inventories(const Inventory& source, const Inventory& cluster) {
    std::vector<Difference> differences;
    for (const auto& [one, other] : {std::pair(&source, &cluster), std::pair(&cluster, &source)}) {
        const std::set<std::string> extensions = extensions_of(*other);
        for (const auto& [name, item] : *one) {
            if (!item.extension.empty() && !is_extension(name) && !extensions.contains(item.extension))
                continue;
            const auto twin = other->find(name);
            std::string detail;
            if (twin != other->end()) {
                if (one == &source) detail = differing_aspects(item, twin->second);
            } else if (item.part_of.empty() || other->contains(item.part_of)) {
                detail = one == &source ? "the cluster lacks it" : "only the cluster has it";
            }
            if (!detail.empty()) differences.push_back({name, std::move(detail)});
        }
    }
    return differences;
}

bool is_accepted(const Difference& difference, const std::vector<std::string>& accepted) {
    return std::ranges::any_of(
        accepted, [&](const std::string& pattern) { return matches(plain_name(pattern), difference.name); });
}

std::vector<api::ImportFinding> judge(const std::vector<Difference>& differences,
                                      const std::vector<std::string>& accepted) {
    std::vector<api::ImportFinding> findings;
    for (const bool obstacle : {true, false}) {
        std::size_t shown = 0;
        std::vector<std::string> others;
        for (const Difference& one : differences) {
            if (is_accepted(one, accepted) == obstacle) continue;
            const std::string text = fmt::format(
                "{}{}{}: {}", one.database.empty() ? "" : fmt::format("database \"{}\": ", one.database),
                obstacle ? "" : "accepted: ", one.name, one.detail);
            if (++shown > kMostShownDifferences)
                others.push_back(one.name);
            else if (obstacle)
                findings.push_back(
                    {true, text,
                     fmt::format("Make both sides equal, or accept the difference with --accept {}.",
                                 shell_word(one.name)),
                     one.name});
            else
                findings.push_back({false, text});
        }
        if (others.empty()) continue;
        findings.push_back(
            obstacle ? api::ImportFinding{true, "these objects differ too: " + name_list(others),
                                          "In the names for --accept, * matches any characters."}
                     : api::ImportFinding{false, "these differences are accepted too: " + name_list(others)});
    }
    return findings;
}

}  // namespace pgherd::importing
