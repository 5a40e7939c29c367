// How the state of an idle session is read back from its server.
#include "gateway/session/session.h"

namespace pgherd::gateway {
namespace {

using api::SessionLoss;

constexpr Duration kReadBackTime = std::chrono::seconds(10);

}  // namespace

Session::Movable<void> Session::ask(Batch& batch) {
    const Outcome<void> answered = co_await backend_->run(batch);
    std::string news;
    relay_.report(batch.parameters(), news);
    relay_.from_server(batch.notifications(), news);
    client_.send(news);
    if (answered) co_return std::expected<void, Obstacle>();
    backend_is_usable_ = false;
    co_return std::unexpected(Obstacle{SessionLoss::unreadable_state, answered.error().message});
}

// A copy from before `needed` is not used.
Session::Movable<void> Session::read_stored_code(std::vector<std::string> settings, Instant needed) {
    std::shared_ptr<SharedCode>& slot =
        surroundings_
            .stored_code[{backend_->server().member, applicant_.startup.database, applicant_.startup.user}];
    if (!slot) slot = std::make_shared<SharedCode>();
    const std::shared_ptr<SharedCode> shared = slot;
    const auto is_current = [&] { return shared->code && shared->as_of >= needed; };
    while (!is_current() && shared->being_read) co_await shared->finished.wait(Instant::max());
    if (is_current()) {
        code_ = shared;
        co_return std::expected<void, Obstacle>();
    }

    shared->being_read = true;
    const Instant begun = boottime_now();
    waker_->set_deadline(after(kReadBackTime));
    StoredCode code;
    std::expected<void, Obstacle> read;
    for (std::optional<Batch> batch; read && (batch = code.next_query(settings));) {
        read = co_await ask(*batch);
        if (read) read = code.take(*batch);
    }
    // A failure may be this session's own, such as a short lock_timeout. The next one tries again.
    if (read) {
        shared->code = std::move(code);
        shared->as_of = begun;
        code_ = shared;
    }
    shared->being_read = false;
    shared->finished.notify();
    co_return read;
}

Session::Movable<void> Session::read_back() {
    // A move that can wait does not keep the client waiting for the locks of others.
    std::vector<std::string> settings;
    if (order_ != Order::leave) settings.emplace_back("lock_timeout = '10ms'");
    // An older copy may lack a function that this session has called, or a new unlogged table.
    const Instant needed = std::max(idle_since_, ordered_at_);
    // A session that has sent nothing since it was read is still the same.
    if (luggage_ && read_round_ == relay_.rounds()) {
        PGHERD_CO_CHECK(co_await read_stored_code(settings, needed));
        const auto &before = luggage_->unlogged_words, &now = code_->code->unlogged_words();
        if (!now || (before && *before == *now)) co_return std::expected<void, Obstacle>();
    }
    luggage_.reset();
    read_round_ = relay_.rounds();
    // Reading the stored code is slow, so a retry first checks with the old copy that the obstacle is gone.
    if (std::exchange(is_blocked_, true) && code_) PGHERD_CO_CHECK(co_await read_state(settings));
    PGHERD_CO_CHECK(co_await read_stored_code(settings, needed));
    PGHERD_CO_TRY(Luggage luggage, co_await read_state(settings));
    luggage_ = std::make_unique<Luggage>(std::move(luggage));
    is_blocked_ = false;
    co_return std::expected<void, Obstacle>();
}

Session::Movable<Session::Luggage> Session::read_state(std::vector<std::string> settings) {
    const StoredCode& code = *code_->code;
    if (auto obstacle = code.obstacle_for(relay_.clues())) co_return std::unexpected(*obstacle);
    Luggage luggage{.state = {},
                    .query = StateQuery(code, relay_.clues()),
                    .unlogged_use = code.unlogged_use(relay_.clues()),
                    .unlogged_words = code.unlogged_words()};
    Turns::Turn turn(surroundings_.reading, waker_);
    co_await turn.wait();
    waker_->set_deadline(after(order_ == Order::abandon ? Duration() : kReadBackTime));
    Batch first;
    luggage.query.append_to(first);
    PGHERD_CO_CHECK(co_await ask(first));
    PGHERD_CO_TRY(luggage.state, StateQuery::read(first));
    StatementTrials descriptions = begin_descriptions(luggage.state, relay_.unnamed(), std::move(settings));
    while (!descriptions.finished()) {
        Batch batch;
        descriptions.append_to(batch);
        PGHERD_CO_CHECK(co_await ask(batch));
        descriptions.take(batch.steps());
    }
    if (auto obstacle = take_descriptions(luggage.state, descriptions)) co_return std::unexpected(*obstacle);
    co_return luggage;
}

}  // namespace pgherd::gateway
