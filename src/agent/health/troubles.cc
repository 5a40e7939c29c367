#include "agent/health/troubles.h"

#include <utility>

#include <fmt/format.h>

#include "lib/json/fields.h"

namespace pgherd::health {

std::vector<Trouble> troubles_in(const JsonObject& status) {
    std::vector<Trouble> troubles;
    const JsonObject& topics = object_or_empty(status, "troubles");
    for (const auto& [topic, sentence] : topics)
        troubles.push_back({std::string(topic), text_in(topics, topic)});
    // Earlier releases have no topics.
    if (std::string why = text_in(status, "needs_operator"); topics.empty() && !why.empty())
        troubles.push_back({"agent", std::move(why)});
    const JsonObject& parameters = object_or_empty(status, "parameters_not_in_force");
    for (const auto& [name, reason] : parameters)
        troubles.push_back({"parameters", fmt::format("PostgreSQL runs without {}: {}",
                                                      std::string_view(name), text_in(parameters, name))});
    return troubles;
}

}  // namespace pgherd::health
