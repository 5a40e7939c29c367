// The options that name an external etcd, for `init` and `render`.
#pragma once

#include <string>
#include <vector>

#include "lib/command_line/argument_parser.h"
#include "platform/member/files.h"
#include "platform/systemd/etcd_access.h"

namespace pgherd::machine {

// Each option's help text is prefixed with `topic`.
void add_etcd_options(ArgumentParser& parser, EtcdChoices& choices, const std::string& topic);
Result<std::vector<MemberFile>> read_etcd_files(const EtcdAccess& etcd);

}  // namespace pgherd::machine
