#include "sim/member.h"

#include <fmt/format.h>

#include "cluster/api/earlier_releases.h"
#include "cluster/patroni/tags.h"
#include "lib/json/fields.h"
#include "sim/gateway.h"
#include "sim/pooler.h"

namespace pgherd::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

// An agent's log goes into the trace.
class TraceLog final : public Log {
  public:
    TraceLog(Trace& trace, int member) : trace_(trace), member_(member) {}
    void write(const LogEvent& event) override {
        trace_.note(member_, event.name, event.text.size(), [&] {
            std::string text = event.text;
            for (const auto& [key, value] : event.fields) text += fmt::format(" [{}={}]", key, value);
            return text;
        });
    }

  private:
    Trace& trace_;
    int member_;
};

bool has_section(const Member::Settings& settings, std::string_view name) {
    const JsonObject* care = object_in(settings.dcs, "pgherd");
    return care && care->contains(name);
}

AgentConfig config_of(int number, const Member::Settings& settings) {
    AgentConfig config;
    config.source = "simulation";
    config.scope = "sim";
    config.name = MemberName(fmt::format("m{}", number + 1));
    config.restapi.listen = config.restapi.connect_address = {host_of(number), 8008};
    config.restapi.password = settings.rest_password;
    config.postgres.listen_hosts = {host_of(number)};
    config.postgres.connect_address = {host_of(number), 5432};
    if (has_section(settings, "pooler")) config.postgres.proxy_address = {host_of(number), 6432};
    config.postgres.data_dir = "data";
    config.postgres.superuser = {"postgres", "", {}};
    config.postgres.replication.password = settings.replication_password;
    config.postgres.remove_data_directory_on_rewind_failure = true;
    config.postgres.remove_data_directory_on_diverged_timelines = true;
    config.bootstrap.dcs = settings.dcs;
    config.has_bootstrap = true;
    if (static_cast<std::size_t>(number) < settings.tags.size())
        config.tags = parse_tags(settings.tags[static_cast<std::size_t>(number)]);
    return config;
}

}  // namespace

// Everything that ends with the brain's process. The agent uses the ports, so they are destroyed after it.
struct Brain {
    GatePtr gate;
    GatedClock clock;
    Dice dice;
    PostgresPort postgres;
    SimPeers peers;
    TraceLog log;
    agent::KeptRecollection recollection;
    agent::Events events{"sim"};
    std::unique_ptr<SimPooler> pooler;    // may be missing
    std::unique_ptr<SimGateway> gateway;  // likewise
    std::unique_ptr<agent::Agent> agent;

    Brain(World& world, Server& server, const Duration& wall_error, int members, const Rest& rest,
          std::string& kept)
        : gate(std::make_shared<Gate>()),
          clock(world.clock, gate, wall_error),
          dice(world.dice.fork()),
          postgres(world, server, gate),
          peers(world.clock, world.network, server.member(), members, gate, rest),
          log(world.trace, server.member()),
          recollection(kept, [&kept](const std::string& text) { kept = text; }) {}
    ~Brain() { gate->close(); }
    Brain(const Brain&) = delete;
    Brain& operator=(const Brain&) = delete;
};

Member::Member(World& world, Store& store, const StoreHealth& health, const Settings& settings, int number,
               Rest rest)
    : world_(world),
      settings_(settings),
      number_(number),
      rest_(std::move(rest)),
      server_(world, number),
      store_(store, world.clock, world.network, health, world.dice.fork(), number) {}
Member::~Member() = default;

bool Member::thinking() const {
    return brain_ && brain_->gate->alive() && !brain_->gate->stopped();
}

Duration Member::thinking_for() const {
    return thinking() ? world_.clock.now() - thinking_since_ : Duration{};
}

bool Member::calls_for_operator() const {
    return thinking() && brain_->agent->state().decision.needs_operator;
}

bool Member::keeps_commits() const {
    return calls_for_operator() &&
           brain_->agent->state().decision.memory.rewind == ha::Memory::Rewind::refused;
}

Recollection Member::recalls() const {
    return agent::KeptRecollection(kept_, {}).value();
}

void Member::keep_only(std::string text) {
    kept_ = std::move(text);
    kept_config_.clear();
}

