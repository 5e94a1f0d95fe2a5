"""Three regions with shared accounts: access keys that work in all of them, the AWS CLI, and losing the home region."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from botocore.exceptions import ClientError

from support.files import files_containing
from support.identities import client_with_credentials, document
from support.marks import LONG
from support.node import ACCOUNT, Node, executable, new_name, plain_environment
from support.operator import conclave, refusal
from support.regions import AWAY, HOME, THIRD, Regions
from support.running import running_regions
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")

EVERYWHERE = [{"Region": AWAY}, {"Region": THIRD}]


@pytest.fixture(scope="module")
def regions(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Regions]:
    with running_regions(tmp_path_factory.mktemp("three"), (HOME, AWAY, THIRD)) as made:
        for node in made.nodes[1:]:
            made.region_command(node, "accounts", "follow", HOME)
            made.region_command(made.home, "accounts", "share", node.region)
        yield made


def wait_for_result(expected: object, look: Callable[..., object], *arguments: object) -> None:
    wait_for(lambda: look(*arguments) == expected, 90, f"{look.__name__} to give what is expected", every=0.05)


def read(node: Node, key: dict, name: str) -> str:
    """Returns the secret's value, or the error code if the read fails."""
    try:
        return client_with_credentials(node, key).get_secret_value(SecretId=name)["SecretString"]
    except ClientError as error:
        return error.response["Error"]["Code"]


def new_reader(node: Node) -> dict:
    iam = node.client(service="iam")
    user = new_name("reader-")
    iam.create_user(UserName=user)
    policy = iam.create_policy(PolicyName=user, PolicyDocument=document("secretsmanager:GetSecretValue", Resource="*"))[
        "Policy"
    ]
    iam.attach_user_policy(UserName=user, PolicyArn=policy["Arn"])
    return iam.create_access_key(UserName=user)["AccessKey"]


def new_account(node: Node, number: str) -> dict:
    made = json.loads(
        conclave("operator", "account", "create", number, "--data-dir", node.data, "--format", "json").stdout
    )
    return {"AccessKeyId": made["access_key_id"], "SecretAccessKey": made["secret_access_key"]}


def account_state(regions: Regions, node: Node, account: str) -> str | None:
    return next(
        (
            row["state"]
            for row in regions.region_json(node, "accounts", "show")["accounts"]
            if row["account"] == account
        ),
        None,
    )


def test_access_key_works_in_replica_regions_until_deleted(regions, name, value):
    regions.home.client().create_secret(Name=name, SecretString=value, AddReplicaRegions=EVERYWHERE)
    key = new_reader(regions.home)
    for node in regions.nodes[1:]:
        wait_for_result(value, read, node, key, name)
        with pytest.raises(ClientError, match="AccessDenied"):
            client_with_credentials(node, key).list_secrets()
        # The third region's root key has the same ID as the home region's but a different secret. It still works.
        with pytest.raises(ClientError, match=f"InvalidInput.*home region, {HOME}"):
            node.client(service="iam").create_user(UserName="x")
    assert f"region {HOME} is home" in refusal(
        conclave("operator", "account", "disable", ACCOUNT, "--data-dir", regions.away.data)
    )
    assert not files_containing(key["SecretAccessKey"].encode(), regions.directory)
    regions.home.client(service="iam").delete_access_key(UserName=key["UserName"], AccessKeyId=key["AccessKeyId"])
    for node in regions.nodes:
        wait_for_result("UnrecognizedClientException", read, node, key, name)


@LONG
def test_new_account_replicates_with_its_root_key_and_can_be_disabled(regions, name, value):
    root = new_account(regions.home, "111111111111")
    wait_for_result("follows", account_state, regions, regions.away, "111111111111")
    client_with_credentials(regions.home, root).create_secret(
        Name=name, SecretString=value, AddReplicaRegions=[{"Region": AWAY}]
    )
    wait_for_result(value, read, regions.away, root, name)
    conclave("operator", "account", "disable", "111111111111", "--data-dir", regions.home.data)
    wait_for_result("UnrecognizedClientException", read, regions.away, root, name)


def test_local_identities_are_kept_until_the_operator_replaces_them(regions):
    number = "222222222222"
    iam = client_with_credentials(regions.away, new_account(regions.away, number), "iam")
    iam.create_user(UserName="ours")
    root = new_account(regions.home, number)
    client_with_credentials(regions.home, root, "iam").create_user(UserName="theirs")

    def users() -> list[str]:
        return [user["UserName"] for user in iam.list_users()["Users"]]

    wait_for_result("contested", account_state, regions, regions.away, number)
    assert "will be lost" in regions.region_command(regions.away, "accounts", "replace", number, "--dry-run")
    iam.create_user(UserName="ours-too")
    assert users() == ["ours", "ours-too"] and read(regions.away, root, "x") == "UnrecognizedClientException"
    regions.region_command(regions.away, "accounts", "replace", number, "--accept-data-loss")
    wait_for_result(["theirs"], users)


