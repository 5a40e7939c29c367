// Carries out this machine's part of a change of the keys. key_change.h describes the steps.
#pragma once

#include <string>
#include <utility>

#include "lib/eventloop/wakeup.h"
#include "platform/machine/home.h"
#include "platform/machine/own_etcd.h"
#include "platform/machine/peers.h"
#include "platform/machine/registry.h"

namespace pgherd::machine {

class KeyChanger {
  public:
    KeyChanger(EventLoop& loop, Log& log, Home& home, OwnEtcd& etcd, Peers& peers)
        : log_(log), home_(home), etcd_(etcd), peers_(peers), rewritten_(loop.context().get_executor()) {}

    // Brings the identity and the internal certificate in line with the roster. It needs no etcd.
    Status write_files();
    // Notified when the certificate or the trusted CAs have changed.
    Wakeup& rewritten() { return rewritten_; }
    // Keeps the keys if they are those that the roster has announced.
    Status receive(const ClusterKeys& keys);

    // Does what the current step asks of this machine. Returns the change of the roster that records it, or
    // none while there is nothing to record. `follows_remote`: the cluster is a standby of another, whose
    // passwords it must use.
    Async<Registry::Change> take_step(States states, bool follows_remote);

  private:
    bool has_keys(const std::string& fingerprint) const;
    Result<Registry::Change> begin();
    Async<void> hand_out(States states);
    Async<bool> restart_etcd(States states);

    Log& log_;
    Home& home_;
    OwnEtcd& etcd_;
    Peers& peers_;
    Wakeup rewritten_;
    // The step for which etcd was restarted. If this process dies, etcd is simply restarted once more.
    std::pair<KeyStep, std::string> restarted_for_;
};

}  // namespace pgherd::machine
