"""`snapshot restore --at TIME` lists what it has undone."""

from __future__ import annotations

import json
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

import pytest

from harness.network import free_ports
from support.cluster import Cluster
from support.copies import command_output, is_accepted, replace_seal
from support.databases import Login, PostgreSQL, running_database
from support.findings import findings_with_code
from support.functions import STEPS, Invocation, register, wait_for_event
from support.identities import document
from support.marks import LONG
from support.node import Node, new_value
from support.notifications import Receiver, running_receiver
from support.operator import conclave
from support.runner import running_runner
from support.s3 import SeaweedFS
from support.snapshots import schedule, wait_until_shipped
from support.standby_rotation import resume, rotated_secret
from support.undo import undo
from support.waiting import wait_for

pytestmark = pytest.mark.about("backups")

READ = document("secretsmanager:GetSecretValue", Resource="*")
LISTS = ("reactivated_access_keys", "lost_access_keys", "rights", "kms", "rotations")


def ranges_of(node: Node) -> list[dict]:
    listing = json.loads(command_output(node, "operator", "snapshot", "list", "--format", "json"))
    return list(listing["ranges"])


def shipped_moment(node: Node) -> str:
    """Returns a time that is after every change so far, and within the backup once another change is shipped."""
    wait_until_shipped(node)
    moment = now()
    wait_for(lambda: now() > moment, 1, "the next millisecond")
    return moment