void Member::start_brain() {
    if (brain_ || !on_ || !server_.guard_alive()) return;
    thinking_since_ = world_.clock.now();
    world_.trace.note(number_, "brain starts");
    brain_ = std::make_unique<Brain>(world_, server_, wall_error_, settings_.members, rest_, kept_);
    if (has_section(settings_, "pooler"))
        brain_->pooler = std::make_unique<SimPooler>(world_.clock, world_.network, Dice(brain_->dice).fork(),
                                                     number_, brain_->gate, rest_, brain_->events);
    if (has_section(settings_, "gateway"))
        brain_->gateway =
            std::make_unique<SimGateway>(world_, Dice(brain_->dice).fork().fork(), number_, settings_.members,
                                         brain_->gate, rest_, brain_->events);
    brain_->events.on_news = [&brain = *brain_] {
        if (brain.pooler) brain.pooler->read_events();
        if (brain.gateway) brain.gateway->read_events();
    };
    store_.serve(brain_->gate);
    agent::Ports ports{brain_->clock,
                       brain_->dice,
                       store_,
                       brain_->postgres,
                       brain_->peers,
                       brain_->log,
                       brain_->recollection,
                       brain_->pooler || brain_->gateway ? &brain_->events : nullptr};
    auto exit = [this, life = life_, gate = brain_->gate](std::string why) {
        if (!gate->alive()) return;
        world_.trace.note(number_, "brain exits", 0, [&] { return why; });
        world_.witness.exited(number_, why);
        world_.clock.post([this, gate, life] {
            if (!gate->alive()) return;
            end_brain();
            if (life == life_) start_brain_soon(seconds(5));
        });
    };
    AgentConfig config = config_of(number_, settings_);
    if (!kept_config_.empty() && server_.disk().directory == DataDirectory::valid)
        config.bootstrap.dcs = kept_config_;
    brain_->agent =
        std::make_unique<agent::Agent>(std::move(config), ports, std::move(exit), settings_.decide);
    if (server_.disk().standby_signal) brain_->agent->found_upstream(server_.disk().upstream);
    if (settings_.name_a_build) brain_->agent->set_build({.version = "1.0.0", .commit = "simulation"});
    brain_->agent->start();
}

void Member::start_brain_soon(Duration delay) {
    world_.clock.after(delay, [this, life = life_] {
        if (life == life_) start_brain();
    });
}

void Member::end_brain() {
    if (!brain_) return;
    brain_->gate->close();
    kept_config_ = brain_->agent->state().seen.config.document;
    brain_->agent.reset();
    brain_.reset();
    server_.brain_died();
}

void Member::kill_brain() {
    if (!brain_) return;
    world_.trace.note(number_, "brain killed");
    end_brain();
    start_brain_soon(world_.dice.between(milliseconds(50), milliseconds(800)));
}

void Member::stop_brain() {
    if (!brain_) return;
    world_.trace.note(number_, "brain stopped");
    brain_->gate->stop();
}

void Member::continue_brain() {
    if (!brain_ || !brain_->gate->stopped()) return;
    world_.trace.note(number_, "brain goes on");
    thinking_since_ = world_.clock.now();
    brain_->gate->go_on();
}

void Member::kill_guard() {
    if (!on_ || !server_.guard_alive()) return;
    world_.trace.note(number_, "guard killed");
    ++life_;
    end_brain();
    server_.guard_died();
    world_.clock.after(world_.dice.between(milliseconds(300), seconds(3)), [this, life = life_] {
        if (life != life_ || !on_) return;
        server_.guard_started();
        start_brain();
    });
}

void Member::change_disk(std::function<void(Server&)> change) {
    if (!on_) return;
    if (!server_.guard_alive() && server_.process() == Server::Process::stopped) return change(server_);
    kill_guard();
    world_.clock.after(milliseconds(100), [this, change = std::move(change)] {
        if (server_.process() == Server::Process::stopped) change(server_);
    });
}

void Member::power_off() {
    if (!on_) return;
    world_.trace.note(number_, "power off");
    on_ = false;
    ++life_;
    end_brain();
    server_.power_off();
}

void Member::shut_down() {
    if (!brain_) return;
    world_.trace.note(number_, "told to end");
    brain_->gate->run([this, gate = brain_->gate] {
        brain_->agent->shutdown([this, gate] {
            world_.clock.post([this, gate] {
                if (gate->alive()) power_off();
            });
        });
    });
}

void Member::power_on() {
    if (on_) return;
    world_.trace.note(number_, "power on");
    on_ = true;
    server_.guard_started();
    start_brain_soon(world_.dice.between(milliseconds(200), seconds(2)));
}

// Earlier releases know no reasons, and search the text of a reply.
static void check_reason(const HttpResponse& response, Witness& witness) {
    for (const auto& [name, reason] : response.headers)
        if (name == api::kReasonHeader &&
            reason != to_string(api::earlier_releases::reason_of(response.status, response.body)))
            witness.violation("earlier-releases-understand",
                              fmt::format("the reason {} has the text: {}", reason, response.body));
}

bool Member::handle(HttpRequest request, std::move_only_function<void(HttpResponse)> reply) {
    if (!on_ || !brain_) return false;
    auto checked = [&witness = world_.witness, inner = std::move(reply)](HttpResponse response) mutable {
        check_reason(response, witness);
        inner(std::move(response));
    };
    brain_->gate->run(
        [this, gate = brain_->gate, request = std::move(request), reply = std::move(checked)]() mutable {
            if (gate->alive()) brain_->agent->handle(std::move(request), std::move(reply));
        });
    return true;
}

}  // namespace pgherd::sim
