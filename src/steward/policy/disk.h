// How full this member's volumes are, when they will be full, and what becomes of the reserve.
//
// The reserve is a file of zeros on the volume of the data directory. When that volume is full, PostgreSQL
// can neither finish a checkpoint nor start again, and nobody can repair anything. Then the file is given
// back. It buys time once, so it goes only when no other member can take over, or one has done so. It is made
// again when there is room for it twice over.
//
// A running primary does not get all of it, because the table that has filled the volume would take that,
// too. The last part is kept for the restart after PostgreSQL has run out of space for its WAL. What
// that restart leaves over is taken back at once, for the same reason.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/time.h"

namespace pgherd::care {

// A volume with less room than this, in bytes, is full: PostgreSQL writes its log in files of this size.
inline constexpr std::int64_t kFull = 16 * 1024 * 1024;

struct Reading {
    Instant at;
    std::int64_t free = 0;  // bytes that are free, or would be without the reserve
};

// Adds what was read now. Old readings are dropped, so that there are never many of them.
void add_reading(std::vector<Reading>& readings, Reading now);
// When nothing will be free if it goes on as in these readings, the oldest first; nothing if it does not
// fill.
std::optional<Duration> full_in(std::span<const Reading> readings);

struct Volume {
    std::vector<std::string> holds;  // "data", "wal", "tablespace fast"
    std::int64_t size = 0;           // bytes
    std::int64_t free = 0;
    std::optional<Duration> full_in;
    std::int64_t inodes = 0;  // 0 = the file system has no fixed number
    std::int64_t free_inodes = 0;
    std::string fault = {};  // why writes fail, if they do
};
// It is full, has run out of inodes, or has a fault.
bool refuses_writes(const Volume& volume);
// For people. It changes seldom, as each new text is logged.
std::string describe(const Volume& volume);
// Less than a tenth of its space or of its inodes is free, or it will be full within a day.
bool runs_low(const Volume& volume);
// When to look again: before a fast writer can have filled the volume.
Duration next_look(std::span<const Volume> volumes);

enum class LocalServer {
    in_recovery,
    primary,  // accepts writes
    down,
};
struct ReserveFacts {
    std::int64_t wished = 0;     // bytes; 0 = no reserve
    std::int64_t held = 0;       // size of the file; 0 = there is none
    std::int64_t free = 0;       // beside it
    Duration full_for{};         // how long the volume has been full
    bool another_leads = false;  // the primary is another member
    bool others_run = false;     // there are members that could take over
    LocalServer server = LocalServer::in_recovery;
    bool just_recovered = false;  // it is a primary for the first time since the reserve was released
};
// The bytes of a reserve that a running primary does not get.
std::int64_t restart_part(std::int64_t wished);
enum class ReserveOrder { keep, make, hold_a_part, give_back };
struct ReserveDecision {
    std::string_view rule;
    ReserveOrder order;
    std::int64_t size;  // of the file afterwards
};
ReserveDecision decide_reserve(const ReserveFacts& facts);

}  // namespace pgherd::care
