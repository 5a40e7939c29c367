// Files with secrets, and other text, as editors save them.
#include "lib/base/secret_file.h"

#include <gtest/gtest.h>

#include "lib/base/characters.h"
#include "lib/base/files.h"
#include "lib/base/testing/temp_dir.h"

namespace pgherd {
namespace {

using namespace std::string_view_literals;

Result<SecretFile> secret_in(std::string_view content) {
    TempDir dir;
    PGHERD_CHECK(write_file_atomically(dir.file("a"), content, 0600, std::nullopt, Sync::later));
    return read_secret_file(dir.file("a"), "password file");
}

TEST(SecretFile, IsTheSameHoweverItIsSaved) {
    for (const std::string_view content :
         {"pw"sv, "pw\n"sv, "pw\r\n"sv, "pw\r"sv, "pw\n\n"sv, "\xef\xbb\xbfpw\r\n"sv,
          "\xff\xfep\0w\0\r\0\n\0"sv, "\xfe\xff\0p\0w"sv, "p\0w\0"sv}) {
        const SecretFile file = secret_in(content).value();
        EXPECT_EQ(file.secret, "pw") << visible(content);
        EXPECT_EQ(file.warning, "") << visible(content);
    }
}

TEST(SecretFile, KeepsSpacesAndWarnsOfThem) {
    for (const std::string secret : {"hunter2 ", "\thunter2", "hunter2\u00a0"}) {
        const SecretFile file = secret_in(secret + "\n").value();
        EXPECT_EQ(file.secret, secret);
        EXPECT_TRUE(file.warning.contains("space")) << file.warning;
        EXPECT_FALSE(file.warning.contains("hunter2"));
    }
    EXPECT_EQ(secret_in("two words\n").value().warning, "");
    EXPECT_TRUE(secret_in("# ours\npw\n").value().warning.contains("more than one line"));
}

TEST(SecretFile, KeepsTheBytesThatBackupsWereEncryptedWith) {
    EXPECT_EQ(secret_in("\xef\xbb\xbfp\r\xffw\nrest").value().exact_line, "\xef\xbb\xbfp\r\xffw");
}

TEST(SecretFile, ThatIsEmptyBinaryOrEndlessIsRefused) {
    for (const std::string_view content : {""sv, "\npw\n"sv, "\xef\xbb\xbf"sv, "pw\0x"sv})
        EXPECT_FALSE(secret_in(content)) << visible(content);
    EXPECT_FALSE(read_secret_file("/dev/zero", "password file"));
}

TEST(Characters, OfUtf16AndUtf32BecomeUtf8) {
    EXPECT_EQ(decode_text("\xff\xfe\xe9\0\xac\x20\x3d\xd8\x00\xde"sv), "\u00e9\u20ac\U0001f600");
    EXPECT_EQ(decode_text("\xff\xfe\0\0\x00\xf6\x01\0"sv), "\U0001f600");
    EXPECT_EQ(decode_text("\xff\xfe\x3d\xd8x"sv), "\ufffd\ufffd");
}

TEST(Characters, ThatCannotBeSeenAreShownAsEscapes) {
    EXPECT_EQ(visible("a\n\x1b[0m\u00a0\u00e9\xff"), "a\\n\\x1b[0m\\u00a0\u00e9\\xff");
}

}  // namespace
}  // namespace pgherd
