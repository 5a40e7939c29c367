#include "cluster/kube_api/objects.h"

#include <fmt/format.h>

#include "lib/json/fields.h"

namespace pgherd::kube {

namespace {

std::map<std::string, std::string> texts_in(const JsonObject& object, std::string_view key) {
    std::map<std::string, std::string> texts;
    if (const JsonObject* map = object_in(object, key))
        for (const auto& [name, value] : *map)
            if (value.is_string()) texts.emplace(name, std::string_view(value.get_string()));
    return texts;
}

Error not_understood(std::string_view what) {
    return {ErrorCode::unavailable, fmt::format("invalid response from the Kubernetes API: {}", what)};
}

}  // namespace

Result<Object> parse_object(const JsonObject& json) {
    const JsonObject* metadata = object_in(json, "metadata");
    if (!metadata) return std::unexpected(not_understood("an object without metadata"));
    Object object;
    object.name = text_in(*metadata, "name");
    object.name_space = text_in(*metadata, "namespace");
    object.generation = number_in(*metadata, "generation");
    object.uid = text_in(*metadata, "uid");
    object.version = number_in(*metadata, "resourceVersion");
    object.labels = texts_in(*metadata, "labels");
    object.annotations = texts_in(*metadata, "annotations");
    if (const JsonObject* status = object_in(json, "status")) object.pod_ip = text_in(*status, "podIP");
    if (const JsonObject* spec = object_in(json, "spec")) {
        object.node_name = text_in(*spec, "nodeName");
        object.hostname = text_in(*spec, "hostname");
    }
    if (const Json* subsets = json.if_contains("subsets")) object.subsets = *subsets;
    object.has_data = json.contains("data") || json.contains("binaryData");
    if (object.version == 0) return std::unexpected(not_understood("an object without a version"));
    return object;
}

Result<ObjectList> parse_list(const JsonObject& json) {
    const JsonObject* metadata = object_in(json, "metadata");
    ObjectList list;
    list.version = metadata ? number_in(*metadata, "resourceVersion") : 0;
    if (list.version == 0) return std::unexpected(not_understood("a list without a version"));
    const Json* items = json.if_contains("items");
    if (!items || !items->is_array()) return list;  // null when it is empty
    for (const Json& item : items->get_array()) {
        if (!item.is_object()) return std::unexpected(not_understood("a list whose items are not objects"));
        PGHERD_TRY(Object object, parse_object(item.get_object()));
        list.objects.push_back(std::move(object));
    }
    return list;
}

Result<Event> parse_event(std::string_view line) {
    PGHERD_TRY(const JsonObject json, parse_json_object(line));
    const std::string type = text_in(json, "type");
    const JsonObject* body = object_in(json, "object");
    if (!body) return std::unexpected(not_understood("an event without an object"));
    if (type == "ERROR") {
        if (number_in(*body, "code") == 410) return Event{Event::Type::gone, {}};
        return fail(ErrorCode::unavailable,
                    fmt::format("Kubernetes ended the watch: {}", text_in(*body, "message")));
    }
    Event event;
    if (type == "BOOKMARK") {
        const JsonObject* metadata = object_in(*body, "metadata");
        event.type = Event::Type::bookmark;
        event.object.version = metadata ? number_in(*metadata, "resourceVersion") : 0;
        return event;
    }
    if (type == "DELETED")
        event.type = Event::Type::deleted;
    else if (type != "ADDED" && type != "MODIFIED")
        return std::unexpected(not_understood(fmt::format("an event of type \"{}\"", type)));
    PGHERD_TRY(event.object, parse_object(*body));
    return event;
}

std::string failure_message(std::string_view body) {
    const auto json = parse_json_object(body);
    if (!json || text_in(*json, "kind") != "Status") return {};
    return text_in(*json, "message");
}

}  // namespace pgherd::kube
