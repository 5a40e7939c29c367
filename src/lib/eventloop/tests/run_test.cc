#include "lib/eventloop/run.h"

#include <memory>

#include <gtest/gtest.h>

#include "lib/eventloop/async.h"
#include "lib/eventloop/spawn.h"

namespace pgherd {
namespace {

asio::awaitable<void> hold_and_wait([[maybe_unused]] std::shared_ptr<int> held, Notifier* news) {
    co_await news->wait(Instant::max());
}

TEST(RunToTheEnd, DestroysWaitingCoroutinesWhileWhatTheyReferToExists) {
    const auto held = std::make_shared<int>();
    EventLoop loop;
    Notifier news;
    spawn(loop, hold_and_wait(held, &news));
    const Timer stop = loop.clock().call_at(after(std::chrono::milliseconds(1)), [&] {
        EXPECT_EQ(held.use_count(), 2);
        loop.stop();
    });
    run_to_the_end(loop);
    EXPECT_EQ(held.use_count(), 1);
}

}  // namespace
}  // namespace pgherd
