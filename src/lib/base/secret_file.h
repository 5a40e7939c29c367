// The one rule for files that hold a password, a key or a passphrase.
//
// The secret is the first line, without its line end (LF, CRLF or CR) and without a byte order mark. The file
// may be in UTF-16. Spaces are a part of the secret, as they are for `initdb --pwfile`, but cause a warning
// at either end.
#pragma once

#include <string>
#include <string_view>

#include "lib/base/result.h"

namespace pgherd {

struct SecretFile {
    std::string secret;   // never empty
    std::string warning;  // names the file, and never the secret; empty = none
    // The bytes before the first LF, also a byte order mark of UTF-8. Data that was encrypted with them
    // cannot be decrypted with anything else.
    std::string exact_line;
};

// The same rule for a secret of Kubernetes or Juju, since most are made from files or by `echo`.
std::string first_line(const std::string& bytes);

// `what` is how messages call the file, such as "password file". The codes are those of read_file().
Result<SecretFile> read_secret_file(const std::string& path, std::string_view what);

}  // namespace pgherd
