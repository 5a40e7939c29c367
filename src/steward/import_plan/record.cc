#include "steward/import_plan/record.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "lib/base/assert.h"
#include "lib/base/enum_names.h"
#include "lib/base/text.h"

namespace pgherd::importing {
namespace {

constexpr int kMostJobs = 32;
constexpr std::size_t kMostFindings = 100;

constexpr auto kPhases = std::to_array<EnumName<Phase>>({
    {Phase::following, "following"},
    {Phase::pausing, "pausing"},
    {Phase::opened, "opened"},
    {Phase::abandoned, "abandoned"},
    {Phase::ended, "ended"},
});

std::optional<Phase> parse_phase(std::string_view name) {
    return enum_value(kPhases, name);
}

// Also takes the units of Kubernetes.
Status read_size(std::string_view what, std::string text, std::int64_t& size) {
    if (text.empty()) return {};
    const std::string given = text;
    if (text.ends_with('i')) text.back() = 'B';
    const auto bytes = parse_bytes(text);
    if (!bytes || *bytes <= 0 || parse_int(text))
        return invalid(fmt::format("{} must be a size with a unit, such as 500MB, not \"{}\"", what, given));
    size = *bytes;
    return {};
}

}  // namespace

std::string_view to_string(Phase phase) {
    return enum_name(kPhases, phase);
}

Result<Limits> read_limits(const api::ImportOptions& options, Limits limits) {
    PGHERD_CHECK(read_size("the WAL limit", options.max_wal, limits.max_wal));
    PGHERD_CHECK(read_size("the limit for data in the pause", options.max_pause_data, limits.max_pause_data));
    if (options.jobs < 0 || options.jobs > kMostJobs)
        return invalid(fmt::format("the number of jobs must be between 1 and {}", kMostJobs));
    if (options.jobs != 0) limits.jobs = options.jobs;
    return limits;
}

Exclusions read_exclusions(const api::ImportOptions& options) {
    return {options.exclude_schemas, options.exclude_tables, options.exclude_extensions};
}

Database& Record::database(const std::string& staging) {
    const auto found = std::ranges::find(databases, staging, &Database::staging);
    PGHERD_ASSERT(found != databases.end(), staging);
    return *found;
}

const Database& Record::database(const std::string& staging) const {
    const auto found = std::ranges::find(databases, staging, &Database::staging);
    PGHERD_ASSERT(found != databases.end(), staging);
    return *found;
}

bool Record::is_copied() const {
    return std::ranges::all_of(databases, &Database::copied);
}

std::vector<std::string> Record::source_names() const {
    std::vector<std::string> names;
    for (const Database& one : databases) names.push_back(one.name);
    return names;
}

std::string Record::allow_connections(bool allowed) const {
    std::vector<std::string> statements;
    for (const Database& one : databases)
        statements.push_back(
            fmt::format("ALTER DATABASE {} ALLOW_CONNECTIONS {};", quote_identifier(one.name), allowed));
    return join(statements, " ");
}

void Record::note(const api::ImportFinding& finding) {
    std::vector<api::ImportFinding>& findings = operation.findings;
    if (std::ranges::count(findings, finding) > 0) return;
    if (findings.size() >= kMostFindings) findings.erase(findings.begin());
    findings.push_back(finding);
}

void Record::accept(const std::vector<std::string>& patterns) {
    for (const std::string& pattern : patterns)
        if (std::ranges::count(accepted, pattern) == 0) accepted.push_back(pattern);
}

// Settings can hold keys, and the digest of the importing role includes its password.
void Record::forget_secrets() {
    source = {};
    opening.clear();
    roles.clear();
}

void Record::fail_cutover(std::string why) {
    if (!wants_cutover()) return;
    cutover.state = api::OperationState::failed;
    cutover.text = std::move(why);
}

void Record::abandon(std::string why) {
    if (!keeps_databases_closed()) return;
    phase = Phase::abandoned;
    holds_names = true;
    keeps_copy = !offline && is_copied();
    fail_cutover(why);
    operation.text = std::move(why);
}

void fields(Codec& codec, Database& database) {
    codec.always("name", database.name);
    codec.always("target", database.target);
    codec.always("staging", database.staging);
    codec.field("copied", database.copied);
    codec.field("published", database.published);
    codec.field("failed_copies", database.failed_copies);
    codec.field("placeholder", database.placeholder);
}

void fields(Codec& codec, Difference& difference) {
    codec.always("name", difference.name);
    codec.always("detail", difference.detail);
    codec.field("database", difference.database);
}

void fields(Codec& codec, Role& role) {
    codec.always("digest", role.digest);
    codec.field("awaits_password", role.awaits_password);
    codec.field("password_digest", role.password_digest);
}

void fields(Codec& codec, Record& record) {
    codec.always("tag", record.tag);
    codec.always("cluster", record.cluster);
    codec.word("phase", record.phase, parse_phase, Phase::ended);
    codec.always("source", record.source);
    codec.always("address", record.address);
    codec.field("home", record.home);
    codec.field("chosen", record.chosen);
    codec.field("takes_all", record.takes_all);
    codec.field("offline", record.offline);
    codec.field("forgets_source", record.forgets_source);
    codec.field("holds_names", record.holds_names);
    codec.always("max_wal", record.limits.max_wal);
    codec.always("max_pause_data", record.limits.max_pause_data);
    codec.always("jobs", record.limits.jobs);
    codec.field("keeps_copy", record.keeps_copy);
    codec.field("without_source", record.without_source);
    codec.field("excluded_schemas", record.excluded.schemas);
    codec.field("excluded_tables", record.excluded.tables);
    codec.field("excluded_extensions", record.excluded.extensions);
    codec.field("accepted", record.accepted);
    codec.field("opening", record.opening);
    codec.field("differences", record.differences);
    codec.always("databases", record.databases);
    codec.field("roles", record.roles);
    codec.always("id", record.operation.id);
    codec.always("operation", record.operation);
    codec.field("cutover_id", record.cutover.id);
    codec.always("cutover", record.cutover);
}

}  // namespace pgherd::importing
