"""The sizes and lanes of `./dev test`, and the jobs of each. docs/internals/testing.md says what they test.

Compilers take all the processor time that they can get, and a cluster whose agent waits for a processor loses its lease. So tests run
side by side with each other, but never beside a compiler, the simulator or a download."""
import dataclasses
import os
import pathlib
import re
from collections.abc import Mapping, Sequence

from .jobs import Job, Pool

CORES = int(os.environ.get("DEV_JOBS") or len(os.sched_getaffinity(0)))
CHECKS, DOWNLOADS, COMPUTING = Pool(CORES + 1), Pool(1), Pool(1)
TESTS = Pool(float(os.environ.get("DEV_TEST_CORES") or CORES), exclusive=True)
# The cores that a file of tests takes, by its folder. Most of the time it waits.
WEIGHTS = {"kube": 0.75, "supervisor": 0.25}
USUAL_WEIGHT = 0.5
# The clients of test_tls.py keep two cores busy, while the stewards renew certificates that expire five seconds later.
FILE_WEIGHTS = {"test_tls.py": 2.0}
TOUR_WEIGHT = 1.0  # the least that a file counts in the lane `tours`, where all files are costly
FRAMEWORKS_WEIGHT = 0.75  # in addition, for a file that runs the applications in tests/real/frameworks
MACHINES_WEIGHT = 1.0  # for a file that boots machines with systemd
MACHINES_GUIDE = "docs/test_machines_guide.py"  # it has a time limit, so it runs alone
OPERATOR_WEIGHT = 1.5  # five members, the gateway and a writer; this leaves two cores no room for a second Kubernetes
LOGS = pathlib.Path("build/logs")
RESULTS = LOGS / "results"
PROGRAM = {"PGHERD": os.path.abspath("build/package/unpacked/usr/bin/pgherd"), "PYTHONPATH": os.path.abspath("tests")}
# These take longest, so they begin first.
SLOW_FILES = ("real/test_machine_faults.py", "real/test_machine_changes.py", "real/test_init_join.py",
              "real/test_faults.py", "real/test_backup_history.py", "real/test_restore.py", "charm/test_charm.py", "real/test_backup.py",
              "real/test_takeover.py", "charm/test_members.py", "real/test_backup_faults.py", "real/test_failsafe.py")
# Their journeys take too much processor time for the suite `quick`.
COSTLY_JOURNEYS = ("test_operations.py", "test_tls.py", "test_import.py", "test_sites.py", "test_readme.py", "test_charm.py",
                   "test_backup.py", "test_pooler.py")
# Groups of tools/apt-packages.txt.
COMPILERS = ("build", "libraries")
SANITIZERS = (*COMPILERS, "sanitizers")
CLUSTERS = (*COMPILERS, "run", "test", "package")
EVERYTHING = (*CLUSTERS, "image", "registry", "monitoring")


@dataclasses.dataclass(frozen=True)
class Lane:
    jobs: Sequence[Job]
    packages: Sequence[str] = COMPILERS


def _build(lane: str, preset: str, *targets: str) -> Job:
    return Job(lane, f"build {targets[0].removeprefix('pgherd_')}", ("./dev", "build", preset, *targets), COMPUTING)


def _compute(lane: str, name: str, *command: str, needs: Job) -> Job:
    return Job(lane, name, command, COMPUTING, needs=[needs])


def _fetch(group: str, *needs: Job) -> Job:
    return Job("fetch", group, ("python3", "-m", "herdtest.fetch", group), DOWNLOADS, needs=needs, environment=PROGRAM)


