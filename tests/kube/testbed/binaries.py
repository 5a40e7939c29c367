"""The programs of the test cluster, kept in the cache: Kubernetes and CoreDNS from conda-forge; containerd, runc and the CNI plugins
unpacked (not installed) from Debian's packages; and the program that holds a pod's namespaces. etcd is the machine's."""
import os
import pathlib
import shutil
import subprocess

from herdtest import cache, conda, debian, paths

KUBERNETES = "1.34.3"
CONDA = [f"kubernetes-server={KUBERNETES}", f"kubernetes-node={KUBERNETES}", f"kubernetes-client={KUBERNETES}", "coredns=1.8.4"]
DEBIAN = ["containerd", "runc", "containernetworking-plugins"]
PAUSE = pathlib.Path(__file__).with_name("pause.c")


class Programs:
    """Paths of what was fetched and built."""
    def __init__(self, folder, runtime):
        self.bin = folder
        self.cni = os.path.join(runtime, "usr/lib/cni")
        self.runc = os.path.join(runtime, "usr/sbin/runc")
        self.path = ":".join([self.bin, os.path.join(runtime, "usr/bin"), os.path.join(runtime, "usr/sbin"),
                              "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"])

    def __getitem__(self, name):
        return shutil.which(name, path=self.path)

    def environment(self):
        """Processor time is scarcer than memory here, so Go collects garbage less often."""
        return {**os.environ, "PATH": self.path, "GOGC": "400"}


def ensure():
    """Fetches and builds what is missing."""
    kubernetes = conda.environment("kube/programs", *CONDA)
    return Programs(cache.folder("kube/bin", cache.digest(kubernetes, PAUSE.read_bytes()), lambda folder: _gather(folder, kubernetes)),
                    cache.folder("kube/debian", cache.digest(*DEBIAN), lambda folder: debian.unpack(folder, DEBIAN)))


def _gather(folder, kubernetes):
    """One folder has all of Kubernetes, and etcd too: the tests in C++ look for them there."""
    for program in [*pathlib.Path(kubernetes, "bin").iterdir(), paths.etcd_binary()]:
        os.symlink(program, os.path.join(folder, os.path.basename(program)))
    subprocess.run(["clang-22", "-static", "-Os", "-s", "-o", os.path.join(folder, "pause"), PAUSE], check=True)
