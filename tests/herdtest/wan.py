"""A slow link between two networks. A process copies the frames between their bridges, as not every kernel has netem."""
import collections
import contextlib
import fcntl
import os
import select
import struct
import subprocess
import sys
import time

from . import processes
from .namespaces import call_inside, sh
from .net import Net

DEVICE = "wan"
TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454CA, 0x0002, 0x1000


def _open_tap() -> int:
    tap = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH", DEVICE.encode(), IFF_TAP | IFF_NO_PI))
    return tap


class Wan:
    def __init__(self, one: Net, other: Net, round_trip: float) -> None:
        self.switch = one.switch
        taps = [call_inside(net.switch, _open_tap) for net in (one, other)]
        for net in (one, other):
            sh("ip", "-n", net.switch, "link", "set", DEVICE, "master", "br0", "txqueuelen", "10000", "up")
        self.process = subprocess.Popen([sys.executable, "-m", __name__, str(round_trip / 2), *map(str, taps)], pass_fds=taps,
                                        cwd=os.path.dirname(os.path.dirname(__file__)))
        for tap in taps:
            os.close(tap)

    def cut(self) -> None:
        """Packets are dropped, and nobody is told."""
        sh("ip", "-n", self.switch, "link", "set", DEVICE, "nomaster")

    def heal(self) -> None:
        sh("ip", "-n", self.switch, "link", "set", DEVICE, "master", "br0")

    def close(self) -> None:
        processes.end(self.process)


def _relay(delay: float, taps: list[int]) -> None:
    on_the_way: collections.deque[tuple[float, int, bytes]] = collections.deque()
    while True:
        wait = max(0.0, on_the_way[0][0] - time.monotonic()) if on_the_way else None
        for tap in select.select(taps, [], [], wait)[0]:
            on_the_way.append((time.monotonic() + delay, taps[1 - taps.index(tap)], os.read(tap, 65536)))
        while on_the_way and on_the_way[0][0] <= time.monotonic():
            _, tap, frame = on_the_way.popleft()
            with contextlib.suppress(OSError):
                os.write(tap, frame)


if __name__ == "__main__":
    _relay(float(sys.argv[1]), [int(word) for word in sys.argv[2:]])
