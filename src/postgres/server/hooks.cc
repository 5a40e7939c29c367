// The users' commands: callbacks and pre_promote. And the end of the agent, which some of them belong to.
#include <fmt/format.h>

#include "postgres/server/instance.h"

namespace pgherd::postgres {

void Instance::callback(std::string_view event, Role role) {
    const std::string name(event);
    const auto command = config_.postgres.callbacks.find(name);
    if (command == config_.postgres.callbacks.end() || command->second.empty()) return;
    const bool reload = name == "on_reload";
    std::unique_ptr<Tasks>& tasks = reload ? on_reload_ : callback_;
    tasks->close();
    tasks = std::make_unique<Tasks>(loop_.context());
    std::shared_ptr<void> running;
    if (!reload) {
        ++callbacks_running_;
        running = std::shared_ptr<void>(nullptr, [self = shared_from_this()](void*) {
            --self->callbacks_running_;
            self->callback_ended_.notify();
        });
    }
    ChildSpec spec =
        users_command(identity_, command->second, {name, std::string(to_string(role)), config_.scope},
                      tool_environment(identity_, {}));
    tasks->spawn(run_callback(name, std::move(spec), std::move(running)));
}

// `running` lives as long as the command does.
asio::awaitable<void> Instance::run_callback(std::string event, ChildSpec command, std::shared_ptr<void>) {
    const auto ran = co_await run_child(identity_, std::move(command), after(std::chrono::hours(1)));
    if (!ran)
        log_.warning("callback", ran.error().message);
    else if (!ran->succeeded())
        log_.warning("callback", fmt::format("{} {}", event, ran->describe()));
}

void Instance::let_go(Then done) {
    const auto ask = [](std::shared_ptr<Instance> self, Then then) -> asio::awaitable<void> {
        const auto confirmed = co_await self->guard_.confirmed(self->guard_.client().let_go());
        if (!confirmed)
            self->log_.warning("let-go", "PostgreSQL ends with its agent, although the cluster is paused: " +
                                             confirmed.error().message);
        if (!self->closed_) then();
    };
    tasks_.spawn(ask(shared_from_this(), std::move(done)));
}

void Instance::finish_callback(Instant deadline, Then done) {
    const auto wait = [](std::shared_ptr<Instance> self, Instant limit, Then then) -> asio::awaitable<void> {
        while (self->callbacks_running_ > 0 && boottime_now() < limit)
            co_await self->callback_ended_.wait(limit);
        if (!self->closed_) then();
    };
    tasks_.spawn(wait(shared_from_this(), deadline, std::move(done)));
}

Async<void> Instance::pre_promote() {
    if (config_.postgres.pre_promote.empty()) co_return Status{};
    PGHERD_CO_TRY(const ChildResult result,
                  co_await run_child(identity_,
                                     users_command(identity_, config_.postgres.pre_promote, {},
                                                   tool_environment(identity_, {})),
                                     after(config_.postgres.pg_ctl_timeout)));
    if (!result.succeeded())
        co_return fail(ErrorCode::conflict, fmt::format("pre_promote says no: it {}", result.describe()));
    co_return Status{};
}

}  // namespace pgherd::postgres
