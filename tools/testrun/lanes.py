"""The suites and lanes of `./dev test`, and the jobs of each. docs/internals/testing.md says what they test.

Compilers take all the processor time that they can get, and a cluster whose agent waits for a processor loses its lease. So builds,
downloads and the simulator run in the background, on the time that the tests leave."""
import dataclasses
import math
import os
import pathlib
import re
from collections.abc import Mapping, Sequence

from . import sources
from .jobs import Job, Pool

# `real` includes the lanes `journeys` and `tours`, and `kube` the lane `pods`.
SUITES: Mapping[str, Sequence[str]] = {
    "quick": ("static", "unit", "sim", "package", "journeys"),
    "full": ("static", "unit", "sim", "seeds", "package", "real", "faults", "kube", "lint", "fuzz"),
    "long": ("soak", "pairs", "install", "newest", "arm64", "asan", "tsan", "sweep", "strict", "hunt"),
}


def _number(variable: str, default: float) -> float:
    text = os.environ.get(variable)
    if text and not re.fullmatch(r"[1-9]\d*(\.\d+)?|0\.\d+", text):
        raise SystemExit(f'dev: {variable} is "{text}", which is not a positive number')
    return float(text or default)


CORES = math.ceil(_number("DEV_JOBS", len(os.sched_getaffinity(0))))
CHECKS, DOWNLOADS, COMPUTING = Pool(cores=math.inf), Pool(background=True), Pool(background=True)
# A test is weighed by its average, so some room stays free for its peaks and for the kernel.
TESTS = Pool(cores=_number("DEV_TEST_CORES", 0.75 * CORES))
# The cores of those files that must not wait for one.
RESERVED = {"tests/real/test_virtual_machine.py": 2,  # QEMU emulates each instruction
            "tests/real/test_tls.py": 2,  # its clients keep two cores busy, while certificates are renewed 5 s before they expire
            "tests/docs/test_machines_guide.py": 2}  # the guide promises a time
# A Kubernetes that is short of CPU falls ever further behind, and then looks like a light job. Two fit on two cores, but not three.
KUBERNETES_CORES = 0.7
# Their journeys take too much processor time for the suite `quick`.
COSTLY_JOURNEYS = ("test_operations.py", "test_tls.py", "test_import.py", "test_sites.py", "test_readme.py", "test_charm.py",
                   "test_backup.py", "test_pooler.py")
FAULTS = "tests/real/test_random_faults.py"
PAIRS = "tests/real/test_pairs.py"
ARM64 = "tests/package/test_arm64.py"
# QEMU turns vfork into fork, has no seccomp, and finds the libraries by a variable that the guard does not pass on.
NOT_EMULATED = ("*.SaysWhyAProgramCannotStart", "*.BecomesAnotherUserWithoutOurGroups", "*.TellsThatACommandCannotStart",
                "*.RefusesToRunWhereItsDeathWouldNotEndPostgres", "*.EndsAPostmasterThatHasClosedWhatItInherited",
                "*.ClosesThePipeBeforeItSignalsThePostmaster")
# These leave no file descriptor free, and UBSan needs a pipe to check a virtual call.
NOT_SANITIZED = ("*.LeavesAloneWhatItCannotLookAt", "*.IsUnreadableAndLeftAsItIsWithoutDescriptors")
SIMULATED = ("sim", "src/agent", "src/cluster", "src/lib")
CPP = ("src", "sim", "fuzz", "bench/*.cc")

# --- builds and downloads ------------------------------------------------------------------------------------------------------------


def _build(lane: str, preset: str, *targets: str, covers: Sequence[str] = ()) -> Job:
    packages = ("build", "libraries", *(() if preset == "release" else ("sanitizers",)))
    return Job(lane, f"build {targets[0].removeprefix('pgherd_')}", ("./dev", "build", preset, *targets), COMPUTING, packages=packages,
               covers=covers)


