// One thing that the steward looks after: databases and users, the pooler, certificates, …
//
// A duty keeps no list of what is to be done. Each time it is called it compares the wish with the facts and
// does what is missing, so that an interrupted or repeated call does no harm. Duties run side by side and do
// not know of each other; one duty is never called twice at the same time.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/api/steward_report.h"
#include "lib/eventloop/async.h"
#include "lib/metrics/exposition.h"
#include "lib/ports/log.h"
#include "steward/core/situation.h"

namespace pgherd::steward {

// The latest situation, and a way to wait for the next one.
class News {
  public:
    explicit News(Clock& clock) : clock_(clock) {}

    SituationPtr latest() const { return latest_; }
    // Grows with each change that is worth a look.
    std::uint64_t number() const { return number_; }
    // Until there is such a change, or the deadline has passed.
    asio::awaitable<void> wait(Instant deadline) { return changed_.wait(clock_, deadline); }

    void tell(SituationPtr situation) {
        latest_ = std::move(situation);
        ++number_;
        changed_.notify();
    }
    // Something has happened that the situation does not show.
    void look_again() { tell(latest_); }
    // Only positions in the WAL have moved, which happens all the time.
    void tell_quietly(SituationPtr situation) { latest_ = std::move(situation); }

  private:
    Clock& clock_;
    SituationPtr latest_;
    std::uint64_t number_ = 0;
    Notifier changed_;
};

struct Report {
    std::string text;               // how it is, for people: "3 databases, 5 users"; empty: nothing to tell
    std::optional<Duration> again;  // look again after this time, even if nothing has changed
    bool trouble = false;           // people should do something; shown as failing
    bool elsewhere = false;         // the steward of another member does it
    // The part of the text that is worth a line in the log, if the rest changes all the time.
    std::string gist = {};
    bool warning = false;   // people should know, but nothing fails
    std::string hint = {};  // the next step for trouble or a warning; empty = the usual one of this duty
};

class Duty {
  public:
    virtual ~Duty() = default;
    virtual std::string_view name() const = 0;
    // Called once there is a situation, after each new one, and when the last report asked for it. Every wait
    // in it has a deadline. An error is shown to people, and the duty is tried again after a pause that
    // grows.
    virtual Async<Report> attend(News& news) = 0;
    // Not empty while attend() waits far longer than it should. The duty then counts as failing.
    virtual std::string stuck() const { return {}; }
    // Families whose names begin with pgherd_<name>_.
    virtual void show_metrics(Exposition&) const {}
    // What `GET /steward` shows of it beside the latest report.
    virtual void show(api::DutyReport&) const {}
    // To be called when that has changed while the duty is being attended to. Whoever runs the duty sets it.
    std::function<void()> on_change = [] {};
};

}  // namespace pgherd::steward
