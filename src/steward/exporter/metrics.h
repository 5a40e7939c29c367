// What PgBouncer's console says, as Prometheus reads it.
//
// A table in metrics.cc says which column becomes which metric. PgBouncer's columns differ from version to
// version: a column that is missing gives no metric, and one that is not in the table is left out.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "postgres/sql/connection.h"

namespace pgherd::exporter {

// What is asked: SHOW and this word.
extern const std::vector<std::string> kQuestions;
using Answers = std::map<std::string, sql::Table, std::less<>>;

// Nothing for what is no number, such as the absence of a value.
std::optional<double> finite_number(const std::string& text);

// Prometheus's text format 0.0.4.
std::string metrics_text(const Answers& answers);
// When there are no answers.
std::string down_text();

}  // namespace pgherd::exporter
