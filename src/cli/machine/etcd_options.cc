#include "cli/machine/etcd_options.h"

#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/text.h"

namespace pgherd::machine {

void add_etcd_options(ArgumentParser& parser, EtcdChoices& choices, const std::string& topic) {
    parser.option("--etcd", "HOST:PORT", choices.servers,
                  topic + ": etcd servers or URLs, separated by commas; may be repeated");
    parser.option("--etcd-cacert", "FILE", choices.ca_file,
                  topic + ": the CA certificate that verifies etcd");
    parser.option("--etcd-cert", "FILE", choices.cert_file,
                  topic + ": the members' client certificate for etcd");
    parser.option("--etcd-key", "FILE", choices.key_file, topic + ": its private key");
    parser.option("--etcd-user", "NAME", choices.user, topic + ": the members' user in etcd");
    parser.option("--etcd-password-file", "FILE", choices.password_file,
                  topic + ": file with that user's password on the first line");
}

Result<std::vector<MemberFile>> read_etcd_files(const EtcdAccess& etcd) {
    std::vector<MemberFile> files;
    for (const EtcdFile& file : etcd.files) {
        auto text = read_file(file.source);
        if (!text) return invalid(fmt::format("{}: {}", file.option, text.error().message));
        if (trim(*text).empty()) return invalid(fmt::format("{}: {} is empty", file.option, file.source));
        files.push_back({file.path, std::move(*text), file.secret});
    }
    return files;
}

}  // namespace pgherd::machine
