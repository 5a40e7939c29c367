#include "steward/checks/damage_watch.h"

#include <algorithm>
#include <set>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/formats/data_page.h"
#include "postgres/host/identity.h"
#include "steward/checks/peer_files.h"
#include "steward/checks/shared_tablespaces.h"
#include "steward/checks/suspect_review.h"
#include "steward/checks/vitals_queries.h"
#include "steward/policy/accounts.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr std::int64_t kDefaultScanRate = 2 << 20;  // bytes a second
constexpr std::int64_t kUrgentScanFactor = 4;
constexpr std::uint64_t kSliceBytes = 64 << 20;
constexpr Duration kShortestPass = 30s;
constexpr Duration kPausePerFile = 10ms;  // between two comparisons
constexpr Duration kQuickReview = 2s;
constexpr Duration kSlowReview = 15s;
constexpr int kQuickReviews = 5;
constexpr Duration kAfterFailure = 10s;
constexpr int kFailedAttempts = 6;
constexpr std::size_t kMostSuspects = 5000;

std::int64_t scan_rate(const Situation& now) {
    const auto found = now.config.parameters.find("pgherd.scan_rate");
    return found == now.config.parameters.end() ? kDefaultScanRate
                                                : parse_bytes(found->second).value_or(kDefaultScanRate);
}

std::string ledger_path(const Tools& tools) {
    return tools.settings.directory + "/integrity.json";
}

bool has_usual_layout(const care::ServerVitals& vitals) {
    return vitals.is("block_size", std::to_string(postgres::kDataPageSize)) &&
           vitals.is("segment_size", "1GB");
}

}  // namespace

void fields(Codec& codec, DamageLedger& ledger) {
    codec.field("suspects", ledger.suspects);
    codec.field("scan_path", ledger.cursor.path);
    codec.field("scan_block", ledger.cursor.block);
    codec.field("failure_before_scan", ledger.failure_before_scan);
    codec.field("failure_before_complete_scan", ledger.failure_before_complete_scan);
}

DamageWatch::DamageWatch(const Tools& tools, ServerWatch& server)
    : tools_(tools), server_(server), worker_(tools.loop, "integrity", 1) {}

asio::awaitable<void> DamageWatch::run(News& news, std::function<void()> changed) {
    // The ledger has the damage that was found before, and must not be replaced unread.
    for (Status loaded = load(); !loaded; loaded = load()) {
        not_checked_ = loaded.error().message;
        changed();
        co_await pause_for(kAfterFailure);
    }
    if (!std::exchange(not_checked_, "").empty()) changed();
    while (true) {
        if (!server_.is_current() || !has_usual_layout(*server_.vitals())) {
            co_await server_.wait(Instant::max());
            continue;
        }
        notice_start_or_failure();
        const SituationPtr now = news.latest();
        const Instant count_due =
            server_.last_activity() > counted_ ? counted_ + kShortestPass : Instant::max();
        if (boottime_now() >= count_due) {
            co_await notice_writes(now);
            continue;
        }
        Instant next =
            std::min({count_due, scan_due(*now), ledger_.suspects.empty() ? Instant::max() : next_review_});
        if (choose_peer(*now))
            next = std::min(next, due(comparison_));
        else if (comparison_.urgent && now->members.size() > 1)
            next = std::min(next, after(kQuickReview));
        if (boottime_now() < next) {
            co_await server_.wait(next);
            continue;
        }
        const Status done = co_await work(now);
        failures_ = done ? 0 : failures_ + 1;
        not_checked_ = failures_ >= kFailedAttempts ? done.error().message : "";
        co_await save();
        changed();
        if (!done) co_await pause_for(failures_ < kFailedAttempts ? kAfterFailure : 6 * kAfterFailure);
    }
}

Instant DamageWatch::due(const Pace& pace) const {
    if (pace.urgent) return {};
    return pace.ended + care::pause_after_pass(pace.ended - last_write_, pace.shortest, pace.longest);
}

Instant DamageWatch::scan_due(const Situation& now) const {
    if (scan_rate(now) <= 0) return Instant::max();
    return ledger_.cursor.path.empty() ? due(scan_) : next_slice_;
}

