"""`conclave cluster token list` and `revoke`."""

from __future__ import annotations

import pytest

from harness.network import free_ports
from support.admin import admin_json, admin_output, run_admin
from support.cluster import Cluster
from support.marks import LONG
from support.operator import conclave, refusal

pytestmark = pytest.mark.about("kernel")


@pytest.fixture
def single(tmp_path):
    cluster = Cluster(tmp_path).start(1)
    yield cluster
    cluster.end()


@LONG
def test_revoked_token_admits_no_node_and_a_used_one_names_its_node(single, tmp_path):
    (node,) = single.nodes
    assert "No token" in admin_output(node, "cluster", "token", "list")
    token = admin_output(node, "cluster", "token", "create").strip()
    single.join()
    unused, used = admin_json(node, "cluster", "token", "list")[0]["tokens"]
    assert ("used_by" not in unused, used["used_by"]) == (True, 2)

    assert "cluster remove --node 2" in refusal(run_admin(node, "cluster", "token", "revoke", used["id"]))
    assert token[-20:] not in refusal(run_admin(node, "cluster", "token", "revoke", token))
    admin_output(node, "cluster", "token", "revoke", unused["id"].upper())
    assert "there is no token" in refusal(run_admin(node, "cluster", "token", "revoke", unused["id"]))
    assert "RevokeJoinToken" in admin_output(node, "audit", "search", "--action", "RevokeJoinToken")

    api, peer = (f"127.0.0.1:{port}" for port in free_ports(2))
    options = ("--data-dir", tmp_path / "late", "--listen", api, "--peer-listen", peer, "--join", node.peer_address)
    assert conclave("serve", *options, CONCLAVE_JOIN_TOKEN=token).returncode == 1
    assert len(admin_json(node, "cluster", "members")[0]["nodes"]) == 2
