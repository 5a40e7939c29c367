#include "platform/container/container.h"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <string>
#include <system_error>

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/patroni/agent_config.h"
#include "lib/base/command_words.h"
#include "lib/base/environment.h"
#include "lib/base/files.h"
#include "lib/base/kept_password.h"
#include "lib/base/priority.h"
#include "lib/base/result.h"
#include "lib/command_line/argument_parser.h"
#include "lib/process/users.h"
#include "platform/container/certificates.h"
#include "platform/container/first_database.h"
#include "platform/container/first_secret.h"
#include "platform/container/named_files.h"
#include "platform/container/postgres_versions.h"
#include "platform/container/rollout_run.h"
#include "platform/container/settings.h"
#include "platform/member/files.h"
#include "supervisor/daemon/run.h"

namespace pgherd::container {
namespace {

namespace fs = std::filesystem;

constexpr const char* kFooter =
    "Without a subcommand: writes the member's files and runs them under the supervisor, as PID 1 of a "
    "container.\n"
    "\n"
    "variables:\n"
    "  POSTGRES_PASSWORD, POSTGRES_PASSWORD_FILE   the superuser's password\n"
    "  POSTGRES_USER, POSTGRES_DB                  the superuser's name (postgres), a first database (the "
    "user's name)\n"
    "  POSTGRES_INITDB_ARGS, PGDATA                as in the postgres image\n"
    "  POSTGRES_INITDB_WALDIR                      a directory on another volume, where the WAL is kept\n"
    "  POSTGRES_HOST_AUTH_METHOD                   scram-sha-256, md5 or trust: how clients log in over TCP\n"
    "  PATRONI_SCOPE, PATRONI_NAME                 the cluster, and this member (the host's name)\n"
    "  PATRONI_KUBERNETES_…, PATRONI_ETCD3_…       the store of the cluster's state (default: a one-member "
    "cluster)\n"
    "  PGHERD_SECRETS                              directory of superuser-password, replication-password, "
    "rewind-password\n"
    "                                              and restapi-password (/etc/pgherd/secrets)\n"
    "  PGHERD_TLS                                  directory of tls.crt, tls.key and ca.crt, for a "
    "certificate that you\n"
    "                                              provide (/etc/pgherd/tls)\n"
    "  PGHERD_HOST_NAMES                           host names by which clients reach this member, for its "
    "certificate\n"
    "  PGHERD_CONFIG                               directory of *.yml in patroni.yml's format "
    "(/etc/pgherd/conf.d)\n"
    "  PGHERD_NICE_INCREMENT                       how far PostgreSQL's priority is below the agent's (10)\n"
    "\n"
    "Scripts in /docker-entrypoint-initdb.d are run once, by the first member of a new cluster.\n"
    "\n"
    "examples:\n"
    "  pgherd container\n"
    "  docker run -e POSTGRES_PASSWORD=secret pgherd";

// Makes an empty directory. An earlier start may have left files in it.
Status make_empty_directory(const fs::path& path) {
    std::error_code error;
    fs::remove_all(path, error);
    if (!error && !fs::create_directories(path, error) && !error)
        error = std::make_error_code(std::errc::file_exists);
    if (!error) fs::permissions(path, fs::perms::owner_all, error);
    if (error) return fail(fmt::format("cannot create {}: {}", path.string(), error.message()));
    return {};
}

// Kubernetes gives the group of a volume access to every file in it, and PostgreSQL refuses a data directory
// that a group can change.
Status narrow_data_directory(const fs::path& path) {
    struct stat info{};
    if (::stat(path.c_str(), &info) != 0 || !(info.st_mode & 027)) return {};
    if (::chmod(path.c_str(), 0700) != 0)
        return fail(fmt::format("cannot set the mode of {}: {}", path.string(), std::strerror(errno)));
    return {};
}

// Finds a password: the one that a variable gives, or the one in a mounted file. For a cluster of one member
// it may also be made here; then it is kept beside the data.
Status find_password(const Settings& settings, const std::string& name, Password& password) {
    if (!password.empty()) return {};
    password.file = fs::path(settings.secrets_dir) / name;
    if (::access(password.file.c_str(), F_OK) == 0) return {};
    if (settings.shared)
        return fail(
            ErrorCode::not_found,
            fmt::format("{} does not exist; members share their passwords, so mount a Secret with the "
                        "keys superuser-password, replication-password and restapi-password at {}",
                        password.file, settings.secrets_dir));
    password.file = fs::path(settings.member.data_dir).parent_path() / ("." + name);
    if (::access(password.file.c_str(), F_OK) == 0) return {};
    PGHERD_TRY(const std::string secret, kept_or_new_password(password.file));
    return write_file_atomically(password.file, secret + "\n");
}

Status find_passwords(Settings& settings) {
    ClusterSpec& cluster = settings.cluster;
    if (!settings.password.empty()) {
        cluster.superuser_password.file = settings.run_dir + "/superuser-password";
        PGHERD_CHECK(write_file_atomically(cluster.superuser_password.file, settings.password + "\n"));
    }
    if (!settings.shared && cluster.superuser_password.empty() && cluster.client_authentication != "trust" &&
        ::access((settings.secrets_dir + "/superuser-password").c_str(), F_OK) != 0)
        return fail(ErrorCode::not_found,
                    "superuser password is not specified; set POSTGRES_PASSWORD, or POSTGRES_PASSWORD_FILE "
                    "to a file that holds it");
    PGHERD_CHECK(find_password(settings, "superuser-password", cluster.superuser_password));
    PGHERD_CHECK(find_password(settings, "replication-password", cluster.replication_password));
    PGHERD_CHECK(find_password(settings, "restapi-password", cluster.rest_password));
    const std::string rewind = settings.secrets_dir + "/rewind-password";
    if (::access(rewind.c_str(), F_OK) == 0) cluster.rewind_password.file = rewind;
    return {};
}

// Calls a user id that the image does not know postgres. OpenShift assigns such ids, and initdb and peer
// authentication need a name. /etc/passwd cannot be changed, so the image also reads users from a file in
// /run (libnss-extrausers), which also serves `kubectl exec`. Outside of the image this does nothing.
Status name_own_user() {
    std::error_code no_link;
    const std::string file = std::filesystem::read_symlink("/var/lib/extrausers/passwd", no_link);
    if (no_link) return {};
    const uid_t id = ::geteuid();
    // CRI-O adds an entry with the number for a name, which psql would take for the name of a role.
    if (const auto known = find_user(id); known && known->name != std::to_string(id)) return {};
    // The library passes over entries with a user or group below 500, so the group is the image's own.
    PGHERD_CHECK(write_file_atomically(
        file, fmt::format("postgres:x:{}:999:PostgreSQL:/var/lib/postgresql:/bin/bash\n", id), 0644));
    if (find_user(id)) return {};
    return fail(
        fmt::format("user ID {} has no name, which PostgreSQL requires; use an ID of 500 or higher", id));
}

Status write_files(Settings& settings) {
    const fs::path run = settings.run_dir, agent = run / "agent.d", layers = run / "layers";
    std::error_code error;
    fs::create_directories(run, error);
    if (error) return fail(fmt::format("cannot create {}: {}", run.string(), error.message()));
    const fs::path program = fs::read_symlink("/proc/self/exe", error);
    if (error) return fail(fmt::format("cannot locate the pgherd executable: {}", error.message()));
    PGHERD_CHECK(name_own_user());
    PGHERD_CHECK(find_passwords(settings));
    PGHERD_CHECK(prepare_certificates(settings));
    settings.cluster.post_bootstrap =
        join_command({program.string(), "container", "init-database",
                      "--superuser=" + settings.cluster.superuser, "--database=" + settings.database,
                      "--scripts", settings.scripts_dir, "--data-dir", settings.member.data_dir});
    PGHERD_CHECK(make_empty_directory(agent));
    PGHERD_CHECK(make_empty_directory(layers));
    const InstalledMember member{.spec = settings.member,
                                 .agent_file = (agent / "10-member.yml").string(),
                                 .agent_dir = agent.string(),
                                 .working_dir = run.string()};
    const Installation installation{
        .program = program.string(), .layers_dir = layers.string(), .members = {member}};
    for (const MemberFile& file : member_files(settings.cluster, installation))
        PGHERD_CHECK(write_file_atomically(file.path, file.text));
    for (fs::directory_iterator entry(settings.own_config, error), end; !error && entry != end;
         entry.increment(error)) {
        const fs::path& file = entry->path();
        if (file.extension() != ".yml" && file.extension() != ".yaml") continue;
        fs::create_symlink(file, agent / ("50-" + file.filename().string()), error);
        if (error) return fail(fmt::format("cannot link {}: {}", file.string(), error.message()));
    }
    return narrow_data_directory(settings.member.data_dir);
}

// PG_MAJOR tells that this is the image. Elsewhere PostgreSQL may lie anywhere on the PATH.
Status choose_postgres(const AgentConfig& config) {
    Environment environment = current_environment();
    if (!environment.contains("PG_MAJOR")) return {};
    PGHERD_TRY(const std::string programs, programs_for_new_cluster(config, kPostgresRoot));
    if (!programs.empty()) ::setenv("PATH", fmt::format("{}:{}", programs, environment["PATH"]).c_str(), 1);
    return {};
}

int failed(const Error& error) {
    fmt::print(stderr, "pgherd container: {}\n", error.message);
    return 1;
}

int run(std::string_view version) {
    char host[256] = {};
    ::gethostname(host, sizeof host - 1);
    const auto environment = read_named_files(current_environment());
    if (!environment) return failed(environment.error());
    auto settings = read_settings(*environment, host);
    if (!settings) return failed(settings.error());
    if (settings->cluster.client_authentication == "trust")
        fmt::print(stderr,
                   "pgherd container: POSTGRES_HOST_AUTH_METHOD=trust allows anyone who can reach the port "
                   "to connect without a password\n");
    ::umask(077);
    if (auto written = write_files(*settings); !written) return failed(written.error());
    // A mistake in the configuration ends the container here. As a service, the agent would be started again
    // and again.
    const std::string agent = settings->run_dir + "/agent.d";
    for (const std::string& name : kUsedUp) ::unsetenv(name.c_str());
    if (current_environment()[kNiceVariable].empty()) ::setenv(kNiceVariable, "10", 1);
    if (const auto increment = nice_increment(); !increment) return failed(increment.error());
    const auto config = load_agent_config(agent, current_environment());
    if (!config) return failed(config.error());
    if (auto chosen = choose_postgres(*config); !chosen) return failed(chosen.error());
    ::setenv("PEBBLE", settings->run_dir.c_str(), 1);
    return supervisor::supervisor_main({"run", "--create-dirs", "--verbose"}, version);
}

}  // namespace

int container_main(const std::vector<std::string>& args, std::string_view version) {
    ArgumentParser parser("pgherd container", "Runs one member of a cluster in a container.", kFooter);
    parser.subcommand_required = false;
    FirstDatabase wanted;
    ArgumentParser& first = parser.subcommand(
        "init-database", "create the first database and run the init scripts (called by the agent)");
    first.option("--superuser", "NAME", wanted.superuser, "the superuser's name").required = true;
    first.option("--database", "NAME", wanted.database, "a database to create");
    first.option("--scripts", "DIR", wanted.scripts_dir, "directory of scripts to run");
    first.option("--data-dir", "DIR", wanted.data_dir, "the data directory");
    first.word("CONNECTION", wanted.connection, "connection string for the superuser").required = true;
    std::string secret_name;
    KubernetesConfig kubernetes;
    ArgumentParser& secret = parser.subcommand(
        "init-secret",
        "create the Secret with the cluster's passwords and CA, or renew the CA (called by a Job)");
    secret.word("NAME", secret_name, "name of the Secret").required = true;
    secret.option("--namespace", "NAME", kubernetes.namespace_, "its namespace").otherwise = "this pod's own";
    TlsWish tls;
    const auto lifetime = [&](std::string_view name, Duration& value, std::string help) {
        secret.option(name, "DURATION", value, std::move(help)).otherwise =
            fmt::format("{}d", std::chrono::floor<std::chrono::days>(value).count());
    };
    lifetime("--ca-lifetime", tls.ca_lifetime, "validity of the CA certificate, as in tls.ca_lifetime");
    lifetime("--lifetime", tls.lifetime, "validity of the members' certificates, as in tls.lifetime");
    std::string agent_config;
    ArgumentParser& rollout = parser.subcommand(
        "rollout", "replace the pods of a changed StatefulSet, one at a time (runs alongside the agent)");
    rollout.word("CONFIG", agent_config, "the agent's configuration").required = true;
    if (const auto code = parser.read(args)) return *code;
    if (!parser.chosen()) return run(version);
    if (parser.chosen() == &secret) {
        const auto outcome = make_first_secret(secret_name, tls, kubernetes);
        if (!outcome) return failed(outcome.error());
        fmt::print("{}\n", *outcome == SecretOutcome::made ? "the Secret was created"
                           : *outcome == SecretOutcome::renewed
                               ? "the CA in the Secret was updated"
                               : "the Secret already exists and is unchanged");
        return 0;
    }
    if (parser.chosen() == &rollout) {
        const auto ended = run_rollout(agent_config);
        return ended ? 0 : failed(ended.error());
    }
    const auto done = create_first_database(wanted);
    return done ? 0 : failed(done.error());
}

}  // namespace pgherd::container
