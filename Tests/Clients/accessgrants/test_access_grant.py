"""Tests `conclave access grant` and `revoke` by checking what the grantee can do afterwards."""

from __future__ import annotations

import json
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

from support.functions import policy
from support.identities import client_with_credentials
from support.keys import allow_statement, make_key, outcome
from support.marks import LONG
from support.node import ACCOUNT, Node, new_name, new_value
from support.operator import conclave, refusal

pytestmark = pytest.mark.about("explain", "iam")

DENIED = "AccessDeniedException"


class Grantee:
    """A new user, role or group, with a client that has its permissions."""

    def __init__(self, node: Node, kind: str = "user") -> None:
        self.node = node
        self.kind = kind
        self.iam = node.client(service="iam")
        self.name = new_name("holder-")[:40]
        self.arn = self.iam.create_user(UserName=self.name)["User"]["Arn"]
        self.key = self.iam.create_access_key(UserName=self.name)["AccessKey"]
        if kind == "group":
            self.iam.create_group(GroupName=self.name)
            self.iam.add_user_to_group(GroupName=self.name, UserName=self.name)
        elif kind == "role":
            trust = policy({"Effect": "Allow", "Principal": {"AWS": self.arn}, "Action": "sts:AssumeRole"})
            self.arn = self.iam.create_role(RoleName=self.name, AssumeRolePolicyDocument=trust)["Role"]["Arn"]
            self.key = client_with_credentials(node, self.key, "sts").assume_role(
                RoleArn=self.arn, RoleSessionName="test"
            )["Credentials"]
        self.sm = client_with_credentials(node, self.key)

    def run(self, *arguments: str, **variables: str) -> Any:
        return conclave(
            "access", *arguments, f"--{self.kind}", self.name, **{**self.node.client_environment(), **variables}
        )

    def change(self, *arguments: str) -> dict:
        done = self.run(*arguments, "--format", "json")
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout)

    def reads(self, name: str) -> bool:
        return outcome(self.sm.get_secret_value, SecretId=name) == "ok"


@pytest.fixture
def folder() -> str:
    return new_name("grants/")


def create(node: Node, *names: str, **more: Any) -> list[str]:
    return [node.client().create_secret(Name=name, SecretString=new_value(), **more)["ARN"] for name in names]


@pytest.mark.parametrize("kind", ["role", "user", "group"])
def test_grant_and_revoke_a_folder(node: Node, folder: str, kind: str) -> None:
    holder = Grantee(node, kind)
    pattern = f"{folder}/*"
    inside = [f"{folder}/a", f"{folder}/b/c"]
    outside = [folder, f"{folder}2/a"]
    create(node, *inside, *outside, KmsKeyId=make_key(node))
    printed = json.loads(holder.run("grant", "--read", pattern, "--dry-run").stdout)
    assert json.loads(holder.run("grant", "--read", pattern, "--dry-run").stdout) == printed
    assert not holder.reads(inside[0])
    name = holder.change("grant", "--read", pattern)["policy_name"]
    assert (
        getattr(holder.iam, f"get_{kind}_policy")(**{f"{kind.title()}Name": holder.name}, PolicyName=name)[
            "PolicyDocument"
        ]
        == printed
    )
    assert holder.change("grant", "--read", pattern)["changed"] is False
    assert [holder.reads(name) for name in inside + outside] == [True, True, False, False]
    assert (
        outcome(holder.sm.list_secrets)
        == outcome(holder.sm.put_secret_value, SecretId=inside[0], SecretString="x")
        == DENIED
    )
    assert {"changed": True, "still_allowed_by": [], "unchecked": []}.items() <= holder.change(
        "revoke", "--read", pattern
    ).items()
    assert not holder.reads(inside[0])
    assert "has no grant" in refusal(holder.run("revoke", "--read", pattern))


