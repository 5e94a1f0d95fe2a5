"""The output and exit status of `conclave cluster status`."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from harness.program import read_status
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
    own_node.pause()
    try:
        hanging = conclave("cluster", "status", "--data-dir", own_node.data)
        assert hanging.returncode == 3 and "does not answer" in hanging.stderr
        # A hung node is still running, so it would miss a hold file, which is read only at startup.
        assert "does not answer" in refusal(conclave("cluster", "upgrade", "--hold", "--data-dir", own_node.data))
    finally:
        own_node.resume()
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


@LONG
def test_node_has_registered_its_address_when_it_serves(own_node):
    assert own_node.stop() == 0
    own_node.start()
    assert [row["api_address"] for row in read_status(own_node.data)["nodes"]] == [own_node.host]
    assert b"127.0.0.1" + own_node.port.to_bytes(2, "big") in (own_node.data / "nodes").read_bytes()
