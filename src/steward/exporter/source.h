// A server that an exporter reports on.
#pragma once

#include <cstdint>
#include <string>

#include "lib/eventloop/async.h"

namespace pgherd::exporter {

enum class Depth : std::uint8_t { probe, figures };

struct Scrape {
    std::string text;          // in Prometheus' text format; a probe needs none
    std::string trouble;       // why figures are missing that should be there
    std::string warning = {};  // what is missing by a user's fault
};

class Source {
  public:
    virtual ~Source() = default;
    // It is never called twice at the same time.
    virtual asio::awaitable<Scrape> scrape(Depth depth) = 0;
};

}  // namespace pgherd::exporter
