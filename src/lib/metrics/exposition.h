// Metrics in Prometheus' text format: one family after the other, each with one head.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "lib/base/histogram.h"
#include "lib/metrics/list.h"

namespace pgherd {

// A label's value as it stands between the quotes. Prometheus refuses a whole scrape for one byte that is not
// UTF-8, so such a byte becomes the text \xNN.
std::string label_value(std::string_view text);

class Exposition {
  public:
    using Labels =
        std::vector<std::pair<std::string_view, std::string_view>>;  // name, value of any characters

    // `common`: labels of every sample.
    explicit Exposition(const Labels& common = {});

    // What follows are its samples.
    void family(MetricName metric);
    // The same for a metric whose name is not known before the program runs.
    void unlisted_family(std::string_view name, std::string_view type, std::string_view help);
    template <class Value>
    void sample(const Value& value, const Labels& labels = {}) {
        add(fmt::format("{}", value), labels);
    }
    void comment(std::string_view text);
    // The samples of one histogram.
    void sample(const Histogram& histogram, const Labels& labels = {});

    // Families of one sample.
    template <class Value>
    void single(MetricName metric, const Value& value) {
        family(metric);
        sample(value);
    }
    void flag(MetricName metric, bool value) { single(metric, int(value)); }

    std::string take() { return std::move(text_); }

  private:
    void add(std::string_view value, const Labels& labels, std::string_view suffix = {});

    std::string common_;  // name="value",…
    std::string name_;
    std::string text_;
};

}  // namespace pgherd
