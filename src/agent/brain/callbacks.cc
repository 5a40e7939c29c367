#include "agent/brain/callbacks.h"

namespace pgherd::agent {

namespace {

bool led(const std::optional<Role>& role) {
    return role == Role::primary || role == Role::standby_leader;
}

}  // namespace

std::optional<Callback> Callbacks::of_a_server(const ServerLook& now) const {
    if (!role_ || role_ == Role::uninitialized) return Callback{"on_start", now.role};
    if (role_ != now.role) return Callback{"on_role_change", now.role};
    if (!now.started || started_ == now.started) return std::nullopt;
    return Callback{now.was_restarted ? "on_restart" : "on_start", now.role};
}

std::optional<Callback> Callbacks::without_a_server(const ServerLook& now) const {
    if (up_ && now.was_stopped)
        return Callback{"on_stop", led(role_) && hands_over_ ? Role::demoted : *role_};
    // It crashed, and another member shall lead. The address must not stay here until PostgreSQL is back.
    if (led(role_) && !now.leads) return Callback{"on_role_change", Role::demoted};
    return std::nullopt;
}

std::optional<Callback> Callbacks::due(const ServerLook& now) {
    if (now.hands_over || now.serves) hands_over_ = now.hands_over;

    if (!now.serves && !(now.down && role_)) return std::nullopt;
    const auto call = now.serves ? of_a_server(now) : without_a_server(now);
    if (now.serves) {
        role_ = now.role;
        if (now.started) started_ = now.started;
        up_ = true;
    } else if (call) {
        role_ = led(role_) ? Role::demoted : role_;
        up_ = false;
    } else if (now.role == Role::uninitialized) {
        role_ = Role::uninitialized;  // the next server here has other data
    }
    return call;
}

}  // namespace pgherd::agent
