#include "lib/x509/certificate.h"

#include <algorithm>
#include <array>
#include <ctime>
#include <iterator>
#include <memory>

#include <arpa/inet.h>
#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include "lib/base/ip_address.h"
#include "lib/base/text.h"

namespace pgherd {
namespace {

template <auto free>
struct Freed {
    void operator()(auto* object) const { free(object); }
};
using Bio = std::unique_ptr<BIO, Freed<BIO_free>>;
using Key = std::unique_ptr<EVP_PKEY, Freed<EVP_PKEY_free>>;
using X509Ptr = std::unique_ptr<X509, Freed<X509_free>>;
using Extension = std::unique_ptr<X509_EXTENSION, Freed<X509_EXTENSION_free>>;
using Names = std::unique_ptr<GENERAL_NAMES, Freed<GENERAL_NAMES_free>>;

constexpr std::size_t kLongestSubject = 64;  // RFC 5280, ub-common-name

std::unexpected<Error> refused(std::string_view what) {
    const unsigned long code = ERR_peek_last_error();
    const char* reason = code ? ERR_reason_error_string(code) : nullptr;
    ERR_clear_error();
    return fail(fmt::format("cannot {}: {}", what, reason ? reason : "no error reported by OpenSSL"));
}

Bio reading(std::string_view text) {
    return Bio(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}
std::string text_of(const Bio& bio) {
    char* data = nullptr;
    const long size = BIO_get_mem_data(bio.get(), &data);
    return {data, static_cast<std::size_t>(size)};
}
X509Ptr parse(const Certificate& certificate) {
    return X509Ptr(PEM_read_bio_X509(reading(certificate.pem).get(), nullptr, nullptr, nullptr));
}
Key parse_key(const std::string& pem) {
    // A key with a password is refused instead of asking at the terminal.
    const auto no_password = [](char*, int, int, void*) { return -1; };
    return Key(PEM_read_bio_PrivateKey(reading(pem).get(), nullptr, no_password, nullptr));
}

// --- reading ----------------------------------------------------------------------------------------------

WallTime time_of(const ASN1_TIME* time) {
    std::tm parts{};
    if (ASN1_TIME_to_tm(time, &parts) != 1) return {};
    return std::chrono::time_point_cast<WallTime::duration>(
        std::chrono::system_clock::from_time_t(::timegm(&parts)));
}

std::string subject_of(const X509* certificate) {
    std::array<char, 256> text{};
    X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), NID_commonName, text.data(),
                              static_cast<int>(text.size()));
    return text.data();
}

std::string address_text(const ASN1_OCTET_STRING* address) {
    std::array<char, INET6_ADDRSTRLEN> text{};
    const int family = ASN1_STRING_length(address) == 4 ? AF_INET : AF_INET6;
    return ::inet_ntop(family, ASN1_STRING_get0_data(address), text.data(), text.size()) ? text.data() : "";
}

std::vector<std::string> names_of(const X509* certificate) {
    std::vector<std::string> names;
    const Names all(
        static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
    for (int i = 0; i < sk_GENERAL_NAME_num(all.get()); ++i) {
        const GENERAL_NAME* name = sk_GENERAL_NAME_value(all.get(), i);
        std::string text;
        if (name->type == GEN_IPADD) text = address_text(name->d.iPAddress);
        if (name->type == GEN_DNS)
            text.assign(reinterpret_cast<const char*>(ASN1_STRING_get0_data(name->d.dNSName)),
                        static_cast<std::size_t>(ASN1_STRING_length(name->d.dNSName)));
        if (!text.empty() && !std::ranges::contains(names, text)) names.push_back(text);
    }
    return names;
}

Result<Certificate> describe(X509* certificate) {
    const Bio pem(BIO_new(BIO_s_mem()));
    if (PEM_write_bio_X509(pem.get(), certificate) != 1) return refused("write a certificate");
    return Certificate{
        .pem = text_of(pem),
        .subject = subject_of(certificate),
        .names = names_of(certificate),
        .valid = {time_of(X509_get0_notBefore(certificate)), time_of(X509_get0_notAfter(certificate))},
        .authority = X509_check_ca(certificate) > 0};
}

// --- making -----------------------------------------------------------------------------------------------

bool set_validity(X509* certificate, const care::Validity& valid) {
    const auto set = [](ASN1_TIME* field, WallTime time) {
        return ASN1_TIME_set(field, std::chrono::system_clock::to_time_t(time)) != nullptr;
    };
    return set(X509_getm_notBefore(certificate), valid.from) &&
           set(X509_getm_notAfter(certificate), valid.until);
}

bool set_random_serial(X509* certificate) {
    std::array<unsigned char, 16> bytes{};
    if (RAND_bytes(bytes.data(), int(bytes.size())) != 1) return false;
    bytes[0] = static_cast<unsigned char>((bytes[0] & 0x7f) | 0x40);  // positive, and always as long
    const std::unique_ptr<BIGNUM, Freed<BN_free>> number(BN_bin2bn(bytes.data(), int(bytes.size()), nullptr));
    return number && BN_to_ASN1_INTEGER(number.get(), X509_get_serialNumber(certificate)) != nullptr;
}

bool set_subject(X509* certificate, const std::string& subject) {
    const std::string name = subject.substr(0, kLongestSubject);
    return X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_UTF8,
                                      reinterpret_cast<const unsigned char*>(name.data()), int(name.size()),
                                      -1, 0) == 1;
}

bool add_extension(X509* certificate, X509* issuer, int kind, const char* value) {
    X509V3_CTX context;
    X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
    const Extension extension(X509V3_EXT_conf_nid(nullptr, &context, kind, value));
    return extension && X509_add_ext(certificate, extension.get(), -1) == 1;
}

bool add_name(GENERAL_NAMES* names, int kind, const std::string& name) {
    GENERAL_NAME* one = a2i_GENERAL_NAME(nullptr, nullptr, nullptr, kind, name.c_str(), 0);
    if (one && sk_GENERAL_NAME_push(names, one) > 0) return true;
    GENERAL_NAME_free(one);
    return false;
}

// `also`: more that are written as DNS names, whatever they are.
bool add_names(X509* certificate, const std::vector<std::string>& names,
               const std::vector<std::string>& also = {}) {
    const Names all(GENERAL_NAMES_new());
    for (const std::string& name : names)
        if (!add_name(all.get(), IpAddress::parse(name) ? GEN_IPADD : GEN_DNS, name)) return false;
    for (const std::string& name : also)
        if (!add_name(all.get(), GEN_DNS, name)) return false;
    return X509_add1_ext_i2d(certificate, NID_subject_alt_name, all.get(), 0, X509V3_ADD_DEFAULT) == 1;
}

X509Ptr begin(const std::string& subject, const care::Validity& valid, EVP_PKEY* key) {
    X509Ptr certificate(X509_new());
    const bool done = X509_set_version(certificate.get(), X509_VERSION_3) == 1 &&
                      set_random_serial(certificate.get()) && set_validity(certificate.get(), valid) &&
                      set_subject(certificate.get(), subject) && X509_set_pubkey(certificate.get(), key) == 1;
    return done ? std::move(certificate) : nullptr;
}

bool end(X509* certificate, X509* issuer, EVP_PKEY* issuer_key) {
    return X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) == 1 &&
           add_extension(certificate, issuer, NID_subject_key_identifier, "hash") &&
           add_extension(certificate, issuer, NID_authority_key_identifier, "keyid:always") &&
           X509_sign(certificate, issuer_key, EVP_sha256()) > 0;
}

}  // namespace

