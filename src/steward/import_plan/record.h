// All that an import must remember. It is stored in the cluster's own PostgreSQL, so it is replicated
// together with the imported data, and the steward of the next primary continues from it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/api/operation.h"
#include "steward/import_plan/differences.h"

namespace pgherd::importing {

// Begins the name of everything that an import creates, on both sides.
inline constexpr std::string_view kPrefix = "pgherd_import";

// The source accepts writes only while following, and the cluster only once opened. A steward that finds
// `pausing` goes back to `following`, and never on.
enum class Phase : std::uint8_t {
    following,  // this includes the copy
    pausing,    // the source may be closed
    opened,     // what the import has created remains to be removed
    abandoned,  // the same, with the copied data
    ended,
};
std::string_view to_string(Phase phase);

struct Database {
    std::string name;    // on the source
    std::string target;  // in the cluster, after the cut-over
    // The name of its slot, its publication, and of the database before the cut-over.
    std::string staging = {};
    bool copied = false;           // it has been complete, and has not been replaced since
    bool published = false;        // the source may have its publication
    int failed_copies = 0;         // that had to be replaced since one was last complete
    std::string placeholder = {};  // the OID of the empty database `target`, which the import has closed
};

// One that the import has created.
struct Role {
    std::string digest;            // of its definition on the source
    bool awaits_password = false;  // the source's could not be read, or is an MD5 hash
    // The digest of the password that the source stores. It is empty if there is none, or it cannot be read.
    std::string password_digest = {};
    bool operator==(const Role&) const = default;
};

struct Limits {
    std::int64_t max_wal = std::int64_t{8} << 30U;
    std::int64_t max_pause_data = std::int64_t{16} << 20U;
    int jobs = 4;
};
// What `options` leaves open is as in `limits`.
Result<Limits> read_limits(const api::ImportOptions& options, Limits limits = {});

// Patterns for what is left out of each database. `*` matches any characters.
struct Exclusions {
    std::vector<std::string> schemas;
    std::vector<std::string> tables;  // NAME or SCHEMA.NAME
    std::vector<std::string> extensions;
    bool operator==(const Exclusions&) const = default;
};
Exclusions read_exclusions(const api::ImportOptions& options);

struct Record {
    std::string tag;      // random; tells this import's objects from those of any other
    std::string cluster;  // a cluster that was created from this one's backups must leave the source alone
    Phase phase = Phase::ended;
    api::ImportSource source;
    std::string address;  // of the source, for people
    std::string home;     // a database of the source that is not imported, from which the others are closed
    std::vector<std::string> chosen;  // as in the order
    bool takes_all = false;           // of the source's databases
    bool offline = false;
    bool forgets_source = false;
    bool holds_names = false;  // it was abandoned, and nobody has cancelled it since
    // The import was abandoned with a complete copy, which stays until the source has all databases again.
    bool keeps_copy = false;
    bool without_source = false;  // the latest cut-over was ordered for a source that is lost
    Limits limits;
    Exclusions excluded;
    std::vector<std::string> accepted;    // patterns for the names of differences
    std::vector<std::string> opening;     // statements for roles and databases, from the last rehearsal
    std::vector<Difference> differences;  // the unaccepted ones of the last rehearsal
    std::vector<Database> databases;
    std::map<std::string, Role> roles;
    api::Operation operation;
    api::Operation cutover;  // the latest; without an id if there was none

    bool keeps_databases_closed() const { return phase == Phase::following || phase == Phase::pausing; }
    bool wants_cutover() const { return !cutover.id.empty() && cutover.open(); }
    bool has_copy() const { return keeps_databases_closed() || (keeps_copy && !forgets_source); }
    bool is_copied() const;  // all of its databases
    bool wants_opening_without_source() const { return has_copy() && wants_cutover() && without_source; }
    Database& database(const std::string& staging);
    const Database& database(const std::string& staging) const;
    std::vector<std::string> source_names() const;
    // Lets clients into the source's databases, or keeps them out.
    std::string allow_connections(bool allowed) const;

    // Each is shown once. The oldest give way.
    void note(const api::ImportFinding& finding);
    void accept(const std::vector<std::string>& patterns);
    void forget_secrets();
    void fail_cutover(std::string why);
    // Does nothing once the cluster's databases are open.
    void abandon(std::string why);
};

void fields(Codec& codec, Database& database);
void fields(Codec& codec, Difference& difference);
void fields(Codec& codec, Role& role);
void fields(Codec& codec, Record& record);

}  // namespace pgherd::importing
