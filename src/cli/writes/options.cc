#include "cli/writes/options.h"

#include <fmt/format.h>
#include <unistd.h>

#include "lib/command_line/argument_parser.h"

namespace pgherd::writes {
namespace {

constexpr int kUsage = 2;

constexpr const char* kAbout =
    "Writes an increasing number per transaction, reconnects when the connection breaks, and reports at the "
    "end what was\n"
    "lost, what is there twice, and for how long nothing was acknowledged.";

constexpr const char* kExamples = R"(Examples:
  pgherd writes --dsn "host=10.0.0.1,10.0.0.2,10.0.0.3 user=app dbname=app password=secret" --duration 60s
      One row every 10 ms for a minute; the report goes to standard output.
  pgherd writes --dsn "postgresql://app@127.0.0.1:5432,127.0.0.1:5433/app" --report run.json --progress
      Until Ctrl-C, with a line every second; the report goes to a file.
  pgherd writes --dsn "host=10.0.0.2 user=app dbname=app" --verify run.json
      Only checks that the table still holds what that run got acknowledged.

Each host of the connection string is tried by itself, all at once, for --connect-timeout and again 20 ms later; the first
that takes writes wins. A value whose outcome is unknown (the connection broke before the answer) is never written again,
and counts neither as lost nor as duplicated. A second Ctrl-C skips the check at the end.

Exit codes: 0 nothing lost or duplicated, 1 something is, 2 usage, 3 no connection, or the check was impossible.)";

std::expected<Options, int> checked(Options options, const std::string& dsn) {
    auto complain = [](const std::string& text) {
        fmt::print(stderr, "pgherd writes: {}; see `pgherd writes --help`\n", text);
        return std::unexpected(kUsage);
    };
    auto hosts = split_hosts(dsn);
    if (!hosts) return complain("--dsn: " + hosts.error().message);
    options.hosts = std::move(*hosts);
    if (options.append && options.run.empty())
        return complain(
            "--append: needs --run, the name of the run to go on with (the \"run\" of its report)");
    return options;
}

}  // namespace

std::expected<Options, int> read_options(std::span<const std::string> args) {
    Options options;
    std::string dsn;
    Duration duration{};
    ArgumentParser parser("pgherd writes", kAbout, kExamples);
    const auto option = [&](const char* name, const char* value, auto& into, const char* otherwise,
                            const char* help) {
        parser.option(name, value, into, help).otherwise = otherwise;
    };
    parser.option("--dsn", "DSN", dsn, "libpq connection string or URI; may name several hosts").required =
        true;
    option("--interval", "TIME", options.interval, "10ms", "From the start of one transaction to the next");
    option("--duration", "TIME", duration, "until Ctrl-C", "How long to write, from the first connection on");
    option("--statement-timeout", "TIME", options.statement_timeout, "2s",
           "The socket is shut when an answer takes longer");
    option("--connect-timeout", "TIME", options.pace.bound, "300ms", "For one attempt on one host");
    option("--wait", "TIME", options.wait, "30s", "For a primary, at the start and for the check at the end");
    option("--table", "NAME", options.table, "pgherd_writes",
           "Created if it does not exist; may have a schema");
    option("--run", "NAME", options.run, "a fresh one", "Name of this run in the table");
    parser.flag("--append", options.append, "Go on with --run after its highest value");
    option("--report", "FILE", options.report, "standard output", "Where the JSON report goes");
    parser.flag("--progress", options.progress, "A line every second on standard error (as on a terminal)");
    parser.option("--verify", "REPORT", options.verify, "Write nothing; check the table against this report");
    if (const auto code = parser.read(args)) return std::unexpected(*code);
    if (duration > Duration::zero()) options.duration = duration;
    options.progress = options.progress || ::isatty(STDERR_FILENO);
    return checked(std::move(options), dsn);
}

}  // namespace pgherd::writes
