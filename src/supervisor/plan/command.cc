#include "supervisor/plan/command.h"

#include <fmt/format.h>

#include "lib/base/command_words.h"
#include "supervisor/plan/texts.h"

namespace pgherd::supervise {

std::vector<std::string> ServiceCommand::words() const {
    std::vector<std::string> all = base;
    all.insert(all.end(), default_arguments.begin(), default_arguments.end());
    return all;
}

std::string ServiceCommand::with_arguments(const std::vector<std::string>& arguments) const {
    std::string text = join_command(base);
    if (!arguments.empty()) text += fmt::format(" [ {} ]", join_command(arguments));
    return text;
}

Result<ServiceCommand> parse_service_command(std::string_view service, std::string_view command) {
    const auto invalid = [&](std::string_view why) {
        return fail(ErrorCode::invalid,
                    fmt::format("cannot parse service {} command: {}", in_quotes(service), why));
    };
    const auto words = split_command(command);
    if (!words) return invalid(words.error().message);
    ServiceCommand result;
    bool inside = false, closed = false;
    for (const std::string& word : *words) {
        if (word == "[") {
            if (result.base.empty()) return invalid("cannot start command with [ ... ] group");
            if (inside || closed) return invalid("cannot nest [ ... ] groups");
            inside = true;
        } else if (word == "]") {
            if (!inside) return invalid("cannot have ] outside of [ ... ] group");
            inside = false;
            closed = true;
        } else if (closed) {
            return invalid("cannot have any arguments after [ ... ] group");
        } else {
            (inside ? result.default_arguments : result.base).push_back(word);
        }
    }
    if (inside) return invalid("cannot find the ] that ends the [ ... ] group");
    if (result.base.empty()) return invalid("command is empty");
    return result;
}

}  // namespace pgherd::supervise
