"""`sign-in grant` and `sign-in revoke` never undo each other, through whichever nodes they run."""

from __future__ import annotations

import json
import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from support.marks import LONG
from support.node import new_name
from support.sign_in_roles import administer, trust_policy

pytestmark = pytest.mark.about("signin")


@LONG
def test_grants_and_revocations_at_once_all_take_effect(mfa_cluster):
    role, nodes = new_name("role-"), mfa_cluster.nodes

    def run_at_once(edits: list[tuple[str, int]]) -> set[int]:
        def run(edit: tuple[str, int]) -> None:
            verb, number = edit
            done = administer(nodes[number % len(nodes)], verb, "--role", role, "--group", f"team-{number}")
            assert done.returncode == 0, done.stderr

        with ThreadPoolExecutor(len(edits)) as pool:
            list(pool.map(run, edits))
        return set(map(int, re.findall(r"team-(\d+)", json.dumps(trust_policy(nodes[0], role)))))

    # The role does not exist yet, so the first commands also compete to create it.
    held = set(range(6))
    assert run_at_once([("grant", number) for number in held]) == held
    for _ in range(3):
        added = {number + 6 for number in held}
        assert run_at_once([edit for number in held for edit in (("revoke", number), ("grant", number + 6))]) == added
        held = added
