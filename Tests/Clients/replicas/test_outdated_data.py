"""A superseded cluster, and a region whose standby has taken over, draw no clients."""

from __future__ import annotations

import json
import shutil
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from botocore.exceptions import ClientError

from harness.network import free_ports
from support.copies import command_output, run
from support.findings import WATCHED, findings_with_code, wait_for_finding, wait_for_no_finding
from support.marks import LONG
from support.node import Node, new_name, with_options
from support.outdated_data import assert_unavailable, client_command, copy_secret, health, wait_for_health
from support.regions import AWAY, HOME, THIRD, Regions, share_accounts
from support.standby import secret_value, stale_client, wait_for_value
from support.waiting import wait_for
from support.watch import Watcher

pytestmark = pytest.mark.about("replicas")


def add_rule(regions: Regions, primary: Node, target: Node, prefix: str = "prod/") -> None:
    regions.region_command(primary, "standby", "add", target.region, "--prefix", prefix)
    primary.client(service="ssm").put_parameter(Name=f"/{prefix}db", Value="old", Type="String")
    primary.client().create_secret(Name=f"{prefix}db", SecretString="old")
    wait_for_value(target, f"{prefix}db", "old")
    regions.wait_until_delivered(primary)


def take_over(regions: Regions, primary: Node, target: Node) -> None:
    primary.kill()
    assert "fails /health" in regions.region_command(target, "promote", "--from", primary.region, "--accept-data-loss")
    target.client().put_secret_value(SecretId="prod/db", SecretString="new")
    regions.heal()
    regions.start(primary)
    regions.wait_until_delivered(target)


def new_user(node: Node, *actions: str) -> dict:
    iam, name = node.client(service="iam"), new_name("user-")
    iam.create_user(UserName=name)
    policy = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": actions, "Resource": "*"}]}
    iam.put_user_policy(UserName=name, PolicyName="own", PolicyDocument=json.dumps(policy))
    key = iam.create_access_key(UserName=name)["AccessKey"]
    return {"aws_access_key_id": key["AccessKeyId"], "aws_secret_access_key": key["SecretAccessKey"]}


def save(regions: Regions, node: Node) -> Path:
    snapshot = regions.directory / new_name("snapshot-")
    command_output(node, "operator", "snapshot", "save", snapshot)
    return snapshot


def restore_beside(regions: Regions, original: Node) -> Node:
    address, key = f"127.0.0.1:{free_ports(1)[0]}", original.data / "seal.key"
    copy = Node(regions.directory / "copy", region=original.region, peer_address=address, options=WATCHED)
    copy.secret_access_key = original.secret_access_key
    options = ("--seal-key-file", key, "--peer-listen", address)
    command_output(copy, "operator", "snapshot", "restore", save(regions, original), *options)
    shutil.copy(key, copy.data)
    regions.nodes.append(copy)
    return copy.start()


def assert_kms_works(node: Node, key: str) -> None:
    kms = node.client(service="kms")
    assert kms.decrypt(CiphertextBlob=kms.encrypt(KeyId=key, Plaintext=b"x")["CiphertextBlob"])["Plaintext"] == b"x"


def watch(node: Node, **members: list[str]) -> int:
    signer = with_options(node.signer, service="conclave")
    return node.call(None, members, by=signer, signed=[("X-Amz-Target", "Conclave.WatchSecrets")]).status


