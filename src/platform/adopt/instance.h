// A PostgreSQL instance that runs without pgherd: where its files are, and how it is stopped for good.
#pragma once

#include <string>

#include "lib/base/result.h"
#include "postgres/host/conf_file.h"

namespace pgherd::adopt {

struct PlainInstance {
    std::string data_dir;
    int version = 0;
    std::string conf_file;
    postgres::ConfFiles conf;  // without what ALTER SYSTEM has set
    std::string debian_name;   // "main"; empty if Debian's tools do not know it

    // The file that the parameter hba_file or ident_file names, or else the one of the usual name.
    std::string access_file(const std::string& parameter, const std::string& usual) const;
    std::string start_conf() const;  // of Debian's tools
};

// `name` is Debian's VERSION/NAME, or a data directory.
Result<PlainInstance> find_instance(const std::string& name);

// A fast shutdown. Debian's instance is stopped through its tools, so that its systemd unit ends, too.
Status stop(const PlainInstance& instance);

}  // namespace pgherd::adopt
