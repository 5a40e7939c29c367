// What is wrong with a repository, in an administrator's words.
//
// pgBackRest has one error code for a full disk, a read-only mount and a missing permission, and another for
// most answers of an S3 server. So the cause is taken from the text of its messages, which are not
// translated.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "postgres/backups/catalog.h"

namespace pgherd::care {

// The error in the output of a failed command, on one line.
std::optional<std::string> error_in(std::string_view output);
// Joins the lines of a message, without their indentation and without quoted lines of files.
std::string one_line(std::string_view text);

enum class Fault : std::uint8_t {
    other,
    corrupt,      // a file is missing, or its content is wrong
    full,         // removing backups helps
    refuses,      // read-only, or a permission is missing; other files may be readable
    unreachable,  // also for wrong credentials: no file can be read
};
Fault fault_in(std::string_view text);
inline bool says_full(std::string_view text) {
    return fault_in(text) == Fault::full;
}
// Whether a file could not be written. For a restore, that is the fault of this machine.
bool failed_to_write(std::string_view text);
// In the error of a command that has exceeded its time limit.
inline constexpr std::string_view kNoAnswer = "no answer within";

// `repository "s3" is full: …`, followed by the text.
std::string describe_trouble(const Repository& repository, std::string_view text);
// The same for a message of `archive-push`, which names the repository by its number.
std::string describe_refusal(const std::vector<Repository>& repositories, std::string_view text);

}  // namespace pgherd::care
