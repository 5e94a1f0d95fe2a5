"""A region stands in for another until its operator agrees to end that (R38)."""

# Tests take the imported fixtures as arguments, which ruff reports as redefinitions.
# ruff: noqa: F811

from __future__ import annotations

import json
import re

import pytest
from botocore.exceptions import ClientError

from support.audit import records
from support.denials import EVERYTHING
from support.explain import READ, explain
from support.failover_calls import error_of, promote
from support.findings import findings_with_code, warnings
from support.manual import Terminal
from support.marks import LONG
from support.node import ACCOUNT
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME, THIRD, Regions, share_accounts
from support.release import previous_executable
from support.stand_in import (
    FINDING,
    LEAVE,
    PLAN,
    WRONG_REGION,
    Scene,
    asks,
    region,
    scene,  # noqa: F401
    would_ask,
)
from support.standby import signing_for, standby, wait_for_value  # noqa: F401
from support.standby_access import create_user
from support.switch_over import switch_over
from support.transcripts import check, checks_transcripts, steps
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")


def test_a_key_is_revoked_while_the_primary_is_down_and_other_clients_stay_served(scene):
    stolen = create_user(scene.regions, "stolen", EVERYTHING)
    scene.home.kill()
    assert not scene.read()
    for command in (LEAVE, ("remove", HOME), ("standby", "detach", "/app/db", "--account", ACCOUNT)):
        plan = asks(scene.away, *command)
        assert plan.startswith(PLAN) and f"arn:aws:iam::{ACCOUNT}:user/shop" in plan

    iam = signing_for(HOME, scene.away).client(service="iam")
    key = {"UserName": "stolen", "AccessKeyId": stolen["AccessKeyId"]}
    with pytest.raises(ClientError, match="home region") as refusal:
        iam.delete_access_key(**key)
    (step,) = re.findall(r"'conclave region (.*?)'", str(refusal.value))
    scene.regions.region_command(scene.away, *step.split(), "--accept-data-loss")
    iam.delete_access_key(**key)
    assert scene.read(user=stolen) == "UnrecognizedClientException"
    assert not scene.read()
    scene.create("app/new")


@LONG
@pytest.mark.parametrize("command", [LEAVE, ("remove", HOME), ("standby", "remove", HOME)], ids=" ".join)
def test_a_takeover_ends_only_with_consent_and_then_for_good(scene, command):
    scene.home.kill()
    promote(scene.regions)
    assert "None has called" in asks(scene.away, *command)
    assert region(scene.away, *command, "--yes", "--dry-run").stdout.startswith(PLAN)
    assert not scene.read()
    done = region(scene.away, *command, "--yes", "--format", "json")
    assert done.returncode == 0 and "stand_ins" not in json.loads(done.stdout)
    assert scene.read() == WRONG_REGION
    (finding,) = findings_with_code(scene.away, FINDING, f"region {HOME}")
    assert finding["severity"] == "critical" and "user/shop" in finding["text"]
    scene.regions.start(scene.home)
    if command[0] == "standby":
        wait_for(lambda: findings_with_code(scene.away, "region-not-rejoined"), ARRIVES_SECONDS, "the return")
    assert scene.read() == WRONG_REGION


@LONG
@checks_transcripts("docs/run/regions.md#end-the-pairing")
def test_the_operator_confirms_on_a_terminal(scene, tmp_path):
    promote(scene.regions)
    assert not scene.read()
    (remove,) = steps("docs/run/regions.md#end-the-pairing")
    terminal = Terminal(tmp_path / "operator", CONCLAVE_DATA_DIR=str(scene.away.data))
    check(terminal, remove.varying(r"10\.0\.3\.17|127\.0\.0\.1"))
    assert scene.read() == WRONG_REGION


