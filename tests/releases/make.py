#!/usr/bin/env python3
"""Adds a release to this folder: what its program stores, and its surface. It needs root.

usage: tests/releases/make.py CHECKOUT
CHECKOUT is a clean checkout of the release, in which the program and the charm are built."""
import contextlib
import json
import os
import re
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import surface
from herdtest import paths, programs
from herdtest.cluster import SHORT_LEASE
from herdtest.local import pgherd
from herdtest.member import configuration
from herdtest.namespaces import sh
from herdtest.waiting import wait_for
from stored import CLIENT, FACTS, PLACE, RESTORE_POINT, ROWS, EtcdCluster, Release, UpCluster, empty_place

# Nothing here depends on the calendar: certificates and backups last for a century, and no backup is scheduled.
# WAL that is not recycled ends in zeros, which take no room.
SPEC = """
name: shop
members: 2
databases:
  shop: {owner: shop}
users:
  shop: {connections: 80}
  reporting: {reads: [shop]}
parameters: {work_mem: 16MB, wal_recycle: off}
pooler: {pool_size: 7}
tls: {required: true, lifetime: 36500d, ca_lifetime: 36500d}
disk: {reserve: 1MB}
backup: {keep: 36500d, full: "", incremental: ""}
"""
CREATE = "create table orders (id serial primary key, note text not null)"
ADD = "insert into orders (note) select md5(n::text) from generate_series(1, 100) n"
# Logs, pgBackRest's copies of manifests, which it never reads, and the list of services, which every start writes anew.
LEFT_OUT = ("*.log", "*.manifest.gz", "001-agents.yaml")


def replace_ca():
    """`up` begins with a CA of five years whatever the spec says. When that is gone, the stewards make one by the spec."""
    def lasts_fifty_years(certificate):
        return subprocess.run(["openssl", "x509", "-noout", "-checkend", str(50 * 365 * 86400), "-in", certificate],
                              capture_output=True, check=False).returncode == 0

    ca = PLACE / "up" / "tls"
    for name in ("ca.key", "ca.crt"):
        (ca / name).unlink()
    certificates = [ca / "ca.crt", *PLACE.glob("up/*/tls/server.crt")]
    wait_for("certificates that last", lambda: all(map(lasts_fifty_years, certificates)), every=0.5)


def make_up_cluster(cluster):
    """Gives the facts, and the part of the surface that only a running cluster shows."""
    spec = PLACE / "shop.yml"
    spec.write_text(SPEC)
    cluster.start(str(spec))
    replace_ca()
    CLIENT.mkdir()
    for name in ("pgpass", "rest.password", "tls/ca.crt"):
        shutil.copy(os.path.join(cluster.directory, name), CLIENT)
    wait_for("the database and its owner", lambda: cluster.sql("select 1"))
    cluster.sql(f"{CREATE}; {ADD}")
    cluster.ctl("backup", "--type", "full")
    cluster.sql(ADD)
    cluster.ctl("backup", "--type", "incr")
    cluster.sql(ADD)
    cluster.ctl("switchover", "--force")
    cluster.sql(ADD)
    rows_at_restore_point = cluster.sql(ROWS)
    cluster.sql(f"select pg_create_restore_point('{RESTORE_POINT}')", user="postgres")
    cluster.sql(ADD)
    cluster.ctl("edit-config", "--force", "--pg", "statement_timeout=77s")
    cluster.ctl("verify")
    wait_for("the pooler", lambda: cluster.sql(ROWS, port="pooler_port"))
    wait_for("that all is well", lambda: cluster.ctl("status"))
    with surface.pending_changes(cluster):
        lines = surface.routes(cluster) | surface.answers(cluster)
    facts = {"rows": cluster.sql(ROWS), "rows_at_restore_point": rows_at_restore_point,
             **{verb: cluster.json(verb) for verb in ("show-config", "history", "why", "backups")}}
    return facts, lines


