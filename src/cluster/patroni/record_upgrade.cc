#include "cluster/patroni/record_upgrade.h"

#include <algorithm>
#include <array>
#include <utility>

#include "lib/base/text.h"
#include "lib/json/fields.h"

namespace pgherd {
namespace {

constexpr std::array<std::string_view, 4> kReportStates{"rehearsing", "rehearsed", "ready", "failed"};

std::vector<std::string> texts_in(const JsonObject& object, std::string_view key) {
    std::vector<std::string> texts;
    for (const Json& entry : list_in(object, key))
        if (entry.is_string()) texts.emplace_back(entry.get_string());
    return texts;
}

}  // namespace

Result<UpgradeRecord> parse_upgrade(std::string_view value) {
    PGHERD_TRY(const JsonObject fields, parse_json_object(value));
    PGHERD_TRY(const WallTime began, parse_iso(text_in(fields, "began")));
    const auto phase = parse_upgrade_phase(text_in(fields, "phase"));
    if (!phase) return invalid("unrecognized upgrade phase: " + text_in(fields, "phase"));
    UpgradeRecord upgrade{.began = began,
                          .phase = *phase,
                          .from = static_cast<int>(number_in(fields, "from")),
                          .to = static_cast<int>(number_in(fields, "to")),
                          .bin_dir = text_in(fields, "bin_dir"),
                          .check_only = flag_in(fields, "check"),
                          .leader = MemberName(text_in(fields, "leader")),
                          .secret = text_in(fields, "secret"),
                          .checkpoint = parse_lsn(text_in(fields, "checkpoint")).value_or(Lsn{}),
                          .system_id = SystemId(parse_uint(text_in(fields, "system_id")).value_or(0)),
                          .why = text_in(fields, "why")};
    for (std::string& name : texts_in(fields, "standbys")) upgrade.standbys.emplace_back(std::move(name));
    for (const std::string& text : texts_in(fields, "former_system_ids"))
        if (const auto id = parse_uint(text)) upgrade.former_system_ids.emplace_back(*id);
    return upgrade;
}

std::string write_upgrade(const UpgradeRecord& upgrade) {
    boost::json::array standbys;
    for (const MemberName& name : upgrade.standbys) standbys.emplace_back(name.text());
    boost::json::array former;
    for (const SystemId id : upgrade.former_system_ids) former.emplace_back(std::to_string(id.value()));
    return to_text(JsonObject{{"began", to_iso(upgrade.began)},
                              {"phase", to_string(upgrade.phase)},
                              {"from", upgrade.from},
                              {"to", upgrade.to},
                              {"bin_dir", upgrade.bin_dir},
                              {"check", upgrade.check_only},
                              {"leader", upgrade.leader.text()},
                              {"standbys", standbys},
                              {"secret", upgrade.secret},
                              {"checkpoint", to_string(upgrade.checkpoint)},
                              {"system_id", std::to_string(upgrade.system_id.value())},
                              {"former_system_ids", former},
                              {"why", upgrade.why}});
}

std::optional<UpgradeReport> parse_upgrade_report(const Json& value) {
    if (!value.is_object()) return std::nullopt;
    const JsonObject& fields = value.get_object();
    const auto began = parse_iso(text_in(fields, "began"));
    const auto* const state = std::ranges::find(kReportStates, text_in(fields, "state"));
    if (!began || state == kReportStates.end()) return std::nullopt;
    return UpgradeReport{.began = *began,
                         .state = static_cast<UpgradeReport::State>(state - kReportStates.begin()),
                         .why = text_in(fields, "why")};
}

JsonObject write_upgrade_report(const UpgradeReport& report) {
    JsonObject fields{{"began", to_iso(report.began)},
                      {"state", kReportStates.at(std::to_underlying(report.state))}};
    if (!report.why.empty()) fields["why"] = report.why;
    return fields;
}

}  // namespace pgherd