def now() -> str:
    return datetime.now(timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def changes(undone: dict[str, Any], name: str) -> set[tuple[str, ...]]:
    return {(item["name"], item["change"], *item.get("attributes", [])) for item in undone[name]}


@dataclass
class Backup:
    """A node that ships its changes to a directory."""

    node: Node
    folder: Path

    @property
    def store(self) -> Path:
        return self.folder / "store"

    def restore(self, moment: str, *options: str) -> subprocess.CompletedProcess:
        """Restores with the node's first seal key, which must succeed and leave no scratch file."""
        data = Path(tempfile.mkdtemp(dir=self.folder))
        arguments = ("--at", moment, "--seal-key-file", self.folder / "seal.key", "--data-dir", data, *options)
        done = conclave("operator", "snapshot", "restore", self.store, *arguments)
        assert done.returncode == 0, done.stderr
        assert not list(data.glob("scratch-*")) and (data / "region").exists()
        return done

    def undone(self, moment: str) -> dict[str, Any]:
        return dict(json.loads(self.restore(moment, "--format", "json").stdout)["undone"])

    def snapshots(self) -> list[Path]:
        return sorted(self.store.glob("*.snapshot"))

    def segments(self) -> list[Path]:
        return sorted(self.store.glob("*/*-log-*"))

    def create_user(self, name: str) -> tuple[str, str]:
        """Creates a user, and ships that. Returns the item that lists it."""
        arn = self.node.client(service="iam").create_user(UserName=name)["User"]["Arn"]
        wait_until_shipped(self.node)
        return arn, "created"


@pytest.fixture
def backup(make_node, tmp_path: Path) -> Backup:
    (tmp_path / "store").mkdir()
    node = make_node(options=["--snapshot-directory", str(tmp_path / "store")]).start()
    shutil.copy(node.data / "seal.key", tmp_path)
    schedule(node, "--every", "1d")
    wait_until_shipped(node)
    return Backup(node, tmp_path)


@pytest.fixture
def receiver(tmp_path: Path) -> Iterator[Receiver]:
    with running_receiver(tmp_path) as running:
        yield running


@LONG
def test_each_kind_of_later_change_is_listed(backup: Backup) -> None:
    node = backup.node
    secrets = node.client()
    iam, kms, ssm, functions = (node.client(service=name) for name in ("iam", "kms", "ssm", "lambda"))
    value = new_value()

    def new_key(user: str) -> str:
        return iam.create_access_key(UserName=user)["AccessKey"]["AccessKeyId"]

    def account(*arguments: str) -> dict:
        return json.loads(command_output(node, "operator", "account", *arguments, "--format", "json"))

    ann, bob, cyd = (iam.create_user(UserName=name)["User"]["Arn"] for name in ("ann", "bob", "cyd"))
    deleted, deactivated, activated, _ = (new_key(name) for name in ("ann", "ann", "bob", "cyd"))
    iam.update_access_key(UserName="bob", AccessKeyId=activated, Status="Inactive")
    group = iam.create_group(GroupName="admins")["Group"]["Arn"]
    iam.add_user_to_group(GroupName="admins", UserName="ann")
    policy = iam.create_policy(PolicyName="read", PolicyDocument=READ)["Policy"]["Arn"]
    trust = document("sts:AssumeRole", Principal={"AWS": ann})
    role = iam.create_role(RoleName="app", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    root_key = account("create", "000000000042")["access_key_id"]
    key = kms.create_key()["KeyMetadata"]["Arn"]
    grant = kms.create_grant(KeyId=key, GranteePrincipal=ann, Operations=["Decrypt"])["GrantId"]
    function = register(node)
    functions.add_permission(FunctionName=function, StatementId="s", Action="lambda:InvokeFunction", Principal=ann)
    shared, rotated, rotating, _, _ = (
        secrets.create_secret(Name=name, SecretString=value)["ARN"]
        for name in ("shared", "rotated", "rotating", "written", "read")
    )
    secrets.put_resource_policy(SecretId=shared, ResourcePolicy=document("*", Resource="*", Principal={"AWS": ann}))
    for name in ("written", "kept"):
        ssm.put_parameter(Name=name, Value=value, Type="SecureString")
    moment = shipped_moment(node)

    iam.delete_access_key(UserName="ann", AccessKeyId=deleted)
    iam.update_access_key(UserName="ann", AccessKeyId=deactivated, Status="Inactive")
    iam.update_access_key(UserName="bob", AccessKeyId=activated, Status="Active")
    created = new_key("bob")
    iam.update_user(UserName="cyd", NewUserName="dan")
    iam.remove_user_from_group(GroupName="admins", UserName="ann")
    iam.put_group_policy(GroupName="admins", PolicyName="read", PolicyDocument=READ)
    iam.create_policy_version(PolicyArn=policy, PolicyDocument=document("kms:*", Resource="*"), SetAsDefault=True)
    iam.delete_role(RoleName="app")
    iam.create_role(RoleName="app", AssumeRolePolicyDocument=trust)
    account("root-key", "000000000042", "--disable", root_key)
    account("disable", "000000000042")
    kms.revoke_grant(KeyId=key, GrantId=grant)
    kms.put_key_policy(KeyId=key, Policy=document("kms:*", Resource="*", Principal={"AWS": node.account}, Sid="new"))
    kms.disable_key(KeyId=key)
    later_key = kms.create_key()["KeyMetadata"]["Arn"]
    functions.remove_permission(FunctionName=function, StatementId="s")
    secrets.delete_resource_policy(SecretId=shared)
    secrets.rotate_secret(SecretId=rotated, RotationLambdaARN=function)
    for _ in STEPS:
        Invocation(node, function).perform_step(value + "2").end()
    secrets.rotate_secret(SecretId=rotating, RotationLambdaARN=function)
    Invocation(node, function).perform_step(value + "3").end()
    secrets.put_secret_value(SecretId="written", SecretString=value + "4")
    secrets.get_secret_value(SecretId="read")
    ssm.put_parameter(Name="written", Value=value + "5", Overwrite=True)
    wait_until_shipped(node)

    undone = backup.undone(moment)
    assert changes(undone, "reactivated_access_keys") == {
        (deleted, "deleted"),
        (deactivated, "deactivated"),
        (root_key, "deactivated"),
    }
    assert changes(undone, "lost_access_keys") == {(created, "created"), (activated, "activated")}
    assert {item["owner"] for item in undone["lost_access_keys"]} == {bob}
    assert changes(undone, "rights") == {
        (ann, "changed", "groups"),
        (cyd, "deleted"),
        (cyd.replace("cyd", "dan"), "created"),
        (group, "changed", "inline policies"),
        (policy, "changed", "document"),
        (role, "replaced"),
        ("arn:aws:iam::000000000042:root", "changed", "enabled or disabled"),
        (function, "changed"),
        (shared, "deleted"),
    }
    assert changes(undone, "kms") == {(key, "changed", "policy", "state"), (later_key, "created"), (grant, "deleted")}
    assert changes(undone, "rotations") == {(rotated, "rotated"), (rotating, "rotating")}
    assert (undone["other_secrets"], undone["parameters"]) == (2, 1)
    assert undone["listed_until"] > moment and "incomplete_reason" not in undone

    done = backup.restore(moment)
    assert all(item["name"] in done.stdout for name in LISTS for item in undone[name])
    assert f"  access key {deleted} of {ann}: deleted\n" in done.stdout
    assert value not in done.stdout + json.dumps(undone) and not done.stderr


@LONG
def test_tags_keys_deletions_values_and_settings_are_listed(backup: Backup, receiver: Receiver) -> None:
    node = backup.node
    secrets, ssm = node.client(), node.client(service="ssm")
    key = node.client(service="kms").create_key()["KeyMetadata"]["Arn"]
    tags = [{"Key": "team", "Value": "shop"}]
    secret, parameter = {}, {}
    for name in ("untagged", "rekeyed", "deleted", "written"):
        secret[name] = secrets.create_secret(Name=name, SecretString="old", Tags=tags)["ARN"]
        ssm.put_parameter(Name=name, Value="old", Type="SecureString", Tags=tags)
        parameter[name] = ssm.get_parameter(Name=name)["Parameter"]["ARN"]
    receiver.add_to(node, "chat")
    moment = shipped_moment(node)

    secrets.untag_resource(SecretId="untagged", TagKeys=["team"])
    ssm.remove_tags_from_resource(ResourceType="Parameter", ResourceId="untagged", TagKeys=["team"])
    secrets.update_secret(SecretId="rekeyed", KmsKeyId=key)
    ssm.put_parameter(Name="rekeyed", Value="old", Type="SecureString", KeyId=key, Overwrite=True)
    secrets.delete_secret(SecretId="deleted")
    ssm.delete_parameter(Name="deleted")
    secrets.put_secret_value(SecretId="written", SecretString="new")
    ssm.put_parameter(Name="written", Value="new", Overwrite=True)
    command_output(node, "notify", "remove", "chat")
    wait_until_shipped(node)

    undone = backup.undone(moment)
    for arns in (secret, parameter):
        assert (arns["untagged"], "changed", "tags") in changes(undone, "rights")
        assert (arns["rekeyed"], "changed", "KMS key") in changes(undone, "rights")
        assert (arns["deleted"], "deleted") in changes(undone, "deletions")
        assert (arns["written"], "changed") in changes(undone, "values")
    assert changes(undone, "settings") == {("chat", "deleted")}
    assert "  notification receiver chat: deleted\n" in backup.restore(moment).stdout


@LONG
def test_long_list_is_cut_in_text_and_whole_in_json(backup: Backup) -> None:
    moment = shipped_moment(backup.node)
    iam = backup.node.client(service="iam")
    for number in range(25):
        iam.create_user(UserName=f"user-{number}")
    wait_until_shipped(backup.node)

    assert len(backup.undone(moment)["rights"]) == 25
    text = backup.restore(moment).stdout
    assert text.count(": created\n") == 20 and "(25)" in text and "and 5 more" in text
    assert "undone" not in json.loads(backup.restore("latest", "--format", "json").stdout)


@LONG
@pytest.mark.parametrize("fault", ["missing", "damaged"])
def test_list_ends_at_an_unusable_segment(backup: Backup, fault: str) -> None:
    moment = shipped_moment(backup.node)
    listed = backup.create_user("listed")
    before = backup.segments()
    backup.create_user("unknown")
    unusable = backup.segments()[len(before)]
    backup.create_user("last")
    backup.node.stop()
    if fault == "missing":
        unusable.unlink()
    else:
        unusable.write_bytes(unusable.read_bytes()[:-1])

    undone = backup.undone(moment)
    assert changes(undone, "rights") == {listed}
    assert ("are missing" if fault == "missing" else unusable.name) in undone["incomplete_reason"]
    assert f"known only up to {undone['listed_until']}" in backup.restore(moment).stderr


@LONG
def test_key_rotation_changes_nothing_and_a_removed_seal_ends_the_list(backup: Backup) -> None:
    node = backup.node
    node.client().create_secret(Name="kept", SecretString=new_value())
    node.client(service="ssm").put_parameter(Name="kept", Value=new_value(), Type="SecureString")
    node.client(service="kms").create_key()
    backup.create_user("kept")
    node.client(service="iam").create_access_key(UserName="kept")
    moment = shipped_moment(node)

    def rotate_keys() -> None:
        newest = backup.snapshots()[-1]
        command_output(node, "operator", "rotate-keys")
        wait_for(lambda: backup.snapshots()[-1] != newest, 90, "a snapshot under the new keys", every=0.2)
        wait_for(lambda: len(ranges_of(node)) == 1, 30, "the changes up to that snapshot", every=0.2)

    rotate_keys()
    assert "No access key, identity, policy, KMS key, secret or parameter changed" in backup.restore(moment).stdout

    listed = backup.create_user("listed")
    replace_seal(node, backup.folder / "new.key")
    rotate_keys()
    backup.create_user("unknown")
    undone = backup.undone(moment)
    assert changes(undone, "rights") == {listed} and undone["incomplete_reason"]


@LONG
def test_later_snapshot_bridges_a_gap_and_a_damaged_one_is_replaced_by_the_segments(backup: Backup) -> None:
    moment = shipped_moment(backup.node)
    users = {backup.create_user("first")}
    count = len(backup.segments())
    users.add(backup.create_user("second"))
    schedule(backup.node, "--every", "1s", "--keep", "100")
    wait_for(lambda: len(backup.snapshots()) > 1, 30, "another snapshot")
    schedule(backup.node, "--every", "1d")
    users.add(backup.create_user("third"))
    backup.node.stop()

    for file in (backup.segments()[count], backup.snapshots()[-1]):
        content = file.read_bytes()
        file.write_bytes(content[:-1])
        undone = backup.undone(moment)
        assert changes(undone, "rights") == users and "incomplete_reason" not in undone
        file.write_bytes(content)


@LONG
def test_later_series_is_named(backup: Backup) -> None:
    moment = shipped_moment(backup.node)
    listed = backup.create_user("listed")
    schedule(backup.node, "--disable")
    backup.node.client(service="iam").create_user(UserName="unknown")
    schedule(backup.node, "--every", "1d")
    backup.create_user("last")

    undone = backup.undone(moment)
    assert changes(undone, "rights") == {listed} and "another backup series" in undone["incomplete_reason"]


@LONG
@pytest.mark.real
@pytest.mark.timeout(600)
def test_rotated_password_and_deleted_key_survive_the_loss_of_all_nodes(tmp_path: Path, request) -> None:
    seaweed = SeaweedFS(tmp_path / "seaweed")
    request.addfinalizer(seaweed.end)
    url = f"s3://{seaweed.new_bucket()}/"
    s3_flags = ["--s3-endpoint-url", seaweed.url, "--s3-ca-file", str(seaweed.authority.file)]
    s3_flags += ["--s3-credentials-file", str(seaweed.credentials)]
    cluster = Cluster(tmp_path, options=["--snapshot-url", url, *s3_flags])
    request.addfinalizer(cluster.end)
    leader = cluster.start(3).leader()
    seal_key = shutil.copy(leader.data / "seal.key", tmp_path)

    def login(node: Node) -> Login:
        return Login(json.loads(node.client().get_secret_value(SecretId=arn)["SecretString"]))

    def restore(moment: str) -> tuple[Node, dict[str, Any]]:
        node = Node(Path(tempfile.mkdtemp(dir=tmp_path)), peer_address=f"127.0.0.1:{free_ports(1)[0]}")
        node.secret_access_key = leader.secret_access_key
        request.addfinalizer(node.end)
        options = ("--at", moment, "--seal-key-file", seal_key, "--peer-listen", node.peer_address, "--format", "json")
        result = json.loads(command_output(node, "operator", "snapshot", "restore", url, *s3_flags, *options))
        shutil.copy(seal_key, node.data)
        return node.start(), result

    def login_problems(node: Node) -> dict[str, str]:
        with running_runner(node, node.directory / "runner", *trust):
            result = resume(node)
        return {problem["arn"]: problem["status"] for problem in result.get("login_problems", [])}

    with running_database(PostgreSQL) as database:
        trust = ("--trust-file", database.authority.file)
        function = register(leader, "conclave.postgresql-single-user")
        arn = leader.client().create_secret(Name="shop/db", SecretString=json.dumps(database.new_user()))["ARN"]
        iam = leader.client(service="iam")
        iam.create_user(UserName="shop")
        iam.attach_user_policy(UserName="shop", PolicyArn="arn:aws:iam::aws:policy/SecretsManagerReadWrite")
        key = iam.create_access_key(UserName="shop")["AccessKey"]

        def rotate() -> None:
            version = leader.client().rotate_secret(SecretId=arn, RotationLambdaARN=function)["VersionId"]
            wait_for_event(leader, arn, version, "succeeded")

        with running_runner(leader, tmp_path / "runner", *trust):
            rotate()
            schedule(leader, "--every", "6h")
            moment = shipped_moment(leader)
            rotate()
        iam.delete_access_key(UserName="shop", AccessKeyId=key["AccessKeyId"])
        wait_until_shipped(leader)
        for node in cluster.nodes:
            node.kill()
        for node in cluster.nodes:
            shutil.rmtree(node.data)

        newest, _ = restore("latest")
        assert database.accepts(login(newest)) and not is_accepted(newest, key)
        assert not login_problems(newest)
        newest.stop()

        earlier, result = restore(moment)
        assert changes(result["undone"], "reactivated_access_keys") == {(key["AccessKeyId"], "deleted")}
        assert changes(result["undone"], "rotations") == {(arn, "rotated")}
        assert is_accepted(earlier, key) and not database.accepts(login(earlier))
        assert login_problems(earlier) == {arn: "refused"}


@LONG
def test_no_restore_or_undo_drops_a_request_to_end_a_login_silently(backup: Backup) -> None:
    node, secrets = backup.node, backup.node.client()
    arn = rotated_secret(node, "leaked", register(node))
    before_request = shipped_moment(node)
    assert (
        node.call("RotateSecret", {"SecretId": arn, "ClientRequestToken": "1" * 32, "EndPrevious": True}).status == 200
    )
    secrets.cancel_rotate_secret(SecretId=arn)
    before_deletion = shipped_moment(node)
    assert (arn, "changed", "request to end a login") in changes(backup.undone(before_request), "rights")

    secrets.delete_secret(SecretId=arn, ForceDeleteWithoutRecovery=True)
    wait_until_shipped(node)
    undo(node, before_deletion)
    wait_for(
        lambda: "to be turned on" in str(findings_with_code(node, "old-login-works")), 30, "the finding", every=0.5
    )
