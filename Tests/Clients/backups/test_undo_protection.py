"""An undo keeps the keys and policies of what it restores, and says what it leaves out."""

from __future__ import annotations

import json
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone
from pathlib import Path

import pytest

from support.admin import admin_json, admin_output
from support.functions import Invocation, register
from support.identities import client_with_credentials
from support.keys import delete_now, make_key, new_account_root, outcome
from support.marks import LONG
from support.node import Node
from support.operator import conclave
from support.undo import (
    POLICY,
    TAGS,
    destroy,
    moment,
    notes,
    parameter_value,
    put,
    secret_value,
    undo,
    undo_arguments,
    undo_at_prompt,
)
from support.waiting import wait_for

pytestmark = pytest.mark.about("backups")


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

    items = undo(backed_up, since, "--prefix", "/p/reverted", "--kms-key", "earlier")
    items |= undo(backed_up, since, "--kms-key", "present")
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
    assert output.count("partial  secret") == 2 and "Restored 2 of 4." in output, output
    assert [sm.describe_secret(SecretId=name)["KmsKeyId"] for name in names] == [key] * 4


@LONG
def test_a_policy_that_a_client_sets_during_the_recreation_is_kept(backed_up: Node) -> None:
    sm = backed_up.client()
    names = [f"s{number:02}" for number in range(48)]
    for name in names:
        sm.create_secret(Name=name, SecretString="good")
        sm.put_resource_policy(SecretId=name, ResourcePolicy=POLICY)
    since = moment()
    destroy(sm, *names)
    newer = POLICY.replace("RotateSecret", "RestoreSecret")

    def set_policy(name: str) -> None:
        request = backed_up.sign("PutResourcePolicy", {"SecretId": name, "ResourcePolicy": newer}).render()
        with backed_up.connect(timeout=60) as connection:

            def is_accepted() -> bool:
                connection.send(request)
                return connection.read_answer().status == 200

            wait_for(is_accepted, 60, f"the policy of {name}", every=0)

    # Only some writes fall between a creation and its policy. The results below hold for every order.
    with undo_at_prompt(backed_up, since) as (process, confirm), ThreadPoolExecutor(8) as pool:
        writes = pool.map(set_policy, names[::6])
        confirm()
        output = process.stdout.read()
        assert len(list(writes)) == 8 and process.wait() == ("partial" in output), output
    assert "failed" not in output and "conflict" not in output
    undo(backed_up, since)
    for name in names:
        assert sm.get_resource_policy(SecretId=name)["ResourcePolicy"] == (newer if name in names[::6] else POLICY)
        assert secret_value(backed_up, name) == "good"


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
