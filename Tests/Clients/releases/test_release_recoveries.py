"""This build finishes the recoveries that a release has begun. `support.samples` describes each."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from harness.clock import LIBRARY
from support import functions, grants
from support.admin import admin_json, admin_output
from support.deletions import existing_kinds
from support.findings import findings_with_code
from support.identities import client_with_credentials
from support.keys import new_account_root, outcome
from support.marks import LONG
from support.node import START_SECONDS, Node
from support.regions import ARRIVES_SECONDS
from support.release import FIXTURES, RELEASED_LEVEL, unpack
from support.reverted_backups import FOREIGN, REVERTED, names, newer_backup
from support.samples.aftermaths import AFTERMATHS, LOGIN, former_member
from support.samples.incidents import INCIDENTS, audit_sink
from support.samples.nodes import BACKUP, region_nodes, restore, start_at
from support.samples.recoveries import SCENARIOS, wait_for_code
from support.samples.reports import recovery, without_new_members
from support.samples.row_types import row_types
from support.snapshots import schedule
from support.standby import secret_value, wait_for_value
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel", "replicas")

# Samples have recoveries from level 10 on.
VERSIONS = [f"0.{level + 1}.0" for level in range(10, RELEASED_LEVEL + 1)]
# Each release with each scenario that its sample has.
CASES = [(version, name) for version in VERSIONS for name in SCENARIOS]
CASES += [(version, name) for version in VERSIONS[1:] for name in INCIDENTS]
CASES += [(version, name) for version in VERSIONS[2:] for name in AFTERMATHS]
# As "revert-behind-backup", but held at level 10, which cannot record a revert, so only a note in the backup has it.
HELD_REVERT = ("0.12.0", "revert-during-held-upgrade")
CASES.append(HELD_REVERT)
SINCE_LEVEL_11 = pytest.mark.parametrize("scenario", VERSIONS[1:], indirect=True)
SINCE_LEVEL_12 = pytest.mark.parametrize("scenario", VERSIONS[2:], indirect=True)
Scenario = Callable[[str], list[Node]]


@pytest.fixture(params=VERSIONS)
def scenario(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Scenario]:
    """Yields a function that returns a scenario's nodes, not yet started."""
    unpack(FIXTURES / f"{request.param}.tar.xz", tmp_path)
    with ExitStack() as stack:

        def nodes(name: str) -> list[Node]:
            folder = tmp_path / "recoveries" / name
            return stack.enter_context(region_nodes(folder, list(json.loads((folder / "told.json").read_text()))))

        yield nodes


def recorded(node: Node) -> dict:
    return json.loads((node.directory.parent / "told.json").read_text())[node.region]


def access_key_ids(node: Node, user: str) -> list[str]:
    keys = node.client(service="iam").list_access_keys(UserName=user)["AccessKeyMetadata"]
    return [key["AccessKeyId"] for key in keys if key["Status"] == "Active"]


def wait_for_end(node: Node, code: str) -> None:
    wait_for(lambda: not findings_with_code(node, code), ARRIVES_SECONDS, f"the end of {code}", every=0.5)


def is_compared(node: Node) -> bool:
    return admin_json(node, "operator", "resume", "--dry-run")[0]["regions"][0]["state"] == "compared"


def end_hold(node: Node, name: str) -> None:
    """Ends the hold of a scenario that has one, after asserting that the node does not start with it."""
    if name.endswith("during-held-upgrade"):
        assert node.start(wait=False).process.wait(START_SECONDS) == 1
        assert "cluster upgrade --activate" in node.log_tail()
        admin_output(node, "cluster", "upgrade", "--activate")


def wait_for_user(node: Node, user: str) -> None:
    iam = node.client(service="iam")
    wait_for(lambda: outcome(iam.get_user, UserName=user) == "ok", ARRIVES_SECONDS, f"the user {user}")


@LONG
@pytest.mark.parametrize("scenario, name", CASES, indirect=["scenario"])
def test_old_recovery_survives_the_upgrade_and_a_key_rotation(scenario: Scenario, name: str) -> None:
    for node in scenario(name):
        end_hold(node, name)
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


@LONG
@SINCE_LEVEL_11
def test_old_revert_is_reported_without_the_standby_and_resumed_with_it(scenario: Scenario) -> None:
    home, away = scenario("revert-behind-standby")
    wait_for_code(home.start(), REVERTED)
    assert secret_value(home, "db") == "second"
    away.start()
    wait_for(lambda: is_compared(home), ARRIVES_SECONDS, "the link", every=0.5)
    admin_output(home, "operator", "resume", "--yes")
    assert secret_value(home, "db") == "third"
    wait_for_end(home, REVERTED)


@LONG
@pytest.mark.parametrize(
    "scenario, name",
    [*((version, "revert-behind-backup") for version in VERSIONS[1:]), HELD_REVERT],
    indirect=["scenario"],
)
def test_old_revert_names_what_only_its_backup_has(scenario: Scenario, name: str) -> None:
    (home,) = scenario(name)
    end_hold(home, name)
    wait_for_code(home.start(), REVERTED)
    wait_for_code(home, "rotation-paused")
    assert names(newer_backup(home)["lost"]) == {"lost"}
    admin_output(home, "operator", "resume", "--accept-data-loss")
    wait_for_end(home, REVERTED)


@LONG
@SINCE_LEVEL_11
def test_old_clone_still_knows_of_its_original(scenario: Scenario) -> None:
    home, _ = scenario("contested-clone")
    wait_for_code(home.start(), REVERTED)
    assert "Another cluster" in findings_with_code(home, REVERTED)[0]["text"]


