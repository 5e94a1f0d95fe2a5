"""However many clients connect, the node keeps enough file descriptors for its log, state and snapshots."""

from __future__ import annotations

import os
import resource
import socket
import urllib.request

import pytest

from support.marks import LISTS_OPEN_FILES, LONG
from support.node import new_name, new_token, new_value
from support.operator import conclave
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel")


def files_limited_to(soft, hard):
    """Returns a `preexec_fn` that sets the open-file limits, as a service manager would."""
    return lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


def open_file_count(node):
    return len(os.listdir(f"/proc/{node.pid}/fd"))


@LONG
def test_soft_limit_is_raised_at_startup(make_node):
    node = make_node().start(preexec_fn=files_limited_to(200, 600), options=["--connections-max", "100"])
    soft, hard = resource.prlimit(node.pid, resource.RLIMIT_NOFILE)
    assert hard == 600 and 200 < soft <= 600
    assert "connections-max is lowered" not in node.log.read_text()


@LONG
@LISTS_OPEN_FILES
def test_connection_flood_does_not_exhaust_file_descriptors(make_node, tmp_path):
    hard = 256
    node = make_node().start(preexec_fn=files_limited_to(100, hard), options=["--ops-listen", "127.0.0.1:0"])
    assert "connections-max is lowered" in node.log.read_text()
    held = []
    try:
        # Open connections until the node keeps no more of them open.
        while len(held) < hard:
            held.append(node.connect())
            answer = held[-1].exchange(node.sign("GetRandomPassword", {}).render())
            assert answer.status == 200
            if answer.headers["connection"] == "close":
                break
        assert hard / 4 < len(held) < hard, "some connections are kept, and not all"
        # More clients keep trying to connect.
        for _ in range(2 * hard):
            held.append(socket.create_connection(("127.0.0.1", node.port), timeout=10))
        assert open_file_count(node) < hard - 40
        with urllib.request.urlopen(
            f"http://{(node.data / 'ops-address').read_text().strip()}/health", timeout=10
        ) as answer:
            assert answer.status == 200
        saved = conclave("operator", "snapshot", "save", tmp_path / "snapshot", "--data-dir", node.data)
        assert saved.returncode == 0, saved.stderr
        # Established connections are still served.
        members = {"Name": new_name(), "SecretString": new_value(), "ClientRequestToken": new_token()}
        assert held[0].exchange(node.sign("CreateSecret", members).render()).status == 200
        assert open_file_count(node) < hard - 40
    finally:
        for connection in held:
            connection.close()
    wait_for(lambda: open_file_count(node) < 100, 20, "connections to be closed")
    node.still_serves()
