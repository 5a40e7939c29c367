#!/usr/bin/env python3
"""Adds a release to this folder: what its program stores, and its surface. It needs root.

usage: ./dev python tests/releases/make.py CHECKOUT
CHECKOUT is a clean checkout of the release, in which the program, the package and the charm are built.
An archive that exists is never made again."""
import contextlib
import json
import lzma
import os
import pathlib
import re
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import surface
from herdtest import fresh_debian, imports, joined, paths, programs
from herdtest.cluster import SHORT_LEASE
from herdtest.member import configuration
from herdtest.namespaces import sh
from herdtest.sites import wait_in_step
from herdtest.waiting import wait_for
from stored import ADD, CLIENT, FACTS, PLACE, RESTORE_POINT, ROWS, EtcdCluster, ImportSource, NamedCluster, Release, UpCluster, empty_place

PROGRAM = "build/release/pgherd"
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
# The same for the clusters that have no backups.
LASTING = {"parameters": {"wal_recycle": "off"}, "tls": {"lifetime": "36500d", "ca_lifetime": "36500d"}, "disk": {"reserve": "1MB"}}
CREATE = "create table orders (id serial primary key, note text not null)"
# Logs, pgBackRest's copies of manifests, which it never reads, and the list of services, which every start writes anew.
LEFT_OUT = ("*.log", "*.manifest.gz", "001-agents.yaml")


def replace_ca(cluster):
    """`up` begins with a CA of five years whatever the spec says. When that is gone, the stewards make one by the spec."""
    def lasts_fifty_years(certificate):
        return subprocess.run(["openssl", "x509", "-noout", "-checkend", str(50 * 365 * 86400), "-in", certificate],
                              capture_output=True, check=False).returncode == 0

    ca = pathlib.Path(cluster.directory, "tls")
    for name in ("ca.key", "ca.crt"):
        (ca / name).unlink()
    certificates = [ca / "ca.crt", *ca.parent.glob("*/tls/server.crt")]
    wait_for("certificates that last", lambda: all(map(lasts_fifty_years, certificates)), every=0.5)


def make_up_cluster(cluster):
    """Gives the facts, and the part of the surface that only a running cluster shows."""
    spec = PLACE / "shop.yml"
    spec.write_text(SPEC)
    cluster.start(str(spec))
    replace_ca(cluster)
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
             **{verb: cluster.json(verb) for verb in ("show-config", "history", "why", "backups", "operations")}}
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


@contextlib.contextmanager
def packed(archive, program):
    """Meanwhile the release's program runs at an empty PLACE. Gives a dictionary for the facts, which are packed with what it leaves."""
    with empty_place():
        paths.PGHERD = shutil.copy(program, f"{PLACE}/pgherd")  # so that no stored file tells where the program came from
        facts = {"postgres": programs.in_use("postgres")}
        yield facts
        FACTS.write_text(json.dumps(facts, indent=1))
        os.unlink(paths.PGHERD)
        pack(archive)


def make_stored(archive, checkout):
    lines = surface.charm(f"{checkout}/build/charm/pgherd.charm") | surface.resources(checkout)
    programs.postgres_bin(int(programs.in_use("postgres")) - 1)  # while there is a network
    with packed(archive, checkout / PROGRAM) as facts:
        with contextlib.closing(UpCluster()) as cluster:
            facts["up"], running = make_up_cluster(cluster)
        with contextlib.closing(EtcdCluster()) as cluster:
            facts["etcd"] = make_etcd_cluster(cluster)
        lines |= running | surface.commands() | surface.spec_keys()

        remove_old_wal(list(PLACE.glob("up/*/data")))
        remove_old_wal(list(PLACE.glob("agents/*/disk/data")))
        wal = PLACE / "up" / "backups" / "archive"
        remove_wal_before(wal, min(path.name for path in wal.rglob("*.backup")))
        shutil.rmtree(PLACE / "etcd")
    archive.with_name("surface.txt").write_text("".join(f"{line}\n" for line in sorted(lines)))


def make_sites(archive, checkout):
    """paris has handed over to lyon, and was stopped first. So it lacks the last rows."""
    with packed(archive, checkout / PROGRAM) as facts:
        with contextlib.closing(NamedCluster("lyon")) as lyon, contextlib.closing(NamedCluster("paris")) as paris:
            replace_ca(paris.begin(**joined.SPEC, **LASTING))
            facts["password"] = pathlib.Path(paris.directory, "passwords", "shop").read_text().strip()
            wait_for("the database and its owner", lambda: paris.as_application("select 1", facts["password"]))
            paris.as_application(f"{CREATE}; {ADD}", facts["password"])
            paris.ctl("site", "add", "lyon", "--from", "paris", "--output", f"{PLACE}/link")
            replace_ca(lyon.begin(**joined.SPEC, **LASTING, site={"link_file": "link"}))
            wait_in_step(paris, lyon)
            paris.ctl("site", "switchover", "--force")
            lyon.sql("select pg_switch_wal()", "checkpoint", "create table replayed ()")
            paris.wait_reads("select to_regclass('replayed')", "replayed")
            paris.sql("checkpoint")
            wait_in_step(paris, lyon)
            facts |= {"paris": paris.site(), "lyon": lyon.site()}
            paris.stop()
            facts["rows"] = lyon.as_application(f"{ADD}; {ROWS}", facts["password"])
        remove_old_wal(list(PLACE.glob("*/member-1/data")))


