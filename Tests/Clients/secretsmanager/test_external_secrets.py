"""Replays the Secrets Manager calls of External Secrets Operator 2.9, with the permissions that docs/use/pods.md gives
its role.
"""

from __future__ import annotations

import json
import re
import time
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from support.identities import client_with_credentials, document
from support.identity_provider import IdentityProvider
from support.manual import blocks
from support.marks import LONG
from support.metrics import metrics
from support.node import Node, new_name, new_value
from support.operator import conclave
from support.refusals import refusal
from support.regions import AWAY, Regions
from support.running import running_node
from support.waiting import wait_for

pytestmark = pytest.mark.about("secretsmanager", "iam")

(ROLE_POLICY,) = re.findall(
    r"--policy-document '([^']+)'", "".join(blocks("docs/use/pods.md", "With External Secrets Operator"))
)
MANAGED = {"managed-by": "external-secrets"}
# The operator uses this version ID for every secret that it creates.
FIRST_VERSION = "00000000-0000-0000-0000-000000000001"
DEFAULT_KEY = "alias/aws/secretsmanager"


def tag_list(tags: dict) -> list:
    return [{"Key": key, "Value": value} for key, value in tags.items()]


def content(answer: dict) -> bytes:
    return answer["SecretBinary"] if "SecretBinary" in answer else answer["SecretString"].encode()