def _download(name: str, *command: str, needs: Sequence[Job] = (), privileges: Sequence[str] = ()) -> Job:
    return Job("fetch", name, command or ("python3", "-m", "herdtest.fetch", name), DOWNLOADS, needs=needs, privileges=privileges,
               environment={"PYTHONPATH": "tests"}, packages=("run", "test", *(("image",) if privileges else ())))


BUILD = _build("build", "release", "pgherd", "dispatch", "pgherd_installed")
SIMULATOR = _build("sim", "release", "pgherd-sim")
FUZZERS = _build("fuzz", "fuzz", "pgherd_fuzz_targets")
PACKAGE = Job("build", "package", ("deploy/debian/build",), DOWNLOADS, needs=[BUILD], packages=["package"])
CHARM = Job("build", "charm", ("deploy/charm/build", "build/release/dispatch"), DOWNLOADS, needs=[BUILD], packages=["test"])
FOR_JOURNEYS, PYPI, S3, SERVERS, NEWEST, FRAMEWORKS = map(_download, ("journeys", "pypi", "s3", "servers", "newest", "frameworks"))
ROOT = ("root", "namespaces")
MACHINES = _download("machines", privileges=ROOT)
IMAGE_BASE = _download("image", "deploy/image/build", "--base", privileges=ROOT)
IMAGE = Job("build", "image", ("deploy/image/build",), DOWNLOADS, needs=[BUILD, IMAGE_BASE])
KUBERNETES = _download("kube", needs=[IMAGE_BASE], privileges=ROOT)  # which it unpacks for the nodes
OTHER_IMAGES = _download("images", needs=[IMAGE], privileges=ROOT)
# It takes too long to make the downloads wait for it.
DOCKERFILE = dataclasses.replace(_download("dockerfile", needs=[OTHER_IMAGES], privileges=ROOT), pool=COMPUTING)
# What a file of tests needs, by the modules of tests/herdtest that it imports.
NEEDS = {"booted": MACHINES}
# The same, but without micromamba the file runs as far as it can.
USES = {"s3": S3, "frameworks": FRAMEWORKS, **dict.fromkeys(("azurite", "sftp", "ldap", "registry"), SERVERS)}
# And what only its long forms use.
LONG_USES = {"drivers": _download("drivers"), "programs": _download("postgres"), "workload_images": OTHER_IMAGES,
             "other_images": DOCKERFILE,
             "virtual": dataclasses.replace(_download("virtual", privileges=ROOT), packages=("run", "test", "image", "emulators")),
             "old_release": dataclasses.replace(_download("release", "python3", "tests/releases/old_release.py"), pool=COMPUTING,
                                                packages=("build", "libraries", "releases"))}

# --- tests in Python -----------------------------------------------------------------------------------------------------------------


def _files(*folders: str) -> list[str]:
    return sorted(str(path) for folder in folders for path in pathlib.Path("tests", folder).glob("test_*.py") if path.is_file())


def _having(files: Sequence[str], *texts: str) -> list[str]:
    return [file for file in files if any(text in pathlib.Path(file).read_text(errors="replace") for text in texts)]


def _by_imports(file: str, table: Mapping[str, Job]) -> list[Job]:
    return [table[name] for helper in sources.with_its_helpers(file) if (name := pathlib.Path(helper).stem) in table]


def _program() -> dict[str, str]:
    return {"PGHERD": os.path.abspath("build/package/unpacked/usr/bin/pgherd"), "PYTHONPATH": os.path.abspath("tests")}


def _pytest(lane: str, file: str, *options: str, needs: Sequence[Job] = (), **environment: str) -> Job:
    pytest = ("python3", "-m", "pytest", "-ra", "-q", "-p", "no:cacheprovider", "--durations=5", file, *options)
    on_kubernetes = [KUBERNETES, IMAGE] if file.startswith("tests/kube/") else []
    job = Job(lane, file.removeprefix("tests/"), ("tools/isolated", *pytest), TESTS, needs=[PACKAGE, *on_kubernetes, *needs],
              environment={**_program(), **environment}, packages=("run", "test"), cores=RESERVED.get(file), file=file,
              covers=sources.covered_by(file), limit="2h" if "PGHERD_LONG" in environment else "30m")
    return dataclasses.replace(job, least_cores=KUBERNETES_CORES) if on_kubernetes else job


