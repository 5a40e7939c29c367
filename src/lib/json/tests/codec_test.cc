#include "lib/json/codec.h"

#include <gtest/gtest.h>

namespace pgherd {
namespace {

struct Part {
    std::uint16_t port = 5432;
    bool operator==(const Part&) const = default;
};
void fields(Codec& codec, Part& part) {
    codec.always("port", part.port);
}

struct Whole {
    std::string name;
    bool paused = false;
    std::optional<bool> tls;
    std::optional<std::string> leader;
    std::vector<Part> parts;
    std::map<std::string, std::string> notes;
    bool operator==(const Whole&) const = default;
};
void fields(Codec& codec, Whole& whole) {
    codec.field("name", whole.name);
    codec.field("paused", whole.paused);
    codec.field("tls", whole.tls);
    codec.always("leader", whole.leader);
    codec.field("parts", whole.parts);
    codec.field("notes", whole.notes);
}

TEST(Codec, OmitsBlankFieldsButNoOptionalThatIsPresent) {
    EXPECT_EQ(write_json(Whole{}), R"({"leader":null})");
    EXPECT_EQ(write_json(Whole{.tls = false}), R"({"tls":false,"leader":null})");
}

TEST(Codec, ReadsWhatItHasWritten) {
    const Whole whole{"a", true, false, "b", {{1}, {2}}, {{"k", "v"}}};
    EXPECT_EQ(parse_as<Whole>(write_json(whole)).value(), whole);
}

TEST(Codec, SkipsUnknownKeysAndValuesOfAnotherType) {
    const auto read = parse_as<Whole>(
        R"({"name":[],"paused":true,"new":1,"tls":{},"parts":[7,{"port":65536},{"port":"9"}],"notes":{"k":[]}})");
    EXPECT_EQ(read.value(), (Whole{.paused = true, .parts = {{5432}, {9}}}));
    EXPECT_FALSE(parse_as<Whole>("[]"));
}

TEST(Codec, OverwritesOnlyTheKeysThatAreThere) {
    Whole whole{.name = "a", .leader = "b"};
    read_into({{"leader", nullptr}}, whole);
    EXPECT_EQ(whole, (Whole{.name = "a"}));
}

}  // namespace
}  // namespace pgherd
