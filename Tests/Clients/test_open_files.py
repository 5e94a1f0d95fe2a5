"""File descriptors: however many clients come, the node keeps those that its log, its state and its snapshots need."""
from __future__ import annotations

import os
import resource
import socket
import urllib.request

import pytest

from support.marks import LISTS_OPEN_FILES
from support.node import new_name, new_token, new_value
from support.operator import conclave
from support.waiting import wait_for
from support.wire import Closed

pytestmark = pytest.mark.about("kernel")


def files_limited_to(soft, hard):
    """What a service manager does before it starts the node."""
    return lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


def open_files(node):
    return len(os.listdir(f"/proc/{node.pid}/fd"))


def test_the_soft_limit_is_raised_at_the_start(make_node):
    node = make_node().start(preexec_fn=files_limited_to(200, 600), options=["--connections-max", "100"])
    soft, hard = resource.prlimit(node.pid, resource.RLIMIT_NOFILE)
    assert hard == 600 and 200 < soft <= 600
    assert "connections-max is lowered" not in node.log.read_text()


@LISTS_OPEN_FILES
def test_a_flood_of_clients_leaves_the_node_its_files(make_node, tmp_path):
    hard = 256
    node = make_node().start(preexec_fn=files_limited_to(100, hard), options=["--ops-listen", "127.0.0.1:0"])
    assert "connections-max is lowered" in node.log.read_text()
    held = []
    try:
        # Connections that may stay, since they have asked something, until there is room for no more.
        while len(held) < hard:
            try:
                held.append(node.connect())
                assert held[-1].exchange(node.sign("GetRandomPassword", {}).render()).status == 200
            except (Closed, OSError):
                break
        assert hard / 4 < len(held) < hard, "some clients are served, and not all"
        # The others knock on.
        for _ in range(2 * hard):
            held.append(socket.create_connection(("127.0.0.1", node.port), timeout=10))
        assert open_files(node) < hard - 40
        with urllib.request.urlopen(f"http://{(node.data / 'ops-address').read_text().strip()}/health", timeout=10) as answer:
            assert answer.status == 200
        saved = conclave("operator", "snapshot", "save", tmp_path / "snapshot", "--data-dir", node.data)
        assert saved.returncode == 0, saved.stderr
        # Who is in is served.
        members = {"Name": new_name(), "SecretString": new_value(), "ClientRequestToken": new_token()}
        assert held[0].exchange(node.sign("CreateSecret", members).render()).status == 200
        assert open_files(node) < hard - 40
    finally:
        for connection in held:
            connection.close()
    wait_for(lambda: open_files(node) < 100, 20, "connections to be closed")
    node.still_serves()
