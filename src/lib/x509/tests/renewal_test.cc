// The cases of testdata/certificates.txt: what there is, and what is due.
#include "lib/x509/renewal.h"

#include <sstream>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "lib/base/testing/case_file.h"
#include "lib/base/text.h"

namespace pgherd::care {
namespace {

using std::chrono::seconds;

WallTime at(long second) {
    return WallTime(seconds(second));
}
std::string show(WallTime time) {
    const auto milliseconds = std::chrono::duration_cast<std::chrono::milliseconds>(time.time_since_epoch());
    return fmt::format("{:g}", double(milliseconds.count()) / 1000);
}

struct Situation {
    Lifetimes lifetimes{seconds(30), seconds(600)};
    std::vector<Authority> authorities;
    std::optional<Validity> certificate;
    WallTime now;
};

void take(Situation& situation, const std::string& line) {
    std::istringstream words(line);
    std::string what, more;
    long first = 0, second = 0;
    words >> what >> first >> second >> more;
    if (what == "now")
        situation.now = at(first);
    else if (what == "lifetimes")
        situation.lifetimes = {seconds(first), seconds(second)};
    else if (what == "authority")
        situation.authorities.push_back({{at(first), at(second)}, more != "without-key"});
    else if (what == "certificate")
        situation.certificate = Validity{at(first), at(second)};
    else
        ADD_FAILURE() << "unknown line: " << line;
}

std::string answer(const Situation& situation) {
    std::string text;
    const AuthorityPlan plan = plan_authorities(situation.authorities, situation.lifetimes, situation.now);
    if (plan.successor_due) text += "a new authority is due\n";
    if (plan.signer) {
        const Validity& signer = situation.authorities[*plan.signer].valid;
        text += fmt::format("authority {} {} signs\n", show(signer.from), show(signer.until));
    }
    if (!plan.successor_due) text += fmt::format("this holds until {}\n", show(plan.again));
    if (situation.certificate) {
        const WallTime due = renewal(*situation.certificate, situation.lifetimes.member, situation.now);
        text += due <= situation.now ? "the certificate is due\n"
                                     : fmt::format("the certificate is due at {}\n", show(due));
    }
    return text;
}

TEST(Certificates, AreDueAsTheCasesSay) {
    testing::check_cases(PGHERD_TESTDATA "/certificates.txt", [](const testing::Case& test) {
        Situation situation;
        for (const std::string& line : split(trim(test.given.at(0)), '\n')) take(situation, line);
        return answer(situation);
    });
}

// Lives a cluster's life in small steps, and looks at everything that is in use at each moment.
TEST(Certificates, AlwaysHaveAnAuthorityThatHasBeenTrustedForAWhile) {
    const Lifetimes lifetimes{seconds(10), seconds(60)};
    std::vector<Authority> authorities;
    std::optional<Validity> certificate;
    Validity signer;
    int signers = 0;
    for (WallTime now = at(1000); now < at(2000); now += std::chrono::milliseconds(250)) {
        AuthorityPlan plan = plan_authorities(authorities, lifetimes, now);
        if (plan.successor_due) {
            authorities.push_back({new_validity(lifetimes.authority, now), true});
            plan = plan_authorities(authorities, lifetimes, now);
        }
        ASSERT_FALSE(plan.successor_due);
        if (!certificate || renewal(*certificate, lifetimes.member, now) <= now) {
            const Validity next = authorities.at(plan.signer.value()).valid;
            if (next != signer) ++signers;
            if (signers > 1) ASSERT_GE(now - next.from, seconds(9)) << "not known long enough";
            signer = next;
            certificate = within(new_validity(lifetimes.member, now), signer);
        }
        ASSERT_GT(certificate->until, now);
        ASSERT_LE(certificate->until, signer.until);
    }
    EXPECT_GE(signers, 20);
}

}  // namespace
}  // namespace pgherd::care
