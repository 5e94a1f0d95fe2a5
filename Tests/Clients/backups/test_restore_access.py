"""`restore-secret` and `undo` bring back values, but no access that was revoked since."""

from __future__ import annotations

import json
import subprocess
from dataclasses import dataclass
from itertools import permutations, product
from pathlib import Path

import pytest

from support.admin import admin_output
from support.copies import OldSnapshot
from support.functions import policy
from support.keys import make_key, outcome, user
from support.marks import LONG
from support.node import Node, executable, plain_environment
from support.operator import conclave, refusal
from support.snapshots import restore_secret
from support.undo import POLICY, TAGS, destroy, moment, notes, parameter_value, put, secret_value, undo, undo_arguments
from support.waiting import wait_for

pytestmark = pytest.mark.about("backups")


@pytest.mark.parametrize("fate", ["exists", pytest.param("deleted", marks=LONG), pytest.param("reused", marks=LONG)])
def test_restored_item_gets_the_latest_policy_and_tags(own_node: Node, tmp_path: Path, fate: str) -> None:
    sm, ssm = own_node.client(), own_node.client(service="ssm")
    reader = user(own_node)
    grant = policy({"Effect": "Allow", "Principal": {"AWS": reader.arn}, "Action": "secretsmanager:*", "Resource": "*"})

    def create() -> None:
        sm.create_secret(Name="db", SecretString="value", Tags=TAGS)
        sm.put_resource_policy(SecretId="db", ResourcePolicy=grant)
        put(ssm, "/url", "value", Tags=TAGS)

    create()
    assert outcome(reader.sm.get_secret_value, SecretId="db") == "ok"
    admin_output(own_node, "operator", "snapshot", "save", tmp_path / "snapshot")
    sm.delete_resource_policy(SecretId="db")
    sm.untag_resource(SecretId="db", TagKeys=["team"])
    ssm.remove_tags_from_resource(ResourceType="Parameter", ResourceId="/url", TagKeys=["team"])
    if fate != "exists":
        destroy(sm, "db")
        ssm.delete_parameter(Name="/url")
    if fate == "reused":
        create()

    results = [restore_secret(own_node, name, tmp_path / "snapshot", "--as", f"{name}-old") for name in ("db", "/url")]
    assert outcome(reader.sm.get_secret_value, SecretId="db-old") == "AccessDeniedException"
    assert not sm.describe_secret(SecretId="db-old").get("Tags")
    assert not ssm.list_tags_for_resource(ResourceType="Parameter", ResourceId="/url-old")["TagList"]
    assert all("tags have changed" in done.stdout for done in results)
    assert ("later changes are unknown" in results[1].stdout) == (fate != "exists")


@LONG
def test_restore_from_a_lost_history_warns_that_it_may_be_stricter(own_node: Node, tmp_path: Path) -> None:
    own_node.client().create_secret(Name="db", SecretString="value")
    snapshot = OldSnapshot(own_node, tmp_path / "earlier")
    own_node.client().put_resource_policy(SecretId="db", ResourcePolicy=POLICY)
    admin_output(own_node, "operator", "snapshot", "save", tmp_path / "later")
    assert "stricter" not in restore_secret(own_node, "db", snapshot.file, "--as", "old").stdout
    try:
        assert "stricter" in restore_secret(snapshot.restore().start(), "db", tmp_path / "later", "--as", "new").stdout
    finally:
        snapshot.end()


@dataclass
class KeyChange:
    """An item whose KMS key has changed. A name with a leading slash is a parameter's, and None is the default key."""

    name: str
    is_deleted: bool
    earlier: str | None
    present: str | None


def change_keys(node: Node) -> tuple[str, list[KeyChange]]:
    """Makes every kind of key change. Returns a time before them, at which each value was "good"."""
    sm, ssm = node.client(), node.client(service="ssm")
    pairs = list(permutations([None, make_key(node)])) + [(make_key(node), make_key(node))]
    cases = [
        KeyChange(f"{folder}/{number}", is_deleted, *keys)
        for number, (folder, is_deleted, keys) in enumerate(product(["s", "/p"], [False, True], pairs))
    ]

    def write(name: str, value: str, key: str | None) -> None:
        if name.startswith("/"):
            put(ssm, name, value, KeyId=key or "alias/aws/ssm")
        elif value == "good":
            sm.create_secret(Name=name, SecretString=value, **({"KmsKeyId": key} if key else {}))
        else:
            sm.update_secret(SecretId=name, SecretString=value, KmsKeyId=key or "alias/aws/secretsmanager")

    for case in cases:
        write(case.name, "good", case.earlier)
    since = moment()
    for case in cases:
        write(case.name, "bad", case.present)
        if case.is_deleted and case.name.startswith("/"):
            ssm.delete_parameter(Name=case.name)
        elif case.is_deleted:
            destroy(sm, case.name)
    return since, cases


