"""The cost of `conclave import` on a large file."""

from __future__ import annotations

import resource

import pytest

from support.marks import LONG
from support.operator import conclave

pytestmark = [pytest.mark.about("import"), LONG]


def test_import_time_is_linear_in_the_number_of_invalid_lines(quiet_node, tmp_path):
    def seconds(count):
        file = tmp_path / f"{count}.env"
        file.write_text("this is no variable\n" * count)
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        done = conclave("import", "env", file, "--dry-run", "--format", "json", **quiet_node.client_environment())
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        assert done.returncode == 1 and f'"line {count}"' in done.stdout
        return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime

    few = seconds(3_000)
    many = seconds(30_000)
    print(f"import: {few:.2f} s and {many:.2f} s")
    assert many < 20 * few
