"""Fetches what tests need into the cache, so that they can run without a network.

usage: ./dev python -m herdtest.fetch [GROUP...]

  journeys    ops, and Debian 12's PostgreSQL, PgBouncer, pgBackRest, exporter and etcd unless they are installed
  s3          the S3 server
  servers     Azurite, OpenSSH, OpenLDAP and a registry for images
  kube        Kubernetes, Helm, CoreDNS, containerd, runc and the CNI plugins; if the image's base is built, it is unpacked for the nodes
  pypi        Patroni, the libraries of the charm's partners, and the drivers for Python
  newest      the newest PostgreSQL, PgBouncer, pgBackRest, exporter and etcd, and the releases that tests of upgrades and imports use
  postgres    every major version of PostgreSQL, and the newest of the other programs
  images      the workload image for each of them, and some more; pgherd must be built
  dockerfile  images from the Dockerfile and from an apt source; this compiles pgherd without a cache
  drivers     the drivers for Java, Go and Node.js
  frameworks  Django, Rails, Spring, PHP, lib/pq, node-postgres and a job queue
  machines    the root file system of the machines that boot systemd
  virtual     the same for Debian 13, with a kernel
  emulator    QEMU for programs for arm64

Without a group it fetches the first six. It goes on after a failure, and exits with 0 if everything is there, with 77 if the only
trouble is that micromamba is missing, and else with 1."""
import functools
import os
import subprocess
import sys

from . import (
    azurite,
    booted_root,
    charm_libraries,
    conda,
    drivers,
    emulator,
    frameworks,
    helm,
    ldap,
    minors,
    ops,
    other_images,
    paths,
    patroni,
    privileges,
    programs,
    registry,
    s3,
    sftp,
    workload_images,
)

SKIPPED = 77


def _oldest():
    if "namespaces" not in privileges.lacking():  # the journeys mount them
        programs.postgres_bin("oldest")
        programs.helpers("oldest")


def _kube():
    sys.path.append(os.path.join(paths.ROOT, "tests", "kube"))
    from testbed import binaries, cluster, images
    fetched = binaries.ensure()
    if bases := cluster.base_images():
        images.prototype(fetched, bases)


GROUPS = {
    "journeys": [ops.environment, _oldest],
    "s3": [s3.program],
    "servers": [azurite.program, sftp.root, ldap.root, registry.program],
    "kube": [_kube, helm.program],
    "pypi": [patroni.environment, charm_libraries.environment, drivers.python],
    "drivers": list(drivers.OTHERS.values()),
    "frameworks": list(frameworks.COMMANDS.values()),
    "machines": [booted_root.root],
    "virtual": [booted_root.debian_13],
    "emulator": [emulator.fetch],
    "newest": [functools.partial(programs.postgres_bin, "newest"), functools.partial(programs.helpers, "newest"), minors.fetch,
               functools.partial(programs.postgres_bin, programs.UPGRADABLE),
               functools.partial(programs.postgres_bin, programs.EXPERIMENTAL_POSTGRES),
               functools.partial(programs.postgres_bin, programs.WITHOUT_LZ4_AND_LDAP), programs.oldest_source_bin],
    "postgres": [functools.partial(programs.postgres_bin, major) for major in programs.POSTGRES_MAJORS]
                + [functools.partial(programs.helpers, "newest")],
    "images": workload_images.BUILDS,
    "dockerfile": other_images.BUILDS,
}


def main(groups):
    if not set(groups) <= set(GROUPS):
        print(__doc__, file=sys.stderr)
        return 1
    status = 0
    for group in groups or ["journeys", "s3", "servers", "kube", "pypi", "newest"]:
        for fetch in GROUPS[group]:
            try:
                fetch()
            except (OSError, RuntimeError, subprocess.CalledProcessError) as error:
                print(f"{group}: {error}", file=sys.stderr)
                status = SKIPPED if isinstance(error, conda.NoMicromambaError) and status != 1 else 1
    return status


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
