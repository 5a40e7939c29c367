// `pgherd init [SPEC]`: makes this machine the first one of a new cluster.
#include <filesystem>

#include "cli/machine/commands.h"
#include "cli/machine/console.h"
#include "cli/machine/etcd_options.h"
#include "cli/machine/preflight.h"
#include "cli/machine/session.h"
#include "cli/machine/setup.h"
#include "cluster/patroni/agent_config.h"
#include "cluster/patroni/site_files.h"
#include "cluster/store_etcd/store_etcd.h"
#include "lib/base/command_words.h"
#include "lib/base/files.h"
#include "lib/base/kept_password.h"
#include "lib/base/percent_encode.h"
#include "lib/base/secret_file.h"
#include "lib/base/text.h"
#include "lib/eventloop/complete.h"
#include "platform/adopt/adopt.h"
#include "platform/local/user.h"
#include "platform/machine/certificates.h"
#include "platform/machine/home.h"
#include "platform/machine/network.h"
#include "platform/machine/requirements.h"
#include "platform/machine/shared_files.h"
#include "platform/member/render.h"
#include "platform/roster/layout.h"
#include "platform/roster/render.h"
#include "platform/roster/token.h"
#include "platform/systemd/render_machine.h"
#include "postgres/host/identity.h"
#include "postgres/scram/document_passwords.h"

namespace pgherd::machine {
namespace {

constexpr const char* kInitExamples =
    "It asks no questions, deletes no data, and can be repeated after an interruption.\n\n"
    "Examples:\n"
    "  pgherd init shop.yml                    prints the command for the other machines\n"
    "  pgherd init shop.yml --adopt 15/main    with the data of Debian's instance\n"
    "  pgherd init --etcd 10.0.0.1:2379        with an existing etcd\n\n"
    "Exit codes: 0 success, 1 a check or a step failed, 2 usage error or an invalid spec.";

// Without them a client waits for minutes when its server's host is lost.
constexpr const char* kTimeouts =
    "connect_timeout=5&keepalives_idle=1&keepalives_interval=1&tcp_user_timeout=15000";

struct InitOptions : SetupOptions {
    std::string spec;
    std::string adopt;
    std::vector<std::string> networks;
    std::string token_file;
    std::string ca_dir;
    EtcdChoices etcd;
};

// Reads the certificates and the password from their original paths, because they are not copied yet.
Status check_external_etcd(const EtcdStore& etcd, const EtcdChoices& choices, const std::string& scope) {
    StoreConfig config{.endpoints = etcd.endpoints,
                       .https = etcd.https,
                       .tls = {choices.ca_file, choices.cert_file, choices.key_file},
                       .username = choices.user};
    if (!choices.password_file.empty()) {
        PGHERD_TRY(const SecretFile password, read_secret_file(choices.password_file, "password file"));
        config.password = password.secret;
    }
    for (const Endpoint& server : etcd.endpoints)
        if (server.host == "localhost" || server.host.starts_with("127.") || server.host == "::1")
            return fail(fmt::format("the other machines cannot reach {}; specify its network address",
                                    to_string(server)));
    EventLoop loop;
    for (const std::string& prefix : {agents_prefix(scope), roster_prefix(scope)}) {
        PGHERD_TRY(const auto store, open_etcd_store(loop, config, prefix));
        PGHERD_TRY(const SnapshotPtr snapshot, complete(loop, load_records(*store)));
        if (!snapshot->records.empty())
            return fail(
                fmt::format("it already has a cluster \"{}\". Join that one, or choose another `name` in the "
                            "spec. If none "
                            "of its machines is left, run `etcdctl del --prefix {}`",
                            scope, prefix));
    }
    return {};
}

// For --adopt: adds the obstacles, or prints the plan if there are none. It needs none of the setup's files.
Status check_adoption(const Setup& setup, Preflight& preflight) {
    ClusterSpec cluster = setup.cluster;
    cluster.store = SqliteStore{"/nonexistent"};
    for (Password* password : {&cluster.superuser_password, &cluster.replication_password,
                               &cluster.rewind_password, &cluster.rest_password})
        *password = {.text = "not generated yet"};
    PGHERD_TRY(AgentConfig agent,
               parse_agent_config(render_agent_yaml(cluster, setup.member), kMachineAgentFile, {}));
    agent.postgres.superuser.password_file = setup.cluster.superuser_password.file;
    PGHERD_TRY(const adopt::Plan plan,
               adopt::make_plan(agent, setup.identity.adopts, setup.identity.networks, adopt::Caller::init));
    preflight.obstacles.insert(preflight.obstacles.end(), plan.obstacles.begin(), plan.obstacles.end());
    if (preflight.obstacles.empty()) say("{}", trim(adopt::describe(plan, agent)));
    return {};
}

// Does nothing unless the identity has an unfinished adoption.
Status finish_adoption(Identity identity) {
    if (identity.adopts.empty()) return {};
    PGHERD_TRY(const AgentConfig agent, load_agent_config(kMachineAgentFile, {}));
    // If the data directory has already been moved, an interrupted run has finished the adoption.
    PGHERD_TRY(const bool at_source, is_there(identity.adopts));
    PGHERD_TRY(const bool at_target, is_there(agent.postgres.data_dir + "/PG_VERSION"));
    if (at_source || !at_target) {
        say("Stopping and adopting the server in {}", identity.adopts);
        PGHERD_TRY(const adopt::Plan plan,
                   adopt::make_plan(agent, identity.adopts, identity.networks, adopt::Caller::init));
        if (!plan.obstacles.empty())
            return fail(fmt::format("cannot adopt {}: {}", identity.adopts, join(plan.obstacles, "; ")));
        PGHERD_CHECK(adopt::carry_out(plan, agent));
    }
    identity.adopts.clear();
    identity.networks.clear();
    PGHERD_TRY(const local::User user, local::cluster_user());
    const local::ActingAs acting(user);
    return put_file(kIdentityFile, write_json(identity));
}

class Founding {
  public:
    Founding(const InitOptions& options, ClusterDocument document)
        : options_(options), document_(std::move(document)) {}

