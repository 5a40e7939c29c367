#include "gateway/main/reporter.h"

#include <tuple>

namespace pgherd::gateway {
namespace {

constexpr Duration kReportAnswer = std::chrono::seconds(2);

auto urgent_part(const api::GatewayReport& report) {
    return std::tie(report.ready, report.prepared, report.leaving, report.listens, report.trouble,
                    report.warning, report.move);
}

Result<api::GatewayAnswer> answer_in(Result<api::Reply> reply) {
    constexpr int kUnauthorized = 401;
    if (reply && reply->status == kUnauthorized) return fail(ErrorCode::denied, std::move(reply->body));
    return api::accepted_as<api::GatewayAnswer>(std::move(reply));
}

}  // namespace

void Reporter::update(const Reports& reports) {
    for (auto& [api_url, recipient] : recipients_) recipient.wanted.leaving = true;
    for (const auto& [api_url, report] : reports) recipients_[api_url].wanted = report;
    for (const auto& [api_url, recipient] : recipients_) send_if_due(api_url);
}

void Reporter::repeat() {
    for (auto& [api_url, recipient] : recipients_) recipient.sent.reset();
}

// A report that fails is not repeated before the next sign of life. The agent's own patience covers that.
void Reporter::send_if_due(const std::string& api_url) {
    Recipient& recipient = recipients_.at(api_url);
    if (recipient.in_flight ||
        (recipient.sent && urgent_part(*recipient.sent) == urgent_part(recipient.wanted)))
        return;
    recipient.in_flight = true;
    recipient.sent = recipient.wanted;
    agents_.call("PUT", api_url, "gateway", write_json(recipient.wanted), after(kReportAnswer),
                 [this, api_url, left = recipient.wanted.leaving](Result<HttpClientResponse> response) {
                     Recipient& same = recipients_.at(api_url);
                     same.in_flight = false;
                     if (left && same.wanted.leaving)
                         recipients_.erase(api_url);
                     else
                         send_if_due(api_url);
                     answered_(api_url, answer_in(reply_of(std::move(response))));
                 });
}

}  // namespace pgherd::gateway
