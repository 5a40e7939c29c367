#include "postgres/backups/former_versions.h"

#include "example.h"

namespace pgherd::care {
namespace {

using example::at;
using example::in_segment;

// PostgreSQL 15 has the life of testdata/restore.txt, up to 11:50. The first backup of 18 ends at 11:55.
Repository upgraded(bool backed_up) {
    Repository repository{.has_stanza = true, .system_id = 8, .major = 18, .archive = "18-2"};
    example::add_wal(repository, {1}, 20, 22);
    if (backed_up) example::add_backup(repository, "20261217-115500F", "11:55", {1}, 21);
    repository.former.push_back(example::after_a_restore());
    return repository;
}

TEST(FormerVersion, HasTheTargetsThatTheTableSays) {
    example::for_each_case("former_versions.txt", [](const std::vector<std::string>& fields) {
        const Repository repository = upgraded(example::word(fields.at(0)).empty());
        const auto routes =
            routes_in_any_version(parse_target(fields.at(1), at("12:00")).value(), repository, at("12:00"));
        const std::string expected = example::word(fields.at(2));
        if (!routes) {
            EXPECT_TRUE(routes.error().message.contains(expected)) << routes.error().message;
            return;
        }
        std::vector<std::string> words;
        for (const Route& route : *routes)
            words.push_back(
                fmt::format("{}:{}", version_of(route, repository).major, route.backup.label.substr(9, 4)));
        EXPECT_EQ(join(words, " "), expected);
    });
}

TEST(FormerVersion, IsSealedAtItsEndOnlyOnceAndOnlyIfAllWalIsThere) {
    Repository repository = example::after_a_restore();
    const Checkmark end{at("11:51"), {{4}, in_segment(9, 0x28)}};
    EXPECT_FALSE(closing_seal(repository, {at("11:51"), {{4}, in_segment(10, 0x28)}}));
    EXPECT_FALSE(closing_seal(repository, {at("11:51"), {{2}, in_segment(9, 0x28)}}));
    repository.seal = closing_seal(repository, end);
    EXPECT_EQ(repository.seal.value_or(Seal{}).complete, end);
    EXPECT_EQ(repository.seal.value_or(Seal{}).home, "here");
    EXPECT_FALSE(closing_seal(repository, end));
}

}  // namespace
}  // namespace pgherd::care
