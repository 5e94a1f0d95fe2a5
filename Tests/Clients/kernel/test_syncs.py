"""A response waits for the fsync of its log entry and audit record. Killing a node cannot test this, because the page
cache survives.
"""

from __future__ import annotations

import pytest

from harness.syncs import failing_syncs
from support.node import new_token, new_value
from support.wire import Closed

pytestmark = pytest.mark.about("kernel", "audit")


@pytest.mark.parametrize(("suffix", "operation"), [(".wal", "PutSecretValue"), (".records", "GetSecretValue")])
def test_no_call_succeeds_while_its_sync_fails(make_node, tmp_path, suffix, operation):
    trigger = tmp_path / "trigger"
    node = make_node().start(environment=failing_syncs(suffix, trigger))
    node.client().create_secret(Name="s", SecretString=new_value())

    def status():
        try:
            return node.call(
                operation, {"SecretId": "s", "SecretString": new_value(), "ClientRequestToken": new_token()}
            ).status
        except (Closed, OSError):
            return "the node stopped"

    assert status() == 200
    trigger.touch()
    assert status() in (500, 503, "the node stopped")
    node.kill()
