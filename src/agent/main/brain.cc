// The brain: the agent with real ports around it. Started by the guard, and started again when it dies.
//
// Before it begins it makes sure that it can work at all: the store answers and no other member of its name
// is alive. When it finds PostgreSQL running (its predecessor crashed) it begins at once, whatever the store
// does.
#include <csignal>
#include <memory>
#include <optional>
#include <vector>

#include <fmt/format.h>
#include <malloc.h>

#include "agent/brain/agent.h"
#include "agent/brain/rest_auth.h"
#include "agent/main/agent_main.h"
#include "agent/main/checker.h"
#include "agent/main/found_upstream.h"
#include "agent/main/local_site_host.h"
#include "agent/main/notes_file.h"
#include "agent/main/recent_log.h"
#include "agent/main/routes.h"
#include "agent/main/status_line.h"
#include "agent/main/storyteller.h"
#include "agent/main/watchdog_check.h"
#include "agent/ui/page.h"
#include "cluster/client/peer_client.h"
#include "cluster/patroni/agent_config.h"
#include "cluster/patroni/peer.h"
#include "cluster/patroni/records.h"
#include "cluster/patroni/site_files.h"
#include "cluster/spec/cluster_document.h"
#include "cluster/store_etcd/caretaker.h"
#include "cluster/store_etcd/store_etcd.h"
#include "cluster/store_kube/store_kube.h"
#include "cluster/store_sqlite/store_sqlite.h"
#include "lib/base/assert.h"
#include "lib/base/files.h"
#include "lib/base/service_manager.h"
#include "lib/base/text.h"
#include "lib/eventloop/log.h"
#include "lib/eventloop/loop.h"
#include "lib/eventloop/signals.h"
#include "lib/eventloop/watched_files.h"
#include "lib/eventloop/worker.h"
#include "lib/http/event_stream.h"
#include "lib/http/server.h"
#include "lib/version/version.h"
#include "postgres/config/kept_dynamic_config.h"
#include "postgres/guard/client.h"
#include "postgres/instance/local_postgres.h"

namespace pgherd::app {
namespace {

using namespace std::chrono_literals;

constexpr Duration kStorePatience = 10s;  // at the start of a member that does not run yet
constexpr Duration kStoreAgain = 500ms;   // between two attempts to read it then
constexpr Duration kWatchdogAgain = 10s;  // between two inspections of a configured watchdog

// A reader of a stream keeps its connection, and so does a caller that waits for GET /why or /checks.
// All others come and go, and must find room beside them.
constexpr std::size_t kReadersOfAStream = EventStreamOptions{}.max_readers + EventStreamOptions{}.reserved;
constexpr std::size_t kTlsConnections = 3 * kReadersOfAStream + 2 * MemberRound::kMostWaiting + 128;

// What this configuration refers to, and may change while we run.
std::vector<std::string> files_of(const AgentConfig& config) {
    const PostgresConfig& postgres = config.postgres;
    const TlsFiles& tls = config.restapi.tls;
    return {postgres.superuser.password_file,
            postgres.replication.password_file,
            postgres.rewind.password_file,
            site_secrets_path(postgres),
            config.restapi.password_file,
            config.ctl.password_file,
            tls.ca_file,
            tls.cert_file,
            tls.key_file};
}

Result<std::unique_ptr<Store>> open_store(EventLoop& loop, const AgentConfig& config) {
    switch (config.store.kind) {
        case StoreKind::sqlite: return open_sqlite_store(loop, config.store.path);
        case StoreKind::etcd: return open_etcd_store(loop, config.store, config.key_prefix());
        case StoreKind::kubernetes:
            return open_kube_store(loop, config.store.kubernetes, config.scope, config.name);
    }
    return fail(ErrorCode::invalid, "no store is configured");
}

// The configuration with which the store is filled if it has none.
void take_kept_dynamic_config(AgentConfig& config) {
    if (auto kept = postgres::kept_dynamic_config(config.postgres.data_dir))
        config.bootstrap.dcs = std::move(*kept);
}

const HttpHandler kRefuseHashes = [](const HttpRequest&, std::move_only_function<void(HttpResponse)> reply) {
    reply({403, "password hashes require admin access", "text/plain", {}});
};

const OwnRoute* own_route(const HttpRequest& request) {
    for (const OwnRoute& own : kOwnRoutes)
        if (own.route.method == request.method && own.route.path == request.path) return &own;
    return nullptr;
}

class Brain {
  public:
    Brain(AgentConfig config, std::string path, LogLevel level)
        : config_(std::move(config)),
          path_(std::move(path)),
          log_(config_.name.text(), level, config_.log.json ? LogFormat::json : LogFormat::plain),
          peers_(loop_, config_.ctl),
          read_(file_stamp(files_of(config_))) {}

