"""Test marks, and sampling for the quick tests.

These are in a separate module because the benchmarks import other support modules and do not have pytest.
"""

import os
import random
import zlib

import pytest

# True under ./Tests/run NAME, --long and --all.
IS_LONG = bool(os.environ.get("CONCLAVE_LONG"))
LONG = pytest.mark.long
SLICES = 12
# Costly files that would make the slice of their name the longest, and the slice that has them instead.
MOVED_FILES = {"test_resume.py": 3, "test_denials.py": 12}
# Files whose slow tests would be too much for one slice. They use `dealt_cases`, and every slice collects them.
DEALT_FILES = {"test_unconfirmed_commands.py"}
LISTS_OPEN_FILES = pytest.mark.skipif(os.geteuid() != 0, reason="only root may list the open files of a node")


def shard_of_name(name, count):
    """Returns the shard or slice of a file. It depends on the name alone, so a new file moves no other one."""
    return (count == SLICES and MOVED_FILES.get(name)) or zlib.crc32(name.encode()) % count + 1


def sample(cases, traits):
    """Samples a matrix of `pytest.param`s with a fixed seed. The quick tests keep enough cases to have every trait
    once; the rest are LONG.

    `traits` takes the values of a case, and returns a set.
    """
    kept = set()
    covered = set()
    for index in random.Random(1).sample(range(len(cases)), len(cases)):
        if new := traits(*cases[index].values) - covered:
            kept.add(index)
            covered |= new
    return [
        case if index in kept else pytest.param(*case.values, id=case.id, marks=[*case.marks, LONG])
        for index, case in enumerate(cases)
    ]


def long_cases(*values):
    """Wraps the values as test parameters that are LONG."""
    return [pytest.param(value, marks=LONG) for value in values]


def dealt_cases(*cases):
    """Wraps tuples as test parameters that are LONG, and are dealt out to the slices in turn."""
    return [pytest.param(*case, marks=LONG(turn=turn)) for turn, case in enumerate(cases)]
