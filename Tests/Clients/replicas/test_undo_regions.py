"""`conclave operator undo` sees what another region has written, and works in the present primary."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from support.functions import Invocation, register
from support.identities import client_with_credentials
from support.keys import outcome
from support.marks import LONG
from support.node import Node
from support.operator import conclave
from support.regions import AWAY, Regions, share_accounts
from support.running import running_regions
from support.snapshots import schedule, wait_until_shipped
from support.standby import wait_for_value
from support.standby_access import create_user
from support.standby_rotation import promote, rotated_secret, wait_for_copies
from support.switch_over import switch_over
from support.undo import POLICY, TAGS, destroy, moment, notes, parameter_value, put, secret_value, undo, undo_arguments

pytestmark = [pytest.mark.about("replicas", "backups"), LONG]

EVERYTHING = {"Effect": "Allow", "Action": "*", "Resource": "*"}


@pytest.fixture
def regions(tmp_path: Path) -> Iterator[Regions]:
    """A primary and its standby, both audited and with a continuous backup."""
    (tmp_path / "backups").mkdir()
    with running_regions(
        tmp_path, options=("--snapshot-directory", str(tmp_path / "backups"), "--audit", "true")
    ) as made:
        share_accounts(made)
        made.region_command(made.home, "standby", "add", AWAY)
        for node in made.nodes:
            schedule(node, "--every", "1d")
            wait_until_shipped(node)
        yield made


def switch(regions: Regions, source: Node, target: Node) -> None:
    regions.wait_until_delivered(source)
    done = switch_over(source, target)
    assert done.returncode == 0, done.stdout + done.stderr
    regions.wait_until_delivered(target)


def rotate(node: Node, name: str, function: str) -> None:
    node.client().rotate_secret(SecretId=name)
    for _ in range(4):
        Invocation(node, function.split(":")[-1]).perform_step("rotated").end()


def actions(items: dict[str, dict]) -> dict[str, str]:
    return {name: item["action"] for name, item in items.items()}


@pytest.mark.parametrize("takeover", ["switch-over", "promotion"])
def test_new_primary_undoes_each_kind_of_change_by_its_author(regions: Regions, takeover: str) -> None:
    home, away = regions.home, regions.away
    sm, ssm = home.client(), home.client(service="ssm")
    script = create_user(regions, "script", EVERYTHING)
    secrets = ["overwritten", "described", "scheduled", "deleted", "other", "untouched"]
    parameters = ["/p/overwritten", "/p/deleted", "/p/other"]
    for name in secrets:
        sm.create_secret(Name=name, SecretString="good", Description="good")
    for name in parameters:
        put(ssm, name, "good")
    regions.wait_until_delivered(home)
    since = moment()
    sm.put_resource_policy(SecretId="deleted", ResourcePolicy=POLICY)
    destroy(sm, "other")
    put(ssm, "/p/other", "wanted")
    regions.wait_until_delivered(home)
    sm, ssm = client_with_credentials(home, script), client_with_credentials(home, script, "ssm")
    for value in ("bad", "worse"):
        sm.put_secret_value(SecretId="overwritten", SecretString=value)
        put(ssm, "/p/overwritten", value)
    sm.update_secret(SecretId="described", Description="bad")
    sm.delete_secret(SecretId="scheduled")
    destroy(sm, "deleted")
    ssm.delete_parameter(Name="/p/deleted")
    regions.wait_until_delivered(home)
    assert undo(away, since) == {}

    if takeover == "promotion":
        home.kill()
        promote(regions, away, home.region)
    else:
        switch(regions, home, away)
        done = conclave(*undo_arguments(home, since, "--yes"))
        assert f": 8. To undo that, run this command in {AWAY}," in done.stdout and "Restored" not in done.stdout
    for options in ([], ["--versions-only"]):
        assert "run this command in" not in conclave(*undo_arguments(away, since, "--dry-run", *options)).stdout

    assert actions(undo(away, since, "--principal", script["Arn"])) == {
        **dict.fromkeys(["overwritten", "described", "scheduled", "/p/overwritten"], "revert"),
        **dict.fromkeys(["deleted", "/p/deleted"], "recreate"),
    }
    assert outcome(away.client().describe_secret, SecretId="other") == "ResourceNotFoundException"
    assert actions(undo(away, since)) == {"other": "recreate", "/p/other": "revert"}
    assert {secret_value(away, name) for name in secrets} == {"good"}
    assert {parameter_value(away, name) for name in parameters} == {"good"}
    assert away.client().describe_secret(SecretId="described")["Description"] == "good"
    assert away.client().get_resource_policy(SecretId="deleted")["ResourcePolicy"] == POLICY
    if takeover == "switch-over":
        wait_for_value(home, "deleted", "good")


def test_password_that_another_region_rotated_is_kept(regions: Regions) -> None:
    home, away = regions.home, regions.away
    function = register(home)
    names = ["kept", "overwritten"]
    for name in names:
        rotated_secret(home, name, function)
    wait_for_copies(regions)
    since = moment()
    home.client().tag_resource(SecretId="kept", Tags=TAGS)
    switch(regions, home, away)
    for name in names:
        rotate(away, name, function)
    regions.wait_until_delivered(away)
    away.client().put_secret_value(SecretId="overwritten", SecretString="bad")
    switch(regions, away, home)

    items = undo(home, since)
    assert [secret_value(home, name) for name in names] == ["rotated"] * 2
    assert items["kept"]["notes"] == ["a rotation changed it"]


def test_changes_that_arrive_together_are_named(regions: Regions) -> None:
    home, away = regions.home, regions.away
    sm = home.client()
    script = create_user(regions, "script", EVERYTHING)
    function = register(home)
    rotated_secret(home, "rotated", function)
    for name in ("late", "twice", "retired", "spanning", "shared", "narrowed"):
        sm.create_secret(Name=name, SecretString="first")
    regions.wait_until_delivered(home)
    regions.region_command(home, "pause", AWAY)
    for name in ("late", "twice", "spanning"):
        sm.put_secret_value(SecretId=name, SecretString="good")
    destroy(sm, "retired")
    since = moment()
    rotate(home, "rotated", function)
    for name in ("spanning", "shared", "rotated"):
        sm.put_secret_value(SecretId=name, SecretString="later")
    client_with_credentials(home, script).put_secret_value(SecretId="shared", SecretString="bad")
    sm.put_resource_policy(SecretId="narrowed", ResourcePolicy=POLICY)
    destroy(sm, "narrowed")
    regions.region_command(home, "resume", AWAY)
    regions.wait_until_delivered(home)
    home.kill()
    promote(regions, away, home.region)
    away.client().put_secret_value(SecretId="twice", SecretString="bad")

    plan = conclave(*undo_arguments(away, since, "--dry-run", "--format", "json", "--principal", script["Arn"]))
    items = {item["name"]: item for item in json.loads(plan.stdout)["items"]}
    assert items["shared"]["action"] == "leave" and "several authors" in notes(items["shared"])
    items = undo(away, since)
    for name, action, phrase in (
        ("late", "leave", "arrived after"),
        ("twice", "revert", "arrived after"),
        ("retired", "leave", "arrived after"),
        ("spanning", "revert", "lagged"),
        ("narrowed", "recreate", "may not have reached"),
        ("rotated", "leave", "--versions-only"),
    ):
        assert items[name]["action"] == action and phrase in notes(items[name]), items[name]
    undo(away, since, "--versions-only", "--prefix", "rotated")
    assert [secret_value(away, name) for name in ("late", "rotated")] == ["good", "rotated"]
