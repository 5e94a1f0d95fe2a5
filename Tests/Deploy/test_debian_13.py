"""Building and installing on Debian 13, where packages put all files under /usr and some libraries have other names
(libssl3t64).
"""

from __future__ import annotations

import re
import shlex
import shutil
import tarfile
from pathlib import Path
from typing import Callable

import pytest

import test_build
import test_runner
import test_trust
from conftest import make_root
from installation import blocks, wait_until_serving
from machine import ENVIRONMENT, Machine, run
from support.node import REPOSITORY, executable

# The first test waits for debootstrap, the packages and the whole build.
pytestmark = pytest.mark.timeout(1800)


@pytest.fixture(scope="module")
def debian(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return make_root(tmp_path_factory.mktemp("debian-13") / "root", "trixie")


@pytest.fixture(scope="module")
def builder(debian: Path, files: Path) -> Machine:
    """A machine with a checkout and the executables under test. Nothing is compiled, so a stub that prints Swift's
    version is enough.
    """
    root = debian.with_name("builder")
    run("cp", "--archive", "--reflink=auto", debian, root)
    (root / "checkout").mkdir()
    run("cp", "--recursive", "Deploy", "Cluster", "LICENSE", "Package.resolved", root / "checkout", cwd=REPOSITORY)
    # Building `files` has fetched the packages.
    licences = [path.relative_to(REPOSITORY) for path in REPOSITORY.glob(".build/optimized/checkouts/*/LICENSE*")]
    run("cp", "--parents", *licences, root / "checkout", cwd=REPOSITORY)
    for name in ("conclave", "conclave-client", "conclave-database"):
        shutil.copy(Path(executable()).with_name(name), root / "opt")
    # Swift's own copy, since Debian's needs a library of this machine.
    shutil.copy(Path(shutil.which("swift")).resolve().with_name("llvm-objcopy"), root / "usr/local/bin")
    (root / "usr/local/bin/swift").write_text(f"#!/bin/sh\necho {shlex.quote(run('swift', '--version').stdout)}\n")
    (root / "usr/local/bin/swift").chmod(0o755)
    machine = Machine(root)
    machine.run("apt-get", "install", "--yes", "--no-install-recommends", "git")
    machine.run(
        "sh",
        "-ec",
        "cd /checkout; git init; git add .; git -c user.name=test -c user.email=test@example.org commit --message=test",
    )
    return machine


@pytest.fixture(scope="module")
def files_of_13(builder: Machine) -> Path:
    """The artifacts of ./Deploy/build on Debian 13. The script installs its own dependencies."""
    build = "mount -t proc proc /proc; PATH=/usr/local/bin:$PATH CONCLAVE_BINARY=/opt/conclave /checkout/Deploy/build"
    run("unshare", "--mount", "chroot", builder.root, "sh", "-ec", build, env=ENVIRONMENT)
    return builder.root / "checkout/dist"


def listing(files: Path) -> list[str]:
    (archive,) = files.glob("conclave-[0-9]*.tar.gz")
    with tarfile.open(archive) as content:
        return sorted(path.name for path in files.iterdir()) + content.getnames()


def test_build_produces_the_same_file_list(files_of_13: Path, files: Path) -> None:
    assert listing(files_of_13) == listing(files)


@pytest.mark.parametrize("made_on", ["files", "files_of_13"])
def test_the_packages_install_and_the_node_serves(
    made_on: str, make_machine: Callable[[], Machine], request: pytest.FixtureRequest
) -> None:
    machine = make_machine()
    for name in ("conclave", "conclave-runner"):
        machine.install(*request.getfixturevalue(made_on).glob(f"{name}_*.deb"))
    machine.boot()
    machine.run("sh", "-ec", blocks("Debian")[0].partition("\n")[2])
    wait_until_serving(machine)


def test_node_image_runs(files_of_13: Path, tmp_path: Path) -> None:
    test_build.test_image_is_complete_and_runs_as_its_own_user(files_of_13, tmp_path)
    assert {"libc6", "libssl3t64"} <= {path.name for path in (tmp_path / "root/var/lib/dpkg/status.d").iterdir()}


def test_runner_image_rotates(files_of_13: Path, tmp_path: Path, request: pytest.FixtureRequest) -> None:
    test_runner.test_runner_image_rotates_a_password(files_of_13, tmp_path, request)


def test_image_includes_the_system_cas(files_of_13: Path, tmp_path: Path) -> None:
    test_trust.test_image_trusts_the_cas_in_its_bundle(files_of_13, "conclave", tmp_path)


def test_packages_needed_by_the_tests_exist(builder: Machine) -> None:
    scripts = "".join((REPOSITORY / name).read_text() for name in ("Tests/tools.sh", "Cluster/lib.sh"))
    named = re.findall(r"(?:\|\| echo |install_packages )([a-z][a-z0-9 .+-]+)$", scripts, flags=re.M)
    assert "faketime" in named
    builder.run("apt-get", "install", "--simulate", "--no-install-recommends", *" ".join(named).split())
