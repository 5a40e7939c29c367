// Keeps this machine in line with the roster: its etcd, its keys, its certificates and the shared files.
//
// Each pass compares the roster with the facts and does what is missing, so it may be killed at any point.
// Once etcd runs, a failover does not depend on it.
#pragma once

#include <memory>
#include <optional>

#include "cluster/spec/care.h"
#include "lib/eventloop/wakeup.h"
#include "platform/machine/home.h"
#include "platform/machine/key_changer.h"
#include "platform/machine/own_etcd.h"
#include "platform/machine/peers.h"
#include "platform/machine/registry.h"

namespace pgherd::machine {

class Keeper {
  public:
    // `config`: a store whose only record, with an empty key, is the dynamic configuration.
    // `home` must be the registry's, and outlive both.
    Keeper(EventLoop& loop, Log& log, Home& home, Registry registry, std::unique_ptr<Store> config);
    void start();

    const Home& home() const { return home_; }
    const States& states() const { return states_; }
    // None until the cluster has a configuration.
    const std::optional<Care>& care() const { return care_; }
    State state() const;
    // Whether this machine has learned of its removal. The loop has then been stopped.
    bool removed() const { return removed_; }

    // Takes over a roster unless it is older than ours.
    Status accept(const Roster& roster);
    Async<void> update(Registry::Change change);
    Status receive_keys(const ClusterKeys& keys);
    Wakeup& certificates_rewritten() { return keys_.rewritten(); }

  private:
    asio::awaitable<void> keep();
    // Returns when the member's certificate needs attention again.
    Async<WallTime> pass();
    Async<void> reconcile();
    Async<void> maintain_records();
    Status forget_moves();
    asio::awaitable<void> survey();
    asio::awaitable<bool> is_told_of_removal(std::string address);
    asio::awaitable<void> watch_machines();
    asio::awaitable<void> watch_links();
    Status write_hosts(const Result<EtcdMembers>& members) const;
    void retire();

    EventLoop& loop_;
    Log& log_;
    Home& home_;
    Registry registry_;
    std::unique_ptr<Store> config_;
    OwnEtcd etcd_;
    Peers peers_;
    Peers unverified_;  // for machines whose CA this one does not know
    KeyChanger keys_;
    std::optional<Care> care_;
    std::optional<bool> follows_remote_;  // it is a standby cluster or a replica site
    State state_;
    States states_;
    bool removed_ = false;
    Wakeup pass_due_;
    Wakeup survey_due_;
    Wakeup links_due_;
    std::unique_ptr<Watch> roster_watch_;
    std::unique_ptr<Watch> config_watch_;
};

}  // namespace pgherd::machine
