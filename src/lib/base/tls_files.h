// The certificates and keys of one end of a TLS connection.
#pragma once

#include <string>

namespace pgherd {

struct TlsFiles {
    std::string ca_file;
    std::string cert_file;
    std::string key_file;
    std::string key_password;
    bool verify = true;
    bool any_host = false;  // the peer's certificate need not be good for its host
    // The same as PEM text, where there are no files (a kubeconfig). A named file wins over its text.
    std::string ca_data;
    std::string cert_data;
    std::string key_data;
    std::string ciphers;  // of a server, up to TLS 1.2, in OpenSSL's words; empty = OpenSSL's own choice
};

}  // namespace pgherd
