// The authorities that a cluster trusts, and which of them signs. They are texts here; who keeps those, and
// where, is another's business.
//
// All certificates are in one text. The keys are in another one, without those that will never sign again.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/x509/certificate.h"
#include "lib/x509/renewal.h"

namespace pgherd {

class Authorities {
  public:
    // An empty text of certificates is none. `source` names it in errors.
    static Result<Authorities> read(std::string_view certificates, std::string_view keys,
                                    const std::string& source);

    // Makes a successor in time, leaves out what has run out, and chooses who signs. `name`: of the
    // successor, with the time behind it. Gives until when there is nothing to do.
    Result<WallTime> tend(const std::string& name, const care::Lifetimes& lifetimes, WallTime now);
    // Only the choice, for those that somebody else renews.
    void choose_signer(const care::Lifetimes& lifetimes, WallTime now);

    // Nothing before the choice, and if no key is here that lasts.
    std::optional<Signer> signer() const;
    bool has_signed(const Certificate& certificate) const;

    std::string certificates() const;
    std::string keys() const;

  private:
    struct Authority {
        Certificate certificate;
        std::string key;  // empty = not here
    };
    care::AuthorityPlan plan(const care::Lifetimes& lifetimes, WallTime now) const;
    Status add_successor(const std::string& name, Duration lifetime, WallTime now);

    std::vector<Authority> all_;
    std::optional<std::size_t> signer_;
};

}  // namespace pgherd
