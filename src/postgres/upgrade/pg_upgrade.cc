#include "postgres/upgrade/pg_upgrade.h"

#include <algorithm>
#include <fstream>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::postgres::upgrade {
namespace {

constexpr std::size_t kMostLines = 6;
constexpr std::size_t kLongestLine = 300;
constexpr std::streamoff kKeptOfALog = 64 << 10;  // bytes

std::vector<std::string> filled_lines(std::string_view text) {
    std::vector<std::string> lines;
    for (const std::string& line : split(text, '\n'))
        if (!trim(line).empty()) lines.emplace_back(trim(line));
    return lines;
}

bool tells_of_error(const std::string& line) {
    return line.contains("ERROR:") || line.contains("FATAL:") || line.contains("error:");
}

// Notices have details, too.
std::vector<std::string> errors_with_details(const std::vector<std::string>& lines) {
    std::vector<std::string> errors;
    bool in_error = false;
    for (const std::string& line : lines) {
        const bool detail =
            line.contains("DETAIL:") || line.contains("Command was:") || line.contains("Query was:");
        if (line.contains("LOG:") || line.contains("WARNING:")) in_error = false;
        if (tells_of_error(line)) in_error = true;
        if (tells_of_error(line) || (detail && in_error)) errors.push_back(line);
    }
    return errors;
}

// pg_upgrade names a step, and later says on the same line how it has ended.
std::string last_step(std::string_view output) {
    const auto lines = filled_lines(output);
    if (lines.empty()) return {};
    return lines.back().substr(0, lines.back().find("  "));
}

std::string tail_of(const std::string& path) {
    std::ifstream file(path, std::ios::ate);
    file.seekg(std::max<std::streamoff>(0, file.tellg() - kKeptOfALog));
    std::string text(kKeptOfALog, '\0');
    text.resize(static_cast<std::size_t>(file.read(text.data(), kKeptOfALog).gcount()));
    return text;
}

// The files that pg_upgrade refers to are removed with the workspace, so they are copied into the log.
Async<void> explain_failure(const Job& job, std::string output) {
    std::string files;
    std::string rejection;
    const auto read = [&](const std::string& path) {
        std::string tail = tail_of(path);
        files += fmt::format("{} ends with:\n{}\n", path, tail);
        std::ifstream whole(path);
        // The other jobs fail later, when pg_upgrade stops their server.
        if (const std::string object = rejected_object(whole); !object.empty() && rejection.empty())
            rejection = schema_rejection(job.target.major(), object, gist_of(tail));
        return tail;
    };
    const Status failure = co_await job.with_files([&]() -> Status {
        const std::string complaint = complaint_in(output, job.workspace.beside(), read);
        return fail(rejection.empty() ? "pg_upgrade failed: " + complaint : rejection);
    });
    if (!files.empty()) co_await job.log(std::move(files));
    co_return failure;
}

Async<void> run_pg_upgrade(const Job& job, std::vector<std::string> options) {
    std::vector<std::string> argv{job.target.path("pg_upgrade"),
                                  "--link",
                                  "--old-bindir=" + job.former.directory(),
                                  "--new-bindir=" + job.target.directory(),
                                  "--old-datadir=" + job.workspace.data_dir(),
                                  "--new-datadir=" + job.workspace.beside(),
                                  "--username=" + job.superuser,
                                  fmt::format("--new-port={}", kScratchPort),
                                  fmt::format("--new-options=-c config_file={}", kTargetConf)};
    argv.insert(argv.end(), options.begin(), options.end());
    const auto tell = [&job](std::string_view piece) {
        if (const std::string step = last_step(piece); job.progress && step.size() > 2) job.progress(step);
    };
    PGHERD_CO_TRY(const ChildResult result, co_await job.run(std::move(argv), {.on_output = tell}));
    if (result.succeeded()) co_return Status{};
    if (!result.output.contains("Failure, exiting")) co_return fail("pg_upgrade " + result.describe());
    co_return co_await explain_failure(job, result.output);
}

}  // namespace

