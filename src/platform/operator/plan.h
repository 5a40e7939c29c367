// What a pass is to do, and what it has to say.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "cluster/api/request.h"
#include "platform/operator/observed.h"

namespace pgherd::kube_operator {

struct Write {
    enum class Verb : std::uint8_t {
        create,    // fails if the object exists
        validate,  // a dry run of creating it, whether it exists or not
        apply,
        apply_status,
        patch,   // a merge patch
        remove,  // the body is its DeleteOptions
    };
    Verb verb;
    Kind kind;
    std::string name;
    JsonObject body;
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

struct Plan {
    // In this order. The pass ends at a write that fails, and at a configuration that a member refuses. It
    // may be killed anywhere, and the next one begins from what it finds.
    std::vector<Change> changes;
    std::vector<Finding> pending;  // why the spec is not at work yet, or cannot be
    JsonObject upgrade_order;      // for the status, if it changes

    void wait(std::string reason, std::string message) {
        pending.push_back({std::move(reason), std::move(message)});
    }
    void write(Write::Verb verb, Kind kind, std::string name, JsonObject body) {
        changes.emplace_back(Write{verb, kind, std::move(name), std::move(body)});
    }
    // These two fail if somebody has changed or replaced the object since it was observed.
    void patch(Kind kind, const JsonObject& object, JsonObject body) {
        kubernetes::make_section(body, {"metadata"})["resourceVersion"] = kubernetes::version_of(object);
        write(Write::Verb::patch, kind, kubernetes::name_of(object), std::move(body));
    }
    void remove(Kind kind, const JsonObject& object, JsonObject options = {}) {
        if (kubernetes::is_being_deleted(object)) return;
        options["preconditions"] = JsonObject{{"uid", kubernetes::uid_of(object)}};
        write(Write::Verb::remove, kind, kubernetes::name_of(object), std::move(options));
    }
};

}  // namespace pgherd::kube_operator
