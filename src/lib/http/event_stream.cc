#include "lib/http/event_stream.h"

#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "lib/eventloop/wakeup.h"

namespace pgherd {

namespace asio = boost::asio;

asio::awaitable<void> EventStream::serve(std::shared_ptr<ServerExchange> exchange, HttpResponse head,
                                         bool privileged) {
    std::erase_if(readers_, [](const auto& reader) { return reader.expired(); });
    if (readers_.size() >= options_.max_readers + (privileged ? options_.reserved : 0)) {
        co_await exchange->answer(
            {503, "too many event stream clients\n", "text/plain", {{"Retry-After", "10"}}});
        co_return;
    }
    const auto news = std::make_shared<Wakeup>(co_await asio::this_coro::executor);
    readers_.push_back(news);
    exchange->lift_time_limits();
    exchange->on_gone([weak = std::weak_ptr(news)] {
        if (const auto reader = weak.lock()) reader->notify();
    });
    head.status = 200;
    head.content_type = "text/event-stream";
    head.headers.emplace_back("Cache-Control", "no-cache");
    if (!co_await exchange->begin(std::move(head))) co_return;
    const auto& headers = exchange->request().headers;
    const auto known = headers.find("last-event-id");
    std::string last_id = known == headers.end() ? "" : known->second;
    // How long a browser waits before it connects again.
    std::string text = "retry: 1000\n\n";
    while (!exchange->gone()) {
        text += next_(last_id);
        // All readers get their comments at the same moments, so the process wakes once for all of them.
        const Duration pause = options_.heartbeat - boottime_now().time_since_epoch() % options_.heartbeat;
        if (text.empty() && !co_await news->wait_for(pause)) text = ":\n\n";
        if (!text.empty() && !co_await exchange->write(text)) co_return;
        text.clear();
    }
}

void EventStream::notify() {
    for (const auto& reader : readers_)
        if (const auto waiting = reader.lock()) waiting->notify();
}

}  // namespace pgherd
