// The command of a service: words without a shell, and Pebble's default arguments.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.h"

namespace pgherd::supervise {

// `base words [ default arguments ]`
struct ServiceCommand {
    std::vector<std::string> base;
    std::vector<std::string> default_arguments;

    std::vector<std::string> words() const;
    // With `arguments` instead of the default ones.
    std::string with_arguments(const std::vector<std::string>& arguments) const;
};
Result<ServiceCommand> parse_service_command(std::string_view service, std::string_view command);

}  // namespace pgherd::supervise
