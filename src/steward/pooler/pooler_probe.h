// Uses a pooler as a client does, a few times a minute: it logs in at its port and runs a statement.
//
// It works beside its duty, which must be free at every moment to hold clients back.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "lib/eventloop/loop.h"
#include "postgres/sql/connection.h"

namespace pgherd::steward {

class PoolerProbe {
  public:
    struct Visit {
        sql::ConnectionParameters client;  // empty = none
        std::string statement;             // with the user's name as $1; it must give one row
        bool operator==(const Visit&) const = default;
    };

    // `changed` is called when trouble() or has_passed() says something else.
    PoolerProbe(EventLoop& loop, std::function<void()> changed)
        : changed_(std::move(changed)), tasks_(loop.context()) {}
    ~PoolerProbe() { tasks_.close(); }
    PoolerProbe(const PoolerProbe&) = delete;
    PoolerProbe& operator=(const PoolerProbe&) = delete;

    // Nothing happens if this visit is being repeated already.
    void repeat(Visit visit);
    bool has_passed() const { return has_passed_; }
    // What a client has got, if several visits in a row have failed.
    const std::string& trouble() const { return trouble_; }

  private:
    asio::awaitable<void> run(Visit visit, std::uint64_t number);

    std::function<void()> changed_;
    Visit visit_;
    std::uint64_t number_ = 0;  // of that visit
    bool has_passed_ = false;
    std::string trouble_;
    Tasks tasks_;
};

}  // namespace pgherd::steward
