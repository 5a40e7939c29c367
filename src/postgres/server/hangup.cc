#include "postgres/server/hangup.h"

#include <csignal>
#include <cstdlib>

#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/text.h"

namespace pgherd::postgres {

namespace {
// Whoever is busy passes the top of its loop far more often than this.
constexpr Duration kOneTurn = std::chrono::milliseconds(100);
}  // namespace

void HangupWatch::look(const std::string& pid) {
    look_ = look_at(pid);
    if (look_ == Look::unhandled)
        since_.reset();
    else if (!since_)
        since_ = boottime_now();
    // The signal may arrive just after this look, so the time until the server's answer does not count.
    turned_ = since_ && boottime_now() - *since_ >= kOneTurn;
}

// If the process cannot be read, the answer of the server has to do.
HangupWatch::Look HangupWatch::look_at(const std::string& pid) {
    const auto text = read_file(fmt::format("/proc/{}/status", pid));
    if (!text) return Look::asleep;
    bool asleep = false, pending = false;
    for (const auto& line : split(*text, '\n')) {
        const auto colon = line.find(':');
        if (colon == std::string::npos) continue;
        const std::string name = line.substr(0, colon), value(trim(line.substr(colon + 1)));
        if (name == "State") asleep = value.starts_with('S');
        // A stopped process may have taken the signal without running its handler.
        if (name == "State" && value.starts_with('T')) return Look::unhandled;
        if (name == "SigPnd" || name == "ShdPnd")
            pending = pending || (std::strtoull(value.c_str(), nullptr, 16) >> (SIGHUP - 1) & 1) != 0;
    }
    return pending ? Look::unhandled : asleep ? Look::asleep : Look::running;
}

}  // namespace pgherd::postgres
