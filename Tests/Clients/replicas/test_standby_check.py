"""`conclave region standby check` says what a takeover would lose, and `status` and the plan of `promote` agree."""

from __future__ import annotations

import json
import socket
from pathlib import Path
from typing import Any

import pytest

from support.findings import run_advice, wait_for_finding
from support.functions import register
from support.marks import LONG
from support.node import ACCOUNT, Node
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.runner import running_runner
from support.sign_in import enable
from support.sign_in_providers import ScriptedProvider
from support.standby import wait_for_value
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")


def add_rule(regions: Regions, *options: str) -> None:
    regions.region_command(regions.home, "standby", "add", AWAY, *options)


def run(node: Node, *arguments: object) -> None:
    done = conclave(*arguments, "--data-dir", node.data)
    assert done.returncode == 0, done.stderr


def check(node: Node) -> Any:
    """Returns the only report, and asserts that the exit status matches it."""
    done = conclave("region", "standby", "check", "--data-dir", node.data, "--format", "json")
    assert done.stdout, done.stderr
    [report] = json.loads(done.stdout)["reports"]
    assert done.returncode == (0 if report["is_ready"] else 1)
    return report


def items(node: Node, code: str) -> list[dict]:
    return [item for item in check(node)["items"] if item["code"] == code]


def wait_for_item(node: Node, code: str) -> Any:
    return wait_for(lambda: items(node, code), ARRIVES_SECONDS, code, every=0.5)[0]


def wait_until_ready(node: Node) -> None:
    wait_for(lambda: check(node)["is_ready"], ARRIVES_SECONDS, "the standby to be ready", every=0.5)


def restart(regions: Regions, node: Node, *options: str) -> None:
    node.kill()
    # `Regions` expects the advertised address to be the last option.
    node.options[:0] = options
    regions.start(node)


def test_check_and_plan_name_what_a_lost_primary_takes_with_it(standby: Regions) -> None:
    home, away = standby.home, standby.away
    for name in ("prod/db", "forgotten/a", "forgotten/b"):
        home.client().create_secret(Name=name, SecretString="value")
    standby.create_replicated("requested", "value")
    home.client(service="ssm").put_parameter(Name="/config/url", Value="value", Type="String")
    [item] = check(home)["items"]
    assert item["code"] == "standby-no-rule"

    add_rule(standby, "--prefix", "prod/")
    wait_for_value(away, "prod/db", "value")
    wait_until_ready(away)
    home.kill()

    uncovered = f"covers: 3. By the start of their names: forgotten/ in account {ACCOUNT} (2), /config/ in account"
    [item] = items(away, "standby-uncovered")
    assert uncovered in item["text"] and item["advice"].startswith(f"In {HOME}: ") and "ITS_DIRECTORY" in item["advice"]
    plan = standby.region_command(away, "promote", "--from", HOME, "--dry-run")
    for text in (uncovered, "last reported at", "Ciphertexts of KMS keys", "rotation resume", "nodes and its runners"):
        assert text in plan
    plan_id = standby.region_json(away, "promote", "--from", HOME, "--dry-run")["plan"]
    assert f"This is plan {plan_id}." in plan
    standby.region_command(away, "promote", "--from", HOME, "--accept-data-loss", "--plan", plan_id)


@LONG
def test_check_omits_an_unused_direction_and_notices_a_lost_standby(standby: Regions) -> None:
    def reports() -> Any:
        done = conclave("region", "standby", "check", "--data-dir", away.data, "--format", "json")
        return json.loads(done.stdout)["reports"]

    home, away = standby.home, standby.away
    add_rule(standby)
    home.client().create_secret(Name="db", SecretString="value")
    wait_for_value(away, "db", "value")
    for source, target in ((home, away), (away, home)):
        standby.region_command(source, "switch-over", "--to", target.region)
        standby.wait_until_delivered(target)
    wait_for(lambda: [row["is_ready"] for row in reports()] == [True, True], ARRIVES_SECONDS, "readiness", every=0.5)
    home.kill()

    # The timeout ends before the finding `region-unreachable` is due.
    wait_for(lambda: not reports()[1]["is_ready"], 8, "the failed contact", every=0.2)
    assert [(row["primary"], row.get("is_unused")) for row in reports()] == [(HOME, None), (AWAY, True)]
    text = conclave("region", "standby", "check", "--data-dir", away.data).stdout
    assert text.startswith(f"Region {AWAY} is ") and f"take over from {AWAY}" not in text


@LONG
def test_printed_commands_cover_everything_and_status_agrees(standby: Regions) -> None:
    home = standby.home
    home.client().create_secret(Name="-odd", SecretString="value")
    home.client(service="ssm").put_parameter(Name="plain", Value="value", Type="String")
    add_rule(standby, "--prefix", "prod/")
    finding = wait_for_finding(home, "standby-uncovered")
    assert finding["text"] == wait_for_item(home, "standby-uncovered")["text"]
    for _ in range(2):
        run_advice(wait_for_item(home, "standby-uncovered"))
    assert not items(home, "standby-uncovered")
    wait_for_value(standby.away, "-odd", "value")


