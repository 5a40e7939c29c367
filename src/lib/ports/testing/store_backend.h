// What a test of a Store runs on: a backend with two clients, and calls that wait for their answers.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "lib/ports/clock.h"
#include "lib/ports/store.h"

namespace pgherd {

// A fresh, empty backend; its destruction removes whatever it needed. Stores made by it go before it.
class StoreBackend {
  public:
    virtual ~StoreBackend() = default;
    // Another client of the same backend, independent of the others as another process would be. Null: it
    // cannot be made.
    virtual std::unique_ptr<Store> client() = 0;
    virtual Clock& clock() = 0;
    // Runs the event loop until the condition holds (checked after every step) or `limit` has passed. Gives
    // the condition.
    virtual bool run_until(const std::function<bool()>& condition, Duration limit) = 0;

    // Interrupts the watches of every client in the backend's own way (cuts connections, compacts, restarts),
    // such that changes can be missed if nobody takes care. False: nothing can interrupt this backend.
    virtual bool interrupt() { return false; }
    // The next write, by the client that was made first, is done but its answer gets lost. False: this
    // backend cannot lose an answer on demand.
    virtual bool lose_next_answer() { return false; }

    // How much later than its time to live a lease may end.
    virtual Duration expiry_slack() const { return std::chrono::seconds(2); }
};

struct StoreBackendCase {
    std::string name;
    std::function<std::unique_ptr<StoreBackend>()> make;  // null result: skip (the server is not installed)
};
inline std::ostream& operator<<(std::ostream& out, const StoreBackendCase& c) {
    return out << c.name;
}
inline std::string store_backend_name(const ::testing::TestParamInfo<StoreBackendCase>& info) {
    return info.param.name;
}

// What a watch has delivered, with the checks that hold for every watch.
class WatchLog {
  public:
    explicit WatchLog(Store& store)
        : watch_(store.watch([this](Result<SnapshotPtr> result) { seen(std::move(result)); })) {}

    void end() { watch_.reset(); }
    std::size_t snapshots() const { return snapshots_; }
    bool saw(const std::string& key, const std::optional<std::string>& value) const {
        if (!last_) return false;
        const auto it = last_->records.find(key);
        return it == last_->records.end() ? !value : value == it->second.value;
    }
    std::function<void(const Snapshot&)> on_snapshot;

  private:
    void seen(Result<SnapshotPtr> result) {
        if (!result) {
            EXPECT_FALSE(failing_) << "an interruption was reported twice: " << result.error().message;
            failing_ = true;
            return;
        }
        failing_ = false;
        ++snapshots_;
        ASSERT_TRUE(*result);
        if (last_) EXPECT_GE((*result)->revision, last_->revision) << "the revision went back";
        last_ = *result;
        for (const auto& [key, record] : last_->records) {
            EXPECT_LE(record.created, record.modified) << key;
            EXPECT_LE(record.modified, last_->revision) << key;
        }
        if (on_snapshot) on_snapshot(*last_);
    }

    bool failing_ = false;
    std::size_t snapshots_ = 0;
    SnapshotPtr last_;
    std::unique_ptr<Watch> watch_;
};

class StoreConformance : public ::testing::TestWithParam<StoreBackendCase> {
  protected:
    static constexpr Duration kLimit = std::chrono::seconds(20);
    // Long enough for a slow machine, far too short for a poll to be mistaken for an event … of a watch of 1
    // s and more.
    static constexpr Duration kPrompt = std::chrono::milliseconds(900);

    void SetUp() override {
        backend_ = GetParam().make();
        if (!backend_) GTEST_SKIP() << GetParam().name << " is not available here";
        a_ = backend_->client();
        b_ = backend_->client();
        ASSERT_TRUE(a_ && b_);
    }
    void TearDown() override {
        a_.reset();
        b_.reset();
        backend_.reset();
    }

    // Starts a call and runs the loop until it has answered.
    template <class T, class Call>
    Result<T> wait(Call call, Duration limit = kLimit) {
        auto answer = std::make_shared<std::optional<Result<T>>>();
        bool inside = true;
        call(backend_->clock().now() + limit, [answer, &inside](Result<T> result) {
            EXPECT_FALSE(inside) << "answered from inside the call";
            EXPECT_FALSE(answer->has_value()) << "answered twice";
            answer->emplace(std::move(result));
        });
        inside = false;
        if (!run_until([&] { return answer->has_value(); }, limit + kLimit)) return fail("no answer");
        return std::move(**answer);
    }
    bool run_until(const std::function<bool()>& condition, Duration limit = kLimit) {
        return backend_->run_until(condition, limit);
    }
    void pass(Duration time) {
        const Instant end = backend_->clock().now() + time;
        const Timer timer = backend_->clock().call_at(end, [] {});
        run_until([&] { return backend_->clock().now() >= end; }, time + kLimit);
    }

    Result<Revision> swap(Store& store, Swap what, Duration limit = kLimit) {
        return wait<Revision>([&](Instant d, auto done) { store.swap(std::move(what), d, std::move(done)); },
                              limit);
    }
    Result<Revision> put(Store& store, std::string key, std::string value, LeaseId lease = {}) {
        return swap(store, {std::move(key), Always{}, std::move(value), lease});
    }
    Result<Revision> erase(Store& store, std::string key) {
        return swap(store, {std::move(key), Always{}, std::nullopt, {}});
    }
    Result<SnapshotPtr> load(Store& store) {
        return wait<SnapshotPtr>([&](Instant d, auto done) { store.load(d, std::move(done)); });
    }
    // The record as a fresh read shows it.
    std::optional<Record> read(Store& store, const std::string& key) {
        const auto snapshot = load(store);
        EXPECT_TRUE(snapshot) << (snapshot ? "" : snapshot.error().message);
        if (!snapshot) return std::nullopt;
        const auto it = (*snapshot)->records.find(key);
        return it == (*snapshot)->records.end() ? std::nullopt : std::optional(it->second);
    }
    std::optional<std::string> value(Store& store, const std::string& key) {
        const auto record = read(store, key);
        return record ? std::optional(record->value) : std::nullopt;
    }
    Result<LeaseId> grant(Store& store, Duration ttl) {
        return wait<LeaseId>([&](Instant d, auto done) { store.grant(ttl, d, std::move(done)); });
    }
    Result<Duration> keep(Store& store, LeaseId lease) {
        return wait<Duration>([&](Instant d, auto done) { store.keep(lease, d, std::move(done)); });
    }
    Status revoke(Store& store, LeaseId lease) {
        return wait<void>([&](Instant d, auto done) { store.revoke(lease, d, std::move(done)); });
    }

    template <class T>
    static ::testing::AssertionResult failed(const Result<T>& result, ErrorCode code) {
        if (result) return ::testing::AssertionFailure() << "it succeeded";
        if (result.error().code != code || result.error().maybe_done())
            return ::testing::AssertionFailure()
                   << to_string(result.error().code) << ": " << result.error().message
                   << (result.error().maybe_done() ? " (maybe done)" : "");
        if (result.error().message.empty())
            return ::testing::AssertionFailure() << "an error without a message";
        return ::testing::AssertionSuccess();
    }
    template <class T>
    static ::testing::AssertionResult succeeded(const Result<T>& result) {
        if (result) return ::testing::AssertionSuccess();
        return ::testing::AssertionFailure()
               << to_string(result.error().code) << ": " << result.error().message;
    }

    std::unique_ptr<StoreBackend> backend_;
    std::unique_ptr<Store> a_;
    std::unique_ptr<Store> b_;
};

}  // namespace pgherd
