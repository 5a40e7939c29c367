"""The lanes of `./dev test`, and the jobs of each. docs/internals/testing.md says what they test.

Most tests wait, and compilers compute. So as soon as the program is built, several files of tests run side by side, and everything
else is compiled with the processor time that they leave."""
import dataclasses
import os
import pathlib
from collections.abc import Mapping, Sequence

from .jobs import Job

CORES = int(os.environ.get("DEV_JOBS") or len(os.sched_getaffinity(0)))
POOLS = {"static": CORES + 1, "fetch": 1, "compute": 1, "wait": int(os.environ.get("DEV_TEST_FILES") or CORES + 2)}
LOGS = pathlib.Path("build/logs")
RESULTS = LOGS / "results"
PROGRAM = {"PGHERD": os.path.abspath("build/release/pgherd"), "PYTHONPATH": os.path.abspath("tests")}
IDLE = ("chrt", "--idle", "0")
# These take longest, so they begin first.
SLOW_FILES = ("real/test_faults.py", "real/test_backup_history.py", "real/test_restore.py", "charm/test_charm.py", "real/test_backup.py",
              "real/test_takeover.py", "charm/test_members.py", "real/test_backup_faults.py", "real/test_failsafe.py")


def _build(lane: str, preset: str, *targets: str) -> Job:
    return Job(lane, f"build {targets[0].removeprefix('pgherd_')}", (*IDLE, "./dev", "build", preset, *targets), "compute")


def _compute(lane: str, name: str, *command: str, needs: Job) -> Job:
    return Job(lane, name, command, "compute", needs=[needs])


def _fetch(group: str, *needs: Job) -> Job:
    return Job("fetch", group, ("python3", "-m", "herdtest.fetch", group), "fetch", needs=needs, environment=PROGRAM)


def _with_results(job: Job, **environment: str) -> Job:
    """Its pytest or GoogleTest writes JUnit files for the report."""
    folder = (RESULTS / job.file_name).absolute()
    reports = {"PYTEST_ADDOPTS": f"--junitxml='{folder}/pytest.xml'", "GTEST_OUTPUT": f"xml:{folder}/"}
    return dataclasses.replace(job, environment={**PROGRAM, **reports, **environment})


def _ctest(preset: str, label: str) -> tuple[str, ...]:
    return "ctest", "--test-dir", f"build/{preset}", "--output-on-failure", "--no-tests=error", "-j", str(CORES), "-L", label


def _pytest(lane: str, name: str, files: Sequence[pathlib.Path], *needs: Job, **environment: str) -> Job:
    """A job that hangs is interrupted, and shows where."""
    limit = ("timeout", "--foreground", "--signal=INT", "--kill-after=1m", "2h" if "PGHERD_LONG" in environment else "30m")
    pytest = ("python3", "-m", "pytest", "-ra", "-q", "-p", "no:cacheprovider", "--durations=5", *map(str, files))
    return _with_results(Job(lane, name, ("tools/isolated", *limit, *pytest), "wait",
                             needs=[BUILD, *needs, PYPI, CHROMIUM, CHARM, IMAGE], after=[S3, NEWEST]), **environment)


def _test_files() -> list[pathlib.Path]:
    """All but those of Kubernetes and of the package: the slow ones, and then the largest."""
    slow = [pathlib.Path("tests", name) for name in SLOW_FILES]
    others = [path for path in pathlib.Path("tests").rglob("test_*.py") if path.parts[1] not in ("kube", "package") and path not in slow]
    return slow + sorted(others, key=lambda path: (-path.stat().st_size, path))


def _each_file(lane: str, files: Sequence[pathlib.Path], *needs: Job, **environment: str) -> list[Job]:
    return [_pytest(lane, str(path.relative_to("tests")), [path], *needs, **environment) for path in files]


BUILD = Job("build", "pgherd", ("./dev", "build", "release", "pgherd", "dispatch", "pgherd_installed"), "compute")
PACKAGE = Job("build", "package", ("deploy/debian/build",), "fetch", needs=[BUILD])
CHARM = Job("build", "charm", ("deploy/charm/build", "build/release/dispatch"), "fetch", needs=[BUILD])
CHROMIUM = Job("fetch", "chromium", ("./dev", "install", "chromium"), "fetch")
PYPI, S3, NEWEST = map(_fetch, ("pypi", "s3", "newest"))
IMAGE_BASE = Job("fetch", "image", ("deploy/image/build", "--base"), "fetch")
KUBERNETES = _fetch("kube", IMAGE_BASE)  # which it unpacks for the nodes
IMAGE = Job("build", "image", ("deploy/image/build",), "fetch", needs=[BUILD, IMAGE_BASE])
SIMULATOR = _build("sim", "release", "pgherd-sim")
FUZZERS = _build("fuzz", "fuzz", "pgherd_fuzz_targets")


def _sweep(lane: str, seeds: int, *options: str) -> Job:
    return _compute(lane, " ".join([f"{seeds} seeds", *options]), "build/release/sim/pgherd-sim", "--jobs", str(CORES),
                    "--seeds", str(seeds), *options, needs=SIMULATOR)


