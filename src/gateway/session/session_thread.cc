#include "gateway/session/session_thread.h"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <pthread.h>

#include "gateway/session/session.h"

namespace pgherd::gateway {

SessionThread::SessionThread(Board& board, Accounts& accounts, Log& log, ViewPtr view)
    : surroundings_{board, accounts, log, std::move(view)}, thread_([this] {
          ::pthread_setname_np(::pthread_self(), "sessions");
          const auto work = asio::make_work_guard(loop_.context());
          loop_.run();
      }) {}

SessionThread::~SessionThread() {
    loop_.stop();
    thread_.join();
}

void SessionThread::adopt(Descriptor socket, Port port) {
    loop_.post([this, socket = std::move(socket), port]() mutable {
        const auto session =
            std::make_shared<Session>(surroundings_, loop_.context().get_executor(), std::move(socket), port);
        sessions_.insert(session);
        asio::co_spawn(loop_.context(), session->run(), [this, session](const std::exception_ptr& bug) {
            if (bug) std::rethrow_exception(bug);
            sessions_.erase(session);
        });
    });
}

void SessionThread::show(ViewPtr view) {
    loop_.post([this, view = std::move(view)] {
        surroundings_.view = view;
        surroundings_.stored_code.clear();
        surroundings_.successor_is_unfit = false;
        for (const auto& session : sessions_) session->reconsider();
    });
}

}  // namespace pgherd::gateway
