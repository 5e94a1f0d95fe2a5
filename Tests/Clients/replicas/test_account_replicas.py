"""Tests replicas in another account of the same region (behaviour section 10)."""

from __future__ import annotations

import json
from typing import Any

import pytest

from support.account_replicas import OTHER, SHARED, Pair, policy
from support.audit import AUDITED
from support.cluster import Cluster
from support.findings import wait_for_finding, wait_for_no_finding
from support.identities import client_with_credentials, document
from support.marks import LONG
from support.node import ACCOUNT, REGION, Node, new_name
from support.operator import conclave
from support.refusals import refusal
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")

NO_KMS = "Access to KMS is not allowed"


OWNER_ONLY = policy((OTHER, "kms:*"))


def other_root(node: Node) -> dict:
    made = json.loads(
        conclave("operator", "account", "create", OTHER, "--data-dir", node.data, "--format", "json").stdout
    )
    return {"AccessKeyId": made["access_key_id"], "SecretAccessKey": made["secret_access_key"]}


@pytest.fixture(scope="module")
def accounts(tmp_path_factory):
    node = Node(tmp_path_factory.mktemp("accounts"), options=AUDITED, log_level="info")
    node.init()
    node.start()
    yield node, other_root(node)
    node.kill()
    node.end()


@pytest.fixture
def pair(accounts) -> Pair:
    return Pair(*accounts)


def user_without(pair: Pair, iam: Any, action: str, *more: dict) -> Any:
    name = new_name("user-")
    statement = {"Effect": "Allow", "NotAction": action, "Resource": "*"}
    iam.create_user(UserName=name)
    iam.put_user_policy(
        UserName=name,
        PolicyName="rest",
        PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [statement, *more]}),
    )
    return client_with_credentials(pair.node, iam.create_access_key(UserName=name)["AccessKey"])


def test_replica_lifecycle_from_association_to_promotion(pair):
    assert (
        pair.primary_link() == {"PrimarySecretARN": pair.primary, "ReplicationStatus": "Pending"}
        and pair.replica_rows() is None
    )
    [managed] = pair.theirs.list_resource_policies(SecretId=pair.replica)["ResourcePolicies"]
    assert ACCOUNT in pair.theirs.get_resource_policy(SecretId=pair.replica, **managed)["ResourcePolicy"]
    for _ in range(2):
        assert pair.associate()["ReplicationStatus"] == "InProgress"
    pair.put("second")
    pair.theirs.tag_resource(SecretId=pair.replica, Tags=[{"Key": "theirs", "Value": ""}])
    pair.wait_for_status("InSync")
    assert (pair.value(), pair.value("AWSPREVIOUS")) == ("second", "first")
    here = pair.ours.describe_secret(SecretId=pair.primary)
    there = pair.theirs.describe_secret(SecretId=pair.replica)
    assert (there["Description"], there["VersionIdsToStages"], there["Tags"]) == (
        "d",
        here["VersionIdsToStages"],
        [{"Key": "theirs", "Value": ""}],
    )
    assert [(row["ReplicaSecretARN"], row["ReplicationStatus"]) for row in pair.replica_rows()] == [
        (pair.replica, "InSync")
    ]
    with refusal("InvalidRequestException", containing=["DisassociateCrossAccountReplica"]):
        pair.ours.delete_secret(SecretId=pair.primary)

    pair.ours.disassociate_cross_account_replica(SecretId=pair.primary, CrossAccountReplicaARN=pair.replica)
    assert pair.primary_link()["ReplicationStatus"] == "Detached" and pair.replica_rows() is None
    pair.put("third")
    pair.ours.delete_secret(SecretId=pair.primary, ForceDeleteWithoutRecovery=True)
    for change, members in (
        ("put_secret_value", {"SecretString": "x"}),
        ("update_secret", {"Description": "x"}),
        ("delete_secret", {}),
    ):
        with refusal("InvalidRequestException", containing=["StopReplicationToReplica"]):
            getattr(pair.theirs, change)(SecretId=pair.replica, **members)
    pair.theirs.stop_replication_to_replica(SecretId=pair.replica)
    pair.theirs.put_secret_value(SecretId=pair.replica, SecretString="own")
    assert (pair.primary_link(), pair.value(), pair.value("AWSPREVIOUS")) == (None, "own", "second")


