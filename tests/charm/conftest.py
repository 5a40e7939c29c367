import json
import os
import sys

import pytest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from herdtest.s3 import S3Server  # noqa: E402


@pytest.fixture
def bucket(charm, tmp_path):
    """What s3-integrator tells of a server that all units reach."""
    host = charm.net["etcd"]
    server = S3Server(str(tmp_path), host.address, host.command).start()
    yield {"bucket": "backups", "endpoint": f"https://{host.address}:{server.port}", "path": "/pg", "access-key": "backup",
           "secret-key": "the-right-secret", "tls-ca-chain": json.dumps([(tmp_path / "ca.crt").read_text()])}
    server.stop()
