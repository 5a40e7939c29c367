#include "steward/import_plan/schema_digest.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/hash.h"
#include "lib/base/text.h"

namespace pgherd::importing {
namespace {

// "-- Name: orders; Type: TABLE; Schema: public; Owner: shop" becomes "TABLE public.orders". Empty for any
// other line.
std::string object_of_heading(std::string_view line) {
    constexpr std::string_view kName = "-- Name: ";
    constexpr std::string_view kType = "; Type: ";
    constexpr std::string_view kSchema = "; Schema: ";
    if (!line.starts_with(kName)) return {};
    const std::size_t type = line.find(kType);
    const std::size_t schema = line.find(kSchema, type);
    const std::size_t owner = line.find("; Owner: ", schema);
    if (owner == std::string_view::npos) return {};
    const auto between = [&](std::size_t from, std::size_t to) { return line.substr(from, to - from); };
    const std::string_view in = between(schema + kSchema.size(), owner);
    const std::string_view name = between(kName.size(), type);
    const std::string_view kind = between(type + kType.size(), schema);
    return in == "-" ? fmt::format("{} {}", kind, name) : fmt::format("{} {}.{}", kind, in, name);
}

// The key of \restrict is random, and a session's settings stand before whichever object needs them first.
bool is_framing(std::string_view line) {
    return line.empty() || line == "--" || line.starts_with("\\restrict ") ||
           line.starts_with("\\unrestrict ") || line == "-- PostgreSQL database dump complete" ||
           line == "SET default_tablespace = '';" || line == "SET default_table_access_method = heap;";
}

}  // namespace

void SchemaDigest::read_dump(std::string_view piece) {
    for (std::size_t end = 0; (end = piece.find('\n')) != std::string_view::npos;
         piece.remove_prefix(end + 1)) {
        read_line(partial_line_.append(piece.substr(0, end)));
        partial_line_.clear();
    }
    partial_line_.append(piece);
}

void SchemaDigest::read_line(std::string_view line) {
    if (std::string object = object_of_heading(line); !object.empty()) object_ = std::move(object);
    if (!object_.empty() && !is_framing(line)) add(object_, line);
}

void SchemaDigest::add(const std::string& object, std::string_view fact) {
    std::string name = object;
    std::ranges::replace(name, '\n', ' ');
    std::uint64_t& hash = objects_.try_emplace(std::move(name), hash_of("")).first->second;
    hash = hash_of("\n", hash_of(fact, hash));
}

std::vector<std::string> SchemaDigest::changes_since(const SchemaDigest& earlier) const {
    std::vector<std::string> changed;
    for (const auto& [name, hash] : objects_)
        if (const auto found = earlier.objects_.find(name);
            found == earlier.objects_.end() || found->second != hash)
            changed.push_back(name);
    for (const auto& [name, hash] : earlier.objects_)
        if (!objects_.contains(name)) changed.push_back(name);
    return changed;
}

std::string SchemaDigest::text() const {
    std::string all;
    for (const auto& [name, hash] : objects_) all += fmt::format("{} {}\n", hash, name);
    return all;
}

SchemaDigest SchemaDigest::from_text(std::string_view text) {
    SchemaDigest digest;
    for (const std::string& line : split(text, '\n'))
        if (const std::size_t blank = line.find(' '); blank != std::string::npos)
            digest.objects_[line.substr(blank + 1)] = parse_uint(line.substr(0, blank)).value_or(0);
    return digest;
}

}  // namespace pgherd::importing
