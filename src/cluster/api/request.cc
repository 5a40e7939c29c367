#include "cluster/api/request.h"

#include <array>

#include <fmt/format.h>

#include "cluster/api/earlier_releases.h"
#include "lib/base/enum_names.h"
#include "lib/base/text.h"

namespace pgherd::api {
namespace {

constexpr Duration kLongestRestart = std::chrono::minutes(10);  // the checkpoint before it, and recovery

constexpr auto kReasons = std::to_array<EnumName<Reason>>({
    {Reason::none, "none"},
    {Reason::busy, "busy"},
    {Reason::not_leader, "not-leader"},
    {Reason::not_synchronous, "not-synchronous"},
    {Reason::no_steward, "no-steward"},
    {Reason::attempt_failed, "attempt-failed"},
    {Reason::not_as_asked, "not-as-asked"},
});

ErrorCode code_of(int status) {
    switch (status) {
        case 400: return ErrorCode::invalid;
        case 404: return ErrorCode::not_found;
        case 409: return ErrorCode::conflict;
        default: return ErrorCode::failed;
    }
}

}  // namespace

std::string_view to_string(Reason reason) {
    return enum_name(kReasons, reason);
}

Reply read_reply(int status, const std::map<std::string, std::string>& headers, std::string body) {
    const auto named = headers.find(to_lower(kReasonHeader));
    const Reason reason = named == headers.end() ? earlier_releases::reason_of(status, body)
                                                 : enum_value(kReasons, named->second).value_or(Reason::none);
    return {status, std::move(body), reason};
}

Result<std::string> accepted(Result<Reply> reply) {
    if (!reply) return std::unexpected(std::move(reply).error());
    if (reply->ok()) return std::move(reply->body);
    const std::string_view text = trim(reply->body);
    return fail(code_of(reply->status),
                text.empty() ? fmt::format("status {}", reply->status) : std::string(text));
}

Result<MemberStatus> status_in(Result<Reply> reply) {
    PGHERD_TRY(const Reply answer, std::move(reply));
    return parse_member_status(answer.body);
}

Result<StewardReport> steward_report_in(Result<Reply> reply) {
    if (reply && !reply->ok()) return StewardReport{};
    return accepted_as<StewardReport>(std::move(reply));
}

Request restart_if_pending() {
    return {"POST", "restart", to_text(JsonObject{{"restart_pending", true}}), kLongestRestart};
}

Request switchover(const std::string& leader, const std::string& candidate) {
    return {"POST", "switchover", to_text(JsonObject{{"leader", leader}, {"candidate", candidate}}),
            kLongestRestart};
}

Request post_order(const Order& order) {
    return {"POST", "steward", write_json(order)};
}

Request take_order_secret(const std::string& id) {
    return {"POST", "steward/secret", to_text(JsonObject{{"id", id}})};
}

Request begin_upgrade(std::int64_t to, bool check_only, const std::string& bin_dir) {
    JsonObject body{{"to", to}, {"check", check_only}};
    if (!bin_dir.empty()) body["bin_dir"] = bin_dir;
    return {"POST", "upgrade", to_text(body), std::chrono::minutes(1)};
}

Request cancel_upgrade() {
    return {"DELETE", "upgrade"};
}

}  // namespace pgherd::api
