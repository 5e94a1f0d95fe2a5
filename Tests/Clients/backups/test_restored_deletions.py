"""A restored cluster pauses scheduled deletions until `conclave rotation resume`. Deletions that are overdue by then
run seven days later.
"""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from harness.clock import LIBRARY
from support.clock import jump_clock, start_with_fake_clock
from support.copies import OldSnapshot, command_output
from support.deletions import call, existing_kinds, expiration, schedule_deletions
from support.findings import SECONDS, findings_with_code
from support.marks import LONG, long_cases
from support.node import Node, new_value
from support.operator import conclave
from support.parameters import arn, get, put
from support.waiting import wait_for

pytestmark = pytest.mark.about("backups", "parameterstore", "kms", "secrets")


@pytest.fixture
def restore(tmp_path: Path) -> Iterator[Callable[[Node], Node]]:
    """Returns a function that saves a snapshot of a node and restores it as a new cluster, without starting it."""
    snapshots: list[OldSnapshot] = []

    def make(node: Node) -> Node:
        snapshots.append(OldSnapshot(node, tmp_path / "saved"))
        return snapshots[-1].restore()

    yield make
    for snapshot in snapshots:
        snapshot.end()


def resume(node: Node) -> dict:
    return json.loads(command_output(node, "rotation", "resume", "--format", "json"))


@pytest.mark.parametrize("release", ["this release", *long_cases("0.9.0", "0.10.0", "0.11.0", "0.12.0")])
def test_an_expired_parameter_can_be_read_from_a_restored_cluster(make_node, restore, stored_case, release):
    if release == "this release":
        original = make_node().start()
        due = datetime.now(UTC) + timedelta(seconds=3)
        value = put(original.client(service="ssm"), "/expired", Tier="Advanced", Policies=expiration(due))
        copy = restore(original)
        wait_for(lambda: datetime.now(UTC) > due, SECONDS, "the expiration")
    else:
        case = stored_case("expired-parameter")
        (copy,) = (node for node in case.nodes if node.directory.name == release)
        command_output(copy, "operator", "snapshot", "restore", copy.directory / "snapshot")
        value = case.recorded["value"]
    # A new leader enforces parameter policies immediately, so an unpaused expiration would delete the parameter now.
    ssm = copy.start().client(service="ssm")
    assert get(ssm, "/expired")["Value"] == value

    resumed = resume(copy)
    assert (resumed["done"], resumed["overdue"]) == (True, [{"kind": "parameter", "arn": arn(copy, "/expired")}])
    assert datetime.fromisoformat(resumed["deleted_at"]).timestamp() == pytest.approx(time.time() + 7 * 86_400, abs=60)
    assert get(ssm, "/expired")["Value"] == value
    put(ssm, "/expired", Policies="[{}]")
    assert resume(copy) == {"done": True}


@LONG
def test_resume_fails_if_the_node_has_nowhere_to_save_backups(make_node, restore, tmp_path):
    original = make_node(options=["--snapshot-directory", str(tmp_path)]).start()
    command_output(original, "operator", "snapshot", "schedule", "--every", "6h")
    copy = restore(original).start()
    done = conclave("operator", "resume", "--yes", "--data-dir", copy.data)
    assert done.returncode == 1 and "Backups are resumed" not in done.stdout
    assert "cannot save backups: this node has no snapshot-directory" in done.stderr


@LONG
@pytest.mark.timeout(300)
@pytest.mark.skipif(LIBRARY is None, reason="libfaketime is missing: apt-get install faketime")
def test_overdue_deletions_wait_for_the_resume_and_seven_more_days(own_node, restore):
    overdue = schedule_deletions(own_node, "overdue")
    rescued = schedule_deletions(own_node, "rescued")
    # The task that deletes keys also rotates them, so this key's rotation shows that the task has run.
    rotating = call(own_node, "kms", "CreateKey")["KeyMetadata"]["Arn"]
    call(own_node, "kms", "EnableKeyRotation", KeyId=rotating, RotationPeriodInDays=90)
    copy = restore(own_node)
    all_kinds = set(overdue)
    own_node.stop()
    # The jumps stand for days that pass.
    copy.options.append("--follow-clock-jumps")
    start_with_fake_clock(copy)

    def advance_to(day: int) -> None:
        jump_clock(copy, day)
        copy.skew = timedelta(days=day)

    advance_to(91)
    wait_for(
        lambda: call(copy, "kms", "ListKeyRotations", KeyId=rotating)["Rotations"],
        SECONDS,
        "the key's rotation",
        every=0.5,
    )
    assert existing_kinds(copy, overdue) == existing_kinds(copy, rescued) == all_kinds
    assert (
        "no scheduled deletion"
        in wait_for(lambda: findings_with_code(copy, "rotation-paused"), SECONDS, "the pause's finding", every=0.5)[0][
            "text"
        ]
    )
    due_on_day_98 = schedule_deletions(copy, "later")

    advance_to(93)
    resumed = resume(copy)
    assert sorted((one["kind"], one["arn"]) for one in resumed["overdue"]) == sorted(
        [*overdue.items(), *rescued.items()]
    )
    assert datetime.fromisoformat(resumed["deleted_at"]).timestamp() == pytest.approx(
        time.time() + 100 * 86_400, abs=60
    )
    [finding] = wait_for(lambda: findings_with_code(copy, "deletions-overdue"), SECONDS, "the finding", every=0.5)
    assert (
        finding["severity"] == "warning"
        and resumed["deleted_at"] in finding["text"]
        and "conclave rotation resume" in finding["advice"]
    )

    advance_to(99)
    wait_for(
        lambda: not existing_kinds(copy, due_on_day_98),
        SECONDS,
        "the deletions that fell due after the resume",
        every=0.5,
    )
    assert existing_kinds(copy, overdue) == existing_kinds(copy, rescued) == all_kinds
    call(copy, "secretsmanager", "RestoreSecret", SecretId=rescued["secret"])
    call(copy, "kms", "CancelKeyDeletion", KeyId=rescued["key"])
    call(copy, "ssm", "PutParameter", Name="rescued", Value=new_value(), Overwrite=True, Policies="[{}]")
    # A second resume lists the remaining deletions, and does not extend the deadline.
    text = command_output(copy, "rotation", "resume")
    assert (
        resumed["deleted_at"] in text
        and all(one in text for one in overdue.values())
        and not any(one in text for one in rescued.values())
    )

    advance_to(101)
    wait_for(lambda: not existing_kinds(copy, overdue), SECONDS, "the overdue deletions", every=0.5)
    assert existing_kinds(copy, rescued) == all_kinds
    wait_for(lambda: not findings_with_code(copy, "deletions-overdue"), SECONDS, "the finding to end", every=0.5)
