"""This build finishes the recoveries that a release has begun. `support.samples.recoveries` describes each."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from support.admin import admin_json, admin_output
from support.identities import client_with_credentials
from support.keys import new_account_root, outcome
from support.marks import LONG, long_cases
from support.node import Node
from support.regions import ARRIVES_SECONDS
from support.release import FIXTURES, RELEASED_LEVEL, unpack
from support.samples.nodes import check_replay, region_nodes
from support.samples.recoveries import SCENARIOS, wait_for_code
from support.samples.reports import recovery, without_new_members
from support.standby import secret_value, wait_for_value
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel", "replicas")

# Samples have recoveries from level 10 on.
VERSIONS = [f"0.{level + 1}.0" for level in range(10, RELEASED_LEVEL + 1)]
Scenario = Callable[[str], list[Node]]


@pytest.fixture(params=[*long_cases(*VERSIONS[:-1]), VERSIONS[-1]])
def scenario(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Scenario]:
    """Yields a function that returns a scenario's nodes, not yet started."""
    unpack(FIXTURES / f"{request.param}.tar.xz", tmp_path)
    with ExitStack() as stack:
        yield lambda name: stack.enter_context(region_nodes(tmp_path / "recoveries" / name, SCENARIOS[name][1]))


def recorded(node: Node) -> dict:
    return json.loads((node.directory.parent / "told.json").read_text())[node.region]


def access_key_ids(node: Node, user: str) -> list[str]:
    keys = node.client(service="iam").list_access_keys(UserName=user)["AccessKeyMetadata"]
    return [key["AccessKeyId"] for key in keys if key["Status"] == "Active"]


def wait_for_user(node: Node, user: str) -> None:
    iam = node.client(service="iam")
    wait_for(lambda: outcome(iam.get_user, UserName=user) == "ok", ARRIVES_SECONDS, f"the user {user}")


@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=() if name == "held-resume" else LONG) for name in SCENARIOS]
)
def test_replaying_an_old_recovery_gives_the_same_state_hash(scenario: Scenario, name: str) -> None:
    for node in scenario(name):
        check_replay(node, recorded(node))
        node.kill()


@LONG
@pytest.mark.parametrize("name", SCENARIOS)
def test_old_recovery_survives_the_upgrade_and_a_key_rotation(scenario: Scenario, name: str) -> None:
    for node in scenario(name):
        node.start()
        for command in ("cluster upgrade --activate", "operator rotate-keys", "cluster verify"):
            admin_output(node, *command.split())
        expected = recorded(node)["recovery"]
        assert without_new_members(recovery(node), expected) == expected
        node.kill()


@LONG
def test_old_resume_takes_the_newer_value_of_its_held_region(scenario: Scenario) -> None:
    home, away, third = (node.start() for node in scenario("held-resume"))
    assert [secret_value(node, "db") for node in (home, third)] == ["second", "third"]
    (key,) = access_key_ids(home, "during-hold")
    (result,) = admin_json(home, "operator", "resume", "--yes")
    # The key is new, so the plan must not list it as one that the held region has deleted.
    assert result["held_regions"] == [] and key not in json.dumps(result)
    for node in (home, away, third):
        wait_for_value(node, "db", "third")
    wait_for_user(third, "during-hold")
    assert access_key_ids(third, "during-hold") == [key]


@LONG
def test_secret_that_an_old_primary_deleted_returns_only_with_the_rejoin(scenario: Scenario) -> None:
    home, away = (node.start() for node in scenario("promotion"))
    (plan,) = admin_json(home, "region", "rejoin", away.region, "--dry-run")
    assert [row["effects"] for row in plan["differences"] if row["type"] == "secret"] == [["deletion-reverted"]]
    assert secret_value(home, "db", is_stale=True) is None
    admin_output(home, "region", "rejoin", away.region, "--accept-data-loss")
    wait_for_value(home, "db", "first")


@LONG
def test_old_rejoin_finishes_when_the_promoted_region_returns(scenario: Scenario) -> None:
    home, away = scenario("unfinished-rejoin")
    # An account that only this region has is read-only until the rejoin has finished.
    iam = client_with_credentials(home, new_account_root(home.start()).credentials, "iam")
    assert outcome(iam.create_user, UserName="local") != "ok"
    away.start()
    wait_for(lambda: outcome(iam.create_user, UserName="local") == "ok", ARRIVES_SECONDS, "the rejoin", every=0.2)
    wait_for_value(home, "db", "first")


@LONG
def test_old_accounts_without_a_home_get_one_by_a_promotion(scenario: Scenario) -> None:
    home, away = scenario("accounts-without-home")
    wait_for_code(home.start(), "region-accounts-without-home")
    away.start()
    admin_output(home, "region", "promote", "--from", away.region, "--accept-data-loss")
    home.client(service="iam").create_user(UserName="new")
    wait_for_user(away, "new")


@LONG
def test_old_and_new_local_revocations_spread_when_sharing_resumes(scenario: Scenario) -> None:
    home, away = (node.start() for node in scenario("stopped-sharing"))
    users = ("revoked", "kept")
    away.client(service="iam").delete_access_key(UserName="kept", AccessKeyId=access_key_ids(away, "kept")[0])
    assert all(access_key_ids(home, user) for user in users)
    admin_output(away, "region", "accounts", "follow", home.region)
    wait_for(
        lambda: "contested" in admin_output(away, "region", "accounts", "show"),
        ARRIVES_SECONDS,
        "the account",
        every=0.5,
    )
    admin_output(away, "region", "accounts", "replace", away.account, "--accept-data-loss")
    wait_for(lambda: not any(access_key_ids(home, user) for user in users), ARRIVES_SECONDS, "the revocations")