class Store:
    """A SecretStore with `auth.jwt`. Each method replays one refresh and starts with a new session."""

    def __init__(self, node: Node, folder: Path) -> None:
        self.node = node
        self.provider = IdentityProvider(folder, "kubernetes.example.org")
        self.iam = node.client(service="iam")
        provider = self.iam.create_open_id_connect_provider(Url=self.provider.url, ClientIDList=["sts.amazonaws.com"])[
            "OpenIDConnectProviderArn"
        ]
        assert (
            conclave("access", "provider-keys", provider, self.provider.key_set, "--data-dir", node.data).returncode
            == 0
        )
        account = {"StringEquals": {f"{self.provider.host}:sub": "system:serviceaccount:default:app"}}
        trust = document("sts:AssumeRoleWithWebIdentity", Principal={"Federated": provider}, Condition=account)
        self.role = self.iam.create_role(RoleName="app", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
        assert (
            conclave("access", "grant", "--role", "app", "--read", "prod/*", **node.client_environment()).returncode
            == 0
        )
        self.iam.put_role_policy(RoleName="app", PolicyName="external-secrets", PolicyDocument=ROLE_POLICY)
        self.token = self.provider.token()

    def allow(self, *actions: str) -> None:
        rights = document(
            [f"secretsmanager:{action}" for action in actions], Resource="arn:aws:secretsmanager:*:*:secret:pushed/*"
        )
        self.iam.put_role_policy(RoleName="app", PolicyName=actions[0], PolicyDocument=rights)

    def session(self, token: str | None = None) -> dict:
        return self.node.client(service="sts").assume_role_with_web_identity(
            RoleArn=self.role, RoleSessionName="external-secrets-provider-aws", WebIdentityToken=token or self.token
        )["Credentials"]

    def client(self) -> Any:
        return client_with_credentials(self.node, self.session())

    def read(self, name: str, version: str = "AWSCURRENT") -> bytes:
        selector = (
            {"VersionId": version.removeprefix("uuid/")} if version.startswith("uuid/") else {"VersionStage": version}
        )
        return content(self.client().get_secret_value(SecretId=name, **selector))

    def find_by_name(self, pattern: str) -> dict:
        sm = self.client()
        names = [
            secret["Name"] for page in sm.get_paginator("list_secrets").paginate() for secret in page["SecretList"]
        ]
        return {
            name: content(sm.get_secret_value(SecretId=name, VersionStage="AWSCURRENT"))
            for name in names
            if re.search(pattern, name)
        }

    def find(self, path: str | None = None, **tags: str) -> dict:
        """Like the operator, this ignores `Errors` in the response."""
        filters = [
            {"Key": key, "Values": [value]} for tag in tags.items() for key, value in zip(("tag-key", "tag-value"), tag)
        ]
        filters += [{"Key": "name", "Values": [path]}] if path else []
        sm = self.client()
        found = {}
        more = {}
        while True:
            page = sm.batch_get_secret_value(Filters=filters, **more)
            found |= {secret["Name"]: content(secret) for secret in page["SecretValues"]}
            if "NextToken" not in page:
                return found
            more = {"NextToken": page["NextToken"]}

    def push(
        self,
        name: str,
        value: str,
        *,
        as_string: bool = False,
        policy: str | None = None,
        regions: tuple = (),
        **tags: str,
    ) -> None:
        sm = self.client()
        tags = tags | MANAGED
        payload = {"SecretString": value} if as_string else {"SecretBinary": value.encode()}
        replicas = [{"Region": region, "KmsKeyId": DEFAULT_KEY} for region in regions]
        try:
            found = sm.describe_secret(SecretId=name)
        except sm.exceptions.ResourceNotFoundException:
            created = sm.create_secret(
                Name=name,
                ClientRequestToken=FIRST_VERSION,
                KmsKeyId=DEFAULT_KEY,
                Description="secret 'managed-by:external-secrets'",
                Tags=tag_list(tags),
                **payload,
                **({"AddReplicaRegions": replicas} if replicas else {}),
            )
            if policy:
                sm.put_resource_policy(SecretId=created["ARN"], ResourcePolicy=policy, BlockPublicPolicy=True)
            return
        arn = found["ARN"]
        present = {tag["Key"]: tag["Value"] for tag in found["Tags"]}
        current = content(sm.get_secret_value(SecretId=name))
        if present.keys() - tags.keys():
            sm.untag_resource(SecretId=arn, TagKeys=sorted(present.keys() - tags.keys()))
        if tags.items() - present.items():
            sm.tag_resource(SecretId=arn, Tags=tag_list(tags))
        if not policy:
            sm.delete_resource_policy(SecretId=arn)
        elif json.loads(sm.get_resource_policy(SecretId=arn).get("ResourcePolicy", "{}")) != json.loads(policy):
            sm.put_resource_policy(SecretId=arn, ResourcePolicy=policy, BlockPublicPolicy=True)
        if missing := [
            one
            for one in replicas
            if one["Region"] not in [status["Region"] for status in found.get("ReplicationStatus", [])]
        ]:
            sm.replicate_secret_to_regions(SecretId=arn, AddReplicaRegions=missing)
        if current != value.encode():
            sm.put_secret_value(SecretId=arn, ClientRequestToken=str(uuid.uuid4()), **payload)

    def delete(self, name: str, **window: Any) -> None:
        sm = self.client()
        arn = sm.get_secret_value(SecretId=name)["ARN"]
        if regions := [status["Region"] for status in sm.describe_secret(SecretId=name).get("ReplicationStatus", [])]:
            sm.remove_regions_from_replication(SecretId=arn, RemoveReplicaRegions=regions)
        sm.delete_secret(SecretId=arn, **window)


@pytest.fixture(scope="module")
def store(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Store]:
    """Auditing is off, because its anchors would add Raft log entries."""
    with running_node(
        tmp_path_factory.mktemp("node"), options=["--ops-listen", "127.0.0.1:0", "--audit", "false"]
    ) as node:
        secret_store = Store(node, node.directory)
        secret_store.allow("GetResourcePolicy", "PutResourcePolicy")
        yield secret_store


def policy_for(store: Store, action: str) -> str:
    return document(f"secretsmanager:{action}", Resource="*", Principal={"AWS": store.role})


@LONG
def test_refresh_without_changes_writes_nothing_to_the_log(store: Store) -> None:
    admin = store.node.client()
    value = new_value()
    read, plain, guarded = names = "prod/quiet/db", "pushed/quiet/plain", "pushed/quiet/guarded"
    admin.create_secret(Name=read, SecretString=value)

    def refresh() -> None:
        assert store.find("prod/quiet/") == store.find_by_name("^prod/quiet/") == {read: store.read(read)}
        store.push(plain, value, team="shop")
        store.push(guarded, value, policy=policy_for(store, "DescribeSecret"))

    def last_entry() -> float:
        """Returns the commit index once the last-accessed dates and the role's last use are in the log."""
        wait_for(
            lambda: all("LastAccessedDate" in admin.describe_secret(SecretId=name) for name in names),
            30,
            "the dates of the reads",
        )
        wait_for(lambda: store.iam.get_role(RoleName="app")["Role"].get("RoleLastUsed"), 30, "the role's last use")
        admin.tag_resource(SecretId=read, Tags=tag_list({"mark": str(time.monotonic())}))
        return metrics(store.node)["conclave_raft_commit_index"]

    def entries_of_a_refresh() -> float:
        before = last_entry()
        refresh()
        return last_entry() - before - 1

    refresh()
    refresh()
    # A new node writes entries of its own, so one quiet refresh is enough: a refresh that writes would do so every
    # time.
    assert any(entries_of_a_refresh() == 0 for _ in range(5))


def test_an_external_secret_reads_versions_and_tags(store: Store) -> None:
    admin = store.node.client()
    name = new_name("prod/")
    old = new_value()
    new = new_value()
    first = admin.create_secret(Name=name, SecretString=old, Tags=tag_list({"team": "shop"}))["VersionId"]
    admin.put_secret_value(SecretId=name, SecretString=new)
    assert [store.read(name, version).decode() for version in ("AWSCURRENT", "AWSPREVIOUS", f"uuid/{first}")] == [
        new,
        old,
        old,
    ]
    assert store.client().describe_secret(SecretId=name)["Tags"] == tag_list({"team": "shop"})


def test_parameter_store_needs_the_documented_permissions(store: Store) -> None:
    name = new_name("/prod/app/")
    value = new_value()
    store.node.client(service="ssm").put_parameter(Name=name, Value=value, Type="SecureString")
    ssm = client_with_credentials(store.node, store.session(), service="ssm")
    with pytest.raises(ssm.exceptions.ClientError, match="AccessDenied"):
        ssm.get_parameter(Name=name, WithDecryption=True)
    statement = json.loads(blocks("docs/use/parameters.md", "Rights")[0])
    store.iam.put_role_policy(
        RoleName="app",
        PolicyName="parameters",
        PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [statement]}),
    )
    assert ssm.get_parameter(Name=name, WithDecryption=True)["Parameter"]["Value"] == value
    assert [
        found["Value"]
        for found in ssm.get_parameters_by_path(Path="/prod/app", Recursive=True, WithDecryption=True)["Parameters"]
    ] == [value]


