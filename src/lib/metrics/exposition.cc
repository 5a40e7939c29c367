#include "lib/metrics/exposition.h"

#include <iterator>

namespace pgherd {

namespace {

void append_labels(std::string& text, const Exposition::Labels& labels) {
    for (const auto& [name, value] : labels) {
        if (!text.empty()) text += ',';
        text += name;
        text += "=\"";
        for (const char c : value) {
            if (c == '\\' || c == '"') text += '\\';
            if (c == '\n')
                text += "\\n";
            else
                text += c;
        }
        text += '"';
    }
}

}  // namespace

Exposition::Exposition(const Labels& common) {
    append_labels(common_, common);
}

void Exposition::family(MetricName metric) {
    name_ = metric->name;
    fmt::format_to(std::back_inserter(text_), "# HELP {0} {2}\n# TYPE {0} {1}\n", name_, metric->type,
                   metric->help);
}

void Exposition::comment(std::string_view text) {
    fmt::format_to(std::back_inserter(text_), "# {}\n", text);
}

void Exposition::sample(const Histogram& histogram, const Labels& labels) {
    for (std::size_t i = 0; i <= Histogram::kBounds.size(); ++i) {
        const bool last = i == Histogram::kBounds.size();
        const std::string bound = last ? "+Inf" : fmt::format("{}", Histogram::kBounds[i]);
        Labels all = labels;
        all.emplace_back("le", bound);
        add(fmt::format("{}", last ? histogram.count() : histogram.up_to()[i]), all, "_bucket");
    }
    add(fmt::format("{}", histogram.sum()), labels, "_sum");
    add(fmt::format("{}", histogram.count()), labels, "_count");
}

void Exposition::add(std::string_view value, const Labels& labels, std::string_view suffix) {
    std::string all = common_;
    append_labels(all, labels);
    if (!all.empty()) all = "{" + all + "}";
    fmt::format_to(std::back_inserter(text_), "{}{}{} {}\n", name_, suffix, all, value);
}

}  // namespace pgherd