BUILD = _build("build", "release", "pgherd", "dispatch", "pgherd_installed")
PACKAGE = Job("build", "package", ("deploy/debian/build",), DOWNLOADS, needs=[BUILD])
CHARM = Job("build", "charm", ("deploy/charm/build", "build/release/dispatch"), DOWNLOADS, needs=[BUILD])
FOR_JOURNEYS, PYPI, S3, SERVERS, NEWEST, FRAMEWORKS = map(_fetch, ("journeys", "pypi", "s3", "servers", "newest", "frameworks"))
MACHINES = _fetch("machines")
IMAGE_BASE = Job("fetch", "image", ("deploy/image/build", "--base"), DOWNLOADS)
KUBERNETES = _fetch("kube", IMAGE_BASE)  # which it unpacks for the nodes
IMAGE = Job("build", "image", ("deploy/image/build",), DOWNLOADS, needs=[BUILD, IMAGE_BASE])
SIMULATOR = _build("sim", "release", "pgherd-sim")
FUZZERS = _build("fuzz", "fuzz", "pgherd_fuzz_targets")


def _with_results(job: Job, **environment: str) -> Job:
    """Its pytest or GoogleTest writes JUnit files for the report."""
    folder = (RESULTS / job.file_name).absolute()
    reports = {"PYTEST_ADDOPTS": f"--junitxml='{folder}/pytest.xml'", "GTEST_OUTPUT": f"xml:{folder}/"}
    return dataclasses.replace(job, environment={**PROGRAM, **reports, **environment})


def _ctest(preset: str, label: str) -> tuple[str, ...]:
    return "ctest", "--test-dir", f"build/{preset}", "--output-on-failure", "--no-tests=error", "-j", str(CORES + 1), "-L", label


def _pytest(lane: str, name: str, words: Sequence[pathlib.Path | str], *needs: Job, **environment: str) -> Job:
    """`words` begins with a file of tests. A job that hangs is interrupted, and shows where."""
    limit = ("timeout", "--foreground", "--signal=INT", "--kill-after=1m", "2h" if "PGHERD_LONG" in environment else "30m")
    pytest = ("/usr/bin/python3", "-m", "pytest", "-ra", "-q", "-p", "no:cacheprovider", "--durations=5", *map(str, words))
    path = pathlib.Path(words[0])
    weight = FILE_WEIGHTS.get(path.name, WEIGHTS.get(path.parts[1], USUAL_WEIGHT))
    return _with_results(Job(lane, name, ("tools/isolated", *limit, *pytest), TESTS, weight, needs=[PACKAGE, *needs]), **environment)


def _any_test(job: Job) -> Job:
    """With all that a test may use if it is not a journey. Without micromamba it runs as far as it can."""
    job = dataclasses.replace(job, needs=[*job.needs, FOR_JOURNEYS, PYPI, CHARM, IMAGE], after=[S3, SERVERS, NEWEST])
    source = "".join(pathlib.Path(word).read_text() for word in job.command if word.endswith(".py"))
    if re.search(r"\bbooted\.\w|\bjoined\.cluster|herdtest\.booted", source):
        job = dataclasses.replace(job, weight=TESTS.room if job.name == MACHINES_GUIDE else MACHINES_WEIGHT, needs=[*job.needs, MACHINES])
    if "frameworks.running" in source:
        return dataclasses.replace(job, weight=job.weight + FRAMEWORKS_WEIGHT, after=[*job.after, FRAMEWORKS])
    return job


def _test_files(*folders: str) -> list[pathlib.Path]:
    """Those in these folders of tests/: the slow ones, and then the largest."""
    slow = [pathlib.Path("tests", name) for name in SLOW_FILES]
    files = [path for folder in folders for path in pathlib.Path("tests", folder).glob("test_*.py")]
    return sorted(files, key=lambda path: (slow.index(path) if path in slow else len(slow), -path.stat().st_size, path))


def _each_file(lane: str, files: Sequence[pathlib.Path], *needs: Job, **environment: str) -> list[Job]:
    return [_any_test(_pytest(lane, str(path.relative_to("tests")), [path], *needs, **environment)) for path in files]


def _journeys(lane: str, files: Sequence[pathlib.Path], *needs: Job) -> list[Job]:
    return [_pytest(lane, str(path.relative_to("tests")), [path, "-m", "journey"], *needs)
            for path in files if "mark.journey" in path.read_text()]


