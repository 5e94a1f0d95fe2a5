"""Sets up rotations under a standby rule, and takes them over."""

from __future__ import annotations

import json
from typing import Any

from support.copies import command_output, run
from support.findings import wait_for_finding
from support.functions import (
    make_role,
    register,
)
from support.node import Node
from support.regions import AWAY, Regions
from support.standby import wait_for_value

CONFLICT = "standby-function-conflict"


def rotated_secret(node: Node, name: str, function: str, schedule: str = "rate(30 days)") -> str:
    """Creates a secret with an idle rotation, and returns its ARN."""
    client = node.client()
    arn: str = client.create_secret(Name=name)["ARN"]
    rules = {"ScheduleExpression": schedule}
    client.rotate_secret(SecretId=arn, RotationLambdaARN=function, RotationRules=rules, RotateImmediately=False)
    client.put_secret_value(SecretId=arn, SecretString="first")
    return arn


def wait_for_copies(regions: Regions) -> None:
    """Waits until the standby has the secrets, and copies of the functions that exist by now.

    The Lambda API does not show copies, so this adds a function that conflicts with one of the standby's. Functions are
    sent in descending order of their names, so this one arrives last.
    """
    role = make_role(regions.home)
    rotated_secret(regions.home, "prod/marker", register(regions.home, FunctionName="a-marker", Role=role))
    wait_for_value(regions.away, "prod/marker", "first")
    register(regions.away, FunctionName="a-marker", Role=role, variables={"REGION": AWAY})
    wait_for_finding(regions.away, CONFLICT)
    regions.home.client().cancel_rotate_secret(SecretId="prod/marker")
    regions.away.client(service="lambda").delete_function(FunctionName="a-marker")
    regions.wait_until_delivered(regions.home)


def promote(regions: Regions, node: Node, former: str) -> None:
    regions.region_command(node, "promote", "--from", former, "--accept-data-loss")


def resume(node: Node, *options: str) -> Any:
    """Returns the JSON of `rotation resume`, and checks that it fails exactly if a rotation does not run."""
    done = run(node, "rotation", "resume", "--format", "json", *options)
    assert done.stdout, done.stderr
    output = json.loads(done.stdout)
    awaited = set(output.get("awaited_regions", []))
    if awaited:
        regions = json.loads(command_output(node, "region", "list", "--format", "json"))["regions"]
        awaited -= {row["region"] for row in regions if row["state"] == "paused"}
    is_waiting = "--no-wait" not in options and (output.get("login_problems") or awaited)
    assert done.returncode == bool(output.get("dormant") or is_waiting), done.stdout + done.stderr
    return output
