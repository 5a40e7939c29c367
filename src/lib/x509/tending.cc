#include "lib/x509/tending.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <optional>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include "lib/base/descriptor.h"
#include "lib/base/files.h"
#include "lib/x509/certificate.h"
#include "lib/x509/issuing.h"

namespace pgherd {
namespace {

constexpr mode_t kForAll = 0644;
constexpr mode_t kForOwner = 0600;

std::string directory_of(const std::string& file) {
    const std::string directory = std::filesystem::path(file).parent_path();
    return directory.empty() ? "." : directory;
}

// Others wait for it, as nobody holds it for long. The kernel gives it back when a process ends.
Result<Descriptor> lock_directory_of(const std::string& file) {
    const std::string directory = directory_of(file);
    Descriptor descriptor(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!descriptor || ::flock(descriptor.get(), LOCK_EX) != 0)
        return fail(fmt::format("cannot lock directory {}: {}", directory, std::strerror(errno)));
    return descriptor;
}

Result<std::string> read_or_empty(const std::string& file) {
    PGHERD_TRY(auto text, read_if_there(file));
    return std::move(text).value_or("");
}

// Writes the file if its text is another one than that which was read.
Status replace(const std::string& file, std::string& text, std::string wanted, mode_t mode) {
    if (text == wanted) return {};
    PGHERD_CHECK(write_file_atomically(file, wanted, mode));
    text = std::move(wanted);
    return {};
}

// An authority's files, as they were read.
class KeptAuthorities {
  public:
    static Result<KeptAuthorities> load(const AuthorityFiles& files) {
        KeptAuthorities loaded(files);
        PGHERD_TRY(loaded.certificates_, read_or_empty(files.certificates));
        PGHERD_TRY(loaded.keys_, read_or_empty(files.key));
        PGHERD_TRY(loaded.all_, Authorities::read(loaded.certificates_, loaded.keys_, files.certificates));
        return loaded;
    }

    // Gives until when there is nothing to do.
    Result<WallTime> tend(const care::Lifetimes& lifetimes, WallTime now) {
        const bool key_was_taken_away = !certificates_.empty() && keys_.empty();
        if (key_was_taken_away) return WallTime::max();
        if (is_kept_by_others()) {
            all_.choose_signer(lifetimes, now);
            return WallTime::max();
        }
        PGHERD_TRY(const WallTime again, all_.tend(files_.name, lifetimes, now));
        // An authority is trusted before its key is there.
        PGHERD_CHECK(replace(files_.certificates, certificates_, all_.certificates(), kForAll));
        PGHERD_CHECK(replace(files_.key, keys_, all_.keys(), kForOwner));
        return again;
    }

    const Authorities& all() const { return all_; }
    const std::string& certificates() const { return certificates_; }

  private:
    explicit KeptAuthorities(const AuthorityFiles& files) : files_(files) {}

    bool is_kept_by_others() const {
        return !keys_.empty() && (files_.copied || ::access(directory_of(files_.key).c_str(), W_OK) != 0);
    }

    AuthorityFiles files_;
    Authorities all_;
    std::string certificates_;
    std::string keys_;
};

// A member's files, as they were read.
class TendedMember {
  public:
    static Result<TendedMember> load(const MemberFiles& files) {
        TendedMember loaded(files);
        PGHERD_TRY(loaded.authorities_, read_or_empty(files.authorities));
        PGHERD_TRY(loaded.held_.key, read_or_empty(files.key));
        PGHERD_TRY(const std::string own, read_or_empty(files.certificate));
        if (own.empty()) return loaded;
        PGHERD_TRY(const auto certificates, read_certificates(own, files.certificate));
        loaded.held_.certificate = certificates.front();
        return loaded;
    }

    Status trust(const std::string& authorities) {
        return replace(files_.authorities, authorities_, authorities, kForAll);
    }

    const Credential& held() const { return held_; }

    // A certificate of the former key goes first, so that no reader finds it beside the new one.
    Status store(Credential issued) {
        if (issued.key != held_.key) {
            std::error_code error;
            std::filesystem::remove(files_.certificate, error);
            if (error) return fail(fmt::format("cannot remove {}: {}", files_.certificate, error.message()));
            PGHERD_CHECK(write_file_atomically(files_.key, issued.key));
        }
        held_ = std::move(issued);
        return write_file_atomically(files_.certificate, held_.certificate.pem, kForAll);
    }

  private:
    explicit TendedMember(const MemberFiles& files) : files_(files) {}

    MemberFiles files_;
    Credential held_;
    std::string authorities_;
};

}  // namespace

AuthorityFiles::AuthorityFiles(std::string key_file)
    : key(std::move(key_file)),
      certificates((std::filesystem::path(key).parent_path() / "ca.crt").string()) {}

Result<WallTime> tend_authority(const AuthorityFiles& files, const care::Lifetimes& lifetimes, WallTime now) {
    PGHERD_TRY(const Descriptor lock, lock_directory_of(files.key));
    PGHERD_TRY(KeptAuthorities kept, KeptAuthorities::load(files));
    return kept.tend(lifetimes, now);
}

Result<WallTime> tend_member(const MemberFiles& files, const AuthorityFiles& authority,
                             const std::vector<std::string>& names, const care::Lifetimes& lifetimes,
                             WallTime now) {
    PGHERD_TRY(const Descriptor lock, lock_directory_of(authority.key));
    PGHERD_TRY(KeptAuthorities kept, KeptAuthorities::load(authority));
    PGHERD_TRY(const WallTime again, kept.tend(lifetimes, now));
    PGHERD_TRY(TendedMember member, TendedMember::load(files));
    PGHERD_CHECK(member.trust(kept.certificates()));
    const Authorities& authorities = kept.all();
    const CertificateWish wish{names, lifetimes.member, /*of_member=*/true};
    if (renewal_of(member.held(), wish, authorities, now) <= now) {
        if (!authorities.signer())
            return fail(fmt::format(
                "cannot renew {}: the CA key {} is missing, or the CA certificate is about to expire",
                files.certificate, authority.key));
        PGHERD_TRY(Credential issued, issue(member.held(), wish, authorities, now));
        PGHERD_CHECK(member.store(std::move(issued)));
    }
    return std::min(again, renewal_of(member.held(), wish, authorities, now));
}

}  // namespace pgherd
