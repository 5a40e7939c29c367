"""Runs pgherd on a pseudo-terminal of its own."""
import contextlib
import fcntl
import os
import pty
import select
import struct
import subprocess
import termios

from . import paths
from .waiting import wait_for


class Terminal(contextlib.AbstractContextManager):
    def __init__(self, *words, environment=None, columns=100, lines=40):
        self._controller, device = pty.openpty()
        self._seen = b""
        self.resize(columns, lines)
        self.process = subprocess.Popen(["setsid", "--ctty", paths.PGHERD, *words], stdin=device, stdout=device, stderr=device,
                                        env=environment)
        os.close(device)

    @property
    def seen(self):
        """All output so far. The program blocks if nobody reads it for long."""
        with contextlib.suppress(OSError):  # the program has exited
            while select.select([self._controller], [], [], 0)[0]:
                self._seen += os.read(self._controller, 65536)
        return self._seen.decode(errors="replace")

    def wait_until(self, what, is_shown, deadline=60):
        def shown():
            if not is_shown(self.seen):
                raise ValueError(self.seen[-2000:])
            return True
        wait_for(f"{what} on the terminal", shown, deadline)

    def expect(self, text, deadline=10):
        self.wait_until(repr(text), lambda seen: text in seen, deadline)

    def wait_for_exit(self, deadline=10):
        """Returns the exit status."""
        self.wait_until("the exit of the program", lambda _: self.process.poll() is not None, deadline)
        return self.process.returncode

    def type(self, text):
        os.write(self._controller, text.encode())

    def resize(self, columns, lines):
        fcntl.ioctl(self._controller, termios.TIOCSWINSZ, struct.pack("4H", lines, columns, 0, 0))

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        os.close(self._controller)
