"""`./dev build` in a checkout that has only the script. Nothing is installed or compiled here."""
import os
import shutil
import subprocess

import pytest

from herdtest import paths


@pytest.mark.journey
@pytest.mark.parametrize(("updated", "kept"), [("libc6-dev:amd64", False), ("curl", True)])
def test_precompiled_headers_are_dropped_after_an_update_of_system_headers(tmp_path, updated, kept):
    header = tmp_path / "build/release/CMakeFiles/pch.dir/cmake_pch.hxx.pch"
    for path in (header, tmp_path / "build/release/build.ninja", tmp_path / f"info/{updated}.list"):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch()
    os.utime(header, (0, 0))
    (tmp_path / "tools").mkdir()
    for program in ("install", "ninja"):
        (tmp_path / "tools" / program).symlink_to(shutil.which("true"))
    environment = {"PATH": f"{tmp_path}/tools:{os.environ['PATH']}", "DPKG_ADMINDIR": str(tmp_path)}

    subprocess.run([shutil.copy(os.path.join(paths.ROOT, "dev"), tmp_path), "build"], env=environment, check=True)

    assert header.exists() == kept
