#include "steward/duties/disk_duty.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/eventloop/call_on.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kVolumePatience = 10s;

template <class Work>
asio::awaitable<std::invoke_result_t<Work&>> run_on(Worker& worker, Work work) {
    auto done = co_await call_on(worker, std::move(work), kVolumePatience);
    if (!done)
        co_return fail(ErrorCode::timeout,
                       fmt::format("the disk did not respond within {}", pgherd::to_text(kVolumePatience)));
    co_return std::move(*done);
}

bool others_run(const Situation& situation) {
    return std::ranges::any_of(situation.members, [&](const auto& member) {
        return member.first != situation.self &&
               (member.second.is(MemberState::running) || member.second.streams());
    });
}

}  // namespace

Async<Report> DiskDuty::attend(News& news) {
    const SituationPtr now = news.latest();
    const std::string data_dir = tools_.settings.agent.postgres.data_dir;
    PGHERD_CO_TRY(seen_, co_await run_on(worker_, [data_dir, reserve = reserve_path()] {
                      return look_at_volumes(data_dir, reserve);
                  }));
    read_volumes();
    PGHERD_CO_CHECK(co_await look_after_reserve(*now));
    co_return report(now->care.disk.reserve);
}

std::string DiskDuty::reserve_path() const {
    return tools_.settings.directory + "/disk.reserve";
}

void DiskDuty::read_volumes() {
    const Instant now = boottime_now();
    for (std::size_t i = 0; i < seen_.volumes.size(); ++i) {
        care::Volume& volume = seen_.volumes[i];
        std::vector<care::Reading>& readings = readings_[seen_.devices[i]];
        care::add_reading(readings, {now, volume.free + (i == 0 ? seen_.reserve : 0)});
        volume.full_in = care::full_in(readings);
    }
    if (seen_.volumes.front().free >= care::kFull)
        full_since_.reset();
    else if (!full_since_)
        full_since_ = now;
}

Async<void> DiskDuty::look_after_reserve(const Situation& situation) {
    if (!seen_.reserve_fits) co_return Status();
    care::Volume& volume = seen_.volumes.front();
    const std::int64_t wished = situation.care.disk.reserve;
    const care::ReserveDecision decision =
        care::decide_reserve({.wished = wished,
                              .held = seen_.reserve,
                              .free = volume.free,
                              .full_for = full_since_ ? boottime_now() - *full_since_ : Duration{},
                              .another_leads = situation.primary && !situation.beside_primary(),
                              .others_run = others_run(situation)});
    if (decision.order == care::ReserveOrder::keep) co_return Status();
    const bool make = decision.order == care::ReserveOrder::make;
    PGHERD_CO_CHECK(co_await run_on(worker_, [path = reserve_path(), make, wished] {
        return make ? make_reserve(path, wished) : give_back_reserve(path);
    }));
    tools_.log.info("disk-reserve",
                    fmt::format("{} {} ({})", reserve_path(), make ? "created" : "released", decision.rule));
    const std::int64_t held = std::exchange(seen_.reserve, make ? wished : 0);
    volume.free += held - seen_.reserve;
    co_return Status();
}

Report DiskDuty::report(std::int64_t wished) const {
    std::vector<std::string> parts;
    bool full = false;
    for (const care::Volume& volume : seen_.volumes) {
        parts.push_back(care::describe(volume));
        full = full || volume.free < care::kFull;
    }
    const bool used_up = seen_.reserve_fits && wished > 0 && seen_.reserve == 0;
    if (!seen_.reserve_fits && wished > 0)
        parts.push_back(
            fmt::format("no reserve file because {} is on another volume", tools_.settings.directory));
    if (used_up) parts.push_back("no space for the reserve file: delete files or enlarge the volume");
    return {.text = join(parts, "; "),
            .again = care::next_look(seen_.volumes),
            .trouble = full || used_up,
            .warning = std::ranges::any_of(seen_.volumes, care::runs_low)};
}

void DiskDuty::show_metrics(Exposition& out) const {
    const auto family = [&](MetricName metric, auto value) {
        out.family(metric);
        for (const care::Volume& volume : seen_.volumes)
            for (const std::string& holds : volume.holds) out.sample(value(volume), {{"holds", holds}});
    };
    if (seen_.volumes.empty()) return;
    family("pgherd_steward_disk_size_bytes", [](const care::Volume& volume) { return volume.size; });
    family("pgherd_steward_disk_free_bytes", [](const care::Volume& volume) { return volume.free; });
    family("pgherd_steward_disk_full_seconds", [](const care::Volume& volume) {
        return volume.full_in ? std::to_string(*volume.full_in / 1s) : std::string("+Inf");
    });
    out.single("pgherd_steward_disk_reserve_bytes", seen_.reserve);
}

}  // namespace pgherd::steward
