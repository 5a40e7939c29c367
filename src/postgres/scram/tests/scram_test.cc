#include "postgres/scram/scram.h"

#include <gtest/gtest.h>

#include "lib/base/text.h"

namespace pgherd {
namespace {

// Made by PostgreSQL 15 for the password "pencil".
constexpr auto kStored =
    "SCRAM-SHA-256$4096:tjqtcMHbVqjQ+VmmTjt3pQ==$Aqd1oMBFCACVylBOFIlNj2EZaswyqnnkJ9dDqHzJWKU=:"
    "0HupKgimra8NjUPlOoVHqfZzKQ0pRKvoqDgc2PaUdzc=";

TEST(ScramAccepts, ThePasswordThatPostgresStored) {
    EXPECT_TRUE(scram_accepts(kStored, "pencil"));
    EXPECT_FALSE(scram_accepts(kStored, "pencils"));
    EXPECT_FALSE(scram_accepts(kStored, ""));
}

TEST(ScramAccepts, NothingThatIsDamagedOrOfAnotherKind) {
    const std::string stored = kStored;
    for (std::size_t length = 0; length < stored.rfind(':'); ++length)
        EXPECT_FALSE(scram_accepts(stored.substr(0, length), "pencil")) << length;
    EXPECT_FALSE(scram_accepts("md5e1ea82b4a09cdb46a10dc9b5a1ea0d5f", "pencil"));
    EXPECT_FALSE(scram_accepts("SCRAM-SHA-256$0:AAAA$AAAA:AAAA", ""));
    EXPECT_FALSE(scram_accepts("SCRAM-SHA-256$99999999999999999999:AAAA$AAAA:AAAA", ""));
}

TEST(ScramVerifier, IsTheOneThatPostgresMakes) {
    EXPECT_EQ(scram_verifier("pencil", *base64_decode("tjqtcMHbVqjQ+VmmTjt3pQ==")), kStored);
}

TEST(ScramVerifier, IsAcceptedAgainWhateverItWasMadeWith) {
    const auto verifier = scram_verifier("with space and ~", "salt", 5000);
    ASSERT_TRUE(verifier);
    EXPECT_TRUE(scram_accepts(*verifier, "with space and ~"));
}

TEST(ScramVerifier, IsNotMadeOfAPasswordThatClientsMayWriteInSeveralWays) {
    EXPECT_EQ(scram_verifier("", "salt").error().code, ErrorCode::invalid);
    EXPECT_EQ(scram_verifier("Schl\u00fcssel", "salt").error().code, ErrorCode::invalid);
}

}  // namespace
}  // namespace pgherd
