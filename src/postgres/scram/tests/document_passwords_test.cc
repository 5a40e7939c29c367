#include "postgres/scram/document_passwords.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

#include "lib/base/files.h"
#include "postgres/scram/scram.h"
#include "temp_dir.h"

namespace pgherd {
namespace {

class SettlePasswords : public testing::Test {
  protected:
    UserWishes settled(UserWishes users, const UserWishes& live = {}) {
        const Status done = settle_passwords(users, live, folders_);
        EXPECT_TRUE(done) << done.error().message;
        return users;
    }

    TempDir directory_;
    PasswordFolders folders_{.document = directory_.path(), .made = directory_.path()};
};

TEST_F(SettlePasswords, TakesTheFirstLineOfAFileBesideTheDocument) {
    ASSERT_TRUE(write_file_atomically(directory_.path() + "/secret", "pencil\r\nnot this\n"));
    const UserWish user = settled({{"shop", {.password_file = "secret"}}})["shop"];
    EXPECT_TRUE(scram_accepts(user.password, "pencil"));
    EXPECT_EQ(user.password_file, "");
}

TEST_F(SettlePasswords, KeepsAVerifierThatStillAcceptsThePassword) {
    ASSERT_TRUE(write_file_atomically(directory_.path() + "/secret", "pencil\n"));
    const UserWishes document{{"shop", {.password_file = "secret"}}};
    const UserWishes first = settled(document);
    EXPECT_EQ(settled(document, first), first);
    ASSERT_TRUE(write_file_atomically(directory_.path() + "/secret", "eraser\n"));
    EXPECT_TRUE(scram_accepts(settled(document, first)["shop"].password, "eraser"));
}

TEST_F(SettlePasswords, MakesAPasswordForAUserWithoutAnyAndKeepsIt) {
    const UserWishes first = settled({{"../shop", {}}});
    const std::string file = made_password_file(folders_, "../shop");
    EXPECT_EQ(file, directory_.path() + "/%2E.%2Fshop");
    const std::string password = read_file(file).value();
    EXPECT_EQ(password.size(), 33U);
    EXPECT_TRUE(scram_accepts(first.at("../shop").password, password.substr(0, 32)));
    struct stat status{};
    ASSERT_EQ(::stat(file.c_str(), &status), 0);
    EXPECT_EQ(status.st_mode & 0777, 0600U);
    EXPECT_EQ(settled({{"../shop", {}}}, first), first);
}

TEST_F(SettlePasswords, LeavesAUserAloneWhoIsAbsentOrForWhomNoneMayBeMade) {
    folders_.made.clear();
    const UserWishes live{{"shop", {.password = "SCRAM-SHA-256$as it is"}}};
    EXPECT_EQ(settled({{"shop", {}}}, live), live);
    EXPECT_EQ(settled({{"gone", {.absent = true}}}), (UserWishes{{"gone", {.absent = true}}}));
}

TEST_F(SettlePasswords, NamesTheUserAndTheFileThatIsMissing) {
    UserWishes users{{"shop", {.password_file = "/nowhere/secret"}}};
    EXPECT_EQ(
        settle_passwords(users, {}, folders_).error().message,
        "cannot set the password of user \"shop\": cannot read password file /nowhere/secret: No such file "
        "or directory");
}

}  // namespace
}  // namespace pgherd
