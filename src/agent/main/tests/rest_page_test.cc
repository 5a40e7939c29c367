// docs/reference/rest-api.md has the routes and events that the agent has. REWRITE=1 updates its tables.
#include <gtest/gtest.h>

#include "agent/brain/event_types.h"
#include "agent/main/routes.h"
#include "agent/ui/page.h"
#include "reference_page.h"

namespace pgherd::app {
namespace {

constexpr const char* kRestPage = "docs/reference/rest-api.md";

ReferencePage::Rows route_rows() {
    std::vector<agent::Route> routes = agent::rest_routes();
    for (const OwnRoute& own : kOwnRoutes) routes.push_back(own.route);
    for (const std::string_view path : page::paths()) routes.push_back({"GET", path});
    ReferencePage::Rows rows;
    for (const auto& [method, path, caller] : routes) {
        const char* access = !caller ? "open" : caller == agent::Caller::anyone ? "admin" : "member";
        const std::string name = as_code(std::string(method) + " " + std::string(path));
        EXPECT_TRUE(rows.insert({name, {access}}).second) << name << " is in two tables of the router";
    }
    return rows;
}

TEST(RestPage, HasEveryRouteAndEveryEvent) {
    ReferencePage::Rows events;
    const auto sent = quoted_names(repository_text("src/agent/brain/events.cc"));
    for (const std::string_view type : agent::kEventTypes) {
        EXPECT_TRUE(sent.contains(std::string(type))) << "the event " << type << " is never sent";
        events[as_code(type)];
    }
    ReferencePage page(kRestPage);
    page.update("route", route_rows());
    page.update("event", events);
    page.check();
}

// The names that the page writes as code.
std::set<std::string> names_on_the_page() {
    std::set<std::string> names;
    bool code = true;
    for (std::string& piece : split(repository_text(kRestPage), '`')) {
        code = !code;
        if (!code) continue;
        std::ranges::replace_if(piece, [](char c) { return !kLettersOfNames.contains(c); }, ' ');
        for (std::string& name : split(piece, ' ')) names.insert(std::move(name));
    }
    return names;
}

TEST(RestPage, NamesEveryParameterAndEveryFieldOfABody) {
    const std::set<std::string> no_fields{"receive_", "replay_", "rollout", "waits_after"};
    const std::set<std::string> named = names_on_the_page();
    for (const std::string file :
         {"agent/brain/events.cc", "agent/brain/rest.cc", "agent/brain/rest_bodies.cc",
          "agent/brain/rest_commands.cc", "agent/brain/rest_health.cc", "agent/main/storyteller.cc",
          "cluster/history/change_json.cc"})
        for (const std::string& name : quoted_names(repository_text("src/" + file)))
            EXPECT_TRUE(named.contains(name) || no_fields.contains(name))
                << file << " has \"" << name << "\": describe it in " << kRestPage;
}

TEST(RestPage, NamesEveryDutyOfTheSteward) {
    const std::set<std::string> named = names_on_the_page();
    std::set<std::string> duties;
    for (const auto& file : std::filesystem::recursive_directory_iterator(in_repository("src/steward"))) {
        if (!file.is_regular_file() || !file.path().stem().string().ends_with("_duty")) continue;
        std::ifstream source(file.path());
        for (std::string line; std::getline(source, line);)
            if (line.contains(" name() const override")) duties.merge(quoted_names(line));
    }
    EXPECT_TRUE(duties.contains("backup"));
    for (const std::string& duty : duties) EXPECT_TRUE(named.contains(duty)) << "describe the duty " << duty;
}

}  // namespace
}  // namespace pgherd::app
