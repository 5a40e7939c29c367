"""Images from what others publish, made of stand-ins: the Dockerfile with and without a base, and `./dev image` with an apt source.

The base is set up as the official image `postgres` is, with PostGIS and pgvector. The apt source has Debian 13's PostgreSQL 17 under a
higher version number."""
import contextlib
import functools
import http.server
import os
import pathlib
import shutil
import subprocess
import tempfile
import threading

from . import cache, debian, paths, workload_images

MARK = "+stand.in"  # at the end of the versions in the apt source
_PACKAGES = "postgresql-17,postgresql-17-postgis-3,postgresql-17-postgis-3-scripts,postgresql-17-pgvector,locales"
_CAS = "/etc/ssl/certs/ca-certificates.crt"
_BUILD = ("build", "--isolation=chroot", "--pull-never", "--format=docker", "--layers")
_BASE = """FROM scratch
ADD root.tar /
RUN echo 'exit 1' >/docker-entrypoint-initdb.d/10_own.sh
ENV PGDATA=/var/lib/postgresql/data PG_MAJOR=17
VOLUME /var/lib/postgresql/data
STOPSIGNAL SIGINT
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["postgres"]
"""


def _run(*words, **options):
    return subprocess.run(words, check=True, stdout=subprocess.PIPE, text=True, **options).stdout


def _proxy():
    """The archive is reached as the machine's apt reaches it."""
    return _run("apt-config", "dump", "Acquire")


def _make_root(folder):
    _run("mmdebstrap", "--quiet", "--variant=apt", f"--include={_PACKAGES}", "--aptopt=Apt::Install-Recommends false",
         "--dpkgopt=force-unsafe-io", "--skip=output/dev,output/mknod",
         '--essential-hook=mkdir -p "$1/etc/postgresql-common" "$1/docker-entrypoint-initdb.d" && '
         'echo "create_main_cluster = false" >"$1/etc/postgresql-common/createcluster.conf"', "trixie", f"{folder}/root.tar")
    pathlib.Path(folder, "Dockerfile").write_text(_BASE)


@contextlib.contextmanager
def buildah():
    """Gives the command, with a storage of its own. It pulls nothing."""
    with tempfile.TemporaryDirectory(prefix="pgherd-buildah-", dir="/var/tmp") as work:
        yield ["unshare", "--mount", "buildah", f"--root={work}/root", f"--runroot={work}/run", "--storage-driver=overlay"]


def _add_debian(program, release):
    """Under the name of Docker's image."""
    def make(folder):
        _run("mmdebstrap", "--quiet", "--variant=minbase", "--dpkgopt=force-unsafe-io", "--skip=output/dev,output/mknod", release,
             f"{folder}/root.tar")
        pathlib.Path(folder, "Dockerfile").write_text("FROM scratch\nADD root.tar /\n")
    _run(*program, *_BUILD, f"--tag=docker.io/library/debian:{release}-slim", cache.folder(f"slim-{release}", "1", make))


def _add_micromamba(program):
    """This machine's, under the name of its makers' image."""
    with tempfile.TemporaryDirectory() as folder:
        shutil.copy(shutil.which("micromamba"), folder)
        pathlib.Path(folder, "Dockerfile").write_text("FROM scratch\nCOPY micromamba /bin/\n")
        _run(*program, *_BUILD, "--tag=docker.io/mambaorg/micromamba:2", folder)


def _build(program, kind, context, *options):
    name = f"docker.io/library/{workload_images.name(kind)}"
    with tempfile.NamedTemporaryFile("w") as proxy, tempfile.NamedTemporaryFile("w") as settings:
        print(_proxy(), file=proxy, flush=True)
        print("ssl_verify: /etc/conda/ca.crt", file=settings, flush=True)  # micromamba trusts the CAs that this machine does
        files = {proxy.name: "/etc/apt/apt.conf.d/proxy", settings.name: "/etc/conda/.condarc", _CAS: "/etc/conda/ca.crt"}
        _run(*program, *_BUILD, *(f"--volume={ours}:{theirs}:ro" for ours, theirs in files.items()), f"--tag={name}", *options, context)
    archive = pathlib.Path(workload_images.file(kind))
    archive.parent.mkdir(exist_ok=True)
    archive.unlink(missing_ok=True)
    _run(*program, "push", "--disable-compression", name, f"oci-archive:{archive}:{name}")


def build_with_dockerfile():
    """As `docker build .` does in a clone of the last commit, and then once more with BASE."""
    base = cache.folder("foreign-base", cache.digest(_PACKAGES, _BASE), _make_root)
    with buildah() as program, tempfile.TemporaryDirectory() as clone:
        _run("git", "clone", "--quiet", "--depth=1", f"file://{paths.ROOT}", clone)
        for release in ("bookworm", "trixie"):
            _add_debian(program, release)
        _add_micromamba(program)
        _build(program, "dockerfile", clone)
        _run(*program, *_BUILD, "--tag=postgis", base)
        _build(program, "on-base", clone, "--build-arg=BASE=localhost/postgis")


def _fill_repository(folder):
    """With a signed list of packages, and the key."""
    with tempfile.TemporaryDirectory() as work:
        debian.download(work, "trixie", ["postgresql-17"])
        _run("dpkg-deb", "--raw-extract", *pathlib.Path(work).glob("*.deb"), f"{work}/package")
        _run("sed", "-i", f"s/^Version: .*/&{MARK}/", f"{work}/package/DEBIAN/control")
        _run("dpkg-deb", "--build", "-Znone", f"{work}/package", folder)
        (folder / "Packages").write_text(_run("dpkg-scanpackages", ".", cwd=folder))
        digest = _run("sha256sum", "Packages", cwd=folder).split()[0]
        release = f"Date: {_run('date', '-Ru').strip()}\nSHA256:\n {digest} {(folder / 'Packages').stat().st_size} Packages\n"
        gpg = ["gpg", "--quiet", "--batch", f"--homedir={work}"]
        _run(*gpg, "--passphrase=", "--quick-generate-key", "stand-in", "ed25519")
        (folder / "InRelease").write_text(_run(*gpg, "--clearsign", input=release))
        (folder / "key.asc").write_text(_run(*gpg, "--armor", "--export"))
        _run("gpgconf", f"--homedir={work}", "--kill", "gpg-agent")


def build_from_source():
    with tempfile.TemporaryDirectory(prefix="pgherd-apt-") as name:
        os.chmod(name, 0o755)
        _fill_repository(pathlib.Path(name))
        files = functools.partial(http.server.SimpleHTTPRequestHandler, directory=name)
        with http.server.ThreadingHTTPServer(("127.0.0.1", 0), files) as server:
            threading.Thread(target=server.serve_forever, daemon=True).start()
            try:
                workload_images.build("from-source", ["--name", workload_images.name("from-source"), "--apt-key", f"{name}/key.asc",
                                                      "--apt-source", f"http://127.0.0.1:{server.server_port} ./"])
            finally:
                server.shutdown()


BUILDS = [build_with_dockerfile, build_from_source]
