#include "steward/backup/home.h"

#include <filesystem>

#include <boost/asio/ip/host_name.hpp>
#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/hash.h"
#include "postgres/host/identity.h"

namespace pgherd::steward {
namespace {

// Many machines have the same name. Their IDs must not be shown.
std::string on_this_machine() {
    boost::system::error_code ignored;
    const auto id =
        static_cast<std::uint32_t>(hash_of("pgherd " + read_file("/etc/machine-id").value_or("")));
    return fmt::format(" on {} {:08x}", boost::asio::ip::host_name(ignored), id);
}

}  // namespace

std::string home_of(const StoreConfig& store) {
    if (store.kind == StoreKind::kubernetes) return "namespace " + store.kubernetes.namespace_;
    if (store.kind != StoreKind::sqlite) return {};
    std::error_code ignored;
    return std::filesystem::weakly_canonical(store.path, ignored).string() + on_this_machine();
}

care::OwnersHome look_for_home(const std::string& home, const StoreConfig& own) {
    const std::string machine = on_this_machine();
    if (!home.ends_with(machine)) return care::OwnersHome::unknown;
    if (home == home_of(own)) return care::OwnersHome::gone;
    const auto there = postgres::is_there(home.substr(0, home.size() - machine.size()));
    if (!there) return care::OwnersHome::unknown;
    return *there ? care::OwnersHome::there : care::OwnersHome::gone;
}

}  // namespace pgherd::steward
