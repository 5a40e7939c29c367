"""Compiles an extension that has a makefile for PGXS, for a PostgreSQL that is not installed and may not even run on this machine."""
import os
import pathlib
import shlex
import shutil
import tempfile
import typing

from commands import run

_TRIPLES = {"amd64": "x86_64-linux-gnu", "arm64": "aarch64-linux-gnu"}
_FLAGS = "-O2 -fno-strict-aliasing -fwrapv -fstack-protector-strong -w"


class Kit(typing.NamedTuple):
    """What extensions of one PostgreSQL are compiled with."""
    major: int
    architecture: str
    pgxs: pathlib.Path  # the folder of that name
    headers: pathlib.Path  # has the folder `server`
    other_headers: pathlib.Path  # of OpenSSL, Kerberos and ICU, which the server's include
    c_library: pathlib.Path | None  # a root folder with the one of another processor


def compile_into(root: pathlib.Path, source: pathlib.Path, kit: Kit) -> None:
    """Puts the extension's files where that PostgreSQL looks for them below `root`. `source` stays as it is."""
    with tempfile.TemporaryDirectory(prefix="pgherd-extension-") as name:
        work = pathlib.Path(name)
        shutil.copytree(source, work / "source", symlinks=True, ignore=shutil.ignore_patterns(".git", "*.o", "*.so", "*.bc"))
        pg_config = _write_pg_config(work, kit)
        settings = {**_compiler(kit), "PG_CONFIG": pg_config, "USE_PGXS": 1, "DESTDIR": work / "root", "with_llvm": "no",
                    "includedir_server": kit.headers / "server",
                    # The server's makefiles name the programs of the machine that built it.
                    "INSTALL": "install -c", "MKDIR_P": "mkdir -p", "SED": "sed", "AWK": "awk", "PERL": "perl", "rpath": "",
                    "OPTFLAGS": ""}  # pgvector would use every instruction of this machine's processor.
        jobs = os.environ.get("DEV_JOBS", os.cpu_count())
        run(["make", f"--jobs={jobs}", "install", *(f"{key}={value}" for key, value in settings.items())],
            cwd=work / "source", PATH=f"{work}:{os.environ['PATH']}")
        for folder in (f"usr/lib/postgresql/{kit.major}", f"usr/share/postgresql/{kit.major}"):
            if (work / "root" / folder).is_dir():
                shutil.copytree(work / "root" / folder, root / folder, dirs_exist_ok=True)


def _compiler(kit: Kit) -> dict[str, str]:
    triple = _TRIPLES[kit.architecture]
    target = f"--target={triple}" + (f" --sysroot={kit.c_library}" if kit.c_library else "")
    return {"CC": f"clang-22 {target}", "CXX": f"clang++-22 {target}", "CFLAGS": _FLAGS, "CXXFLAGS": _FLAGS,
            "CPPFLAGS": f"-D_GNU_SOURCE -D_FORTIFY_SOURCE=2 -isystem {kit.other_headers} -isystem {kit.other_headers / triple}",
            "LDFLAGS": "-fuse-ld=lld -s -Wl,-z,relro,-z,now,--as-needed"}


def _write_pg_config(folder: pathlib.Path, kit: Kit) -> pathlib.Path:
    """One that names the kit for what is read, and the image for what is installed."""
    lib, share = f"/usr/lib/postgresql/{kit.major}", f"/usr/share/postgresql/{kit.major}"
    answers = {"version": f"PostgreSQL {kit.major}.0", "pgxs": kit.pgxs / "src/makefiles/pgxs.mk", "includedir": kit.other_headers,
               "pkgincludedir": kit.headers, "includedir-server": kit.headers / "server", "bindir": f"{lib}/bin", "libdir": f"{lib}/lib",
               "pkglibdir": f"{lib}/lib", "sharedir": share, "sysconfdir": "/etc/postgresql-common", "docdir": "/usr/share/doc",
               "mandir": "/usr/share/man", "localedir": "/usr/share/locale"}
    cases = "".join(f"--{option}) echo {shlex.quote(str(answer))} ;;\n" for option, answer in answers.items())
    path = folder / "pg_config"
    path.write_text(f'#!/bin/sh\ncase $1 in\n{cases}*) echo "this pg_config does not know $1" >&2; exit 1 ;;\nesac\n')
    path.chmod(0o755)
    return path
