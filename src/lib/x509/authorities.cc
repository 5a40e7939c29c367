#include "lib/x509/authorities.h"

#include <algorithm>

#include <fmt/format.h>

namespace pgherd {
namespace {

constexpr std::size_t kLongestName = 40;  // leaves room for the time in a subject

}  // namespace

Result<Authorities> Authorities::read(std::string_view certificates, std::string_view keys,
                                      const std::string& source) {
    Authorities authorities;
    if (certificates.empty()) return authorities;
    PGHERD_TRY(const auto read, read_certificates(certificates, source));
    const std::vector<std::string> known = read_keys(keys);
    for (const Certificate& certificate : read) {
        const auto fitting =
            std::ranges::find_if(known, [&](const std::string& key) { return fits(certificate, key); });
        authorities.all_.push_back({certificate, fitting == known.end() ? "" : *fitting});
    }
    return authorities;
}

Result<WallTime> Authorities::tend(const std::string& name, const care::Lifetimes& lifetimes, WallTime now) {
    std::erase_if(all_, [&](const Authority& one) { return one.certificate.valid.until <= now; });
    if (plan(lifetimes, now).successor_due) PGHERD_CHECK(add_successor(name, lifetimes.authority, now));
    choose_signer(lifetimes, now);
    return plan(lifetimes, now).again;
}

void Authorities::choose_signer(const care::Lifetimes& lifetimes, WallTime now) {
    signer_ = plan(lifetimes, now).signer;
}

std::optional<Signer> Authorities::signer() const {
    if (!signer_) return std::nullopt;
    return Signer{all_[*signer_].certificate, all_[*signer_].key};
}

bool Authorities::has_signed(const Certificate& certificate) const {
    return std::ranges::any_of(
        all_, [&](const Authority& one) { return is_signed_by(certificate, one.certificate); });
}

std::string Authorities::certificates() const {
    std::string text;
    for (const Authority& one : all_) text += one.certificate.pem;
    return text;
}

std::string Authorities::keys() const {
    std::string text;
    for (const Authority& one : all_)
        if (!signer_ || one.certificate.valid.from >= all_[*signer_].certificate.valid.from) text += one.key;
    return text;
}

care::AuthorityPlan Authorities::plan(const care::Lifetimes& lifetimes, WallTime now) const {
    std::vector<care::Authority> facts;
    for (const Authority& one : all_) facts.push_back({one.certificate.valid, !one.key.empty()});
    return care::plan_authorities(facts, lifetimes, now);
}

Status Authorities::add_successor(const std::string& name, Duration lifetime, WallTime now) {
    PGHERD_TRY(std::string key, make_key());
    const std::string subject = fmt::format("{} {}", name.substr(0, kLongestName),
                                            to_iso(std::chrono::floor<std::chrono::seconds>(now)));
    PGHERD_TRY(Certificate certificate, make_authority(subject, care::new_validity(lifetime, now), key));
    all_.push_back({std::move(certificate), std::move(key)});
    return {};
}

}  // namespace pgherd
