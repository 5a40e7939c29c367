#include "cluster/store_etcd/room.h"

#include <algorithm>
#include <charconv>
#include <string>

namespace pgherd::etcd {

namespace {

constexpr std::int64_t kLeastHistory = 1000;  // revisions
constexpr double kDefaultQuota = 2.0 * (1 << 30);

std::optional<double> metric(std::string_view metrics, std::string_view name) {
    const std::string start = "\n" + std::string(name) + " ";
    const auto at = metrics.find(start);
    if (at == std::string_view::npos) return std::nullopt;
    metrics.remove_prefix(at + start.size());
    double value = 0;
    const auto parsed = std::from_chars(metrics.data(), metrics.data() + metrics.size(), value);
    return parsed.ec == std::errc() && value > -1e18 && value < 1e18 ? std::optional(value) : std::nullopt;
}

}  // namespace

std::optional<Room> parse_room(std::string_view metrics) {
    const auto used = metric(metrics, "etcd_mvcc_db_total_size_in_use_in_bytes");
    const auto quota = metric(metrics, "etcd_server_quota_backend_bytes");
    if (!used || !quota || *quota < 0) return std::nullopt;
    const auto revision = [&](std::string_view name) {
        return static_cast<std::int64_t>(std::max(metric(metrics, name).value_or(0), 0.0));
    };
    return Room{.used = *used,
                .quota = *quota == 0 ? kDefaultQuota : *quota,
                .revision = revision("etcd_debugging_mvcc_current_revision"),
                .compacted = revision("etcd_debugging_mvcc_compact_revision")};
}

Duration until_next_look(const Room& room) {
    return std::chrono::seconds(static_cast<int>(std::clamp((room.quota - room.used) / 1e6, 5.0, 600.0)));
}

std::optional<std::int64_t> Compactions::due(const Room& room, Instant now) {
    const bool by_another = compacted_ && room.compacted != *compacted_ && room.compacted != asked_;
    const bool first_look = !compacted_;
    compacted_ = room.compacted;
    if (by_another) not_before_ = now + std::chrono::hours(24);
    if (first_look && room.compacted > 0) not_before_ = now + std::chrono::hours(1);
    if (!room.nearly_full() && (room.used < room.quota / 2 || now < not_before_)) return std::nullopt;
    const std::int64_t half = (room.revision - room.compacted) / 2;
    if (half < kLeastHistory) return std::nullopt;
    not_before_ = std::max(not_before_, now + std::chrono::hours(1));
    return asked_ = room.compacted + half;
}

}  // namespace pgherd::etcd
