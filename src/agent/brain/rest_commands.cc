#include "agent/brain/rest_commands.h"

#include <algorithm>

#include <fmt/format.h>

#include "agent/brain/gate.h"
#include "agent/brain/rest_bodies.h"
#include "agent/health/risky_steps.h"
#include "cluster/patroni/peer.h"
#include "cluster/spec/hashes_apart.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "lib/json/section.h"

namespace pgherd::agent {
namespace {

std::unexpected<CommandAnswer> refuse(int status, std::string text) {
    return std::unexpected(CommandAnswer{status, std::move(text)});
}

// `optional`: a request without a body counts as one with an empty object.
std::expected<JsonObject, CommandAnswer> read_body(const HttpRequest& request, bool optional) {
    bool has_length =
        request.headers.contains("content-length") || request.headers.contains("transfer-encoding");
    if (request.body.empty()) {
        if (optional) return JsonObject{};
        return has_length ? refuse(400, "the request body must be a JSON object")
                          : refuse(411, "Length Required");
    }
    auto body = parse_json_object(request.body);
    if (!body) return refuse(400, body.error().message);
    if (body->empty() && !optional) return refuse(400, "the JSON object is empty");
    return std::move(*body);
}

Commands::Answer as_json_answer(Reply reply) {
    return [reply = std::move(reply)](CommandAnswer answer) mutable {
        if (answer.status == 200)
            return reply(HttpResponse{200, std::move(answer.text), "application/json", {}});
        reply(text_answer(answer.status, std::move(answer.text)));
    };
}

// Calls `go(body, reply)`, or answers what is wrong with the body.
template <class Go>
void with_body(WriteCall& call, bool optional, Go go) {
    auto body = read_body(call.request, optional);
    if (!body) return call.reply(text_answer(body.error().status, std::move(body.error().text)));
    go(std::move(*body), std::move(call.reply));
}

// Gives an empty text if the key is absent or null.
std::expected<std::string, CommandAnswer> read_text(const JsonObject& body, std::string_view key) {
    const Json* value = body.if_contains(key);
    if (!value || value->is_null()) return std::string();
    auto text = scalar_text(*value);
    if (!text) return refuse(400, fmt::format("\"{}\" must be a string", key));
    return std::move(*text);
}

std::expected<bool, CommandAnswer> read_flag(const JsonObject& body, std::string_view key) {
    const Json* value = body.if_contains(key);
    if (!value || value->is_null()) return false;
    const auto flag = scalar_bool(*value);
    if (!flag) return refuse(400, fmt::format("\"{}\" must be true or false", key));
    return *flag;
}

// A time with a zone ends in "Z" or in "+hh:mm".
bool has_zone(std::string_view time) {
    auto clock = time.find(':');
    return clock != std::string_view::npos && time.find_first_of("Z+-", clock) != std::string_view::npos;
}

std::expected<WallTime, CommandAnswer> read_schedule(std::string_view text, std::string_view action,
                                                     WallTime now) {
    auto at = parse_iso(text);
    if (!at && !has_zone(text) && parse_iso(std::string(text) + "Z"))
        return refuse(400, fmt::format("Timezone information is mandatory for the scheduled {}", action));
    if (!at)
        return refuse(
            422, "Unable to parse scheduled timestamp. It should be in an unambiguous format, e.g. ISO 8601");
    if (*at < now) return refuse(422, fmt::format("Cannot schedule {} in the past", action));
    return *at;
}

std::expected<Duration, CommandAnswer> read_timeout(const Json& value) {
    std::string text = value.is_string() ? std::string(value.get_string()) : to_text(value);
    auto timeout = parse_duration(text);
    if (!timeout || *timeout <= Duration::zero())
        return refuse(400, "Timeout should be a positive number of seconds");
    return *timeout;
}

std::expected<std::string, CommandAnswer> read_postgres_version(const Json& value) {
    std::string text = value.is_string() ? std::string(value.get_string()) : to_text(value);
    auto parts = split(text, '.');
    bool numbers =
        std::ranges::all_of(parts, [](const std::string& part) { return parse_uint(part).has_value(); });
    if (!numbers || parts.size() < 2 || parts.size() > 3)
        return refuse(400,
                      fmt::format("Invalid PostgreSQL version format: X.Y or X.Y.Z is accepted: {}", text));
    return text;
}

// `pause` is the new value of that key; null if it is removed.
std::optional<HttpResponse> refuse_to_resume(const WriteCall& call, const Json* pause) {
    const AgentState& state = call.state;
    const bool stays_paused = pause && scalar_bool(*pause).value_or(false);
    const bool forced = scalar_bool(Json(call.request.parameter("force").value_or(""))).value_or(false);
    if (!state.paused() || stays_paused || forced || !state.seen.cluster) return std::nullopt;
    return health::why_not_resume(*state.seen.cluster, state.recalls.leader)
        .transform([](const std::string& why) {
            return text_answer(
                409,
                fmt::format("cannot resume: {}. To resume anyway, run `pgherd ctl resume --force`", why));
        });
}

void hand_over(WriteCall& call, bool failover) {
    with_body(call, false, [&](const JsonObject& body, Reply reply) {
        auto wanted = read_switchover(body, failover, call.state.seen.wall);
        if (!wanted) return reply(text_answer(wanted.error().status, std::move(wanted.error().text)));
        if (!wanted->leader.empty() && !wanted->scheduled_at)
            if (auto refused = refuse_overlap(call.state, api::OperationKind::switchover))
                return as_answer(std::move(reply))(std::move(*refused));
        call.commands.switchover(std::move(*wanted), as_answer(std::move(reply)));
    });
}

}  // namespace

Commands::Answer as_answer(Reply reply) {
    return [reply = std::move(reply)](CommandAnswer answer) mutable {
        HttpResponse response = text_answer(answer.status, std::move(answer.text));
        response.headers.emplace_back(api::kReasonHeader, to_string(answer.reason));
        reply(std::move(response));
    };
}

HttpResponse text_answer(int status, std::string text) {
    return {status, std::move(text), "text/plain; charset=utf-8", {}};
}

std::expected<FailoverRequest, CommandAnswer> read_switchover(const JsonObject& body, bool failover,
                                                              WallTime now) {
    PGHERD_TRY(std::string leader, read_text(body, "leader"));
    PGHERD_TRY(std::string candidate, read_text(body, "candidate"));
    PGHERD_TRY(std::string scheduled_at, read_text(body, "scheduled_at"));
    if (candidate.empty()) {
        PGHERD_TRY(candidate, read_text(body, "member"));
    }
    // As in Patroni, a failover that names the leader is a switchover.
    if (!leader.empty()) failover = false;
    if (failover && candidate.empty())
        return refuse(400, "Failover could be performed only to a specific candidate");
    if (!failover && leader.empty())
        return refuse(400, "Switchover could be performed only from a specific leader");
    FailoverRequest request{MemberName(leader), MemberName(candidate), std::nullopt, {}};
    if (!scheduled_at.empty()) {
        if (failover) return refuse(400, "Failover can't be scheduled");
        PGHERD_TRY(request.scheduled_at, read_schedule(scheduled_at, "switchover", now));
    }
    if (leader == candidate) return refuse(400, "Switchover target and source are the same");
    return request;
}

std::expected<RestartRequest, CommandAnswer> read_restart(const JsonObject& body, WallTime now) {
    RestartRequest request;
    for (const auto& [name, value] : body) {
        std::string_view key(name);
        if (key == "schedule") {
            PGHERD_TRY(std::string at, read_text(body, key));
            PGHERD_TRY(request.schedule, read_schedule(at, "restart", now));
        } else if (key == "role") {
            PGHERD_TRY(std::string role, read_text(body, key));
            request.role = parse_role(role);
            if (request.role != Role::primary && request.role != Role::standby_leader &&
                request.role != Role::replica)
                return refuse(400, "PostgreSQL role should be either primary, standby_leader, or replica");
        } else if (key == "postgres_version") {
            PGHERD_TRY(request.postgres_version, read_postgres_version(value));
        } else if (key == "timeout") {
            PGHERD_TRY(request.timeout, read_timeout(value));
        } else if (key == "restart_pending") {
            PGHERD_TRY(request.restart_pending, read_flag(body, key));
        } else if (key == "restored_timeline") {
            const auto number = scalar_int(value);
            if (!number || *number < 2 || *number > 0x7fffffff)
                return refuse(400, "\"restored_timeline\" must be a timeline number");
            request.restored_timeline = {static_cast<std::uint32_t>(*number)};
        } else {
            return refuse(400, fmt::format("Unknown filter for the scheduled restart: {}", key));
        }
    }
    return request;
}

void patch_config(WriteCall call) {
    with_body(call, false, [&](JsonObject body, Reply reply) {
        if (const Json* pause = body.if_contains("pause"))
            if (auto refusal = refuse_to_resume(call, pause)) return reply(std::move(*refusal));
        call.commands.patch_config(std::move(body), as_json_answer(std::move(reply)));
    });
}

void put_config(WriteCall call) {
    with_body(call, false, [&](JsonObject body, Reply reply) {
        if (auto refusal = refuse_to_resume(call, body.if_contains("pause")))
            return reply(std::move(*refusal));
        call.commands.put_config(std::move(body), as_json_answer(std::move(reply)));
    });
}

void check_config(WriteCall call) {
    with_body(call, false, [&](JsonObject body, Reply reply) {
        if (auto refusal = refuse_to_resume(call, body.if_contains("pause")))
            return reply(std::move(*refusal));
        keep_hidden_hashes(call.state.seen.config.document, body);
        call.commands.check_config(std::move(body), as_answer(std::move(reply)));
    });
}

void post_switchover(WriteCall call) {
    hand_over(call, false);
}
void post_failover(WriteCall call) {
    hand_over(call, true);
}
void delete_switchover(WriteCall call) {
    call.commands.cancel_switchover(as_answer(std::move(call.reply)));
}

void check_switchover(WriteCall call) {
    with_body(call, true, [&](const JsonObject& body, Reply reply) {
        auto candidate = read_text(body, "candidate");
        if (!candidate) return as_answer(std::move(reply))(std::move(candidate).error());
        if (auto refused = refuse_overlap(call.state, api::OperationKind::switchover))
            return as_answer(std::move(reply))(std::move(*refused));
        call.commands.check_switchover(MemberName(*candidate), as_json_answer(std::move(reply)));
    });
}

void post_switchover_ready(WriteCall call) {
    with_body(call, false, [&](const JsonObject& body, Reply reply) {
        const auto member = read_text(body, "pooler");
        if (!member || member->empty())
            return reply(text_answer(400, "\"pooler\" must be the name of the member whose pooler is ready"));
        call.commands.pooler_holds(MemberName(*member), as_answer(std::move(reply)));
    });
}

void post_restart(WriteCall call) {
    with_body(call, true, [&](const JsonObject& body, Reply reply) {
        auto wanted = read_restart(body, call.state.seen.wall);
        if (!wanted) return reply(text_answer(wanted.error().status, std::move(wanted.error().text)));
        call.commands.restart(std::move(*wanted), as_answer(std::move(reply)));
    });
}

void delete_restart(WriteCall call) {
    call.commands.cancel_restart(as_answer(std::move(call.reply)));
}
void post_reload(WriteCall call) {
    call.commands.reload(as_answer(std::move(call.reply)));
}

void post_reinitialize(WriteCall call) {
    with_body(call, true, [&](const JsonObject& body, Reply reply) {
        auto force = read_flag(body, "force");
        auto from_leader = read_flag(body, "from_leader");
        for (const auto* flag : {&force, &from_leader})
            if (!*flag) return reply(text_answer(flag->error().status, flag->error().text));
        call.commands.reinitialize(*force, *from_leader, as_answer(std::move(reply)));
    });
}

void put_steward(WriteCall call) {
    with_body(call, false, [&](const JsonObject& body, Reply reply) {
        call.commands.take_steward_report(from_json_as<api::StewardUpdate>(body));
        reply(text_answer(200, "taken"));
    });
}

void delete_steward(WriteCall call) {
    call.commands.steward_leaves();
    call.reply(text_answer(200, "noted"));
}

void post_steward(WriteCall call) {
    with_body(call, false, [&](JsonObject body, Reply reply) {
        call.commands.order(std::move(body), as_answer(std::move(reply)));
    });
}

void post_steward_secret(WriteCall call) {
    with_body(call, false, [&](const JsonObject& body, Reply reply) {
        call.commands.take_order_secret(text_in(body, "id"), as_answer(std::move(reply)));
    });
}

void post_timeline(WriteCall call) {
    call.commands.claim_timeline(as_answer(std::move(call.reply)));
}

void post_failsafe(WriteCall call) {
    auto message = parse_failsafe_message(call.request.body);
    if (!message) return call.reply(text_answer(400, message.error().message));
    // The message is for another member, which had this address before. Even a "no" would be taken for its
    // answer.
    const PeerIdentity self = identity(call.state);
    if (!self.may_be(message->to)) return call.reply(text_answer(421, "This is " + to_string(self)));
    auto answer = call.commands.failsafe(*message);
    if (!answer)
        return call.reply(
            text_answer(answer.error().code == ErrorCode::conflict ? 500 : 502, answer.error().message));
    answer->from = self;
    HttpResponse accepted = text_answer(200, "Accepted");
    accepted.headers = failsafe_answer_headers(*answer);
    call.reply(std::move(accepted));
}

}  // namespace pgherd::agent
