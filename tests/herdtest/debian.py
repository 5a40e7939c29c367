"""Packages of Debian that are unpacked into a folder instead of being installed: of this machine's release, or of a newer one.

They come from where the machine's own apt takes its packages. The machine's lists of packages never learn of the newer release."""
import contextlib
import glob
import os
import pathlib
import subprocess
import sys
import tempfile

_RELEASE = "bookworm"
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


def unpack_newer(folder, release, programs):
    """Unpacks packages of a newer release with their libraries. `programs` maps each package to the path of its program.

    The programs are changed to use the loader and the libraries in `folder`. Unlike a wrapper that starts the loader, this
    leaves a process its own name, arguments and /proc/PID/exe, and does not touch the environment of its children."""
    print(f"fetching {', '.join(programs)} from Debian {release}", file=sys.stderr, flush=True)
    with _apt_for(release) as options:
        _unpack(folder, _with_libraries(programs, options), options)
    [loader] = glob.glob(os.path.join(folder, "usr/lib/*-linux-*/ld-linux*"))
    for program in programs.values():
        path = folder + program
        # patchelf damages programs that are written in Go. Those ask so little of the C library that the machine's will do.
        if ".go.buildinfo" not in _run("readelf", "--sections", "--wide", path):
            # DT_RPATH, unlike DT_RUNPATH, also holds for what the libraries load.
            _run("patchelf", "--force-rpath", "--set-rpath", os.path.dirname(loader), path)
            _run("patchelf", "--set-interpreter", loader, path)


@contextlib.contextmanager
def _apt_for(release):
    """Options with which apt knows that release only, and believes that nothing is installed."""
    archives = _run("apt-get", "indextargets", "--no-release-info", "--format", "$(REPO_URI)", f"Release: {_RELEASE}", "Component: main",
                    "Identifier: Packages").split()
    if not archives:
        raise RuntimeError(f"cannot find Debian {release}: apt has no source for {_RELEASE} main, beside which it would be")
    with tempfile.TemporaryDirectory(prefix="pgherd-apt-") as work:
        os.makedirs(f"{work}/lists/partial")
        pathlib.Path(work, "sources.list").write_text(f"deb [signed-by={_KEYS} target=Packages] {archives[0]} {release} main\n")
        settings = {"Dir::Etc::SourceList": f"{work}/sources.list", "Dir::Etc::SourceParts": "-", "Dir::State::Lists": f"{work}/lists",
                    "Dir::State::Status": os.devnull, "Dir::Cache": work, "Dir::Cache::pkgcache": "pkgcache.bin",
                    "Acquire::GzipIndexes": "false"}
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
