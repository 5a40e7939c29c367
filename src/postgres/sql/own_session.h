// Settings for pgherd's own sessions, as libpq takes them in `options` and in PGOPTIONS.
//
// Users set defaults for their applications, and many of these would hinder pgherd: a standby refuses every
// statement of a serializable transaction, a timeout ends a backup, and without standard_conforming_strings a
// backslash in a name could end a quoted literal. A setting that is added to the text overrides one in it.
#pragma once

#include <string>

namespace pgherd::sql {

// Sessions behave as PostgreSQL's do by default, but get no notices. Every user may set these.
inline std::string usual_settings() {
    return R"(-c default_transaction_isolation=read\ committed -c default_transaction_read_only=off )"
           "-c statement_timeout=0 -c lock_timeout=0 -c idle_in_transaction_session_timeout=0 "
           "-c idle_session_timeout=0 -c exit_on_error=off -c standard_conforming_strings=on "
           "-c transform_null_equals=off -c array_nulls=on -c client_min_messages=warning -c DateStyle=ISO "
           "-c role=none -c local_preload_libraries= -c jit=off -c max_parallel_workers_per_gather=0";
}

// The statements of a superuser must also not wait for a standby, and must not use objects of a user's
// schema. They stay out of the log, because some of them contain the hashes of passwords. Names are bytes
// that all databases share, so they are not converted. Errors are in English, as they end up in pgherd's own
// messages.
inline std::string superuser_settings() {
    return usual_settings() +
           " -c synchronous_commit=local -c search_path=pg_catalog -c log_statement=none "
           "-c log_min_error_statement=panic -c log_min_duration_statement=-1 -c log_min_duration_sample=-1 "
           "-c log_transaction_sample_rate=0 -c pg_stat_statements.track_utility=off -c pgaudit.log=none "
           "-c session_preload_libraries= -c client_encoding=SQL_ASCII -c lc_messages=C";
}

// What is added to the two texts for a server of this major version; older ones would refuse the login.
// Connection sees to transaction_timeout by itself, for those who do not know the version.
inline constexpr int kFirstWithNewerSettings = 17;
inline std::string newer_settings(int major) {
    return major >= kFirstWithNewerSettings ? " -c transaction_timeout=0" : "";
}
// A trigger on logins could refuse the agent, or make it wait.
inline std::string newer_superuser_settings(int major) {
    return major >= kFirstWithNewerSettings ? newer_settings(major) + " -c event_triggers=off" : "";
}
inline bool lacks_newer_settings(const std::string& options) {
    return options.starts_with(usual_settings()) && !options.contains("transaction_timeout");
}

}  // namespace pgherd::sql