    Status run() {
        PGHERD_CHECK(describe_machine());
        PGHERD_CHECK(describe_cluster());
        say("Checking this machine, {} at {}", self().name, self().address);
        PGHERD_TRY(const Preflight preflight, check());
        PGHERD_CHECK(preflight.conclude());
        if (options_.check) return {};
        PGHERD_CHECK(disable(preflight.debian));
        say("Writing the configuration, passwords and certificates to {}", kConfigDir);
        PGHERD_CHECK(make_directories(setup_.member));
        PGHERD_CHECK(make_passwords());
        setup_.cluster = cluster_spec();
        return write_setup(setup_);
    }

  private:
    Entry& self() { return setup_.identity.self; }

    // The version is left out, because nobody renders the agent's file again after a major upgrade.
    ClusterSpec cluster_spec() const {
        ClusterSpec cluster = machine_cluster_spec(document_, etcd_);
        cluster.postgres = 0;
        return cluster;
    }

    Status describe_machine() {
        PGHERD_TRY(const Interface interface, choose_interface(own_interfaces(), options_.address));
        PGHERD_TRY(self(), describe_self(options_, interface.address));
        if (options_.adopt.empty())
            return options_.networks.empty() ? Status() : invalid("--network requires --adopt");
        PGHERD_TRY(const adopt::PlainInstance instance, adopt::find_instance(options_.adopt));
        if (document_.postgres != 0 && document_.postgres != instance.version)
            return invalid(fmt::format("the spec has `postgres: {}`, but {} is PostgreSQL {}",
                                       document_.postgres, options_.adopt, instance.version));
        document_.postgres = instance.version;
        setup_.identity.adopts = instance.data_dir;
        setup_.identity.adopted = true;
        setup_.identity.networks =
            options_.networks.empty() ? std::vector{interface.network} : options_.networks;
        return {};
    }

