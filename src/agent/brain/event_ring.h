// The newest events of one agent, ready to be sent as server-sent events (text/event-stream).
//
// A reader names the last event that it has and gets those that came after it. When some of them are no
// longer kept, or the id is of another ring, the reader has to begin anew; so memory stays bounded however
// slow a reader is. Pure: it knows no clock and no connection.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

namespace pgherd::agent {

class EventRing {
  public:
    // `name` stands in every id. It differs for each start of an agent, so that the id of an earlier run, or
    // of another agent, is recognised as foreign.
    explicit EventRing(std::string name, std::size_t max_bytes = 256 * 1024)
        : name_(std::move(name)), max_bytes_(max_bytes) {}

    enum class Keep {
        every,
        latest  // an event of this type makes the earlier one worthless
    };
    // `data` is one line.
    void add(std::string_view type, std::string_view data, Keep keep = Keep::every);

    // The events after `id`, at most some 64 kB of them; `id` becomes that of the last one. An empty text:
    // there are none yet. Nothing: the reader has to begin anew.
    std::optional<std::string> after(std::string& id) const;
    // Of the newest event.
    std::string last_id() const { return id_of(last_); }

    static std::string format(std::string_view id, std::string_view type, std::string_view data);

  private:
    struct Event {
        std::uint64_t number;
        std::string type;
        std::string text;
    };
    std::string id_of(std::uint64_t number) const { return name_ + "-" + std::to_string(number); }

    std::string name_;
    std::size_t max_bytes_;
    std::deque<Event> events_;  // by number; those that were replaced are missing
    std::size_t bytes_ = 0;
    std::uint64_t last_ = 0;
    std::uint64_t dropped_ = 0;  // the newest event that had to go for the bound
};

}  // namespace pgherd::agent
