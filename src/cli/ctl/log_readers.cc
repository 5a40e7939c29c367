#include "cli/ctl/log_readers.h"

#include <cerrno>
#include <cstring>
#include <memory>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include "lib/base/descriptor.h"
#include "lib/base/text.h"
#include "lib/eventloop/complete.h"
#include "supervisor/client/client.h"

namespace pgherd::ctl {
namespace {

constexpr off_t kLogPiece = off_t{64} * 1024;
constexpr Duration kLogPatience = std::chrono::seconds(3);
constexpr Duration kLogAskedEvery = std::chrono::seconds(1);

// What follows the last line end stays in `text`.
Lines take_lines(std::string& text) {
    Lines lines = split(text, '\n');
    text = std::move(lines.back());
    lines.pop_back();
    return lines;
}

class FollowedFile {
  public:
    explicit FollowedFile(std::size_t last) : last_(last) {}

    Result<Lines> read(const std::string& path) {
        const bool first = std::exchange(first_, false);
        // The name is looked at first, so that the last lines of a file that was rotated are not missed.
        struct stat named{}, opened{};
        const bool exists = ::stat(path.c_str(), &named) == 0;
        if (!exists && errno != ENOENT) return cannot_read(path);
        if (file_) read_to_the_end();
        const bool same = file_ && ::fstat(file_.get(), &opened) == 0 && opened.st_ino == named.st_ino &&
                          opened.st_size >= offset_;
        if (exists && !same && S_ISREG(named.st_mode)) {
            file_.reset(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
            if (!file_) return cannot_read(path);
            offset_ = first ? start_of_last_lines(named.st_size) : 0;
            read_to_the_end();
        }
        return take_lines(text_);
    }

  private:
    static Result<Lines> cannot_read(const std::string& path) {
        return fail(fmt::format("cannot read {}: {}", path, std::strerror(errno)));
    }
    std::string piece(off_t from, off_t size) const {
        std::string bytes(static_cast<std::size_t>(size), '\0');
        bytes.resize(static_cast<std::size_t>(
            std::max<ssize_t>(0, ::pread(file_.get(), bytes.data(), bytes.size(), from))));
        return bytes;
    }
    void read_to_the_end() {
        for (std::string bytes = piece(offset_, kLogPiece); !bytes.empty();
             bytes = piece(offset_, kLogPiece)) {
            offset_ += static_cast<off_t>(bytes.size());
            text_ += bytes;
        }
    }
    off_t start_of_last_lines(off_t end) const {
        for (std::size_t line_ends = 0; end > 0;) {
            const off_t from = std::max<off_t>(0, end - kLogPiece);
            const std::string bytes = piece(from, end - from);
            for (std::size_t at = bytes.size(); at > 0; --at)
                if (bytes[at - 1] == '\n' && line_ends++ == last_) return from + static_cast<off_t>(at);
            end = from;
        }
        return 0;
    }

    std::size_t last_;
    bool first_ = true;
    Descriptor file_;
    off_t offset_ = 0;
    std::string text_;  // read, but not handed out yet
};

// For a place that gives the whole end of a log each time.
ReadLines only_new(ReadLines whole) {
    return [whole = std::move(whole), known = Lines(), next = Instant()]() mutable -> Result<Lines> {
        if (boottime_now() < next) return Lines();
        Result<Lines> now = whole();
        next = boottime_now() + kLogAskedEvery;
        if (!now) return now;
        Lines fresh = lines_after(known, *now);
        known = std::move(*now);
        return fresh;
    };
}

}  // namespace

ReadLines file_reader(std::function<std::string()> path, std::size_t last) {
    return
        [path = std::move(path), file = std::make_shared<FollowedFile>(last)] { return file->read(path()); };
}

ReadLines supervisor_reader(EventLoop& loop, std::string socket, std::string service) {
    const auto client = std::make_shared<pebble::Client>(
        loop, pebble::ClientOptions{.socket = std::move(socket), .patience = {}, .deadline = kLogPatience});
    return only_new([client, service = std::move(service)]() -> Result<Lines> {
        std::string text;
        PGHERD_CHECK(client->stream("/v1/logs", {{"services", service}, {"n", "-1"}}, {},
                                    [&](std::string_view chunk) { text += chunk; }));
        Lines lines;
        for (const std::string& line : take_lines(text))
            if (const auto entry = parse_json_object(line))
                lines.push_back(
                    fmt::format("{} [{}] {}", text_in(*entry, "time"), service, text_in(*entry, "message")));
        return lines;
    });
}

ReadLines agent_reader(EventLoop& loop, MemberClient& client, std::string api_url) {
    return only_new([&loop, &client, api_url = std::move(api_url)]() -> Result<Lines> {
        PGHERD_TRY(auto answer, complete(loop, client.call("GET", api_url, "log", "", after(kLogPatience))));
        if (answer.status == 404)
            return fail("it runs Patroni or an earlier pgherd, which do not serve their logs");
        if (answer.status != 200)
            return fail(
                fmt::format("the agent returned status {}: {}", answer.status, printable(trim(answer.body))));
        return take_lines(answer.body);
    });
}

}  // namespace pgherd::ctl
