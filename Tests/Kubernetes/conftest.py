"""Fixtures: one Kubernetes cluster for all tests, with the image and chart that ./Deploy/build packages from the
executable under test.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from pathlib import Path

import pytest

from release import Release
from support.kubernetes import Kubernetes, run, running_cluster
from support.node import REPOSITORY, executable


@pytest.fixture(scope="session")
def cluster() -> Iterator[Kubernetes]:
    with running_cluster() as kubernetes:
        # Each volume can be bound by only one claim and is never reused.
        kubernetes.add_volumes(40)
        yield kubernetes


@pytest.fixture(scope="session")
def chart(cluster: Kubernetes, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Builds the chart and the image, loads the image into the cluster, and returns the chart's path."""
    dist = tmp_path_factory.mktemp("dist")
    # Skip compressing the Debian packages: it is the slowest step, and these tests do not install them.
    run(
        "env",
        "--unset=IMAGE_REGISTRY",
        "DPKG_DEB_COMPRESSOR_TYPE=none",
        f"CONCLAVE_BINARY={executable()}",
        REPOSITORY / "Deploy/build",
        dist,
    )
    cluster.load_image(*dist.glob("conclave-[0-9]*-image-*.tar"))
    (file,) = dist.glob("conclave-*.tgz")
    return file


@pytest.fixture(scope="class")
def release(cluster: Kubernetes, chart: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Release]:
    """A release that is not installed yet, in an empty namespace that enforces the Pod Security level `restricted`.

    The tests of a class share it and run in order, as the steps of one scenario.
    """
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
