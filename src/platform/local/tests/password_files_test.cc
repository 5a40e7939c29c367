#include "platform/local/password_files.h"

#include <filesystem>

#include <gtest/gtest.h>

#include "lib/base/files.h"
#include "lib/base/testing/temp_dir.h"
#include "postgres/scram/scram.h"

namespace pgherd::local {
namespace {

class PasswordFiles : public testing::Test {
  protected:
    void SetUp() override { std::filesystem::create_directory(directory.passwords()); }

    void write(const std::string& password) { ASSERT_TRUE(write_file_atomically(file, password + "\n")); }
    bool is_outdated_beside(const std::string& password, bool was_linked = false) {
        Care care;
        care.users["shop"].password = scram_verifier(password, "sixteen bytes...").value();
        return review_password_files(directory, care, was_linked).value().contains("shop");
    }

    TempDir place;
    Directory directory{place.path()};
    std::filesystem::path file = directory.passwords() / "shop";
};

TEST_F(PasswordFiles, AFileIsOutdatedFromARotationUntilItIsEdited) {
    write("generated");
    EXPECT_FALSE(is_outdated_beside("generated"));
    EXPECT_TRUE(is_outdated_beside("rotated"));
    write("edited");
    EXPECT_FALSE(is_outdated_beside("rotated"));
}

TEST_F(PasswordFiles, ARotationUnderVersion03OutdatesTheFile) {
    write("generated");
    ASSERT_TRUE(write_file_atomically(directory.passfile(), "localhost:*:*:shop:generated\n"));
    EXPECT_TRUE(is_outdated_beside("rotated"));
}

TEST_F(PasswordFiles, AnEditUnderVersion03StaysPending) {
    write("edited");
    ASSERT_TRUE(write_file_atomically(directory.passfile(), "localhost:*:*:shop:generated\n"));
    EXPECT_FALSE(is_outdated_beside("generated"));
    ASSERT_TRUE(write_file_atomically(directory.passfile(), ""));  // a start without a spec
    EXPECT_FALSE(is_outdated_beside("generated"));
}

TEST_F(PasswordFiles, ASiteKeepsAPasswordThatNeverHadAFile) {
    EXPECT_FALSE(is_outdated_beside("set with ctl"));
    EXPECT_TRUE(is_outdated_beside("set with ctl", true));
    write("written by hand");
    EXPECT_FALSE(is_outdated_beside("set with ctl", true));
    EXPECT_FALSE(is_outdated_beside("written by hand", true));
    std::filesystem::remove(file);
    EXPECT_FALSE(is_outdated_beside("written by hand", true));
}

TEST_F(PasswordFiles, TheFileOfADroppedUserIsRemoved) {
    write("generated");
    Care care;
    care.users["shop"].absent = true;
    ASSERT_TRUE(review_password_files(directory, care));
    EXPECT_FALSE(std::filesystem::exists(file));
    write("written by hand");
    ASSERT_TRUE(review_password_files(directory, care));
    EXPECT_TRUE(std::filesystem::exists(file));
}

TEST_F(PasswordFiles, ASiteKeepsThePasswordOfAUserThatWasDroppedAndCreatedAgain) {
    write("generated");
    EXPECT_FALSE(is_outdated_beside("generated", true));
    Care care;
    care.users["shop"].absent = true;
    ASSERT_TRUE(review_password_files(directory, care, true));
    EXPECT_TRUE(is_outdated_beside("set with ctl", true));
}

}  // namespace
}  // namespace pgherd::local
