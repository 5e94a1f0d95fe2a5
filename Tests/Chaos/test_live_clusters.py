"""Runs real clusters under faults with ./Cluster/chaos. Every guarantee must hold."""

from __future__ import annotations

import os
import re
import subprocess

import pytest

from support.marks import IS_LONG, LONG
from support.node import REPOSITORY
from support.release import previous_executable

SECONDS = int(os.environ.get("CONCLAVE_CHAOS_SECONDS") or (60 if IS_LONG else 30))

pytestmark = pytest.mark.timeout(2 * SECONDS + 900)


def chaos(*options: object) -> None:
    command = [REPOSITORY / "Cluster/chaos", "--seconds", SECONDS, *options]
    with subprocess.Popen([*map(str, command)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as run:
        try:
            output, _ = run.communicate()
        finally:
            # SIGKILL would leave the run's namespaces and mounts behind.
            run.terminate()
    print(output)
    assert run.returncode == 0, re.findall(r"(?:MUST NOT BE|VIOLATION|UNDECIDED|chaos:).*", output)


@pytest.mark.about("secrets", "parameterstore", "watch")
@pytest.mark.parametrize("seed", [1, pytest.param(2, marks=LONG)])
def test_the_history_is_linearizable_under_faults(seed: int) -> None:
    # Waiting for the cluster to settle would take most of so short a run.
    chaos("--seed", seed, "--rate", 240 if IS_LONG else 120, "--no-all-clears")


@LONG
@pytest.mark.about("kernel")
def test_no_write_overtakes_one_that_began_after_its_deadline() -> None:
    chaos("--seed", 1, "--rate", 60, "--nemeses", "long-pause")


@LONG
@pytest.mark.about("kernel")
@pytest.mark.parametrize("fault", ["cannot-dial", "all-clocks", "revert-node"])
def test_all_clears_hold_after_a_fault_that_is_easy_to_overlook(fault: str) -> None:
    chaos("--seconds", 5, "--rate", 30, "--nemeses", fault)


@LONG
@pytest.mark.about("replicas")
def test_guarantees_hold_across_two_regions() -> None:
    chaos("--regions", 2, "--seconds", 25)


@LONG
@pytest.mark.about("audit")
def test_guarantees_hold_when_nodes_are_destroyed() -> None:
    chaos("--seed", 3, "--nemeses", "destroy,membership,kill,partition,full-disk")


@LONG
def test_guarantees_hold_with_nodes_of_the_last_release() -> None:
    chaos("--previous", previous_executable(), "--nemeses", "release,kill,partition,transfer,membership")