// Further checksum failures while the damage is known are no reason for another scan.
void DamageWatch::notice_start_or_failure() {
    const care::ServerVitals& vitals = *server_.vitals();
    if (vitals.last_checksum_failure > ledger_.failure_before_scan &&
        std::ranges::all_of(ledger_.suspects, &care::Suspect::needs_peer))
        scan_.urgent = true;
    if (std::exchange(started_, vitals.started) == vitals.started) return;
    scan_.urgent = comparison_.urgent = true;
    for (care::Suspect& one : ledger_.suspects) one.horizon = {};
    next_review_ = {};
    reviews_ = 0;
}

Async<std::string> DamageWatch::count_writes(SituationPtr now) {
    std::unique_ptr<sql::Connection> primary;
    if (!server_.vitals()->standby) {
        PGHERD_CO_TRY(primary, co_await enter_as_guest(tools_, std::string(care::kHomeDatabase)));
    } else if (const api::ClusterMember* peer = choose_peer(*now); peer && !now->config.standby_cluster) {
        PGHERD_CO_TRY(primary, co_await log_in_to_peer(tools_, *peer));
    } else {
        co_return fail("no primary is reachable");
    }
    co_return co_await read_write_counts(*primary);
}

// Not every transaction is worth another pass: a minute after initdb, autovacuum analyzes template1. If the
// primary's counters are unavailable, every transaction counts.
asio::awaitable<void> DamageWatch::notice_writes(SituationPtr now) {
    const Instant activity = server_.last_activity();
    counted_ = boottime_now();
    const std::string counts = (co_await count_writes(std::move(now))).value_or("");
    if (std::exchange(write_counts_, counts) != counts || counts.empty()) last_write_ = activity;
}

DataFiles DamageWatch::files() const {
    return {tools_.data_dir(), tools_.data_major(), server_.vitals()->is("data_checksums", "on")};
}

// Most zeroed pages are harmless, so they must not crowd out the others.
void DamageWatch::suspect(std::vector<care::Suspect> more) {
    std::set<std::pair<std::string, std::uint32_t>> known;
    for (const care::Suspect& one : ledger_.suspects) known.emplace(one.path, one.block);
    for (care::Suspect& one : more) {
        const std::size_t most = one.state == care::PageState::zeros ? kMostSuspects / 2 : kMostSuspects;
        if (ledger_.suspects.size() >= most || known.contains({one.path, one.block})) continue;
        ledger_.suspects.push_back(std::move(one));
        next_review_ = {};
        reviews_ = 0;
    }
}

// A step that fails does not keep the others from running.
Async<void> DamageWatch::work(SituationPtr now) {
    Status all;
    if (boottime_now() >= scan_due(*now)) all = co_await scan(scan_rate(*now));
    const auto review_is_due = [&] { return !ledger_.suspects.empty() && boottime_now() >= next_review_; };
    const bool compares = boottime_now() >= due(comparison_);
    std::unique_ptr<sql::Connection> peer;
    if (const api::ClusterMember* member = choose_peer(*now);
        member && (compares ||
                   (review_is_due() && std::ranges::any_of(ledger_.suspects, &care::Suspect::needs_peer)))) {
        auto opened = co_await log_in_to_peer(tools_, *member);
        Status compared = opened ? Status() : std::unexpected(opened.error());
        if (opened && compares) compared = co_await compare(**opened);
        if (compared)
            peer = std::move(*opened);
        else
            all = std::unexpected(with_context(compared.error(), "cannot compare them with " + member->name));
    }
    if (review_is_due()) PGHERD_CO_CHECK(co_await review(peer.get()));
    if (!server_.vitals()->standby) {
        shared_tablespaces_.clear();
    } else if (compares && peer) {
        PGHERD_CO_TRY(shared_tablespaces_, co_await find_shared_tablespaces(tools_, worker_, now));
    }
    co_return all;
}

