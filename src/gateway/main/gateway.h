// The gateway's main thread. It follows the cluster, publishes a View to the session threads, hands them new
// connections, and reports to the agents. No byte of a session passes through it.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "gateway/main/cluster_watch.h"
#include "gateway/main/directory.h"
#include "gateway/main/report_password.h"
#include "gateway/main/reporter.h"
#include "gateway/session/session_thread.h"
#include "lib/eventloop/watched_files.h"
#include "lib/http/listeners.h"

namespace pgherd::gateway {

class Gateway {
  public:
    // `log` must be safe to use from several threads.
    Gateway(EventLoop& loop, Log& log, Settings settings, std::string path);

    // Until it has shut down. An error if it cannot listen.
    Status run();
    void reload();
    void shut_down();

  private:
    void refuse_reload(const std::string& why);
    void heard(api::Change change);
    void read_configuration();
    Router::Experience experience() const;
    void update_routes();
    void keep_checking_agent();
    void publish();
    void reach_changed();
    asio::awaitable<void> probe_until_reached();
    asio::awaitable<void> probe(Server leader);
    asio::awaitable<void> reopen(std::uint64_t epoch);
    Status listen();
    asio::awaitable<void> accept(StreamAcceptor& acceptor, Port port);
    void linger();

    // --- gateway_reports.cc
    void use_credentials();
    void password_derived(const std::string& member, const Status& outcome);
    void report_failed(const std::string& leader, const Error& error);
    void census_changed();
    void report();
    bool awaits_sessions(const Census& census);
    void answered(const std::string& api_url, Result<api::GatewayAnswer> answer);
    std::string trouble();
    void tick();

    EventLoop& loop_;
    Log& log_;
    Settings settings_;
    std::string path_;
    std::string reload_refusal_;
    Status outcome_;
    WatchedFiles files_{loop_, [this] { reload(); }};
    ClusterWatch watch_{loop_, settings_.config.ctl, [this](api::Change change) { heard(change); }};
    Reporter reporter_{watch_.agents(), std::bind_front(&Gateway::answered, this)};
    Router router_;
    View view_;  // the next one to be published
    ViewPtr published_;
    Directory directory_{loop_, settings_, view_.from, [this] { reach_changed(); }};

    std::atomic<bool> census_is_new_ = false;
    Notifier census_changed_;
    Board board_{[this] { census_changed(); }};

    std::uint64_t epoch_ = 0;        // grows whenever the primary comes or goes
    std::optional<Server> primary_;  // of this epoch
    Instant primary_since_;
    Instant unpromoted_;  // the latest time at which the next primary is known to have served nobody
    bool probing_ = false;
    int awaited_ = 0;                // sessions on the members that are stopping …
    Instant progress_at_;            // … and when their number last changed
    std::string former_primary_;     // that clients have used last
    bool stopped_in_order_ = false;  // it has announced its stop
    std::optional<api::GatewayMove> move_;
    std::vector<api::GatewayPeer> peers_;
    bool introduced_ = false;         // to the peers that were there first
    std::set<std::string> informed_;  // members that have had sessions lately, and so get reports
    bool is_known_ = false;           // the leader has accepted the latest report
    std::string report_trouble_;
    bool was_accepted_ = false;  // some leader has accepted a report
    ReportPassword report_password_{loop_, settings_, primary_,
                                    std::bind_front(&Gateway::password_derived, this)};
    Instant troubled_since_ = Instant::max();
    std::optional<Instant> stopping_since_;

    std::vector<std::unique_ptr<StreamAcceptor>> acceptors_;
    std::vector<std::unique_ptr<SessionThread>> threads_;
    std::size_t next_thread_ = 0;
    Timer reload_timer_, routes_timer_, check_timer_, busy_timer_, tick_timer_, peers_timer_, exit_timer_;
    Tasks tasks_{loop_.context()};
};

}  // namespace pgherd::gateway
