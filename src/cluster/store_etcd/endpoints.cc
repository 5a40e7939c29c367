#include "cluster/store_etcd/endpoints.h"

#include <algorithm>
#include <utility>

#include "lib/base/hosts_file.h"

namespace pgherd::etcd {
namespace {

constexpr Duration kSearchWait = std::chrono::milliseconds(200);
constexpr Duration kReturnPause = std::chrono::seconds(1);

}  // namespace

Endpoints::Endpoints(EventLoop& loop, const StoreConfig& config, Probe probe, Then on_moved)
    : clock_(loop.clock()),
      probe_(std::move(probe)),
      on_moved_(std::move(on_moved)),
      all_(config.endpoints),
      hosts_file_(config.hosts_file),
      hosts_watch_(loop, [this] { read_hosts(); }) {
    if (hosts_watch_.watch({hosts_file_})) all_ = read_hosts_file(hosts_file_).value_or(all_);
    if (!all_.empty()) current_ = all_.front();
}

void Endpoints::leave(const Endpoint& failed, Then then) {
    if (failed != current_ || all_.size() == 1) return then();
    if (hosts_file_.empty()) {
        move_to(all_[++turn_ % all_.size()]);
        return then();
    }
    waiting_.push_back(std::move(then));
    if (waiting_.size() == 1) search();
}

// The previous list stays in use while the file is invalid.
void Endpoints::read_hosts() {
    all_ = read_hosts_file(hosts_file_).value_or(all_);
    if (std::ranges::count(all_, current_) == 0) move_to(all_.front());
    return_to_first();
}

void Endpoints::move_to(const Endpoint& endpoint) {
    if (endpoint == current_ || std::ranges::count(all_, endpoint) == 0) return;
    current_ = endpoint;
    return_to_first();
    on_moved_();
}

// During an election no server passes, and the one in use is as good as any.
void Endpoints::search() {
    release_timer_ = clock_.call_at(clock_.now() + kSearchWait, [this] { release_waiting(); });
    for (const Endpoint& endpoint : all_)
        probe_(endpoint, [this, endpoint, found = found_](bool works) {
            if (!works || found != found_) return;
            ++found_;
            move_to(endpoint);
            release_waiting();
        });
}

void Endpoints::release_waiting() {
    for (Then& then : std::exchange(waiting_, {})) then();
}

void Endpoints::return_to_first() {
    if (hosts_file_.empty() || current_ == all_.front()) return;
    return_timer_ = clock_.call_at(clock_.now() + kReturnPause, [this] {
        probe_(all_.front(), [this, first = all_.front()](bool works) {
            if (works) move_to(first);
            return_to_first();
        });
    });
}

}  // namespace pgherd::etcd
