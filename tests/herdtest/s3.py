"""A real S3 server (MinIO) over TLS with a CA of its own, on a free port. It has one bucket, `backups`."""
import collections
import contextlib
import os
import re
import ssl
import subprocess
import urllib.request

from . import conda, privileges, processes
from .cluster import free_ports
from .servers import certify
from .waiting import wait_for

VERSION = "2025.01.20.14.49.07"
# It neither looks for updates nor reports to its makers, and takes the memory of a test instead of a server's.
SETTINGS = {"MINIO_ROOT_USER": "backup", "MINIO_ROOT_PASSWORD": "the-right-secret", "MINIO_UPDATE": "off", "MINIO_CALLHOME_ENABLE": "off",
            "MINIO_BROWSER": "off", "MINIO_CI_CD": "on", "MINIO_PROMETHEUS_AUTH_TYPE": "public",
            "MINIO_KMS_SECRET_KEY": "backups-key:" + "A" * 43 + "="}


def program():
    return os.path.join(conda.environment("s3", f"minio-server={VERSION}"), "bin", "minio")


class S3Server:
    """Keeps everything in `folder`, which members must be able to read: the authority and the keys of clients are there, too.

    It listens at `host`, which `inside` may take to another network: a function from a command to one that runs it there."""

    def __init__(self, folder, host="localhost", inside=list, tls=True):
        self.folder, self.port, self.process = folder, free_ports(1)[0], None
        self.host, self.inside, self.tls = host, inside, tls
        self.data = os.path.join(folder, "data")
        os.makedirs(os.path.join(self.data, "backups"))
        os.makedirs(self.path("tls"))
        self.ca_file = self.path("ca.crt")
        if tls:
            certify(self.ca_file, self.path("tls/public.crt"), self.path("tls/private.key"), host)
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
        server = {"endpoint": f"{self.host}:{self.port}", "ca_file": self.ca_file} if self.tls else {"endpoint": self.url()}
        return {"bucket": "backups", **server, "region": "us-east-1",
                "key_file": self.path("key"), "secret_file": self.path("secret")}

    def repository_on(self, machine, **more):
        """The same for a spec on a machine, which gets a copy of each file."""
        repository = self.repository() | more
        for key, path in repository.items():
            if key.endswith("_file"):
                with open(path) as file:
                    machine.write(key, file.read())
                repository[key] = key
        return repository

    def url(self):
        return f"http{'s' * self.tls}://{self.host}:{self.port}"

    def curl(self, path, *options):
        return subprocess.run(self.inside(["curl", "--silent", "--noproxy", "*", *options, self.url() + path]),
                              capture_output=True, text=True, timeout=10, check=False).stdout

    def start(self):
        with open(self.path("log"), "ab") as log:
            self.process = subprocess.Popen(
                self.inside([program(), "server", "--address", f"{self.host.replace('localhost', '127.0.0.1')}:{self.port}",
                             "--certs-dir", self.path("tls"), self.data]),
                stdout=log, stderr=log, stdin=subprocess.DEVNULL, env={**os.environ, **SETTINGS})
        wait_for("the S3 server answers", self._answers, 30, every=0.1)
        return self

    def _answers(self):
        if self.process.poll() is not None:
            with open(self.path("log")) as log:
                raise AssertionError(f"the S3 server has ended:\n{log.read()}")
        # It listens before it can store anything.
        if not self.tls:
            return self.curl("/minio/health/cluster", "--write-out", "%{http_code}") == "200"
        ask = self.inside(["openssl", "s_client", "-quiet", "-connect", f"{self.host}:{self.port}", "-CAfile", self.ca_file])
        answer = subprocess.run(ask, input=b"GET /minio/health/cluster HTTP/1.0\r\n\r\n", capture_output=True, timeout=10).stdout
        return answer.startswith(b"HTTP/1.0 200")

    def requests(self):
        """How many it has answered, by their kind. The server renews these numbers every ten seconds."""
        context = ssl.create_default_context(cafile=self.ca_file)
        with urllib.request.urlopen(f"https://{self.host}:{self.port}/minio/v2/metrics/node", context=context, timeout=10) as answer:
            counts = re.findall(r'^minio_s3_requests_total\{api="(\w+)".* (\S+)$', answer.read().decode(), re.MULTILINE)
        return collections.Counter({kind: int(float(count)) for kind, count in counts})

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
        privileges.require("namespaces")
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