@LONG
def test_standby_needs_a_runner_and_the_primarys_keys(standby: Regions, tmp_path: Path) -> None:
    home, away = standby.home, standby.away
    add_rule(standby)
    home.client().create_secret(Name="db")
    home.client().rotate_secret(
        SecretId="db",
        RotationLambdaARN=register(home),
        RotationRules={"ScheduleExpression": "rate(30 days)"},
        RotateImmediately=False,
    )
    assert ACCOUNT in wait_for_item(home, "standby-no-runner")["text"]
    with running_runner(away, tmp_path, home=home):
        wait_until_ready(home)

        kms = home.client(service="kms")
        kms.create_alias(AliasName="alias/app", TargetKeyId=kms.create_key()["KeyMetadata"]["KeyId"])
        home.client().create_secret(Name="keyed", SecretString="value", KmsKeyId="alias/app")
        assert "conclave with aws kms get-key-policy" in wait_for_item(home, "standby-key-missing")["advice"]
        item = wait_for_item(away, "standby-key-missing")
        assert item["region"] == HOME and "conclave with aws" not in item["advice"]
        assert "conclave with --profile ITS_PROFILE aws kms get-key-policy" in item["advice"]
        shown = conclave("region", "standby", "check", "--data-dir", away.data).stdout
        assert "Replace ITS_PROFILE and STANDBY_PROFILE with your profile" in shown
        assert not check(away)["is_ready"]


@LONG
def test_standby_needs_the_primarys_sign_in_and_providers(standby: Regions, tmp_path: Path) -> None:
    home, away = standby.home, standby.away
    add_rule(standby)
    with ScriptedProvider(tmp_path) as people, ScriptedProvider(tmp_path) as workloads:
        enable(home, people)
        run(home, "operator", "provider", "allow", workloads.url, "--ca-file", workloads.ca_file)
        assert people.url in wait_for_item(away, "standby-no-sign-in")["advice"]
        item = wait_for_item(away, "standby-no-providers")
        assert people.url not in item["text"]
        enable(away, people)
        run_advice({"advice": f"{item['advice']} --ca-file {workloads.ca_file}"})
        wait_until_ready(home)


@LONG
def test_standby_needs_backups_and_an_audit_archive_if_the_primary_has_them(standby: Regions) -> None:
    home, away = standby.home, standby.away
    add_rule(standby)
    item = wait_for_item(home, "standby-no-audit-archive")
    assert (item["severity"], item["region"]) == ("advice", HOME)
    with socket.create_server(("127.0.0.1", 0)) as syslog:

        def equip(node: Node) -> None:
            snapshots = node.directory / "snapshots"
            snapshots.mkdir()
            address = f"127.0.0.1:{syslog.getsockname()[1]}"
            restart(standby, node, "--snapshot-directory", str(snapshots), "--audit-syslog", address)

        equip(home)
        run(home, "operator", "snapshot", "schedule", "--every", "6h")
        item = wait_for_item(home, "standby-no-backups")
        text = conclave("region", "standby", "check", "--data-dir", home.data).stdout
        assert text.splitlines()[1] == "To make it ready, fix: standby-no-audit-archive, standby-no-backups."
        assert [(row["severity"], row["region"]) for row in items(home, "standby-no-audit-archive")] == [
            ("warning", AWAY)
        ]
        equip(away)
        run_advice(item, its_node=away)
        wait_until_ready(home)
        assert check(home)["items"] == []


@LONG
def test_paused_standby_is_not_ready_and_counts_the_waiting_changes(standby: Regions) -> None:
    home, away = standby.home, standby.away
    standby.region_command(home, "pause", AWAY)
    add_rule(standby)
    home.client().create_secret(Name="db", SecretString="value")
    report = check(home)
    assert report["pending_changes"] >= 1 and "as_of" not in report
    assert {"region-paused", "standby-unknown"} <= {item["code"] for item in report["items"]}
    run_advice(wait_for_item(home, "region-paused"))
    wait_until_ready(home)

    standby.region_command(away, "accounts", "leave")
    item = wait_for_item(home, "standby-accounts-not-shared")
    assert item["region"] == AWAY
    run_advice(item, its_node=away)
    wait_for(lambda: not items(home, "standby-accounts-not-shared"), ARRIVES_SECONDS, "shared accounts", every=0.5)


@LONG
def test_only_the_clusters_account_may_check_over_the_api(standby: Regions) -> None:
    home = standby.home
    environment = {
        "AWS_ENDPOINT_URL": home.endpoint,
        "AWS_CA_BUNDLE": str(home.ca_file),
        "AWS_REGION": HOME,
        "AWS_ACCESS_KEY_ID": home.access_key_id,
        "AWS_SECRET_ACCESS_KEY": home.secret_access_key,
    }
    done = conclave("region", "standby", "check", **environment)
    assert done.returncode == 3 and "cluster account set" in done.stderr
    run(home, "cluster", "account", "set", ACCOUNT)
    done = conclave("region", "standby", "check", **environment)
    assert done.returncode == 1 and f"conclave region standby add {AWAY}" in done.stdout
    done = conclave("region", "standby", "check", "nowhere", **environment)
    assert done.returncode == 3 and "no such region is paired" in done.stderr
