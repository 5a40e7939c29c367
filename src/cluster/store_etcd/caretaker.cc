#include "cluster/store_etcd/caretaker.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include <fmt/format.h>

#include "lib/json/fields.h"

namespace pgherd::etcd {

namespace {

constexpr Duration kCareLimit = std::chrono::seconds(5);
constexpr Duration kLookSoon = std::chrono::seconds(5);
constexpr Duration kLookAfterFailure = std::chrono::minutes(1);

std::string as_url_path(std::string_view key) {
    std::string path;
    for (const unsigned char c : key)
        path +=
            std::isalnum(c) || c == '/' ? std::string(1, static_cast<char>(c)) : fmt::format("%{:02X}", c);
    return path;
}

bool is_nospace(const Json& alarm) {
    return alarm.is_object() && text_in(alarm.get_object(), "alarm") == "NOSPACE";
}

}  // namespace

Caretaker::Caretaker(EventLoop& loop, const StoreConfig& config, Log& log)
    : clock_(loop.clock()), log_(log), may_compact_(config.compact), gateway_(loop, config) {}

void Caretaker::start(std::function<bool()> in_charge, std::function<void(std::string)> warn) {
    in_charge_ = std::move(in_charge);
    warn_ = std::move(warn);
    look_in(kLookSoon);
}

void Caretaker::look_in(Duration time) {
    next_look_ = clock_.call_at(clock_.now() + time, scope_.bind([this] { look(); }));
}

// The metrics need no rights, and only they tell the quota in all versions of etcd.
void Caretaker::look() {
    if (!in_charge_()) {
        tell("");
        return look_in(kLookSoon);
    }
    gateway_.get("/metrics", clock_.now() + kCareLimit, scope_.bind([this](Result<std::string> metrics) {
        if (const auto room = metrics ? parse_room(*metrics) : std::nullopt) return see(*room);
        ask_for_alarms("");
        look_in(kLookAfterFailure);
    }));
}

void Caretaker::see(const Room& room) {
    const auto revision = may_compact_ ? compactions_.due(room, clock_.now()) : std::nullopt;
    if (revision) compact(*revision);
    std::string warning;
    if (room.nearly_full() && (!revision || !compaction_failure_.empty()))
        warning = fmt::format(
            "The database of {} has reached {:.0f} % of its quota, and failover is not possible once it is "
            "full: run etcd with --auto-compaction-retention or a larger --quota-backend-bytes{}.",
            gateway_.describe(), 100 * room.used / room.quota, compaction_failure_);
    const bool watchful = revision || !warning.empty() || !warning_.empty();
    ask_for_alarms(std::move(warning));
    look_in(std::min(until_next_look(room), watchful ? kLookAfterFailure : Duration::max()));
}

void Caretaker::compact(std::int64_t revision) {
    gateway_.call(
        "/kv/compaction", to_text(JsonObject{{"revision", std::to_string(revision)}}), Repeat::harmless,
        clock_.now() + kCareLimit, scope_.bind([this, revision](Result<JsonObject> answer) {
            compaction_failure_ =
                answer ? "" : fmt::format(" (pgherd cannot compact it: {})", answer.error().message);
            if (answer)
                log_.info("store-compacted",
                          fmt::format("etcd was filling up, so its history before revision {} was compacted",
                                      revision));
        }));
}

// An alarm outlasts its cause, and a quiet cluster writes nothing that could be refused.
void Caretaker::ask_for_alarms(std::string otherwise) {
    auto answered = [this, otherwise = std::move(otherwise)](Result<JsonObject> answer) {
        const std::string alarmed =
            fmt::format("The database of {} is full (alarm NOSPACE), so failover is not possible: {}.",
                        gateway_.describe(), kMakeRoom);
        const bool full =
            answer ? std::ranges::any_of(list_in(*answer, "alarms"), is_nospace) : warning_ == alarmed;
        tell(full ? alarmed : otherwise);
        if (!full) return;
        // `ctl status` reports a failure until the alarm is seen disarmed, so ask again soon.
        next_question_ = clock_.call_at(clock_.now() + kLookSoon, scope_.bind([this, otherwise] {
            if (!in_charge_()) return tell("");
            ask_for_alarms(otherwise);
        }));
    };
    gateway_.call("/maintenance/alarm", R"({"action":"GET"})", Repeat::reading, clock_.now() + kCareLimit,
                  scope_.bind(std::move(answered)));
}

void Caretaker::tell(std::string warning) {
    if (warning == warning_) return;
    if (!warning.empty()) log_.warning("store-fills-up", warning);
    warning_ = std::move(warning);
    warn_(warning_);
}

void Caretaker::members_in_v2(const std::string& prefix, Instant deadline,
                              std::move_only_function<void(std::vector<std::string>)> done) {
    auto answered = [done = std::move(done)](Result<std::string> body) mutable {
        const JsonObject answer = parse_json_object(body.value_or("")).value_or(JsonObject{});
        std::vector<std::string> names;
        for (const Json& node : list_in(object_or_empty(answer, "node"), "nodes")) {
            const std::string key = node.is_object() ? text_in(node.get_object(), "key") : "";
            if (!key.empty()) names.push_back(key.substr(key.rfind('/') + 1));
        }
        done(std::move(names));
    };
    gateway_.get("/v2/keys" + as_url_path(prefix) + "members", deadline, std::move(answered));
}

}  // namespace pgherd::etcd
