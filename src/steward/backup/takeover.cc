#include "steward/backup/takeover.h"

#include <fmt/format.h>

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kBetweenRequests = 50ms;
constexpr Duration kLongestTakeover = 5min;

// PostgreSQL is stopped for the exchange, so the agent may also say that it does not lead.
bool will_pass(const Result<api::Reply>& reply, const Situation& now) {
    if (!reply || reply->reason == api::Reason::busy) return true;
    return reply->reason == api::Reason::not_leader && now.primary.value_or(now.self) == now.self;
}

}  // namespace

Async<Achievement> Takeover::run(Restored restored, bool resumed) {
    using Exchange = BackupWork::Exchange;
    const api::Request request{
        "POST", "restart", to_text(JsonObject{{"restored_timeline", restored.timeline}, {"timeout", 120}}),
        kLongestTakeover};
    bool reply_was_lost = resumed;
    for (const Instant deadline = clock.now() + kLongestTakeover;
         work.exchange(restored) != Exchange::done;) {
        if (work.exchange(restored) == Exchange::outdated)
            co_return fail("nothing was restored because PostgreSQL was upgraded in the meantime");
        const auto reply = co_await agent.call(request);
        // The exchange for an earlier request may have ended while this one was on its way.
        if ((reply && reply->ok()) || work.exchange(restored) == Exchange::done) break;
        reply_was_lost = reply_was_lost || !reply;
        if (will_pass(reply, *news.latest()) && clock.now() < deadline) {
            co_await pause_for(clock, kBetweenRequests);
            continue;
        }
        // An agent that died after the exchange has started the restored data, and finds no other to
        // exchange.
        const bool leads_with_it = reply && reply->reason == api::Reason::attempt_failed &&
                                   work.exchange(restored) == Exchange::unfinished;
        if (!reply_was_lost || !leads_with_it)
            co_return fail("could not switch to the restored data: " + api::accepted(reply).error().message);
        PGHERD_CO_CHECK(co_await work.clear_restore());
    }
    co_return Achievement{fmt::format("the cluster was restored to {}; the previous data is kept in {}{}",
                                      restored.target, work.former_data(),
                                      restored.note.empty() ? "" : ". Note: " + restored.note)};
}

void fields(Codec& codec, Restored& restored) {
    codec.always("timeline", restored.timeline);
    codec.always("target", restored.target);
    codec.field("note", restored.note);
}

}  // namespace pgherd::steward
