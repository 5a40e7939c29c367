// Judges the apply worker of one subscription from a look each second, while the source is reachable.
#pragma once

#include <cstdint>
#include <string>

namespace pgherd::importing {

class ApplyWatch {
  public:
    // `worker` identifies the running one; empty = none. One that fails is restarted again and again.
    void look(const std::string& worker) {
        unsteady_ = !worker.empty() && worker == worker_ ? 0 : unsteady_ + 1;
        worker_ = worker;
    }
    // After a broken link, the former WAL sender keeps the slot until its own timeout.
    bool may_free_slot() const { return worker_.empty() && unsteady_ >= 3; }
    bool failing() const { return unsteady_ >= 15; }
    bool hopeless() const { return unsteady_ >= 120; }

  private:
    std::string worker_;
    int unsteady_ = 0;
};

// Whether each applied transaction waits for the standbys. If it does not, a failover can lose it, and the
// database has to be copied again. But one waiting worker cannot keep up with a busy source.
constexpr bool applies_synchronously(bool so_far, std::int64_t lag, bool cutting_over) {
    constexpr std::int64_t kMegabyte = std::int64_t{1} << 20U;
    return !cutting_over && lag < (so_far ? 32 * kMegabyte : kMegabyte);
}

}  // namespace pgherd::importing