def test_largest_user_replicates_and_a_larger_one_is_refused(regions):
    iam = regions.home.client(service="iam")
    user = new_reader(regions.home)["UserName"]
    policy = document("*", Resource="*")
    # A newline takes two bytes in the user's stored row.
    iam.put_user_policy(UserName=user, PolicyName="long", PolicyDocument=policy.replace(" ", "\n" * 130_000, 1))
    with pytest.raises(ClientError, match="LimitExceeded"):
        iam.put_user_policy(UserName=user, PolicyName="more", PolicyDocument=policy.replace(" ", "\n" * 500, 1))
    wait_for_result("ResourceNotFoundException", read, regions.away, new_reader(regions.home), "x")
    assert regions.away.client(service="iam").list_user_policies(UserName=user)["PolicyNames"] == ["long"]


def test_second_home_region_is_refused(regions):
    for node, *arguments in (
        (regions.away, "share", THIRD),
        (regions.away, "follow", THIRD),
        (regions.home, "follow", AWAY),
    ):
        assert f"region '{HOME}' is home" in refusal(
            conclave("region", "accounts", *arguments, "--data-dir", node.data)
        )
    assert "no region 'nowhere' is paired" in refusal(
        conclave("region", "promote", "--from", "nowhere", "--data-dir", regions.away.data)
    )


@LONG
def test_replica_life_cycle_works_with_the_aws_cli(regions, name, value, tmp_path):
    home, away, third = regions.nodes

    def aws(node: Node, *arguments: str) -> Any:
        """Runs the AWS CLI, and returns its parsed JSON output, or its stderr if it fails."""
        done = subprocess.run(
            [Path(sys.executable).with_name("aws"), "secretsmanager", *arguments, "--output", "json"],
            env={**node.client_environment(), "HOME": str(tmp_path)},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=120,
        )
        return done.stderr if done.returncode else json.loads(done.stdout)

    def statuses() -> list[str]:
        return [row["Status"] for row in home.client().describe_secret(SecretId=name)["ReplicationStatus"]]

    aws(home, "create-secret", "--name", name, "--secret-string", value, "--add-replica-regions", f"Region={AWAY}")
    aws(
        home,
        "replicate-secret-to-regions",
        "--secret-id",
        name,
        "--add-replica-regions",
        f"Region={THIRD}",
        "--force-overwrite-replica-secret",
    )
    wait_for_result(["InSync", "InSync"], statuses)
    assert aws(away, "get-secret-value", "--secret-id", name)["SecretString"] == value
    assert f"still has replica regions [{AWAY}, {THIRD}]" in aws(home, "delete-secret", "--secret-id", name)
    assert THIRD in aws(third, "stop-replication-to-replica", "--secret-id", name)["ARN"]
    wait_for_result(["InSync"], statuses)
    assert (
        aws(home, "remove-regions-from-replication", "--secret-id", name, "--remove-replica-regions", AWAY)[
            "ReplicationStatus"
        ]
        == []
    )
    home.client().delete_secret(SecretId=name)
    assert third.client().get_secret_value(SecretId=name)["SecretString"] == value


def promote_on_a_terminal(node: Node, typed: str) -> subprocess.CompletedProcess:
    keyboard, terminal = os.openpty()
    try:
        os.write(keyboard, f"{typed}\n".encode())
        return subprocess.run(
            [executable(), "region", "promote", "--from", HOME, "--data-dir", node.data],
            env=plain_environment(),
            stdin=terminal,
            capture_output=True,
            text=True,
            timeout=60,
        )
    finally:
        os.close(keyboard)
        os.close(terminal)


@LONG
def test_all_regions_follow_a_promoted_home_region(regions, name, value):
    """Must be the last test in this file, because it changes the home region."""
    home, away, third = regions.nodes
    home.client().create_secret(Name=name, SecretString=value, AddReplicaRegions=EVERYWHERE)
    old = new_reader(home)
    for node in (away, third):
        wait_for_result(value, read, node, old, name)
    regions.cut()
    late = new_reader(home)

    refused = promote_on_a_terminal(away, "yes")
    assert (
        refused.returncode
        and "still accepts writes" in refused.stdout
        and f"Region {THIRD} will follow" in refused.stdout
    )
    assert away.client().describe_secret(SecretId=name)["PrimaryRegion"] == HOME
    assert promote_on_a_terminal(away, HOME).returncode == 0
    away.client().put_secret_value(SecretId=name, SecretString="newer")
    new = new_reader(away)
    wait_for_result("newer", read, third, new, name)

    def is_in_plan() -> bool:
        shown = regions.region_json(home, "rejoin", AWAY, "--dry-run")
        return name in [row["name"] for row in shown["secrets"]] and ACCOUNT in shown["accounts"]

    regions.heal()
    wait_for_result(True, is_in_plan)
    assert f"Promotion 1 took over from {HOME}" in regions.region_command(away, "list")
    with pytest.raises(ClientError, match=f"home region, {AWAY}"):
        new_reader(home)
    assert read(home, late, name) == value
    regions.region_command(home, "rejoin", AWAY, "--accept-data-loss")
    wait_for_result("newer", read, home, new, name)
    for node in regions.nodes:
        assert (read(node, old, name), read(node, late, name)) == ("newer", "UnrecognizedClientException")

    regions.region_command(third, "accounts", "leave")
    assert read(third, new_reader(third), name) == "newer"