std::string gist_of(std::string_view log) {
    std::vector<std::string> lines = filled_lines(log);
    if (std::ranges::any_of(lines, tells_of_error)) lines = errors_with_details(lines);
    const bool cut = lines.size() > kMostLines;
    if (cut) lines.erase(lines.begin(), lines.end() - kMostLines);
    for (std::string& line : lines) {
        if (line.size() <= kLongestLine) continue;
        line.resize(line.rfind(' ', kLongestLine) + 1);  // never inside a character
        line += "…";
    }
    return (cut ? "… " : "") + join(lines, " ");
}

std::string rejected_object(std::istream& log) {
    constexpr std::string_view kConnecting = "pg_restore: connecting to new database ";
    constexpr std::string_view kCreating = "pg_restore: creating ";
    std::string database;
    std::string object;
    for (std::string line; std::getline(log, line);) {
        if (line.starts_with(kConnecting)) database = " in database " + line.substr(kConnecting.size());
        if (line.starts_with(kCreating)) object = line.substr(kCreating.size());
        const auto name = object.find('"');
        if (line.starts_with("pg_restore: error: could not execute query") && name != std::string::npos)
            return fmt::format("the {}{}{}", to_lower(object.substr(0, name)),
                               object.substr(name + 1, object.size() - name - 2), database);
    }
    return {};
}

std::string schema_rejection(int major, const std::string& object, const std::string& gist) {
    // 15.20, 17.12 and the other releases of their day give each new column this hidden option.
    if (gist.contains("unrecognized parameter \"pg_attver\""))
        return fmt::format(
            "This PostgreSQL {0} was released before the version that the cluster runs, and does not "
            "recognize its column option pg_attver. Install the latest minor release of PostgreSQL {0}.",
            major);
    const auto error = gist.find("ERROR:");
    return fmt::format("PostgreSQL {} rejects the schema. Change or drop {}. {}", major,
                       object.empty() ? "the rejected object" : object,
                       error == std::string::npos ? gist : gist.substr(error));
}

std::string complaint_in(std::string_view output, const std::string& folder,
                         const std::function<std::string(const std::string&)>& read) {
    std::vector<std::string> parts;
    for (const std::string& line : filled_lines(output)) {
        const auto path = line.find(folder + "/");
        const auto end = std::min(line.find(".txt", path), line.find(".log", path));
        if (line.ends_with(" ok") || line.starts_with("---"))
            parts.clear();
        else if (end != std::string::npos)
            parts.push_back(gist_of(read(line.substr(path, end + 4 - path))));
        else if (line != "Failure, exiting" && line != "*failure*" &&
                 line != "the probable cause of the failure.")
            parts.push_back(line.contains("  ") && line.ends_with("fatal") ? last_step(line) + "." : line);
    }
    // pg_upgrade aligns its columns.
    std::vector<std::string> words = split(join(parts, " "), ' ');
    std::erase(words, "");
    return join(words, " ");
}

Async<void> check_beside_server(const Job& job, std::string socket_dir, std::uint16_t port) {
    // To find out whether the server runs, pg_upgrade tries to start it. That must not succeed if it has just
    // crashed.
    co_return co_await run_pg_upgrade(
        job, {"--check", "--socketdir=" + socket_dir, fmt::format("--old-port={}", port),
              "--old-options=-c config_file=absent.conf"});
}

Async<void> link_stopped_server(const Job& job, std::string socket_dir) {
    std::vector<std::string> options{"--no-sync", jobs_option(), "--socketdir=" + socket_dir,
                                     fmt::format("--old-port={}", kScratchPort),
                                     fmt::format("--old-options=-c config_file={}", kFormerConf)};
    if (exists(job.workspace.statistics())) options.emplace_back("--no-statistics");
    const Status linked = co_await run_pg_upgrade(job, std::move(options));
    const Status ended = linked ? Status{} : co_await end_processes_with(job.workspace.mark());
    PGHERD_CO_CHECK(job.workspace.restore_control_file());
    co_return linked ? ended : linked;
}

}  // namespace pgherd::postgres::upgrade
