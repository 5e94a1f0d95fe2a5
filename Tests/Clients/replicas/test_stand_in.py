"""A region stands in for another until its operator agrees to end that (R38)."""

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
from support.stand_in import FINDING, LEAVE, PLAN, WRONG_REGION, Scene, asks, region, would_ask
from support.standby import signing_for, wait_for_value
from support.standby_access import create_user
from support.switch_over import switch_over
from support.transcripts import check, checks_transcripts, steps
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")


def test_a_key_is_revoked_while_the_primary_is_down_and_other_clients_stay_served(shop_scene):
    stolen = create_user(shop_scene.regions, "stolen", EVERYTHING)
    shop_scene.home.kill()
    assert not shop_scene.read()
    for command in (LEAVE, ("remove", HOME), ("standby", "detach", "/app/db", "--account", ACCOUNT)):
        plan = asks(shop_scene.away, *command)
        assert plan.startswith(PLAN) and f"arn:aws:iam::{ACCOUNT}:user/shop" in plan

    iam = signing_for(HOME, shop_scene.away).client(service="iam")
    key = {"UserName": "stolen", "AccessKeyId": stolen["AccessKeyId"]}
    with pytest.raises(ClientError, match="home region") as refusal:
        iam.delete_access_key(**key)
    (step,) = re.findall(r"'conclave region (.*?)'", str(refusal.value))
    shop_scene.regions.region_command(shop_scene.away, *step.split(), "--accept-data-loss")
    iam.delete_access_key(**key)
    assert shop_scene.read(user=stolen) == "UnrecognizedClientException"
    assert not shop_scene.read()
    shop_scene.create("app/new")


@LONG
@pytest.mark.parametrize("command", [LEAVE, ("remove", HOME), ("standby", "remove", HOME)], ids=" ".join)
def test_a_takeover_ends_only_with_consent_and_then_for_good(shop_scene, command):
    shop_scene.home.kill()
    promote(shop_scene.regions)
    assert "None has called" in asks(shop_scene.away, *command)
    assert region(shop_scene.away, *command, "--yes", "--dry-run").stdout.startswith(PLAN)
    assert not shop_scene.read()
    done = region(shop_scene.away, *command, "--yes", "--format", "json")
    assert done.returncode == 0 and "stand_ins" not in json.loads(done.stdout)
    assert shop_scene.read() == WRONG_REGION
    (finding,) = findings_with_code(shop_scene.away, FINDING, f"region {HOME}")
    assert finding["severity"] == "critical" and "user/shop" in finding["text"]
    shop_scene.regions.start(shop_scene.home)
    if command[0] == "standby":
        wait_for(lambda: findings_with_code(shop_scene.away, "region-not-rejoined"), ARRIVES_SECONDS, "the return")
    assert shop_scene.read() == WRONG_REGION


@LONG
@checks_transcripts("docs/run/regions.md#end-the-pairing")
def test_the_operator_confirms_on_a_terminal(shop_scene, tmp_path):
    promote(shop_scene.regions)
    assert not shop_scene.read()
    (remove,) = steps("docs/run/regions.md#end-the-pairing")
    terminal = Terminal(tmp_path / "operator", CONCLAVE_DATA_DIR=str(shop_scene.away.data))
    check(terminal, remove.varying(r"10\.0\.3\.17|127\.0\.0\.1"))
    assert shop_scene.read() == WRONG_REGION


@LONG
def test_probes_and_strangers_cause_no_question_and_no_finding(shop_scene):
    forged = {**shop_scene.shop, "SecretAccessKey": "x" * 40}
    assert shop_scene.read(user=forged) == "InvalidSignatureException"
    region(shop_scene.away, "standby", "check")
    arn = shop_scene.home.client().describe_secret(SecretId="app/db")["ARN"]
    explain(shop_scene.away, shop_scene.shop["Arn"], READ, arn)
    done = region(shop_scene.home, "standby", "remove", AWAY, "--prefix", "other/")
    assert "no such rule" in done.stderr
    assert not would_ask(shop_scene.home, "standby", "remove", AWAY)
    wait_for(
        lambda: not region(shop_scene.home, "standby", "remove", AWAY, "--dry-run").stderr, 30, "the standby's report"
    )
    done = region(shop_scene.away, *LEAVE)
    assert (done.returncode, done.stderr) == (0, "") and done.stdout.startswith("The accounts are this region's own.")

    assert shop_scene.read(user=forged) == WRONG_REGION
    assert error_of(signing_for(THIRD, shop_scene.away), "ListSecrets", {}, shop_scene.shop) == WRONG_REGION
    assert not findings_with_code(shop_scene.away, FINDING)
    assert shop_scene.read() == WRONG_REGION
    assert [finding["severity"] for finding in findings_with_code(shop_scene.away, FINDING)] == ["warning"]


