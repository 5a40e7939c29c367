"""A real Loki on loopback, with pgherd's rules in its ruler. No package has it, so $LOKI_PROGRAM names the program."""
import json
import os
import pathlib
import shutil
import subprocess
import urllib.parse
import urllib.request
from typing import Any

from . import paths, processes
from .cluster import free_ports
from .waiting import wait_for

PROGRAM = os.environ.get("LOKI_PROGRAM", "")


class Loki:
    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        http, grpc = free_ports(2)
        self.url = f"http://127.0.0.1:{http}"
        self.process: subprocess.Popen[bytes] | None = None
        (folder / "rules/fake").mkdir(parents=True)  # the only tenant without authentication
        shutil.copy(pathlib.Path(paths.ROOT, "deploy/monitoring/logs.yml"), folder / "rules/fake")
        (folder / "loki.yml").write_text(json.dumps({
            "auth_enabled": False,
            "analytics": {"reporting_enabled": False},
            "server": {"http_listen_address": "127.0.0.1", "http_listen_port": http, "grpc_listen_address": "127.0.0.1",
                       "grpc_listen_port": grpc, "log_level": "warn"},
            "common": {"instance_addr": "127.0.0.1", "instance_interface_names": ["lo"], "path_prefix": str(folder),
                       "replication_factor": 1,
                       "ring": {"kvstore": {"store": "inmemory"}},
                       "storage": {"filesystem": {"chunks_directory": f"{folder}/chunks", "rules_directory": f"{folder}/rules"}}},
            "ingester": {"lifecycler": {"min_ready_duration": "0s"}},
            "schema_config": {"configs": [{"from": "2020-01-01", "store": "tsdb", "object_store": "filesystem", "schema": "v13",
                                           "index": {"prefix": "index_", "period": "24h"}}]},
            "ruler": {"evaluation_interval": "1s", "rule_path": f"{folder}/rules-in-use"}}))

    def start(self) -> None:
        with open(self.folder / "log", "ab") as log:
            self.process = subprocess.Popen([PROGRAM, f"-config.file={self.folder}/loki.yml"], stdout=log, stderr=log)
        wait_for("Loki", lambda: self._get("/loki/api/v1/labels"), 60)

    def stop(self) -> None:
        if self.process:
            processes.end(self.process)

    def _get(self, path: str, **parameters: str) -> Any:
        with urllib.request.urlopen(f"{self.url}{path}?{urllib.parse.urlencode(parameters)}", timeout=10) as answer:
            return json.load(answer)

    def lines(self, query: str) -> list[str]:
        """Those of each stream oldest first."""
        streams = self._get("/loki/api/v1/query_range", query=query, limit="5000", direction="forward")["data"]["result"]
        return [line for stream in streams for _, line in stream["values"]]

    def alerts(self) -> dict[str, str]:
        """The summary of each one that fires."""
        return {alert["labels"]["alertname"]: alert["annotations"]["summary"]
                for alert in self._get("/prometheus/api/v1/alerts")["data"]["alerts"] if alert["state"] == "firing"}
