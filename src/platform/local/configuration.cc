#include "platform/local/configuration.h"

#include <filesystem>

#include <fmt/format.h>

#include "cluster/patroni/site_state.h"
#include "cluster/spec/former_users.h"
#include "cluster/spec/keep_gateway.h"
#include "cluster/spec/late_link.h"
#include "cluster/spec/memory_sizing.h"
#include "cluster/spec/site_accounts.h"
#include "lib/base/files.h"
#include "lib/base/secret_file.h"
#include "platform/local/idle_store.h"
#include "platform/local/password_files.h"
#include "platform/member/spec.h"
#include "postgres/scram/document_passwords.h"
#include "postgres/scram/scram.h"

namespace pgherd::local {
namespace {

// Up to nine members share the machine with whatever else its user runs.
constexpr int kMemoryPercentPerMember = 5;

// Turns the passwords of the document's users into what the record holds. The directory keeps all of them in
// clear, for the passfile of this and later starts.
Status settle(const Directory& directory, ClusterDocument& document, const Passwords& given,
              const JsonObject& config, const Care& live) {
    PGHERD_CHECK(make_directory(directory.passwords()));
    PasswordFolders folders{.made = directory.passwords().string()};
    const bool was_linked = config.contains(kSiteStateKey) || config.contains(kSiteAccountsKey);
    PGHERD_TRY(folders.outdated, review_password_files(directory, live, was_linked));
    for (const auto& [name, password] : given) {
        PGHERD_CHECK(write_file_atomically(made_password_file(folders, name), password + "\n"));
        document.care.users[name].password_file = made_password_file(folders, name);
    }
    return settle_passwords(document.care.users, live.users, folders, PasswordPlan(document.care, config));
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
    document.care.tls.enabled = document.care.gateway.enabled = true;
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
    } else {
        set_memory_percent(before, kMemoryPercentPerMember);
    }
    Configuration configuration{.document = before};
    if (document || !record) {
        ClusterDocument wanted = document ? *document : usual_document();
        const Care live = read_care(before).value_or(Care{});
        if (record) PGHERD_CHECK(refuse_late_link(wanted.care, live, before.contains(kSiteStateKey)));
        PGHERD_CHECK(settle(directory, wanted, given, before, live));
        keep_backups(wanted, live);
        if (record) keep_gateway(wanted, live);
        configuration.document = apply_document(wanted, before);
        keep_restrictions(before, configuration.document);
    }
    // The configuration of a cluster from an earlier release stays as it is.
    if (!record || before.contains("members")) configuration.document["members"] = members;
    if (record && configuration.document != before) {
        configuration.difference = configuration_difference(before, configuration.document);
        PGHERD_CHECK(store->swap({.key = "config",
                                  .expect = IfRevision{record->modified},
                                  .value = to_text(configuration.document)}));
    }
    const Care in_force = read_care(with_site_accounts(configuration.document)).value_or(Care{});
    configuration.passwords = known_passwords(directory, in_force);
    PGHERD_CHECK(review_password_files(directory, in_force));
    return configuration;
}

}  // namespace pgherd::local
