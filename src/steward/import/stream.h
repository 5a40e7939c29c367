// Applies the source's transactions to one copy, in the background.
//
// The replication connection never confirms a position, since a source with synchronous_standby_names = '*'
// would take that for a standby's acknowledgment. So the stream is interrupted now and then, and the slot is
// advanced while it is not in use.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "steward/import/crew.h"
#include "steward/import/import.h"

namespace pgherd::importing {

class Stream final : private ApplyObserver {
  public:
    Stream(Import& import, DatabaseCopy& copy, std::string staging)
        : import_(import), copy_(copy), staging_(std::move(staging)), crew_(import.around.context) {}

    // Does nothing if it runs.
    void start();
    // Between two transactions. Gives the error that has ended the stream, if one has.
    Async<void> stop();
    // At once. It must be called before the stream or its copy is destroyed.
    asio::awaitable<void> abort();

    // Whether all that precedes `mark` is applied within that time. The stream must have been started.
    Async<bool> await(Lsn mark, Duration patience);
    // The same for all that the source has committed so far.
    Async<bool> catch_up(Duration patience);

  private:
    Async<void> run();
    Async<void> apply_and_release();
    asio::awaitable<void> wait_for_change(Instant deadline);
    bool wants_end() const override;
    void working() override { idle_ = false; }
    void applied(Lsn position) override;

    Import& import_;
    DatabaseCopy& copy_;
    std::string staging_;
    Crew crew_;
    // Who waits for it may be destroyed after the stream, at the end of the process.
    std::shared_ptr<Notifier> changed_ = std::make_shared<Notifier>();
    Status outcome_;
    bool running_ = false;
    bool stopping_ = false;
    bool idle_ = true;
    Lsn applied_;
    Lsn released_;
    Instant connected_;
    std::optional<Duration> lead_time_;  // until the present connection got beyond `released_`
};

}  // namespace pgherd::importing