@pytest.mark.parametrize("is_home", [True, pytest.param(False, marks=LONG)])
def test_returning_region_refuses_what_it_lost_until_it_rejoins(standby: Regions, is_home: bool) -> None:
    old, new = standby.nodes if is_home else reversed(standby.nodes)
    reader, stranger = new_user(standby.home, "secretsmanager:*", "ssm:*"), new_user(standby.home, "kms:ListKeys")
    add_rule(standby, old, new)
    key = old.client(service="kms").create_key()["KeyMetadata"]["KeyId"]
    take_over(standby, old, new)

    assert (health(old), health(new)) == (503, 200)
    assert_refuses_lost_names(old)
    assert_refuses_lost_names(old, **reader)
    assert watch(old, SecretIds=["prod/db"]) == watch(old, Prefixes=[""]) == watch(old, ParameterPaths=["/prod"]) == 503
    for prefix, status in (("prod/none", 503), ("dev/none", 200)):
        assert old.call("BatchGetSecretValue", {"Filters": [{"Key": "name", "Values": [prefix]}]}).status == status
    for name in ("prod/db", "prod/none", "dev/none"):
        with pytest.raises(ClientError, match="AccessDenied"):
            old.client(**stranger).get_secret_value(SecretId=name)

    old.client(**reader).create_secret(Name="dev/db", SecretString="own")
    # An unhealthy node ends a wait early, but still answers for its own names.
    started_at = time.monotonic()
    assert Watcher(old, SecretIds=["dev/db"]).poll(WaitSeconds=20).json["Changes"] == []
    assert time.monotonic() - started_at < 10
    ssm = old.client(service="ssm")
    ssm.put_parameter(Name="/dev/db", Value="own", Type="String")
    assert secret_value(old, "dev/db") == ssm.get_parameters_by_path(Path="/dev")["Parameters"][0]["Value"] == "own"
    assert watch(old, Prefixes=["dev/"]) == 200
    old.client(service="sts", **reader).get_session_token()
    assert_kms_works(old, key)
    assert stale_client(old).get_secret_value(SecretId="prod/db")["SecretString"] == "old"
    assert stale_client(old, "ssm").get_parameter(Name="/prod/db")["Parameter"]["Value"] == "old"
    copy_secret(old, new, "prod/db", "rescued")
    assert secret_value(new, "rescued") == "old"

    standby.region_command(old, "rejoin", new.region, "--accept-data-loss")
    wait_for_health(old, 200)
    wait_for_value(old, "prod/db", "new")


def assert_refuses_lost_names(node: Node, **credentials: str) -> None:
    secrets, ssm = node.client(**credentials), node.client(service="ssm", **credentials)
    assert_unavailable(
        lambda: secrets.get_secret_value(SecretId="prod/db"),
        lambda: secrets.get_secret_value(SecretId="prod/new"),
        lambda: secrets.batch_get_secret_value(SecretIdList=["prod/db"]),
        lambda: secrets.batch_get_secret_value(Filters=[{"Key": "name", "Values": ["prod/"]}]),
        lambda: secrets.describe_secret(SecretId="prod/db"),
        lambda: secrets.list_secret_version_ids(SecretId="prod/db"),
        lambda: secrets.get_resource_policy(SecretId="prod/db"),
        lambda: secrets.put_secret_value(SecretId="prod/db", SecretString="x"),
        lambda: secrets.delete_secret(SecretId="prod/db"),
        lambda: secrets.create_secret(Name="prod/new"),
        lambda: ssm.get_parameter(Name="/prod/db"),
        lambda: ssm.get_parameter(Name="/prod/new"),
        lambda: ssm.get_parameter(Name="/aws/reference/secretsmanager/prod/db", WithDecryption=True),
        lambda: ssm.get_parameters(Names=["/prod/db"]),
        lambda: ssm.get_parameters_by_path(Path="/prod/empty"),
        lambda: ssm.get_parameters_by_path(Path="/", Recursive=True),
        lambda: ssm.get_parameter_history(Name="/prod/db"),
        lambda: ssm.list_tags_for_resource(ResourceType="Parameter", ResourceId="/prod/db"),
        lambda: ssm.label_parameter_version(Name="/prod/db", Labels=["x"]),
        lambda: ssm.put_parameter(Name="/prod/db", Value="x", Overwrite=True),
        lambda: ssm.put_parameter(Name="/prod/new", Value="x", Type="String"),
        lambda: ssm.delete_parameters(Names=["/prod/db"]),
    )


@LONG
def test_returning_region_is_reported_and_its_writes_can_be_rescued(standby: Regions) -> None:
    old, new = standby.nodes
    add_rule(standby, old, new)
    standby.cut()
    old.client().create_secret(Name="prod/late", SecretString="only here")
    take_over(standby, old, new)
    assert "fails /health" in wait_for_finding(old, "region-rejoin-needed")["text"]
    wait_for_finding(new, "region-not-rejoined")

    # The hold needs no link after a restart.
    standby.cut()
    old.kill()
    standby.start(old)
    assert_refuses_lost_names(old)
    assert secret_value(old, "prod/late") == "only here"
    restore = ("operator", "snapshot", "restore-secret", "prod/late", "--from", save(standby, old), "--as")
    assert "has taken over" in run(old, *restore, "prod/new").stderr
    command_output(old, *restore, "dev/late")

    with pytest.raises(AssertionError, match="has taken over this name"):
        copy_secret(old, new, "prod/db", "prod/db", "--overwrite")
    assert secret_value(new, "prod/db") == "new"

    copy = restore_beside(standby, old)
    wait_for_health(copy, 200)
    assert secret_value(copy, "prod/db") == "old"
    old.client().stop_replication_to_replica(SecretId="prod/db")
    assert secret_value(old, "prod/db") == "old"

    command_output(old, "region", "remove", AWAY)
    wait_for_health(old, 200)


