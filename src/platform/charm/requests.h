// What applications ask for through the relation `database`, and how they are answered, in the versions of
// Canonical's library `data_interfaces`.
//
// Version 0 has one request, whose fields are those of the relation's data. Version 1 has a list of requests
// under the key `requests`, and expects a list of answers. Here both get the field names of version 0, so
// that clients.h need not know the difference.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.h"
#include "platform/charm/changes.h"
#include "platform/charm/facts.h"

namespace pgherd::charm {

struct Request {
    const Relation* relation = nullptr;
    std::string id;  // of version 1; empty otherwise
    Bag asked;
    Bag answer;  // what the application has been told; an empty value takes a field back

    bool is_version_1() const { return !id.empty(); }
    std::string key() const;  // "database:5", or "database:5-ID"
    // Of the secret with a group of fields: "user" or "tls".
    std::string label(std::string_view group) const;
    // Whether the application looks for this field in a secret, and not in the relation's data.
    bool wants_in_secret(std::string_view field) const;
    bool is_served() const;  // it has been given a login
};

// None as long as the application has not asked. A relation of the interface `pgsql` has one, without
// fields. An error says what is wrong with the application's data.
Result<std::vector<Request>> requests_in(const Relation& relation);

// Writes the answers to all requests of a relation, if they have changed.
void tell_answers(const Relation& relation, const std::vector<Request>& requests, Changes& changes);

// Whether PostgreSQL and a URI take this character in a name as it is.
bool is_plain(char c);

}  // namespace pgherd::charm
