"""Fixtures: the artifacts that ./Deploy/build packages from the executable under test, and minimal Debian machines."""

from __future__ import annotations

import itertools
from collections.abc import Iterator
from pathlib import Path
from typing import Callable

import pytest

from installation import build_released_packages
from machine import Failure, Machine, bootstrap, missing_requirement, run
from support.node import REPOSITORY, executable

BUILD = REPOSITORY / "Deploy" / "build"


@pytest.fixture(scope="session")
def files(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("dist")
    run("env", f"CONCLAVE_BINARY={executable()}", BUILD, folder)
    return folder


@pytest.fixture(scope="session")
def package(files: Path) -> Path:
    (found,) = files.glob("conclave_*.deb")
    return found


@pytest.fixture(scope="session")
def released_packages(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The folder with the packages of the last release."""
    return build_released_packages(tmp_path_factory.mktemp("released"))


@pytest.fixture(scope="session")
def installed(debian: Path, files: Path, package: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A root file system with both packages."""
    root = tmp_path_factory.mktemp("installed") / "root"
    run("cp", "--archive", "--reflink=auto", debian, root)
    for file in (package, *files.glob("conclave-runner_*.deb")):
        Machine(root).install(file)
    return root


def make_root(root: Path, release: str | None = None) -> Path:
    if reason := missing_requirement():
        pytest.skip(f"no machine can be made here: {reason}")
    try:
        bootstrap(root, release)
    except Failure as failure:
        pytest.skip(f"debootstrap cannot make a machine here: {failure}")
    return root


@pytest.fixture(scope="session")
def debian(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The root file system that each machine starts as a copy of."""
    return make_root(tmp_path_factory.mktemp("debian") / "root")


@pytest.fixture
def make_machine(debian: Path, tmp_path: Path) -> Iterator[Callable[..., Machine]]:
    made: list[Machine] = []
    numbers = itertools.count()

    def make(template: Path = debian) -> Machine:
        root = tmp_path / f"machine-{next(numbers)}"
        run("cp", "--archive", "--reflink=auto", template, root)
        made.append(Machine(root))
        return made[-1]

    yield make
    for machine in made:
        machine.end()
