#include "cli/writes/writes.h"

#include <csignal>
#include <fstream>

#include <fmt/format.h>

#include "cli/writes/verify.h"
#include "cli/writes/writer.h"
#include "lib/base/files.h"
#include "lib/eventloop/complete.h"
#include "lib/eventloop/signals.h"

namespace pgherd {
namespace {

using namespace writes;

enum ExitCode { kClean = 0, kFaulty = 1, kUsage = 2, kImpossible = 3 };

int complain(const Error& error, int code) {
    fmt::print(stderr, "pgherd writes: {}\n", error.message);
    return code;
}

Status deliver(const std::string& path, const std::string& report) {
    if (path.empty()) {
        fmt::print("{}", report);
        std::fflush(stdout);
        return {};
    }
    std::ofstream file(path);
    file << report;
    file.close();
    if (!file) return fail(fmt::format("cannot write the report to {}", path));
    return {};
}

int verdict(const Options& options, const std::string& report, const Check& check) {
    if (auto delivered = deliver(options.report, report); !delivered)
        return complain(delivered.error(), kImpossible);
    if (!check) return complain(check.error(), kImpossible);
    if (check->clean()) return kClean;
    return complain({.message = fmt::format("{} acknowledged values were lost, {} are duplicated",
                                            check->lost.count(), check->duplicated.count())},
                    kFaulty);
}

// The loop of a run. A signal ends what is under way: first the writing, then the check.
class Run {
  public:
    explicit Run(const Options& options) : options_(options) {}

    int verify() {
        auto text = read_file(options_.verify);
        if (!text) return complain(text.error(), kUsage);
        auto expected = read_report(*text, options_.verify);
        if (!expected) return complain(expected.error(), kUsage);
        const Check found = check(*expected);
        return verdict(options_, verify_report(*expected, found), found);
    }

    int write() {
        // A report that cannot be written should not cost a run.
        if (!options_.report.empty() && !std::ofstream(options_.report, std::ios::app))
            return complain({.message = fmt::format("cannot write the report to {}", options_.report)},
                            kUsage);
        Writer writer(loop_, options_);
        on_signal_ = [&] { writer.stop(); };
        if (auto begun = complete(loop_, writer.run()); !begun)
            return complain(begun.error(), begun.error().code == ErrorCode::conflict ? kUsage : kImpossible);
        const RunLog& log = writer.log();
        Check found = check({log.run, log.table, log.acknowledged, log.unknown});
        if (found && log.acknowledged.empty())
            found = fail(fmt::format("nothing was acknowledged: {}",
                                     log.last_error.empty() ? "the run was too short" : log.last_error));
        return verdict(options_, run_report(log, found), found);
    }

  private:
    Check check(const Expected& expected) {
        bool interrupted = false;
        on_signal_ = [&] { interrupted = true; };
        auto found =
            complete_unless(loop_, [&] { return interrupted; }, check_table(loop_, options_, expected));
        on_signal_ = [] {};
        if (!found) return fail(ErrorCode::cancelled, "cannot check the table: interrupted");
        return std::move(*found);
    }

    const Options& options_;
    EventLoop loop_;
    std::function<void()> on_signal_;
    Signals signals_{loop_, {SIGINT, SIGTERM}, [this](int) { on_signal_(); }};
};

}  // namespace

int writes_main(std::span<const std::string> args) {
    auto options = read_options(args);
    if (!options) return options.error();
    Run run(*options);
    return options->verify.empty() ? run.write() : run.verify();
}

}  // namespace pgherd
