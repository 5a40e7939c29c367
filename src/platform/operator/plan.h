// What a pass is to do, and what it has to say.
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "cluster/api/request.h"
#include "platform/operator/observed.h"

namespace pgherd::kube_operator {

struct Write {
    enum class Verb : std::uint8_t {
        create,        // fails if the object exists
        validate,      // a dry run of `apply`
        validate_new,  // a dry run of creating it in place of the existing object
        apply,
        apply_status,
        patch,   // a merge patch
        remove,  // the body is its DeleteOptions
    };
    Verb verb;
    Kind kind;
    std::string name;
    JsonObject body;
    bool essential = true;  // later changes depend on it
};

// To a member's REST API.
struct Call {
    std::string member;
    api::Request request;
    std::string restart = {};  // for Observed::restarts, once it has succeeded
};

using Change = std::variant<Write, Call>;

// As a condition has it.
struct Finding {
    std::string reason;  // in CamelCase
    std::string message;
};

// For a kind in Observed::forbidden.
inline Finding missing_rights(Kind kind) {
    return {"Forbidden", "The operator is not allowed to read " + std::string(to_string(kind)) +
                             "s. Grant it the rights that its Helm chart has for them."};
}

struct Plan {
    // In this order. The pass ends at an essential write that fails, and at a configuration that a member
    // refuses. It may be killed anywhere, and the next one begins from what it finds.
    std::vector<Change> changes;
    std::vector<Finding> pending;  // why the spec is not at work yet, or cannot be
    // Parts of the spec that are skipped until the user corrects them. They block no other change.
    std::vector<Finding> obstacles;
    std::vector<std::string> warnings = {};  // about what the spec allows, but is probably a mistake
    JsonObject upgrade_order;                // for the status, if it changes

    void wait(std::string reason, std::string message) {
        pending.push_back({std::move(reason), std::move(message)});
    }
    void write(Write::Verb verb, Kind kind, std::string name, JsonObject body) {
        changes.emplace_back(Write{verb, kind, std::move(name), std::move(body)});
    }
    void append(Plan more) {
        std::ranges::move(more.changes, std::back_inserter(changes));
        std::ranges::move(more.pending, std::back_inserter(pending));
        std::ranges::move(more.obstacles, std::back_inserter(obstacles));
        std::ranges::move(more.warnings, std::back_inserter(warnings));
    }
    // Moves the changes of `part` into this plan and marks them as not essential. Its findings stay there.
    void take_independent_changes(Plan& part) {
        for (Change& change : std::exchange(part.changes, {})) {
            if (auto* one = std::get_if<Write>(&change)) one->essential = false;
            changes.push_back(std::move(change));
        }
    }
    // These two fail if somebody has changed or replaced the object since it was observed.
    void patch(Kind kind, const JsonObject& object, JsonObject body) {
        kubernetes::make_section(body, {"metadata"})["resourceVersion"] = kubernetes::version_of(object);
        write(Write::Verb::patch, kind, kubernetes::name_of(object), std::move(body));
    }
    void remove(Kind kind, const JsonObject& object, JsonObject options = {}) {
        if (kubernetes::is_being_deleted(object)) return;
        kubernetes::make_section(options, {"preconditions"})["uid"] = kubernetes::uid_of(object);
        write(Write::Verb::remove, kind, kubernetes::name_of(object), std::move(options));
    }
};

}  // namespace pgherd::kube_operator