def test_stopping_replication_allows_a_new_replica(pair):
    pair.associate()
    second = pair.new_replica()
    with refusal("LimitExceededException"):
        pair.associate(CrossAccountReplicaARN=second)
    pair.theirs.stop_replication_to_replica(SecretId=pair.replica)
    assert pair.replica_rows() == [{"ReplicaSecretARN": pair.replica, "ReplicationStatus": "Detached"}]
    with refusal("InvalidRequestException"):
        pair.associate()
    pair.replica = second
    pair.associate()
    pair.wait_for_status("InSync")


def test_large_values_replicate_after_the_node_is_killed(pair):
    values = {f"L{number}": str(number) * 60_000 for number in range(8)}
    for label, value in values.items():
        pair.put(value, VersionStages=[label])
    pair.associate()
    pair.node.kill()
    pair.node.start(same_port=True)
    pair.wait_for_status("InSync")
    assert {label: pair.value(label) for label in values} == values


def test_invalid_replica_parameters_are_rejected(pair):
    primaries = [pair.replica, pair.primary.replace(REGION, "eu-west-1"), "a-name-and-no-arn-at-all"]
    for members in (
        {"SecretString": "x"},
        {"SecretBinary": b"x"},
        {"Description": "x"},
        {"Type": "x"},
        {"AddReplicaRegions": [{"Region": "eu-west-1"}]},
        {"KmsKeyId": ""},
        {"KmsKeyId": "alias/aws/secretsmanager"},
        *({"CrossAccountPrimaryARN": arn} for arn in primaries),
    ):
        with refusal("InvalidParameterException"):
            pair.new_replica(**members)


def test_each_required_permission_is_enforced(pair):
    for action in (
        "secretsmanager:GetSecretValue",
        "secretsmanager:AcceptCrossAccountReplication",
        "kms:Decrypt",
        "kms:Encrypt",
    ):
        with refusal("AccessDeniedException", containing=[NO_KMS if action.startswith("kms") else action]):
            pair.associate(user_without(pair, pair.node.client(service="iam"), action))
    restricted = user_without(pair, pair.other("iam"), "secretsmanager:*ResourcePolicy")
    with refusal("AccessDeniedException", containing=["PutResourcePolicy"]):
        restricted.create_secret(Name=new_name(), KmsKeyId=pair.key, CrossAccountPrimaryARN=pair.primary)
    with refusal("AccessDeniedException", containing=["DeleteResourcePolicy"]):
        restricted.stop_replication_to_replica(SecretId=pair.replica)
    pair.ours.put_resource_policy(SecretId=pair.primary, ResourcePolicy=policy((OTHER, "secretsmanager:*")))
    with refusal("InvalidRequestException", containing=["account that owns"]):
        pair.associate(pair.theirs)
    pair.other("kms").put_key_policy(KeyId=pair.key, Policy=OWNER_ONLY)
    with refusal("AccessDeniedException", NO_KMS):
        pair.associate()
    pair.theirs.put_resource_policy(
        SecretId=pair.replica, ResourcePolicy=policy((ACCOUNT, "secretsmanager:*"), Effect="Deny")
    )
    with refusal("AccessDeniedException", containing=["explicit deny"]):
        pair.associate()
    assert pair.primary_link()["ReplicationStatus"] == "Pending" and pair.replica_rows() is None


@LONG
def test_disabled_key_blocks_replication_until_it_is_enabled(pair):
    pair.associate()
    pair.wait_for_status("InSync")
    pair.other("kms").disable_key(KeyId=pair.key)
    pair.put("second")
    assert f"{pair.key} is disabled." in pair.wait_for_status("Failed")
    with refusal("InvalidRequestException", containing=["is disabled"]):
        pair.associate()
    assert "is disabled" in wait_for_finding(pair.node, "account-replica-failed", pair.primary)["text"]
    pair.other("kms").enable_key(KeyId=pair.key)
    pair.wait_for_status("InSync")
    wait_for_no_finding(pair.node, "account-replica-failed", pair.primary)
    pair.node.client(service="kms").disable_key(KeyId=pair.our_key)
    assert pair.value() == "second"