@LONG
def test_probes_and_strangers_cause_no_question_and_no_finding(scene):
    forged = {**scene.shop, "SecretAccessKey": "x" * 40}
    assert scene.read(user=forged) == "InvalidSignatureException"
    region(scene.away, "standby", "check")
    arn = scene.home.client().describe_secret(SecretId="app/db")["ARN"]
    explain(scene.away, scene.shop["Arn"], READ, arn)
    done = region(scene.home, "standby", "remove", AWAY, "--prefix", "other/")
    assert "no such rule" in done.stderr
    assert not would_ask(scene.home, "standby", "remove", AWAY)
    wait_for(lambda: not region(scene.home, "standby", "remove", AWAY, "--dry-run").stderr, 30, "the standby's report")
    done = region(scene.away, *LEAVE)
    assert (done.returncode, done.stderr) == (0, "") and done.stdout.startswith("The accounts are this region's own.")

    assert scene.read(user=forged) == WRONG_REGION
    assert error_of(signing_for(THIRD, scene.away), "ListSecrets", {}, scene.shop) == WRONG_REGION
    assert not findings_with_code(scene.away, FINDING)
    assert scene.read() == WRONG_REGION
    assert [finding["severity"] for finding in findings_with_code(scene.away, FINDING)] == ["warning"]


@LONG
def test_every_node_knows_the_clients_of_a_lost_one_without_a_trail(scene):
    others = [scene.regions.join(scene.away) for _ in range(2)]
    wait_for(lambda: conclave("cluster", "status", "--data-dir", scene.away.data).returncode == 0, 30, "three voters")
    done = conclave("audit", "disable", "--data-dir", scene.away.data)
    assert done.returncode == 0, done.stderr
    assert not scene.read(others[0])
    wait_for(lambda: would_ask(others[1], *LEAVE), 5, "the client to be stored")
    others[0].kill()
    assert "user/shop" in asks(scene.away, *LEAVE)


@LONG
def test_the_primary_asks_before_it_removes_a_rule_that_the_standby_serves_by(scene):
    assert not scene.read()
    remove = ("standby", "remove", AWAY)
    wait_for(lambda: would_ask(scene.home, *remove), 5, "the standby's report")
    assert f"{AWAY} serves the clients of {HOME}" in asks(scene.home, *remove)
    scene.regions.region_command(scene.home, "standby", "add", AWAY, "--prefix", "app/db", "--prefix", "other/")
    assert 'new names under "other/"' in asks(scene.home, *remove, "--prefix", "other/")
    scene.regions.region_command(scene.home, *remove, "--prefix", "app/db")

    scene.regions.region_command(scene.home, *remove, "--yes")
    wait_for(lambda: scene.read() == WRONG_REGION, ARRIVES_SECONDS, "the removal")
    assert scene.follow_findings() == [f"standby add {AWAY}"]


@LONG
def test_the_primary_asks_before_its_revocations_stop_reaching_the_standbys_clients(scene):
    assert not would_ask(scene.home, *LEAVE)
    assert not scene.read()
    wait_for(lambda: would_ask(scene.home, *LEAVE), 5, "the standby's report")
    plan = asks(scene.home, *LEAVE)
    assert "accept keys that you revoke here" in plan and "promote" not in plan
    scene.regions.region_command(scene.home, *LEAVE, "--yes")
    wait_for(
        lambda: "has stopped sharing" in scene.regions.region_command(scene.away, "accounts", "show"), 30, "the report"
    )
    assert not scene.read()


