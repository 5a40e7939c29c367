#include "supervisor/daemon/options.h"

#include <cstdlib>
#include <span>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "supervisor/arguments/arguments.h"

namespace pgherd::supervisor {
namespace {

using pebble_cli::Arguments;
using pebble_cli::OptionSpec;

constexpr std::uint64_t kMaxLogFiles = 1000;

std::string variable(const char* name) {
    const char* value = std::getenv(name);
    return value ? value : "";
}

void read_environment(Options& options) {
    if (const std::string value = variable("PEBBLE"); !value.empty()) options.directory = value;
    options.socket = variable("PEBBLE_SOCKET");
    if (options.socket.empty()) options.socket = options.directory + "/.pebble.socket";
    options.verbose = variable("PEBBLE_VERBOSE") == "1";
    options.persist = variable("PEBBLE_PERSIST") != "never";
    options.copy_once = variable("PEBBLE_COPY_ONCE");
}

// The usage text in run.cc describes them. Release 0.1 takes "--hold=true", so start scripts may say that.
std::vector<OptionSpec> known_options(bool enter) {
    std::vector<OptionSpec> known{
        {.name = "--help", .letter = "-h", .ignores_value = true},
        {.name = "--verbose", .letter = "-v", .ignores_value = true},
        {.name = "--create-dirs", .ignores_value = true},
        {.name = "--hold", .ignores_value = true},
        {.name = "--https", .ignores_value = true},  // known only to be refused with a reason
        {.name = "--http", .takes_value = true},
        {.name = "--identities", .takes_value = true},
        {.name = "--log-dir", .takes_value = true},
        {.name = "--log-size", .takes_value = true},
        {.name = "--log-keep", .takes_value = true},
        {.name = "--args", .takes_value = true, .terminator = ";"},
    };
    if (enter) known.push_back({.name = "--run", .ignores_value = true});
    return known;
}

// "500k", "10M", "1G", or bytes.
Result<std::uint64_t> read_size(std::string_view text) {
    constexpr std::string_view kUnits = "kMG";
    std::string_view digits = text;
    unsigned shift = 0;
    if (const std::size_t unit = text.empty() ? std::string_view::npos : kUnits.find(text.back());
        unit != std::string_view::npos) {
        shift = 10 * (static_cast<unsigned>(unit) + 1);
        digits.remove_suffix(1);
    }
    const auto number = parse_uint(digits);
    if (!number || *number == 0 || *number > (std::uint64_t{1} << 50 >> shift))
        return fail(ErrorCode::invalid,
                    fmt::format("invalid size for --log-size: \"{}\", must be like 10M", text));
    return *number << shift;
}

Status read_log_options(const Arguments& arguments, Options& options) {
    options.log_directory = arguments.value("--log-dir");
    for (const std::string& value : arguments.values("--log-size")) {
        PGHERD_TRY(options.log_size, read_size(value));
    }
    for (const std::string& value : arguments.values("--log-keep")) {
        const auto number = parse_uint(value);
        if (!number || *number > kMaxLogFiles)
            return fail(ErrorCode::invalid,
                        fmt::format("invalid number of files for --log-keep: \"{}\"", value));
        options.log_keep = static_cast<unsigned>(*number);
    }
    return {};
}

}  // namespace

Result<Called> parse_options(const std::vector<std::string>& words) {
    const bool enter = !words.empty() && words.front() == "enter";
    const auto given = std::span(words).subspan(words.empty() ? 0 : 1);
    PGHERD_TRY(const Arguments arguments, Arguments::read(known_options(enter), given, enter));
    if (arguments.has("--https"))
        return fail(ErrorCode::invalid,
                    "cannot serve --https: this supervisor has no HTTPS listener; use the unix socket");
    if (!enter && !arguments.words().empty())
        return fail(ErrorCode::invalid,
                    fmt::format("too many arguments for command: {}", arguments.words().front()));

    Options options;
    read_environment(options);
    PGHERD_CHECK(read_log_options(arguments, options));
    options.create_directories = arguments.has("--create-dirs");
    options.hold = arguments.has("--hold");
    if (arguments.has("--verbose")) options.verbose = true;
    options.http = arguments.value("--http");
    options.identities = arguments.value("--identities");
    for (const std::vector<std::string>& list : arguments.lists("--args"))
        options.arguments[list.front()].assign(list.begin() + 1, list.end());
    options.enter = enter;
    options.enter_run = arguments.has("--run");
    options.inner = arguments.words();
    return Called{.options = std::move(options), .help = arguments.has("--help")};
}

}  // namespace pgherd::supervisor