def test_only_a_nonexistent_secret_is_reported_as_not_found(store: Store) -> None:
    """On ResourceNotFoundException, the operator may delete the Kubernetes Secret."""
    admin = store.node.client()
    name = new_name("prod/")
    foreign = new_name("other/")
    with refusal("ResourceNotFoundException"):
        store.read(name)
    for one in (name, foreign):
        admin.create_secret(Name=one, SecretString=new_value())
    with refusal("AccessDeniedException"):
        store.read(foreign)
    admin.delete_secret(SecretId=name)
    with refusal("InvalidRequestException", containing=["marked for deletion"]):
        store.read(name)


def test_find_reads_all_pages_and_omits_unreadable_secrets(store: Store) -> None:
    admin = store.node.client()
    folder = new_name("prod/") + "/"
    team = new_name("")
    values = {f"{folder}{number}": new_value().encode() for number in range(25)}
    for name, value in {**values, new_name("other/"): b"not for this role"}.items():
        admin.create_secret(Name=name, SecretBinary=value, Tags=tag_list({"team": team}))
    assert (
        store.find(folder)
        == store.find(team=team)
        == store.find(folder, team=team)
        == store.find_by_name(f"^{folder}")
        == values
    )


def test_push_secret_creates_updates_and_deletes(store: Store) -> None:
    admin = store.node.client()
    binary = new_name("pushed/")
    text = new_name("pushed/")
    value = new_value()
    store.push(binary, value, team="shop", tier="1")
    store.push(text, value, as_string=True, policy=policy_for(store, "DescribeSecret"))
    assert (
        admin.get_secret_value(SecretId=binary)["SecretBinary"].decode()
        == admin.get_secret_value(SecretId=text)["SecretString"]
        == value
    )

    changed = new_value()
    admin.put_resource_policy(SecretId=binary, ResourcePolicy=policy_for(store, "GetSecretValue"))
    store.push(binary, changed, team="bank")
    store.push(text, value, as_string=True, policy=policy_for(store, "GetSecretValue"))
    assert (store.read(binary).decode(), store.read(binary, f"uuid/{FIRST_VERSION}").decode()) == (changed, value)
    assert {tag["Key"]: tag["Value"] for tag in admin.describe_secret(SecretId=binary)["Tags"]} == {
        "team": "bank",
        **MANAGED,
    }
    assert "ResourcePolicy" not in admin.get_resource_policy(SecretId=binary)
    assert admin.get_resource_policy(SecretId=text)["ResourcePolicy"] == policy_for(store, "GetSecretValue")
    assert list(admin.describe_secret(SecretId=text)["VersionIdsToStages"]) == [FIRST_VERSION]

    store.delete(text, RecoveryWindowInDays=7)
    assert "DeletedDate" in admin.describe_secret(SecretId=text)
    # Reuse the same name and token with a different value.
    store.delete(binary, ForceDeleteWithoutRecovery=True)
    store.push(binary, changed)
    assert store.read(binary, f"uuid/{FIRST_VERSION}").decode() == changed


