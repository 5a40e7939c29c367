#include "platform/local/directory.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <cstring>
#include <fstream>
#include <sstream>

#include <boost/json/array.hpp>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/patroni/site_files.h"
#include "lib/base/descriptor.h"
#include "lib/base/files.h"
#include "lib/base/random_password.h"
#include "lib/base/secret_file.h"
#include "lib/base/text.h"
#include "lib/json/json.h"
#include "lib/json/section.h"
#include "lib/process/start_process.h"
#include "platform/local/member_certificates.h"
#include "platform/member/files.h"
#include "postgres/host/identity.h"
#include "steward/policy/render_pgbouncer.h"

namespace pgherd::local {

namespace fs = std::filesystem;

namespace {

constexpr std::array kPasswords{"superuser", "replication", "rest"};

Error cannot(std::string_view what, const fs::path& path) {
    return {
        ErrorCode::failed, fmt::format("cannot {} {}: {}", what, path.string(), std::strerror(errno)), {}};
}

fs::path password_file(const fs::path& dir, const std::string& name) {
    return dir / (name + ".password");
}

Result<std::string> password(const fs::path& dir, const std::string& name) {
    PGHERD_TRY(SecretFile file, read_secret_file(password_file(dir, name), "password file"));
    return std::move(file.secret);
}

// Changes the owner of `dir` and of everything in it.
Status give_to(const User& user, const fs::path& dir) {
    if (!user.change) return {};
    std::error_code error;
    auto give = [&](const fs::path& path) { return ::lchown(path.c_str(), user.uid, user.gid) == 0; };
    for (fs::recursive_directory_iterator it(dir, error), end; it != end; it.increment(error))
        if (!give(it->path())) return std::unexpected(cannot("change the owner of", it->path()));
    if (!give(dir)) return std::unexpected(cannot("change the owner of", dir));
    return {};
}

// Removes what an interrupted create() has left. Other files in a directory of that name stay.
void remove_draft(const fs::path& draft) {
    std::vector<fs::path> files{draft / "cluster.json"};
    for (const char* name : kPasswords) files.push_back(password_file(draft, name));
    files.push_back(draft / "site.link");
    for (const fs::path& file : files) {
        ::unlink(file.c_str());
        ::unlink((file.string() + std::string(kUnfinished)).c_str());
    }
    ::rmdir(draft.c_str());
}

// Makes the parent directories that are missing. Those that root makes are open to everybody, whatever the
// umask, because the cluster's user has to pass through them.
Status make_parents(const fs::path& dir, const User& user) {
    fs::path part;
    for (const auto& name : dir.parent_path()) {
        part /= name;
        PGHERD_TRY(const bool there, is_there(part));
        if (there) continue;
        if (::mkdir(part.c_str(), 0700) != 0 || (user.change && ::chmod(part.c_str(), 0755) != 0))
            return std::unexpected(cannot("create", part));
    }
    return {};
}

// A line of a libpq passfile for all ports of this machine: members', gateways' and poolers'.
std::string passfile_line(std::string_view host, const std::string& user, const std::string& password) {
    std::string line = fmt::format("{}:*:*", host);
    for (const std::string& field : {user, password}) {
        line += ':';
        for (const char c : field) line.append(c == ':' || c == '\\' ? "\\" : "").push_back(c);
    }
    return line + "\n";
}

MemberSpec member_spec(const Directory& directory, const LocalMember& local,
                       const std::string& postgres_bin) {
    const fs::path own = directory.member(local.name);
    MemberSpec spec;
    spec.name = MemberName(local.name);
    spec.postgres_port = local.port;
    spec.rest_port = local.rest_port;
    spec.data_dir = directory.data(local.name).string();
    spec.bin_dir = postgres_bin;
    spec.socket_dir = directory.sockets().string();
    spec.log_dir = own.string();
    spec.steward_dir = (own / "steward").string();
    spec.supervisor_socket = directory.supervisor_socket().string();
    spec.service_prefix = local.name + "-";
    spec.gateway_port = local.gateway_port;
    spec.pooler_port = has_pooler() ? local.pooler_port : 0;
    spec.backup_dir = directory.backups().string();
    spec.metrics_port = local.metrics_port;
    spec.backup_port = local.backup_port;
    spec.tls = tls_files_in(directory.tls(local.name).string());
    spec.ca_key_file = directory.ca_key().string();
    return spec;
}

// When it returns false, errno says why.
bool copy_own_executable(const fs::path& copy) {
    const Descriptor target(::open(copy.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0700));
    if (!target) return false;
    for (off_t copied = 0;;)
        if (const ssize_t sent = ::sendfile(target.get(), own_executable(), &copied, INT_MAX); sent <= 0)
            return sent == 0;
}

// The cluster's user may be unable to run the file that root has started, for example in root's home. The
// members then run a copy.
Result<fs::path> program_for_members(const fs::path& copy) {
    std::error_code error;
    const fs::path program = fs::read_symlink("/proc/self/exe", error);
    if (error) return fail(fmt::format("cannot find own executable: {}", error.message()));
    if (program == copy) return program;
    fs::remove(copy, error);
    if (::access(program.c_str(), X_OK) == 0) return program;
    if (copy_own_executable(copy)) return copy;
    return fail(fmt::format("the cluster's user cannot run {}, nor copy it to {}: {}", program.string(),
                            copy.string(), std::strerror(errno)));
}

}  // namespace

Status make_directory(const fs::path& path) {
    if (::mkdir(path.c_str(), 0700) != 0 && errno != EEXIST) return std::unexpected(cannot("create", path));
    return {};
}

bool has_pooler() {
    return ::access(kPgbouncer, X_OK) == 0 || find_executable("pgbouncer", current_environment()["PATH"]);
}

std::string tail_of(const fs::path& file, std::size_t lines) {
    constexpr std::streamoff kMost = 16384;
    std::ifstream stream(file, std::ios::binary | std::ios::ate);
    if (!stream) return {};
    stream.seekg(std::max<std::streamoff>(0, stream.tellg() - kMost));
    std::ostringstream text;
    text << stream.rdbuf();
    std::string all = text.str();
    std::size_t at = all.size();
    for (std::size_t found = 0; at > 0 && found <= lines; --at)
        if (all[at - 1] == '\n' && ++found > lines) break;
    return all.substr(at);
}

// --- cluster.json -----------------------------------------------------------------------------------------

std::string write_description(const Description& description) {
    boost::json::array members;
    for (const LocalMember& member : description.members) {
        JsonObject entry{{"name", member.name}, {"port", member.port}, {"rest_port", member.rest_port}};
        if (member.gateway_port) entry["gateway_port"] = member.gateway_port;
        if (member.pooler_port) entry["pooler_port"] = member.pooler_port;
        if (member.metrics_port) entry["metrics_port"] = member.metrics_port;
        if (member.backup_port) entry["backup_port"] = member.backup_port;
        members.push_back(std::move(entry));
    }
    JsonObject document{
        {"scope", description.scope},
        {"namespace", description.namespace_},
        {"store", JsonObject{{"sqlite", "store.db"}}},
        {"members", std::move(members)},
        {"rest",
         JsonObject{{"username", kRestUser}, {"password_file", "rest.password"}, {"ca_file", "tls/ca.crt"}}},
        {"superuser", JsonObject{{"username", "postgres"}, {"password_file", "superuser.password"}}},
    };
    return to_pretty(document) + "\n";
}

Result<Description> parse_description(std::string_view text, const std::string& source) {
    auto document = parse_json_object(text);
    if (!document) return fail(ErrorCode::invalid, fmt::format("{}: {}", source, document.error().message));
    Places places{source, {}};
    Mistakes mistakes(places);
    Section top(*document, "", mistakes);
    Description description;
    top.read("scope", description.scope);
    top.read("namespace", description.namespace_);
    const Json* members = top.find("members");
    if (!members || !members->is_array() || members->get_array().empty())
        return fail(ErrorCode::invalid,
                    fmt::format("{}: \"members\" must be a list with at least one member", source));
    for (const Json& entry : members->get_array()) {
        if (!entry.is_object())
            return fail(ErrorCode::invalid, fmt::format("{}: a member must be an object", source));
        Section section(entry.get_object(), "members", mistakes);
        LocalMember member;
        section.read("name", member.name);
        section.read("port", member.port);
        section.read("rest_port", member.rest_port);
        section.read("gateway_port", member.gateway_port);
        section.read("pooler_port", member.pooler_port);
        section.read("metrics_port", member.metrics_port);
        section.read("backup_port", member.backup_port);
        // The name becomes part of a path.
        if (member.name.empty() || member.name.starts_with(".") ||
            member.name.find('/') != std::string::npos || !member.port || !member.rest_port)
            return fail(ErrorCode::invalid,
                        fmt::format("{}: a member must have \"name\", \"port\" and \"rest_port\"", source));
        description.members.push_back(std::move(member));
    }
    PGHERD_CHECK(mistakes.status());
    return description;
}

// --- Directory --------------------------------------------------------------------------------------------

Directory::Kind Directory::kind() const {
    std::error_code error;
    auto status = fs::status(path_, error);
    if (status.type() == fs::file_type::not_found) return Kind::absent;
    if (fs::exists(marker(), error)) return Kind::ours;
    return fs::is_directory(status) && fs::is_empty(path_, error) && !error ? Kind::empty : Kind::foreign;
}

Result<Description> Directory::description() const {
    PGHERD_TRY(std::string text, read_file(marker()));
    return parse_description(text, marker().string());
}

Status Directory::create(const Description& description, const User& user,
                         const std::optional<SiteLink>& link) const {
    PGHERD_CHECK(make_parents(path_, user));
    // Nobody would give a cluster this name, so an old one may be removed.
    fs::path draft = path_.string() + ".pgherd-draft";
    remove_draft(draft);
    if (::mkdir(draft.c_str(), 0700) != 0) return std::unexpected(cannot("create", draft));
    auto fill = [&]() -> Status {
        PGHERD_CHECK(write_file_atomically(draft / "cluster.json", write_description(description)));
        for (const char* name : kPasswords) {
            PGHERD_TRY(std::string secret, random_password());
            if (link && link->secrets.other.accounts.contains(name))
                secret = link->secrets.other.accounts.at(name).password;
            PGHERD_CHECK(write_file_atomically(password_file(draft, name), secret + "\n"));
        }
        if (link)
            PGHERD_CHECK(
                write_file_atomically(draft / site_link().filename(), write_site_link(*link) + "\n"));
        PGHERD_CHECK(give_to(user, draft));
        if (::rename(draft.c_str(), path_.c_str()) != 0) return std::unexpected(cannot("create", path_));
        return {};
    };
    auto filled = fill();
    if (!filled) remove_draft(draft);
    return filled;
}

Status Directory::render(const Description& description, const std::string& postgres_bin,
                         const Configuration& configuration) const {
    PGHERD_CHECK(write_file_atomically(marker(), write_description(description)));
    ClusterSpec cluster = local_cluster_defaults();
    cluster.scope = description.scope;
    cluster.namespace_ = description.namespace_;
    cluster.store = SqliteStore{store().string()};
    cluster.rest_username = kRestUser;
    cluster.dynamic_config = configuration.document;
    PGHERD_TRY(cluster.superuser_password.text, password(path_, "superuser"));
    PGHERD_TRY(cluster.replication_password.text, password(path_, "replication"));
    PGHERD_TRY(cluster.rest_password.text, password(path_, "rest"));
    for (const fs::path& folder : {sockets(), logs(), layers(), ca_key().parent_path()})
        PGHERD_CHECK(make_directory(folder));
    PGHERD_TRY(const fs::path program, program_for_members(path_ / "pgherd"));
    Installation installation{.program = program.string(), .layers_dir = layers().string()};
    const std::set<std::string> with_certificates = members_with_certificates(*this, description);
    cluster.verifies_servers = with_certificates.empty();
    for (const LocalMember& local : description.members) {
        PGHERD_CHECK(make_directory(member(local.name)));
        PGHERD_CHECK(make_directory(tls(local.name)));
        PGHERD_CHECK(prepare_certificates(*this, local.name));
        installation.members.push_back({.spec = member_spec(*this, local, postgres_bin),
                                        .agent_file = agent_file(local.name).string(),
                                        .working_dir = member(local.name).string()});
        installation.members.back().spec.postgres_has_certificate = with_certificates.contains(local.name);
    }
    for (const MemberFile& file : member_files(cluster, installation))
        PGHERD_CHECK(write_file_atomically(file.path, file.text));
    Passwords logins = configuration.passwords;
    PostgresConfig accounts{.data_dir = data(description.members.front().name)};
    accounts.superuser.password = cluster.superuser_password.text;
    use_kept_site_accounts(accounts);
    logins["postgres"] = accounts.superuser.password;
    std::string lines;
    for (const auto& [user, secret] : logins)
        for (const char* host : {"127.0.0.1", "localhost"}) lines += passfile_line(host, user, secret);
    return write_file_atomically(passfile(), lines);
}

bool Directory::passfile_has_another_password(const std::string& user, const std::string& password) const {
    const std::string lines = read_file(passfile()).value_or("");
    std::string prefix = passfile_line("localhost", user, "");
    prefix.pop_back();
    return lines.contains(prefix) && !lines.contains(passfile_line("localhost", user, password));
}

}  // namespace pgherd::local
