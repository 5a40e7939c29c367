#include "platform/local/configuration.h"

#include <filesystem>

#include <fmt/format.h>

#include "cluster/spec/former_users.h"
#include "cluster/store_sqlite/store_sqlite.h"
#include "lib/base/files.h"
#include "lib/base/secret_file.h"
#include "lib/eventloop/loop.h"
#include "platform/member/spec.h"
#include "postgres/scram/document_passwords.h"
#include "postgres/scram/scram.h"

namespace pgherd::local {
namespace {

using namespace std::chrono_literals;

constexpr Duration kStorePatience = 10s;  // with a store that nobody else uses

// The store of a cluster whose members do not run.
class IdleStore {
  public:
    static Result<std::unique_ptr<IdleStore>> open(const Directory& directory) {
        auto idle = std::make_unique<IdleStore>();
        PGHERD_TRY(idle->store_, open_sqlite_store(idle->loop_, directory.store().string()));
        return idle;
    }
    // Nothing before the cluster has had its first member.
    Result<std::optional<Record>> config() {
        PGHERD_TRY(const SnapshotPtr snapshot, wait<SnapshotPtr>([&](Instant deadline, auto done) {
                       store_->load(deadline, std::move(done));
                   }));
        const auto found = snapshot->records.find("config");
        return found == snapshot->records.end() ? std::nullopt : std::optional(found->second);
    }
    Status replace(const Record& before, const JsonObject& config) {
        Swap swap{.key = "config", .expect = IfRevision{before.modified}, .value = to_text(config)};
        PGHERD_CHECK(wait<Revision>(
            [&](Instant deadline, auto done) { store_->swap(std::move(swap), deadline, std::move(done)); }));
        return {};
    }

  private:
    template <class T>
    Result<T> wait(auto start) {
        auto answer = std::make_shared<std::optional<Result<T>>>();
        start(loop_.clock().now() + kStorePatience,
              Done<T>([answer](Result<T> result) { *answer = std::move(result); }));
        loop_.run_until([&] { return answer->has_value(); }, kStorePatience + 1s);
        if (!*answer) return fail(ErrorCode::timeout, store_->describe() + " does not answer");
        return std::move(**answer);
    }

    EventLoop loop_;
    std::unique_ptr<Store> store_;
};

// Turns the passwords of the document's users into what the record holds. The directory keeps all of them in
// clear, for the passfile of this and later starts.
Status settle(const Directory& directory, ClusterDocument& document, const Passwords& given,
              const Care& live) {
    PGHERD_CHECK(make_directory(directory.passwords()));
    const PasswordFolders folders{.made = directory.passwords().string()};
    for (const auto& [name, password] : given) {
        PGHERD_CHECK(write_file_atomically(made_password_file(folders, name), password + "\n"));
        document.care.users[name].password_file.clear();
    }
    return settle_passwords(document.care.users, live.users, folders);
}

// Those that count: a file may be older than a password that `ctl apply` has set.
Passwords known_passwords(const Directory& directory, const Care& care) {
    Passwords known;
    for (const auto& [name, user] : care.users) {
        const auto file = read_secret_file(made_password_file({.made = directory.passwords().string()}, name),
                                           "password file");
        if (!user.absent && file && scram_accepts(user.password, file->secret)) known[name] = file->secret;
    }
    return known;
}

}  // namespace

ClusterDocument usual_document() {
    ClusterDocument document;
    document.care.tls.enabled = true;
    document.care.pooler.enabled = has_pooler();
    return document;
}

Result<Passwords> read_password_files(const ClusterDocument& document, const std::string& path) {
    const std::filesystem::path folder = std::filesystem::path(path).parent_path();
    Passwords passwords;
    for (const auto& [name, user] : document.care.users) {
        if (user.password_file.empty() || user.absent) continue;
        auto text = read_secret_file(folder / user.password_file, "password file");
        if (!text)
            return std::unexpected(with_context(std::move(text).error(),
                                                fmt::format("cannot set the password of user \"{}\"", name)));
        passwords[name] = text->secret;
    }
    return passwords;
}

Result<Configuration> configure(const Directory& directory, const ClusterDocument* document,
                                const Passwords& given, std::size_t members) {
    PGHERD_TRY(const auto store, IdleStore::open(directory));
    PGHERD_TRY(const std::optional<Record> record, store->config());
    JsonObject before = local_cluster_defaults().dynamic_config;
    if (record) {
        PGHERD_TRY(before, parse_json_object(record->value));
    }
    Configuration configuration{.document = before};
    if (document || !record) {
        ClusterDocument wanted = document ? *document : usual_document();
        const Care live = read_care(before).value_or(Care{});
        PGHERD_CHECK(settle(directory, wanted, given, live));
        keep_backups(wanted, live);
        configuration.document = apply_document(wanted, before);
        keep_restrictions(before, configuration.document);
    }
    // The configuration of a cluster from an earlier release stays as it is.
    if (!record || before.contains("members")) configuration.document["members"] = members;
    if (record && configuration.document != before) {
        configuration.difference = configuration_difference(before, configuration.document);
        PGHERD_CHECK(store->replace(*record, configuration.document));
    }
    configuration.passwords = known_passwords(directory, read_care(configuration.document).value_or(Care{}));
    return configuration;
}

}  // namespace pgherd::local