def make_etcd_cluster(cluster):
    dcs = {**SHORT_LEASE, "synchronous_mode": "quorum", "failsafe_mode": True,
           "postgresql": {"use_pg_rewind": True, "use_slots": True, "parameters": {"wal_recycle": "off"}}}

    def configure(bin_dir):
        for member in cluster.members:
            config = configuration(member.name, cluster.scope, member.host, member.directory, member.data_dir, member.port,
                                   member.rest_port, {"etcd3": {"hosts": [cluster.etcd.endpoint]}}, dcs)
            config["postgresql"]["bin_dir"] = bin_dir
            member.write_configuration(config)

    # The cluster begins one version earlier, so that it has the record of a major upgrade.
    major, former = programs.in_use("postgres"), PLACE / "former"
    former.symlink_to(os.path.dirname(programs.postgres_bin(int(major) - 1)))
    configure(f"{former}/bin")
    cluster.start().wait_healthy().sql(f"{CREATE}; {ADD}")
    wait_for("a synchronous standby", lambda: "Quorum Standby" in {row["Role"] for row in cluster.json("list")})
    sh(*cluster.ctl("upgrade", "--to", major, "--postgres-bin", paths.postgres_bin(), "--force"))
    configure(paths.postgres_bin())
    former.unlink()
    old = cluster.wait_healthy()
    wait_for("a synchronous standby", lambda: "Quorum Standby" in {row["Role"] for row in cluster.json("list")})
    sh(*cluster.ctl("switchover", "--force"))
    sh(*cluster.ctl("edit-config", "--force", "--pg", "statement_timeout=77s"))
    cluster.wait_leader(other_than=old)
    leader = cluster.wait_healthy()
    leader.sql("select pg_switch_wal()")  # so that the WAL of the cloning can be left out
    leader.sql("checkpoint")
    leader.sql(ADD)
    wait_for("the rows on the standby", lambda: old.sql(ROWS) == leader.sql(ROWS))
    old.sql("checkpoint")
    wait_for("the switchover in the history", lambda: cluster.json("history"))
    upgrade = json.loads(leader.request("GET", "/upgrade")[1])
    facts = {"rows": leader.sql(ROWS), "leader": leader.name, "records_while_running": cluster.records(),
             "upgrade": {key: upgrade[key] for key in ("phase", "from", "to", "began")},
             **{verb: cluster.json(verb) for verb in ("show-config", "history")}}
    old.stop()
    leader.stop()
    return {**facts, "records": cluster.records()}


def remove_wal_before(folder, segment):
    """The first eight digits of a segment's name are its timeline."""
    for path in folder.rglob("*"):
        if re.match(r"[0-9A-F]{24}", path.name) and path.name[8:24] < segment[8:24]:
            path.unlink()


def remove_old_wal(data_directories):
    """What initdb and CREATE DATABASE have written is larger than the data. No member needs it after a clean stop."""
    control = [sh("env", "LC_ALL=C", os.path.join(paths.postgres_bin(), "pg_controldata"), str(data)) for data in data_directories]
    needed = min((re.search(r"REDO WAL file: +(\S+)", text)[1] for text in control), key=lambda segment: segment[8:])
    for data in data_directories:
        remove_wal_before(data / "pg_wal", needed)
        for segment in (data / "pg_wal").glob("0*"):
            sh("fallocate", "--dig-holes", str(segment))


def pack(archive):
    """Files of the same name follow each other, since most of them are equal in all databases and members."""
    everything = [path for path in PLACE.rglob("*") if not path.is_socket() and not any(map(path.match, LEFT_OUT))]
    folders = sorted(path for path in everything if path.is_dir())
    files = sorted((path for path in everything if not path.is_dir()), key=lambda path: (path.name, path))
    subprocess.run(["tar", "--create", "--file", archive, "--use-compress-program=xz -9e", "--sparse", "--directory", PLACE,
                    "--no-recursion", "--files-from=-"],
                   input="".join(f"{path.relative_to(PLACE)}\n" for path in folders + files), text=True, check=True)


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    checkout = sys.argv[1]
    commit, program = sh("git", "-C", checkout, "rev-parse", "HEAD")[:7], f"{checkout}/build/release/pgherd"
    lines = surface.charm(f"{checkout}/build/charm/pgherd.charm") | surface.resources(checkout)
    programs.postgres_bin(int(programs.in_use("postgres")) - 1)  # while there is a network
    with empty_place():
        paths.PGHERD = shutil.copy(program, f"{PLACE}/pgherd")  # so that no stored file tells where the program came from
        release = Release(pgherd("version").stdout.split()[1], commit)
        if release.archive.exists():
            sys.exit(f"{release.archive} exists. What a release has stored is never made again.")
        with contextlib.closing(UpCluster()) as cluster:
            up, running = make_up_cluster(cluster)
        with contextlib.closing(EtcdCluster()) as cluster:
            etcd = make_etcd_cluster(cluster)
        lines |= running | surface.commands() | surface.spec_keys()
        postgres = next(PLACE.glob("up/*/data/PG_VERSION")).read_text().strip()
        FACTS.write_text(json.dumps({"postgres": postgres, "up": up, "etcd": etcd}, indent=1))

        remove_old_wal(list(PLACE.glob("up/*/data")))
        remove_old_wal(list(PLACE.glob("agents/*/disk/data")))
        archive = PLACE / "up" / "backups" / "archive"
        remove_wal_before(archive, min(path.name for path in archive.rglob("*.backup")))
        shutil.rmtree(PLACE / "etcd")
        os.unlink(paths.PGHERD)
        release.archive.parent.mkdir(exist_ok=True)
        pack(release.archive)
    release.surface.write_text("".join(f"{line}\n" for line in sorted(lines)))
    print(f"{release}: {release.archive.stat().st_size / 1e6:.2f} MB, {len(lines)} lines of surface")


if __name__ == "__main__":
    main()
