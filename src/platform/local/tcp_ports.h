// Which TCP ports of this machine are taken, and by whom.
//
// Seconds pass until members listen on the ports that were chosen for them. So a port that was found free is
// claimed until this process ends, and another `up` that chooses meanwhile passes it over.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/result.h"

namespace pgherd::local {

// For a listener on 127.0.0.1. Then it is claimed.
bool port_is_free(std::uint16_t port);

// Ports for `count` members: `given` (one = the first of a block), which must be free, or else `remembered`,
// or the first free block from `first` on. Never one of `avoid`.
struct PortWish {
    std::string option;  // "--port", for messages
    std::vector<std::uint16_t> given;
    std::vector<std::uint16_t> remembered;
    std::uint16_t first = 0;
};
struct PortChoice {
    std::vector<std::uint16_t> ports;
    std::string remark;  // not the usual ones, and why; empty otherwise
};
Result<PortChoice> choose_ports(const PortWish& wish, int count,
                                const std::vector<std::uint16_t>& avoid = {});

}  // namespace pgherd::local
