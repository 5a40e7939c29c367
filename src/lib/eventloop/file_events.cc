#include "lib/eventloop/file_events.h"

#include <array>

#include <boost/asio/buffer.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <sys/inotify.h>
#include <unistd.h>

namespace pgherd {
namespace {

unsigned events_of(Watched what) {
    switch (what) {
        case Watched::file: return IN_ATTRIB | IN_MOVE_SELF;
        case Watched::entries: return IN_CREATE | IN_DELETE | IN_MOVED_TO | IN_CLOSE_WRITE;
        case Watched::content: return IN_MODIFY;
    }
    return 0;
}

}  // namespace

struct FileEvents::Reader : std::enable_shared_from_this<Reader> {
    Reader(boost::asio::io_context& context, Then function)
        : descriptor(context), changed(std::move(function)) {}

    void read() {
        descriptor.async_read_some(boost::asio::buffer(events),
                                   [self = shared_from_this()](boost::system::error_code error, std::size_t) {
                                       if (error || self->closed) return;
                                       self->changed();
                                       if (!self->closed) self->read();
                                   });
    }

    boost::asio::posix::stream_descriptor descriptor;
    Then changed;
    bool closed = false;
    alignas(inotify_event) std::array<char, 4096> events{};
};

FileEvents::FileEvents(EventLoop& loop, const std::string& path, Watched what, Then changed)
    : reader_(std::make_shared<Reader>(loop.context(), std::move(changed))) {
    const int fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    if (fd < 0) return;
    if (inotify_add_watch(fd, path.c_str(), events_of(what)) < 0) {
        ::close(fd);
        return;
    }
    reader_->descriptor.assign(fd);
    reader_->read();
}

bool FileEvents::working() const {
    return reader_->descriptor.is_open();
}

FileEvents::~FileEvents() {
    reader_->closed = true;
    boost::system::error_code ignored;
    reader_->descriptor.close(ignored);
}

}  // namespace pgherd
