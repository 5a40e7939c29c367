#include "steward/duties/certificates_duty.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "cluster/spec/platform_settings.h"
#include "lib/base/files.h"
#include "lib/eventloop/call_on.h"
#include "lib/x509/certificate.h"
#include "lib/x509/tending.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kDiskPatience = 30s;
constexpr auto kFarAway = 48h;
constexpr Duration kServerPatience = 5s;
constexpr Duration kLookForServer = 500ms;  // PostgreSQL starts, and does not answer yet

std::string day_and_time(WallTime time) {
    return to_iso_with_blank(std::chrono::floor<std::chrono::seconds>(time));
}

// The day is enough for what is far away, and then all members say the same.
std::string until(WallTime time) {
    const std::string text = day_and_time(time);
    return time - wall_now() > kFarAway ? text.substr(0, text.find(' ')) : text;
}

// pgBackRest looks for names only, and not for addresses.
std::vector<std::string> names_of(const std::string& host) {
    if (host == "127.0.0.1") return {host, "localhost"};
    return {host};
}

Status refuse_expired(const std::string& file, WallTime expiry) {
    if (expiry > wall_now()) return {};
    return fail(
        fmt::format("certificate {} expired at {}, so clients that verify it cannot connect; replace it",
                    file, day_and_time(expiry)));
}

Result<WallTime> end_of_valid(const std::string& file) {
    PGHERD_TRY(const std::string text, read_file(file, "certificate"));
    PGHERD_TRY(const auto certificates, read_certificates(text, file));
    PGHERD_CHECK(refuse_expired(file, certificates.front().valid.until));
    return certificates.front().valid.until;
}

// The one that PostgreSQL shows instead of the member's, because the dynamic configuration names it.
TlsFiles users_certificate(const Settings& settings, const DynamicConfig& config) {
    const auto& parameters = settings.agent.postgres.parameters;
    const auto certificate = parameters.find("ssl_cert_file"), key = parameters.find("ssl_key_file");
    if (!names_certificate(config) || certificate == parameters.end() || key == parameters.end() ||
        certificate->second == settings.tls_cert_file)
        return {};
    return {.cert_file = certificate->second, .key_file = key->second};
}

}  // namespace

Async<Report> CertificatesDuty::attend(News& news) {
    const Settings& settings = tools_.settings;
    if (settings.tls_cert_file.empty()) co_return Report{"this member has no certificate", {}};
    const bool renews = !settings.ca_key_file.empty();
    const TlsFiles users = users_certificate(settings, news.latest()->config);
    files_.watch({settings.tls_cert_file, settings.tls_key_file, settings.tls_ca_file, users.cert_file,
                  users.key_file, renews ? AuthorityFiles(settings.ca_key_file).certificates : ""});
    WallTime again = WallTime::max();
    if (renews) {
        PGHERD_CO_TRY(again, co_await renew(news.latest()->care.tls));
    }
    PGHERD_CO_CHECK(read_expiry());
    PGHERD_CO_TRY(const bool in_force, co_await bring_into_force(users));
    Report report{.text = fmt::format("valid until {}", until(*expiry_))};
    if (authority_expiry_) report.text += fmt::format(", CA valid until {}", until(*authority_expiry_));
    if (!users.cert_file.empty()) {
        PGHERD_CO_TRY(const WallTime end, end_of_valid(users.cert_file));
        report.text += fmt::format("; clients are served {} (ssl_cert_file), valid until {}", users.cert_file,
                                   until(end));
        const auto& login = settings.agent.postgres.replication.options;
        if (!login.contains("sslmode") || !login.at("sslmode").starts_with("verify")) {
            report.text += "; members cannot verify it when they connect to each other";
            report.warning = true;
            report.hint = "Keep the members on a trusted network, or remove ssl_cert_file and ssl_key_file.";
        }
        expiry_ = std::min(*expiry_, end);
        again = std::min(again, end);
    }
    if (again != WallTime::max()) report.again = std::max<Duration>(again - wall_now(), 0s);
    if (!in_force) report.again = std::min(report.again.value_or(kLookForServer), kLookForServer);
    co_return report;
}

// Gives when there is more to do.
Async<WallTime> CertificatesDuty::renew(const TlsWish& wish) {
    const Settings& settings = tools_.settings;
    AuthorityFiles authority(settings.ca_key_file);
    authority.name = "pgherd " + settings.agent.scope;
    // An SQLite file is the store of members on one machine, which have one authority.
    authority.copied = settings.agent.store.kind != StoreKind::sqlite;
    const auto work =
        [=, files = MemberFiles{settings.tls_cert_file, settings.tls_key_file, settings.tls_ca_file},
         names = names_of(settings.agent.postgres.connect_address.host)] {
            return tend_member(files, authority, names, {wish.lifetime, wish.ca_lifetime}, wall_now());
        };
    auto renewed = co_await call_on(worker_, work, kDiskPatience);
    if (!renewed)
        co_return fail(ErrorCode::timeout,
                       fmt::format("cannot renew {}: the disk is not responding", settings.tls_cert_file));
    co_return std::move(*renewed);
}

Status CertificatesDuty::read_expiry() {
    const Settings& settings = tools_.settings;
    PGHERD_TRY(const std::string own, read_file(settings.tls_cert_file, "certificate"));
    PGHERD_TRY(const auto certificates, read_certificates(own, settings.tls_cert_file));
    expiry_ = certificates.front().valid.until;
    authority_expiry_.reset();
    if (!settings.tls_ca_file.empty()) {
        PGHERD_TRY(const std::string trusted, read_file(settings.tls_ca_file, "CA certificates"));
        PGHERD_TRY(const auto authorities, read_certificates(trusted, settings.tls_ca_file));
        const auto signer = std::ranges::find_if(authorities, [&](const Certificate& authority) {
            return is_signed_by(certificates.front(), authority);
        });
        if (signer != authorities.end()) authority_expiry_ = signer->valid.until;
    }
    return refuse_expired(settings.tls_cert_file, *expiry_);
}

// A server that does not run reads the files when it starts. Gives false if that cannot be told yet.
Async<bool> CertificatesDuty::bring_into_force(TlsFiles users) {
    const Settings& settings = tools_.settings;
    const std::string stamp = file_stamp(
        std::array{settings.tls_cert_file, settings.tls_key_file, users.cert_file, users.key_file});
    if (stamp == in_force_) co_return true;
    PGHERD_CO_TRY(const bool runs, is_there(settings.agent.postgres.data_dir + "/postmaster.pid"));
    if (runs) {
        const Instant deadline = after(kServerPatience);
        const auto session = co_await tools_.connect("postgres", deadline);
        if (!session && session.error().code == ErrorCode::unavailable) co_return false;
        if (!session)
            co_return std::unexpected(
                with_context(session.error(), "cannot make PostgreSQL reload its certificate"));
        PGHERD_CO_CHECK(co_await (*session)->query("SELECT pg_reload_conf()", deadline));
    }
    in_force_ = stamp;
    co_return true;
}

void CertificatesDuty::show_metrics(Exposition& metrics) const {
    if (!expiry_) return;
    const auto seconds = [](WallTime time) {
        return std::chrono::duration_cast<std::chrono::seconds>(time.time_since_epoch()).count();
    };
    metrics.family("pgherd_steward_certificate_expiry_timestamp_seconds");
    metrics.sample(seconds(*expiry_), {{"certificate", "member"}});
    if (authority_expiry_) metrics.sample(seconds(*authority_expiry_), {{"certificate", "authority"}});
}

}  // namespace pgherd::steward