def value_and_key(node: Node, name: str) -> tuple[str, str | None]:
    """Also checks that later writes to a secret get the key of its current value."""
    if name.startswith("/"):
        value = parameter_value(node, name)
        keys = [node.client(service="ssm").get_parameter_history(Name=name)["Parameters"][-1]["KeyId"]]
    else:
        value = secret_value(node, name)
        versions = node.client().list_secret_version_ids(SecretId=name)["Versions"]
        [keys] = [version["KmsKeyIds"] for version in versions if "AWSCURRENT" in version["VersionStages"]]
        keys.append(node.client().describe_secret(SecretId=name).get("KmsKeyId", ""))
    [key] = {key if ":key/" in key else None for key in keys}
    return value, key


@LONG
def test_undo_drops_no_kms_key_unasked(backed_up: Node) -> None:
    since, cases = change_keys(backed_up)
    done = conclave(*undo_arguments(backed_up, since, "--yes", "--format", "json"))
    assert done.returncode == 1 and "with a changed KMS key are not restored" in done.stderr
    items = {item["name"]: item for item in json.loads(done.stdout)["items"]}
    for case in cases:
        if items[case.name]["action"] == "leave":
            assert "--kms-key" in notes(items[case.name]), case
            assert case.is_deleted or value_and_key(backed_up, case.name) == ("bad", case.present), case
        else:
            assert {value_and_key(backed_up, case.name)[1]} == {case.earlier, case.present} - {None}, case


@LONG
@pytest.mark.parametrize("choice", ["earlier", "present"])
def test_undo_uses_the_chosen_key_and_names_the_widening(backed_up: Node, choice: str) -> None:
    since, cases = change_keys(backed_up)
    done = conclave(*undo_arguments(backed_up, since, "--kms-key", choice, "--yes", "--format", "json"))
    assert done.returncode == 0, done.stdout + done.stderr
    widenings = [(found["attributes"], found["effects"]) for found in json.loads(done.stdout)["differences"]]
    assert widenings == [(["KMS key"], ["access-may-widen"])] * len(cases)
    for case in cases:
        assert value_and_key(backed_up, case.name) == ("good", getattr(case, choice)), case
    assert {item["action"] for item in undo(backed_up, since, "--kms-key", choice).values()} <= {"leave"}
    assert "recreate" not in {item["action"] for item in undo(backed_up, since, "--dry-run").values()}


@LONG
def test_restore_secret_needs_a_choice_after_any_key_change(backed_up: Node) -> None:
    since, cases = change_keys(backed_up)
    for case in cases:
        command = ("operator", "snapshot", "restore-secret", case.name, "--at", since, "--data-dir", backed_up.data)
        done = conclave(*command, "--as", f"{case.name}-copy")
        assert done.returncode == 1 and "choose with --kms-key" in done.stderr, (case, done.stderr)
        for choice in ("earlier", "present"):
            done = conclave(*command, "--as", f"{case.name}-{choice}", "--kms-key", choice)
            assert done.returncode == 0, (case, done.stderr)
            assert value_and_key(backed_up, f"{case.name}-{choice}") == ("good", getattr(case, choice)), case


@LONG
@pytest.mark.parametrize("target", ["db", "copy"])
def test_same_command_finishes_an_interrupted_restore(own_node: Node, tmp_path: Path, target: str) -> None:
    sm = own_node.client()
    key = make_key(own_node)
    snapshot = tmp_path / "snapshot"
    sm.create_secret(Name="db", SecretString="old")
    for number in range(88):
        sm.put_secret_value(SecretId="db", SecretString=f"{number}")
    sm.update_secret(SecretId="db", KmsKeyId=key, SecretString="good")
    admin_output(own_node, "operator", "snapshot", "save", snapshot)
    sm.put_resource_policy(SecretId="db", ResourcePolicy=POLICY)
    destroy(sm, "db")

    def version_count() -> int:
        return len(sm.list_secret_version_ids(SecretId=target, IncludeDeprecated=True, MaxResults=100)["Versions"])

    command = ["operator", "snapshot", "restore-secret", "db", "--from", snapshot, "--as", target]
    with subprocess.Popen([executable(), *command, "--data-dir", own_node.data], env=plain_environment()) as process:
        try:
            wait_for(lambda: outcome(sm.describe_secret, SecretId=target) == "ok", 60, "the secret", every=0)
        finally:
            process.kill()
    assert version_count() < 90

    done = restore_secret(own_node, "db", snapshot, "--as", target)
    assert done.returncode == 0 and version_count() == 90, done.stderr
    assert value_and_key(own_node, target) == ("good", key)
    assert secret_value(own_node, target, VersionStage="AWSPREVIOUS") == "87"
    assert sm.get_resource_policy(SecretId=target)["ResourcePolicy"] == POLICY
    assert not list(own_node.data.glob("unfinished*"))
    sm.create_secret(Name="empty")
    for name in (target, "empty"):
        assert "exists" in refusal(restore_secret(own_node, "db", snapshot, "--as", name))