def _journeys(lane: str, files: Sequence[str]) -> list[Job]:
    return [_pytest(lane, file, "-m", "journey", needs=[CHARM, FOR_JOURNEYS]) for file in _having(files, "mark.journey")]


def _whole(lane: str, file: str, **environment: str) -> Job:
    """With all that a test may use if it is not a journey."""
    job = _pytest(lane, file, needs=[CHARM, FOR_JOURNEYS, PYPI, *_by_imports(file, NEEDS)], **environment)
    uses = {**USES, **LONG_USES} if "PGHERD_LONG" in environment else USES
    packages = (*job.packages, "image", "registry", "monitoring", "lint")
    return dataclasses.replace(job, after=[NEWEST, *_by_imports(file, uses)], packages=packages)


def _drawn_pairs(seed: int) -> Job:
    job = _whole("pairs", PAIRS, PGHERD_LONG="1")
    return dataclasses.replace(job, name=f"seed {seed}", command=(*job.command, "-k", f"seed{seed}"))


def _fresh_debian() -> Job:
    root = _download("debian", "python3", "-m", "herdtest.fresh_debian", needs=[PACKAGE], privileges=ROOT)
    job = _pytest("install", "tests/package/test_fresh_debian.py", needs=[root], PGHERD_LONG="1")
    return dataclasses.replace(job, cores=CORES, packages=(*job.packages, "lintian"))  # it compiles


def _on_arm64() -> list[Job]:
    image = Job("arm64", "image", ("./dev", "image", "arm64"), COMPUTING, needs=[_download("emulator")],
                packages=("build", "libraries", "image", "emulators"), privileges=ROOT)
    unit = _ctest("arm64", "tests", "arm64", "unit", "python3", "-m", "herdtest.emulator", needs=[image],
                  QEMU_LD_PREFIX=os.path.abspath("build/libraries-arm64"), GTEST_FILTER="-" + ":".join(NOT_EMULATED))
    return [dataclasses.replace(job, cores=CORES) for job in (unit, _pytest("arm64", ARM64, needs=[image], PGHERD_LONG="1"))]


def _under_tsan(files: Sequence[str]) -> list[Job]:
    built = _build("tsan", "tsan", "pgherd")
    jobs = [_whole("tsan", file, PGHERD=os.path.abspath("build/tsan/pgherd")) for file in files]
    return [dataclasses.replace(job, command=(job.command[0], "tools/without-races", *job.command[1:]), needs=[*job.needs, built])
            for job in jobs]


# --- tests in C++ --------------------------------------------------------------------------------------------------------------------


def _ctest(lane: str, name: str, preset: str, label: str, *before: str, needs: Sequence[Job] = (), **environment: str) -> Job:
    ctest = ("ctest", "--test-dir", f"build/{preset}", "--output-on-failure", "--no-tests=error", "-j", str(2 * CORES), "-L", label)
    covers = ("src", "sim", "docs") if label == "unit" else ("src/cluster", "src/platform/container")
    return Job(lane, name, ("tools/isolated", *before, *ctest), TESTS, needs=[_build(lane, preset, f"pgherd_{label}_tests"), *needs],
               environment={**_program(), **environment}, packages=("run", "test"), covers=covers)


def _sweep(lane: str, seeds: int, *options: str) -> Job:
    command = ("build/release/sim/pgherd-sim", "--jobs", str(CORES), "--seeds", str(seeds), *options)
    return Job(lane, " ".join([f"{seeds} seeds", *options]), command, COMPUTING, needs=[SIMULATOR], covers=SIMULATED)


def _sweeps(lane: str, *seeds: int) -> list[Job]:
    kinds = ((), ("--members", "7"), ("--upgrades",), ("--lossy-disks",), ("--sites",))
    return [_sweep(lane, count, *options) for count, options in zip(seeds, kinds, strict=True)]


