"""One Kubernetes for all tests, with the image and the chart that ./Deploy/build makes of the executable at hand."""
from __future__ import annotations

from collections.abc import Generator, Iterator
from pathlib import Path

import pytest

from release import Release
from support.kubernetes import Kubernetes, run, running
from support.node import REPOSITORY, executable


@pytest.fixture(scope="session")
def cluster() -> Iterator[Kubernetes]:
    with running() as kubernetes:
        # Each serves one claim, once.
        kubernetes.add_volumes(40)
        yield kubernetes


@pytest.fixture(scope="session")
def chart(cluster: Kubernetes, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Its image is loaded."""
    dist = tmp_path_factory.mktemp("dist")
    # Nobody installs the Debian packages, whose compression takes longest.
    run("env", "--unset=IMAGE_REGISTRY", "DPKG_DEB_COMPRESSOR_TYPE=none", f"CONCLAVE_BINARY={executable()}", REPOSITORY / "Deploy/build", dist)
    cluster.load_image(*dist.glob("conclave-[0-9]*-image-*.tar"))
    (file,) = dist.glob("conclave-*.tgz")
    return file


@pytest.fixture(scope="class")
def release(cluster: Kubernetes, chart: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Release]:
    """Not installed yet, in an empty namespace that enforces the level `restricted`. The tests of a class are the steps of one story."""
    made = Release(cluster, chart, tmp_path_factory.mktemp("release"))
    made.make_namespace()
    yield made
    made.delete_namespace()


FAILED_STEP = pytest.StashKey[str]()


def pytest_runtest_setup(item: pytest.Item) -> None:
    if step := item.parent.stash.get(FAILED_STEP, None):
        pytest.skip(f"it goes on from {step}, which has failed")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Function) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if report.failed and report.when == "call":
        item.parent.stash[FAILED_STEP] = item.name
        report.sections.append(("pods and their logs", item.funcargs["release"].report()))
    return report
