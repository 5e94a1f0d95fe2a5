"""`standby check` warns of what would fail for clients, and `promote` ends with what is left to do."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from support.admin import admin_json
from support.findings import run_advice, warnings
from support.functions import policy
from support.keys import make_key
from support.marks import LONG
from support.node import Node
from support.notifications import running_receiver
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.sign_in import ScriptedProvider, enable
from support.standby import signing_for, wait_for_value
from support.waiting import wait_for

pytestmark = [pytest.mark.about("replicas"), LONG]
NAME = "secrets.example.org"


def wait_for_warnings(node: Node, code: str, count: int = 1) -> Any:
    """Waits until the check exits with 0, and has `count` warnings whose code starts with `code`."""

    def found() -> Any:
        done = conclave("region", "standby", "check", "--data-dir", node.data, "--format", "json")
        rows = [row for row in json.loads(done.stdout)["reports"][0]["warnings"] if row["code"].startswith(code)]
        return done.returncode == 0 and len(rows) == count and [rows]

    return wait_for(found, ARRIVES_SECONDS, f"{count} of {code}", every=0.5)[0]


def test_every_node_of_the_standby_needs_the_public_name(regions: Regions, tmp_path: Path, request: Any) -> None:
    def add_name(node: Node) -> None:
        node.kill()
        node.options[:0] = ["--tls-names", NAME]
        regions.start(node)

    home, away = regions.nodes
    wait_for_warnings(home, "standby-no-public-name")
    add_name(home)
    for node in regions.nodes:
        [warning] = wait_for_warnings(node, "standby-certificate-name-missing")
        assert (warning["region"], warning["severity"]) == (AWAY, "warning") and NAME in warning["text"]
    add_name(away)
    wait_for_warnings(home, "", 0)

    # With a name of its own, the node does not inherit the public one.
    second = Node(tmp_path / "second", region=AWAY, options=["--tls-names", "second.example.org"])
    request.addfinalizer(second.kill)
    second.secret_access_key = away.secret_access_key
    [token] = admin_json(away, "cluster", "token", "create")
    second.start(options=["--join", away.peer_address], environment={"CONCLAVE_JOIN_TOKEN": token["token"]})
    assert "node 2" in wait_for_warnings(home, "standby-certificate-name-missing")[0]["text"]


def test_the_named_policies_are_those_that_refuse(regions: Regions) -> None:
    def allow(region: str) -> dict:
        return {"Effect": "Allow", "Action": "secretsmanager:*", "Resource": f"arn:aws:secretsmanager:{region}:*:*"}

    def deny_outside(*names: str) -> dict:
        condition = {"StringNotEquals": {"aws:RequestedRegion": list(names)}}
        return {"Effect": "Deny", "Action": "*", "Resource": "*", "Condition": condition}

    home, away = regions.nodes
    iam = home.client(service="iam")
    users = {
        "anywhere": [allow("*")],
        "both": [allow(HOME), allow(AWAY), deny_outside(HOME, AWAY)],
        "only-primary": [allow(HOME)],
        "fenced": [allow("*"), deny_outside(HOME)],
    }
    keys = {}
    for user, statements in users.items():
        iam.create_user(UserName=user)
        iam.put_user_policy(UserName=user, PolicyName="read", PolicyDocument=policy(*statements))
        keys[user] = iam.create_access_key(UserName=user)["AccessKey"]
    home.client().create_secret(Name="db", SecretString="value")
    regions.wait_until_delivered(home)
    for node in regions.nodes:
        text = str(wait_for_warnings(node, "standby-policy-refuses", 2))
        for user, key in keys.items():
            settings = {"AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}
            read = conclave("secret", "get", "db", "--region", HOME, **away.client_environment() | settings)
            assert (f"user/{user}," in text) == (read.returncode != 0), read.stderr
    for user in users:
        iam.put_user_policy(UserName=user, PolicyName="read", PolicyDocument=policy(*users["both"]))
    wait_for_warnings(home, "standby-policy-refuses", 0)

    decrypt = {"Principal": "*", "Action": "kms:Decrypt"}
    fenced, harmless = (make_key(away, deny_outside(*names) | decrypt) for names in ([AWAY], [HOME, AWAY]))
    [warning] = wait_for_warnings(home, "standby-policy-refuses")
    assert fenced in warning["text"] and harmless not in warning["text"]


def test_receivers_and_kms_data_are_warnings_and_steps_after_a_promotion(regions: Regions, tmp_path: Path) -> None:
    home, away = regions.nodes
    home.client().create_secret(Name="db", SecretString="value")
    wait_for_value(away, "db", "value")
    key = make_key(home)
    home.client(service="kms").create_alias(AliasName="alias/sops", TargetKeyId=key)
    with running_receiver(tmp_path / "receiver") as receiver:
        receiver.add_to(home)
        for node in regions.nodes:
            assert "receiver ops" in wait_for_warnings(node, "standby-no-receiver")[0]["text"]
            assert f"{key} (alias/sops)" in wait_for_warnings(node, "standby-kms-data")[0]["text"]
            assert not [row for row in warnings(node) if row["code"].startswith("standby-")]
        home.kill()
        plan = regions.region_command(away, "promote", "--from", HOME, "--dry-run")
        assert key in plan and "Left to do" not in plan
        output = regions.region_command(away, "promote", "--from", HOME, "--accept-data-loss")
        steps = output.split("Left to do:\n")[1].splitlines()
        assert [step.split(".")[0] for step in steps] == [str(number + 1) for number in range(len(steps))]
        assert "Point the DNS name" in steps[1] and f"region rejoin {AWAY}" in steps[-1] and key in str(steps)
        [step] = [step for step in steps if "notify add" in step]
        run_advice({"advice": step.replace("FILE", f"{receiver.url_file} --ca-file {receiver.ca_file}")})
        receiver.wait_for_event("finding.began", "region-unreachable")


def test_a_promotion_without_a_rule_names_the_three_settings(standby: Regions) -> None:
    standby.create_replicated("db", "value")
    standby.home.kill()
    steps = standby.region_json(standby.away, "promote", "--from", HOME, "--accept-data-loss")["next_steps"]
    assert f"the address of this cluster, the region {AWAY}, and this CA" in steps[1]
    assert run_advice({"advice": steps[1]}) == Path(standby.away.ca_file).read_text()
    assert "conclave secret rotate NAME" in str(steps) and "rotation resume" not in str(steps)


def test_a_promotion_tells_dormant_rotations_from_those_that_it_turns_off(standby: Regions) -> None:
    standby.region_command(standby.home, "standby", "add", AWAY, "--prefix", "prod/")
    standby.home.client().create_secret(Name="prod/db", SecretString="value")
    standby.create_replicated("db", "value")
    standby.wait_until_delivered(standby.home)
    standby.home.kill()
    plan = standby.region_command(standby.away, "promote", "--from", HOME, "--dry-run")
    assert "'conclave rotation resume' here.\nThat command skips 1 secret without a standby rule" in plan
    steps = str(standby.region_json(standby.away, "promote", "--from", HOME, "--accept-data-loss")["next_steps"])
    assert "conclave rotation resume" in steps and "for each secret without a standby rule" in steps


def test_a_deny_of_only_the_primary_is_a_warning(regions: Regions) -> None:
    iam = regions.home.client(service="iam")
    for user, region in (("narrow", HOME), ("wide", "*")):
        deny = {"Effect": "Deny", "Action": "*", "Resource": f"arn:aws:secretsmanager:{region}:*:*"}
        iam.create_user(UserName=user)
        iam.put_user_policy(UserName=user, PolicyName="deny", PolicyDocument=policy(deny))
    regions.wait_until_delivered(regions.home)
    for node in regions.nodes:
        [warning] = wait_for_warnings(node, "standby-policy-")
        assert warning["code"] == "standby-policy-denies-less" and "user/narrow," in warning["text"]
    regions.home.kill()
    steps = regions.region_json(regions.away, "promote", "--from", HOME, "--accept-data-loss")["next_steps"]
    assert f"denies less in {AWAY}" in str(steps)


def test_a_node_that_is_down_is_reported_as_unchecked(regions: Regions, tmp_path: Path, request: Any) -> None:
    home, away = regions.nodes
    for name in ("second", "third"):
        node = Node(tmp_path / name, region=AWAY)
        request.addfinalizer(node.kill)
        node.secret_access_key = away.secret_access_key
        [token] = admin_json(away, "cluster", "token", "create")
        node.start(options=["--join", away.peer_address], environment={"CONCLAVE_JOIN_TOKEN": token["token"]})
    wait_for_warnings(away, "standby-certificate-unchecked", 0)
    node.kill()
    for asked in (away, home):
        assert "node 3" in wait_for_warnings(asked, "standby-certificate-unchecked")[0]["text"]


def test_the_steps_name_the_items_that_did_not_arrive(standby: Regions) -> None:
    home, away = standby.nodes
    home.client(service="kms").create_alias(AliasName="alias/app", TargetKeyId=make_key(home))
    home.client().create_secret(Name="prod/db", SecretString="1", KmsKeyId="alias/app")
    home.client().create_secret(Name="dev/db", SecretString="1")
    standby.region_command(home, "standby", "add", AWAY, "--prefix", "prod/")

    def is_reported() -> bool:
        text = conclave("region", "standby", "check", "--data-dir", away.data).stdout
        return all(code in text for code in ("standby-replica-failed", "standby-uncovered", "standby-kms-data"))

    wait_for(is_reported, 90, "the primary's report", every=0.5)
    home.kill()
    steps = standby.region_json(away, "promote", "--from", HOME, "--accept-data-loss")["next_steps"]
    assert f"that region {AWAY} lacks" in str(steps) and f"Fix: Restore a backup of {HOME}" in str(steps)
    [step] = [step for step in steps if "no rule covers: 1." in step]
    run_advice({"advice": step.replace("PREFIX", "dev/")})
    signing_for(HOME, away).client().create_secret(Name="dev/db", SecretString="1")


def test_another_public_url_for_sign_in_is_a_warning(regions: Regions, tmp_path: Path) -> None:
    home, away = regions.nodes
    with ScriptedProvider(tmp_path) as provider:
        for node in regions.nodes:
            enable(node, provider)
        [warning] = wait_for_warnings(home, "standby-sign-in-url-differs")
        assert warning["region"] == AWAY and away.endpoint in warning["text"]
        enable(away, provider, public_url=home.endpoint)
        wait_for_warnings(home, "standby-sign-in-url-differs", 0)


def test_removing_the_last_rule_says_what_clients_lose(regions: Regions) -> None:
    regions.region_command(regions.home, "standby", "add", AWAY, "--prefix", "app/")
    assert "CA file" not in regions.region_command(regions.home, "standby", "remove", AWAY, "--prefix", "app/")
    assert "CA file" in regions.region_command(regions.home, "standby", "remove", AWAY)


def test_sharing_the_accounts_prints_the_whole_next_command(regions: Regions) -> None:
    assert f"accounts follow {HOME}" in regions.region_command(regions.home, "accounts", "share", AWAY)
