// How long something took, each time: for Prometheus' histograms.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include "lib/base/time.h"

namespace pgherd {

class Histogram {
  public:
    // Upper bounds in seconds: from an answer on the same machine to a lease that runs out.
    static constexpr std::array kBounds{0.001, 0.003, 0.01, 0.03, 0.1, 0.3, 1.0, 3.0, 10.0, 30.0, 100.0};

    void add(Duration took) {
        const double seconds = std::max(0.0, std::chrono::duration<double>(took).count());
        for (std::size_t i = 0; i < kBounds.size(); ++i) up_to_[i] += seconds <= kBounds[i] ? 1 : 0;
        sum_ += seconds;
        ++count_;
    }
    // How many took up to kBounds[i].
    const std::array<std::uint64_t, kBounds.size()>& up_to() const { return up_to_; }
    std::uint64_t count() const { return count_; }
    double sum() const { return sum_; }

  private:
    std::array<std::uint64_t, kBounds.size()> up_to_{};
    std::uint64_t count_ = 0;
    double sum_ = 0;
};

}  // namespace pgherd
