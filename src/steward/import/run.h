// Takes an import through its phases, from whichever one its record has. A step that fails is tried again.
#pragma once

#include <string>

#include "steward/core/duty.h"
#include "steward/import/import.h"

namespace pgherd::importing {

inline constexpr std::string_view kChoicesWithoutSource =
    "If the source is lost, `pgherd ctl import --cutover --without-source` opens the copy, and `pgherd ctl "
    "import --forget` deletes it.";

class ImportRun {
  public:
    ImportRun(const Surroundings& around, Workplace& workplace, Ledger& ledger, steward::News& news)
        : import_(around, workplace, ledger), news_(news) {}

    // Until the import has ended, or its record is gone.
    Async<void> run();
    const Import& state() const { return import_; }
    // The record has a new order.
    void wake() { import_.news.notify(); }

  private:
    Async<void> keep_trying(bool while_closed);
    Async<void> step();
    Async<void> follow();
    Async<void> finish();
    Async<void> tidy_cluster();
    Async<void> tidy_source();
    Async<void> remove_from_source();

    Import import_;
    steward::News& news_;
    std::string cutover_failure_;  // until it is in the record
    std::string retried_cutover_;  // its id
};

}  // namespace pgherd::importing
