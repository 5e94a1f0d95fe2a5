"""The benchmarks import these tests' helpers, but must start on a machine without pytest."""

import os
import subprocess
import sys

import pytest

from support.node import REPOSITORY

pytestmark = pytest.mark.about("kernel")


def test_the_benchmarks_start_without_pytest():
    paths = os.pathsep.join(str(REPOSITORY / folder) for folder in ("Benchmarks", "Cluster", "Tests/Clients"))
    # Setting a module to None in sys.modules makes its import fail (Python's reference, "The module cache").
    program = "import runpy, sys; sys.modules['pytest'] = None; runpy.run_module('measure', run_name='__main__')"
    done = subprocess.run(
        [sys.executable, "-B", "-c", program, "--help"],
        env={**os.environ, "PYTHONPATH": paths},
        capture_output=True,
        text=True,
        timeout=60,
    )
    assert done.returncode == 0 and "--audit" in done.stdout, done.stderr
