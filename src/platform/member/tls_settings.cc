#include "platform/member/tls_settings.h"

namespace pgherd {

TlsSettings tls_settings(const TlsFiles& files, bool certificate_has_host) {
    if (files.cert_file.empty()) return {};
    return {
        .restapi = {{"certfile", files.cert_file}, {"keyfile", files.key_file}, {"cafile", files.ca_file}},
        .ctl = certificate_has_host ? JsonObject{} : JsonObject{{"verify_host", false}},
        .login = {{"sslmode", certificate_has_host ? "verify-full" : "verify-ca"},
                  {"sslrootcert", files.ca_file}},
        .parameters = {{"ssl", "on"}, {"ssl_cert_file", files.cert_file}, {"ssl_key_file", files.key_file}},
        .steward = {{"tls_cert_file", files.cert_file},
                    {"tls_key_file", files.key_file},
                    {"tls_ca_file", files.ca_file}}};
}

}  // namespace pgherd
