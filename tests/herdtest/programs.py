"""The versions of the programs that pgherd runs or talks to, and the way to test with other ones than the machine has.

The oldest are Debian 12's. The newest come from conda-forge (PostgreSQL) and Debian testing. Those that are not installed lie in the cache.
pgherd looks for some programs where Debian puts them, so a chosen one is mounted over that place, in a mount namespace of the
testing process. The rest of the machine sees nothing of it.

  PGHERD_PROGRAMS=newest                  a whole run with the newest of each
  PGHERD_PROGRAMS=newest,postgres=16      the same, but with PostgreSQL 16; also pgbouncer=newest, postgres=14 and so on
  POSTGRES_BIN=DIR                        a whole run with a PostgreSQL of your own, unless one of these ways chooses another
  with programs.using(postgres=17): ...   a part of a test, or a fixture
  @pytest.mark.programs(pgbouncer=ENDS)   one test, once for each value; see conftest.py
  programs.postgres_bin(14)               only the folder, for a test that needs two versions at once"""
import contextlib
import ctypes
import functools
import glob
import os
import re
import shutil
import typing

from . import cache, conda, debian, privileges
from .namespaces import sh


class Program(typing.NamedTuple):
    oldest: str
    newest: str
    package: str
    path: str


# Debian's updates may add to a version: 15 stands for 15.20, too.
TABLE = {
    "postgres": Program("15", "18", "postgresql", "/usr/lib/postgresql"),
    "pgbouncer": Program("1.18", "1.26", "pgbouncer", "/usr/sbin/pgbouncer"),
    "pgbackrest": Program("2.45", "2.60", "pgbackrest", "/usr/bin/pgbackrest"),
    "exporter": Program("0.11", "0.19", "prometheus-postgres-exporter", "/usr/bin/prometheus-postgres-exporter"),
    "etcd": Program("3.4", "3.5", "etcd-server", "/usr/bin/etcd"),
}
CONDA_POSTGRES = {"14": "14.23", "16": "16.14", "17": "17.10", "18": "18.6"}
EXPERIMENTAL_POSTGRES = "19"  # Only Debian experimental has it, as a release candidate.
DEBIAN = {"oldest": "bookworm", "newest": "forky"}
# Upgrades begin with this release of Debian's. Its security updates make tables that the releases of CONDA_POSTGRES do not know.
UPGRADABLE = "15.18"
OLDEST_SOURCE = "12.3"  # of an import
WITHOUT_LZ4_AND_LDAP = 16  # conda-forge's build of this major version supports neither

ENDS = ("oldest", "newest")
IMAGE_MAJORS = tuple(sorted([TABLE["postgres"].oldest, *CONDA_POSTGRES]))
POSTGRES_MAJORS = (*IMAGE_MAJORS, EXPERIMENTAL_POSTGRES)
_CLONE_NEWNS = 0x20000
_mounted = {}  # the version of each program that is not the machine's own now


def version(name, wanted):
    """The version that `wanted` means: an end, a major version of PostgreSQL, or UPGRADABLE."""
    if name not in TABLE:
        raise ValueError(f"there is no program {name!r}; there are {', '.join(TABLE)}")
    possible = (*ENDS, *((*POSTGRES_MAJORS, UPGRADABLE) if name == "postgres" else ()))
    if str(wanted) not in possible:
        raise ValueError(f"there is no {name} {wanted!r}; there are {', '.join(possible)}")
    return getattr(TABLE[name], wanted) if wanted in ENDS else str(wanted)


@functools.cache
def installed(name):
    """The machine's own version, as exactly as TABLE gives versions."""
    if name == "postgres":
        return max((path.split("/")[-3] for path in glob.glob(f"{TABLE[name].path}/*/bin/postgres")), key=int)
    return ".".join(re.findall(r"\d+", debian.installed_version(TABLE[name].package))[:2])


def in_use(name):
    return _mounted.get(name, installed(name))


def install(source, target):
    """Replaces the file as dpkg does, so that a running program keeps the old one."""
    shutil.copy(source, f"{target}.new")
    os.rename(f"{target}.new", target)


