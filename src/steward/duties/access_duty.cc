#include "steward/duties/access_duty.h"

#include <array>
#include <utility>

#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/secret_file.h"

namespace pgherd::steward {
namespace {

constexpr Duration kUntilWritten = std::chrono::seconds(3);  // the agent writes new rules at the same time
constexpr Duration kRulesPatience = std::chrono::seconds(10);

Async<void> find_client_ca(sql::Connection& session, Instant deadline) {
    PGHERD_CO_TRY(const sql::Table rules,
                  co_await session.query("SELECT FROM pg_hba_file_rules WHERE options::text ~ 'clientcert=' "
                                         "AND current_setting('ssl_ca_file') = ''",
                                         deadline));
    co_return rules.rows.empty()
        ? Status()
        : fail("a rule requires client certificates, but the parameter ssl_ca_file is not set");
}

}  // namespace

AccessDuty::AccessDuty(const Tools& tools)
    : tools_(tools), files_(tools.loop, [this] { news_->look_again(); }) {}

Async<Report> AccessDuty::attend(News& news) {
    news_ = &news;
    const SituationPtr now = news.latest();
    const Care& care = now->care;
    files_.watch({care.ldap.bind_password_file, care.ldap.ca_file});
    const bool changed = std::exchange(rules_, care.pg_hba) != care.pg_hba;
    if (care.pg_hba.empty()) co_return Report{};
    if (!care.ldap.bind_password_file.empty())
        PGHERD_CO_CHECK(co_await follow_password(care.ldap.bind_password_file));
    if (!care.ldap.ca_file.empty()) PGHERD_CO_CHECK(read_file(care.ldap.ca_file, "LDAP CA certificates"));
    if (const api::ClusterMember* self = now->member(now->self); self && self->runs())
        PGHERD_CO_CHECK(co_await find_rejected_rule());
    co_return Report{.text = fmt::format("{} pg_hba rule{}", rules_.size(), rules_.size() == 1 ? "" : "s"),
                     .again = changed ? std::optional(kUntilWritten) : std::nullopt};
}

Async<void> AccessDuty::follow_password(std::string file) {
    const std::string stamp = file_stamp(std::array{file});
    PGHERD_CO_TRY(const SecretFile password, read_secret_file(file, "LDAP bind password"));
    if (password.secret.empty()) co_return fail(fmt::format("the first line of {} is empty", file));
    if (stamp == applied_) co_return Status();
    PGHERD_CO_CHECK(co_await tools_.agent.demand({"POST", "reload"}));
    applied_ = stamp;
    co_return Status();
}

// A rule that cannot be parsed has no type.
Async<void> AccessDuty::find_rejected_rule() {
    const Instant deadline = after(kRulesPatience);
    const auto session = co_await tools_.connect("postgres", deadline);
    if (!session && session.error().code == ErrorCode::unavailable) co_return Status();
    if (!session) co_return std::unexpected(session.error());
    PGHERD_CO_TRY(const sql::Table rejected,
                  co_await (*session)->query(
                      "SELECT line_number, error FROM pg_hba_file_rules WHERE type IS NULL", deadline));
    if (rejected.rows.empty()) co_return co_await find_client_ca(**session, deadline);
    co_return fail(
        fmt::format("PostgreSQL keeps its previous rules, because it rejects line {} of pg_hba.conf: {}",
                    rejected.at(0, "line_number"), rejected.at(0, "error")));
}

}  // namespace pgherd::steward
