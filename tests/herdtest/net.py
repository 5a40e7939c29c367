"""Hosts on one machine: a network namespace each, joined by a bridge in a namespace of its own.

`cut` takes the bridge's end of a host's cable down (the host keeps its address); `cut_one_way` drops what the host sends or
what it would receive."""
import itertools
import os
import subprocess

from . import privileges
from .namespaces import call_inside, sh

_serial = itertools.count()


def endpoint(address, port):
    return f"[{address}]:{port}" if ":" in address else f"{address}:{port}"


class Loopback:
    """A host that is this machine itself."""
    name = "loopback"
    address = "127.0.0.1"

    def command(self, words):
        return list(words)

    def call(self, function):
        return function()


class Host:
    def __init__(self, net, name, number):
        self.net, self.name = net, name
        self.namespace = f"{net.prefix}{name}"
        self.address = f"fd00:90::{10 + number}" if net.ipv6 else f"{net.subnet}.{10 + number}"
        self.port = f"v{net.prefix}{number}"[:15]

    def command(self, words):
        return ["ip", "netns", "exec", self.namespace, *words]

    def call(self, function):
        """Runs function() in a thread that is inside this host."""
        return call_inside(self.namespace, function)

    def cut(self):
        sh("ip", "-n", self.net.switch, "link", "set", self.port, "down")

    def heal(self):
        sh("ip", "-n", self.net.switch, "link", "set", self.port, "up")
        subprocess.run(self.command(["nft", "delete", "table", "inet", "cut"]), capture_output=True)

    def cut_one_way(self, direction):
        """direction: "in" (hears nobody) or "out" (nobody hears it)."""
        self._drop({"in": "input", "out": "output"}[direction], {"in": "iifname", "out": "oifname"}[direction], "eth0")

    def cut_from(self, other):
        """The link to one other host breaks, in both directions."""
        self._drop("input", "ip", "saddr", other.address)
        self._drop("output", "ip", "daddr", other.address)

    def close_ports(self, *ports):
        """A firewall drops what other hosts send to these ports. The host's own connections still work."""
        for port in ports:
            self._drop("input", "iifname", "eth0", "tcp", "dport", str(port))

    def _drop(self, hook, *what):
        chain = f"add chain inet cut {hook} {{ type filter hook {hook} priority 0 ; }}"
        sh(*self.command(["nft", f"add table inet cut; {chain}; add rule inet cut {hook} {' '.join(what)} drop"]))


class Net:
    def __init__(self, names, ipv6=False, subnet=None, first=0):
        """With `ipv6`, the hosts have no IPv4 address but that of loopback. `first` is the number of the first host."""
        privileges.require("namespaces")
        self.ipv6 = ipv6
        self.prefix = f"p{os.getpid() % 100000}x{next(_serial)}"
        self.subnet = subnet or f"10.{90 + os.getpid() % 100}.{next(_serial) % 200}"
        self.switch = f"{self.prefix}sw"
        self.hosts = {}
        sh("ip", "netns", "add", self.switch)
        sh("ip", "-n", self.switch, "link", "add", "br0", "type", "bridge")
        sh("ip", "-n", self.switch, "link", "set", "br0", "up")
        for number, name in enumerate(names, first):
            self.add(Host(self, name, number))

    def add(self, host):
        self.hosts[host.name] = host
        sh("ip", "netns", "add", host.namespace)
        sh("ip", "-n", host.namespace, "link", "add", "eth0", "type", "veth", "peer", "name", host.port, "netns", self.switch)
        sh("ip", "-n", self.switch, "link", "set", host.port, "master", "br0", "up")
        address = [f"{host.address}/64", "nodad"] if self.ipv6 else [f"{host.address}/24"]
        sh("ip", "-n", host.namespace, "addr", "add", *address, "dev", "eth0")
        sh("ip", "-n", host.namespace, "link", "set", "eth0", "up")
        sh("ip", "-n", host.namespace, "link", "set", "lo", "up")

    def remove(self, host):
        sh("ip", "-n", self.switch, "link", "del", host.port)
        sh("ip", "netns", "del", host.namespace)
        del self.hosts[host.name]

    def __getitem__(self, name):
        return self.hosts[name]

    def ports(self, *usual):
        """The ports for servers on one of the hosts."""
        return usual

    def close(self):
        for host in self.hosts.values():
            subprocess.run(["ip", "netns", "del", host.namespace], capture_output=True)
        subprocess.run(["ip", "netns", "del", self.switch], capture_output=True)