def _unit(lane: str, preset: str, **environment: str) -> list[Job]:
    built = _build(lane, preset, "pgherd_unit_tests")
    return [_with_results(Job(lane, "tests", _ctest(preset, "unit"), "wait", needs=[built]), **environment)]


def _kube() -> list[Job]:
    """Two of the tests' clusters run at a time. The store is tested against an API server without nodes."""
    operator = [pathlib.Path("tests/kube", name) for name in ("test_rendered.py", "test_operator.py")]
    api = [pathlib.Path("tests/kube", name) for name in ("test_operator_api.py", "test_operator_chart.py")]
    others = sorted(set(pathlib.Path("tests/kube").glob("test_*.py")) - {SURVIVAL, *operator, *api})
    store = ("tools/isolated", "tests/kube/with-programs", *_ctest("release", "kube"))
    first = [_pytest("kube", "survival", [SURVIVAL], KUBERNETES), _pytest("kube", "the other files", others, KUBERNETES)]
    then = [_pytest("kube", "operator without nodes", api, KUBERNETES), _pytest("kube", "operator", operator, KUBERNETES)]
    return [*first, *(dataclasses.replace(job, after=[*job.after, former]) for former, job in zip(first, then, strict=True)),
            _with_results(Job("kube", "store", store, "wait", needs=[_build("kube", "release", "pgherd_kube_tests"), KUBERNETES, PYPI]))]


def _soaks() -> list[Job]:
    files = [path for path in _test_files() if "mark.long" in path.read_text() or "soaks." in path.read_text()]
    release = Job("fetch", "release", ("python3", "tests/releases/old_release.py"), "compute", environment=PROGRAM)
    of_images = [pathlib.Path("tests/kube", name) for name in ("test_image_versions.py", "test_upgraded_pods.py", "test_operator_long.py")]
    return [*_each_file("soak", of_images, KUBERNETES, _fetch("images", BUILD, IMAGE), PGHERD_LONG="1"),
            *_each_file("soak", [SURVIVAL, pathlib.Path("tests/kube/test_operator_api.py"), *files], KUBERNETES, _fetch("postgres"),
                        _fetch("drivers"), release, PGHERD_LONG="1")]


def _fresh_debian() -> list[Job]:
    root = Job("fetch", "debian", ("python3", "-m", "herdtest.fresh_debian"), "fetch", needs=[PACKAGE], environment=PROGRAM)
    lintian = Job("fetch", "lintian", ("./dev", "install", "lintian"), "fetch")
    return _each_file("install", [pathlib.Path("tests/package/test_fresh_debian.py")], root, lintian, PGHERD_LONG="1")


STATIC = [Job("static", name, ("tools/check", name), "static") for name in ("format", "python", "rules", "paths", "image")]
SURVIVAL = pathlib.Path("tests/kube/test_survival.py")
FAULTS = pathlib.Path("tests/real/test_random_faults.py")
REAL = [path for path in _test_files() if path != FAULTS]

# Jobs begin in this order, as far as they can.
SHORT: Mapping[str, Sequence[Job]] = {
    "static": STATIC,
    "kube": _kube(),
    # The C library fills memory that is new or was freed with a pattern. So whoever reads it fails each time.
    "unit": _unit("unit", "release", MALLOC_PERTURB_="165"),
    "faults": _each_file("faults", [FAULTS]),
    "real": _each_file("real", REAL),
    "package": _each_file("package", [pathlib.Path("tests/package/test_contents.py")], PACKAGE),
    "sim": [_compute("sim", "mutations", *_ctest("release", "sim"), needs=SIMULATOR), _sweep("sim", 500),
            _sweep("sim", 30, "--members", "7"), _sweep("sim", 150, "--upgrades"), _sweep("sim", 300, "--lossy-disks")],
    "lint": [_build("lint", "release", "pgherd_link_tests"),
             _compute("lint", "clang-tidy", *IDLE, "tools/check", "clang-tidy", needs=BUILD)],
    "fuzz": [_compute("fuzz", "all targets", "fuzz/run", needs=FUZZERS)],
}
LONG: Mapping[str, Sequence[Job]] = {
    "soak": _soaks(),
    "install": _fresh_debian(),
    "newest": _each_file("newest", [path for path in REAL if path.parts[1] == "real"], PGHERD_PROGRAMS="newest"),
    "asan": _unit("asan", "asan"),
    "sweep": [_sweep("sweep", 20000), _sweep("sweep", 1000, "--members", "7"), _sweep("sweep", 5000, "--upgrades"),
              _sweep("sweep", 20000, "--lossy-disks"),
              _compute("sweep", "orders of hooks", "env", "HISTORIES=10000", "build/release/src/platform_charm_test",
                       needs=_build("sweep", "release", "platform_charm_test")),
              _compute("sweep", "the operator's histories", "env", "HISTORIES=1000", "build/release/src/platform_operator_test",
                       needs=_build("sweep", "release", "platform_operator_test"))],
    "strict": [_build("strict", "release", "pgherd_header_checks"),
               _compute("strict", "clang-tidy", *IDLE, "tools/check", "clang-tidy", "--all", needs=BUILD)],
    "hunt": [_compute("hunt", "all targets", "fuzz/run", "300", needs=FUZZERS)],
}