@LONG
@SINCE_LEVEL_11
def test_old_foreign_writer_is_a_finding_until_the_operator_confirms(scenario: Scenario) -> None:
    (home,) = scenario("foreign-writer")
    wait_for_code(home.start(), FOREIGN)
    schedule(home, "--every", "1d")
    wait_for_end(home, FOREIGN)


@LONG
@SINCE_LEVEL_11
def test_old_backup_beside_a_dismissed_clone_restores_the_original(scenario: Scenario) -> None:
    (home,) = scenario("dismissed-foreign-writer")
    assert not findings_with_code(home.start(), FOREIGN)
    home.kill()
    restore(home, home, home.directory / BACKUP, "--at", "latest")
    assert [secret_value(home.start(), "later"), secret_value(home, "only-in-clone")] == ["later", None]


@LONG
@SINCE_LEVEL_11
def test_old_former_primary_refuses_the_lost_names_until_it_rejoins(scenario: Scenario) -> None:
    home, away = scenario("takeover")
    client = home.start().client()
    assert outcome(client.get_secret_value, SecretId="db") == "ServiceUnavailableException"
    assert outcome(client.create_secret, Name="db-new") == "ServiceUnavailableException"
    admin_output(home, "region", "rejoin", away.start().region, "--accept-data-loss")
    wait_for(lambda: outcome(client.get_secret_value, SecretId="db") == "ok", ARRIVES_SECONDS, "the rejoin", every=0.5)
    wait_for_value(home, "db", "second")


@LONG
@SINCE_LEVEL_11
def test_old_jump_of_the_clock_holds_deletions_until_the_operator_confirms(scenario: Scenario) -> None:
    (home,) = scenario("clock-jump")
    wait_for_code(home.start(), "clock-jumped")
    # A damaged file would hold the deletions too, but has no time to compare with.
    assert "days ahead" in findings_with_code(home, "clock-jumped")[0]["text"]
    (plan,) = admin_json(home, "operator", "resume", "--dry-run")
    due = {row["kind"]: row["arn"] for row in plan["clock_jump"]["overdue"]}
    assert existing_kinds(home, due) == {"secret", "parameter", "key"}
    admin_output(home, "operator", "resume", "--accept-data-loss")
    wait_for(lambda: not existing_kinds(home, due), 2 * ARRIVES_SECONDS, "the deletions", every=0.5)


@LONG
@SINCE_LEVEL_11
def test_records_of_an_old_removed_node_reach_the_sink_from_the_saved_position(scenario: Scenario) -> None:
    (home,) = scenario("unforwarded-records")
    with audit_sink(home) as (sink, options):
        home.start(options=options)
        wait_for(lambda: "unforwarded" in json.dumps(sink.posted), ARRIVES_SECONDS, "the record", every=0.2)
    places = [record["conclave"] for record in sink.posted if "conclave" in record]
    assert min(place["record"] for place in places if place["node"] == 2) > 1


@LONG
@SINCE_LEVEL_12
def test_old_former_member_and_its_survivor_each_remember_the_return(scenario: Scenario) -> None:
    (home,) = scenario("returned-member")
    former = former_member(home)
    try:
        # Only one runs at a time, so each relies on what it has stored.
        wait_for_code(home.start(), "former-members-returned")
        home.kill()
        former.start(wait=False).wait_for_start((former.data / "admin.sock").exists)
        wait_for_code(former, "cluster-superseded")
    finally:
        former.end()
    admin_output(home.start(), "operator", "resume", "--accept-data-loss")
    wait_for_end(home, "former-members-returned")


@LONG
@SINCE_LEVEL_12
def test_old_recovery_below_level_12_is_recorded_after_the_upgrade(scenario: Scenario) -> None:
    name = "recovery-during-held-upgrade"
    (home,) = scenario(name)
    end_hold(home, name)
    assert not row_types(home.data)["cluster", "recoveryChecks"]
    home.start()
    wait_for(lambda: not (home.data / "pending-recovery").exists(), START_SECONDS, "the record to be stored")
    assert home.stop() == 0
    assert row_types(home.data)["cluster", "recoveryChecks"]


@LONG
@SINCE_LEVEL_12
@pytest.mark.skipif(LIBRARY is None, reason="libfaketime is missing: apt-get install faketime")
def test_old_regions_know_their_failover_client_at_the_date_of_the_sample(scenario: Scenario) -> None:
    home, away = scenario("failover-client")
    made_at = (home.directory.parent / "told.json").stat().st_mtime
    for node, command in ((home, ("standby", "remove", away.region)), (away, ("accounts", "leave"))):
        assert "user/shop" in admin_output(start_at(node, made_at), "region", *command, "--dry-run")
        node.kill()


@LONG
@SINCE_LEVEL_12
def test_old_personal_login_rotates_when_its_old_grant_is_revoked(scenario: Scenario) -> None:
    (home,) = scenario("personal-login")
    function = home.start().client().describe_secret(SecretId=LOGIN)["RotationLambdaARN"]
    # The login has no password that the user could know until its first rotation.
    home.client().rotate_secret(SecretId=LOGIN)
    for _ in functions.STEPS:
        functions.Invocation(home, function).perform_step('{"username": "person", "password": "known"}').end()
    grants.access(home, "revoke", "--user", "reader", "--read", LOGIN)
    assert functions.Invocation(home, function).event["Step"] == "createSecret"
