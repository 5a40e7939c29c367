// Becoming a copy of another member: by pg_basebackup or a user's method. Also moves a data directory aside.
#include <algorithm>
#include <filesystem>

#include <fmt/format.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/base/text.h"
#include "postgres/host/datadir.h"
#include "postgres/host/tablespaces.h"
#include "postgres/server/copy_progress.h"
#include "postgres/server/instance.h"

namespace pgherd::postgres {

Async<void> Instance::run_basebackup(const Upstream& source, const std::string& slot,
                                     const Progress& progress, std::string place) {
    PGHERD_CO_TRY(const Binaries programs, binaries());
    auto conninfo = replication_conninfo(config_, source);
    std::vector<std::string> argv{programs.path("pg_basebackup"),
                                  "--pgdata=" + place,
                                  "--wal-method=stream",
                                  "--checkpoint=fast",
                                  "--progress",
                                  "--no-sync",
                                  "--no-password",
                                  "--dbname=" + conninfo_text(conninfo)};
    if (!slot.empty()) argv.push_back("--slot=" + slot);
    const auto& options = config_.postgres.basebackup;
    argv.insert(argv.end(), options.begin(), options.end());
    PGHERD_CO_TRY(
        const ChildResult result,
        co_await run_child(
            identity_,
            {.argv = argv,
             .environment = filling_environment({"PGPASSFILE=" + password_file_path(config_), "LC_ALL=C"}),
             .on_output = reporter(progress)},
            after(kCopyLimit)));
    if (result.succeeded()) co_return co_await sync_copy(std::move(place));
    // The leader makes the slot, but it may not have heard of this member yet. A temporary slot does as well.
    // The server's part of the message may be in any language, so this goes by the command that has failed.
    if (!slot.empty() && result.output.contains("START_REPLICATION")) {
        PGHERD_CO_CHECK(co_await remove_files(clear_incomplete));
        co_return co_await run_basebackup(source, "", progress, std::move(place));
    }
    co_return fail(
        fmt::format("cannot copy from {}:{}: pg_basebackup {}", source.host, source.port, result.describe()));
}

// `arguments` are those that this kind of method gets beside the cluster's name and the directory.
Async<void> Instance::run_method(const ReplicaMethod& method, std::string verb,
                                 std::vector<std::string> arguments, Duration limit) {
    // The user's own options are passed on in any case, those that are for pgherd not with `no_params`.
    if (method.no_params)
        arguments.clear();
    else
        arguments.insert(arguments.begin(), {"--scope=" + config_.scope, "--datadir=" + data_dir()});
    for (const auto& [key, value] : method.options)
        if (!method.no_params || (key != "keep_data" && key != "no_leader"))
            arguments.push_back(fmt::format("--{}={}", key, value));
    // Many methods make the directory themselves and refuse one that is there. A file system stays mounted.
    if (may_write(identity_, std::filesystem::path(data_dir()).parent_path().string()))
        ::rmdir(data_dir().c_str());
    PGHERD_CO_TRY(
        const ChildResult result,
        co_await run_child(identity_,
                           users_command(identity_, method.command, arguments,
                                         filling_environment({"PGPASSFILE=" + password_file_path(config_)})),
                           after(limit)));
    if (!result.succeeded())
        co_return fail(
            fmt::format("cannot {} by \"{}\": the command {}", verb, method.name, result.describe()));
    PGHERD_CO_TRY(const auto version, data_version(data_dir()));
    if (!version)
        co_return fail(
            fmt::format("cannot {} by \"{}\": it left no instance in {}", verb, method.name, data_dir()));
    co_return Status{};
}

Async<void> Instance::run_replica_method(const ReplicaMethod& method, const Upstream& source) {
    std::vector<std::string> arguments{"--role=replica"};
    if (!source.none())
        arguments.push_back("--connstring=" + conninfo_text(replication_conninfo(config_, source)));
    return run_method(method, "copy", std::move(arguments), kCopyLimit);
}

Async<void> Instance::copy_by_any_method(const Upstream& source, const Progress& progress) {
    const bool remote = source.member.empty() && wanted_.dynamic.standby_cluster;
    auto methods = remote ? config_.postgres.standby_leader_methods : config_.postgres.create_replica_methods;
    if (methods.empty()) methods.push_back({.name = "basebackup"});
    if (!source.none() && copies_backups()) {
        PGHERD_CO_CHECK(co_await remove_files(clear_incomplete));
        PGHERD_CO_CHECK(make_directory(identity_, data_dir()));
        const Status copied = co_await copy_backup(source, progress);
        if (copied) co_return copied;
        log_.warning("clone", copied.error().message);
    }
    Status last = fail("cannot copy: no method is usable without a leader");
    for (const auto& method : methods) {
        const bool own = method.name == "basebackup" && method.command.empty();
        if (source.none() && (own || !method.no_leader)) continue;
        if (!method.keep_data) {
            PGHERD_CO_CHECK(co_await remove_files(clear_incomplete));
            PGHERD_CO_CHECK(make_directory(identity_, data_dir()));
        }
        last = own ? co_await run_basebackup(source, source.slot, progress, data_dir())
                   : co_await run_replica_method(method, source);
        if (last) break;
        log_.warning("clone", last.error().message);
    }
    co_return last;
}

// Gives the tablespaces outside the data directory that are empty now. If the copy is interrupted, all that
// is in them belongs to it and may be removed. If the source does not answer, none is known, and an operator
// has to remove such a rest.
Async<std::vector<std::string>> Instance::tablespaces_to_fill(const Upstream& source) {
    std::vector<std::string> places;
    if (source.none()) co_return places;
    const auto session = co_await log_in_as_rewind(source);
    if (!session) co_return places;
    const auto answer = co_await (*session)->query(
        "SELECT pg_tablespace_location(oid) AS location FROM pg_tablespace", after(std::chrono::seconds(5)));
    if (!answer) co_return places;
    for (std::size_t row = 0; row < answer->rows.size(); ++row) {
        const std::string place = mapped_tablespace(answer->at(row, "location"), config_.postgres.basebackup);
        if (place.starts_with('/') && place.find('\n') == std::string::npos && may_be_filled(place))
            places.push_back(place);
    }
    co_return places;
}

Async<void> Instance::clone(Upstream source, Progress progress) {
    PGHERD_CO_CHECK(co_await take_directory("copy"));
    PGHERD_CO_CHECK(co_await prepare_directory());
    // A quarantine may have been interrupted before it had moved the tablespaces.
    PGHERD_CO_CHECK(move_tablespaces_aside(data_dir() + ".failed"));
    PGHERD_CO_CHECK(co_await drop_refused_passwords(source, after(std::chrono::seconds(5))));
    PGHERD_CO_TRY(const auto tablespaces, co_await tablespaces_to_fill(source));
    PGHERD_CO_CHECK(write_journal(identity_, data_dir(), "clone", tablespaces));
    PGHERD_CO_CHECK(co_await copy_by_any_method(source, progress));
    PGHERD_CO_CHECK(forget_kept_settings());
    PGHERD_CO_CHECK(write_file(identity_, data_dir() + "/standby.signal", ""));
    spec_ = StartSpec{.standby = true, .upstream = source};
    control_.reset();
    crashed_ = false;
    co_return clear_journal(data_dir());
}

Async<void> Instance::quarantine() {
    PGHERD_CO_CHECK(co_await take_directory("move the data directory aside"));
    PGHERD_CO_TRY(const DataDirectory state, examine(data_dir()));
    if (state == DataDirectory::foreign)
        co_return fail(ErrorCode::conflict, fmt::format("cannot move {} aside: it is not ours", data_dir()));
    PGHERD_ASSERT(gone(), "the data of a running server is about to be moved");
    PGHERD_CO_CHECK(co_await remove_files(move_aside));
    control_.reset();
    crashed_.reset();
    co_return Status{};
}

}  // namespace pgherd::postgres