def parse(text):
    """The arguments of using() that a value of PGHERD_PROGRAMS stands for."""
    choice = {}
    for word in filter(None, text.split(",")):
        name, _, wanted = word.rpartition("=")
        choice |= {name: wanted} if name else dict.fromkeys(TABLE, wanted)
    return choice


def postgres_bin(wanted):
    """The folder with the programs of that PostgreSQL."""
    major = version("postgres", wanted)
    if major == UPGRADABLE:
        packages = [f"postgresql-{name}={UPGRADABLE}-0+deb12u1" for name in ("15", "client-15")] + ["postgresql-15-pgaudit"]
        root = cache.folder("postgres/upgradable", cache.digest(*packages), lambda folder: debian.unpack(folder, packages), public=True)
        return f"{root}{TABLE['postgres'].path}/15/bin"
    if major in CONDA_POSTGRES:
        return os.path.join(conda.environment(f"postgres/{major}", f"postgresql={CONDA_POSTGRES[major]}", public=True), "bin")
    place = f"{TABLE['postgres'].path}/{major}/bin"
    if major == installed("postgres"):
        return place
    kind, release = (major, "experimental") if major == EXPERIMENTAL_POSTGRES else ("oldest", DEBIAN["oldest"])
    return _of_debian(f"postgres/{kind}", release, {f"postgresql{part}-{major}": f"{place}/*" for part in ("", "-client")}) + place


def oldest_source_bin():
    return os.path.join(conda.environment("postgres/12", f"postgresql={OLDEST_SOURCE}", public=True), "bin")


def _of_debian(kind, release, paths):
    return cache.folder(kind, cache.digest(release, repr(paths)), lambda folder: debian.unpack_other(folder, release, paths), public=True)


def helpers(end):
    """The root below which all programs but PostgreSQL have the version of that end. Empty where that is the machine's."""
    wanted = {name: program for name, program in TABLE.items() if name != "postgres"}
    if all(installed(name) == version(name, end) for name in wanted):
        return ""
    return _of_debian(f"helpers/{end}", DEBIAN[end], {program.package: program.path for program in wanted.values()})


@contextlib.contextmanager
def using(**choice):
    """Meanwhile this thread, and all that it starts, finds these versions in place of the machine's. So does a cluster that
    runs already when it starts a program again: start a cluster inside, and end it there."""
    before = dict(_mounted)
    overruled = os.environ.pop("POSTGRES_BIN", None) if "postgres" in choice else None
    try:
        _mount({**before, **{name: version(name, wanted) for name, wanted in choice.items()}})
        yield
    finally:
        _mount(before)
        if overruled:
            os.environ["POSTGRES_BIN"] = overruled


@contextlib.contextmanager
def beside(wanted):
    """Meanwhile this PostgreSQL is installed beside the one that `using` has chosen."""
    privileges.require("namespaces")
    path = TABLE["postgres"].path
    places = {major.partition(".")[0]: os.path.dirname(postgres_bin(major)) for major in (in_use("postgres"), version("postgres", wanted))}
    sh("mount", "-t", "tmpfs", "-o", "mode=755", "none", path)
    try:
        for major, place in places.items():
            os.symlink(place, os.path.join(path, major))
        yield
    finally:
        sh("umount", "--lazy", path)


def _mount(versions):
    for name, program in TABLE.items():
        wanted = versions.get(name, installed(name))
        if wanted == in_use(name):
            continue
        if _mounted.pop(name, None):
            sh("umount", "--lazy", program.path)
        if wanted != installed(name):
            privileges.require("namespaces")
            end = "oldest" if wanted == program.oldest else "newest"
            source = _alone(wanted) if name == "postgres" else helpers(end) + program.path
            _own_mounts()
            sh("mount", "--bind", source, program.path)
            _mounted[name] = wanted


def _alone(major):
    """A folder like Debian's /usr/lib/postgresql with this version only."""
    place = os.path.dirname(postgres_bin(major))
    return cache.folder(f"postgres/{major}-alone", cache.digest(place),
                        lambda folder: os.symlink(place, os.path.join(folder, major.partition(".")[0])), public=True)


@functools.cache
def _own_mounts():
    if ctypes.CDLL(None, use_errno=True).unshare(_CLONE_NEWNS):
        raise OSError(ctypes.get_errno(), "cannot make a mount namespace")
    sh("mount", "--make-rslave", "/")
