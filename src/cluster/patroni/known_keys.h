// The keys that an agent's file may have, by section: those of the tables in keys.h, and those of Patroni
// that pgherd ignores.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cluster/patroni/keys.h"

namespace pgherd {

struct KnownSection {
    // Empty for the top of the file. A last part "*" stands for any name.
    std::string path;
    std::vector<agent_keys::Key> keys;    // the rows that describe keys of this section
    std::vector<std::string_view> names;  // of these, and of all other keys that it accepts
    bool takes_own_keys = false;

    bool has(std::string_view key) const;
    std::string path_of(std::string_view key) const;
};

class KnownKeys {
  public:
    // The rows point to these values.
    struct Values {
        AgentConfig agent;
        StewardConfig steward;
        DynamicConfig dynamic;
        StandbyClusterSpec remote;
        SlotSpec slot;
        KubernetesPort port;
    };

    KnownKeys() : KnownKeys(Values()) {}
    explicit KnownKeys(Values values);
    KnownKeys(const KnownKeys&) = delete;
    KnownKeys& operator=(const KnownKeys&) = delete;

    const std::vector<KnownSection>& sections() const { return sections_; }
    // Null if any key is allowed at this path, as for parameters and labels.
    const KnownSection* find(std::string_view path) const;

  private:
    KnownSection& section(const std::string& path);
    void add(const std::string& path, const agent_keys::Table& table);
    void add_dynamic_sections();

    Values values_;
    std::vector<KnownSection> sections_;
};

// Whether libpq has a connection option of this name, in PostgreSQL 14 to 19.
bool is_libpq_option(std::string_view name);
// Whether the dynamic configuration supplies this key of `postgresql` to members whose files lack it.
bool is_inherited_postgres_key(std::string_view key);

}  // namespace pgherd
