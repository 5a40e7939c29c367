#include "lib/metrics/exposition.h"

#include <iterator>

#include "lib/base/utf8.h"

namespace pgherd {

namespace {

void append_labels(std::string& text, const Exposition::Labels& labels) {
    for (const auto& [name, value] : labels) {
        if (!text.empty()) text += ',';
        text += name;
        text += "=\"";
        text += label_value(value);
        text += '"';
    }
}

}  // namespace

std::string label_value(std::string_view text) {
    std::string value;
    while (!text.empty()) {
        const char first = text.front();
        const std::size_t length = utf8_length(text);
        if (length == 0)
            value += fmt::format(R"(\\x{:02x})", static_cast<unsigned char>(first));
        else if (first == '\n')
            value += "\\n";
        else if (first == '\\' || first == '"')
            value += {'\\', first};
        else
            value += text.substr(0, length);
        text.remove_prefix(std::max<std::size_t>(length, 1));
    }
    return value;
}

Exposition::Exposition(const Labels& common) {
    append_labels(common_, common);
}

void Exposition::family(MetricName metric) {
    unlisted_family(metric->name, metric->type, metric->help);
}

void Exposition::unlisted_family(std::string_view name, std::string_view type, std::string_view help) {
    name_ = name;
    fmt::format_to(std::back_inserter(text_), "# HELP {0} {2}\n# TYPE {0} {1}\n", name, type, help);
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
