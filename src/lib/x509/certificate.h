// Certificates and keys as PEM texts: made, signed and read. ECDSA with P-256.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.h"
#include "lib/x509/renewal.h"

namespace pgherd {

struct Certificate {
    std::string pem;
    std::string subject;             // its common name
    std::vector<std::string> names;  // DNS names and addresses that it is good for
    care::Validity valid;
    bool authority = false;
    bool operator==(const Certificate&) const = default;
};

// All certificates of a text, in their order. `source` names the text in errors. None is an error.
Result<std::vector<Certificate>> read_certificates(std::string_view pem, const std::string& source);
// All private keys of a text, one PEM each.
std::vector<std::string> read_keys(std::string_view pem);

Result<std::string> make_key();
bool fits(const Certificate& certificate, const std::string& key);
bool is_signed_by(const Certificate& certificate, const Certificate& authority);

// As a "TRUSTED CERTIFICATE". In a file of CA certificates OpenSSL accepts that as the end of a chain, also
// if it is no root.
Result<std::string> as_trust_anchor(const Certificate& authority);

// A certificate that signs itself and others. Different authorities need different names.
Result<Certificate> make_authority(const std::string& name, care::Validity valid, const std::string& key);

struct Signer {
    const Certificate& certificate;
    const std::string& key;
};
// For a server, and for a client that shows it. `names`: DNS names and IP addresses; the first is the
// subject.
Result<Certificate> sign(const std::vector<std::string>& names, care::Validity valid, const std::string& key,
                         const Signer& signer);

// What another authority is asked to sign (PKCS #10).
Result<std::string> make_request(const std::vector<std::string>& names, const std::string& key);

}  // namespace pgherd
