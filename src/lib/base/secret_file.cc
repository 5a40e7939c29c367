#include "lib/base/secret_file.h"

#include <fmt/format.h>

#include "lib/base/characters.h"
#include "lib/base/files.h"
#include "lib/base/text.h"

namespace pgherd {
namespace {

constexpr std::size_t kLargestSecretFile = std::size_t{1} << 20U;

std::string doubt_about(std::string_view secret, std::string_view rest) {
    if (trim(secret) != secret)
        return fmt::format("{} with a space or a tab, which is treated as part of the secret",
                           trim(secret.substr(0, 1)).empty() ? "begins" : "ends");
    if (const auto name = find_invisible_character(secret))
        return fmt::format("contains {}, which is treated as part of the secret", *name);
    return trim(rest).empty() ? "" : "has more than one line, and only the first is used";
}

}  // namespace

std::string first_line(const std::string& bytes) {
    const std::string text = decode_text(bytes);
    return text.substr(0, text.find_first_of("\r\n"));
}

Result<SecretFile> read_secret_file(const std::string& path, std::string_view what) {
    PGHERD_TRY(const std::string bytes, read_file(path, what, kLargestSecretFile));
    const std::string text = decode_text(bytes);
    const std::string& exact = bytes.starts_with(kByteOrderMark) ? bytes : text;
    SecretFile file{.secret = first_line(bytes), .exact_line = exact.substr(0, exact.find('\n'))};
    if (file.secret.empty()) return invalid(fmt::format("the first line of {} is empty", path));
    if (file.secret.contains('\0'))
        return invalid(fmt::format("{} {} contains a zero byte; save it as UTF-8 text", what, path));
    if (const std::string doubt = doubt_about(file.secret, text.substr(file.secret.size())); !doubt.empty())
        file.warning = fmt::format("{} {} {}", what, path, doubt);
    return file;
}

}  // namespace pgherd