Result<std::vector<Certificate>> read_certificates(std::string_view pem, const std::string& source) {
    std::vector<Certificate> certificates;
    const Bio bio = reading(pem);
    while (const X509Ptr one{PEM_read_bio_X509(bio.get(), nullptr, nullptr, nullptr)}) {
        PGHERD_TRY(Certificate certificate, describe(one.get()));
        certificates.push_back(std::move(certificate));
    }
    const bool at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
    if (!at_end) return refused("read the certificates in " + source);
    ERR_clear_error();
    if (certificates.empty()) return invalid(fmt::format("no certificate found in {}", source));
    return certificates;
}

std::vector<std::string> read_keys(std::string_view pem) {
    static constexpr std::string_view kEnd = "PRIVATE KEY-----";
    std::vector<std::string> keys;
    while (true) {
        const std::size_t begin = pem.find("-----BEGIN ");
        const std::size_t end = pem.find("-----END ", begin);
        if (begin == std::string_view::npos || end == std::string_view::npos) return keys;
        const std::size_t line = std::min(pem.find('\n', end), pem.size() - 1);
        const std::string_view block = pem.substr(begin, line + 1 - begin);
        if (trim(block).ends_with(kEnd)) keys.emplace_back(block);
        pem.remove_prefix(line + 1);
    }
}

Result<std::string> make_key() {
    const Key key(EVP_EC_gen("P-256"));
    const Bio pem(BIO_new(BIO_s_mem()));
    if (!key ||
        PEM_write_bio_PKCS8PrivateKey(pem.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr) != 1)
        return refused("generate a private key");
    return text_of(pem);
}

