// A request to a member's REST API, and its reply with the reason that a program can branch on.
//
// The text of a reply is for people, and may be reworded. The reason travels in the header `Pgherd-Reason`.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "cluster/api/member_status.h"
#include "cluster/api/steward_report.h"
#include "lib/base/result.h"
#include "lib/base/time.h"

namespace pgherd::api {

struct Request {
    std::string method;  // "POST"
    std::string path;    // "switchover"
    std::string body;    // JSON, may be empty
    Duration timeout = std::chrono::seconds(10);
};

enum class Reason : std::uint8_t {
    none,             // success, or a refusal that no caller tells apart
    busy,             // the member is in the middle of something else; nothing was tried
    not_leader,       // only the leader can do it
    not_synchronous,  // the candidate is not a synchronous standby
    no_steward,       // no steward has reported to this agent
    attempt_failed,   // the restart or the change of the leader was tried, and did not succeed
    not_as_asked,     // the leader has changed, but to another member, or it accepts no writes
};
inline constexpr std::string_view kReasonHeader = "Pgherd-Reason";
std::string_view to_string(Reason reason);

struct Reply {
    int status = 200;
    std::string body;
    Reason reason = Reason::none;

    bool ok() const { return status / 100 == 2; }
};

// `headers` have their names in lowercase.
Reply read_reply(int status, const std::map<std::string, std::string>& headers, std::string body);
// The body of a success. Otherwise an error with the member's text: invalid for the status 400, not_found for
// 404, conflict for 409.
Result<std::string> accepted(Result<Reply> reply);
// The same for a body that is the JSON of a `T`.
template <class T>
Result<T> accepted_as(Result<Reply> reply) {
    PGHERD_TRY(const std::string body, accepted(std::move(reply)));
    return parse_as<T>(body);
}

// Of a reply to GET /patroni. Its HTTP status does not matter.
Result<MemberStatus> status_in(Result<Reply> reply);
// Of a reply to GET /steward. The report has no duties if the member has no steward, or is Patroni.
Result<StewardReport> steward_report_in(Result<Reply> reply);

inline Request get(std::string path, Duration timeout = Request{}.timeout) {
    return {.method = "GET", .path = std::move(path), .timeout = timeout};
}
// These two are answered when they have ended.
Request restart_if_pending();
Request switchover(const std::string& leader, const std::string& candidate);
Request post_order(const Order& order);
// Gives the secret of the order with this id, once.
Request take_order_secret(const std::string& id);
Request begin_upgrade(std::int64_t to, bool check_only = false, const std::string& bin_dir = {});
Request cancel_upgrade();

}  // namespace pgherd::api