@pytest.mark.parametrize(
    ("pattern", "matched"),
    [
        ("db", ["db"]),
        ("db-*", ["db-admin", "db-backup"]),
        ("d?", ["db", "dB"]),
        ("*/key", ["USER/key", "USER2/key"]),
        ("${aws:username}/*", ["USER/key"]),
    ],
)
def test_pattern_matches_exactly_the_expected_secret_names(
    node: Node, folder: str, pattern: str, matched: list
) -> None:
    holder = Grantee(node)
    key = make_key(node)
    names = {
        name: f"{folder}/{name.replace('USER', holder.name)}"
        for name in ("db", "dB", "db-admin", "db-backup", "USER/key", "USER2/key")
    }
    holder.change("grant", "--write", f"{folder}/{pattern}")
    created = [
        name
        for name in names
        if outcome(holder.sm.create_secret, Name=names[name], SecretString="x", KmsKeyId=key) == "ok"
    ]
    create(node, *(names[name] for name in names if name not in created))
    assert created == [name for name in names if holder.reads(names[name])] == matched


def test_a_writer_cannot_widen_its_access(node: Node, folder: str) -> None:
    holder = Grantee(node)
    key = make_key(node)
    name = f"{folder}/db"
    holder.change("grant", "--write", f"{folder}/*")
    sm = holder.sm
    own = {"SecretId": name}
    made = sm.create_secret(Name=name, SecretString=new_value(), KmsKeyId=key)
    sm.put_secret_value(**own, SecretString=new_value())
    sm.update_secret(**own, SecretString=new_value(), Description="changed")
    sm.update_secret_version_stage(**own, VersionStage="old", MoveToVersionId=made["VersionId"])
    sm.delete_secret(**own, RecoveryWindowInDays=7, ForceDeleteWithoutRecovery=False)
    sm.restore_secret(**own)
    assert holder.reads(name)
    kms = client_with_credentials(node, holder.key, "kms")
    context = {"SecretARN": made["ARN"]}
    sealed = node.client(service="kms").encrypt(KeyId=key, Plaintext=b"x", EncryptionContext=context)["CiphertextBlob"]
    tags = [{"Key": "team", "Value": "other"}]
    for call, members in (
        (sm.put_resource_policy, {**own, "ResourcePolicy": policy(allow_statement(holder.arn, "secretsmanager:*"))}),
        (sm.delete_resource_policy, own),
        (sm.tag_resource, {**own, "Tags": tags}),
        (sm.untag_resource, {**own, "TagKeys": ["team"]}),
        (sm.rotate_secret, own),
        (sm.create_secret, {"Name": f"{name}2", "Tags": tags}),
        (sm.delete_secret, {**own, "ForceDeleteWithoutRecovery": True}),
        (sm.replicate_secret_to_regions, {**own, "AddReplicaRegions": [{"Region": "eu-west-1"}]}),
        (sm.list_secrets, {}),
        (sm.update_secret, {**own, "KmsKeyId": ""}),
        (sm.update_secret, {**own, "KmsKeyId": make_key(node)}),
        (kms.decrypt, {"CiphertextBlob": sealed, "EncryptionContext": context}),
        (kms.generate_data_key, {"KeyId": key, "KeySpec": "AES_256", "EncryptionContext": context}),
    ):
        assert outcome(call, **members) == DENIED, (call.__name__, members)
    variables = {"AWS_ACCESS_KEY_ID": holder.key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": holder.key["SecretAccessKey"]}
    assert "AccessDenied" in refusal(holder.run("grant", "--read", "*", **variables))


def test_grant_allows_kms_keys_only_for_its_own_secrets(node: Node, folder: str) -> None:
    holder = Grantee(node)
    _, other = create(node, f"{folder}/a", f"{folder}/b", KmsKeyId=make_key(node))
    node.client().put_resource_policy(
        SecretId=other, ResourcePolicy=policy(allow_statement(holder.arn, "secretsmanager:GetSecretValue"))
    )
    holder.change("grant", "--read", f"{folder}/a")
    assert holder.reads(f"{folder}/a") and not holder.reads(other)


@LONG
def test_concurrent_grants_accumulate_beyond_the_inline_policy_limit(node: Node, folder: str) -> None:
    holder = Grantee(node)
    second = Grantee(node)
    names = [f"{folder}/{name}" for name in ("a.b", "a_b", "A.b", "c", "d", "e", "f", "g", "h", "i", "j")]
    create(node, *names)
    with ThreadPoolExecutor(len(names)) as pool:
        assert all(
            change["changed"] for change in pool.map(lambda name: holder.change("grant", "--write", name), names)
        )
    assert all(map(holder.reads, names))
    assert "no room" in refusal(holder.run("grant", "--write", f"{folder}/k"))

    def managed() -> set:
        pages = holder.iam.get_paginator("list_policies").paginate(Scope="Local")
        return {
            one["PolicyName"]
            for page in pages
            for one in page["Policies"]
            if folder.replace("/", "-") in one["PolicyName"]
        }

    assert len(managed()) == 10
    changes = {name: holder.change("grant", "--write", name) for name in names}
    assert not any(change["changed"] for change in changes.values())
    shared, single, *_ = [name for name in names if changes[name]["policy_name"] in managed()]
    for name in (f"{folder}/first", shared):
        second.change("grant", "--write", name)
    for name in (shared, single):
        holder.change("revoke", "--write", name)
    assert (
        [name for name in names if not holder.reads(name)] == [shared, single]
        and second.reads(shared)
        and len(managed()) == 9
    )


def test_revoke_lists_policies_that_still_allow_reading(node: Node, folder: str) -> None:
    holder = Grantee(node, "group")
    pattern = f"{folder}/*"
    [arn] = create(node, f"{folder}/a")
    by_group = holder.change("grant", "--write", f"{folder}/a")["policy_name"]
    holder.kind = "user"
    holder.change("grant", "--read", f"{folder}2/*")
    holder.change("grant", "--read", pattern)
    for name in ("ReadOnlyAccess", "PowerUserAccess"):
        holder.iam.attach_user_policy(UserName=holder.name, PolicyArn=f"arn:aws:iam::aws:policy/{name}")
    statements = (
        allow_statement(ACCOUNT, "secretsmanager:*"),
        allow_statement(holder.arn, "secretsmanager:Get*", Condition={"Bool": {"aws:SecureTransport": "true"}}),
    )
    node.client().put_resource_policy(SecretId=arn, ResourcePolicy=policy(*statements))
    done = holder.run("revoke", "--read", pattern)
    assert done.returncode == 0 and done.stdout.splitlines()[2:] == [
        f"  statement 1 of the policy arn:aws:iam::aws:policy/PowerUserAccess, attached to the user {holder.name}",
        f"  statement 1 of the policy {by_group} of the group {holder.name}",
        f"  statement 2 of the policy of the secret {folder}/a, if its conditions hold",
    ]


def test_revoke_reports_policies_it_is_not_allowed_to_check(node: Node, folder: str) -> None:
    holder = Grantee(node)
    administrator = Grantee(node)
    holder.iam.attach_user_policy(UserName=administrator.name, PolicyArn="arn:aws:iam::aws:policy/IAMFullAccess")
    holder.change("grant", "--read", folder)
    key = administrator.key
    done = holder.run(
        "revoke", "--read", folder, AWS_ACCESS_KEY_ID=key["AccessKeyId"], AWS_SECRET_ACCESS_KEY=key["SecretAccessKey"]
    )
    assert (
        done.returncode == 0
        and "Not checked: the policies of the secrets" in done.stdout
        and "No other" not in done.stdout
    )


@LONG
def test_bad_input_changes_nothing(node: Node) -> None:
    holder = Grantee(node, "role")
    for pattern, words in (
        ("", "not a name"),
        ("a b", "not a name"),
        ('a","*', "not a name"),
        ("a\n\x1b[2J", "not a name"),
        ("a/${aws:userid", "not a name"),
        ("x" * 513, "not a name"),
        (node.arn("a-AbCdEf"), "is an ARN"),
        ("${secretsmanager:SecretId}", "unsupported variable"),
        ("home/${aws:username}/*", "aws:SourceIdentity"),
    ):
        assert words in refusal(holder.run("grant", "--write", pattern)), pattern
    for options in (
        (),
        ("--read", "a", "--read", "b"),
        ("--read", "a", "--write", "b"),
        ("--read", "a", "--user", "u"),
        ("--read", "a", "b"),
    ):
        assert holder.run("grant", *options).returncode == 64, options
    assert holder.iam.list_role_policies(RoleName=holder.name)["PolicyNames"] == []
    holder.name += "x"
    assert (
        "does not exist" in refusal(holder.run("grant", "--read", "a")) == refusal(holder.run("revoke", "--read", "a"))
    )
