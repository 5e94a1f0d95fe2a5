"""`conclave operator undo` and `restore-secret --at` put secrets and parameters back in a running cluster."""

from __future__ import annotations

import json
import os
import pty
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any, Callable

import pytest

from support.admin import admin_json, admin_output
from support.audit import records
from support.functions import Invocation, policy, register, user_clients
from support.identities import client_with_credentials, document
from support.keys import SHORT, delete_now, make_key, new_account_root, outcome
from support.marks import LONG
from support.node import MARKER, Node, executable, new_value, plain_environment
from support.operator import conclave, refusal
from support.release import previous_executable
from support.snapshots import schedule
from support.waiting import wait_for

pytestmark = pytest.mark.about("backups")

POLICY = policy({"Effect": "Deny", "Principal": "*", "Action": "secretsmanager:RotateSecret", "Resource": "*"})
TAGS = [{"Key": "team", "Value": "a"}]


@pytest.fixture
def backed_up(make_node: Callable[..., Node], tmp_path: Path) -> Node:
    """An audited node with a continuous backup in `tmp_path / "backups"`."""
    (tmp_path / "backups").mkdir()
    node = make_node(options=["--snapshot-directory", str(tmp_path / "backups"), "--audit", "true", *SHORT]).start()
    schedule(node, "--every", "1h")
    wait_for(
        lambda: admin_json(node, "operator", "snapshot", "list", "--format", "json")[0].get("ranges"), 60, "a range"
    )
    return node


def moment() -> str:
    """Returns a time whose millisecond no write shares."""
    time.sleep(0.005)
    text = datetime.now(timezone.utc).isoformat(timespec="milliseconds")
    time.sleep(0.005)
    return text


def undo_arguments(node: Node, since: str, *options: str) -> list[str]:
    return ["operator", "undo", "--since", since, "--data-dir", str(node.data), *options]


def undo(node: Node, since: str, *options: str) -> dict[str, dict]:
    """Runs an undo, and returns its items by name."""
    done = conclave(*undo_arguments(node, since, "--yes", "--format", "json", *options))
    assert done.returncode == 0 and MARKER not in done.stdout + done.stderr, done.stdout + done.stderr
    return {item["name"]: item for item in json.loads(done.stdout)["items"]}


@contextmanager
def undo_at_prompt(node: Node, since: str) -> Iterator[tuple[subprocess.Popen, Callable[[], int]]]:
    """Starts an undo on a terminal. Yields it once it asks, with a function that confirms."""
    terminal, stdin = pty.openpty()
    pipes: dict = {"stdin": stdin, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
    with subprocess.Popen([executable(), *undo_arguments(node, since)], env=plain_environment(), **pipes) as process:
        try:
            lines = [""]
            while "type 'undo'" not in lines[-1]:
                lines.append(process.stderr.readline())
                assert lines[-1], lines
            yield process, lambda: os.write(terminal, b"undo\n")
        finally:
            process.kill()
            os.close(terminal)
            os.close(stdin)


def secret_value(node: Node, name: str, **members: str) -> str:
    return node.client().get_secret_value(SecretId=name, **members)["SecretString"]


def parameter_value(node: Node, name: str) -> str:
    return node.client(service="ssm").get_parameter(Name=name, WithDecryption=True)["Parameter"]["Value"]


def notes(item: dict) -> str:
    return "; ".join(item["notes"])


def destroy(sm: Any, *names: str) -> None:
    for name in names:
        sm.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)


def put(ssm: Any, name: str, value: str, **members: Any) -> None:
    ssm.put_parameter(Name=name, Value=value, Type="SecureString", Overwrite="Tags" not in members, **members)


