"""The options of ./Benchmarks/run, and its table of rows. No test here measures anything."""

import os
import subprocess
import sys

import pytest

from support.marks import LONG
from support.node import REPOSITORY

pytestmark = pytest.mark.about("kernel")

# Setting a module to None in sys.modules makes its import fail (Python's reference, "The module cache").
CHECK_ROWS = """
import inspect, pkgutil, sys
sys.modules["pytest"] = None
from measure.rows import GROUPS, ROWS, Workload
for row in ROWS:
    more = {"workloads": []} if isinstance(row, Workload) else {}
    inspect.signature(pkgutil.resolve_name(f"measure.{row.function}")).bind("table", "place", **row.defaults, **more)
    assert row.quick.keys() <= row.defaults.keys(), row
assert {flag for row in ROWS for flag in row.groups.split()} == {group.flag for group in GROUPS}
"""


def python(*arguments):
    folders = ("Benchmarks", "Cluster", "Tests/Clients", "Tests/Console")
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(str(REPOSITORY / folder) for folder in folders)}
    return subprocess.run(
        [sys.executable, "-B", *arguments], env=environment, capture_output=True, text=True, timeout=60
    )


def test_every_row_has_a_function_that_takes_its_options_and_needs_no_pytest():
    done = python("-c", CHECK_ROWS)
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize(
    "options, rows",
    [
        ("--audit --regions", "regions audit-cost audit-search"),
        ("--copies --quick", "copies"),
        ("--cluster --only kill,reads --seconds 1", "reads kill"),
        ("--only soak --seconds 60", "soak"),
        ("--instructions /bin/true", "instructions"),
    ],
)
def test_options_select_rows(options, rows):
    assert python("-m", "measure.options", *options.split()).stdout.strip() == rows


def test_the_default_run_has_no_row_that_must_be_named():
    rows = python("-m", "measure.options").stdout.split()
    assert {"reads", "kill", "single-reads"} <= set(rows) and not {"soak", "million", "instructions"} & set(rows)


@LONG
@pytest.mark.parametrize(
    "options, message",
    [
        ("--only kill --seconds 1", "none of the chosen rows (kill) takes --seconds"),
        ("--single --no-peers", "takes --no-peers"),
        ("--only join --quick", "takes --quick"),
        ("--fleet --only soak", "the row 'soak' is not in --fleet"),
        ("--only raeds", "there is no row 'raeds'"),
        ("--only instructions", "needs --instructions EXECUTABLE"),
        ("--rounds 0", "'0' is not a whole number above 0"),
        ("--beside /", "'/' is neither an executable"),
    ],
)
def test_a_usage_error_is_reported_before_anything_is_installed(options, message):
    done = subprocess.run([REPOSITORY / "Benchmarks/run", *options.split()], capture_output=True, text=True, timeout=60)
    assert done.returncode == 2 and message in done.stderr and "System packages" not in done.stderr, done.stderr


def test_the_help_lists_each_row_with_its_options():
    shown = subprocess.run([REPOSITORY / "Benchmarks/run", "--help"], capture_output=True, text=True, check=True).stdout
    assert "--audit" in shown and "only if named; takes --quick --seconds 1800" in shown
