"""The programs of the test cluster, kept in the cache: Kubernetes and CoreDNS from conda-forge; containerd, runc and the CNI plugins
unpacked (not installed) from Debian's packages; and the program that holds a pod's namespaces. etcd is the machine's."""
import os
import pathlib
import shutil
import subprocess

from herdtest import cache, conda, debian

KUBERNETES = "1.34.3"
CONDA = [f"kubernetes-server={KUBERNETES}", f"kubernetes-node={KUBERNETES}", f"kubernetes-client={KUBERNETES}", "coredns=1.8.4"]
DEBIAN = ["containerd", "runc", "containernetworking-plugins"]
PAUSE = pathlib.Path(__file__).with_name("pause.c")


class Programs:
    """Paths of what was fetched and built."""
    def __init__(self, kubernetes, runtime, pause):
        self.cni = os.path.join(runtime, "usr/lib/cni")
        self.runc = os.path.join(runtime, "usr/sbin/runc")
        self.path = ":".join([os.path.join(kubernetes, "bin"), pause, os.path.join(runtime, "usr/bin"), os.path.join(runtime, "usr/sbin"),
                              "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"])

    def __getitem__(self, name):
        return shutil.which(name, path=self.path)

    def environment(self):
        return {**os.environ, "PATH": self.path}


def ensure():
    """Fetches and builds what is missing."""
    return Programs(conda.environment("kube/programs", *CONDA),
                    cache.folder("kube/debian", cache.digest(*DEBIAN), lambda folder: debian.unpack(folder, DEBIAN)),
                    cache.folder("kube/pause", cache.digest(PAUSE.read_bytes()), _build_pause))


def _build_pause(folder):
    subprocess.run(["clang-19", "-static", "-Os", "-s", "-o", os.path.join(folder, "pause"), PAUSE], check=True)