@LONG
def test_every_node_knows_the_clients_of_a_lost_one_without_a_trail(shop_scene):
    others = [shop_scene.regions.join(shop_scene.away) for _ in range(2)]
    wait_for(
        lambda: conclave("cluster", "status", "--data-dir", shop_scene.away.data).returncode == 0, 30, "three voters"
    )
    done = conclave("audit", "disable", "--data-dir", shop_scene.away.data)
    assert done.returncode == 0, done.stderr
    assert not shop_scene.read(others[0])
    wait_for(lambda: would_ask(others[1], *LEAVE), 5, "the client to be stored")
    others[0].kill()
    assert "user/shop" in asks(shop_scene.away, *LEAVE)


@LONG
def test_the_primary_asks_before_it_removes_a_rule_that_the_standby_serves_by(shop_scene):
    assert not shop_scene.read()
    remove = ("standby", "remove", AWAY)
    wait_for(lambda: would_ask(shop_scene.home, *remove), 5, "the standby's report")
    assert f"{AWAY} serves the clients of {HOME}" in asks(shop_scene.home, *remove)
    shop_scene.regions.region_command(
        shop_scene.home, "standby", "add", AWAY, "--prefix", "app/db", "--prefix", "other/"
    )
    assert 'new names under "other/"' in asks(shop_scene.home, *remove, "--prefix", "other/")
    shop_scene.regions.region_command(shop_scene.home, *remove, "--prefix", "app/db")

    shop_scene.regions.region_command(shop_scene.home, *remove, "--yes")
    wait_for(lambda: shop_scene.read() == WRONG_REGION, ARRIVES_SECONDS, "the removal")
    assert shop_scene.follow_findings() == [f"standby add {AWAY}"]


@LONG
def test_the_primary_asks_before_its_revocations_stop_reaching_the_standbys_clients(shop_scene):
    assert not would_ask(shop_scene.home, *LEAVE)
    assert not shop_scene.read()
    wait_for(lambda: would_ask(shop_scene.home, *LEAVE), 5, "the standby's report")
    plan = asks(shop_scene.home, *LEAVE)
    assert "accept keys that you revoke here" in plan and "promote" not in plan
    shop_scene.regions.region_command(shop_scene.home, *LEAVE, "--yes")
    wait_for(
        lambda: "has stopped sharing" in shop_scene.regions.region_command(shop_scene.away, "accounts", "show"),
        30,
        "the report",
    )
    assert not shop_scene.read()


@LONG
def test_both_regions_name_a_key_that_is_revoked_in_only_one(shop_scene):
    stolen = create_user(shop_scene.regions, "stolen", EVERYTHING)
    shop_scene.home.kill()
    shop_scene.regions.region_command(shop_scene.away, *LEAVE)
    shop_scene.away.client(service="iam").delete_access_key(UserName="stolen", AccessKeyId=stolen["AccessKeyId"])
    shop_scene.regions.start(shop_scene.home)

    def naming_the_key(node, verb):
        found = findings_with_code(node, "standby-accounts-not-shared")
        return [each for each in found if stolen["AccessKeyId"] in each["text"] and verb in each["advice"]]

    wait_for(lambda: naming_the_key(shop_scene.home, "accounts follow"), 60, "the primary's finding", every=1)
    shop_scene.regions.region_command(shop_scene.away, "accounts", "follow", HOME)
    for node in (shop_scene.home, shop_scene.away):
        wait_for(lambda: naming_the_key(node, f"accounts replace {ACCOUNT}"), 60, "the finding", every=1)  # noqa: B023
        assert region(node, "standby", "check").returncode == 1
    assert not shop_scene.read(shop_scene.home, user=stolen)

    shop_scene.regions.region_command(shop_scene.away, "accounts", "replace", ACCOUNT, "--accept-data-loss")
    wait_for(lambda: shop_scene.read(shop_scene.home, user=stolen), ARRIVES_SECONDS, "the revocation")
    wait_for(lambda: not warnings(shop_scene.home) + warnings(shop_scene.away), 60, "both regions to be green", every=1)


