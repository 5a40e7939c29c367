// Certificates of the units, by authorities that an operator relates to (tls-certificates) or by the
// application's own.
//
// Members always verify one another. Their certificates are signed by an authority in the secret with their
// passwords, or by that of the relation `peer-certificates`. Clients see the same certificate, or one of
// `certificates` or `client-certificates`.
//
// Of an operator's authority each unit asks for a certificate of its own. Its key is in a secret of the unit,
// so that a container that is replaced goes on with it. While a new key waits to be signed, the former one
// stays at work.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "platform/charm/changes.h"
#include "platform/charm/facts.h"

namespace pgherd::charm {

struct Issued {
    std::string request;      // of the unit
    std::string certificate;  // followed by its chain, as a server shows it
    std::string authorities;  // that clients verify it with; the signer comes first
};
// What the operator's authority has signed for this unit; nothing without a relation, or as long as it has
// not.
std::optional<Issued> issued_certificate(const Facts& facts, Viewer viewer);
// The certificates of operators' authorities with their chains: of all that have signed for a unit. Members
// trust them as soon as one of them shows such a certificate.
std::string related_authorities(const Facts& facts);
// The same chains, by the certificate of the authority that has signed.
std::map<std::string, std::vector<std::string>> related_chains(const Facts& facts);
// Whether the authorities that clients get of this unit's certificate end before the root.
bool clients_lack_root(const Facts& facts);
// Why an authority does not sign this unit's latest request, for its status. Empty if none says so.
std::string refused_certificate(const Facts& facts);

// Asks the authorities for certificates, and for others in time.
void request_certificates(const Facts& facts, Changes& changes);
// Has the authority sign another key. `fresh`: the key and its request. The unit's secret and its content are
// known.
void replace_key(const Facts& facts, Viewer viewer, const Bag& fresh, Changes& changes);

std::string key_secret(const Facts& facts, Viewer viewer);
// The key of a certificate, from the content of that secret.
std::string key_for(const Issued& issued, const Bag& content);
// By which names clients reach this unit; the first is the subject.
std::vector<std::string> names_of_unit(const Facts& facts);

}  // namespace pgherd::charm