@LONG
def test_both_regions_name_a_key_that_is_revoked_in_only_one(scene):
    stolen = create_user(scene.regions, "stolen", EVERYTHING)
    scene.home.kill()
    scene.regions.region_command(scene.away, *LEAVE)
    scene.away.client(service="iam").delete_access_key(UserName="stolen", AccessKeyId=stolen["AccessKeyId"])
    scene.regions.start(scene.home)

    def naming_the_key(node, verb):
        found = findings_with_code(node, "standby-accounts-not-shared")
        return [each for each in found if stolen["AccessKeyId"] in each["text"] and verb in each["advice"]]

    wait_for(lambda: naming_the_key(scene.home, "accounts follow"), 60, "the primary's finding", every=1)
    scene.regions.region_command(scene.away, "accounts", "follow", HOME)
    for node in (scene.home, scene.away):
        wait_for(lambda: naming_the_key(node, f"accounts replace {ACCOUNT}"), 60, "the finding", every=1)  # noqa: B023
        assert region(node, "standby", "check").returncode == 1
    assert not scene.read(scene.home, user=stolen)

    scene.regions.region_command(scene.away, "accounts", "replace", ACCOUNT, "--accept-data-loss")
    wait_for(lambda: scene.read(scene.home, user=stolen), ARRIVES_SECONDS, "the revocation")
    wait_for(lambda: not warnings(scene.home) + warnings(scene.away), 60, "both regions to be green", every=1)


@LONG
def test_the_primary_asks_before_it_removes_the_standby_and_the_findings_lead_back(scene):
    assert not scene.read()
    wait_for(lambda: would_ask(scene.home, "remove", AWAY), 5, "the standby's report")
    scene.regions.region_command(scene.home, "remove", AWAY, "--yes")
    scene.regions.pair(scene.home, scene.away)
    wait_for(lambda: scene.read() == WRONG_REGION, ARRIVES_SECONDS, "the end of the rule")
    orphans = wait_for(
        lambda: findings_with_code(scene.away, "standby-replica-orphaned"), ARRIVES_SECONDS, "the orphans", every=1
    )
    for finding in (orphans[0], *findings_with_code(scene.away, FINDING)):
        assert re.findall(r"conclave region (\w+ \w+ [\w-]+)", finding["advice"])[-2:] == [
            f"accounts share {AWAY}",
            f"standby add {AWAY}",
        ]
    scene.regions.region_command(scene.home, "accounts", "share", AWAY)
    assert scene.follow_findings() == [f"standby add {AWAY}"]
    scene.home.client().put_secret_value(SecretId="app/db", SecretString="2")
    wait_for_value(scene.away, "app/db", "2")
    wait_for(lambda: not warnings(scene.home) + warnings(scene.away), 60, "both regions to be green", every=1)


@LONG
def test_a_promoted_region_stays_the_primary_if_it_removes_its_standby_and_pairs_again(scene):
    promote(scene.regions)
    wait_for(lambda: findings_with_code(scene.home, "region-rejoin-needed"), ARRIVES_SECONDS, "the takeover")
    scene.regions.region_command(scene.home, "rejoin", AWAY, "--accept-data-loss")
    scene.regions.region_command(scene.away, "remove", HOME, "--yes")
    scene.away.client().put_secret_value(SecretId="app/db", SecretString="2")
    scene.regions.pair(scene.away, scene.home)
    wait_for(lambda: scene.regions.region_json(scene.away, "standby", "list")["rules"], ARRIVES_SECONDS, "the old rule")
    assert scene.follow_findings() == [f"accounts share {HOME}", f"standby add {HOME}"]
    scene.create("app/new")
    wait_for_value(scene.home, "app/db", "2")
    wait_for(lambda: not warnings(scene.home) + warnings(scene.away), 60, "both regions to be green", every=1)
    assert switch_over(scene.away, scene.home).returncode == 0
    scene.create("app/newer", scene.home)


@LONG
def test_a_switch_over_makes_a_stand_in_unless_it_is_a_fail_back(scene):
    for source, target in ((scene.home, scene.away), (scene.away, scene.home), (scene.home, scene.away)):
        done = switch_over(source, target)
        assert done.returncode == 0, done.stderr
        assert (would_ask(scene.home, *LEAVE), would_ask(scene.away, *LEAVE)) == (False, target is scene.away)


