// The sections of the agent's configuration, one reader each. A reader reads its table (keys.h), and adds the
// Custom keys and the rules that involve several keys. Mistakes go to the Section.
#pragma once

#include "cluster/patroni/keys.h"

namespace pgherd {

void read_store(const Section& root, StoreConfig& store);
void read_restapi(const Section& restapi, RestApiConfig& config);
void read_ctl(const Section& ctl, const RestApiConfig& restapi, CtlConfig& config);
void read_postgres(const Section& postgresql, const MemberName& name, PostgresConfig& config);
void read_bootstrap(const Section& bootstrap, BootstrapConfig& config);
void read_watchdog(const Section& watchdog, WatchdogConfig& config);
void read_log(const Section& log, LogConfig& config);

// A user's way to fill a data directory: command, flags, and options that are passed on.
ReplicaMethod read_method(const Section& section, std::string name);
// Sets `password` to the first line of the file that `password_file` names, if the section has that key.
void read_password_file(const Section& section, std::string& password);
// Where others reach what listens on `host`: only a concrete address tells.
bool is_concrete_host(std::string_view host);

}  // namespace pgherd