def create_source(source):
    """Its WAL files are small, so those that the import's slot needs can all be kept."""
    data = source.folder / "data"
    source.folder.mkdir()
    shutil.chown(source.folder, "postgres")
    source.password_file.write_text(f"{imports.PASSWORD}\n")
    sh("runuser", "-u", "postgres", "--", f"{source.binaries}/initdb", "--locale=C.UTF-8", "--wal-segsize=1", "--auth-host=scram-sha-256",
       "--auth-local=trust", str(data))
    with open(data / "postgresql.conf", "a") as file:
        file.write(f"port = {source.port}\nunix_socket_directories = '{source.folder}'\nwal_level = logical\nwal_recycle = off\n")
    source.control("start")
    source.sql(*imports.ROLES, database="postgres")
    source.create(CREATE, ADD, "create table log (line text)", "insert into log values ('it has no key')")
    source.sql("select pg_switch_wal()", "checkpoint")


def make_import(archive, checkout):
    """The import is ready for its cut-over. The source has got more rows since the cluster was stopped."""
    with packed(archive, checkout / PROGRAM) as facts:
        with contextlib.closing(ImportSource()) as source:
            create_source(source)
            with contextlib.closing(NamedCluster("target")) as target:
                replace_ca(target.begin(**LASTING))
                target.ctl(*imports.import_words(source, user="postgres"))
                target.sql("select pg_switch_wal()")
                facts["copy"] = target.sql("select oid from pg_database where datname like 'pgherd_import%'")
                facts |= {"operations": target.json("operations"), "import": target.duty("import")["import"]}
            facts["rows"] = source.sql(ADD, "update log set line = 'it was changed'", ROWS)
        (source.folder / "log").unlink()
        remove_old_wal([PLACE / "target/member-1/data"])


# What `init` and the machine's services have written, without old WAL. The unit itself belongs to the package.
PACK_MACHINE = """
cd /var/lib/pgherd
bin=/usr/lib/postgresql/$(cat data/PG_VERSION)/bin
$bin/pg_archivecleanup data/pg_wal "$($bin/pg_controldata data | sed -n 's/.*REDO WAL file: *//p')"
find . -type f -size +1M -exec fallocate --dig-holes {} ';'
tar --create --sparse --sort=name --exclude='*.log' --directory / root/facts.json etc/pgherd var/lib/pgherd \\
    etc/systemd/system/pgherd.service.d etc/systemd/system/multi-user.target.wants/pgherd.service
"""


def make_machine(archive, checkout):
    """The only machine of its cluster. Its roster has a token and the copy of a file."""
    [package] = checkout.glob("build/package/pgherd_*.deb")
    fresh_debian.package = lambda: package
    with joined.cluster() as cluster:
        [machine] = cluster.boot("db1")
        secret = machine.run("echo 'of the directory' >ldap.password; realpath ldap.password").stdout.strip()
        cluster.init(machine, "--host-name db.example", **LASTING, ldap={"bind_password_file": secret})
        cluster.site.psql(cluster.dsn(), f"{CREATE}; {ADD}")
        machine.run("pgherd ctl edit-config --force --pg statement_timeout=77s; pgherd ctl psql -c 'select pg_switch_wal()'")
        facts = {"rows": cluster.site.psql(cluster.dsn(), ROWS), "dsn": cluster.dsn(), "token": cluster.token("--ttl 36500d"),
                 "ca": cluster.run("cat /etc/pgherd/tls/ca.crt"), "rest_password": cluster.run("cat /etc/pgherd/secrets/restapi-password"),
                 **{words: json.loads(cluster.run(f"pgherd {words} --format json")) for words in ("machine list", "ctl show-config")}}
        machine.write("facts.json", json.dumps(facts, indent=1))
        machine.run("systemctl stop pgherd")
        files = subprocess.run([machine.shell, PACK_MACHINE], stdout=subprocess.PIPE, check=True).stdout
    archive.write_bytes(lzma.compress(files, preset=9 | lzma.PRESET_EXTREME))


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    checkout = pathlib.Path(sys.argv[1]).resolve()
    release = Release(sh(str(checkout / PROGRAM), "version").split()[1], sh("git", "-C", str(checkout), "rev-parse", "HEAD")[:7])
    release.surface.parent.mkdir(exist_ok=True)
    for name, make in {"machine": make_machine, "stored": make_stored, "sites": make_sites, "import": make_import}.items():
        archive = release.archive(name)
        if not archive.exists():
            make(archive, checkout)
        print(f"{archive}: {archive.stat().st_size / 1e6:.2f} MB")


if __name__ == "__main__":
    main()
