#include "lib/base/port_use.h"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "lib/base/descriptor.h"

namespace pgherd {
namespace {

TEST(PortUse, TellsTheServersOwnListenerFromAnotherPrograms) {
    Descriptor socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    sockaddr_in address{.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    auto* generic = reinterpret_cast<sockaddr*>(&address);
    socklen_t length = sizeof address;
    ASSERT_EQ(::bind(socket.get(), generic, length), 0);
    ASSERT_EQ(::listen(socket.get(), 1), 0);
    ASSERT_EQ(::getsockname(socket.get(), generic, &length), 0);
    const std::uint16_t port = ntohs(address.sin_port);

    for (const char* host : {"127.0.0.1", "0.0.0.0", "*", "localhost"})
        EXPECT_TRUE(examine_port({host, port}).text.ends_with(fmt::format("(pid {})", ::getpid()))) << host;
    EXPECT_EQ(examine_port({"127.0.0.1", port}, ::getpid()).state, PortUse::State::own);
    EXPECT_EQ(examine_port({"127.0.0.2", port}).state, PortUse::State::free);
    socket.reset();
    EXPECT_EQ(examine_port({"127.0.0.1", port}, ::getpid()).state, PortUse::State::free);
}

}  // namespace
}  // namespace pgherd
