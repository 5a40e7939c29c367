// What is due when is tested in `care`; here: the files, and what OpenSSL thinks of them.
#include <array>
#include <filesystem>
#include <memory>

#include <gtest/gtest.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>

#include "lib/base/files.h"
#include "lib/x509/certificate.h"
#include "lib/x509/tending.h"
#include "temp_dir.h"

namespace pgherd {
namespace {

using namespace std::chrono_literals;

const care::Lifetimes kLifetimes{10s, 60s};
const std::vector<std::string> kNames{"db.example", "127.0.0.1", "::1"};

WallTime at(int second) {
    return WallTime(1'800'000'000s + std::chrono::seconds(second));
}

using Leaf = std::unique_ptr<X509, decltype(&X509_free)>;
Leaf load(const std::string& certificate) {
    const std::string pem = read_file(certificate).value_or("");
    const std::unique_ptr<BIO, decltype(&BIO_free)> bio(BIO_new_mem_buf(pem.data(), int(pem.size())),
                                                        BIO_free);
    return Leaf(PEM_read_bio_X509(bio.get(), nullptr, nullptr, nullptr), X509_free);
}

// Whether a client that trusts the file `authorities` accepts the server at this time.
bool accepts(const std::string& authorities, const std::string& certificate, const std::string& name,
             WallTime now) {
    const std::unique_ptr<X509_STORE, decltype(&X509_STORE_free)> store(X509_STORE_new(), X509_STORE_free);
    X509_STORE_load_file(store.get(), authorities.c_str());
    const Leaf leaf = load(certificate);
    const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> check(X509_STORE_CTX_new(),
                                                                                X509_STORE_CTX_free);
    if (!leaf || X509_STORE_CTX_init(check.get(), store.get(), leaf.get(), nullptr) != 1) return false;
    X509_VERIFY_PARAM* parameters = X509_STORE_CTX_get0_param(check.get());
    X509_VERIFY_PARAM_set_time(parameters, std::chrono::system_clock::to_time_t(now));
    X509_VERIFY_PARAM_set_purpose(parameters, X509_PURPOSE_SSL_SERVER);
    X509_VERIFY_PARAM_set_flags(parameters, X509_V_FLAG_X509_STRICT);
    const bool named = X509_check_host(leaf.get(), name.c_str(), 0, 0, nullptr) == 1 ||
                       X509_check_ip_asc(leaf.get(), name.c_str(), 0) == 1;
    return named && X509_verify_cert(check.get()) == 1;
}

class CertificateFiles : public ::testing::Test {
  protected:
    CertificateFiles() {
        for (const char* name : {"ca", "a", "b"}) std::filesystem::create_directory(directory_ / name);
    }
    MemberFiles member(const std::string& name) const {
        const std::string folder = (directory_ / name).string();
        return {folder + "/server.crt", folder + "/server.key", folder + "/ca.crt"};
    }
    WallTime tend(const std::string& name, WallTime now) {
        auto again = tend_member(member(name), authority_, kNames, kLifetimes, now);
        EXPECT_TRUE(again) << (again ? "" : again.error().message);
        return again.value_or(now);
    }

    TempDir place_{"/dev/shm"};  // every file is synced, which takes long on a disk
    std::filesystem::path directory_{place_.path()};
    AuthorityFiles authority_{(directory_ / "ca/ca.key").string()};
};

TEST_F(CertificateFiles, LetClientsVerifyAMember) {
    tend("a", at(0));
    for (const std::string& name : kNames)
        EXPECT_TRUE(accepts(authority_.certificates, member("a").certificate, name, at(1))) << name;
    EXPECT_FALSE(accepts(authority_.certificates, member("a").certificate, "elsewhere", at(1)));
    EXPECT_FALSE(accepts(authority_.certificates, member("a").certificate, "db.example", at(11)));
}

TEST_F(CertificateFiles, NameAddressesAlsoForProgramsThatLookForNamesOnly) {
    tend("a", at(0));
    const Leaf leaf = load(member("a").certificate);
    ASSERT_TRUE(leaf);
    EXPECT_EQ(X509_check_host(leaf.get(), "127.0.0.1", 0, 0, nullptr), 1);
    EXPECT_EQ(X509_check_ip_asc(leaf.get(), "127.0.0.1", 0), 1);
}

TEST_F(CertificateFiles, KeepKeysFromOthers) {
    tend("a", at(0));
    for (const std::string& file : {authority_.key, member("a").key}) {
        struct stat info{};
        ASSERT_EQ(::stat(file.c_str(), &info), 0) << file;
        EXPECT_EQ(info.st_mode & 0777, 0600U) << file;
    }
}

TEST_F(CertificateFiles, StayAsTheyAreUntilSomethingIsDue) {
    const std::vector<std::string> files{authority_.key, authority_.certificates, member("a").certificate,
                                         member("a").key, member("a").authorities};
    const WallTime again = tend("a", at(0));
    const std::string stamp = file_stamp(files);
    EXPECT_EQ(tend("a", again - 1us), again);
    EXPECT_EQ(file_stamp(files), stamp);
    tend("a", again);
    EXPECT_NE(file_stamp(files), stamp);
}

// Two members look after their files now and then, as their stewards do, while authorities come and go.
TEST_F(CertificateFiles, AreGoodForClientsOfAllMembersThroughAllRenewals) {
    tend("a", at(0));
    tend("b", at(0));
    const std::string key = read_file(member("a").key).value();
    const std::string first_authority = read_file(authority_.key).value();
    for (int second = 0; second < 100; ++second) {
        tend(second % 2 ? "a" : "b", at(second));
        for (const char* server : {"a", "b"})
            for (const char* client : {"a", "b"})
                ASSERT_TRUE(
                    accepts(member(client).authorities, member(server).certificate, "db.example", at(second)))
                    << client << " does not accept " << server << " after " << second << " s";
    }
    EXPECT_EQ(read_file(member("a").key).value(), key);
    EXPECT_NE(read_file(authority_.key).value(), first_authority);
    EXPECT_LE(read_certificates(read_file(authority_.certificates).value(), "").value().size(), 3U);
}

TEST_F(CertificateFiles, AMemberWithoutAKeyGetsANewOne) {
    tend("a", at(0));
    const std::string key = read_file(member("a").key).value();
    std::filesystem::remove(member("a").key);
    tend("a", at(1));
    EXPECT_NE(read_file(member("a").key).value(), key);
    EXPECT_TRUE(accepts(authority_.certificates, member("a").certificate, "db.example", at(1)));
}

TEST_F(CertificateFiles, AnAuthorityWhoseKeyWasTakenAwayIsNotReplaced) {
    tend("a", at(0));
    std::filesystem::remove(authority_.key);
    tend("a", at(1));
    const auto late = tend_member(member("a"), authority_, kNames, kLifetimes, at(9));
    ASSERT_FALSE(late);
    EXPECT_NE(late.error().message.find("the CA key"), std::string::npos) << late.error().message;
    EXPECT_FALSE(std::filesystem::exists(authority_.key));
}

TEST_F(CertificateFiles, AnAuthorityThatOtherMachinesHaveTooSignsAndGetsNoSuccessor) {
    tend("a", at(0));
    const std::string stamp = file_stamp(std::array{authority_.certificates, authority_.key});
    authority_.copied = true;
    tend("a", at(50));
    EXPECT_EQ(file_stamp(std::array{authority_.certificates, authority_.key}), stamp);
    EXPECT_TRUE(accepts(authority_.certificates, member("a").certificate, "db.example", at(51)));
}

TEST(CertificateRequest, IsSignedWithTheKeyAndNamesTheServer) {
    const std::string key = make_key().value();
    const std::string pem = make_request(kNames, key).value();
    const std::unique_ptr<BIO, decltype(&BIO_free)> bio(BIO_new_mem_buf(pem.data(), int(pem.size())),
                                                        BIO_free);
    const std::unique_ptr<X509_REQ, decltype(&X509_REQ_free)> request(
        PEM_read_bio_X509_REQ(bio.get(), nullptr, nullptr, nullptr), X509_REQ_free);
    ASSERT_TRUE(request);
    EXPECT_EQ(X509_REQ_verify(request.get(), X509_REQ_get0_pubkey(request.get())), 1);
    STACK_OF(X509_EXTENSION)* extensions = X509_REQ_get_extensions(request.get());
    GENERAL_NAMES* names =
        static_cast<GENERAL_NAMES*>(X509V3_get_d2i(extensions, NID_subject_alt_name, nullptr, nullptr));
    EXPECT_EQ(sk_GENERAL_NAME_num(names), int(kNames.size())) << "authorities refuse addresses as DNS names";
    GENERAL_NAMES_free(names);
    sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
    EXPECT_FALSE(make_request(kNames, "no key"));
}

TEST_F(CertificateFiles, AFileThatIsNoCertificateIsNamed) {
    ASSERT_TRUE(write_file_atomically(authority_.certificates, "hello"));
    const auto tended = tend_authority(authority_, kLifetimes, at(0));
    ASSERT_FALSE(tended);
    EXPECT_NE(tended.error().message.find(authority_.certificates), std::string::npos);
}

}  // namespace
}  // namespace pgherd
