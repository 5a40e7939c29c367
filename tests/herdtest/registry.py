"""Debian's registry for container images, without TLS."""
import json
import subprocess

from . import cache, debian
from .servers import Server


def program():
    return cache.folder("registry", cache.digest("docker-registry"), lambda into: debian.unpack(into, ["docker-registry"])) + (
        "/usr/bin/docker-registry")


class Registry(Server):
    """It listens at `host`, in the network where `inside` runs a command."""

    def __init__(self, folder, host="127.0.0.1", port=None, inside=list):
        super().__init__(folder)
        self.port = port or self.port
        self.name, self.inside = f"{host}:{self.port}", inside

    def command(self):
        settings = {"version": "0.1", "log": {"level": "warn"}, "http": {"addr": self.name},
                    "storage": {"filesystem": {"rootdirectory": str(self.folder / "images")}}}
        return self.inside([program(), "serve", self.write("config.yml", json.dumps(settings))])

    def listens(self):
        assert self.process.poll() is None, (self.folder / "log").read_text()
        ask = self.inside(["curl", "--silent", "--fail", "--noproxy", "*", f"http://{self.name}/v2/"])
        return subprocess.run(ask, capture_output=True, check=False).returncode == 0
