"""`pgherd container` as an image starts it: PID 1 of its own namespaces, a few variables, mounted passwords and certificates.

tests/kube runs the image itself; here the program is this machine's, and so are PostgreSQL, PgBouncer and the exporters."""
import os
import shutil
import subprocess
import tempfile

import pytest

from herdtest import paths
from herdtest.containers import NAME, REST, SECRETS, STREAMS, Container, until, write_secrets
from herdtest.etcd import Etcd
from herdtest.net import Net


@pytest.fixture(scope="module")
def folder():
    path = tempfile.mkdtemp(prefix="pgherd-container-")
    os.chmod(path, 0o755)
    yield path
    shutil.rmtree(path, ignore_errors=True)


@pytest.fixture(scope="module")
def net():
    net = Net(["etcd", "db1", "db2", "alone"])
    yield net
    net.close()


@pytest.fixture(scope="module")
def secrets(folder):
    return write_secrets(folder)


def cluster_secret(folder, secrets, serial):
    """A Secret that cert-manager has made, as the kubelet mounts it: its certificate knows a name, and no address."""
    path = os.path.join(folder, f"secret-{serial}")
    files = os.path.join(path, f"..{serial}")
    os.makedirs(files)
    shutil.copy(os.path.join(secrets, "ca.crt"), files)
    with open(os.path.join(path, "names"), "w") as names:
        names.write(f"subjectAltName=DNS:{NAME}\n")
    subprocess.run(f"""openssl req -new -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN={NAME} -keyout {files}/tls.key |
                       openssl x509 -req -days 30 -set_serial {serial} -CA {secrets}/ca.crt -CAkey {secrets}/ca.key -extfile {path}/names \
                           -out {files}/tls.crt""", shell=True, check=True, capture_output=True)
    os.remove(os.path.join(path, "names"))
    for name in ("tls.crt", "tls.key", "ca.crt"):
        os.symlink(f"..data/{name}", os.path.join(path, name))
    os.symlink(f"..{serial}", os.path.join(path, "..data"))
    return path


@pytest.fixture(scope="module")
def members(folder, net, secrets):
    """They begin without TLS."""
    passwords = os.path.join(folder, "passwords")
    shutil.copytree(secrets, passwords, ignore=shutil.ignore_patterns("ca.*"))
    etcd = Etcd(net["etcd"], os.path.join(folder, "etcd"))
    running = []
    try:
        etcd.start()
        running += [Container(net[name], folder, passwords, PATRONI_SCOPE="shop", PATRONI_NAME=name, PATRONI_ETCD3_HOSTS=etcd.endpoint,
                              PATRONI_RESTAPI_CONNECT_ADDRESS=f"{net[name].address}:8008",
                              PATRONI_POSTGRESQL_CONNECT_ADDRESS=f"{net[name].address}:5432") for name in ("db1", "db2")]
        yield running
    finally:
        for member in running:
            member.stop()
        etcd.stop()


ENCRYPTED = "select count(*) from pg_stat_replication join pg_stat_ssl using (pid) where ssl and state = 'streaming'"


def test_a_cluster_without_tls_goes_over_to_it_one_member_after_the_other(members, secrets):
    """As the pods of a changed StatefulSet are replaced: the standby first."""
    def primary():
        return next((member for member in members if member.ask(None, STREAMS) == "1"), None)

    first = until(members[0], "a stream", primary)
    assert first.ask(None, ENCRYPTED) == "0"
    for member in sorted(members, key=lambda member: member is first):
        member.stop()
        member.mount(secrets)
        member.start()
        until(member, "a stream between members with and without TLS", primary)
    authority = os.path.join(secrets, "ca.crt")
    until(members[0], "an encrypted stream", lambda: "1" in [member.ask(authority, ENCRYPTED) for member in members])
    until(members[0], "addresses with https", lambda: all(
        member.published() == {"https"} for member in members))


def test_a_secret_of_cert_manager_is_taken_and_followed(folder, members, secrets):
    authority, member = os.path.join(secrets, "ca.crt"), members[0]
    first = cluster_secret(folder, secrets, 1)
    for each in members:
        each.stop()
    for each in members:
        each.mount(first, "tls")
        each.start()
    until(member, "an encrypted stream", lambda: "1" in [each.ask(authority, ENCRYPTED) for each in members])
    until(member, "members that reach one another", lambda: all(each.published() == {"https"} for each in members))
    for serial in (1, 2):
        if serial == 2:  # as the kubelet does it: files beside the old ones, then one rename
            renewed = cluster_secret(folder, secrets, 2)
            member.mount(os.path.join(renewed, "..2"), "tls/..2")
            mounted = os.path.join(member.place, "mounted", "tls")
            os.symlink("..2", os.path.join(mounted, "..data_tmp"))
            os.rename(os.path.join(mounted, "..data_tmp"), os.path.join(mounted, "..data"))
        with open(os.path.join(folder, f"secret-{serial}", "tls.crt")) as file:
            expected = file.read().split()
        for port in (5432, 6432, REST):
            until(member, f"certificate {serial} at port {port}", lambda: member.certificate(port) == expected)


def test_pooler_and_exporters_run_beside_each_member(members, secrets):
    authority = os.path.join(secrets, "ca.crt")
    for member in members:
        until(member, "the primary behind the pooler", lambda: member.ask(authority, "select pg_is_in_recovery()", port=6432) == "f")
        until(member, "PostgreSQL's metrics", lambda: "\npg_up 1\n" in member.metrics(9187))
        until(member, "PgBouncer's metrics", lambda: "\npgbouncer_up 1\n" in member.metrics(9127))


def test_a_container_alone_makes_an_authority_of_its_own(folder, net):
    nothing = os.path.join(folder, "nothing")
    os.mkdir(nothing)
    alone = Container(net["alone"], folder, nothing, POSTGRES_PASSWORD=SECRETS["superuser-password"])
    try:
        authority = os.path.join(alone.place, "state", "authority", "ca.crt")
        until(alone, "a verified session", lambda: alone.ask(authority, "select 1") == "1")
        until(alone, "the pooler", lambda: alone.ask(authority, "select 1", port=6432) == "1")
    finally:
        alone.stop()


def test_a_base_of_debian_11_is_refused_before_anything_is_installed_or_compiled(tmp_path):
    shutil.copy(f"{paths.ROOT}/deploy/image/adapt", tmp_path)  # without the scripts that it calls, so that it can change nothing here
    (tmp_path / "status").write_text("Package: libc6\nStatus: install ok installed\nArchitecture: all\nVersion: 2.31-13+deb11u11\n")
    done = subprocess.run([tmp_path / "adapt"], env={**os.environ, "DPKG_ADMINDIR": str(tmp_path)}, capture_output=True, text=True,
                          check=False)
    assert done.returncode == 1 and "2.31-13+deb11u11, is too old" in done.stderr and "Debian 12 or later" in done.stderr, done
    with open(f"{paths.ROOT}/Dockerfile") as file:
        recipe = file.read()
    assert recipe.index("RUN /recipe/adapt") < recipe.index(" AS compiler")
