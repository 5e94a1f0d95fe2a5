"""A large fleet renews its holds slowly, and a restarted node waits for all of it."""

from __future__ import annotations

import time

import pytest

from support.grants import call
from support.holds import LAPSE_SECONDS, RENEW_SECONDS, Hold
from support.marks import LONG
from support.node import Node, new_name
from support.running import running_node
from support.waiting import wait_for

pytestmark = [pytest.mark.about("holds"), LONG]


def new_holds(node: Node, count: int) -> list[Hold]:
    created = node.client().create_secret(Name=new_name(), SecretString="first")
    return [Hold(node, (created["ARN"], created["VersionId"])) for _ in range(count)]


def test_only_the_first_hundred_holds_are_renewed_promptly(tmp_path):
    with running_node(tmp_path, options=["--hold-renew-seconds", "20"]) as node:
        holds = new_holds(node, 102)
        assert [hold.send().json["RenewSeconds"] for hold in holds] == [20] * 100 + [160] * 2
        holds[0].release()
        assert [hold.send().json["RenewSeconds"] for hold in (holds[1], holds[100], holds[101])] == [20, 20, 160]


def test_prompt_holds_show_a_restarted_node_that_slow_ones_may_be_missing(tmp_path):
    with running_node(tmp_path) as node:
        holds = new_holds(node, 60)
        node.stop()
        began = time.monotonic()
        node.start(same_port=True)

        def is_complete() -> bool:
            for hold in holds:
                hold.state()
            page = call(node, None, "GetSecretUsage", secret=holds[0].versions[0][0])
            return page["secrets"][0].get("holder_count", 0) >= 50 and page["holders_complete"]

        wait_for(is_complete, 120, "a complete answer", every=2)
        assert time.monotonic() - began >= 7 * RENEW_SECONDS + LAPSE_SECONDS
