"""A disk that forgets what has not been synced when its machine loses power."""
import fcntl
import os
import pathlib
import signal
import struct
import subprocess

from . import privileges, processes
from .namespaces import sh
from .waiting import wait_for

_EXT4_IOC_SHUTDOWN = 0x8004587D
_WITH_JOURNAL, _WITHOUT_JOURNAL = 1, 2


class VolatileDisk:
    """Is mounted at `path`. Whatever has that path in its command line runs on its machine, and so do its descendants."""

    def __init__(self, folder: str) -> None:
        privileges.require("namespaces")
        self.path, self.image = pathlib.Path(folder, "disk"), pathlib.Path(folder, "disk.img")
        self.path.mkdir()
        sh("truncate", "--size=8G", str(self.image))
        sh("mkfs.ext4", "-q", "-E", "nodiscard,lazy_journal_init", str(self.image))
        self._mount()
        privileges.give_to_server_user(self.path)

    def _mount(self) -> None:
        # By default, ext4 makes up for a missing fsync before a rename.
        sh("mount", "-o", "loop,noauto_da_alloc,noinit_itable", str(self.image), str(self.path))

    def _signal_machine(self, number: signal.Signals) -> None:
        named = [pid for pid in map(int, filter(str.isdigit, os.listdir("/proc")))
                 if any(str(self.path) in word for word in processes.command_line(pid))]
        for pid in {*named, *(child for root in named for child in processes.descendants(root))}:
            processes.send(pid, number)

    def _unmount(self) -> None:
        def unmounted() -> bool:
            self._signal_machine(signal.SIGKILL)
            return subprocess.run(["umount", self.path], capture_output=True, check=False).returncode == 0
        wait_for("the end of all processes on the disk", unmounted)

    def cut_power(self, keeps_metadata: bool) -> None:
        """With `keeps_metadata`, files have their latest names, but not their latest contents."""
        for _ in range(2):  # some have forked meanwhile
            self._signal_machine(signal.SIGSTOP)
        descriptor = os.open(self.path, os.O_RDONLY)
        try:
            fcntl.ioctl(descriptor, _EXT4_IOC_SHUTDOWN, struct.pack("I", _WITH_JOURNAL if keeps_metadata else _WITHOUT_JOURNAL))
        finally:
            os.close(descriptor)
        self._unmount()
        self._mount()

    def close(self) -> None:
        self._unmount()
