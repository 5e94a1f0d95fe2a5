"""Findings about seals, backups, rotations and roles that take time to appear. One node has all the faults at once, so
the waits overlap.

Other findings are checked by the tests that cause their faults: test_backups, test_regions, test_database_rotation and
others.
"""

from __future__ import annotations

import shlex
from collections.abc import Iterator
from pathlib import Path

import pytest

from support.findings import (
    SECONDS,
    WATCHED,
    findings_with_code,
    run_advice,
    status,
    wait_for_finding,
    wait_for_no_finding,
)
from support.functions import policy, register
from support.marks import LONG
from support.node import ACCOUNT, Node, new_value
from support.operator import conclave
from support.runner import running_runner
from support.seals import operator, stdout_of
from support.snapshots import schedule
from support.terminal import run_in_terminal
from support.waiting import wait_for

pytestmark = [pytest.mark.about("seals", "backups", "rotation", "iam"), LONG]

EVERYBODY = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": "*"}}
PROVIDER = {
    "Effect": "Allow",
    "Action": "sts:AssumeRoleWithWebIdentity",
    "Principal": {"Federated": f"arn:aws:iam::{ACCOUNT}:oidc-provider/id.example.org"},
}


# A node with open roles, a rotation without a runner, a lost seal key and a missing snapshot directory.
class FaultyNode:
    def __init__(self, directory: Path) -> None:
        self.snapshots = directory / "snapshots"
        self.away = directory / "unmounted"
        self.key = directory / "outside.key"
        self.snapshots.mkdir()
        self.node = Node(
            directory / "node",
            options=[*WATCHED, "--short-schedules", "true", "--snapshot-directory", str(self.snapshots)],
        )

    def begin(self) -> None:
        node = self.node
        node.init()
        client = node.start().client()
        iam = node.client(service="iam")
        wait_for(lambda: findings_with_code(node, "backup-unscheduled"), SECONDS, "the first findings")
        self.fresh = status(node)["findings"]

        self.secret = client.create_secret(Name="waits", SecretString=new_value())["ARN"]
        client.rotate_secret(
            SecretId=self.secret,
            RotationLambdaARN=register(node),
            RotationRules={"ScheduleExpression": "rate(5 seconds)"},
        )
        self.roles = [
            iam.create_role(RoleName=name, AssumeRolePolicyDocument=policy(trust))["Role"]["Arn"]
            for name, trust in (("accounts", EVERYBODY), ("subjects", PROVIDER))
        ]

        run_advice(wait_for_finding(node, "backup-unscheduled"))
        wait_for(lambda: "proved_at" in schedule(node), SECONDS, "a snapshot and its proof")
        self.snapshots.rename(self.away)

        advice = wait_for_finding(node, "seal-key-with-data")["advice"]
        for command in advice.replace("FILE", str(self.key)).replace("ITS_DIRECTORY", str(node.data)).split(" && "):
            stdout_of(conclave(*shlex.split(command)[1:]))
        self.key.rename(self.key.with_suffix(".lost"))


@pytest.fixture(scope="module")
def node_with_faults(tmp_path_factory: pytest.TempPathFactory) -> Iterator[FaultyNode]:
    faulty_node = FaultyNode(tmp_path_factory.mktemp("troubled"))
    try:
        faulty_node.begin()
        yield faulty_node
    finally:
        faulty_node.node.end()


def test_new_node_has_only_advice_findings_which_clear_when_followed(node_with_faults: FaultyNode) -> None:
    assert {finding["severity"] for finding in node_with_faults.fresh} == {"advice"}
    for code in ("backup-unscheduled", "seal-key-with-data"):
        wait_for_no_finding(node_with_faults.node, code)


def test_roles_that_trust_everyone_raise_findings(node_with_faults: FaultyNode) -> None:
    node = node_with_faults.node
    (accounts, subjects) = node_with_faults.roles
    assert "Every account" in wait_for_finding(node, "role-open", accounts)["text"]
    finding = wait_for_finding(node, "role-open", subjects)
    assert (
        "id.example.org:sub" in finding["text"]
        and "update-assume-role-policy --role-name subjects " in finding["advice"]
    )
    iam = node.client(service="iam")
    iam.delete_role(RoleName="accounts")
    closed = policy({**PROVIDER, "Condition": {"StringEquals": {"id.example.org:sub": "app"}}})
    iam.update_assume_role_policy(RoleName="subjects", PolicyDocument=closed)
    wait_for_no_finding(node, "role-open")


def test_missing_key_of_the_only_seal_raises_a_critical_finding(node_with_faults: FaultyNode) -> None:
    finding = wait_for_finding(node_with_faults.node, "seal-failing", "seal outside of node 1")
    assert (
        finding["severity"] == "critical" and "put it back" in finding["text"] and "do not restart" in finding["text"]
    )
    assert operator(node_with_faults.node, "seal", "check").returncode == 1
    node_with_faults.key.with_suffix(".lost").rename(node_with_faults.key)
    run_advice(finding, node_with_faults.node)
    wait_for_no_finding(node_with_faults.node, "seal-failing")


def test_missing_snapshot_directory_raises_a_finding(node_with_faults: FaultyNode) -> None:
    finding = wait_for_finding(node_with_faults.node, "backup-missing", "node 1")
    assert "No such file" in finding["text"]
    node_with_faults.away.rename(node_with_faults.snapshots)
    assert "could not" not in run_advice(finding, node_with_faults.node)
    wait_for_no_finding(node_with_faults.node, "backup-missing")


def test_a_rotation_without_a_runner_becomes_overdue(node_with_faults: FaultyNode, tmp_path: Path) -> None:
    node = node_with_faults.node
    assert (
        wait_for_finding(node, "rotation-overdue", node_with_faults.secret)["advice"]
        == f"conclave rotation show {node_with_faults.secret}"
    )
    assert (
        wait_for_finding(node, "rotation-no-runner", f"account {ACCOUNT}")["advice"]
        == "conclave function runner --work-dir ~/conclave-runner"
    )
    assert "\x1b[33mwaiting\x1b[0m" in run_in_terminal(
        "rotation", "list", **{**node.client_environment(), "TERM": "xterm", "NO_COLOR": ""}
    )
    with running_runner(node, tmp_path):
        for code in ("rotation-no-runner", "rotation-overdue"):
            wait_for_no_finding(node, code)
