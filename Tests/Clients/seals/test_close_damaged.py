"""`operator close` on a node whose state is damaged."""

from __future__ import annotations

import os
import subprocess
from contextlib import suppress
from pathlib import Path

import pytest

from harness.state_file import StateFile
from support.marks import LONG
from support.node import executable
from support.seals import WATCHED, wait_until
from support.waiting import wait_for

pytestmark = pytest.mark.about("seals")

CLUSTER_OPTIONS = WATCHED


def has_socket(pid):
    with suppress(FileNotFoundError):
        return any(os.readlink(path).startswith("socket:") for path in Path(f"/proc/{pid}/fd").iterdir())
    return False


@LONG
@pytest.mark.parametrize("damaged_count", [1, 3])
def test_close_reaches_every_node_while_the_members_cannot_be_read(own_cluster, damaged_count):
    leader, others = own_cluster.leader_and_others()
    damaged = [leader, *others][:damaged_count]
    for node in damaged:
        node.pause()
        file = StateFile(node.data)
        file.corrupt_value(file.row("nodes"))
    with subprocess.Popen(
        [executable(), "operator", "close", "--data-dir", leader.data],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        text=True,
    ) as command:
        # A node restarts a second after it has found the damage, so the request must already be waiting.
        wait_for(lambda: has_socket(command.pid), 30, "the command to connect")
        for node in damaged:
            node.resume()
        output, _ = command.communicate(timeout=60)
    assert (command.returncode, output.count("is closed")) == (0, 3), output
    for node in own_cluster.nodes:
        wait_until(node, "closed")
