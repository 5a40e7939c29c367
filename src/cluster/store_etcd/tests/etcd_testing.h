// A real etcd for the tests.
#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "cluster/store_etcd/store_etcd.h"
#include "lib/base/testing/program.h"
#include "lib/base/testing/temp_dir.h"
#include "lib/eventloop/loop.h"
#include "lib/eventloop/testing/proxy.h"
#include "lib/eventloop/testing/store_caller.h"
#include "lib/http/client.h"

namespace pgherd {

inline constexpr Duration kEtcdLimit = std::chrono::seconds(15);

inline std::string etcd_program() {
    for (const char* path : {"/usr/bin/etcd", "/usr/local/bin/etcd"})
        if (std::filesystem::exists(path)) return path;
    return {};
}

// etcd syncs every write, and would wait for all that others write to the disk. But each one takes 128 MB for
// its log, which is more than a container's /dev/shm has.
inline std::filesystem::path place_for_etcd() {
    constexpr std::uintmax_t kEnough = 1U << 30;
    return std::filesystem::space("/dev/shm").available >= kEnough ? "/dev/shm"
                                                                   : std::filesystem::temp_directory_path();
}

// One etcd, a cluster of its own. The heartbeat is short, so that it elects itself at once and leases may be
// short.
class EtcdServer {
  public:
    explicit EtcdServer(std::vector<std::string> more = {}, const std::string& scheme = "http") {
        const std::string client = fmt::format("{}://127.0.0.1:{}", scheme, port_);
        const std::string peer = fmt::format("http://127.0.0.1:{}", free_port());
        std::vector<std::string> arguments{etcd_program(),
                                           "--name=t",
                                           "--data-dir=" + dir_.file("data"),
                                           "--listen-client-urls=" + client,
                                           "--advertise-client-urls=" + client,
                                           "--listen-peer-urls=" + peer,
                                           "--initial-advertise-peer-urls=" + peer,
                                           "--initial-cluster=t=" + peer,
                                           "--heartbeat-interval=20",
                                           "--election-timeout=200",
                                           "--logger=zap"};
        arguments.insert(arguments.end(), more.begin(), more.end());
        program_ = std::make_unique<Program>(std::move(arguments), dir_.file("log"));
    }

    void start() { program_->start(); }
    void stop() { program_->stop(); }
    void lose_data() const { std::filesystem::remove_all(dir_.file("data")); }
    void pause() const { program_->pause(); }
    void resume() const { program_->resume(); }
    std::uint16_t port() const { return port_; }
    StoreConfig config() const {
        StoreConfig config;
        config.kind = StoreKind::etcd;
        config.endpoints = {{"127.0.0.1", port_}};
        return config;
    }

  private:
    TempDir dir_{place_for_etcd()};
    std::uint16_t port_ = free_port();
    std::unique_ptr<Program> program_;
};

// What Proxy::lose_next_answer means here.
inline bool is_etcd_write(std::string_view request) {
    return request.contains("/kv/txn") || request.contains("/lease/");
}

// A bare call to etcd, for what the Store port has no business with.
inline Result<HttpClientResponse> etcd_request(EventLoop& loop, const std::string& url,
                                               const std::string& body) {
    HttpClient client(loop);
    std::optional<Result<HttpClientResponse>> answer;
    client.request("POST", url, {}, body, loop.clock().now() + kEtcdLimit,
                   [&](auto result) { answer = std::move(result); });
    if (!loop.run_until([&] { return answer.has_value(); }, kEtcdLimit)) return fail("no answer");
    return std::move(*answer);
}

}  // namespace pgherd
