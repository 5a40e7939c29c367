#include "platform/local/password_files.h"

#include "lib/base/files.h"
#include "lib/base/random_password.h"
#include "lib/base/secret_file.h"
#include "lib/json/fields.h"
#include "postgres/scram/document_passwords.h"
#include "postgres/scram/scram.h"

namespace pgherd::local {

Result<std::set<std::string>> review_password_files(const Directory& directory, const Care& in_force) {
    const std::string path =
        (directory.passwords() / ".applied").string();  // no user's file begins with a dot
    const auto text = read_file(path);
    if (!text && text.error().code != ErrorCode::not_found) return std::unexpected(text.error());
    const JsonObject before = parse_json_object(text.value_or("{}")).value_or(JsonObject{});
    JsonObject applied = before;
    std::set<std::string> outdated;
    for (const auto& [name, user] : in_force.users) {
        const auto file = read_secret_file(made_password_file({.made = directory.passwords().string()}, name),
                                           "password file");
        if (!file || user.password.empty()) continue;
        if (scram_accepts(user.password, file->secret)) {
            applied[name] = user.password;
            continue;
        }
        // Version 0.3 has noted nothing.
        if (!applied.contains(name)) {
            PGHERD_TRY(const std::string salt, random_password());
            applied[name] = scram_verifier(file->secret, salt).value_or("");
        }
        if (scram_accepts(text_in(applied, name), file->secret)) outdated.insert(name);
    }
    if (applied != before) PGHERD_CHECK(write_file_atomically(path, to_text(applied)));
    return outdated;
}

}  // namespace pgherd::local
