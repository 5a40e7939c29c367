#include "platform/charm_hooks/chains.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "lib/base/text.h"
#include "lib/x509/certificate.h"
#include "platform/charm/tls.h"
#include "platform/charm/trust.h"

namespace pgherd::juju {
namespace {

std::vector<Certificate> certificates_of(const std::string& pem) {
    return read_certificates(pem, "the relation's data").value_or(std::vector<Certificate>{});
}

// The signers above an authority, up to one that has signed itself. Nothing if `known` lacks one of them.
std::optional<std::vector<Certificate>> way_to_root(Certificate authority, std::vector<Certificate> known) {
    std::vector<Certificate> way;
    while (!is_signed_by(authority, authority)) {
        std::erase(known, authority);  // authorities may have signed for each other
        const auto signer = std::ranges::find_if(
            known, [&](const Certificate& other) { return is_signed_by(authority, other); });
        if (signer == known.end()) return std::nullopt;
        authority = *signer;
        way.push_back(authority);
    }
    return way;
}

}  // namespace

std::map<std::string, charm::Rootless> find_rootless(const charm::Facts& facts) {
    std::map<std::string, charm::Rootless> found;
    for (const auto& [signer, links] : charm::related_chains(facts)) {
        const std::vector<Certificate> first = certificates_of(signer);
        const std::string text = join(links, "");
        const std::vector<Certificate> chain = certificates_of(text);
        if (first.empty() || way_to_root(first.front(), chain)) continue;
        charm::Rootless& rootless = found[signer];
        rootless.anchor = as_trust_anchor(first.front()).value_or("");
        if (const auto way =
                way_to_root(first.front(), certificates_of(text + charm::received_authorities(facts))))
            for (const Certificate& link : *way)
                if (std::ranges::count(chain, link) == 0) rootless.rest.push_back(link.pem);
    }
    return found;
}

}  // namespace pgherd::juju
