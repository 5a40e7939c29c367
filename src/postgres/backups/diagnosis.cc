#include "postgres/backups/diagnosis.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::care {
namespace {

struct Symptom {
    std::string_view text;
    Fault fault;
    std::string_view diagnosis;
};

constexpr std::string_view kIsFull = "is full (enlarge it, or lower `backup.keep`)";
constexpr std::string_view kIsUnreachable = "is unreachable";
constexpr std::string_view kDeniesAccess = "denies access";
constexpr std::string_view kHasCorruptFile = "has a corrupt file";
constexpr std::string_view kRejectsKey = "rejects the credentials";
constexpr std::string_view kIsUntrusted = "has a certificate that cannot be verified (check `ca_file`)";
constexpr std::string_view kWrongPassphrase = "cannot be decrypted (check `passphrase_file`)";

// The first match counts.
constexpr auto kSymptoms = std::to_array<Symptom>({
    {"No space left on device", Fault::full, kIsFull},
    {"quota exceeded", Fault::full, kIsFull},
    {"QuotaExceeded", Fault::full, kIsFull},
    {"failed with 507", Fault::full, kIsFull},
    {"Read-only file system", Fault::refuses, "is read-only"},
    {"Permission denied", Fault::refuses, kDeniesAccess},
    {"Operation not permitted", Fault::refuses, kDeniesAccess},
    {"AccessDenied", Fault::refuses, kDeniesAccess},
    {"SignatureDoesNotMatch", Fault::unreachable, kRejectsKey},
    {"InvalidAccessKeyId", Fault::unreachable, kRejectsKey},
    {"ExpiredToken", Fault::unreachable, kRejectsKey},
    {"AuthenticationFailed", Fault::unreachable, kRejectsKey},
    {"AuthorizationFailure", Fault::unreachable, kRejectsKey},
    {"AuthorizationPermissionMismatch", Fault::refuses, kDeniesAccess},
    {"invalid_grant", Fault::unreachable, kRejectsKey},
    {"InvalidIdentityToken", Fault::unreachable, kRejectsKey},
    {"public key authentication failed", Fault::unreachable, kRejectsKey},
    {"known hosts failure", Fault::unreachable,
     "has a host key that cannot be verified (check `known_hosts_file`, which needs all its types of key)"},
    {"ContainerNotFound", Fault::unreachable, "is in a container that does not exist"},
    {"NoSuchBucket", Fault::unreachable, "is in a bucket that does not exist"},
    {"RequestTimeTooSkewed", Fault::unreachable, "rejects this machine's time (check the clock)"},
    {"unable to verify certificate", Fault::unreachable, kIsUntrusted},
    {"unable to find hostname", Fault::unreachable, kIsUntrusted},
    {"unable to get address", Fault::unreachable, "has an endpoint that cannot be resolved"},
    {"unable to connect", Fault::unreachable, kIsUnreachable},
    {"Connection reset", Fault::unreachable, kIsUnreachable},
    {"HTTP request failed with 5", Fault::unreachable, kIsUnreachable},
    {"Stale file handle", Fault::unreachable, kIsUnreachable},
    {"endpoint is not connected", Fault::unreachable, kIsUnreachable},
    {"Host is down", Fault::unreachable, kIsUnreachable},
    {"timeout after", Fault::unreachable, "is not responding"},
    {kNoAnswer, Fault::unreachable, "is not responding"},
    {"Input/output error", Fault::corrupt, "has I/O errors"},
    {"unable to write '", Fault::full, kIsFull},  // after a short write, the error number is arbitrary
    {"CryptoError", Fault::corrupt, kWrongPassphrase},
    {"found outside of section", Fault::corrupt, kWrongPassphrase},
    {"[095]", Fault::corrupt, kWrongPassphrase},
    {"is or was the repo encrypted", Fault::corrupt, kWrongPassphrase},
    {"unable to open missing file", Fault::corrupt, "lacks a file"},
    {"invalid checksum", Fault::corrupt, kHasCorruptFile},
    {"does not match expected checksum", Fault::corrupt, kHasCorruptFile},
    {"unexpected eof", Fault::corrupt, kHasCorruptFile},
    {"zst error", Fault::corrupt, kHasCorruptFile},
    {"FormatError", Fault::corrupt, kHasCorruptFile},
    {"[029]", Fault::corrupt, kHasCorruptFile},
});

Symptom symptom_in(std::string_view text) {
    const auto found =
        std::ranges::find_if(kSymptoms, [&](const Symptom& symptom) { return text.contains(symptom.text); });
    return found == kSymptoms.end() ? Symptom{"", Fault::other, "cannot be used"} : *found;
}

std::string_view element_in(std::string_view xml, std::string_view name) {
    const auto begin = xml.find(fmt::format("<{}>", name)), end = xml.find(fmt::format("</{}>", name));
    if (begin >= end || end == std::string_view::npos) return {};
    return xml.substr(0, end).substr(begin + name.size() + 2);
}

// pgBackRest quotes the whole HTTP request and response.
std::string without_http_details(std::string_view text) {
    const std::string_view code = element_in(text, "Code");
    const std::string_view request = trim(text.substr(0, text.find("*** Path/Query ***")));
    if (code.empty() || request.size() == text.size()) return std::string(text);
    return fmt::format("{} {}: {}", request, code, element_in(text, "Message"));
}

// pgBackRest quotes a line that it cannot parse. With a wrong passphrase, that is random bytes.
std::string_view without_quoted_line(std::string_view text) {
    constexpr std::string_view kAtLine = " at line ";
    const auto at = text.find(kAtLine);
    if (at == std::string_view::npos) return text;
    const auto end = text.find_first_not_of("0123456789", at + kAtLine.size());
    return end != std::string_view::npos && text[end] == ':' ? text.substr(0, end) : text;
}

}  // namespace