Async<void> DamageWatch::scan(std::int64_t rate) {
    if (ledger_.cursor.path.empty()) ledger_.failure_before_scan = server_.vitals()->last_checksum_failure;
    auto read = [files = files(), from = ledger_.cursor] { return scan_pages(files, from, kSliceBytes); };
    PGHERD_CO_TRY(ScanSlice slice, co_await on_disk(worker_, std::move(read)));
    suspect(std::move(slice.suspects));
    ledger_.cursor = slice.next;
    const Duration pause = 1ms * (1000 * static_cast<std::int64_t>(slice.bytes) / rate);
    next_slice_ = after(scan_.urgent ? pause / kUrgentScanFactor : pause);
    if (!ledger_.cursor.path.empty()) co_return Status{};
    ledger_.failure_before_complete_scan = ledger_.failure_before_scan;
    scan_ = {scan_.longest, boottime_now(), std::max(kShortestPass, pause), false};
    co_return Status{};
}

Async<void> DamageWatch::compare(sql::Connection& peer) {
    PGHERD_CO_TRY(const auto directories, co_await peer_directories(peer, tools_.data_major()));
    std::int64_t count = 0;
    for (const std::string& directory : directories) {
        PGHERD_CO_TRY(const care::FileSizes theirs, co_await peer_sizes(peer, directory));
        auto read = [files = files(), directory, theirs] { return own_sizes(files, directory, theirs); };
        PGHERD_CO_TRY(const care::FileSizes own, co_await on_disk(worker_, std::move(read)));
        suspect(care::find_absent_pages(directory, own, theirs, postgres::kDataPageSize));
        count += std::ssize(theirs);
    }
    comparison_ = {comparison_.longest, boottime_now(), std::max(kShortestPass, count * kPausePerFile),
                   false};
    co_return Status{};
}

Async<void> DamageWatch::review(sql::Connection* peer) {
    PGHERD_CO_TRY(ledger_.suspects,
                  co_await review_suspects(tools_, worker_, files(), peer, ledger_.suspects));
    next_review_ = after(++reviews_ < kQuickReviews ? kQuickReview : kSlowReview);
    co_return Status{};
}

Status DamageWatch::load() {
    PGHERD_TRY(const auto text, read_if_there(ledger_path(tools_)));
    saved_ = text.value_or("{}");
    ledger_ = parse_as<DamageLedger>(saved_).value_or(DamageLedger{});
    return {};
}

// A full disk must not keep the check from working, so a failure is ignored. The next change tries again.
asio::awaitable<void> DamageWatch::save() {
    DamageLedger kept = ledger_;
    std::erase_if(kept.suspects, [](const care::Suspect& one) { return !one.is_damage(); });
    const std::string text = write_json(kept);
    if (text == saved_) co_return;
    auto write = [text, user = tools_.settings.agent.postgres.run_as, directory = tools_.settings.directory,
                  path = ledger_path(tools_)]() -> Status {
        PGHERD_TRY(const auto identity, postgres::find_identity(user));
        PGHERD_CHECK(postgres::make_directory(identity, directory));
        return postgres::write_file(identity, path, text, 0600, Sync::later);
    };
    if (co_await on_disk(worker_, std::move(write))) saved_ = text;
}

care::Finding DamageWatch::finding(const Situation& now) const {
    care::IntegrityFacts facts{.member = now.self,
                               .primary = now.beside_primary(),
                               .has_peers = now.members.size() > 1,
                               .suspects = ledger_.suspects,
                               .shared_tablespaces = shared_tablespaces_,
                               .not_checked = not_checked_};
    if (const auto& vitals = server_.vitals()) {
        facts.checksum_failures = vitals->checksum_failures;
        facts.since_checksum_failure = wall_now() - WallTime(1s * vitals->last_checksum_failure);
        facts.scanned_since_failure = ledger_.failure_before_complete_scan >= vitals->last_checksum_failure;
        facts.checksums = !vitals->is("data_checksums", "off");
        if (!has_usual_layout(*vitals))
            facts.not_checked = "PostgreSQL was built with another block or segment size";
    }
    return care::judge_integrity(facts);
}

}  // namespace pgherd::steward