def test_store_can_assume_a_second_role_with_session_tags(store: Store) -> None:
    name = new_name("teams/shop/")
    value = new_value()
    store.node.client().create_secret(Name=name, SecretString=value)
    trust = document(["sts:AssumeRole", "sts:TagSession"], Principal={"AWS": store.role})
    role = store.iam.create_role(RoleName="teams", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    own_folder = "arn:aws:secretsmanager:*:*:secret:teams/${aws:PrincipalTag/esoNamespace}/*"
    store.iam.put_role_policy(
        RoleName="teams",
        PolicyName="read",
        PolicyDocument=document("secretsmanager:GetSecretValue", Resource=own_folder),
    )
    sts = client_with_credentials(store.node, store.session(), "sts")

    def read(**tags: str) -> str:
        session = sts.assume_role(RoleArn=role, RoleSessionName="external-secrets-provider-aws", Tags=tag_list(tags))[
            "Credentials"
        ]
        return client_with_credentials(store.node, session).get_secret_value(SecretId=name, VersionStage="AWSCURRENT")[
            "SecretString"
        ]

    assert read(esoNamespace="shop", esoStoreName="conclave", esoStoreKind="SecretStore") == value
    with refusal("AccessDeniedException"):
        read()


def test_token_with_extra_audiences_is_rejected(store: Store) -> None:
    with pytest.raises(Exception, match="InvalidIdentityToken"):
        store.session(store.provider.token(aud=["sts.amazonaws.com", "other"]))


@LONG
def test_push_secret_creates_and_removes_a_replica(tmp_path: Path) -> None:
    regions = Regions(tmp_path)
    try:
        store = Store(regions.home, tmp_path)
        first = "pushed/first"
        second = "pushed/second"
        value = new_value()
        store.allow("ReplicateSecretToRegions", "RemoveRegionsFromReplication")
        store.push(first, value, regions=(AWAY,))
        store.push(second, value)
        store.push(second, value, regions=(AWAY,))
        for name in (first, second):
            regions.wait_for_status(name, "InSync")
            assert content(regions.away.client().get_secret_value(SecretId=name)).decode() == value
            store.delete(name, ForceDeleteWithoutRecovery=True)
        wait_for(lambda: not regions.away.client().list_secrets()["SecretList"], 30, "the replicas to go")
    finally:
        regions.end()
