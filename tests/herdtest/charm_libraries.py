"""The libraries that the charm's partners are written with, as Canonical publishes them on PyPI."""
from . import ops, pypi

PACKAGES = (
    f"ops[testing]=={ops.VERSION}",
    "postgresql-charms-single-kernel==16.3.20",  # has version 0 of data_interfaces, which is no package of its own
    "dpcharmlibs-interfaces==1.2.2",  # version 1 of data_interfaces
    "charmlibs-interfaces-tls-certificates==1.12.0",
    "charmlibs-interfaces-certificate-transfer==1.1.0",
    "object-storage-charmlib==1.0.0",
)


def environment():
    return pypi.environment("charm-libraries", *PACKAGES)