@LONG
def test_one_command_undoes_a_script_that_damaged_200_secrets_and_200_parameters(backed_up: Node) -> None:
    sm = backed_up.client()
    ssm = backed_up.client(service="ssm")
    values = {f"app/{number}": new_value() for number in range(200)}
    arns = {}
    for name, value in values.items():
        arns[name] = sm.create_secret(Name=name, SecretString=value, Tags=TAGS)["ARN"]
        sm.put_resource_policy(SecretId=name, ResourcePolicy=POLICY)
        put(ssm, f"/{name}", value, Tags=TAGS)
    since = moment()
    names = list(values)
    for name in names[:100] * 2:
        sm.put_secret_value(SecretId=name, SecretString="bad")
        put(ssm, f"/{name}", "bad")
    for name in names[100:]:
        sm.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
        ssm.delete_parameter(Name=f"/{name}")
    damaged_at = moment()

    unconfirmed = conclave(*undo_arguments(backed_up, since))
    assert unconfirmed.returncode == 1 and "--yes" in unconfirmed.stderr
    assert "200 to revert, 200 to recreate, 0 left alone" in unconfirmed.stdout and MARKER not in unconfirmed.stdout
    assert len(undo(backed_up, since, "--dry-run")) == 400 and secret_value(backed_up, "app/0") == "bad"

    assert [item["result"] for item in undo(backed_up, since).values()] == ["done"] * 400
    for name, value in values.items():
        assert secret_value(backed_up, arns[name]) == value == parameter_value(backed_up, f"/{name}")
        assert sm.get_resource_policy(SecretId=name)["ResourcePolicy"] == POLICY
        assert sm.describe_secret(SecretId=name)["Tags"] == TAGS
        assert ssm.list_tags_for_resource(ResourceType="Parameter", ResourceId=f"/{name}")["TagList"] == TAGS
    trail = json.dumps(records(backed_up, "--action", "UndoChange"))
    assert arns["app/0"] in trail and ":parameter/app/199" in trail and f"uid:{os.getuid()}" in trail
    assert undo(backed_up, since) == {}

    assert {item["action"] for item in undo(backed_up, damaged_at, "--prefix", "app/0").values()} == {"revert"}
    assert secret_value(backed_up, "app/0") == "bad" == parameter_value(backed_up, "/app/0")
    assert secret_value(backed_up, "app/1") == values["app/1"]


@LONG
def test_undo_restores_labels_and_deletions_and_lists_the_rest(backed_up: Node) -> None:
    sm = backed_up.client()
    ssm = backed_up.client(service="ssm")
    kms = backed_up.client(service="kms")
    key, later_key = (kms.create_key()["KeyMetadata"]["Arn"] for _ in range(2))
    first = {}
    for name in ("scheduled", "labelled", "reused", "tagged", "rekeyed", "rotated", "full"):
        first[name] = sm.create_secret(Name=name, SecretString="good")["VersionId"]
    sm.create_secret(Name="locked", SecretString="good", KmsKeyId=key)
    sm.update_secret_version_stage(SecretId="labelled", VersionStage="LIVE", MoveToVersionId=first["labelled"])
    for name in ("/p/deleted", "/p/full"):
        put(ssm, name, "old", KeyId=later_key)
        put(ssm, name, "good", KeyId=later_key)
    ssm.label_parameter_version(Name="/p/deleted", ParameterVersion=1, Labels=["old"])
    function = register(backed_up)
    since = moment()

    sm.put_secret_value(SecretId="scheduled", SecretString="bad")
    sm.delete_secret(SecretId="scheduled")
    sm.put_secret_value(SecretId="labelled", SecretString="bad", VersionStages=["LIVE"])
    sm.tag_resource(SecretId="tagged", Tags=TAGS)
    sm.update_secret(SecretId="rekeyed", KmsKeyId=later_key)
    sm.put_resource_policy(SecretId="rekeyed", ResourcePolicy=POLICY)
    sm.rotate_secret(SecretId="rotated", RotationLambdaARN=function, RotationRules={"AutomaticallyAfterDays": 30})
    for _ in range(4):
        Invocation(backed_up, function.split(":")[-1]).perform_step("rotated").end()
    for name in ("reused", "rekeyed", "locked", "rotated"):
        sm.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
    for name in ("reused", "created"):
        sm.create_secret(Name=name, SecretString="new")
    for _ in range(99):
        sm.put_secret_value(SecretId="full", SecretString="bad")
        put(ssm, "/p/full", "bad")
    ssm.delete_parameter(Name="/p/deleted")
    kms.disable_key(KeyId=key)
    admin_output(backed_up, "operator", "rotate-keys")

    items = undo(backed_up, since)
    left = {name: item["notes"][0] for name, item in items.items() if item["action"] == "leave"}
    assert left.keys() == {"reused", "created", "tagged", "locked"}, items
    assert (
        "disabled" in left["locked"] and "used again" in left["reused"] and secret_value(backed_up, "reused") == "new"
    )
    assert [secret_value(backed_up, name) for name in ("scheduled", "rekeyed", "full")] == ["good"] * 3
    assert secret_value(backed_up, "labelled", VersionStage="LIVE") == "good"
    assert sm.get_resource_policy(SecretId="rekeyed")["ResourcePolicy"] == POLICY
    assert sm.list_secret_version_ids(SecretId="rekeyed")["Versions"][0]["KmsKeyIds"] == [later_key]
    rotated = sm.describe_secret(SecretId="rotated")
    assert secret_value(backed_up, "rotated") == "rotated" and not rotated["RotationEnabled"]
    assert (rotated["RotationLambdaARN"], rotated["RotationRules"]["AutomaticallyAfterDays"]) == (function, 30)
    assert [parameter_value(backed_up, f"/p/{name}") for name in ("deleted:2", "deleted:old")] == ["good", "old"]
    assert parameter_value(backed_up, "/p/full") == "good" and items["/p/full"]["evicts"] == "2"
    assert {item["action"] for item in undo(backed_up, since).values()} == {"leave"}
    admin_output(backed_up, "cluster", "verify")