std::string one_line(std::string_view text) {
    std::vector<std::string> lines = split(trim(text), '\n');
    for (std::string& line : lines) line = std::string(without_quoted_line(trim(line)));
    return join(lines, " ");
}

// The last error says why, and hints follow it, unless it only counts the earlier ones. If no server is
// found, the cause is in a warning before it.
std::optional<std::string> error_in(std::string_view output) {
    if (const auto count = output.rfind("ERROR: [104]: expire command encountered");
        count != std::string_view::npos && output.substr(0, count).contains("ERROR: "))
        output = output.substr(0, count);
    const auto error = output.rfind("ERROR: ");
    if (error == std::string_view::npos) return std::nullopt;
    // What follows is the result of each retry, and lines of the log.
    std::string_view text = output.substr(error + 7);
    for (const std::string_view end : {" P00   INFO: ", " P00 DETAIL: ", "] on retry ", " retries from "})
        if (const auto at = text.find(end); at != std::string_view::npos)
            text = text.substr(0, text.rfind('\n', at));
    const std::string why = one_line(text);
    const auto cause = output.rfind("unable to check pg", error);
    if (cause == std::string_view::npos) return why;
    return fmt::format("{} ({})", why, output.substr(cause, output.find('\n', cause) - cause));
}

Fault fault_in(std::string_view text) {
    return symptom_in(text).fault;
}

bool failed_to_write(std::string_view text) {
    return says_full(text) || text.contains("unable to write") || text.contains("unable to sync") ||
           text.contains("for write");
}

// A command that is configured for a single repository calls that one "repo1", whichever it is.
std::string describe_trouble(const Repository& repository, std::string_view text) {
    constexpr std::string_view kNumbered = "repo1: ";
    const auto numbered = text.find(kNumbered);
    // pgBackRest only describes the garbage that it has read.
    if (symptom_in(text).diagnosis == kWrongPassphrase)
        return fmt::format("{} {}", repository.title(), kWrongPassphrase);
    return fmt::format(
        "{} {}: {}", repository.title(), symptom_in(text).diagnosis,
        without_http_details(numbered == std::string_view::npos ? text
                                                                : text.substr(numbered + kNumbered.size())));
}

std::string describe_refusal(const std::vector<Repository>& repositories, std::string_view text) {
    for (const Repository& repository : repositories) {
        const std::string numbered = fmt::format("repo{}: ", repository.number);
        if (const auto at = text.find(numbered); at != std::string_view::npos)
            return describe_trouble(repository, text.substr(at + numbered.size()));
    }
    return std::string(text);
}

}  // namespace pgherd::care