@LONG
def test_rejoined_region_waits_for_the_new_values(standby: Regions) -> None:
    old, new = standby.nodes
    add_rule(standby, old, new)
    take_over(standby, old, new)
    standby.region_command(new, "pause", HOME)
    standby.region_command(old, "rejoin", AWAY, "--accept-data-loss")
    assert health(old) == 503
    assert_refuses_lost_names(old)
    assert "have not all arrived" in wait_for_finding(old, "region-rejoin-needed")["text"]
    standby.region_command(new, "resume", HOME)
    wait_for_health(old, 200)
    assert secret_value(old, "prod/db") == "new"


@LONG
def test_region_keeps_serving_its_rule_for_another_standby(tmp_path: Path) -> None:
    regions = Regions(tmp_path, (HOME, AWAY, THIRD))
    try:
        home, primary, third = regions.nodes
        for node in (primary, third):
            share_accounts(regions, node)
        add_rule(regions, primary, home)
        add_rule(regions, primary, third, "dev/")
        take_over(regions, primary, home)
        assert [health(node) for node in regions.nodes] == [200, 503, 200]
        primary.client().put_secret_value(SecretId="dev/db", SecretString="new")
        primary.client().create_secret(Name="dev/new", SecretString="new")
        for name in ("dev/db", "dev/new"):
            wait_for_value(third, name, "new")
    finally:
        regions.end()


@LONG
def test_switch_overs_a_practice_copy_and_one_promoted_secret_fail_no_health_check(standby: Regions) -> None:
    home, away = standby.nodes
    add_rule(standby, home, away)
    home.client().create_secret(Name="prod/single", SecretString="1")
    for node in (home, away):
        wait_for_health(node, 200)
    is_done = threading.Event()

    def poll() -> None:
        while not is_done.wait(0.01):
            assert {(health(node), secret_value(node, "prod/db")) for node in (home, away)} == {(200, "old")}

    with ThreadPoolExecutor() as pool:
        polling = pool.submit(poll)
        try:
            standby.region_command(home, "switch-over", "--to", AWAY)
            standby.region_command(away, "switch-over", "--to", HOME)
            wait_for_health(restore_beside(standby, home), 200)
            away.client().stop_replication_to_replica(SecretId="prod/single")
            wait_for(lambda: findings_with_code(home, "standby-name-conflict"), 30, "the name conflict", every=0.5)
            home.client().put_secret_value(SecretId="prod/single", SecretString="2")
            assert not findings_with_code(away, "region-original-returned")
        finally:
            is_done.set()
        polling.result()


@LONG
def test_superseded_cluster_sends_its_clients_on_and_is_reported(standby: Regions) -> None:
    original = standby.home
    revoked = new_user(original, "secretsmanager:*", "ssm:*")
    add_rule(standby, original, standby.away)
    successor = restore_beside(standby, original)
    original.client().create_secret(Name="late/db", SecretString="only here")
    key = original.client(service="kms").create_key()["KeyMetadata"]["KeyId"]
    original.kill()
    command_output(successor, "operator", "resume", "--yes")
    successor.client().put_secret_value(SecretId="prod/db", SecretString="new")
    newcomer = new_user(successor, "secretsmanager:*")
    standby.start(original)
    wait_for_finding(original, "cluster-superseded")

    assert (health(original), health(successor)) == (503, 200)
    assert_refuses_lost_names(original, **revoked)
    assert_unavailable(
        original.client().list_secrets,
        original.client(**newcomer).list_secrets,
        original.client(service="sts", **revoked).get_session_token,
        original.client(service="iam").list_users,
    )
    both = f"{original.endpoint},{successor.endpoint}"
    assert client_command(original, "secret", "get", "prod/db", "--endpoint-url", both).stdout.strip() == "new"

    assert_kms_works(original, key)
    assert "late/db" in client_command(original, "audit", "export").stdout
    copy_secret(original, successor, "late/", "late/")
    assert secret_value(successor, "late/db") == "only here"

    wait_for_finding(standby.away, "region-original-returned")
    original.kill()
    wait_for_no_finding(standby.away, "region-original-returned")