@LONG
def test_the_primary_asks_before_it_removes_the_standby_and_the_findings_lead_back(shop_scene):
    assert not shop_scene.read()
    wait_for(lambda: would_ask(shop_scene.home, "remove", AWAY), 5, "the standby's report")
    shop_scene.regions.region_command(shop_scene.home, "remove", AWAY, "--yes")
    shop_scene.regions.pair(shop_scene.home, shop_scene.away)
    wait_for(lambda: shop_scene.read() == WRONG_REGION, ARRIVES_SECONDS, "the end of the rule")
    orphans = wait_for(
        lambda: findings_with_code(shop_scene.away, "standby-replica-orphaned"), ARRIVES_SECONDS, "the orphans", every=1
    )
    for finding in (orphans[0], *findings_with_code(shop_scene.away, FINDING)):
        assert re.findall(r"conclave region (\w+ \w+ [\w-]+)", finding["advice"])[-2:] == [
            f"accounts share {AWAY}",
            f"standby add {AWAY}",
        ]
    shop_scene.regions.region_command(shop_scene.home, "accounts", "share", AWAY)
    assert shop_scene.follow_findings() == [f"standby add {AWAY}"]
    shop_scene.home.client().put_secret_value(SecretId="app/db", SecretString="2")
    wait_for_value(shop_scene.away, "app/db", "2")
    wait_for(lambda: not warnings(shop_scene.home) + warnings(shop_scene.away), 60, "both regions to be green", every=1)


@LONG
def test_a_promoted_region_stays_the_primary_if_it_removes_its_standby_and_pairs_again(shop_scene):
    promote(shop_scene.regions)
    wait_for(lambda: findings_with_code(shop_scene.home, "region-rejoin-needed"), ARRIVES_SECONDS, "the takeover")
    shop_scene.regions.region_command(shop_scene.home, "rejoin", AWAY, "--accept-data-loss")
    shop_scene.regions.region_command(shop_scene.away, "remove", HOME, "--yes")
    shop_scene.away.client().put_secret_value(SecretId="app/db", SecretString="2")
    shop_scene.regions.pair(shop_scene.away, shop_scene.home)
    wait_for(
        lambda: shop_scene.regions.region_json(shop_scene.away, "standby", "list")["rules"],
        ARRIVES_SECONDS,
        "the old rule",
    )
    assert shop_scene.follow_findings() == [f"accounts share {HOME}", f"standby add {HOME}"]
    shop_scene.create("app/new")
    wait_for_value(shop_scene.home, "app/db", "2")
    wait_for(lambda: not warnings(shop_scene.home) + warnings(shop_scene.away), 60, "both regions to be green", every=1)
    assert switch_over(shop_scene.away, shop_scene.home).returncode == 0
    shop_scene.create("app/newer", shop_scene.home)


@LONG
def test_a_switch_over_makes_a_stand_in_unless_it_is_a_fail_back(shop_scene):
    for source, target in (
        (shop_scene.home, shop_scene.away),
        (shop_scene.away, shop_scene.home),
        (shop_scene.home, shop_scene.away),
    ):
        done = switch_over(source, target)
        assert done.returncode == 0, done.stderr
        assert (would_ask(shop_scene.home, *LEAVE), would_ask(shop_scene.away, *LEAVE)) == (
            False,
            target is shop_scene.away,
        )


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
def test_a_dry_run_reports_the_error_of_its_command(shop_scene):
    for node, command in (
        (shop_scene.away, ("remove", "us-eats-1")),
        (shop_scene.away, ("remove", AWAY)),
        (shop_scene.away, ("standby", "remove", HOME)),
        (shop_scene.home, ("standby", "remove", "eu-wets-1")),
        (shop_scene.home, ("standby", "remove", AWAY, "--prefix", "other/")),
        (shop_scene.away, ("standby", "detach", "/missing", "--account", ACCOUNT)),
    ):
        dry, real = region(node, *command, "--dry-run"), region(node, *command)
        assert (dry.returncode, dry.stdout, dry.stderr) == (1, "", real.stderr), command


@LONG
def test_yes_also_covers_a_client_that_first_calls_after_the_plan(shop_scene):
    assert not would_ask(shop_scene.away, *LEAVE)
    shop_scene.regions.region_command(shop_scene.away, *LEAVE, "--yes")
    (record,) = wait_for(
        lambda: [each for each in records(shop_scene.away) if each["eventName"] == "LeaveAccounts"], 10, "the record"
    )
    assert "endsStandIn" in json.dumps(record)
