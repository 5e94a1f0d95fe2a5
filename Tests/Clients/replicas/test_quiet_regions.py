"""Replication causes no state commits while a cluster is only read."""

from __future__ import annotations

import pytest

from support.audit import wait_until_anchored
from support.marks import LONG
from support.regions import AWAY
from support.standby import wait_for_value
from support.waiting import wait_for

pytestmark = pytest.mark.about("audit", "replicas")


@LONG
def test_anchors_force_no_commit_in_a_primary_or_its_standby(standby):
    standby.region_command(standby.home, "standby", "add", AWAY, "--prefix", "prod/")
    standby.home.client().create_secret(Name="prod/a", SecretString="1")
    wait_for_value(standby.away, "prod/a", "1")
    for node in standby.nodes:
        [state] = node.data.rglob("data.mdb")

        def anchors_without_commit(node=node, state=state):
            before = state.read_bytes()
            for _ in range(4):
                node.client().get_secret_value(SecretId="prod/a")
                wait_until_anchored(node)
            return state.read_bytes() == before

        wait_for(anchors_without_commit, 30, "four anchors that leave the state's file alone")
