#include "postgres/operations/reloader.h"

#include <csignal>

#include <fmt/format.h>

#include "cluster/model/default_ports.h"
#include "lib/base/files.h"
#include "lib/base/text.h"

namespace pgherd::postgres {

// A restarted agent reads from the server what its predecessor configured. The role may also have changed
// manually, or by a promotion whose end was missed. A stopped standby remains a standby, because it may have
// crashed during its promotion.
Async<void> Reloader::learn_upstream() {
    PGHERD_CO_TRY(const bool standby, is_there(host_.data_dir() + "/standby.signal"));
    const auto& known = configuration_.spec();
    if (known && (known->standby == standby || (known->standby && process_.gone()))) co_return Status{};
    if (process_.gone() || !standby) {
        configuration_.set_spec(StartSpec{.standby = standby});
        co_return Status{};
    }
    PGHERD_CO_TRY(const Table answer,
                  co_await sessions_.query("SELECT current_setting('primary_conninfo') AS "
                                           "conninfo, current_setting('primary_slot_name') AS slot",
                                           after(std::chrono::seconds(5))));
    StartSpec spec{.standby = true, .upstream = {.slot = answer.at(0, "slot")}};
    const auto upstream =
        sql::parse_connection_string(answer.at(0, "conninfo")).value_or(sql::ConnectionParameters{});
    if (const auto host = upstream.find("host"); host != upstream.end()) spec.upstream.host = host->second;
    if (const auto port = upstream.find("port"); port != upstream.end())
        spec.upstream.port =
            static_cast<std::uint16_t>(parse_uint(port->second).value_or(kDefaultPostgresPort));
    if (const auto name = upstream.find("application_name"); name != upstream.end())
        spec.upstream.application_name = name->second;
    // The link to the other site has its own TLS options, which are not in this member's configuration.
    const auto& site = settings_.dynamic().site;
    if (site && site->server.host == spec.upstream.host && site->server.port == spec.upstream.port)
        for (const char* key : {"sslmode", "sslrootcert"})
            spec.upstream.options[key] = upstream.contains(key) ? upstream.at(key) : "";
    configuration_.set_spec(std::move(spec));
    co_return Status{};
}

// A line that cannot be parsed has no type. PostgreSQL ignores the whole file then.
Async<std::string> Reloader::first_rejected_rule() {
    PGHERD_CO_TRY(
        const Table rejected,
        co_await sessions_.query("SELECT line_number, error FROM pg_hba_file_rules WHERE type IS NULL",
                                 after(std::chrono::seconds(2))));
    if (rejected.rows.empty()) co_return std::string();
    co_return fmt::format("it keeps its previous rules, because it rejects line {} of pg_hba.conf: {}",
                          rejected.at(0, "line_number"), rejected.at(0, "error"));
}

// The server is asked before it gets the signal, because the new rules might not admit the agent.
Async<void> Reloader::write_and_check_rules() {
    PGHERD_CO_CHECK(co_await configuration_.write());
    if (process_.gone() || !settings_.rules_unchecked()) co_return Status{};
    const UserSettings written = settings_.in_effect();
    const bool own_rules = !configuration_.users_decide_who_logs_in();
    co_return settings_.note_rules(written, co_await first_rejected_rule(), own_rules);
}

Async<void> Reloader::apply() {
    PGHERD_CO_CHECK(co_await learn_upstream());
    PGHERD_CO_CHECK(co_await configuration_.write());
    co_return co_await process_.send_signal(SIGHUP);
}

Async<void> Reloader::reload() {
    PGHERD_CO_CHECK(co_await learn_upstream());
    PGHERD_CO_CHECK(host_.check_complete("reload"));
    PGHERD_CO_CHECK(co_await write_and_check_rules());
    if (process_.gone()) co_return Status{};
    co_return co_await process_.send_signal(SIGHUP);
}

Async<void> Reloader::follow(Upstream upstream) {
    if (process_.gone()) co_return fail(ErrorCode::conflict, "cannot follow: PostgreSQL is not running");
    PGHERD_CO_TRY(const bool standby, is_there(host_.data_dir() + "/standby.signal"));
    if (!standby) co_return fail(ErrorCode::conflict, "cannot follow: PostgreSQL is not a standby");
    configuration_.set_spec(StartSpec{.standby = true, .upstream = std::move(upstream)});
    // Every supported version accepts a new primary_conninfo on reload.
    PGHERD_CO_CHECK(co_await configuration_.write());
    PGHERD_CO_CHECK(co_await process_.send_signal(SIGHUP));
    if (configuration_.spec()->upstream.none()) co_return co_await replay_.await_receiver_end();
    replay_.redirected();
    co_return Status{};
}

Async<void> Reloader::await_standbys(std::vector<std::string> slots) {
    if (process_.gone()) co_return fail(ErrorCode::conflict, "PostgreSQL is not running");
    configuration_.set_awaited_slots(std::move(slots));
    co_return co_await apply();
}

}  // namespace pgherd::postgres
