// `cluster.yml`: what a cluster should be, in its user's words.
//
// The document makes a cluster (`pgherd up cluster.yml`, `pgherd render`), and changes one that runs
// (`pgherd ctl apply`). In a running cluster its live copy is the store's `config` record: Patroni's keys
// where Patroni has them, and the section `pgherd` for the rest. One table (form.h) says which keys there
// are; reading, writing, the messages, the JSON schema and the guide come from it.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/model/dynamic_config.h"
#include "cluster/spec/care.h"
#include "lib/json/json.h"
#include "lib/json/section.h"

namespace pgherd {

struct ClusterDocument {
    std::string name;  // empty = as the cluster is called already
    int postgres = 0;  // major version; 0 = the newest that is installed
    int members = 3;
    SynchronousMode synchronous = SynchronousMode::quorum;
    int synchronous_standbys = 0;            // 0 = it is left as it is
    std::optional<bool> synchronous_strict;  // none = it is left as it is
    std::map<std::string, std::string> parameters;
    Care care;
    bool names_backup = false;  // there is a section for backups
    Places places;              // of its keys
    // By key, what is allowed but is probably a mistake. Whoever knows more than the text adds to it.
    std::multimap<std::string, std::string> doubts;
};

// Gives the parameters of a document that PostgreSQL would refuse, by name, and why.
using ParameterCheck = std::function<std::map<std::string, std::string>(const ClusterDocument&)>;

// The error has a line for each mistake: file, line and key, and what would be right. `each` also
// gets them one by one, as Mistakes::each() gives them.
Result<ClusterDocument> read_cluster_document(std::string_view yaml, const std::string& source,
                                              const ParameterCheck& refused = {},
                                              std::vector<Error>* each = nullptr);

// The document's doubts in the order of the file, each in a line of its own with file, line and key.
std::string warnings_of(const ClusterDocument& document);

// The section `pgherd` of the cluster's configuration. `config`: the whole record. No section: an empty care.
Result<Care> read_care(const JsonObject& config);
// For a configuration that is about to be written. It refuses all that a document would be refused for,
// unless the configuration that it replaces has the same mistake: what was stored earlier forbids no other
// change.
Status check_new_care(const JsonObject& config, const JsonObject& before = {});
// Whether the section `pgherd` of a configuration can have this key.
bool is_key_of_care(std::string_view name);

// How the configuration of a running cluster should be, given how it is: the document's keys are replaced,
// what it has no keys for (`ttl`, `pause`, `slots`, …) stays. Users must have their passwords in the form of
// the record; one without a password keeps what the record has.
JsonObject apply_document(const ClusterDocument& document, const JsonObject& config);

// A document without a section for backups leaves those of the running cluster as they are, and one without
// repositories leaves these. So nobody loses backups that `pgherd ctl backup` has begun.
void keep_backups(ClusterDocument& document, const Care& live);

// A text with a configuration in JSON or YAML, in which the hashes of passwords are replaced by "(hidden)".
std::string without_hashes(std::string text);

// What changes from one configuration to another, in lines of YAML for people. Passwords are hidden.
std::string configuration_difference(const JsonObject& before, const JsonObject& after);

// For editors: a JSON schema (2020-12) of cluster.yml.
std::string cluster_document_schema();
// For the guide: a table of all keys, in Markdown.
std::string cluster_document_reference();

}  // namespace pgherd
