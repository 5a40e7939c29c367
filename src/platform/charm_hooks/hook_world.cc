#include "platform/charm_hooks/hook_world.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <tuple>

#include <arpa/inet.h>
#include <fmt/format.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sys/sysinfo.h>

#include "lib/base/files.h"
#include "lib/base/random_password.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "lib/json/section.h"
#include "lib/x509/certificate.h"
#include "platform/charm/address.h"
#include "platform/charm/delivery.h"
#include "platform/charm/gateway.h"
#include "platform/charm/options.h"
#include "platform/charm/tls.h"
#include "platform/charm_hooks/actions.h"
#include "platform/charm_hooks/chains.h"
#include "platform/charm_hooks/kubernetes.h"
#include "platform/charm_hooks/own_authority.h"
#include "platform/charm_hooks/relations.h"

namespace pgherd::juju {
namespace {

constexpr const char* kVolume = "/var/lib/postgresql";
// Hooks in which it is worth a call of the Kubernetes API to see whether somebody has removed a Service.
constexpr std::array<std::string_view, 4> kCloseLooks{"leader-elected", "upgrade-charm", "start",
                                                      "update-status"};

std::string own_address() {
    ifaddrs* all = nullptr;
    if (::getifaddrs(&all) != 0) return {};
    std::vector<std::string> found;
    for (const ifaddrs* one = all; one; one = one->ifa_next) {
        if (!one->ifa_addr || (one->ifa_flags & IFF_LOOPBACK)) continue;
        char text[INET6_ADDRSTRLEN] = {};
        if (one->ifa_addr->sa_family == AF_INET) {
            sockaddr_in address;
            std::memcpy(&address, one->ifa_addr, sizeof address);
            if (::inet_ntop(AF_INET, &address.sin_addr, text, sizeof text)) found.emplace_back(text);
        } else if (one->ifa_addr->sa_family == AF_INET6) {
            sockaddr_in6 address;
            std::memcpy(&address, one->ifa_addr, sizeof address);
            if (::inet_ntop(AF_INET6, &address.sin6_addr, text, sizeof text)) found.emplace_back(text);
        }
    }
    ::freeifaddrs(all);
    return charm::choose_address(found);
}

bool is_due(const charm::Issued& issued, WallTime now) {
    const auto read = read_certificates(issued.certificate, "the CA's response");
    if (!read) return false;
    const care::Validity& valid = read->front().valid;
    return care::renewal(valid, valid.until - valid.from, now) <= now;
}

bool is_leaving(const Json& goal) {
    return goal.is_object() && text_in(goal.get_object(), "status") == "dying";
}

// A member that runs shows that the image has its version, so the container is seldom asked.
int lacking_postgres(Container& container, const charm::Facts& facts) {
    if (!facts.cluster) {
        const std::string text = container.read(fmt::format("{}/PG_VERSION", kDataDirectory)).value_or("");
        const auto of_data = static_cast<int>(parse_int(trim(text)).value_or(0));
        if (of_data && container.lacks_postgres(of_data)) return of_data;
    }
    // An option that is older than the cluster has a status of its own.
    const int asked = charm::Options(facts.config).postgres();
    return asked > (facts.cluster ? facts.cluster->major() : 0) && container.lacks_postgres(asked) ? asked
                                                                                                   : 0;
}

}  // namespace

HookWorld::HookWorld(const Environment& environment, EventLoop& loop, HookTools& tools)
    : environment_(environment),
      loop_(loop),
      tools_(tools),
      container_(loop, environment.contains("PGHERD_CONTAINER_SOCKET")
                           ? environment.find("PGHERD_CONTAINER_SOCKET")->second
                           : kContainerSocket),
      agent_(loop, [this] { return container_.read(charm::kAuthorities).value_or(""); }) {}

std::string HookWorld::variable(std::string_view name) const {
    const auto found = environment_.find(name);
    return found == environment_.end() ? std::string() : found->second;
}

Result<charm::Facts> HookWorld::gather() {
    charm::Facts facts;
    // A test may name the time, and so let years pass.
    facts.now = parse_iso(variable("PGHERD_NOW")).value_or(wall_now());
    facts.unit = variable("JUJU_UNIT_NAME");
    facts.model = variable("JUJU_MODEL_NAME");
    facts.model_uuid = variable("JUJU_MODEL_UUID");
    facts.address = own_address();
    PGHERD_TRY(facts.seed, random_password());
    facts.look_closely = std::ranges::contains(kCloseLooks, variable("JUJU_HOOK_NAME"));
    facts.secret_changed = variable("JUJU_HOOK_NAME") == "secret-changed";
    std::error_code unknown;  // what cannot be seen may be there
    facts.has_data = std::filesystem::exists(kDataDirectory, unknown) || unknown;
    if (const auto space = std::filesystem::space(kVolume, unknown); !unknown)
        facts.volume = static_cast<std::int64_t>(space.capacity);
    struct sysinfo machine{};
    if (::sysinfo(&machine) == 0) facts.memory = std::int64_t(machine.totalram) * machine.mem_unit;

    PGHERD_TRY(const Json leader, tools_.ask({"is-leader"}));
    facts.leader = leader == Json(true);
    PGHERD_TRY(const Json config, tools_.ask({"config-get"}));
    if (config.is_object()) facts.config = config.get_object();
    const bool breaking = variable("JUJU_HOOK_NAME").ends_with("-relation-broken");
    PGHERD_TRY(const std::vector<std::string> unreadable,
               read_relations(tools_, breaking ? variable("JUJU_RELATION_ID") : "", facts));
    for (const std::string& text : unreadable) note(text);
    if (const std::string hook = variable("JUJU_HOOK_NAME");
        facts.leader && (hook == "database-relation-broken" || hook == "replication-offer-relation-broken" ||
                         hook == "upgrade-charm"))
        PGHERD_CHECK(list_secrets(facts));
    facts.rootless = find_rootless(facts);

    for (const charm::Viewer viewer : charm::kViewers)
        if (const auto issued = charm::issued_certificate(facts, viewer);
            issued && is_due(*issued, facts.now))
            facts.due.insert(viewer);

    const std::string files = variable("JUJU_CHARM_DIR");
    if (facts.leader && std::ranges::any_of(facts.relations, [](const charm::Relation& relation) {
            return relation.endpoint == "metrics-endpoint" || relation.endpoint == "grafana-dashboard" ||
                   relation.endpoint == "logging";
        })) {
        facts.alert_rules = read_file(files + "/monitoring/alert_rules.json").value_or("");
        facts.log_rules = read_file(files + "/monitoring/log_rules.json").value_or("");
        facts.dashboards = read_file(files + "/monitoring/dashboards.json").value_or("");
    }
    facts.mark = container_.mark();
    if (facts.mark && !facts.mark->empty()) std::tie(facts.watched, facts.watch_fails) = container_.watched();
    // If the memory limit cannot be read, this hook does not look at the cluster and so cannot configure it.
    // It would otherwise give PostgreSQL a quarter of the whole machine's memory.
    if (const auto limit = facts.mark ? container_.memory_limit() : std::nullopt) {
        facts.memory_limit = *limit;
        facts.cluster = agent_.cluster(facts.member(), facts.leader);
    }
    if (facts.mark) facts.lacking_postgres = lacking_postgres(container_, facts);
    PGHERD_CHECK(count_units(facts));
    return facts;
}

// Juju 3.6 fails to tell the goal for good once a relation between models has been removed by force.
Status HookWorld::count_units(charm::Facts& facts) {
    const auto goal = tools_.ask({"goal-state"});
    if (!goal || !goal->is_object()) {
        if (!goal) note(goal.error().message);
        return estimate_units(facts);
    }
    facts.units = 0;
    for (const auto& [name, unit] : object_or_empty(goal->get_object(), "units"))
        if (!is_leaving(unit))
            ++facts.units;
        else if (name == facts.unit)
            facts.leaving = true;
    return {};
}

// From the peers and the members. Too few would weaken synchronous replication, and none would begin a new
// cluster, so the larger count is taken.
Status HookWorld::estimate_units(charm::Facts& facts) {
    // Only the first hooks of a unit that is removed can tell so.
    facts.leaving = variable("JUJU_DEPARTING_UNIT") == facts.unit ||
                    variable("JUJU_HOOK_NAME").ends_with("-storage-detaching");
    if (facts.leaving) {
        PGHERD_CHECK(tools_.run({"state-set", "leaving=yes"}));
    } else {
        PGHERD_TRY(const Json state, tools_.ask({"state-get"}));
        facts.leaving = to_bag(state).contains("leaving");
    }
    std::size_t known = facts.cluster ? facts.cluster->members.size() : 0;
    if (facts.peers) {
        PGHERD_TRY(const Json peers, tools_.ask({"relation-list", "-r", facts.peers->key()}));
        if (peers.is_array()) known = std::max(known, peers.get_array().size() + 1);
    }
    facts.units = std::max(static_cast<int>(known) - (facts.leaving ? 1 : 0), 1);
    return {};
}

Status HookWorld::answer(const charm::Question& question, charm::Facts& facts) {
    using About = charm::Question::About;
    if (question.about == About::secret) return ask_secret(question.label, facts);
    if (question.about == About::secret_content) {
        PGHERD_TRY(const Json content, tools_.ask({"secret-get", "--refresh", "--label", question.label}));
        facts.contents[question.label] = to_bag(content);
        return {};
    }
    if (question.about == About::foreign_secret) {
        // Somebody else has written the address, and the tool must not take it for an option.
        const Result<Json> content = question.label.starts_with("secret:")
                                         ? tools_.ask({"secret-get", "--refresh", question.label})
                                         : invalid("a secret URI must begin with \"secret:\"");
        if (!content) note(content.error().message);
        facts.contents[question.label] = content ? to_bag(*content) : charm::Bag{};
        return {};
    }
    if (question.about == About::new_key) {
        PGHERD_TRY(const std::string key, make_key());
        PGHERD_TRY(const std::string request, make_request(charm::names_of_unit(facts), key));
        facts.contents[question.label] = {{"key", key}, {"csr", request}};
        return {};
    }
    if (question.about == About::authority) {
        const auto secret = facts.contents.find(question.label);
        PGHERD_TRY(
            facts.authority,
            tend_own_authority(secret == facts.contents.end() ? charm::Bag{} : secret->second,
                               fmt::format("{}-{}", facts.application(), facts.model_uuid), facts.now));
        return {};
    }
    if (question.about == About::certificate) {
        // The first name is the subject. pgBackRest's server admits the subjects that it knew at its start,
        // so all units have the same one.
        std::vector<std::string> names = charm::names_of_unit(facts);
        names.insert(names.begin(), facts.application() + "-endpoints");
        PGHERD_TRY(facts.certificate, own_certificate(facts.contents[question.label], names, facts.now));
        return {};
    }
    const bool services = question.about == About::services;
    const Status done = services ? make_services(loop_, environment_, facts.application(), facts.units == 1,
                                                 charm::wants_gateway(facts.config))
                                 : empty_store(loop_, environment_, facts.application());
    if (!done && done.error().code != ErrorCode::denied) return done;
    if (!done) note(done.error().message);
    facts.refused = facts.refused || !done;
    (services ? facts.services : facts.empty_store) = done.has_value();
    return {};
}

Status HookWorld::list_secrets(charm::Facts& facts) {
    PGHERD_TRY(const Json ids, tools_.ask({"secret-ids"}));
    if (!ids.is_array()) return {};
    for (const Json& entry : ids.get_array()) {
        const std::string id = scalar_text(entry).value_or("");
        const auto info = tools_.ask({"secret-info-get", id});
        if (!info || !info->is_object()) continue;
        for (const auto& [name, about] : info->get_object())
            if (about.is_object()) facts.own_secrets[text_in(about.get_object(), "label")] = id;
    }
    return {};
}

// Only the owner's leader can ask who may read it.
Status HookWorld::ask_secret(const std::string& label, charm::Facts& facts) {
    const auto info = tools_.ask({"secret-info-get", "--label", label});
    if (!info && info.error().code != ErrorCode::not_found) return std::unexpected(info.error());
    auto& seen = facts.secrets[label];
    if (!info || !info->is_object() || info->get_object().empty()) return {};
    const auto& [id, about] = *info->get_object().begin();
    seen.emplace(std::string(id));
    if (!about.is_object()) return {};
    for (const Json& access : list_in(about.get_object(), "access")) {
        constexpr std::string_view kApplication = "application-";
        const std::string target = access.is_object() ? text_in(access.get_object(), "target") : "";
        if (target.starts_with(kApplication)) seen->granted.insert(target.substr(kApplication.size()));
    }
    return {};
}

Status HookWorld::deliver(const charm::Delivery& delivery) {
    PGHERD_CHECK(container_.deliver(delivery));
    if (!delivery.to_running) return {};
    PGHERD_TRY(const std::string password, agents_password());
    // The files are there, and an agent that is away reads them when it starts.
    const auto told = api::accepted(agent_.call(kAgent, {"POST", "reload"}, password));
    if (!told) note(told.error().message);
    return {};
}

Status HookWorld::configure(const JsonObject& patch) {
    return command({"PATCH", "config", to_text(patch)});
}

Status HookWorld::command(const api::Request& request) {
    PGHERD_TRY(const std::string password, agents_password());
    PGHERD_CHECK(api::accepted(agent_.call(kAgent, request, password)));
    return {};
}

Status HookWorld::renew_link() {
    Call call{.world = *this, .tools = tools_, .parameters = {}};
    PGHERD_TRY(const charm::Facts facts, gather());
    return offer_link(call, facts);
}

Status HookWorld::add_secret(const charm::NewSecret& secret) {
    return tools_.run_with_secret(
        {"secret-add", "--label", secret.label, "--owner", secret.of_unit ? "unit" : "application"},
        secret.content);
}

Status HookWorld::change_secret(const charm::ChangedSecret& secret) {
    return tools_.run_with_secret({"secret-set", secret.id}, secret.content);
}

Status HookWorld::remove_secret(const std::string& id) {
    PGHERD_CHECK(tools_.run({"secret-remove", id}));
    return {};
}

Status HookWorld::grant(const charm::Grant& grant) {
    PGHERD_CHECK(tools_.run({"secret-grant", grant.secret, "-r", grant.relation}));
    return {};
}

Status HookWorld::write(const charm::BagChange& change) {
    std::vector<std::string> command{"relation-set", "-r", change.relation};
    if (change.application) command.emplace_back("--app");
    command.insert(command.end(), {"--file", "-"});
    JsonObject values;
    for (const auto& [key, value] : change.values) values[key] = value;
    PGHERD_CHECK(tools_.run(std::move(command), to_text(values)));
    return {};
}

Status HookWorld::set_status(const charm::UnitStatus& status, const std::string& version) {
    PGHERD_CHECK(tools_.run({"status-set", status.word, "--", status.text}));
    if (version.empty()) return {};
    PGHERD_CHECK(tools_.run({"application-version-set", "--", version}));
    return {};
}

Result<std::string> HookWorld::agents_password() {
    PGHERD_TRY(const std::string text, container_.read("/run/pgherd/charm/secrets/restapi-password"));
    return std::string(trim(text));
}

void HookWorld::wait(Duration time) {
    loop_.run_until([] { return false; }, time);
}

void HookWorld::look_again() {
    if (const auto told = container_.notify(); !told) note(told.error().message);
}

void HookWorld::note(const std::string& text) {
    static_cast<void>(tools_.run({"juju-log", "--log-level", "WARNING", "--", text}));
}

}  // namespace pgherd::juju
