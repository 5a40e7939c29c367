#include "platform/charm/requests.h"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/json/difference.h"
#include "lib/json/fields.h"

namespace pgherd::charm {
namespace {

// The library makes ids of 16 characters. An id is part of a user's name, which may have 63.
constexpr std::size_t kLongestId = 32;

// The fields that version 1 calls otherwise, and their names in version 0.
constexpr std::array<std::pair<std::string_view, std::string_view>, 3> kRenamed{
    {{"resource", "database"},
     {"prefix-resources", "prefix-databases"},
     {"secret-requested-entity", "requested-entity-secret"}}};

std::string in_version_0(std::string_view field) {
    const auto found =
        std::ranges::find_if(kRenamed, [&](const auto& names) { return names.first == field; });
    return std::string(found == kRenamed.end() ? field : found->second);
}

std::string_view in_version_1(std::string_view field) {
    const auto found =
        std::ranges::find_if(kRenamed, [&](const auto& names) { return names.second == field; });
    return found == kRenamed.end() ? field : found->first;
}

Bag fields_of(const JsonObject& entry) {
    Bag fields;
    for (const auto& [key, value] : entry)
        if (value.is_string()) fields.emplace(in_version_0(key), value.get_string());
    return fields;
}

Result<boost::json::array> list_at(const Bag& bag, std::string_view key) {
    const auto json = parse_json(bag.contains(key) ? value_in(bag, key) : "[]");
    if (!json || !json->is_array()) return invalid(fmt::format("its field \"{}\" is not a JSON list", key));
    return json->get_array();
}

bool speaks_version_1(const Relation& relation) {
    return value_in(relation.remote, "version") == "v1";
}

Bag answer_to(const std::string& id, const Relation& relation) {
    for (const Json& entry : list_at(relation.own, "requests").value_or(boost::json::array{}))
        if (entry.is_object() && text_in(entry.get_object(), "request-id") == id)
            return fields_of(entry.get_object());
    return {};
}

Result<std::vector<Request>> listed_requests(const Relation& relation) {
    PGHERD_TRY(const boost::json::array entries, list_at(relation.remote, "requests"));
    std::vector<Request> requests;
    for (const Json& entry : entries) {
        Bag asked = entry.is_object() ? fields_of(entry.get_object()) : Bag{};
        const std::string id = value_in(asked, "request-id");
        if (id.empty() || id.size() > kLongestId || !std::ranges::all_of(id, is_plain) ||
            std::ranges::count(requests, id, &Request::id) > 0)
            return invalid(fmt::format(
                "each request needs a unique \"request-id\" of at most {} letters and digits", kLongestId));
        requests.push_back({&relation, id, std::move(asked), answer_to(id, relation)});
    }
    return requests;
}

// The library on the other side learns from `data` which request an answer belongs to.
JsonObject echo_of(const Request& request) {
    JsonObject echo;
    for (const auto& [key, value] : request.asked)
        if (key != "data") echo[request.is_version_1() ? in_version_1(key) : key] = value;
    return sorted_keys(echo).as_object();
}

void tell_listed_answers(const Relation& relation, const std::vector<Request>& requests, Changes& changes) {
    boost::json::array answers;
    JsonObject echoes;
    for (const Request& request : requests) {
        if (!request.is_served()) continue;
        JsonObject answer{{"request-id", request.id}, {"salt", value_in(request.asked, "salt")}};
        for (const auto& [key, value] : request.answer)
            if (!value.empty()) answer[in_version_1(key)] = value;
        answers.emplace_back(std::move(answer));
        echoes[request.id] = echo_of(request);
    }
    if (answers.empty() && relation.own.empty()) return;
    Bag values;
    for (const auto& [key, value] : relation.own) values[key] = "";
    values["version"] = "v1";
    values["requests"] = to_text(answers);
    values["data"] = to_text(echoes);
    tell(changes, relation, true, values);
}

}  // namespace

std::string Request::key() const {
    return is_version_1() ? fmt::format("{}-{}", relation->key(), id) : relation->key();
}

std::string Request::label(std::string_view group) const {
    return fmt::format("{}.{}.{}{}.secret", relation->endpoint, relation->id, is_version_1() ? id + "." : "",
                       group);
}

bool Request::wants_in_secret(std::string_view field) const {
    if (is_version_1()) return true;
    const auto fields = list_at(asked, "requested-secrets");
    return !fields || std::ranges::count(*fields, Json(field)) > 0;
}

bool Request::is_served() const {
    return !value_in(answer, "secret-user").empty() || !value_in(answer, "password").empty();
}

Result<std::vector<Request>> requests_in(const Relation& relation) {
    if (relation.endpoint == "db" || relation.endpoint == "db-admin") return std::vector{Request{&relation}};
    if (relation.endpoint != "database") return std::vector<Request>{};
    if (speaks_version_1(relation)) return listed_requests(relation);
    if (value_in(relation.remote, "database").empty()) {
        if (const std::string version = value_in(relation.remote, "version");
            !version.empty() && version != "v0")
            return invalid("it uses a version of the interface other than v0 and v1");
        return std::vector<Request>{};
    }
    PGHERD_CHECK(list_at(relation.remote, "requested-secrets"));
    return std::vector{Request{&relation, "", relation.remote, relation.own}};
}

void tell_answers(const Relation& relation, const std::vector<Request>& requests, Changes& changes) {
    if (relation.endpoint != "database") return;
    if (speaks_version_1(relation)) return tell_listed_answers(relation, requests, changes);
    // To write anything before the login would confuse the other side. The exception is an answer that
    // withdraws a login whose secret has been removed.
    const bool had_login = relation.own.contains("secret-user") || relation.own.contains("password");
    if (requests.empty() || !(requests.front().is_served() || had_login)) return;
    Bag values = requests.front().answer;
    values["data"] = to_text(echo_of(requests.front()));
    tell(changes, relation, true, values);
}

bool is_plain(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || is_digit(c) || c == '_' || c == '-';
}

}  // namespace pgherd::charm
