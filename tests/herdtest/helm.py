"""Helm, from conda-forge, and the operator's chart."""
import os
import subprocess

from . import conda, paths

VERSION = "4.2.0"
CHART = os.path.join(paths.ROOT, "deploy", "helm", "pgherd-operator")


def program():
    return os.path.join(conda.environment("helm", f"kubernetes-helm={VERSION}"), "bin", "helm")


def run(*words, kubeconfig=os.devnull):
    """Returns what Helm prints, and fails with what it says. It knows no Kubernetes but that of `kubeconfig`."""
    done = subprocess.run([program(), f"--kubeconfig={kubeconfig}", *words], capture_output=True, text=True, timeout=300, check=False)
    if done.returncode:
        raise RuntimeError(f"helm {' '.join(words)}: exit code {done.returncode}: {done.stdout}{done.stderr}")
    return done.stdout
