// The bootstrap section: how the very first member makes the cluster.
#include <fmt/format.h>

#include "cluster/patroni/agent_config_sections.h"
#include "cluster/patroni/dynamic_config.h"
#include "cluster/patroni/dynamic_config_section.h"
#include "lib/base/files.h"
#include "lib/json/yaml.h"

namespace pgherd {
namespace {

void check_initdb(const Section& bootstrap, const BootstrapConfig& config) {
    for (const auto& argument : config.initdb)
        for (auto own : {"pgdata", "pwfile", "username"})
            if (argument.starts_with(fmt::format("--{}", own)))
                bootstrap.mistake("initdb", fmt::format("\"{}\" is set by pgherd itself; remove it", own));
}

void read_custom_method(const Section& bootstrap, BootstrapConfig& config) {
    if (config.method.empty() || config.method == "initdb") return config.method.clear();
    if (!bootstrap.has(config.method))
        return bootstrap.mistake(config.method,
                                 "missing; \"method\" names it, so it needs a section with a \"command\"");
    Section method = bootstrap.section(config.method);
    config.custom = read_method(method, config.method);
    read_keys(method, agent_keys::bootstrap_method(config));
}

// What not everybody may read of `dcs`.
void read_dcs_file(const Section& bootstrap, BootstrapConfig& config) {
    std::string file;
    bootstrap.read("dcs_file", file);
    if (file.empty()) return;
    const auto text = read_file(file);
    if (!text) return bootstrap.mistake("dcs_file", text.error().message);
    const auto more = parse_yaml(*text, file);
    if (!more) return bootstrap.mistake("dcs_file", more.error().message);
    if (!more->is_object()) return bootstrap.mistake("dcs_file", file + " does not contain a mapping");
    merge_patch(config.dcs, more->get_object());
    if (const auto whole = parse_dynamic_config(config.dcs); !whole)
        bootstrap.mistake("dcs_file", whole.error().message);
}

}  // namespace

void read_bootstrap(const Section& bootstrap, BootstrapConfig& config) {
    Section dcs = bootstrap.section("dcs");
    config.dcs = dcs.object();
    read_dynamic_config(dcs);  // reports mistakes now, and not after initdb
    read_dcs_file(bootstrap, config);
    read_keys(bootstrap, agent_keys::bootstrap(config));
    check_initdb(bootstrap, config);
    read_custom_method(bootstrap, config);
}

}  // namespace pgherd
