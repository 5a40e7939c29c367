// Makes the copy of one database equal to its source, and keeps it so.
//
// A round does whatever the copy's backlog names. A table is copied again, alone, when its definition has
// changed, when a change cannot be applied to it, or when its rows differ. The whole copy is replaced only if
// the slot no longer has the changes that it needs.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "steward/import/import.h"
#include "steward/import/stream.h"

namespace pgherd::importing {

class Follower {
  public:
    Follower(Import& import, Database database);

    // One round. False if another one is needed before differences() and obstacles() are complete.
    Async<bool> advance();

    const Database& database() const { return database_; }  // only its names are current
    DatabaseCopy& copy() { return *copy_; }
    Stream& stream() { return stream_; }
    std::vector<Difference> differences() const;
    // What keeps tables from being copied. Nobody can accept these.
    std::vector<api::ImportFinding> obstacles() const;

  private:
    struct Setback {
        int count = 0;
        std::string why;
        Instant retry;
    };

    bool online() const { return !import_.record().offline; }
    Async<void> resume();
    Async<void> update();
    Async<void> copy_missing();
    Names due_tables() const;
    void set_back(const Failures& failures, Duration spent);
    Async<bool> catch_up();
    Async<bool> compare();
    Async<bool> finish();

    Import& import_;
    Database database_;
    std::unique_ptr<DatabaseCopy> copy_;
    Stream stream_;
    bool resumed_ = false;
    bool rehearsed_ = false;
    int futile_rounds_ = 0;  // in a row, which caught up and then found more to copy
    std::string cutover_;    // the ID of the last one for which the doubtful tables were compared
    std::string order_;      // the same of the import, for the differing ones
    Backlog backlog_;
    std::vector<Difference> differences_;
    std::map<std::string, Setback> setbacks_;  // by table
    std::set<std::string> have_differed_;      // and were copied again for that
};

}  // namespace pgherd::importing