    int run();

  private:
    Status prepare();
    void keep_recollection(const std::string& text);
    bool postgres_runs();
    Result<SnapshotPtr> read_store();
    Status check_store();
    Status check_api_v2();
    Status check_name(const Snapshot& snapshot);
    bool our_name_answers(const std::string& url);
    void on_signal(int number);
    void reload();
    void end(int code);
    void show_status();
    void check_watchdog_at(Instant when);
    ServerExchangeHandler rest_api();

    AgentConfig config_;
    std::string path_;
    EventLoop loop_;
    RecentLog log_;
    HttpPeers peers_;
    const std::string read_;  // the stamp of the files that belong to the first configuration
    std::unique_ptr<Store> store_;
    std::optional<etcd::Caretaker> etcd_;
    std::optional<guard::WatchdogStatus> watchdog_;  // as the guard has last reported it
    Timer watchdog_timer_;
    std::shared_ptr<postgres::LocalPostgres> postgres_;
    agent::Events events_{fmt::format("{:x}", loop_.random().next())};
    EventStream event_stream_{[this](std::string& last_id) { return events_.next(last_id); }};
    EventStream public_event_stream_{
        [this](std::string& last_id) { return without_hashes(events_.next(last_id)); }};
    NotesFile notes_file_{loop_, config_.postgres.data_dir + ".notes"};
    agent::Journal journal_{notes_file_.read()};
    const std::string voters_file_ = config_.postgres.data_dir + ".voters";
    Timer keep_recollection_again_;
    Worker voters_writer_{loop_, "voters"};
    agent::KeptRecollection recollection_{read_file(voters_file_).value_or(""),
                                          [this](const std::string& text) { keep_recollection(text); }};
    Storyteller storyteller_{loop_, config_.ctl, journal_};
    Checker checker_{loop_, config_.ctl};
    // GET /heartbeat: a comment now and then, and never an event.
    EventStream heartbeat_{[](std::string&) { return std::string(); }, {.heartbeat = 250ms}};
    LocalSiteHost site_host_{config_};
    std::unique_ptr<agent::Agent> agent_;
    HttpHandler ask_agent_;
    std::unique_ptr<HttpServer> server_;
    std::unique_ptr<Signals> signals_;
    WatchedFiles files_{loop_, [this] { reload(); }};
    int exit_code_ = 0;
    Timer status_timer_;
    bool status_due_ = false;
};

int Brain::run() {
    if (auto prepared = prepare(); !prepared) {
        fmt::print(stderr, "pgherd agent: {}\n", prepared.error().message);
        return 1;
    }
    agent_->start();
    postgres_->ready();
    check_watchdog_at(loop_.clock().now());
    files_.watch(files_of(config_));
    if (file_stamp(files_of(config_)) != read_) reload();
    loop_.run();
    // The server ends before the agent, because its handlers call the agent.
    server_.reset();
    agent_.reset();
    return exit_code_;
}

Status Brain::prepare() {
    PGHERD_TRY(store_, open_store(loop_, config_));
    if (config_.store.kind == StoreKind::etcd) etcd_.emplace(loop_, config_.store, log_);
    const Upstream upstream = found_upstream(config_.postgres);
    PGHERD_TRY(auto guard, guard::Client::from_environment());
    guard.on_status([this](const guard::GuardStatus& status) {
        if (std::exchange(watchdog_, status.watchdog) != status.watchdog)
            check_watchdog_at(loop_.clock().now());
    });
    PGHERD_TRY(postgres_, postgres::LocalPostgres::create(loop_, config_, std::move(guard), log_));
    if (!postgres_runs())
        PGHERD_CHECK(check_store());
    else if (recollection_.value().empty())
        PGHERD_CHECK(check_api_v2());
    agent_ = std::make_unique<agent::Agent>(
        config_,
        agent::Ports{loop_.clock(), loop_.random(), *store_, *postgres_, peers_, log_, recollection_,
                     &events_, &journal_, &site_host_},
        [this](std::string why) {
            log_.error("agent-gives-up", why);
            fmt::print(stderr, "pgherd agent: {}\n", why);
            end(1);
        });
    agent_->set_build({std::string(program_version()), std::string(program_commit())});
    agent_->found_upstream(upstream);
    if (etcd_)
        etcd_->start([this] { return agent_->state().leads(); },
                     [this](std::string warning) { agent_->warn_of_store(std::move(warning)); });
    log_remarks(path_, log_);
    agent_->on_reload([this] { reload(); });
    HttpServerOptions options{.listen = config_.restapi.listen,
                              .tls = config_.restapi.tls,
                              .plain_too = config_.restapi.accept_http,
                              .verify_client = config_.restapi.verify_client,
                              .max_tls_connections = kTlsConnections};
    PGHERD_TRY(server_, HttpServer::listen(loop_, std::move(options), rest_api()));
    signals_ = std::make_unique<Signals>(loop_, std::vector{SIGTERM, SIGINT, SIGHUP},
                                         [this](int number) { on_signal(number); });
    return {};
}

// A failover changes the voters, and must not wait for a disk.
void Brain::keep_recollection(const std::string& text) {
    const auto tell = [this](const Status& kept) {
        if (kept) return;
        log_.warning("voters-not-kept",
                     "cannot record the leader and the synchronous standbys: " + kept.error().message);
        keep_recollection_again_ = loop_.clock().call_at(loop_.clock().now() + 1min,
                                                         [this] { keep_recollection(recollection_.text()); });
    };
    if (!voters_writer_.run([path = voters_file_, text] { return write_file_atomically(path, text); }, tell))
        tell(fail("the disk is not responding"));
}

// The agent gives one answer to every request; only GET /events and GET /heartbeat are streams.
ServerExchangeHandler Brain::rest_api() {
    journal_.keep = [this](const std::string& line) { notes_file_.append(line); };
    events_.on_news = [this] {
        event_stream_.notify();
        public_event_stream_.notify();
        show_status();
    };
    ask_agent_ = [this](HttpRequest request, std::move_only_function<void(HttpResponse)> reply) {
        const bool reads = request.method == "GET";
        if (auto file = page::file(request.path, agent_->state().config); reads && file)
            return reply(std::move(*file));
        const OwnRoute* own = own_route(request);
        if (!own) return agent_->handle(std::move(request), std::move(reply));
        if (own->route.caller)
            if (auto refusal = agent::refuse_access(agent_->state(), request, *own->route.caller))
                return reply(std::move(*refusal));
        if (own->answer == OwnAnswer::why)
            return storyteller_.answer(agent_->state(), std::move(request), std::move(reply));
        if (own->answer == OwnAnswer::checks)
            return checker_.answer(agent_->state(), std::move(request), std::move(reply));
        if (own->answer == OwnAnswer::decisions)
            return reply({200, journal_.since(), "application/x-ndjson", {}});
        PGHERD_ASSERT(own->answer == OwnAnswer::log, request.path);
        reply({200, log_.text(), "text/plain", {}});
    };
    return [this](std::shared_ptr<ServerExchange> exchange) {
        const HttpRequest& request = exchange->request();
        const auto& extra = agent_->state().config.restapi.http_extra_headers;
        const OwnRoute* own = own_route(request);
        if (own && own->answer == OwnAnswer::events) {
            const bool sees_hashes = agent::may_see_hashes(agent_->state(), request);
            const bool is_own = agent::is_own_program(agent_->state(), request);
            // A steward outside the allowlist has the right login, so it would gain nothing by trying again.
            if (!sees_hashes && !is_own && request.parameter("hashes") == "required")
                return serve_values(std::move(exchange), kRefuseHashes, HttpServerOptions().max_body);
            EventStream& stream = sees_hashes ? event_stream_ : public_event_stream_;
            return stream.serve(std::move(exchange), {.headers = {extra.begin(), extra.end()}}, is_own);
        }
        if (own && own->answer == OwnAnswer::heartbeat)
            return heartbeat_.serve(std::move(exchange), {}, agent::is_own_program(agent_->state(), request));
        return serve_values(std::move(exchange), ask_agent_, HttpServerOptions().max_body);
    };
}

// News comes in the middle of a step, and in bursts.
void Brain::show_status() {
    if (std::exchange(status_due_, true)) return;
    status_timer_ = loop_.clock().call_at(loop_.clock().now() + 100ms, [this] {
        status_due_ = false;
        report_status(status_line(agent_->state()));
    });
}

void Brain::check_watchdog_at(Instant when) {
    watchdog_timer_ = loop_.clock().call_at(when, [this] {
        if (!agent_ || !watchdog_) return;
        const WatchdogFinding found = check_watchdog(config_.watchdog, *watchdog_, agent_->time_as_primary());
        agent_->warn_of_watchdog(found.text, found.cannot_lead);
        if (config_.watchdog.mode != WatchdogConfig::Mode::off || watchdog_->required)
            check_watchdog_at(loop_.clock().now() + kWatchdogAgain);
    });
}

bool Brain::postgres_runs() {
    std::optional<bool> running;
    postgres_->observe(loop_.clock().now() + 2s, [&](Result<PostgresState> state) {
        running = state && state->postmaster != Postmaster::stopped;
    });
    loop_.run_until([&] { return running.has_value(); }, 3s);
    return running.value_or(false);
}

Result<SnapshotPtr> Brain::read_store() {
    std::optional<Result<SnapshotPtr>> answer;
    store_->load(loop_.clock().now() + kStorePatience,
                 [&](Result<SnapshotPtr> result) { answer = std::move(result); });
    loop_.run_until([&] { return answer.has_value(); }, kStorePatience + 1s);
    if (!answer) return fail(ErrorCode::timeout, store_->describe() + " is not responding");
    return std::move(*answer);
}

// After a power failure the store may come up later than its members.
Status Brain::check_store() {
    std::string told;
    while (true) {
        auto snapshot = read_store();
        if (snapshot && !(*snapshot)->records.contains("leader")) PGHERD_CHECK(check_api_v2());
        if (snapshot && !(*snapshot)->records.contains("config")) {
            PGHERD_CHECK(begin_as_replica_site(config_));
            postgres_->reconfigure(config_);
        }
        if (snapshot) return check_name(**snapshot);
        const Error error =
            with_context(std::move(snapshot).error(),
                         fmt::format("cannot read the state of cluster \"{}\"", config_.scope));
        if (error.code != ErrorCode::unavailable && error.code != ErrorCode::timeout)
            return std::unexpected(error);
        if (std::exchange(told, error.message) != error.message)
            log_.warning("waits-for-the-store", error.message + ". Waiting for the store.");
        report_status(fmt::format("{}: waiting for the store: {}", config_.name.text(), error.message));
        loop_.run_until([] { return false; }, kStoreAgain);
    }
}

// The two APIs of etcd share no keys, so each side would elect a primary of its own.
Status Brain::check_api_v2() {
    if (!etcd_) return {};
    auto names = std::make_shared<std::optional<std::vector<std::string>>>();
    etcd_->members_in_v2(config_.key_prefix(), loop_.clock().now() + 2s,
                         [names](std::vector<std::string> found) { *names = std::move(found); });
    loop_.run_until([&] { return names->has_value(); }, 3s);
    std::vector<std::string> others = names->value_or(std::vector<std::string>());
    std::erase(others, config_.name.text());
    if (others.empty()) return {};
    return fail(
        ErrorCode::conflict,
        fmt::format("Patroni runs cluster \"{}\" on etcd API v2 (members: {}), but pgherd supports only v3. "
                    "Start Patroni here again, and move all members to the etcd3 section first",
                    config_.scope, join(others, ", ")));
}

// Two agents of one name would take the lock from each other.
Status Brain::check_name(const Snapshot& snapshot) {
    auto record = snapshot.records.find("members/" + config_.name.text());
    if (record == snapshot.records.end()) return {};
    auto member = parse_member(config_.name, record->second.value);
    if (!member || member->api_url.empty()) return {};
    if (!our_name_answers(member->api_url)) return {};
    return fail(
        ErrorCode::conflict,
        fmt::format("a member named \"{}\" is already running at {}; choose another name for this one",
                    config_.name.text(), member->api_url));
}

// The published address may belong to another member by now, so the answer has to carry our name.
bool Brain::our_name_answers(const std::string& url) {
    std::optional<bool> ours;
    peers_.ask(url, loop_.clock().now() + 2s, [&](const Result<PeerStatus>& status) {
        ours = status && PeerIdentity{config_.name, config_.scope, {}}.may_be(status->from);
    });
    loop_.run_until([&] { return ours.has_value(); }, 3s);
    return ours.value_or(false);
}

void Brain::on_signal(int number) {
    if (number == SIGHUP) return reload();
    agent_->shutdown([this] { end(0); });
}

void Brain::reload() {
    auto config = load_agent_config(path_, current_environment());
    if (!config) {
        log_.error("reload-refused", "keeping the previous configuration: " + config.error().message);
        return;
    }
    if (files_.watch(files_of(*config))) return reload();
    if (auto tls = server_->reload_tls(config->restapi.tls, config->restapi.verify_client,
                                       config->restapi.accept_http);
        !tls)
        log_.error("reload-refused", "keeping the previous certificates: " + tls.error().message);
    log_.info("reload", "reloaded " + config->source);
    log_remarks(path_, log_);
    take_kept_dynamic_config(*config);
    config_ = *config;
    peers_.use_credentials(config->ctl);
    storyteller_.use_credentials(config->ctl);
    checker_.use_credentials(config->ctl);
    postgres_->reconfigure(*config);
    agent_->reload(std::move(*config));
    check_watchdog_at(loop_.clock().now());
}

void Brain::end(int code) {
    exit_code_ = code;
    loop_.stop();
}

}  // namespace

int brain_main(const std::vector<std::string>& args) {
    // With a fixed threshold, glibc returns large buffers to the system when they are freed.
    ::mallopt(M_MMAP_THRESHOLD, 256 * 1024);
    std::string path = args.empty() ? "" : args.back();
    auto config = load_agent_config(path, current_environment());
    if (!config) {
        fmt::print(stderr, "pgherd agent: {}\n", config.error().message);
        return 1;
    }
    take_kept_dynamic_config(*config);
    auto level = parse_log_level(config->log.level);
    return Brain(std::move(*config), path, level.value_or(LogLevel::info)).run();
}

}  // namespace pgherd::app
