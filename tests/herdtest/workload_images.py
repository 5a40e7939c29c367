"""The workload images that the long forms of tests/kube run. They need the network to be built, so herdtest.fetch builds them."""
import functools
import os
import subprocess
import tempfile

from . import cache, paths, programs

# Not paths.PGHERD, which may be the Debian package's program and need libraries that no image has.
PROGRAM = os.path.join(paths.ROOT, "build", "release", "pgherd")
_OF_DEBIAN_12 = "fe997f3"  # release 0.1.0; the image of 0.2 is made of the same packages
_OPTIONS = {
    **{major: ["--postgres", major, "--name", f"pgherd:dev-{major}"] for major in programs.IMAGE_MAJORS},
    # conda-forge's are too old to upgrade Debian's versions.
    **{major: ["--postgres", major, "--from", major] for major in ("16", "18")},
    "extended": ["--postgres", "17", "--from", "16", "--name", "pgherd:extended", "--extension", "hypopg",
                 "--extension", os.path.join(paths.ROOT, "tests", "kube", "greeting"), "--package", "postgresql-17-ip4r"],
}


def file(kind):
    """`kind`: a major version, "usual", or the name of another test image."""
    return os.path.join(paths.ROOT, "build", "image", {"usual": "pgherd.tar", "15": "pgherd-only-15.tar"}.get(kind, f"pgherd-{kind}.tar"))


def name(kind):
    return {"usual": "pgherd:dev"}.get(kind, f"pgherd:dev-{kind}" if kind.isdigit() else f"pgherd:{kind}")


def build(kind, options, root=paths.ROOT, **variables):
    subprocess.run([os.path.join(root, "deploy", "image", "build"), "--program", PROGRAM, "--output", file(kind), *options],
                   env={**os.environ, **variables}, check=True)


def _build_former():
    recipe = subprocess.run(["git", "-c", f"safe.directory={os.path.realpath(paths.ROOT)}", "-C", paths.ROOT, "archive", _OF_DEBIAN_12,
                             "deploy/image", "CMakeLists.txt"], stdout=subprocess.PIPE, check=True).stdout
    with tempfile.TemporaryDirectory(prefix="pgherd-recipe-") as root:
        subprocess.run(["tar", "--extract", "--no-same-owner"], input=recipe, cwd=root, check=True)
        build("former", ["--name", name("former")], root, XDG_CACHE_HOME=os.path.join(cache.ROOT, "former-image"))


BUILDS = [*(functools.partial(build, kind, options) for kind, options in _OPTIONS.items()), _build_former]
