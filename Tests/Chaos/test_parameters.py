"""The chaos run detects a fake server that creates two versions for some parameter writes."""

from __future__ import annotations

from pathlib import Path

import pytest
from test_runs import chaos

from support.marks import LONG


@LONG
@pytest.mark.about("parameterstore")
def test_version_gap_is_detected(tmp_path: Path) -> None:
    done = chaos(tmp_path, "--seconds", "3", "--nemeses", "transfer", "--loopback", lie="gap")
    assert done.returncode == 1 and "VIOLATION parameter" in done.stdout and "a write has made two" in done.stdout, (
        done.stdout + done.stderr
    )
