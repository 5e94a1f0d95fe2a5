"""Secret rotation continues correctly when the leader is killed."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from support.cluster import Cluster
from support.functions import STEPS, Invocation, call, receive, register, rotation
from support.marks import IS_LONG, LONG, sample
from support.node import new_token
from support.runner import running_runner
from support.stages import labels
from support.waiting import wait_for

pytestmark = pytest.mark.about("rotation")

CLUSTER_OPTIONS = ("--short-schedules", "true")


def kill_leader(cluster: Cluster) -> None:
    """Kills the leader, and restarts it once another node has taken over."""
    leader = cluster.leader()
    leader.kill()
    wait_for(lambda: cluster.leader() is not leader, 60, "another leader", every=0.2)
    leader.start(same_port=True)
    cluster.wait_until_healthy()


@pytest.mark.parametrize(
    ("fatal", "when"),
    sample([pytest.param(step, when) for step in STEPS for when in ("before", "after")], lambda _, when: {when}),
)
def test_each_step_runs_once_when_the_leader_is_killed(
    cluster: Cluster, name: str, value: str, fatal: str, when: str
) -> None:
    """With "before", the leader dies while the step waits for a runner. With "after", it dies when the step's work is
    done but not yet reported.
    """
    sm = cluster.client()
    function = register(cluster.leader(), Timeout=120)
    old = sm.create_secret(Name=name, SecretString="old")["VersionId"]
    token = sm.rotate_secret(SecretId=name, RotationLambdaARN=function)["VersionId"]
    for step in STEPS:
        if (step, when) == (fatal, "before"):
            kill_leader(cluster)
        turn = Invocation(cluster, function)
        assert (
            turn.event["Step"],
            turn.event["ClientRequestToken"],
            sm.get_secret_value(SecretId=name)["VersionId"],
        ) == (step, token, old)
        turn.perform_step(value)
        if (step, when) == (fatal, "after"):
            kill_leader(cluster)
        assert not receive(cluster, function)
        turn.end()
    assert labels(sm, name) == {old: {"AWSPREVIOUS"}, token: {"AWSCURRENT", "AWSPENDING"}}
    assert [event["Kind"] for event in rotation(cluster, name)["Events"]] == [
        "started",
        "stepDone",
        "stepDone",
        "stepDone",
        "succeeded",
    ]


@pytest.mark.timeout(900)
@LONG
def test_each_secret_rotates_once_per_period_across_three_leader_changes(cluster: Cluster, tmp_path) -> None:
    count = 1_000 if IS_LONG else 30
    period = 60 if IS_LONG else 30
    function = register(cluster.leader())
    names = [f"periodic/{number}" for number in range(count)]

    def prepare(name: str) -> None:
        assert (
            cluster.call(
                "CreateSecret", {"Name": name, "SecretString": "first", "ClientRequestToken": new_token()}
            ).status
            == 200
        )
        members = {
            "SecretId": name,
            "RotationLambdaARN": function,
            "RotationRules": {"ScheduleExpression": f"rate({period} seconds)"},
        }
        assert cluster.call("RotateSecret", {**members, "ClientRequestToken": new_token()}).status == 200

    def last_periods() -> list[int]:
        found = []
        page = {"NextToken": None}
        while "NextToken" in page:
            page = call(cluster, "ListRotations", NextToken=page["NextToken"])
            found += [
                int(one.get("LastRotatedDate", 0) // period)
                for one in page["Rotations"]
                if one["Name"].startswith("periodic/")
            ]
        return found

    with running_runner(cluster, tmp_path), ThreadPoolExecutor(4) as pool:
        list(pool.map(prepare, names))
        wait_for(lambda: min(last_periods()), 300, "the first rotations", every=0.5)
        first = int(time.time() // period) + 1
        for number in range(first, first + 3):
            wait_for(
                lambda number=number: max(last_periods()) >= number,
                period + 120,
                "the rotations of a period to begin",
                every=0.5,
            )
            kill_leader(cluster)
        wait_for(lambda: min(last_periods()) >= first + 2, period + 120, "the last rotations", every=0.5)

    for name in names:
        cluster.call("CancelRotateSecret", {"SecretId": name})
        made = cluster.call("ListSecretVersionIds", {"SecretId": name, "IncludeDeprecated": True}).json["Versions"]
        periods = [int(version["CreatedDate"] // period) for version in made[1:]]
        assert len(periods) == len(set(periods)) > 1, (name, periods)
        # No period is skipped. On a busy machine a rotation may end in a later period than it began, so count from its
        # end.
        events = [event for event in rotation(cluster, name)["Events"] if event["Kind"] != "stepDone"]
        pauses = [
            started["Date"] // period - ended["Date"] // period
            for ended, started in zip(events, events[1:])
            if (ended["Kind"], started["Kind"]) == ("succeeded", "started")
        ]
        assert set(pauses) == {1}, (name, events)