def _histories(name: str, count: int, program: str, folder: str = "src") -> Job:
    return Job("sweep", name, ("env", f"HISTORIES={count}", f"build/release/{folder}/{program}"), COMPUTING,
               needs=[_build("sweep", "release", program)], covers=CPP)


def _clang_tidy(lane: str, *options: str) -> Job:
    return Job(lane, "clang-tidy", ("tools/check", "clang-tidy", *options), COMPUTING, needs=[BUILD], packages=["lint"], covers=CPP)


def _fuzz(lane: str, *seconds: str) -> Job:
    """It cannot run in the background, because an input fails if it takes too long."""
    return Job(lane, "all targets", ("fuzz/run", *seconds), TESTS, needs=[FUZZERS], covers=("fuzz",))


STATIC = [Job("static", name, ("tools/check", name), CHECKS)
          for name in ("format", "python", "rules", "definitions", "paths", "site", "wrap", "image")]


def of_working_directory() -> Mapping[str, Sequence[Job]]:
    """The jobs of each lane. STATIC is not among them: it runs before all else."""
    kube = _files("kube")
    real = [file for file in _files("real", "charm", "releases", "supervisor", "monitoring", "docs", "tools") if file != FAULTS]
    costly = [file for file in real if os.path.basename(file) in COSTLY_JOURNEYS]
    return {
        "static": [],
        # The C library fills memory that is new or was freed with a pattern. So whoever reads it fails each time.
        "unit": [_ctest("unit", "tests", "release", "unit", MALLOC_PERTURB_="165")],
        "sim": [Job("sim", "mutations", ("build/release/sim/pgherd-sim", "--mutations"), COMPUTING, needs=[SIMULATOR], covers=SIMULATED),
                *_sweeps("sim", 100, 6, 30, 60, 16)],
        "seeds": _sweeps("seeds", 500, 30, 150, 300, 80),
        "package": [_pytest("package", file) for file in _files("package")],
        "journeys": _journeys("journeys", [file for file in real if file not in costly]),
        "tours": _journeys("tours", costly),
        "real": [_whole("real", file) for file in real],
        "faults": [_whole("faults", FAULTS)],
        "pods": _journeys("pods", kube),
        "kube": [*(_whole("kube", file) for file in kube),
                 _ctest("kube", "store", "release", "kube", "tests/kube/with-programs", needs=[PACKAGE, KUBERNETES, PYPI])],
        "lint": [_build("lint", "release", "pgherd_link_tests", covers=["src"]), _clang_tidy("lint")],
        "fuzz": [_fuzz("fuzz")],

        "soak": [_whole("soak", file, PGHERD_LONG="1") for file in _having([*kube, *real, FAULTS], "mark.long", "soaks.")
                 if file != PAIRS],
        "pairs": [_drawn_pairs(seed) for seed in (1, 2, 3)],
        "install": [_fresh_debian()],
        "newest": [_whole("newest", file, PGHERD_PROGRAMS="newest") for file in real if file.startswith("tests/real/")],
        "arm64": _on_arm64(),
        "asan": [_ctest("asan", "tests", "asan", "unit", GTEST_FILTER="-" + ":".join(NOT_SANITIZED))],
        "tsan": _under_tsan(["tests/real/test_gateway.py", "tests/real/test_gateway_access.py", "tests/real/test_gateway_differential.py"]),
        "sweep": [*_sweeps("sweep", 20000, 1000, 5000, 20000, 5000),
                  _histories("orders of hooks", 10000, "platform_charm_test"),
                  _histories("the operator's histories", 1000, "platform_operator_test"),
                  _histories("the steward's histories", 20000, "steward_sim_test", "sim"),
                  _histories("the import's histories", 20000, "import_sim_test", "sim")],
        "strict": [_build("strict", "release", "pgherd_header_checks", covers=["src"]), _clang_tidy("strict", "--all")],
        "hunt": [dataclasses.replace(_fuzz("hunt", "300"), cores=2)],
    }
