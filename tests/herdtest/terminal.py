"""Runs pgherd on a pseudo-terminal of its own."""
import codecs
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
        self._seen, self._decoder = "", codecs.getincrementaldecoder("utf-8")()
        self.resize(columns, lines)
        self.process = subprocess.Popen(["setsid", "--ctty", paths.PGHERD, *words], stdin=device, stdout=device, stderr=device,
                                        env=environment)
        os.close(device)

    @property
    def seen(self):
        """Returns all output so far. The program blocks once its unread output fills the terminal's buffer."""
        with contextlib.suppress(OSError):  # the program has exited
            while select.select([self._controller], [], [], 0)[0]:
                self._seen += self._decoder.decode(os.read(self._controller, 65536))
        return self._seen

    def wait_until(self, what, is_shown, deadline=60):
        def shown():
            try:
                seen = self.seen
            except UnicodeDecodeError as error:  # wait_for would take it for "not yet"
                raise AssertionError("the output is not valid UTF-8") from error
            if not is_shown(seen):
                raise ValueError(seen[-2000:])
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
