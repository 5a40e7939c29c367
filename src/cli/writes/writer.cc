#include "cli/writes/writer.h"

#include <random>

#include <fmt/format.h>

#include "cli/writes/verify.h"
#include "lib/base/text.h"

namespace pgherd::writes {
namespace {

constexpr Duration kProgressEvery = std::chrono::seconds(1);

Mono now() {
    return std::chrono::steady_clock::now();
}

std::string fresh_run() {
    std::random_device chance;
    return fmt::format("{:08x}{:08x}", chance(), chance());
}

}  // namespace

Writer::Writer(EventLoop& loop, const Options& options) : loop_(loop), options_(options) {
    log_.run = options.run.empty() ? fresh_run() : options.run;
    log_.table = options.table;
    log_.started_wall = wall_now();
    log_.started = now();
    next_progress_ = log_.started + kProgressEvery;
    insert_ = fmt::format("INSERT INTO {} (run, value) VALUES ($1, $2)", quoted_table(options.table));
}

void Writer::stop() {
    stopped_ = true;
    stopping_.notify();
    if (race_) race_->interrupt();
}

Async<void> Writer::run() {
    auto begun = co_await begin();
    if (begun) {
        const Mono end = options_.duration ? now() + *options_.duration : Mono::max();
        for (Mono slot = now(); !stopped_ && now() < end;) {
            if (!connected_ && !co_await connect(end)) break;
            co_await write_one();
            show_progress();
            // After an error the next attempt follows at once. Transactions that were missed are not made up
            // for.
            if (!connected_) continue;
            slot = std::max(slot + options_.interval, now());
            co_await sleep_until(std::min(slot, end));
        }
    }
    connected_.reset();
    race_.reset();
    log_.ended = now();
    log_.gaps.finished(log_.ended);
    co_return begun;
}

Async<void> Writer::begin() {
    const Mono deadline = now() + options_.wait;
    while (true) {
        if (!co_await connect(deadline)) {
            const std::string why = log_.last_error.empty() ? race_->troubles() : log_.last_error;
            co_return fail(ErrorCode::unavailable,
                           fmt::format("cannot start: {}: {}",
                                       stopped_ ? "interrupted" : "no host accepts writes", why));
        }
        auto prepared = co_await prepare_table();
        if (prepared) prepared = co_await choose_first_value();
        if (prepared || prepared.error().code != ErrorCode::unavailable) co_return prepared;
    }
}

asio::awaitable<bool> Writer::connect(Mono until) {
    if (connected_) co_return true;
    if (!race_) race_.emplace(loop_, options_.hosts, options_.pace);
    while (!stopped_ && now() < until) {
        connected_ = co_await race_->first(after(std::min(until, next_progress_) - now()));
        show_progress();
        if (!connected_) continue;
        race_.reset();
        ++log_.connects;
        log_.hosts.emplace_back(now(), connected_->label);
        co_return true;
    }
    co_return false;
}

Async<sql::Table> Writer::ask(std::string sql, std::vector<std::string> parameters, Duration patience) {
    auto answer =
        co_await connected_->connection->query(std::move(sql), std::move(parameters), after(patience));
    if (answer) co_return answer;
    const Error& error = answer.error();
    sqlstate_ = connected_->connection->server_error().sqlstate;
    ++log_.errors[!sqlstate_.empty()                 ? sqlstate_.substr(0, 2)
                  : error.code == ErrorCode::timeout ? "timeout"
                                                     : "08"];
    log_.last_error = connected_->label + ": " + error.message;
    connected_.reset();
    co_return answer;
}

Async<void> Writer::prepare_table() {
    const auto answer =
        co_await ask(fmt::format("CREATE TABLE IF NOT EXISTS {} (run text NOT NULL, value bigint NOT NULL,"
                                 " written timestamptz NOT NULL DEFAULT clock_timestamp())",
                                 quoted_table(options_.table)),
                     {}, options_.statement_timeout);
    if (answer) co_return Status{};
    // Class 42 is a missing permission or schema, which waiting does not mend.
    const auto code =
        sqlstate_.starts_with("42") || sqlstate_ == "3F000" ? ErrorCode::denied : ErrorCode::unavailable;
    co_return fail(code, fmt::format("cannot create table {}: {}", options_.table, answer.error().message));
}

Async<void> Writer::choose_first_value() {
    if (options_.run.empty()) co_return Status{};
    const auto answer =
        co_await ask(fmt::format("SELECT coalesce(max(value), 0) AS highest FROM {} WHERE run = $1",
                                 quoted_table(options_.table)),
                     {log_.run}, options_.wait);
    if (!answer) co_return fail(ErrorCode::unavailable, "cannot read the table: " + answer.error().message);
    PGHERD_CO_TRY(const auto highest, parse_int(answer->at(0, "highest")));
    if (highest > 0 && !options_.append)
        co_return fail(ErrorCode::conflict, fmt::format("cannot start: table {} already has rows from run "
                                                        "\"{}\"; add --append to continue it, or omit --run",
                                                        options_.table, log_.run));
    next_value_ = highest + 1;
    co_return Status{};
}

asio::awaitable<void> Writer::write_one() {
    const std::int64_t value = next_value_++;
    const auto answer = co_await ask(insert_, {log_.run, std::to_string(value)}, options_.statement_timeout);
    if (answer) {
        log_.gaps.acknowledged(now());
        log_.acknowledged.append(value);
        co_return;
    }
    log_.unknown.append(value);
    // The table itself was lost with a primary that had not replicated it.
    if (sqlstate_ == "42P01" && co_await connect(now() + options_.wait)) (void)co_await prepare_table();
}

asio::awaitable<void> Writer::sleep_until(Mono when) {
    if (!stopped_) co_await stopping_.wait(after(when - now()));
}

void Writer::show_progress() {
    if (now() < next_progress_) return;
    next_progress_ = now() + kProgressEvery;
    if (!options_.progress) return;
    Mono reference = log_.gaps.last().value_or(log_.started);
    fmt::print(stderr,
               "{:6.1f} s: {} acknowledged, {} unknown, last {:.3f} s ago, longest gap {:.3f} s, {}\n",
               seconds(now() - log_.started), log_.acknowledged.count(), log_.unknown.count(),
               seconds(now() - reference), seconds(log_.gaps.longest().length),
               connected_ ? "at " + connected_->label
                          : "looking for a primary: " + (race_ ? race_->troubles() : log_.last_error));
}

}  // namespace pgherd::writes
