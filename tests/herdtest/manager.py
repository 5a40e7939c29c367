"""Stands in for systemd at NOTIFY_SOCKET."""
import os
import re
import socket
import threading

from .waiting import wait_for


class Manager:
    def __init__(self, path: str) -> None:
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(path)
        os.chmod(path, 0o666)
        self.address = path
        self.heard: list[str] = []
        self.reader = threading.Thread(target=self._read)
        self.reader.start()

    def _read(self) -> None:
        while message := self.socket.recv(4096):
            self.heard += message.decode().split("\n")

    def statuses(self) -> list[str]:
        return [line.removeprefix("STATUS=") for line in self.heard if line.startswith("STATUS=")]

    def wait_status(self, pattern: str, deadline: float = 60) -> None:
        def matches() -> bool:
            if not re.fullmatch(pattern, status := self.statuses()[-1]):
                raise ValueError(status)
            return True
        wait_for(f"the status {pattern}", matches, deadline)

    def close(self) -> None:
        self.socket.shutdown(socket.SHUT_RD)
        self.reader.join()
        self.socket.close()
