#include "postgres/scram/document_passwords.h"

#include <array>
#include <filesystem>

#include <fmt/format.h>
#include <openssl/rand.h>

#include "lib/base/files.h"
#include "lib/base/random_password.h"
#include "lib/base/secret_file.h"
#include "lib/base/text.h"
#include "postgres/scram/scram.h"

namespace pgherd {
namespace {

constexpr std::size_t kSaltLength = 16;

Result<std::string> random_bytes(std::size_t count) {
    std::string bytes(count, '\0');
    if (RAND_bytes(reinterpret_cast<unsigned char*>(bytes.data()), static_cast<int>(count)) != 1)
        return fail("OpenSSL cannot generate random numbers");
    return bytes;
}

Result<std::string> first_line(const std::string& path) {
    PGHERD_TRY(SecretFile file, read_secret_file(path, "password file"));
    return std::move(file.secret);
}

Result<std::string> made_password(const std::string& path) {
    auto known = first_line(path);
    if (known || known.error().code != ErrorCode::not_found) return known;
    PGHERD_TRY(std::string password, random_password());
    PGHERD_CHECK(write_file_atomically(path, password + "\n"));
    return password;
}

Result<std::string> verifier_from(const std::string& path, bool made, const std::string& live) {
    PGHERD_TRY(const std::string password, made ? made_password(path) : first_line(path));
    if (scram_accepts(live, password)) return live;
    PGHERD_TRY(const std::string salt, random_bytes(kSaltLength));
    auto verifier = scram_verifier(password, salt);
    if (!verifier) return std::unexpected(with_context(verifier.error(), path));
    return verifier;
}

}  // namespace

// The name of a user may hold anything, that of a file no "/". A "%" begins the code of such a character.
std::string made_password_file(const PasswordFolders& folders, const std::string& user) {
    std::string name;
    for (const char c : user)
        name += c == '/' || c == '%' || (c == '.' && name.empty())
                    ? fmt::format("%{:02X}", static_cast<unsigned char>(c))
                    : std::string(1, c);
    return (std::filesystem::path(folders.made) / name).string();
}

void print_warnings(ClusterDocument document, const std::string& path) {
    for (const auto& [name, user] : document.care.users) {
        if (user.absent || user.password_file.empty()) continue;
        const std::string key = fmt::format("users.{}.password_file", name);
        const auto named = std::filesystem::path(path).parent_path() / user.password_file;
        if (std::error_code error; std::filesystem::is_other(named, error))
            continue;  // a pipe is read only once
        const auto file = read_secret_file(named, "password file");
        if (!file)
            document.doubts.emplace(key, file.error().message);
        else if (!file->warning.empty())
            document.doubts.emplace(key, file->warning);
        else if (file->secret.starts_with("SCRAM-SHA-256$"))
            document.doubts.emplace(key,
                                    "the file contains a hash, which will be used as the literal password; "
                                    "use the key `password` for a hash");
    }
    fmt::print(stderr, "{}", warnings_of(document));
}

Status settle_passwords(UserWishes& users, const UserWishes& live, const PasswordFolders& folders,
                        const PasswordPlan& plan, PasswordPolicy policy) {
    for (auto& [name, user] : users) {
        if (user.absent || !user.password.empty()) continue;
        const auto known = live.find(name);
        const std::string stored = known == live.end() ? "" : known->second.password;
        const bool made = user.password_file.empty();
        const bool generates = !folders.made.empty() && !folders.outdated.contains(name) &&
                               plan.of(name, policy) == MissingPassword::generate;
        if (made && !generates) {
            user.password = stored;
            continue;
        }
        const std::string path =
            made ? made_password_file(folders, name)
                 : (std::filesystem::path(folders.document) / user.password_file).string();
        auto verifier = verifier_from(path, made, stored);
        if (!verifier)
            return std::unexpected(
                with_context(verifier.error(), fmt::format("cannot set the password of user \"{}\"", name)));
        user.password = std::move(*verifier);
        user.password_file.clear();
    }
    return {};
}

}  // namespace pgherd
