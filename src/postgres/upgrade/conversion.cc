// Makes the upgraded instance beside a stopped server: by pg_upgrade on the leader, from the leader's
// catalogs on a standby.
#include <utility>

#include <fmt/format.h>

#include "postgres/host/lineage.h"
#include "postgres/upgrade/own_files.h"
#include "postgres/upgrade/pg_upgrade.h"
#include "postgres/upgrade/scratch_server.h"
#include "postgres/upgrade/steps.h"

namespace pgherd::postgres::upgrade {
namespace {

Instances instances_of(const Job& job) {
    return {.former = job.workspace.data_dir(),
            .upgraded = job.workspace.beside(),
            .from = job.former.major(),
            .to = job.target.major()};
}

Status claim_tablespaces(const Job& job) {
    return job.workspace.claim_tablespaces(job.identity, job.former.major(), job.target.major());
}

// Adds what is this member's own. The note comes last, when everything is on disk.
Status complete(const Job& job, const ControlData& upgraded, SystemId former) {
    const Workspace& workspace = job.workspace;
    PGHERD_CHECK(carry_own_files(job.identity, workspace.data_dir(), workspace.beside(), job.target.major()));
    workspace.place_wal(job.target.major());
    PGHERD_CHECK(workspace.sync());
    return workspace.note_complete(job.identity, upgraded, former);
}

}  // namespace

Async<Manifest> convert(const Job& job, std::string sockets, std::function<Async<void>(Survey)> recheck) {
    const Instances instances = instances_of(job);
    PGHERD_CO_TRY(const ControlData before, co_await job.control(job.former, instances.former));
    PGHERD_CO_TRY(Survey last, co_await survey_stopped_server(job, sockets));
    PGHERD_CO_CHECK(co_await recheck(std::move(last)));
    PGHERD_CO_TRY(std::vector<PastUpgrade> lineage, read_lineage(instances.former));
    PGHERD_CO_CHECK(co_await job.with_files([&] { return claim_tablespaces(job); }));
    PGHERD_CO_CHECK(co_await link_stopped_server(job, std::move(sockets)));
    PGHERD_CO_TRY(const ControlData former, co_await job.control(job.former, instances.former));
    if (former.next_transaction != before.next_transaction)
        co_return fail(
            "The database was modified while pg_upgrade was running, and the standbys do not have those "
            "changes.");
    PGHERD_CO_TRY(const ControlData upgraded, co_await job.control(job.target, instances.upgraded));
    lineage.push_back({.from = instances.from,
                       .to = instances.to,
                       .former_system_id = former.system_id,
                       .system_id = upgraded.system_id,
                       .time = job.loop->clock().wall()});
    Manifest manifest;
    PGHERD_CO_CHECK(co_await job.with_files([&]() -> Status {
        remove_scratch_files(instances.upgraded);
        PGHERD_CHECK(write_lineage(job.identity, instances.upgraded, lineage));
        manifest = describe_instance(instances);
        return complete(job, upgraded, former.system_id);
    }));
    co_return manifest;
}

Async<void> copy(const Job& job, SystemId system_id, std::function<Async<std::string>(std::size_t)> fetch) {
    const Instances instances = instances_of(job);
    PGHERD_CO_TRY(const std::string text, co_await fetch(0));
    PGHERD_CO_TRY(const Manifest manifest, parse_manifest(text));
    PGHERD_CO_CHECK(co_await job.with_files([&]() -> Status {
        PGHERD_CHECK(claim_tablespaces(job));
        make_directories(manifest, instances);
        return {};
    }));
    for (std::size_t number = 0; number < manifest.pieces(); ++number) {
        if (job.progress)
            job.progress(fmt::format("fetching catalogs, part {} of {}", number + 1, manifest.pieces()));
        PGHERD_CO_TRY(const std::string bytes, co_await fetch(number + 1));
        PGHERD_CO_CHECK(co_await job.with_files(
            [&] { return write_piece(manifest, instances.upgraded, number, bytes); }));
    }
    PGHERD_CO_TRY(const ControlData former, co_await job.control(job.former, instances.former));
    PGHERD_CO_TRY(const ControlData upgraded, co_await job.control(job.target, instances.upgraded));
    if (upgraded.system_id != system_id)
        co_return fail("The leader sent the catalogs of a different upgrade.");
    co_return co_await job.with_files([&]() -> Status {
        PGHERD_CHECK(link_tables(manifest, instances));
        return complete(job, upgraded, former.system_id);
    });
}

}  // namespace pgherd::postgres::upgrade
