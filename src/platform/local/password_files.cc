#include "platform/local/password_files.h"

#include <filesystem>

#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/random_password.h"
#include "lib/base/secret_file.h"
#include "lib/json/fields.h"
#include "postgres/scram/document_passwords.h"
#include "postgres/scram/scram.h"

namespace pgherd::local {

Result<std::set<std::string>> review_password_files(const Directory& directory, const Care& in_force,
                                                    bool was_linked) {
    const PasswordFolders folders{.made = directory.passwords().string()};
    // No user's file begins with a dot.
    const std::string path = (directory.passwords() / ".applied").string();
    const auto text = read_file(path);
    if (!text && text.error().code != ErrorCode::not_found) return std::unexpected(text.error());
    const JsonObject before = parse_json_object(text.value_or("{}")).value_or(JsonObject{});
    JsonObject applied = before;
    std::set<std::string> outdated;
    for (const auto& [name, user] : in_force.users) {
        if (user.password.empty() && !user.absent) continue;
        const std::string password_file = made_password_file(folders, name);
        const auto file = read_secret_file(password_file, "password file");
        if (!file) {
            if (user.absent || !applied.contains(name)) applied[name] = "";
            if (was_linked && !user.absent && text_in(applied, name).empty()) outdated.insert(name);
            continue;
        }
        if (!user.absent && scram_accepts(user.password, file->secret)) {
            applied[name] = user.password;
            continue;
        }
        // Version 0.3 has noted nothing, but its passfile shows an edit since its last start.
        if (!applied.contains(name)) {
            PGHERD_TRY(const std::string salt, random_password());
            const bool edited = directory.passfile_has_another_password(name, file->secret);
            applied[name] = edited ? "" : scram_verifier(file->secret, salt).value_or("");
        }
        if (!scram_accepts(text_in(applied, name), file->secret)) continue;
        if (!user.absent) {
            outdated.insert(name);
            continue;
        }
        // A user that is created again must not get the password that it was dropped with.
        std::error_code error;
        std::filesystem::remove(password_file, error);
        if (error) return fail(fmt::format("cannot remove {}: {}", password_file, error.message()));
        applied[name] = "";
    }
    if (applied == before) return outdated;
    PGHERD_CHECK(make_directory(directory.passwords()));
    PGHERD_CHECK(write_file_atomically(path, to_text(applied)));
    return outdated;
}

}  // namespace pgherd::local
