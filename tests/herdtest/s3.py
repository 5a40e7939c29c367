"""A real S3 server (versitygw) over TLS with an authority of its own, on a free port. A bucket is a directory.

`python3 -m herdtest.s3 is-built` tells whether the program is in the cache, and `build` puts it there, which takes minutes."""
import contextlib
import os
import subprocess
import sys

from . import cache, golang, processes
from .cluster import free_ports
from .waiting import wait_for

SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "s3server")
PACKAGE = "github.com/versity/versitygw/cmd/versitygw"


def _key():
    return cache.digest_files(SOURCE)


def is_built():
    return os.path.isdir(os.path.join(cache.ROOT, "s3server", _key()))


def program():
    return os.path.join(cache.folder("s3server", _key(), _build, keep=1), "versitygw")


def _build(folder):
    print("building the S3 server for the tests (the first time takes minutes)", file=sys.stderr)
    golang.build(SOURCE, PACKAGE, os.path.join(folder, "versitygw"))


class S3Server:
    """Keeps everything in `folder`, which members must be able to read: the authority and the keys of clients are there, too.

    It listens at `host`, which `inside` may take to another network: a function from a command to one that runs it there."""

    def __init__(self, folder, host="localhost", inside=list):
        self.folder, self.port, self.process = folder, free_ports(1)[0], None
        self.host, self.inside = host, inside
        self.data = os.path.join(folder, "data")
        os.makedirs(os.path.join(self.data, "backups"))
        self.ca_file = self.path("ca.crt")
        self._certify()
        self.use_secret("the-right-secret")
        self.write("key", "backup")

    def path(self, name):
        return os.path.join(self.folder, name)

    def write(self, name, text):
        with open(self.path(name), "w") as file:
            file.write(text + "\n")
        return self.path(name)

    def use_secret(self, secret):
        """What clients read; the server knows the right one."""
        return self.write("secret", secret)

    def repository(self):
        """A repository for the section `backup` of a cluster's document."""
        return {"bucket": "backups", "endpoint": f"{self.host}:{self.port}", "region": "us-east-1", "ca_file": self.ca_file,
                "key_file": self.path("key"), "secret_file": self.path("secret")}

    def _certify(self):
        key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "30"]
        authority = ["-x509", *key, "-keyout", self.path("ca.key"), "-out", self.ca_file, "-subj", "/CN=test authority"]
        server = ["-x509", "-CA", self.ca_file, "-CAkey", self.path("ca.key"), *key, "-keyout", self.path("s3.key"),
                  "-out", self.path("s3.crt"), "-subj", f"/CN={self.host}", "-addext", f"subjectAltName=DNS:{self.host}",
                  "-addext", "basicConstraints=critical,CA:FALSE"]
        for words in (authority, server):
            subprocess.run(["openssl", "req", *words], check=True, capture_output=True)

    def start(self):
        with open(self.path("log"), "ab") as log:
            self.process = subprocess.Popen(
                self.inside([program(), "--port", f"{self.host.replace('localhost', '127.0.0.1')}:{self.port}",
                             "--cert", self.path("s3.crt"), "--key", self.path("s3.key"),
                             "--access", "backup", "--secret", "the-right-secret", "--keep-alive", "posix", self.data]),
                stdout=log, stderr=log, stdin=subprocess.DEVNULL)
        wait_for("the S3 server answers", self._answers, 30)
        return self

    def _answers(self):
        if self.process.poll() is not None:
            with open(self.path("log")) as log:
                raise AssertionError(f"the S3 server has ended:\n{log.read()}")
        return subprocess.run(self.inside(["openssl", "s_client", "-connect", f"{self.host}:{self.port}", "-CAfile", self.ca_file]),
                              stdin=subprocess.DEVNULL, capture_output=True).returncode == 0

    @contextlib.contextmanager
    def full(self):
        """Meanwhile its disk has no room; disk() comes first."""
        filler = os.path.join(self.data, "filler")
        with contextlib.suppress(OSError), open(filler, "wb", buffering=0) as file:
            while file.write(b"\0" * 65536):
                pass
        try:
            yield
        finally:
            os.unlink(filler)

    @contextlib.contextmanager
    def disk(self, size):
        """A disk of its own, which can be filled. To be called before it starts."""
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "none", self.data], check=True)
        os.makedirs(os.path.join(self.data, "backups"))
        try:
            yield
        finally:
            self.stop()
            subprocess.run(["umount", "--lazy", self.data], check=True)

    def stop(self):
        if self.process:
            processes.end(self.process, 10)
            self.process = None


if __name__ == "__main__":
    if sys.argv[1:] == ["build"]:
        program()
    sys.exit(0 if is_built() else 1)