def _tours() -> list[Job]:
    jobs = _journeys("tours", [path for path in REAL if path.name in COSTLY_JOURNEYS], CHARM, FOR_JOURNEYS)
    return [dataclasses.replace(job, weight=max(job.weight, TOUR_WEIGHT)) for job in jobs]


def _sweep(lane: str, seeds: int, *options: str) -> Job:
    return _compute(lane, " ".join([f"{seeds} seeds", *options]), "build/release/sim/pgherd-sim", "--jobs", str(CORES),
                    "--seeds", str(seeds), *options, needs=SIMULATOR)


def _sweeps(lane: str, scale: int) -> list[Job]:
    kinds = ((50, ()), (3, ("--members", "7")), (15, ("--upgrades",)), (30, ("--lossy-disks",)), (8, ("--sites",)))
    return [_sweep(lane, seeds * scale, *options) for seeds, options in kinds]


def _unit(lane: str, preset: str, **environment: str) -> list[Job]:
    built = _build(lane, preset, "pgherd_unit_tests")
    return [_with_results(Job(lane, "tests", _ctest(preset, "unit"), TESTS, CORES / 2, needs=[built]), **environment)]


def _kube() -> list[Job]:
    """The files of a job share a Kubernetes. The store is tested against an API server without nodes."""
    named = {"operator": ("test_rendered.py", "test_operator.py", "test_operator_mistakes.py", "test_operator_import.py"),
             "sites": ("test_operator_sites.py",),
             "survival": ("test_survival.py",),
             "operator without nodes": ("test_operator_api.py", "test_operator_chart.py", "test_released_operator.py",
                                        "test_release_options.py"),
             "production": ("test_production.py",)}
    groups = {name: [pathlib.Path("tests/kube", file) for file in files] for name, files in named.items()}
    groups["the other files"] = sorted(set(_test_files("kube")).difference(*groups.values()))
    store = ("tools/isolated", "tests/kube/with-programs", *_ctest("release", "kube"))
    operator, *others = (_any_test(_pytest("kube", name, files, KUBERNETES)) for name, files in groups.items())
    return [dataclasses.replace(operator, weight=OPERATOR_WEIGHT), *sorted(others, key=lambda job: -job.weight),
            _with_results(Job("kube", "store", store, TESTS, WEIGHTS["kube"],
                              needs=[_build("kube", "release", "pgherd_kube_tests"), PACKAGE, KUBERNETES, PYPI]))]


def _soaks() -> list[Job]:
    files = [path for path in (*REAL, FAULTS) if "mark.long" in path.read_text() or "soaks." in path.read_text()]
    release = Job("fetch", "release", ("python3", "tests/releases/old_release.py"), COMPUTING, environment=PROGRAM)
    of_images = [pathlib.Path("tests/kube", name) for name in ("test_image_versions.py", "test_upgraded_pods.py", "test_operator_long.py",
                                                               "test_other_images.py")]
    of_kube = [pathlib.Path("tests/kube", name) for name in ("test_survival.py", "test_operator_api.py", "test_gateway_frameworks.py",
                                                             "test_operator_upgrade.py")]
    return [*_each_file("soak", of_images, KUBERNETES, _fetch("images", BUILD, IMAGE), PGHERD_LONG="1"),
            *_each_file("soak", [*of_kube, *files], KUBERNETES, _fetch("postgres"), _fetch("drivers"), _fetch("frameworks"), release,
                        PGHERD_LONG="1")]


def _fresh_debian() -> list[Job]:
    root = Job("fetch", "debian", ("python3", "-m", "herdtest.fresh_debian"), DOWNLOADS, needs=[PACKAGE], environment=PROGRAM)
    tests = _pytest("install", "package/test_fresh_debian.py", ["tests/package/test_fresh_debian.py"], root, PGHERD_LONG="1")
    return [dataclasses.replace(tests, weight=CORES)]  # it compiles