def test_replication_role_is_authorized_for_every_copy(pair):
    iam = pair.node.client(service="iam")
    name = new_name("role-")
    role = iam.create_role(
        RoleName=name, AssumeRolePolicyDocument=document("sts:AssumeRole", Principal={"AWS": ACCOUNT})
    )["Role"]["Arn"]
    iam.put_role_policy(RoleName=name, PolicyName="keys", PolicyDocument=document("kms:*", Resource="*"))
    with refusal("InvalidParameterException", containing=["can't assume"]):
        pair.associate(ReplicationRoleARN=role)
    iam.update_assume_role_policy(
        RoleName=name, PolicyDocument=document("sts:AssumeRole", Principal={"Service": "secretsmanager.amazonaws.com"})
    )

    def passing_to(service: str) -> Any:
        only = {"StringEquals": {"iam:PassedToService": f"{service}.amazonaws.com"}}
        return user_without(
            pair,
            iam,
            "iam:PassRole",
            {"Effect": "Allow", "Action": "iam:PassRole", "Resource": role, "Condition": only},
        )

    with refusal("AccessDeniedException", containing=["iam:PassRole"]):
        pair.associate(passing_to("lambda"), ReplicationRoleARN=role)
    with refusal("InvalidParameterException", containing=["can't assume"]):
        pair.associate(ReplicationRoleARN=role.replace("role/", "role/other-path/"))
    pair.associate(passing_to("secretsmanager"), ReplicationRoleARN=role)
    pair.wait_for_status("InSync")
    assert pair.replica_rows()[0]["ReplicationRoleARN"] == role
    pair.other("kms").put_key_policy(KeyId=pair.key, Policy=OWNER_ONLY)
    pair.put("second")
    assert "role" in pair.wait_for_status("Failed") and pair.value() == "first"
    pair.other("kms").put_key_policy(KeyId=pair.key, Policy=SHARED)
    pair.wait_for_status("InSync")
    assert pair.value() == "second"


def test_replication_is_audited_in_both_accounts(pair):
    def events(trail: Any, arn: str) -> dict[str, str]:
        found = trail.get_paginator("lookup_events").paginate(
            LookupAttributes=[{"AttributeKey": "ResourceName", "AttributeValue": arn}]
        )
        return {event["EventName"]: event["CloudTrailEvent"] for event in found.build_full_result()["Events"]}

    pair.associate()
    ours = pair.node.client(service="cloudtrail")
    theirs = pair.other("cloudtrail")
    wait_for(
        lambda: {"AcceptCrossAccountReplication", "ReplicationReceived"} <= set(events(theirs, pair.replica)),
        30,
        "the records",
    )
    for name in ("AssociateCrossAccountReplica", "ReplicationSent"):
        assert pair.replica in events(ours, pair.primary)[name]


@LONG
def test_replication_survives_key_rotation_and_leader_failure(tmp_path):
    def status() -> dict:
        return json.loads(conclave("cluster", "status", "--data-dir", follower.data, "--format", "json").stdout)

    def has_rotated() -> bool:
        pair.put(value := new_name())
        pair.wait_for_status("InSync")
        assert {client.get_secret_value(SecretId=pair.replica)["SecretString"] for client in readers} == {value}
        keys = status()["keys"]
        return (keys["phase"], keys["term"]) == ("idle", 2)

    cluster = Cluster(tmp_path)
    try:
        leader, (follower, _) = cluster.start().leader_and_others()
        root = other_root(follower)
        pair = Pair(follower, root)
        readers = [client_with_credentials(node, root) for node in cluster.nodes]
        pair.associate()
        assert conclave("operator", "rotate-keys", "--no-wait", "--data-dir", follower.data).returncode == 0
        wait_for(has_rotated, 60, "the rotation to end", every=0.5)

        # Disable the key, so that a change stays pending for the next leader.
        pair.other("kms").disable_key(KeyId=pair.key)
        pair.put("last")
        pair.wait_for_status("Failed")
        leader.kill()
        wait_for(lambda: cluster.leader() is not leader, 30, "another leader")
        pair.other("kms").enable_key(KeyId=pair.key)
        pair.wait_for_status("InSync")
        leader.start(same_port=True)
        cluster.wait_until_healthy()
        assert {client.get_secret_value(SecretId=pair.replica)["SecretString"] for client in readers} == {"last"}
    finally:
        cluster.end()