bool fits(const Certificate& certificate, const std::string& key) {
    const X509Ptr parsed = parse(certificate);
    const Key own = parse_key(key);
    const bool fitting = parsed && own && X509_check_private_key(parsed.get(), own.get()) == 1;
    ERR_clear_error();
    return fitting;
}

bool is_signed_by(const Certificate& certificate, const Certificate& authority) {
    const X509Ptr parsed = parse(certificate);
    const X509Ptr issuer = parse(authority);
    const bool signed_ = parsed && issuer && X509_check_issued(issuer.get(), parsed.get()) == X509_V_OK &&
                         X509_verify(parsed.get(), X509_get0_pubkey(issuer.get())) == 1;
    ERR_clear_error();
    return signed_;
}

Result<std::string> as_trust_anchor(const Certificate& authority) {
    const X509Ptr parsed = parse(authority);
    const Bio pem(BIO_new(BIO_s_mem()));
    const bool done = parsed && X509_add1_trust_object(parsed.get(), OBJ_nid2obj(NID_server_auth)) == 1 &&
                      X509_add1_trust_object(parsed.get(), OBJ_nid2obj(NID_client_auth)) == 1 &&
                      PEM_write_bio_X509_AUX(pem.get(), parsed.get()) == 1;
    if (!done) return refused("create a trust anchor");
    return text_of(pem);
}

Result<Certificate> make_authority(const std::string& name, care::Validity valid, const std::string& key) {
    const Key own = parse_key(key);
    const X509Ptr certificate = own ? begin(name, valid, own.get()) : nullptr;
    const bool done =
        certificate &&
        add_extension(certificate.get(), certificate.get(), NID_basic_constraints,
                      "critical,CA:TRUE,pathlen:0") &&
        add_extension(certificate.get(), certificate.get(), NID_key_usage, "critical,keyCertSign,cRLSign") &&
        end(certificate.get(), certificate.get(), own.get());
    if (!done) return refused(fmt::format("create the CA \"{}\"", name));
    return describe(certificate.get());
}

Result<Certificate> sign(const std::vector<std::string>& names, care::Validity valid, const std::string& key,
                         const Signer& signer) {
    if (names.empty()) return invalid("a certificate needs at least one name or address");
    const Key own = parse_key(key);
    const Key signing = parse_key(signer.key);
    const X509Ptr issuer = parse(signer.certificate);
    const X509Ptr certificate = own && signing && issuer ? begin(names.front(), valid, own.get()) : nullptr;
    // pgBackRest, and libpq before PostgreSQL 15, look for an address among the DNS names only. These come
    // last, as other clients may stop at a name that is none.
    std::vector<std::string> addresses;
    const auto is_address = [](const std::string& name) { return IpAddress::parse(name).has_value(); };
    std::ranges::copy_if(names, std::back_inserter(addresses), is_address);
    const bool done =
        certificate &&
        add_extension(certificate.get(), issuer.get(), NID_basic_constraints, "critical,CA:FALSE") &&
        add_extension(certificate.get(), issuer.get(), NID_key_usage, "critical,digitalSignature") &&
        add_extension(certificate.get(), issuer.get(), NID_ext_key_usage, "serverAuth,clientAuth") &&
        add_names(certificate.get(), names, addresses) && end(certificate.get(), issuer.get(), signing.get());
    if (!done) return refused(fmt::format("create a certificate for {}", join(names, ", ")));
    return describe(certificate.get());
}

Result<std::string> make_request(const std::vector<std::string>& names, const std::string& key) {
    const Key own = parse_key(key);
    // A certificate that is never signed has the shape already.
    const X509Ptr shape = own ? begin(names.front(), {}, own.get()) : nullptr;
    if (!shape || !add_names(shape.get(), names)) return refused("create a certificate request");
    const std::unique_ptr<X509_REQ, Freed<X509_REQ_free>> request(
        X509_to_X509_REQ(shape.get(), nullptr, nullptr));
    const Bio pem(BIO_new(BIO_s_mem()));
    const bool done =
        request &&
        X509_REQ_add_extensions(
            request.get(), const_cast<STACK_OF(X509_EXTENSION)*>(X509_get0_extensions(shape.get()))) == 1 &&
        X509_REQ_sign(request.get(), own.get(), EVP_sha256()) > 0 &&
        PEM_write_bio_X509_REQ(pem.get(), request.get()) == 1;
    if (!done) return refused("create a certificate request");
    return text_of(pem);
}

}  // namespace pgherd
