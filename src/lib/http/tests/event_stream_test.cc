// Readers of an event stream: what they get, and what a slow one costs.
#include "lib/http/event_stream.h"

#include "http_testing.h"
#include "lib/http/event_reader.h"

namespace pgherd {
namespace {

class EventStreamTest : public HttpTest {
  protected:
    void serve_events(EventStreamOptions options = {}) {
        stream_ =
            std::make_unique<EventStream>([this](std::string& last_id) { return next(last_id); }, options);
        auto server = HttpServer::listen(
            loop_, HttpServerOptions{.listen = {"127.0.0.1", 0}},
            [this](std::shared_ptr<ServerExchange> exchange) { return stream_->serve(std::move(exchange)); });
        ASSERT_TRUE(server) << server.error().message;
        server_ = std::move(*server);
    }
    // Ids are numbers; an event is as long as `size_`.
    std::string next(std::string& last_id) {
        const int last = last_id.empty() ? 0 : std::stoi(last_id);
        if (last >= happened_) return {};
        last_id = std::to_string(last + 1);
        sent_ += size_;
        return fmt::format("id: {}\ndata: {}\n\n", last_id, std::string(size_, 'x'));
    }
    void happen(int count) {
        happened_ += count;
        stream_->notify();
    }

    std::unique_ptr<EventStream> stream_;
    int happened_ = 0;
    std::size_t size_ = 1;
    std::size_t sent_ = 0;
};

TEST_F(EventStreamTest, SendsWhatHappensAndGoesOnWhereAReaderWas) {
    serve_events();
    happen(2);
    RawSocket socket(loop_, server_->port());
    socket.send("GET /events HTTP/1.1\r\n\r\n");
    const std::string head = socket.receive("\r\n\r\n");
    EXPECT_NE(head.find("Content-Type: text/event-stream\r\n"), std::string::npos);
    EXPECT_NE(head.find("Cache-Control: no-cache\r\n"), std::string::npos);
    EXPECT_NE(socket.receive("id: 2\ndata: x\n\n").find("retry: 1000\n\nid: 1\ndata: x\n\n"),
              std::string::npos);
    happen(1);
    EXPECT_NE(socket.receive("id: 3\ndata: x\n\n"), "");

    RawSocket again(loop_, server_->port());
    again.send("GET /events HTTP/1.1\r\nLast-Event-ID: 2\r\n\r\n");
    EXPECT_EQ(again.receive("id: 3\ndata: x\n\n").find("id: 1"), std::string::npos);
}

TEST_F(EventStreamTest, ShowsThatItLivesWhileNothingHappens) {
    serve_events({.heartbeat = std::chrono::milliseconds(20)});
    RawSocket socket(loop_, server_->port());
    socket.send("GET /events HTTP/1.1\r\n\r\n");
    EXPECT_TRUE(socket.receive("\n:\n\n").ends_with("\n:\n\n"));
}

TEST_F(EventStreamTest, IsNotHeldUpByAReaderThatTakesNothing) {
    serve_events();
    size_ = 60'000;
    RawSocket slow(loop_, server_->port());
    slow.send("GET /events HTTP/1.1\r\n\r\n");
    ASSERT_TRUE(slow.receive("\r\n\r\n").starts_with("HTTP/1.1 200"));
    happen(2000);
    std::size_t before = 1;
    loop_.run_until([&] { return std::exchange(before, sent_) == sent_ && sent_ > 0; }, kLimit);
    loop_.run_until([] { return false; }, std::chrono::milliseconds(200));
    EXPECT_LT(sent_, 30'000'000u) << "what the kernel holds, and one piece";
    RawSocket quick(loop_, server_->port());
    quick.send("GET /events HTTP/1.1\r\nLast-Event-ID: 1999\r\n\r\n");
    EXPECT_NE(quick.receive("id: 2000\n").find("id: 2000\n"), std::string::npos);
}

TEST_F(EventStreamTest, RefusesMoreReadersThanItHasRoomForUntilOneGoes) {
    serve_events({.max_readers = 1});
    const auto ask = [&](RawSocket& socket) {
        socket.send("GET /events HTTP/1.1\r\n\r\n");
        return socket.receive("\r\n\r\n").substr(0, 12);
    };
    {
        RawSocket first(loop_, server_->port());
        EXPECT_EQ(ask(first), "HTTP/1.1 200");
        RawSocket second(loop_, server_->port());
        EXPECT_EQ(ask(second), "HTTP/1.1 503");
    }
    EXPECT_TRUE(loop_.run_until([&] { return server_->connections() == 0; }, kLimit));
    RawSocket third(loop_, server_->port());
    EXPECT_EQ(ask(third), "HTTP/1.1 200");
}

TEST_F(EventStreamTest, IsFollowedOnAnotherServerWhenOneHasNoEventsOrGoes) {
    serve();  // answers, but with no events
    const std::string without = url("/events");
    const std::unique_ptr<HttpServer> plain = std::move(server_);
    serve_events();
    const std::unique_ptr<HttpServer> first = std::move(server_);
    const std::string first_url = fmt::format("http://127.0.0.1:{}/events", first->port());
    serve_events();
    happen(2);
    HttpClient client(loop_);
    std::vector<std::string> ids;
    EventReader reader(loop_, client, [&](const ServerEvent& event) { ids.push_back(event.id); });
    reader.follow({without, url("/events")}, {});
    ASSERT_TRUE(loop_.run_until([&] { return ids.size() == 2; }, kLimit));
    EXPECT_TRUE(reader.connected());
    server_.reset();
    ASSERT_TRUE(loop_.run_until([&] { return !reader.connected(); }, kLimit));
    reader.follow({without, first_url}, {});
    happen(1);
    ASSERT_TRUE(loop_.run_until([&] { return ids.size() == 3; }, kLimit));
    EXPECT_EQ(ids, (std::vector<std::string>{"1", "2", "3"})) << "it goes on where it was";
}

}  // namespace
}  // namespace pgherd
