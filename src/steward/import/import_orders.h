// Carries out the orders for the import duty, by checking them and writing them into the record.
//
// The record has the import and its latest cut-over. Checks and refusals change nothing, so they are kept
// only in memory, and a client repeats such an order if the steward has lost it.
#pragma once

#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "steward/core/duty.h"
#include "steward/import/crew.h"
#include "steward/import/import.h"

namespace pgherd::importing {

class ImportOrders {
  public:
    // `changed` is called when the record or an operation has changed in the background.
    ImportOrders(const Surroundings& around, Workplace& workplace, Ledger& ledger,
                 std::function<void()> changed)
        : around_(around),
          workplace_(workplace),
          ledger_(ledger),
          changed_(std::move(changed)),
          checks_(around.context) {}

    // Notes the new ones.
    void take(const steward::Situation& now);
    // The ledger is loaded. An order that fails here is tried again at the next call.
    Async<void> carry_out();
    // For a member that is not the primary. With `patiently`, only those that have waited for long.
    Async<void> refuse(std::string why, bool patiently);
    bool has_waiting() const { return !waiting_.empty(); }
    bool is_checking() const { return checks_.busy(); }
    // Whether a cut-over that may be in the record was reported as failed since the last call.
    bool has_withdrawn() { return std::exchange(withdrew_, false); }
    const std::deque<api::Operation>& operations() const { return operations_; }

  private:
    struct Waiting {
        api::Order order;
        Instant since;
    };

    Async<bool> carry_out(const api::Order& order);
    Async<bool> cancel(const api::Order& order);
    Async<void> request_cutover(const api::Order& order);
    Async<void> admit(api::Order order);
    Async<void> check_and_begin(const api::Order& order);
    Async<void> adjust(const api::Order& order, api::ImportSource source);
    api::Operation& operation(const api::Order& order);
    void update(const api::Order& order, api::OperationState state, std::string text);

    Surroundings around_;
    Workplace& workplace_;
    Ledger& ledger_;
    std::function<void()> changed_;
    std::vector<api::Order> taken_;  // those that the situation still has
    std::deque<Waiting> waiting_;
    std::deque<api::Operation> operations_;  // the latest of those that are not in the record
    bool withdrew_ = false;
    Crew checks_;
    std::string checked_;  // the id of the order that `checks_` works on
};

}  // namespace pgherd::importing
