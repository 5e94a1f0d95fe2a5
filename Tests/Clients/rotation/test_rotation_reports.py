"""The rotation reports that the console uses: a schedule's next dates, troubled rotations, and the list of runners."""

from __future__ import annotations

import time
from datetime import UTC, datetime

import pytest

from support.functions import Invocation, call, raw_call, receive, register, rotation
from support.marks import LONG
from support.node import new_name, new_token, new_value

pytestmark = pytest.mark.about("rotation")


def new_secret(node):
    return node.client().create_secret(Name=new_name(), SecretString=new_value())["Name"]


def planned_rotations(node, secret, **members):
    return call(node, "DescribeRotationSchedule", SecretId=secret, **members)["Rotations"]


@pytest.mark.parametrize(
    "rules",
    [
        {"AutomaticallyAfterDays": 30},
        {"ScheduleExpression": "rate(30 hours)", "Duration": "6h"},
        {"ScheduleExpression": "cron(0 2 ? 1/3 SUN#1 *)"},
    ],
)
def test_first_previewed_date_matches_the_scheduled_rotation(node, rules):
    secret = new_secret(node)
    before = planned_rotations(node, secret, RotationRules=rules)
    assert rotation(node, secret)["State"] == "off"
    function = register(node)
    node.client().rotate_secret(
        SecretId=secret, RotationLambdaARN=function, RotationRules=rules, RotateImmediately=False
    )
    Invocation(node, function).end()
    found = rotation(node, secret)
    # The hour may have changed between the calls, so accept the preview from before or after.
    firsts = [before[0], planned_rotations(node, secret, RotationRules=rules)[0]]
    assert (found["NextTryDate"], found["NextRotationDate"]) in [
        (first["Date"], first["WindowEnd"]) for first in firsts
    ]
    assert planned_rotations(node, secret, RotateImmediately=False)[0]["Date"] == found["NextTryDate"]


def test_schedule_preview_lists_consecutive_windows(node):
    secret = new_secret(node)
    dates = planned_rotations(
        node, secret, RotationRules={"ScheduleExpression": "cron(0 16 ? * SAT *)", "Duration": "2h"}
    )
    starts = [each["WindowStart"] for each in dates]
    assert f"{datetime.fromtimestamp(starts[0], UTC):%a %H:%M}" == "Sat 16:00" and starts[0] > time.time() - 60
    assert starts == [starts[0] + week * 7 * 86_400 for week in range(5)]
    assert all(
        each["WindowStart"] <= each["Date"] <= each["WindowStart"] + 3_600 == each["WindowEnd"] - 3_599
        for each in dates
    )
    assert planned_rotations(node, secret) == []
    refused = raw_call(
        node, "DescribeRotationSchedule", SecretId=secret, RotationRules={"ScheduleExpression": "cron(0 0 30 FEB ? *)"}
    )
    assert refused.message == "Invalid rotation schedule. No year has such a day."


def test_troubled_filter_lists_only_failing_rotations(node):
    (failing, broken), (healthy, working) = [(new_secret(node), register(node)) for _ in range(2)]
    node.client().rotate_secret(
        SecretId=failing, RotationLambdaARN=broken, RotationRules={"AutomaticallyAfterDays": 30}
    )
    node.client().rotate_secret(
        SecretId=healthy, RotationLambdaARN=working, RotationRules={"AutomaticallyAfterDays": 30}
    )
    Invocation(node, broken).end("refused")
    found = {each["Name"]: each for each in call(node, "ListRotations", Troubled=True)["Rotations"]}
    assert (
        healthy not in found and found[failing]["FailingSince"] <= time.time() + 60 and "Events" not in found[failing]
    )
    assert "FailingSince" not in rotation(node, healthy)
    assert b"InvalidNextToken" in raw_call(node, "ListRotations", Troubled=True, NextToken="a").body
    for secret in (failing, healthy):
        node.client().cancel_rotate_secret(SecretId=secret)
    assert failing not in [each["Name"] for each in call(node, "ListRotations", Troubled=True)["Rotations"]]


@LONG
def test_every_node_lists_the_runners_of_all_nodes(cluster):
    first, second, third = cluster.nodes
    assert call(third, "ListRunners") == {"Runners": [], "Complete": True}
    function = register(first)
    first.client().rotate_secret(SecretId=new_secret(first), RotationLambdaARN=function)
    turn = Invocation(first, function)
    receive(second, function)
    (runner,) = call(third, "ListRunners")["Runners"]
    assert runner.pop("SecondsSinceSeen") < 30 and runner.pop("Caller").endswith(":root")
    assert runner == {"Name": "by-hand", "Running": 1, "Functions": [function.split(":")[-1]]}
    turn.end("refused")
    assert call(third, "ListRunners")["Runners"][0]["Running"] == 0

    for number in range(110):
        call(
            second,
            "ReceiveInvocations",
            ReceiptId=new_token(),
            Runner=f"runner-{number}",
            SupportsLoginShapes=True,
            Functions=[f"{each:064}" for each in range(40)],
        )
    found = call(third, "ListRunners")
    assert found["Complete"] and len(found["Runners"]) == 100
    assert all(
        each["MoreFunctions"] and len(each["Functions"]) == 30 for each in found["Runners"] if each["Name"] != "by-hand"
    )

    follower = next(node for node in (first, second) if node is not cluster.leader())
    follower.kill()
    assert not call(third, "ListRunners")["Complete"]


def test_a_runner_before_the_last_release_is_refused_and_claims_nothing(node):
    function = register(node)
    node.client().rotate_secret(SecretId=new_secret(node), RotationLambdaARN=function)
    poll = {"ReceiptId": new_token(), "Functions": [function.split(":")[-1]], "SupportsRevisions": True}
    refused = raw_call(node, "ReceiveInvocations", **poll)
    assert refused.code == "InvalidRequestException" and "too old" in refused.message
    assert Invocation(node, function).event["Step"] == "createSecret"