    Status describe_cluster() {
        Roster& roster = setup_.roster;
        roster = {.version = {.epoch = unix_seconds(wall_now())},
                  .own_etcd = options_.etcd == EtcdChoices(),
                  .machines = {self()}};
        mark_joined(roster, self().id, {});
        if (roster.own_etcd) {
            roster.founder = self().id;
        } else {
            PGHERD_TRY(const EtcdAccess access, etcd_access(options_.etcd));
            PGHERD_TRY(const std::vector<MemberFile> files, read_etcd_files(access));
            for (const MemberFile& file : files) setup_.secrets[file.path] = file.text;
            etcd_ = access.store;
        }
        const std::string spec_dir = std::filesystem::path(options_.spec).parent_path();
        if (const std::string& link = document_.care.site.link_file; !link.empty())
            PGHERD_CHECK(read_site_link(std::filesystem::path(spec_dir) / link));
        PGHERD_CHECK(settle_passwords(document_.care.users, {}, {.document = spec_dir}));
        setup_.cluster = cluster_spec();
        PGHERD_TRY(setup_.identity.cluster, make_cluster_keys(setup_.cluster.scope));
        PGHERD_TRY(roster.files,
                   copy_files(document_.care, spec_dir, {}, setup_.identity.cluster.roster_key));
        if (!options_.ca_dir.empty()) {
            PGHERD_TRY(roster.ca, read_ca(options_.ca_dir));
        }
        set_lifetimes(roster.ca, document_.care.tls);
        return renew_ca(roster.ca, setup_.cluster.scope);
    }

    Result<Preflight> check() {
        Requirements needs = requirements_of(document_.care);
        needs.postgres = document_.postgres;
        for (const auto& [name, database] : document_.care.databases)
            if (!database.absent && !database.locale.empty()) needs.locales.push_back(database.locale);
        needs.own_etcd = setup_.roster.own_etcd;
        Preflight preflight = check_machine(needs, self(), options_.data_dir, setup_.identity.adopts);
        setup_.member = managed_member(self(), preflight.bin_dir, options_.data_dir);
        if (!needs.own_etcd)
            if (const Status usable = check_external_etcd(etcd_, options_.etcd, setup_.cluster.scope);
                !usable)
                preflight.obstacles.push_back("--etcd: " + usable.error().message);
        if (!options_.adopt.empty()) PGHERD_CHECK(check_adoption(setup_, preflight));
        return preflight;
    }

    // A password that is there already stays, so that an adopted server can keep its superuser's.
    Status make_passwords() {
        for (const char* name : kMachineSecrets) {
            const std::string path = fmt::format("{}/{}", kMachineSecretsDir, name);
            std::error_code error;
            const auto file = std::filesystem::symlink_status(path, error);
            // Root must not follow a link in a directory of PostgreSQL's user.
            const bool is_replaced = std::filesystem::exists(file) && !std::filesystem::is_regular_file(file);
            PGHERD_TRY(const std::string password,
                       is_replaced ? random_password() : kept_or_new_password(path));
            setup_.secrets[path] = password + "\n";
        }
        PGHERD_TRY(const local::User user, local::cluster_user());
        const local::ActingAs acting(user);
        const bool has_users = !options_.adopt.empty() || !document_.care.backup.origin.to.empty();
        return settle_passwords(document_.care.users, {}, {.made = kPasswordsDir},
                                PasswordPlan(document_.care, {}), {.keeps_existing = has_users});
    }

