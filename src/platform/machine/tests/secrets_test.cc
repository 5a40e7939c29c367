// The roster's encryption, and the copies of the files that a spec names.
#include <gtest/gtest.h>

#include "lib/base/files.h"
#include "lib/base/testing/temp_dir.h"
#include "lib/base/text.h"
#include "platform/machine/shared_files.h"
#include "postgres/scram/seal.h"

namespace pgherd::machine {
namespace {

TEST(Seal, OpensOnlyUnchangedAndWithItsKey) {
    const std::string sealed = seal("passphrase", "key", "test").value();
    EXPECT_EQ(unseal(sealed, "key", "test").value(), "passphrase");
    EXPECT_FALSE(sealed.contains("passphrase"));
    EXPECT_NE(sealed, seal("passphrase", "key", "test").value());
    EXPECT_FALSE(unseal(sealed, "other", "test"));
    for (std::size_t at = 0; at < sealed.size(); ++at) {
        std::string changed = sealed;
        changed[at] ^= 1;
        EXPECT_FALSE(unseal(changed, "key", "test"));
        EXPECT_FALSE(unseal(sealed.substr(0, at), "key", "test"));
    }
}

class SpecFiles : public ::testing::Test {
  protected:
    // Returns the content that the members would read.
    Result<std::string> apply() {
        Care care;
        care.backup.repositories["main"].passphrase_file = "phrase";
        PGHERD_TRY(files_, copy_files(care, dir_.file(""), files_in_use(live_, files_), roster_key_));
        live_ = care;
        return base64_decode(files_in_use(live_, files_).begin()->second.content);
    }
    void write(const std::string& content) {
        ASSERT_TRUE(write_file_atomically(dir_.file("phrase"), content));
    }

    TempDir dir_;
    std::string roster_key_ = "key";
    Care live_;
    SharedFiles files_;
};

TEST_F(SpecFiles, AChangedFileIsCopiedExactlyAndThePreviousCopyStays) {
    for (const std::string content : {"one\n", "two", "\xef\xbb\xbfthree\r\n"}) {
        const Care before = live_;
        write(content);
        EXPECT_EQ(apply().value(), content);
        EXPECT_NE(live_, before);
    }
    EXPECT_EQ(files_.size(), 2U);
}

TEST_F(SpecFiles, AnUnchangedFileKeepsItsNameWhenTheRosterKeyIsReplaced) {
    write("one");
    ASSERT_TRUE(apply());
    const Care before = live_;
    roster_key_ = "another";
    ASSERT_TRUE(apply());
    EXPECT_EQ(live_, before);
}

TEST_F(SpecFiles, AFormerPassphraseAndTheFileOfAConcurrentChangeAreKept) {
    write("passphrase");
    ASSERT_TRUE(apply());
    const WallTime now(std::chrono::hours(1));
    files_["outdated"] = {};
    merge_files(files_, {{"first", {}}}, now, now);
    merge_files(files_, {{"second", {}}}, now, now + std::chrono::hours(1));
    EXPECT_EQ(files_.size(), 3U);
    EXPECT_FALSE(files_.contains("outdated"));
}

TEST_F(SpecFiles, AMissingFileKeepsItsCopyOrIsRefused) {
    EXPECT_FALSE(apply());
    write("one");
    ASSERT_TRUE(apply());
    std::filesystem::remove(dir_.file("phrase"));
    EXPECT_EQ(apply().value(), "one");
    write(std::string(400'000, 'x'));
    EXPECT_FALSE(apply());
}

}  // namespace
}  // namespace pgherd::machine