@LONG
def test_undo_of_a_principal_keeps_the_changes_of_others(backed_up: Node) -> None:
    sm = backed_up.client()
    script = user_clients(backed_up, "secretsmanager:*")
    for name in ("before", "after", "deleted", "other"):
        sm.create_secret(Name=name, SecretString="first")
    since = moment()
    for name in ("before", "other"):
        sm.put_secret_value(SecretId=name, SecretString="wanted")
    for name in ("before", "after"):
        script().put_secret_value(SecretId=name, SecretString="bad")
    script().delete_secret(SecretId="deleted", ForceDeleteWithoutRecovery=True)
    sm.put_secret_value(SecretId="after", SecretString="wanted")

    items = undo(backed_up, since, "--principal", script("sts").get_caller_identity()["Arn"])
    assert {name: item["action"] for name, item in items.items()} == {
        "before": "revert",
        "after": "leave",
        "deleted": "recreate",
    }
    assert [secret_value(backed_up, name) for name in ("before", "after", "other")] == ["wanted"] * 3


@LONG
def test_a_role_matches_its_sessions(backed_up: Node) -> None:
    iam = backed_up.client(service="iam")
    trust = document("sts:AssumeRole", Principal={"AWS": backed_up.account})
    role = iam.create_role(RoleName="deploy", Path="/ci/", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    iam.put_role_policy(RoleName="deploy", PolicyName="all", PolicyDocument=document("*", Resource="*"))
    session = user_clients(backed_up, "sts:*")("sts").assume_role(RoleArn=role, RoleSessionName="job")["Credentials"]
    backed_up.client().create_secret(Name="shop/db", SecretString="good")
    put(backed_up.client(service="ssm"), "/shop/url", "good")
    since = moment()
    client_with_credentials(backed_up, session).delete_secret(SecretId="shop/db", ForceDeleteWithoutRecovery=True)
    client_with_credentials(backed_up, session).create_secret(Name="shop/report", SecretString="new")
    put(client_with_credentials(backed_up, session, "ssm"), "/shop/url", "bad")

    done = conclave(*undo_arguments(backed_up, since, "--yes", "--prefix", "shop/", "--principal", role))
    assert done.stdout.splitlines() == [
        "ACTION    KIND       NAME         DETAILS",
        "revert    parameter  /shop/url    value",
        "recreate  secret     shop/db",
        "leave     secret     shop/report  it was created since",
        "",
        f"Back to {since.replace('+00:00', 'Z')}: 1 to revert, 1 to recreate, 1 left alone.",
        "Restored 2 of 2.",
    ]


@LONG
def test_a_change_after_the_plan_is_kept(backed_up: Node) -> None:
    sm = backed_up.client()
    ssm = backed_up.client(service="ssm")
    for name in ("changed", "deleted", "unchanged"):
        sm.create_secret(Name=name, SecretString="good")
    put(ssm, "/p", "good")
    since = moment()
    for name in ("changed", "unchanged"):
        sm.put_secret_value(SecretId=name, SecretString="bad")
    sm.delete_secret(SecretId="deleted", ForceDeleteWithoutRecovery=True)
    put(ssm, "/p", "bad")
    with undo_at_prompt(backed_up, since) as (process, confirm):
        sm.put_secret_value(SecretId="changed", SecretString="newer")
        sm.create_secret(Name="deleted", SecretString="newer")
        put(ssm, "/p", "newer")
        confirm()
        output = process.stdout.read()
    assert output.count("conflict") == 3 and "Restored 1 of 4." in output
    assert [secret_value(backed_up, name) for name in ("changed", "deleted", "unchanged")] == ["newer", "newer", "good"]
    assert parameter_value(backed_up, "/p") == "newer"


@LONG
def test_the_same_command_finishes_an_interrupted_undo(backed_up: Node) -> None:
    sm = backed_up.client()
    names = [f"s{number:02}" for number in range(20)]
    for name in names:
        sm.create_secret(Name=name, SecretString="old")
        sm.put_resource_policy(SecretId=name, ResourcePolicy=POLICY)
        for number in range(20):
            sm.put_secret_value(SecretId=name, SecretString=f"{number}")
    time.sleep(5)  # The duration below must end between the writes and the deletions.
    deleted_at = time.monotonic()
    for name in names:
        sm.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
    since = f"{int(time.monotonic() - deleted_at) + 5}s"
    with undo_at_prompt(backed_up, since) as (_, confirm):
        confirm()
        wait_for(lambda: sm.list_secrets()["SecretList"], 60, "the first secret", every=0.01)
    for entry in sm.list_secrets(MaxResults=100)["SecretList"]:
        assert not entry.get("SecretVersionsToStages") or "ResourcePolicy" in sm.get_resource_policy(
            SecretId=entry["ARN"]
        )

    assert {item["action"] for item in undo(backed_up, since).values()} == {"recreate"}
    for name in names:
        assert [secret_value(backed_up, name, VersionStage=label) for label in ("AWSCURRENT", "AWSPREVIOUS")] == [
            "19",
            "18",
        ]
        assert len(sm.list_secret_version_ids(SecretId=name, IncludeDeprecated=True, MaxResults=100)["Versions"]) == 21
        assert sm.get_resource_policy(SecretId=name)["ResourcePolicy"] == POLICY
    assert not list(backed_up.data.glob("unfinished*"))


@LONG
def test_restore_secret_at_a_time_and_a_damaged_backup(backed_up: Node, tmp_path: Path) -> None:
    ssm = backed_up.client(service="ssm")
    backed_up.client().create_secret(Name="db", SecretString="good")
    put(ssm, "/app/url", "good", Tags=TAGS)
    at = moment()
    backed_up.client().put_secret_value(SecretId="db", SecretString="bad")
    ssm.delete_parameter(Name="/app/url")
    restore = ("operator", "snapshot", "restore-secret")
    admin_output(backed_up, *restore, "db", "--at", "latest", "--as", "latest")
    admin_output(backed_up, *restore, "db", "--at", at, "--as", "then")
    admin_output(backed_up, *restore, "/app/url", "--at", at, "--from", tmp_path / "backups")
    assert [secret_value(backed_up, name) for name in ("latest", "then")] == ["bad", "good"]
    assert parameter_value(backed_up, "/app/url") == "good"
    assert "--as" in refusal(conclave(*restore, "/app/url", "--at", at, "--data-dir", backed_up.data))

    assert "is outside the backup" in conclave(*undo_arguments(backed_up, "1d", "--yes")).stderr
    for segment in (tmp_path / "backups" / "changes").glob("*-log-*"):
        segment.write_bytes(segment.read_bytes()[:-1])
    done = conclave(*undo_arguments(backed_up, at, "--yes"))
    assert done.returncode == 1 and "-log-" in done.stderr and "--versions-only" in done.stderr
    assert undo(backed_up, at, "--versions-only")["db"]["result"] == "done"


def test_undo_without_a_backup_uses_the_version_history(own_node: Node) -> None:
    sm = own_node.client()
    ssm = own_node.client(service="ssm")
    for name in ("overwritten", "scheduled", "destroyed"):
        sm.create_secret(Name=name, SecretString="good")
    put(ssm, "/app/url", "good")
    since = moment()
    for value in ("bad", "worse"):
        sm.put_secret_value(SecretId="overwritten", SecretString=value)
        put(ssm, "/app/url", value)
    sm.delete_secret(SecretId="scheduled")
    sm.delete_secret(SecretId="destroyed", ForceDeleteWithoutRecovery=True)

    assert "needs a backup" in undo(own_node, since)["destroyed"]["notes"][0]
    assert [secret_value(own_node, name) for name in ("overwritten", "scheduled")] == ["good", "good"]
    assert parameter_value(own_node, "/app/url") == "good"
    assert {item["action"] for item in undo(own_node, since).values()} == {"leave"}
    assert "future" in refusal(conclave(*undo_arguments(own_node, "2999-01-01T00:00:00Z")))
    assert "no pattern" in conclave(*undo_arguments(own_node, since, "--principal", "arn:*")).stderr
    assert "--prefix is empty" in conclave(*undo_arguments(own_node, since, "--prefix", "")).stderr


@LONG
def test_the_plan_names_weaker_protection_and_what_is_left_out(backed_up: Node) -> None:
    sm = backed_up.client()
    ssm = backed_up.client(service="ssm")
    key = make_key(backed_up)
    for name in ("weakened", "rekeyed", "pending", "previous"):
        sm.create_secret(Name=name, SecretString="good", KmsKeyId=key)
    sm.put_resource_policy(SecretId="weakened", ResourcePolicy=POLICY)
    put(ssm, "/p/weakened", "good", KeyId=key)
    for name in ("/p/hardened", "/p/reverted", "/p/labelled"):
        ssm.put_parameter(Name=name, Value="good", Type="String")
    put(ssm, "/p/expired", "good")
    since = moment()

    expiry = (datetime.now(timezone.utc) + timedelta(seconds=3)).isoformat(timespec="milliseconds")
    expiration = {"Type": "Expiration", "Version": "1.0", "Attributes": {"Timestamp": expiry.replace("+00:00", "Z")}}
    put(ssm, "/p/expired", "good", Tier="Advanced", Policies=json.dumps([expiration]))
    sm.delete_resource_policy(SecretId="weakened")
    for name in ("weakened", "rekeyed"):
        sm.update_secret(SecretId=name, KmsKeyId="alias/aws/secretsmanager", SecretString="later")
    sm.put_secret_value(SecretId="pending", SecretString="bad", VersionStages=["AWSPENDING", "NEW"])
    sm.put_secret_value(SecretId="previous", SecretString="bad", VersionStages=["AWSPREVIOUS"])
    sm.create_secret(Name="brief", SecretString="new")
    destroy(sm, "weakened", "brief")
    put(ssm, "/p/weakened", "later", KeyId="alias/aws/ssm")
    for name in ("/p/hardened", "/p/reverted"):
        put(ssm, name, "later", KeyId=key)
    ssm.label_parameter_version(Name="/p/labelled", Labels=["new"])
    ssm.delete_parameters(Names=["/p/weakened", "/p/hardened"])
    wait_for(lambda: outcome(ssm.get_parameter, Name="/p/expired") == "ParameterNotFound", 60, "the expiration")

    items = undo(backed_up, since)
    expected = {
        "weakened": ["policy was deleted", f"changed from {key}", "moves from a KMS key", "1 later version is left"],
        "rekeyed": ["moves from a KMS key to the default key"],
        "pending": ["label 'AWSPENDING'", "label 'NEW'"],
        "previous": ["label 'AWSPREVIOUS'"],
        "brief": ["created and deleted since"],
        "/p/weakened": [f"the default key instead of a SecureString under {key}", "1 later version is left"],
        "/p/hardened": [f"SecureString under {key} instead of a String"],
        "/p/reverted": ["becomes a String instead of a SecureString"],
        "/p/labelled": ["label 'new'"],
        "/p/expired": ["Expiration policy has passed"],
    }
    for name, phrases in expected.items():
        assert all(phrase in notes(items[name]) for phrase in phrases), items[name]
    assert {item["action"] for item in undo(backed_up, since).values()} == {"leave"}
    hardened = ssm.get_parameter_history(Name="/p/hardened", WithDecryption=True)["Parameters"][-1]
    assert (hardened["Type"], hardened["KeyId"], hardened["Value"]) == ("SecureString", key, "good")

    mistyped = conclave(*undo_arguments(backed_up, since, "--principal", "arn:aws:iam::111122223333:user/typo"))
    assert mistyped.returncode == 1 and f"authors are arn:aws:iam::{backed_up.account}:root" in mistyped.stderr


@LONG
def test_a_second_run_keeps_the_protection_of_a_recreated_secret(backed_up: Node) -> None:
    sm = backed_up.client()
    sm.create_secret(Name="keyed", SecretString="good", KmsKeyId=make_key(backed_up))
    sm.create_secret(Name="empty")
    sm.put_resource_policy(SecretId="empty", ResourcePolicy=POLICY)
    since = moment()
    destroy(sm, "keyed", "empty")
    undo(backed_up, since)
    stricter = POLICY.replace("RotateSecret", "RestoreSecret")
    sm.put_resource_policy(SecretId="empty", ResourcePolicy=stricter)
    sm.update_secret(SecretId="keyed", KmsKeyId="alias/aws/secretsmanager", SecretString="newer")

    assert "change the key back" in notes(undo(backed_up, since)["keyed"])
    assert secret_value(backed_up, "keyed") == "newer"
    assert sm.get_resource_policy(SecretId="empty")["ResourcePolicy"] == stricter


@LONG
def test_a_secret_that_a_client_changes_while_it_is_recreated_keeps_its_key(backed_up: Node) -> None:
    sm = backed_up.client()
    key = make_key(backed_up)
    names = [f"s{number}" for number in range(4)]
    for name in names:
        sm.create_secret(Name=name, SecretString="old")
        for number in range(45):
            sm.put_secret_value(SecretId=name, SecretString=f"{number}")
        sm.update_secret(SecretId=name, KmsKeyId=key, SecretString="good")
    since = moment()
    destroy(sm, *names)
    with undo_at_prompt(backed_up, since) as (process, confirm):
        confirm()
        wait_for(lambda: outcome(sm.tag_resource, SecretId="s0", Tags=TAGS) == "ok", 60, "the first secret", every=0)
        wait_for(
            lambda: (
                outcome(sm.describe_secret, SecretId="s1") == "ok"
                and "KmsKeyId" not in sm.describe_secret(SecretId="s1")
            ),
            60,
            "the key of an old version",
            every=0,
        )
        sm.tag_resource(SecretId="s1", Tags=TAGS)
        output = process.stdout.read() + process.stderr.read()
    assert output.count("changed while it was restored") == 2 and "Restored 2 of 4." in output, output
    assert [sm.describe_secret(SecretId=name)["KmsKeyId"] for name in names] == [key] * 4


@LONG
def test_a_recreated_secret_has_room_for_new_versions(backed_up: Node) -> None:
    sm = backed_up.client()
    sm.create_secret(Name="busy", SecretString="0")
    for number in range(1, 100):
        sm.put_secret_value(SecretId="busy", SecretString=f"{number}")
    since = moment()
    destroy(sm, "busy")
    assert "48 oldest versions are left out" in notes(undo(backed_up, since)["busy"])
    assert undo(backed_up, since) == {} and secret_value(backed_up, "busy") == "99"
    sm.put_secret_value(SecretId="busy", SecretString="new")
    restore = ("operator", "snapshot", "restore-secret", "busy", "--at", since, "--as", "copy")
    assert "room for 0 more versions" in admin_output(backed_up, *restore)


@LONG
def test_undo_and_restore_with_a_deleted_kms_key(backed_up: Node) -> None:
    sm = backed_up.client()
    ssm = backed_up.client(service="ssm")
    key = make_key(backed_up)
    late_key = make_key(backed_up)
    for name in ("lost", "scheduled", "mixed"):
        sm.create_secret(Name=name, SecretString="old", KmsKeyId=key)
    for value in ("older", "newer"):
        sm.put_secret_value(SecretId="mixed", SecretString=value)
    sm.update_secret(SecretId="mixed", KmsKeyId="alias/aws/secretsmanager", SecretString="good")
    sm.create_secret(Name="late", SecretString="good", KmsKeyId=late_key)
    for name in ("/p/lost", "/p/mixed"):
        put(ssm, name, "old", KeyId=key)
    ssm.label_parameter_version(Name="/p/mixed", Labels=["old"])
    put(ssm, "/p/mixed", "good", KeyId="alias/aws/ssm")
    since = moment()
    sm.put_secret_value(SecretId="scheduled", SecretString="bad")
    sm.delete_secret(SecretId="scheduled")
    destroy(sm, "lost", "mixed", "late")
    ssm.delete_parameters(Names=["/p/lost", "/p/mixed"])
    delete_now(backed_up, key)

    with undo_at_prompt(backed_up, since) as (process, confirm):
        delete_now(backed_up, late_key)
        confirm()
        output = process.stdout.read()
        assert "the cluster refused 1 of the items" in process.stderr.read(), output
    rows = {(line.split()[0], line.split()[2]): line for line in output.splitlines() if len(line.split()) > 2}
    assert "KMS key" in rows["leave", "lost"] and "KMS key" in rows["leave", "/p/lost"]
    assert "current version is deleted" in rows["failed", "late"]
    assert outcome(sm.describe_secret, SecretId="late") == "ResourceNotFoundException"
    assert "its value is not restored" in rows["revert", "scheduled"]
    assert "DeletedDate" not in sm.describe_secret(SecretId="scheduled")
    assert all("old versions are left out" in rows["recreate", name] for name in ("mixed", "/p/mixed"))
    assert secret_value(backed_up, "mixed") == "good" == parameter_value(backed_up, "/p/mixed")
    assert {item["action"] for item in undo(backed_up, since).values()} == {"leave"}

    restore = (
        "operator",
        "snapshot",
        "restore-secret",
        "/p/mixed",
        "--at",
        since,
        "--as",
        "/p/copy",
        "--format",
        "json",
    )
    [result] = admin_json(backed_up, *restore)
    assert (result["versions"], result["lost"]) == (1, 1)
    assert ssm.label_parameter_version(Name="/p/copy", Labels=["old"])["ParameterVersion"] == 2


@LONG
def test_undo_keeps_the_items_of_several_accounts_apart(backed_up: Node) -> None:
    other = new_account_root(backed_up)
    clients = {
        backed_up.account: (backed_up.client(), backed_up.client(service="ssm")),
        other.arn.split(":")[4]: (other.sm, client_with_credentials(backed_up, other.credentials, "ssm")),
    }
    for account, (sm, ssm) in clients.items():
        sm.create_secret(Name="db", SecretString=account)
        put(ssm, "/url", account)
    since = moment()
    for sm, ssm in clients.values():
        destroy(sm, "db")
        put(ssm, "/url", "bad")

    plan = conclave(*undo_arguments(backed_up, since, "--dry-run")).stdout
    assert "ACCOUNT" in plan and [plan.count(account) for account in clients] == [2, 2]
    undo(backed_up, since, "--principal", other.arn)
    assert outcome(backed_up.client().describe_secret, SecretId="db") == "ResourceNotFoundException"
    assert parameter_value(backed_up, "/url") == "bad"
    assert {item["account"] for item in undo(backed_up, since).values()} == {backed_up.account}
    for account, (sm, ssm) in clients.items():
        assert sm.get_secret_value(SecretId="db")["SecretString"] == account
        assert ssm.get_parameter(Name="/url", WithDecryption=True)["Parameter"]["Value"] == account


@LONG
def test_the_version_history_reverts_only_to_a_version_that_it_can_identify(backed_up: Node) -> None:
    sm = backed_up.client()
    for name in ("original", "rotated", "plain", "labelled"):
        sm.create_secret(Name=name, SecretString="stale")
    good = {name: sm.put_secret_value(SecretId=name, SecretString="good") for name in ("original", "plain")}
    admin_output(backed_up, "operator", "snapshot", "restore-secret", "original", "--at", "latest", "--as", "restored")
    sm.create_secret(Name="full")
    sm.put_secret_value(SecretId="full", SecretString="stale", VersionStages=["AWSCURRENT", "LIVE"])
    function = register(backed_up)
    since = moment()
    sm.rotate_secret(SecretId="rotated", RotationLambdaARN=function, RotationRules={"AutomaticallyAfterDays": 30})
    for _ in range(4):
        Invocation(backed_up, function.split(":")[-1]).perform_step("rotated").end()
    wait_for(lambda: "LastRotatedDate" in sm.describe_secret(SecretId="rotated"), 60, "the rotation")
    for name in ["restored", "rotated", "plain"] * 2 + ["full"] * 99:
        sm.put_secret_value(SecretId=name, SecretString="bad")
    sm.put_secret_value(SecretId="labelled", SecretString="bad", VersionStages=["AWSPENDING"])
    sm.delete_secret(SecretId="full")
    sm.create_secret(Name="created", SecretString="new")
    sm.delete_secret(SecretId="created")

    items = undo(backed_up, since, "--versions-only")
    assert items["restored"]["action"] == "leave" and "written together" in notes(items["restored"])
    assert items["full"]["restores"] == ["scheduled deletion"] and "evicted" in notes(items["full"])
    assert good["plain"]["VersionId"] in notes(items["plain"]) and "inferred" in notes(items["plain"])
    assert "label 'AWSPENDING'" in notes(items["labelled"])
    assert "still scheduled for deletion on" in notes(items["created"])
    values = [secret_value(backed_up, name) for name in ("restored", "full", "plain", "rotated")]
    assert values == ["bad", "bad", "good", "rotated"]
    assert {item["action"] for item in undo(backed_up, since, "--versions-only").values()} == {"leave"}


@LONG
def test_a_change_file_that_is_a_symbolic_link_is_refused(backed_up: Node, tmp_path: Path) -> None:
    since = moment()
    backed_up.client().create_secret(Name="db", SecretString="good")
    undo(backed_up, since, "--dry-run")
    segment = max((tmp_path / "backups" / "changes").glob("*-log-*"))
    segment.symlink_to(segment.rename(tmp_path / "moved"))
    done = conclave(*undo_arguments(backed_up, since, "--dry-run"))
    assert done.returncode == 1 and "is a symbolic link" in done.stderr


@LONG
def test_undo_and_restore_work_against_the_previous_release(make_node: Callable[..., Node], tmp_path: Path) -> None:
    node = make_node(binary=previous_executable("--last")).start()
    ssm = node.client(service="ssm")
    node.client().create_secret(Name="db", SecretString="good")
    put(ssm, "/app/url", "good")
    admin_output(node, "operator", "snapshot", "save", tmp_path / "snapshot")
    since = moment()
    node.client().put_secret_value(SecretId="db", SecretString="bad")
    put(ssm, "/app/url", "bad")
    undo(node, since)
    admin_output(
        node, "operator", "snapshot", "restore-secret", "/app/url", "--from", tmp_path / "snapshot", "--as", "/p/copy"
    )
    assert secret_value(node, "db") == parameter_value(node, "/app/url") == parameter_value(node, "/p/copy") == "good"
