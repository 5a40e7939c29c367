#include "lib/eventloop/run.h"

#include <boost/asio/io_context.hpp>

namespace pgherd {
namespace {

// Asio offers this first half of a context's destruction only to derived classes.
struct ContextAccess : boost::asio::execution_context {
    using execution_context::shutdown;
};

}  // namespace

void run_to_the_end(EventLoop& loop) {
    loop.run();
    (loop.context().*&ContextAccess::shutdown)();
}

}  // namespace pgherd
