"""The output and exit status of `conclave cluster status`."""

from __future__ import annotations

import json
import signal
from pathlib import Path

import pytest

from support.marks import LONG
from support.operator import conclave, refusal
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel")


@LONG
def test_status_exits_with_3_if_the_node_is_down_or_hangs(own_node, tmp_path):
    """Exit status 1 is reserved for a cluster that serves but has a problem."""

    def exit_status(data: Path) -> int:
        return conclave("cluster", "status", "--data-dir", data).returncode

    wait_for(lambda: exit_status(own_node.data) == 0, 20, "a healthy node")
    own_node.process.send_signal(signal.SIGSTOP)
    try:
        hanging = conclave("cluster", "status", "--data-dir", own_node.data)
        assert hanging.returncode == 3 and "does not answer" in hanging.stderr
        # A hung node is still running, so it would miss a hold file, which is read only at startup.
        assert "does not answer" in refusal(conclave("cluster", "upgrade", "--hold", "--data-dir", own_node.data))
    finally:
        own_node.process.send_signal(signal.SIGCONT)
    assert own_node.stop() == 0
    assert exit_status(own_node.data) == 3 and exit_status(tmp_path / "nothing") == 3


def test_status_reports_how_many_node_losses_are_tolerated(own_node):
    wait_for(lambda: conclave("cluster", "status", "--data-dir", own_node.data).returncode == 0, 20, "a healthy node")
    assert "No further node may be lost" in conclave("cluster", "status", "--data-dir", own_node.data).stdout
    assert (
        json.loads(conclave("cluster", "status", "--data-dir", own_node.data, "--format", "json").stdout)[
            "tolerated_losses"
        ]
        == 0
    )
