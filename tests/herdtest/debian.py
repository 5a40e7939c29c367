"""Packages of Debian that are unpacked into a folder instead of being installed: of this machine's release, or of another one.

They come from where the machine's own apt takes its packages. The machine's lists of packages never learn of the other release."""
import contextlib
import glob
import os
import pathlib
import subprocess
import sys
import tempfile

_MIRROR = "http://deb.debian.org/debian"  # for a machine that is not Debian
_KEYS = "/usr/share/keyrings/debian-archive-keyring.gpg"
_AS_ROOT = ["-o", "APT::Sandbox::User=root"]  # apt's own user cannot enter the folders of the downloads


def _run(*words, cwd=None):
    done = subprocess.run(words, cwd=cwd, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False,
                          env={**os.environ, "LC_ALL": "C"})
    if done.returncode:
        raise RuntimeError(f"{' '.join(words)}: {(done.stderr or done.stdout).strip()}")
    return done.stdout


def _unpack(folder, packages, options=()):
    with tempfile.TemporaryDirectory(prefix="pgherd-debian-") as downloads:
        _run("apt-get", "-qq", *_AS_ROOT, *options, "download", *packages, cwd=downloads)
        for package in glob.glob(os.path.join(downloads, "*.deb")):
            _run("dpkg", "-x", package, folder)


def unpack(folder, packages):
    """Unpacks packages of this machine's release, without those that they depend on."""
    print(f"fetching {', '.join(packages)} from Debian", file=sys.stderr, flush=True)
    try:
        _unpack(folder, packages)
    except RuntimeError:  # The lists of packages may be older than the archive.
        _run("apt-get", "-qq", "update")
        _unpack(folder, packages)


def download(folder, release, packages):
    """Puts the files of packages of any release into the folder."""
    with _apt_for(release) as options:
        _run("apt-get", "-qq", *_AS_ROOT, *options, "download", *packages, cwd=folder)


def unpack_other(folder, release, programs):
    """Unpacks packages of another release with their libraries. `programs` maps each package to a pattern for its programs' paths.

    The programs are changed to use the loader and the libraries in `folder`. Unlike a wrapper that starts the loader, this
    leaves a process its own name, arguments and /proc/PID/exe, and does not touch the environment of its children."""
    print(f"fetching {', '.join(programs)} from Debian {release}", file=sys.stderr, flush=True)
    with _apt_for(release) as options:
        _unpack(folder, _with_libraries(programs, options), options)
    libraries = [path for place in ("lib", "usr/lib") for path in glob.glob(f"{folder}/{place}/*-linux-*")]
    [loader] = [path for place in libraries for path in glob.glob(f"{place}/ld-linux*")]
    for path in {path for pattern in programs.values() for path in glob.glob(folder + pattern)}:
        # patchelf damages programs that are written in Go. Those ask so little of the C library that the machine's will do.
        if _is_elf(path) and ".go.buildinfo" not in _run("readelf", "--sections", "--wide", path):
            # DT_RPATH, unlike DT_RUNPATH, also holds for what the libraries load.
            _run("patchelf", "--force-rpath", "--set-rpath", ":".join(libraries), path)
            _run("patchelf", "--set-interpreter", loader, path)


def _is_elf(path):
    with open(path, "rb") as file:
        return file.read(4) == b"\x7fELF"


def installed_version(package):
    """Without its epoch. Empty if the package is not installed."""
    found = subprocess.run(["dpkg-query", "--show", "--showformat=${Version}", package], capture_output=True, text=True, check=False)
    return found.stdout.rpartition(":")[2]


@contextlib.contextmanager
def _apt_for(release):
    """Options with which apt knows that release only, and believes that nothing is installed."""
    archives = [*_run("apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian", "Identifier: Packages").split(), _MIRROR]
    with tempfile.TemporaryDirectory(prefix="pgherd-apt-") as work:
        os.makedirs(f"{work}/lists/partial")
        suites = [release, "unstable"] if release == "experimental" else [release]  # It has no libraries of its own.
        lines = (f"deb [signed-by={_KEYS} target=Packages] {archives[0]} {suite} main\n" for suite in suites)
        pathlib.Path(work, "sources.list").write_text("".join(lines))
        settings = {"Dir::Etc::SourceList": f"{work}/sources.list", "Dir::Etc::SourceParts": "-", "Dir::State::Lists": f"{work}/lists",
                    "Dir::State::Status": os.devnull, "Dir::Cache": work, "Dir::Cache::pkgcache": "pkgcache.bin",
                    "Acquire::GzipIndexes": "false", "APT::Default-Release": release}
        options = [word for name, value in settings.items() for word in ("-o", f"{name}={value}")]
        _run("apt-get", "-qq", "--error-on=any", *_AS_ROOT, *options, "update")
        yield options


def _with_libraries(packages, options):
    """These packages, and the libraries that they depend on directly or by way of other libraries."""
    found, new = set(), set(packages)
    while new:
        found |= new
        lines = _run("apt-cache", *options, "depends", "--important", *new).splitlines()
        needed = {line.split()[-1] for line in lines if "Depends:" in line}
        new = {name for name in needed if name.startswith(("lib", "zlib"))} - found
    return sorted(found)