    const InitOptions& options_;
    ClusterDocument document_;
    EtcdStore etcd_ = own_etcd_store();
    Setup setup_;
};

std::string connection_uri(const Care& care, const Entry& self, const std::string& user,
                           const std::string& database) {
    const MemberSpec member = managed_member(self, "", "");
    const Endpoint server{self.address, care.gateway.enabled ? member.gateway_port : member.postgres_port};
    return fmt::format(
        "postgresql://{}@{}/{}?{}{}{}", percent_encode(user), to_string(server), percent_encode(database),
        care.tls.enabled ? fmt::format("sslmode=verify-full&sslrootcert={}&", member.tls.ca_file) : "",
        care.gateway.enabled ? "" : "target_session_attrs=read-write&", kTimeouts);
}

// For the first database of the spec whose owner can log in.
void say_connection(const Care& care, const Entry& self) {
    for (const auto& [database, wish] : care.databases) {
        const auto owner = care.users.find(wish.owner);
        if (wish.absent || owner == care.users.end() || !owner->second.login) continue;
        const std::string file = fmt::format("{}/{}", kPasswordsDir, wish.owner);
        say("\nApplications connect like this. Add the other members' addresses when they have joined:\n");
        say("  {}psql '{}'",
            postgres::exists(file) ? fmt::format("PGPASSWORD=$(cat {}) ", join_command({file})) : "",
            connection_uri(care, self, wish.owner, database));
        return;
    }
    say("Connect with `pgherd ctl psql`, and add an application's database and user with `pgherd ctl "
        "apply`.");
}

Status print_next_steps(Session& session, const InitOptions& options, const Care& care) {
    const std::string& token_file = options.token_file;
    PGHERD_TRY(const std::string token, session.create_token(kDefaultTokenTtl));
    if (!token_file.empty()) PGHERD_CHECK(write_file_atomically(token_file, token + "\n"));
    say("\nCluster \"{}\" is running. pgherd's own passwords are in {}.", session.identity().cluster.scope,
        kMachineSecretsDir);
    if (!care.backup.origin.to.empty()) {
        say("The users have the passwords that they had in the backup.");
        if (options.ca_dir.empty())
            say("The cluster has a new CA: clients that verify the server need {}/ca.crt.", kMachineTlsDir);
    } else if (!entries_of(kPasswordsDir).empty()) {
        say("The generated passwords of its users are in {}.", kPasswordsDir);
    }
    say("Keep a copy of {} with your backups' passphrase, so that clients trust a rebuilt cluster.",
        kAuthorityDir);
    say_connection(care, session.identity().self);
    say("\nWithin {} hours, {}run this as root on each of the other machines:\n",
        kDefaultTokenTtl / std::chrono::hours(1),
        token_file.empty() ? "" : fmt::format("copy {} and ", token_file));
    say("  pgherd join {}", token_file.empty() ? token : "--token-file " + token_file);
    return {};
}

Status init(const InitOptions& options, const SpecReader& read_spec) {
    PGHERD_TRY(const Descriptor lock, lock_machine());
    PGHERD_TRY(const ClusterDocument document,
               options.spec.empty() ? read_cluster_document("", "") : read_spec(options.spec));
    PGHERD_TRY(const bool set_up, is_set_up());
    if (set_up) {
        PGHERD_TRY(const Home home, load_home());
        const std::string& scope = home.identity.cluster.scope;
        PGHERD_CHECK(check_resumable(options, home.identity.self));
        if (!options.adopt.empty() && !home.identity.adopted) return contradiction("--adopt");
        if (options.etcd != EtcdChoices() && home.roster.own_etcd) return contradiction("--etcd");
        if (!options.ca_dir.empty()) {
            PGHERD_TRY(const ClusterCa ca, read_ca(options.ca_dir));
            if (!shares_a_ca(ca, home.roster.ca)) return contradiction("--ca-dir");
        }
        if (!document.name.empty() && document.name != scope)
            return fail(fmt::format(
                "this machine already belongs to cluster \"{}\"; see `pgherd machine reset`", scope));
        say("This machine is already set up for cluster \"{}\". To change its spec, use `pgherd ctl apply`",
            scope);
    } else {
        PGHERD_CHECK(Founding(options, document).run());
    }
    if (options.check) {
        say("All checks passed. Nothing was changed.");
        return {};
    }
    PGHERD_TRY(const Home home, load_home());
    PGHERD_CHECK(finish_adoption(home.identity));
    Session session(home);
    PGHERD_CHECK(start_machine(session, options.timeout));
    return print_next_steps(session, options, document.care);
}

}  // namespace

int init_main(const std::vector<std::string>& args, const SpecReader& read_spec) {
    InitOptions options;
    ArgumentParser parser("pgherd init",
                          "Creates a cluster with this machine as its first member, under systemd.",
                          kInitExamples);
    parser.word("SPEC", options.spec, "the cluster spec").otherwise = "a spec with all defaults";
    add_setup_options(parser, options);
    parser.option("--token-file", "FILE", options.token_file,
                  "write the token for `pgherd join` there instead of printing it");
    parser.option("--ca-dir", "DIR", options.ca_dir,
                  "use the CA in this copy of a former cluster's /var/lib/pgherd/machine/ca");
    parser.option("--adopt", "INSTANCE", options.adopt,
                  "take over an existing server: VERSION/NAME as in pg_lsclusters, or a data directory");
    parser
        .option("--network", "ADDRESS/BITS", options.networks,
                "with --adopt: the members' network, for pg_hba.conf; may be repeated")
        .otherwise = "this machine's";
    add_etcd_options(parser, options.etcd, "external etcd");
    if (const auto code = parser.read(args)) return *code;
    return finish("init", init(options, read_spec));
}

}  // namespace pgherd::machine
