#include "cluster/spec/metric_queries.h"

#include <algorithm>

#include <fmt/format.h>

#include "cluster/spec/cluster_document.h"
#include "lib/base/text.h"

namespace pgherd {
namespace {

constexpr std::size_t kMostQueries = 100;

void check_query(const QueryWish& query, const Section& section) {
    if (trim(query.sql).empty()) section.mistake("sql", "a query is required");
    if (query.database.empty() || query.database == "*")
        section.mistake("database", "expected the name of one database");
    for (const std::string& label : query.labels) {
        if (!is_metric_word(label))
            section.mistake("labels",
                            fmt::format("\"{}\" is not a valid label; rename the column with AS", label));
        if (std::ranges::count(query.labels, label) > 1 || std::ranges::count(query.counters, label) > 0)
            section.mistake("labels", fmt::format("the column \"{}\" is listed twice", label));
    }
}

}  // namespace

bool is_metric_word(std::string_view name) {
    const auto is_letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); };
    return !name.empty() && is_letter(name.front()) &&
           std::ranges::all_of(name, [&](char c) { return is_letter(c) || is_digit(c) || c == '_'; });
}

void check_metric_queries(const MetricQueries& queries, const Section& top) {
    if (queries.empty()) return;
    const Section section = top.section("monitoring").section("queries");
    if (queries.size() > kMostQueries)
        return section.mistake("", fmt::format("at most {} queries are allowed", kMostQueries));
    for (const auto& [name, query] : queries) {
        if (!is_metric_word(name))
            section.mistake(name, "a name must begin with a letter, and have only letters, digits and \"_\"");
        check_query(query, section.section(name));
    }
}

std::string metric_queries_file(const MetricQueries& queries) {
    ClusterDocument document;
    document.care.monitoring.queries = queries;
    return to_text(apply_document(document, {}));
}

Result<MetricQueries> read_metric_queries_file(std::string_view text) {
    PGHERD_TRY(const JsonObject config, parse_json_object(text));
    PGHERD_TRY(Care care, read_care(config));
    return std::move(care.monitoring.queries);
}

}  // namespace pgherd
