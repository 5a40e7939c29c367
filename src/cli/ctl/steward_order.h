// What only the steward beside the leader can do: it is asked over its agent's REST API, and tells there how
// it goes on.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/ctl/verb.h"
#include "lib/json/json.h"

namespace pgherd::ctl {

// What a duty of the steward beside the leader shows of itself.
Result<JsonObject> ask_duty(Context& context, std::string_view duty);
// The same of every member whose steward answers.
Result<std::vector<JsonObject>> ask_duty_everywhere(Context& context, std::string_view duty);
// Has the duty of the steward beside the leader do this, prints each new state, and returns its last words
// when it is done. Ctrl-C cancels the order, and a second one stops waiting for that.
Result<std::string> order(Context& context, std::string_view duty, JsonObject wish);
// The same beside a standby that no commit waits for, if there is one.
Result<std::string> order_aside(Context& context, std::string_view duty, JsonObject wish);
// Cancels the orders of this duty on all members, and says what has become of each. Gives how many there
// were.
Result<int> cancel_orders(Context& context, std::string_view duty);

}  // namespace pgherd::ctl