@LONG
def test_an_older_command_cannot_consent(scene):
    older = previous_executable("--last")
    assert not scene.read()
    wait_for(lambda: would_ask(scene.home, "standby", "remove", AWAY), 5, "the standby's report")
    for node, command in (
        (scene.away, LEAVE),
        (scene.away, ("remove", HOME)),
        (scene.away, ("standby", "detach", "/app/db", "--account", ACCOUNT)),
        (scene.home, ("standby", "remove", AWAY)),
    ):
        done = region(node, *command, program=older)
        assert done.returncode == 1 and "nothing was changed: clients would be refused" in done.stderr
        assert "run the command again, with release 0.13.0 or later" in done.stderr
    scene.home.kill()
    promote(scene.regions)
    done = region(scene.away, *scene.replace_home(), program=older)
    assert done.returncode == 1 and "shows a plan and asks" in done.stderr
    assert not scene.read()


@LONG
def test_an_older_node_takes_the_commands_and_an_unfinished_upgrade_asks_by_the_trail(tmp_path):
    regions = Regions(tmp_path, away_binary=previous_executable("--last"))
    try:
        share_accounts(regions)
        scene = Scene(regions)
        assert not scene.read()
        done = region(scene.away, *LEAVE, "--dry-run")
        assert done.returncode == 1 and "upgrade" in done.stderr
        done = region(scene.home, "standby", "remove", AWAY, "--dry-run")
        assert done.returncode == 0 and f"Warning: region {AWAY} has not reported" in done.stderr
        assert "No client of another region" not in done.stdout
        regions.region_command(scene.away, "standby", "detach", "/app/db", "--account", ACCOUNT)
        assert conclave("cluster", "upgrade", "--hold", "--data-dir", scene.away.data).returncode == 0
        scene.away.kill()
        scene.away.binary = scene.home.binary
        regions.start(scene.away)
        assert "user/shop" in asks(scene.away, *LEAVE)

        done = region(scene.home, "standby", "remove", AWAY)
        assert done.returncode == 0, done.stderr
        (command,) = re.findall(r"Warning: .* conclave region (.*)", done.stderr)
        assert command == f"remove {HOME} --dry-run"
    finally:
        for node in regions.nodes:
            node.kill()
        regions.end()


@LONG
def test_a_fail_back_makes_no_stand_in_after_the_regions_were_paired_again(tmp_path):
    regions = Regions(tmp_path)
    try:
        regions.region_command(regions.home, "remove", AWAY)
        regions.region_command(regions.away, "remove", HOME)
        regions.pair(regions.home, regions.away)
        share_accounts(regions)
        scene = Scene(regions)
        for source, target in ((scene.home, scene.away), (scene.away, scene.home)):
            done = switch_over(source, target)
            assert done.returncode == 0, done.stderr
        assert not would_ask(scene.home, *LEAVE)
    finally:
        for node in regions.nodes:
            node.kill()
        regions.end()


@LONG
def test_a_dry_run_reports_the_error_of_its_command(scene):
    for node, command in (
        (scene.away, ("remove", "us-eats-1")),
        (scene.away, ("remove", AWAY)),
        (scene.away, ("standby", "remove", HOME)),
        (scene.home, ("standby", "remove", "eu-wets-1")),
        (scene.home, ("standby", "remove", AWAY, "--prefix", "other/")),
        (scene.away, ("standby", "detach", "/missing", "--account", ACCOUNT)),
    ):
        dry, real = region(node, *command, "--dry-run"), region(node, *command)
        assert (dry.returncode, dry.stdout, dry.stderr) == (1, "", real.stderr), command


@LONG
def test_yes_also_covers_a_client_that_first_calls_after_the_plan(scene):
    assert not would_ask(scene.away, *LEAVE)
    scene.regions.region_command(scene.away, *LEAVE, "--yes")
    (record,) = wait_for(
        lambda: [each for each in records(scene.away) if each["eventName"] == "LeaveAccounts"], 10, "the record"
    )
    assert "endsStandIn" in json.dumps(record)
