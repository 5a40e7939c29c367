#include "platform/local/shrink.h"

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>

#include "cluster/patroni/dynamic_config.h"
#include "lib/base/files.h"
#include "platform/local/configuration.h"
#include "platform/local/herd.h"
#include "platform/local/idle_store.h"
#include "platform/local/leaving.h"

namespace pgherd::local {
namespace {

Status check_shrinking(const Plan& plan, const JsonObject& config) {
    const JsonObject next = plan.document ? apply_document(*plan.document, config) : config;
    const DynamicConfig dynamic = parse_dynamic_config(next).value_or(DynamicConfig{});
    if (dynamic.pause) return fail("the cluster is paused; run `pgherd ctl resume` first");
    if (plan.description.members.size() == 1 && dynamic.synchronous_mode_strict &&
        dynamic.synchronous_mode != SynchronousMode::off)
        return fail(
            "with synchronous_mode_strict, commits would wait forever without a standby; disable it first "
            "with `pgherd ctl edit-config`");
    return {};
}

Status hand_over(const Plan& plan, Duration timeout, Display& display) {
    const Plan all{.directory = plan.directory,
                   .description = plan.former,
                   .leaving = plan.leaving,
                   .program = plan.program,
                   .dir_option = plan.dir_option};
    PGHERD_TRY(const Configuration configuration,
               configure(plan.directory, nullptr, {}, plan.former.members.size()));
    PGHERD_CHECK(check_shrinking(plan, configuration.document));
    PGHERD_CHECK(plan.directory.render(plan.former, plan.postgres_bin, configuration));
    Status outcome = fail("`up` was stopped");
    Herd(all, timeout, display, [&](const std::string& why_not) {
        outcome = why_not.empty() ? Status{} : fail(why_not);
        return false;
    }).run();
    return outcome;
}

Status forget(const Plan& plan) {
    PGHERD_TRY(const auto store, IdleStore::open(plan.directory));
    PGHERD_TRY(const SnapshotPtr snapshot, store->load());
    PGHERD_TRY(std::vector<Swap> swaps, forgetting(view_of(*snapshot), plan.leaving));
    for (Swap& swap : swaps) PGHERD_CHECK(store->swap(std::move(swap)));
    return {};
}

Result<std::string> set_aside(const Directory& directory, const std::string& member) {
    PGHERD_CHECK(make_directory(directory.removed_members()));
    std::string time = to_iso(wall_now()).substr(0, std::string_view("2026-01-02T03:04:05").size());
    std::erase_if(time, [](char c) { return c == '-' || c == ':'; });
    const std::filesystem::path place = directory.removed_members() / fmt::format("{}-{}Z", member, time);
    std::error_code error;
    std::filesystem::rename(directory.member(member), place, error);
    if (error)
        return fail(fmt::format("cannot move {} to {}: {}", directory.member(member).string(), place.string(),
                                error.message()));
    PGHERD_CHECK(sync_parent(place.string()));
    return place.string();
}

}  // namespace

Status shrink(Plan& plan, Duration timeout, Display& display) {
    if (plan.leaving.empty()) return {};
    PGHERD_CHECK(become(plan.user));
    plan.user.change = false;
    PGHERD_CHECK(plan.lock.sign());
    Status ready = hand_over(plan, timeout, display);
    if (ready) ready = forget(plan);
    if (!ready) return std::unexpected(with_context(ready.error(), "no member was removed"));
    for (const std::string& member : plan.leaving) {
        PGHERD_TRY(const std::string place, set_aside(plan.directory, member));
        display.event(fmt::format("{} was removed; its data is in {}", member, place));
    }
    plan.removed = std::exchange(plan.leaving, {});
    return {};
}

}  // namespace pgherd::local