def _histories(name: str, count: int, program: str, folder: str = "src") -> Job:
    return _compute("sweep", name, "env", f"HISTORIES={count}", f"build/release/{folder}/{program}",
                    needs=_build("sweep", "release", program))


FAULTS = pathlib.Path("tests/real/test_random_faults.py")
REAL = [path for path in _test_files("real", "charm", "releases", "supervisor", "monitoring", "docs", "tools") if path != FAULTS]

# Jobs begin in this order, as far as they can. Heavy ones come first, since lighter ones would keep taking the room that they need.
LANES: Mapping[str, Lane] = {
    "static": Lane([Job("static", name, ("tools/check", name), CHECKS) for name in ("format", "python", "rules", "paths", "image")]),
    "kube": Lane(_kube(), EVERYTHING),
    # The C library fills memory that is new or was freed with a pattern. So whoever reads it fails each time.
    "unit": Lane(_unit("unit", "release", MALLOC_PERTURB_="165"), CLUSTERS),
    "pods": Lane(_journeys("pods", _test_files("kube"), KUBERNETES, IMAGE), (*CLUSTERS, "image")),
    "journeys": Lane(_journeys("journeys", [path for path in REAL if path.name not in COSTLY_JOURNEYS], CHARM, FOR_JOURNEYS), CLUSTERS),
    "tours": Lane(_tours(), CLUSTERS),
    "faults": Lane(_each_file("faults", [FAULTS]), EVERYTHING),
    "real": Lane(_each_file("real", REAL), EVERYTHING),
    "package": Lane([_pytest("package", "contents", _test_files("package"))], CLUSTERS),
    "sim": Lane([_compute("sim", "mutations", *_ctest("release", "sim"), needs=SIMULATOR), *_sweeps("sim", 2)]),
    "seeds": Lane(_sweeps("seeds", 10)),
    "lint": Lane([_build("lint", "release", "pgherd_link_tests"), _compute("lint", "clang-tidy", "tools/check", "clang-tidy", needs=BUILD)],
                 (*COMPILERS, "lint")),
    "fuzz": Lane([_compute("fuzz", "all targets", "fuzz/run", needs=FUZZERS)], SANITIZERS),

    "soak": Lane(_soaks(), EVERYTHING),
    "install": Lane(_fresh_debian(), (*CLUSTERS, "image", "lintian")),
    "newest": Lane(_each_file("newest", [path for path in REAL if path.parts[1] == "real"], PGHERD_PROGRAMS="newest"), EVERYTHING),
    "asan": Lane(_unit("asan", "asan"), (*CLUSTERS, *SANITIZERS)),
    "sweep": Lane([_sweep("sweep", 20000), _sweep("sweep", 1000, "--members", "7"), _sweep("sweep", 5000, "--upgrades"),
                   _sweep("sweep", 20000, "--lossy-disks"), _sweep("sweep", 2000, "--sites"),
                   _histories("orders of hooks", 10000, "platform_charm_test"),
                   _histories("the operator's histories", 1000, "platform_operator_test"),
                   _histories("the steward's histories", 20000, "steward_sim_test", "sim")]),
    "strict": Lane([_build("strict", "release", "pgherd_header_checks"),
                    _compute("strict", "clang-tidy", "tools/check", "clang-tidy", "--all", needs=BUILD)], (*COMPILERS, "lint")),
    "hunt": Lane([_compute("hunt", "all targets", "fuzz/run", "300", needs=FUZZERS)], SANITIZERS),
}
# `real` includes the lanes `journeys` and `tours`, and `kube` the lane `pods`.
SIZES: Mapping[str, Sequence[str]] = {
    "quick": ("static", "unit", "sim", "package", "journeys"),
    "full": ("static", "unit", "sim", "seeds", "package", "real", "faults", "kube", "lint", "fuzz"),
    "long": ("soak", "install", "newest", "asan", "sweep", "strict", "hunt"),
}
