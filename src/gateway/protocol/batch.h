// The gateway's own requests in a client's session. They are sent at once, as a pipeline of steps. Each step
// ends with Sync, so an error affects only that step.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/protocol/message.h"

namespace pgherd::gateway {

using TypeList = std::vector<std::uint32_t>;  // OIDs

class Batch {
  public:
    using Row = std::vector<std::string>;  // NULL is empty
    struct Step {
        std::vector<Row> rows;
        TypeList parameter_types;  // from describe()
        TypeList result_types;
        std::optional<Notice> error;
    };

    Batch& parse(std::string_view name, std::string_view sql, const TypeList& types = {});
    Batch& execute(std::string_view name, const std::vector<std::string>& parameters = {});
    Batch& describe(std::string_view name);
    Batch& close(std::string_view name);
    Batch& end_step();
    // The client's unnamed statement survives the functions below.
    Batch& command(std::string_view sql, const std::vector<std::string>& parameters = {});
    // Begins a transaction with these settings, such as "work_mem = '1MB'", unless there are none.
    Batch& begin(const std::vector<std::string>& settings);
    // Ends the step, and adds one that cleans up after command() and begin().
    Batch& finish();
    Batch& query(std::string_view sql, const std::vector<std::string>& parameters = {}) {
        return command(sql, parameters).finish();
    }

    const std::string& request() const { return request_; }
    // An error if the server ends the session.
    Outcome<void> take(const Message& message);
    bool complete() const { return finished_ == steps_.size(); }

    const std::vector<Step>& steps() const { return steps_; }
    // What the server has said meanwhile that is meant for the client.
    const Parameters& parameters() const { return parameters_; }
    const std::string& notifications() const { return notifications_; }

  private:
    std::string request_;
    std::vector<Step> steps_;
    std::size_t finished_ = 0;
    bool in_transaction_ = false;
    Parameters parameters_;
    std::string notifications_;
};

// The name under which command() prepares its statement.
inline constexpr std::string_view kOwnStatement = "pgherd gateway";

// A value of type text[].
std::string array_literal(const std::vector<std::string>& elements);

}  // namespace pgherd::gateway
