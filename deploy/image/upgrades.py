"""Makes sure that an image can do the upgrades for which it has older versions of PostgreSQL, by running them."""
import pathlib
import subprocess
import sys
import tempfile
from collections.abc import Sequence

from commands import run

_SCRIPT = pathlib.Path(__file__).with_name("check-upgrades")
# The outer namespace may mount. In the inner one the user is not root, whom PostgreSQL refuses. conda-forge's programs find their
# libraries by way of /proc.
_INSIDE = """mkdir -p "$1/dev" "$1/proc" && mount --rbind /dev "$1/dev" && mount --rbind /proc "$1/proc" &&
exec unshare --user --map-user=999 --map-group=999 --root="$1" env -i PATH=/usr/bin:/bin sh -c "$2"
"""


class Failed(SystemExit):
    """An upgrade does not work. Unless this is caught, the build ends with the cause and the remedies."""

    def __init__(self, cause: str, newest: int) -> None:
        super().__init__(f"{cause}No image was built. Take all versions from one repository with --apt-source, "
                         f"or leave out the older ones with --from {newest}.")
        self.cause = cause


def check(layers: Sequence[str], newest: int) -> None:
    """`layers`: tar files, the lowest first."""
    with tempfile.TemporaryDirectory(prefix="pgherd-upgrade-") as root:
        for layer in layers:
            run(["tar", "--extract", "--no-same-owner", "--keep-directory-symlink", "--file", layer, "--directory", root])
        done = subprocess.run(["unshare", "--user", "--map-root-user", "--mount", "--ipc", "sh", "-c", _INSIDE, "sh", root,
                               _SCRIPT.read_text()], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    if done.returncode and not done.stdout:
        sys.exit(f"cannot try the image's upgrades, which needs user namespaces:\n{done.stderr}")
    if done.returncode:
        raise Failed(done.stdout, newest)
