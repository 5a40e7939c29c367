#include "cluster/api/steward_report.h"

#include <algorithm>
#include <array>
#include <set>

#include "cluster/api/earlier_releases.h"
#include "lib/base/enum_names.h"

namespace pgherd::api {
namespace {

constexpr auto kDutyStates = std::to_array<EnumName<DutyState>>({
    {DutyState::starting, ""},
    {DutyState::well, "well"},
    {DutyState::failing, "failing"},
});

std::optional<DutyState> parse_duty_state(std::string_view name) {
    return enum_value(kDutyStates, name);
}

void detail_fields(Codec& codec, DutyReport& duty) {
    codec.field("work", duty.work);
    codec.field("orders", duty.orders);
    codec.field("automatic", duty.automatic);
    codec.field("backups", duty.backups);
    codec.field("window", duty.window);
    codec.field("former_windows", duty.former_windows);
    codec.field("newest_backup", duty.newest_backup);
    codec.field("archive", duty.archive);
    codec.field("files", duty.files);
    codec.field("copy", duty.copy);
    codec.field("unlogged", duty.unlogged);
    codec.field("warming", duty.warming);
    codec.field("upgrade_to", duty.upgrade_to);
    codec.field("latest", duty.latest);
    codec.field("users", duty.users);
    codec.field("passwords", duty.passwords);
    codec.field("confirmed", duty.confirmed);
    codec.field("databases", duty.databases);
    codec.field("script", duty.script);
    codec.field("prepared_statements", duty.prepared_statements);
    codec.field("login", duty.login);
    codec.field("import", duty.import);
}

}  // namespace

std::string_view to_string(DutyState state) {
    return enum_name(kDutyStates, state);
}

const DutyReport& StewardReport::duty(std::string_view name) const {
    static const DutyReport none;
    const auto found = std::ranges::find(duties, name, &DutyReport::name);
    return found == duties.end() ? none : *found;
}

std::vector<std::string> StewardReport::exclusive_operations() const {
    std::set<std::string> kinds;
    for (const Operation& operation : operations(""))
        if (operation.open() && forbids_others(operation.kind)) kinds.emplace(to_string(operation.kind));
    return {kinds.begin(), kinds.end()};
}

std::vector<Operation> StewardReport::operations(const std::string& member) const {
    std::vector<Operation> all;
    const auto add = [&](Operation operation, std::string id) {
        operation.id = std::move(id);
        operation.member = member;
        all.push_back(std::move(operation));
    };
    for (const DutyReport& duty : duties) {
        for (const auto& [id, operation] : duty.orders) {
            add(operation, id);
            if (operation.backup.empty()) all.back().backup = earlier_releases::backup_of(operation, duty);
        }
        if (!duty.automatic) continue;
        add(*duty.automatic, "automatic-" + duty.name);
        all.back().automatic = true;
    }
    return all;
}

void fields(Codec& codec, Backup& backup) {
    codec.always("label", backup.label);
    codec.always("repository", backup.repository);
    codec.field("postgres", backup.postgres);
    codec.always("type", backup.type);
    codec.always("began", backup.began);
    codec.always("ended", backup.ended);
    codec.always("timeline", backup.timeline);
    codec.always("lsn", backup.lsn);
    codec.always("size", backup.size);
    codec.always("stored", backup.stored);
    codec.always("damaged", backup.damaged);
}

void fields(Codec& codec, RecoveryWindow& window) {
    codec.field("postgres", window.postgres);
    codec.always("begins", window.begins);
    codec.always("ends", window.ends);
}

void fields(Codec& codec, ArchiveBacklog& backlog) {
    codec.always("waiting", backlog.waiting);
    codec.always("behind", backlog.behind);
}

void fields(Codec& codec, BackupServer& server) {
    codec.always("port", server.port);
    codec.always("config", server.config);
    codec.always("data_dir", server.data_dir);
    codec.always("socket_dir", server.socket_dir);
}

void fields(Codec& codec, Verification& verification) {
    codec.always("backup", verification.backup);
    codec.always("at", verification.at);
    codec.always("restore_seconds", verification.restore_seconds);
    codec.always("good", verification.good);
    codec.always("text", verification.text);
}

void fields(Codec& codec, DutyReport& duty) {
    detail_fields(codec, duty);
    // A state that only a later release knows must not pass for a good one.
    codec.word("state", duty.state, parse_duty_state, DutyState::failing);
    if (duty.state == DutyState::starting) return;
    codec.always("text", duty.text);
    codec.field("since", duty.since);
    codec.field("mark", duty.mark);
    codec.field("warning", duty.warning);
    codec.field("hint", duty.hint);
    codec.field("elsewhere", duty.elsewhere);
}

void fields(Codec& codec, StewardUpdate& update) {
    codec.always("duties", update.report);
    codec.always("metrics", update.metrics);
}

// A duty that has nothing to report yet is left out.
Json to_json(const StewardReport& report) {
    JsonObject object;
    for (const DutyReport& duty : report.duties)
        if (JsonObject entry = to_object(duty); !entry.empty()) object[duty.name] = std::move(entry);
    return object;
}

bool from_json(const Json& json, StewardReport& report) {
    if (!json.is_object()) return false;
    report.duties.clear();
    for (const auto& [name, entry] : json.get_object())
        report.duties.emplace_back(from_json_as<DutyReport>(entry)).name = name;
    return true;
}

}  // namespace pgherd::api
