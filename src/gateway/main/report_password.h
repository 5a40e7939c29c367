// The password with which an application's gateway reports to the agents (api::kGatewayReportPurpose). It
// depends on the salt of the user's password, which only a login to the primary reveals.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "gateway/main/settings.h"
#include "lib/eventloop/async.h"
#include "lib/eventloop/loop.h"

namespace pgherd::gateway {

class ReportPassword {
  public:
    // Called when the password has changed, or could not be derived. The error is `denied` if trying again
    // will not help.
    using Listener = std::function<void(const std::string& member, const Status& outcome)>;

    // `settings` and `primary` outlive it.
    ReportPassword(EventLoop& loop, const Settings& settings, const std::optional<Server>& primary,
                   Listener listener)
        : settings_(settings), primary_(primary), listener_(std::move(listener)), tasks_(loop.context()) {}

    // Empty for any other gateway.
    const std::string& text() const { return text_; }
    bool is_missing() const { return settings_.is_for_application() && text_.empty(); }

    void obtain_if_missing();
    void renew() { tasks_.spawn(derive(false)); }
    // It is an error if the password turns out to be the same.
    void renew_after_refusal() { tasks_.spawn(derive(true)); }

  private:
    asio::awaitable<void> derive(bool was_refused);

    const Settings& settings_;
    const std::optional<Server>& primary_;
    Listener listener_;
    std::string text_;
    bool is_deriving_ = false;
    Tasks tasks_;
};

}  // namespace pgherd::gateway
