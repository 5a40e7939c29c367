#include "platform/machine/own_etcd.h"

#include <filesystem>

#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "lib/eventloop/answer_of.h"
#include "lib/http/ask.h"
#include "lib/http/url.h"
#include "lib/json/fields.h"
#include "lib/json/yaml.h"
#include "platform/machine/home.h"
#include "platform/machine/registry.h"
#include "platform/roster/layout.h"
#include "platform/roster/render.h"
#include "platform/systemd/render_machine.h"

namespace pgherd::machine {
namespace {

constexpr const char* kEtcdService = "etcd";
constexpr std::string_view kAlarmLabel = "alarm:";  // as in "memberID:1 alarm:NOSPACE"

std::string etcd_path(const Roster& roster, std::string_view name) {
    return fmt::format("{}/{}/{}", kEtcdDir, roster.version.epoch, name);
}

// An unreadable directory is an error: mistaking it for an empty one would discard etcd's data.
Result<EtcdData> etcd_data(const Roster& roster) {
    PGHERD_TRY(const bool present, is_there(etcd_path(roster, "data/member/wal")));
    PGHERD_TRY(const bool configured, is_there(etcd_path(roster, "etcd.yml")));
    return present ? EtcdData::present : configured ? EtcdData::configured : EtcdData::none;
}

Result<EtcdMembers> members_in(const JsonObject& answer) {
    EtcdMembers members;
    for (const auto& member : from_json_as<std::vector<JsonObject>>(list_in(answer, "members"))) {
        const auto urls = from_json_as<std::vector<std::string>>(list_in(member, "peerURLs"));
        PGHERD_TRY(const Url url, parse_url(urls.empty() ? "" : urls.front()));
        members.push_back({text_in(member, "ID"), url.host, flag_in(member, "isLearner")});
    }
    if (members.empty()) return fail("etcd lists no members");
    return members;
}

}  // namespace

OwnEtcd::OwnEtcd(EventLoop& loop, Log& log, Entry self)
    : log_(log),
      self_(std::move(self)),
      cluster_(loop, own_etcd_config(self_)),
      local_(loop, {.tls = tls_files_in(kInternalTlsDir)}),
      services_(loop, kMachineSocket) {}

Async<void> OwnEtcd::supervise(Roster roster) {
    PGHERD_CO_TRY(const EtcdData data, etcd_data(roster));
    const bool founds = roster.founder == self_.id;
    if (data == EtcdData::none) PGHERD_CO_CHECK(co_await discard());
    if (data == EtcdData::none && !founds) co_return Status();
    // A mistake in the administrator's settings must not keep etcd from starting with the previous ones.
    const Status configured = data == EtcdData::present || founds ? configure(roster, {}) : Status();
    const std::string config = etcd_path(roster, "etcd.yml");
    PGHERD_CO_TRY(const std::string state, co_await services_.state(kEtcdService));
    if (running_ != config || state == "inactive") {
        PGHERD_CO_CHECK(co_await services_.run(kEtcdService, etcd_service(self_, config)));
        running_ = config;
    }
    co_return configured;
}

Async<EtcdMembers> OwnEtcd::members() {
    // etcd 3.4 lists the members without asking its leader. The read brings the same server up to date.
    PGHERD_CO_TRY(const JsonObject read,
                  co_await call("/kv/range", etcd::probing_read(), etcd::Repeat::reading));
    PGHERD_CO_TRY(const JsonObject list, co_await call("/cluster/member/list", {}, etcd::Repeat::reading));
    const auto server = [](const JsonObject& answer) {
        return text_in(object_or_empty(answer, "header"), "member_id");
    };
    if (server(read) != server(list)) co_return fail("the connection to etcd was interrupted");
    co_return members_in(list);
}

Async<void> OwnEtcd::take_step(Roster roster, EtcdMembers members, Names unreachable) {
    PGHERD_CO_TRY(const EtcdData data, etcd_data(roster));
    const EtcdStep step = next_etcd_step(roster, self_, members, data, unreachable);
    const JsonObject member{{"ID", step.member}};
    switch (step.kind) {
        case EtcdStep::Kind::none: break;
        case EtcdStep::Kind::discard_data: co_return co_await discard();
        case EtcdStep::Kind::add_self: {
            const JsonObject learner{
                {"peerURLs", boost::json::array{Json(https_url(self_.address, kEtcdPeerPort))}},
                {"isLearner", true}};
            PGHERD_CO_TRY(const JsonObject answer,
                          co_await call("/cluster/member/add", learner, etcd::Repeat::never));
            PGHERD_CO_TRY(const EtcdMembers all, members_in(answer));
            log_.info("etcd-learner", "joined etcd as a learner");
            co_return configure(roster, all);
        }
        case EtcdStep::Kind::promote:
            // The other members may have changed since it was added, and etcd would refuse the old list.
            if (data == EtcdData::configured) co_return configure(roster, members);
            PGHERD_CO_CHECK(co_await call("/cluster/member/promote", member, etcd::Repeat::never));
            log_.info("etcd-voter", "became a voter in etcd");
            break;
        case EtcdStep::Kind::remove:
            PGHERD_CO_CHECK(co_await call("/cluster/member/remove", member, etcd::Repeat::never));
            log_.info("etcd-removal",
                      fmt::format("removed {} from etcd",
                                  std::ranges::find(members, step.member, &EtcdMember::id)->address));
            break;
    }
    co_return Status();
}

Async<void> OwnEtcd::restart() {
    co_return co_await services_.restart(kEtcdService);
}

asio::awaitable<bool> OwnEtcd::votes() {
    co_return (co_await call_own("/kv/range", etcd::probing_read())).has_value();
}

asio::awaitable<std::string> OwnEtcd::alarm() {
    const JsonObject status = (co_await call_own("/maintenance/status", {})).value_or(JsonObject());
    for (const std::string& error : from_json_as<std::vector<std::string>>(list_in(status, "errors")))
        if (const std::size_t at = error.find(kAlarmLabel); at != std::string::npos)
            co_return std::string(trim(error.substr(at + kAlarmLabel.size())));
    co_return "";
}

Async<JsonObject> OwnEtcd::call_own(std::string path, JsonObject body) {
    if (running_.empty()) co_return fail("etcd does not run on this machine");
    PGHERD_CO_TRY(const HttpClientResponse answer,
                  co_await ask(local_, "POST", https_url(self_.address, kEtcdClientPort) + "/v3" + path, {},
                               to_text(body), after(kEtcdPatience)));
    if (answer.status != 200) co_return fail(answer.body);
    co_return parse_json_object(answer.body);
}

Async<JsonObject> OwnEtcd::call(std::string path, JsonObject body, etcd::Repeat repeat) {
    return answer_of<Result<JsonObject>>([=, this](auto done) {
        cluster_.call(path, to_text(body), repeat, after(kEtcdPatience), std::move(done));
    });
}

Status OwnEtcd::configure(const Roster& roster, const EtcdMembers& members) const {
    JsonObject config = etcd_config(roster, self_, members, etcd_path(roster, "data"));
    PGHERD_TRY(const auto text, read_if_there(kEtcdOverrides));
    if (text) {
        PGHERD_TRY(const Json overrides, parse_yaml(*text, kEtcdOverrides));
        if (!overrides.is_object() && !overrides.is_null())
            return invalid(fmt::format("{} must have lines of the form `name: value`", kEtcdOverrides));
        merge_patch(config, from_json_as<JsonObject>(overrides));
    }
    return put_file(etcd_path(roster, "etcd.yml"), to_yaml(config));
}

// kEtcdDir itself stays, because it may be a mount point.
Async<void> OwnEtcd::discard() {
    PGHERD_CO_CHECK(co_await services_.stop(kEtcdService));
    running_.clear();
    std::error_code error;
    for (const std::filesystem::path& epoch : entries_of(kEtcdDir))
        if (!error && parse_uint(epoch.filename().string())) std::filesystem::remove_all(epoch, error);
    if (error) co_return fail(fmt::format("cannot remove the old data in {}: {}", kEtcdDir, error.message()));
    co_return Status();
}

}  // namespace pgherd::machine
