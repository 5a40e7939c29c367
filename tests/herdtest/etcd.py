"""A real etcd on one host."""
import base64
import http.client
import json
import os
import shutil
import signal
import subprocess
import time
import urllib.request

from . import paths, processes
from .net import endpoint
from .waiting import wait_for


class Etcd:
    def __init__(self, host, directory, client_port=2379, peer_port=2380):
        self.host, self.directory = host, directory
        self.client_port, self.peer_port = client_port, peer_port
        self.endpoint = endpoint(host.address, client_port)
        self.process = None
        self.flags = []

    def start(self):
        os.makedirs(self.directory, exist_ok=True)
        client, peer = f"http://{self.endpoint}", f"http://{endpoint(self.host.address, self.peer_port)}"
        log = open(os.path.join(self.directory, "etcd.log"), "ab")
        self.process = subprocess.Popen(
            self.host.command([paths.etcd_binary(), "--name", "e", "--data-dir", os.path.join(self.directory, "data"),
                               "--listen-client-urls", client, "--advertise-client-urls", client,
                               "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                               "--initial-cluster", f"e={peer}", "--logger", "zap", "--log-level", "warn", *self.flags]),
            stdout=log, stderr=log, stdin=subprocess.DEVNULL)
        log.close()
        wait_for("etcd to answer", self.healthy, 30)

    def healthy(self):
        def ask():
            with urllib.request.urlopen(f"http://{self.endpoint}/health", timeout=1) as answer:
                return json.load(answer)["health"] == "true"
        return self.host.call(ask)

    def record(self, key):
        """The value of a key, read as JSON."""
        def ask():
            question = json.dumps({"key": base64.b64encode(key.encode()).decode()}).encode()
            with urllib.request.urlopen(f"http://{self.endpoint}/v3/kv/range", question, timeout=10) as answer:
                return json.loads(base64.b64decode(json.load(answer)["kvs"][0]["value"]))
        return self.host.call(ask)

    def lose_data(self, away=0):
        """It is away for so many seconds, and empty then."""
        self.put_others_data()
        self.stop()
        time.sleep(away)
        shutil.rmtree(os.path.join(self.directory, "data"))
        self.start()

    def restart(self, *flags):
        self.stop()
        self.flags = flags
        self.start()

    def ctl(self, *words):
        return subprocess.run(self.host.command(["etcdctl", "--endpoints", self.endpoint, *words]), check=True, timeout=30,
                              capture_output=True, text=True, env={**os.environ, "ETCDCTL_API": "3"}).stdout

    def snapshot(self):
        self.ctl("snapshot", "save", os.path.join(self.directory, "snapshot"))

    def restore(self):
        """From the last snapshot."""
        data, peer = os.path.join(self.directory, "data"), f"http://{self.host.address}:{self.peer_port}"
        self.stop()
        shutil.rmtree(data)
        self.ctl("snapshot", "restore", os.path.join(self.directory, "snapshot"), "--data-dir", data, "--name", "e",
                 "--initial-cluster", f"e={peer}", "--initial-advertise-peer-urls", peer)
        self.start()

    def request(self, method, path, body=None):
        def ask():
            request = urllib.request.Request(f"http://{self.endpoint}{path}", body and body.encode(), method=method)
            with urllib.request.urlopen(request, timeout=10) as answer:
                return answer.read().decode()
        return self.host.call(ask)

    def metric(self, name):
        return next(float(line.split()[1]) for line in self.request("GET", "/metrics").splitlines() if line.startswith(f"{name} "))

    def put_others_data(self, times=1000, size=0):
        """Raises the revision, as months of work do. A full etcd refuses it."""
        message = json.dumps({"key": "b3RoZXJz", "value": base64.b64encode(b"x" * size).decode()})

        def put():
            connection = http.client.HTTPConnection(self.host.address, self.client_port, timeout=10)
            for _ in range(times):
                connection.request("POST", "/v3/kv/put", message)
                connection.getresponse().read()
            connection.close()
        self.host.call(put)

    def freeze(self):
        processes.send(self.process.pid, signal.SIGSTOP)

    def thaw(self):
        processes.send(self.process.pid, signal.SIGCONT)

    def stop(self):
        if self.process:
            self.thaw()
            processes.end(self.process, 10)
            self.process = None
