"""The finding `task-failing`, for background tasks that really fail."""

from __future__ import annotations

from contextlib import contextmanager

import pytest

from support.findings import (
    SECONDS,
    WATCHED,
    finding_log_lines,
    findings_with_code,
    wait_for_finding,
    wait_for_no_finding,
    warnings,
)
from support.marks import LONG
from support.operator import conclave
from support.seals import add_shares, operator, seals, stdout_of
from support.waiting import wait_for

pytestmark = [pytest.mark.about("kernel"), LONG]

CLUSTER_OPTIONS = WATCHED
CODE = "task-failing"


@contextmanager
def unwritable_keyring(node):
    """Puts a directory in the file's place, since permissions would not stop root."""
    keyring = node.data / "keyring"
    saved = keyring.rename(node.data.parent / "saved-keyring")
    keyring.mkdir()
    try:
        yield
    finally:
        keyring.rmdir()
        saved.rename(keyring)


def failure_count(node, task):
    return sum("a background task failed" in line and task in line for line in node.log.read_text().splitlines())


def test_failing_task_of_a_follower_shows_on_every_node_until_it_succeeds(cluster):
    leader, (follower, _) = cluster.leader_and_others()
    subject = f"node {cluster.number(follower)}"
    with unwritable_keyring(follower):
        add_shares(leader)
        finding = wait_for_finding(leader, CODE, subject, seen_by=[follower])
        assert "cannot update its seals" in finding["text"] and "keyring" in finding["text"]
        for node in cluster.nodes:
            assert [shown["text"] for shown in findings_with_code(node, CODE)] == [finding["text"]]
        assert failure_count(follower, "update its seals") == 1
    wait_for_no_finding(leader, CODE, subject, seen_by=[follower])
    assert "shares" in seals(follower)


def test_failure_of_a_leader_task_ends_with_the_leadership(cluster):
    leader, (successor, _) = cluster.leader_and_others()

    def fails_only_as_a_member():
        text = "".join(finding["text"] for finding in findings_with_code(successor, CODE))
        return "do its part of the key rotation" in text and "lead the key rotation" not in text

    with unwritable_keyring(leader):
        stdout_of(operator(leader, "rotate-keys", "--no-wait"))
        assert "cannot lead the key rotation" in wait_for_finding(successor, CODE, seen_by=[leader])["text"]
        cluster.program.transfer(leader.data, cluster.number(successor))
        wait_for(fails_only_as_a_member, SECONDS, "the former leader to fail as a member", every=1)
    wait_for_no_finding(successor, CODE, seen_by=[leader])


def test_tasks_that_fail_without_a_majority_add_no_finding(cluster):
    survivor, *others = cluster.nodes
    # While the trail is off, each node asks a majority every second whether it still is.
    stdout_of(conclave("audit", "disable", "--data-dir", survivor.data))
    survivor.stop()
    survivor.log_level = "debug"
    survivor.start(same_port=True)
    cluster.wait_until_healthy()
    earlier_lines = finding_log_lines(survivor, CODE)
    for node in others:
        node.kill()
    wait_for_finding(survivor, "no-majority")
    task = "confirm whether the audit trail is on"
    # Each attempt waits for a timeout, so these outlast the finding's grace period.
    count = failure_count(survivor, task) + 4
    wait_for(lambda: failure_count(survivor, task) >= count, 90, "the task to keep failing", every=1)
    for node in others:
        node.start(same_port=True)
    cluster.wait_until_healthy()
    stdout_of(conclave("audit", "enable", "--data-dir", survivor.data))
    wait_for(lambda: not warnings(survivor), 60, "all warnings to end", every=1)
    assert finding_log_lines(survivor, CODE) == earlier_lines
