// Users' own queries for the exporter: the key `monitoring.queries`.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "cluster/spec/care.h"
#include "lib/json/section.h"

namespace pgherd {

using MetricQueries = std::map<std::string, QueryWish>;

// Whether Prometheus takes it as a label, or as a part of a metric's name.
bool is_metric_word(std::string_view name);

// `top`: the section that has the key `monitoring`.
void check_metric_queries(const MetricQueries& queries, const Section& top);

// The file by which the steward passes them to the exporter. It is a configuration with only this key.
std::string metric_queries_file(const MetricQueries& queries);
Result<MetricQueries> read_metric_queries_file(std::string_view text);

}  // namespace pgherd
