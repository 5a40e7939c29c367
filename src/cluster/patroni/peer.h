// What members say to one another over REST in failsafe mode (POST /failsafe).
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/model/peer.h"
#include "lib/base/result.h"

namespace pgherd {

Result<FailsafeMessage> parse_failsafe_message(std::string_view body);
std::string write_failsafe_message(const FailsafeMessage& message);

// The answer to it is a status, a text and headers (their names in lower case). Errors: conflict when the
// member refuses, unavailable when the answer is not the member's own.
Result<FailsafeAnswer> parse_failsafe_answer(int status, const std::map<std::string, std::string>& headers,
                                             std::string_view body);
std::vector<std::pair<std::string, std::string>> failsafe_answer_headers(const FailsafeAnswer& answer);

}  // namespace pgherd
