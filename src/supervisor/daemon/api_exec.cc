// POST /v1/exec, and the websockets of its commands.
#include <boost/asio/use_awaitable.hpp>
#include <fmt/format.h>
#include <sys/stat.h>

#include "lib/base/text.h"
#include "supervisor/daemon/api.h"
#include "supervisor/daemon/envelope.h"
#include "supervisor/daemon/exec_sessions.h"
#include "supervisor/daemon/json_body.h"
#include "supervisor/daemon/runtime.h"
#include "supervisor/plan/texts.h"

namespace pgherd::supervisor {

namespace asio = boost::asio;

namespace {

constexpr std::string_view kDefaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

// A request. Fields that it leaves empty are taken from its service context.
struct Asked {
    std::vector<std::string> command;
    std::string context;
    supervise::StringMap environment;
    supervise::UserGroup owner;
    std::string working_dir;
    std::string timeout;
    bool terminal = false;
    bool interactive = false;
    bool split_stderr = false;
    int width = 0;
    int height = 0;
};

struct Refusal {
    int status = 400;
    std::string message;
};
template <class T>
using OrRefusal = std::expected<T, Refusal>;

std::unexpected<Refusal> refuse(std::string message, int status = 400) {
    return std::unexpected(Refusal{status, std::move(message)});
}

OrRefusal<Asked> read_request(std::string_view text) {
    Result<JsonBody> body = JsonBody::parse(text);
    if (!body) return refuse("cannot decode request body: " + body.error().message);
    Asked asked{
        .command = body->texts("command"),
        .context = body->text("service-context"),
        .environment = body->text_map("environment"),
        .owner = {body->number("user-id"), body->text("user"), body->number("group-id"), body->text("group")},
        .working_dir = body->text("working-dir"),
        .timeout = body->text("timeout"),
        .terminal = body->flag("terminal"),
        .interactive = body->flag("interactive"),
        .split_stderr = body->flag("split-stderr"),
        .width = body->number("width").value_or(0),
        .height = body->number("height").value_or(0)};
    if (const Status status = body->status(); !status)
        return refuse("cannot decode request body: " + status.error().message);
    if (asked.command.empty()) return refuse("must specify command");
    if (asked.interactive && !asked.terminal) return refuse("cannot use interactive mode without a terminal");
    for (const auto& [name, value] : asked.environment)
        if (name.empty() || name.find('=') != std::string::npos || name.find('\0') != std::string::npos ||
            value.find('\0') != std::string::npos)
            return refuse(fmt::format("invalid environment variable {}", supervise::in_quotes(name)));
    for (const std::string& word : asked.command)
        if (word.find('\0') != std::string::npos) return refuse("invalid command: it contains a NUL byte");
    return asked;
}

Status borrow_context(const supervise::Plan& plan, Asked& asked) {
    if (asked.context.empty()) return {};
    const auto& services = plan.services;
    const auto found = services.find(asked.context);
    if (found == services.end())
        return fail(ErrorCode::invalid,
                    fmt::format("context service {} not found", supervise::in_quotes(asked.context)));
    const supervise::Service& service = found->second;
    supervise::StringMap environment = supervise::effective_environment(plan, service);
    for (const auto& [name, value] : asked.environment) environment[name] = value;
    asked.environment = std::move(environment);
    const supervise::UserGroup lent = supervise::effective_owner(plan, service);
    if (!asked.owner.user_id) asked.owner.user_id = lent.user_id;
    if (asked.owner.user.empty()) asked.owner.user = lent.user;
    if (!asked.owner.group_id) asked.owner.group_id = lent.group_id;
    if (asked.owner.group.empty()) asked.owner.group = lent.group;
    if (asked.working_dir.empty()) asked.working_dir = service.working_dir;
    return {};
}

Environment complete_environment(const Runtime& runtime, const Asked& asked,
                                 const std::optional<ProcessUser>& user) {
    Environment environment = runtime.environment;
    const bool other_user = user && user->uid != own_user().uid;
    if (other_user) {
        environment.erase("HOME");
        environment.erase("USER");
    }
    for (const auto& [name, value] : asked.environment) environment[name] = value;
    const auto set_default = [&](const std::string& name, std::string_view value) {
        if (std::string& current = environment[name]; current.empty()) current = value;
        if (environment[name].empty()) environment.erase(name);
    };
    set_default("PATH", kDefaultPath);
    if (const auto entry = find_user(user ? user->uid : own_user().uid)) {
        set_default("HOME", entry->home);
        set_default("USER", entry->name);
    }
    set_default("LANG", "C.UTF-8");
    return environment;
}

OrRefusal<std::string> choose_directory(const Asked& asked, const Environment& environment) {
    const auto exists = [](const std::string& path) {
        struct stat there{};
        return ::stat(path.c_str(), &there) == 0;
    };
    if (!asked.working_dir.empty()) {
        if (exists(asked.working_dir)) return asked.working_dir;
        return refuse(fmt::format("cannot call exec: working directory {} does not exist",
                                  supervise::in_quotes(asked.working_dir)),
                      500);
    }
    const auto home = environment.find("HOME");
    if (home == environment.end()) return "/";
    if (exists(home->second)) return home->second;
    return refuse(
        fmt::format("cannot call exec: home directory {} does not exist", supervise::in_quotes(home->second)),
        500);
}

OrRefusal<ExecOrder> make_order(const Runtime& runtime, Asked& asked) {
    ExecOrder order{.terminal = asked.terminal,
                    .interactive = asked.interactive,
                    .split_stderr = asked.split_stderr,
                    .width = asked.width,
                    .height = asked.height};
    const Environment& own = runtime.environment;
    const auto path = own.find("PATH");
    if (!find_executable(asked.command.front(), path == own.end() ? std::string_view() : path->second))
        return refuse("cannot find executable " + supervise::in_quotes(asked.command.front()));
    if (!asked.timeout.empty()) {
        const Result<Duration> timeout = supervise::parse_duration_text(asked.timeout);
        if (!timeout) return refuse("invalid timeout: " + timeout.error().message);
        if (*timeout > Duration{}) order.timeout = *timeout;
    }
    if (const Status borrowed = borrow_context(runtime.plan, asked); !borrowed)
        return refuse(borrowed.error().message);
    const auto user =
        resolve_user(asked.owner.user_id, asked.owner.user, asked.owner.group_id, asked.owner.group);
    if (!user) return refuse(user.error().message);
    order.process.command = asked.command;
    order.process.user = *user;
    order.process.environment = complete_environment(runtime, asked, *user);
    OrRefusal<std::string> directory = choose_directory(asked, order.process.environment);
    if (!directory) return std::unexpected(directory.error());
    order.process.working_dir = std::move(*directory);
    return order;
}

// The answer has the environment of the request and of its service context. The supervisor's own environment,
// which may hold secrets, is left out.
Json described(const Asked& asked, const ExecOrder& order, supervise::TaskId task) {
    JsonObject environment;
    for (const auto& [name, value] : asked.environment) environment[name] = value;
    return JsonObject{{"environment", std::move(environment)},
                      {"task-id", std::to_string(task)},
                      {"working-dir", order.process.working_dir}};
}

HttpResponse start_exec(const Runtime& runtime, ExecSessions& sessions, ApiRequest& request) {
    OrRefusal<Asked> asked = read_request(request.body);
    if (!asked) return error_answer(asked.error().status, asked.error().message);
    OrRefusal<ExecOrder> order = make_order(runtime, *asked);
    if (!order) return error_answer(order.error().status, order.error().message);
    const std::string summary = "Execute command " + supervise::in_quotes(asked->command.front());
    supervise::NewChange change{.kind = "exec", .summary = summary};
    change.tasks.push_back({.kind = "exec", .summary = summary});
    const supervise::ChangeId id = runtime.tasks.add(std::move(change));
    const supervise::TaskId task = runtime.tasks.changes().find(id)->tasks.front();
    const Json result = described(*asked, *order, task);
    sessions.start(task, std::move(*order));
    return async_answer(id, result);
}

std::optional<ExecSocket> socket_kind(std::string_view name) {
    if (name == "control") return ExecSocket::control;
    if (name == "stdio") return ExecSocket::stdio;
    if (name == "stderr") return ExecSocket::stderr_only;
    return std::nullopt;
}

asio::awaitable<void> connect_socket(ExecSessions& sessions, std::shared_ptr<ServerExchange> exchange,
                                     PathParameters parameters) {
    const auto id = parse_uint(parameters[0]);
    const auto session = id ? sessions.find(*id) : nullptr;
    const auto kind = socket_kind(parameters[1]);
    if (!session) {
        co_await exchange->answer(
            error_answer(404, fmt::format("cannot find task {}", supervise::in_quotes(parameters[0]))));
    } else if (!kind || !session->offers(*kind)) {
        co_await exchange->answer(
            error_answer(404, fmt::format("cannot find {} websocket for task {}", parameters[1],
                                          supervise::in_quotes(parameters[0]))));
    } else if (!session->reserve(*kind)) {
        co_await exchange->answer(error_answer(500, parameters[1] + " websocket already connected"));
    } else {
        Result<std::unique_ptr<WebSocket>> socket = co_await exchange->upgrade();
        session->attach(*kind, socket ? std::move(*socket) : nullptr);
        if (!socket) co_await exchange->answer(error_answer(400, "the request is not a websocket handshake"));
    }
}

}  // namespace

std::vector<Route> exec_routes(const Runtime& runtime, ExecSessions& sessions) {
    return {{"POST", "/v1/exec", Need::admin,
             std::bind_front(start_exec, std::cref(runtime), std::ref(sessions))},
            {"GET", "/v1/tasks/{id}/websocket/{kind}", Need::admin,
             std::bind_front(connect_socket, std::ref(sessions))}};
}

}  // namespace pgherd::supervisor
