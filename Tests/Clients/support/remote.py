"""Runs admin commands over the API, against a cluster with two accounts."""

from __future__ import annotations

import json
import subprocess
from types import SimpleNamespace

import pytest

from support.cluster import Cluster
from support.identities import client_with_credentials, document
from support.keys import Identity, allow_statement, new_account_root
from support.node import ACCOUNT, Node, new_value, with_options
from support.operator import conclave
from support.waiting import wait_for

AUDITOR_POLICY = "arn:aws:iam::aws:policy/ConclaveAuditor"
READ_FILTER = ("--action", "GetSecretValue")


def remote_environment(node: Node, who: Identity) -> dict:
    return {
        "AWS_ENDPOINT_URL": node.endpoint,
        "AWS_CA_BUNDLE": node.ca_file,
        "AWS_REGION": node.region,
        "AWS_ACCESS_KEY_ID": who.credentials["AccessKeyId"],
        "AWS_SECRET_ACCESS_KEY": who.credentials["SecretAccessKey"],
    }


def run_remote(node: Node, who: Identity, *arguments: object) -> subprocess.CompletedProcess:
    return conclave(*arguments, **remote_environment(node, who))


def run_local(node: Node, *arguments: object) -> subprocess.CompletedProcess:
    return conclave(*arguments, "--data-dir", node.data)


def json_lines(done: subprocess.CompletedProcess) -> list[dict]:
    assert done.returncode == 0, done.stdout + done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


def call(node: Node, who: Identity, operation: str, members: dict):
    key = who.credentials
    by = with_options(
        node.signer, service="conclave", access_key_id=key["AccessKeyId"], secret_access_key=key["SecretAccessKey"]
    )
    return node.call(None, members, by=by, signed=[("X-Amz-Target", f"Conclave.{operation}")])


def create_named_user(node: Node, name: str, *actions: str, of: Identity | None = None) -> Identity:
    """Creates a user who is allowed these actions. Without actions, the user gets only the auditor policy."""
    iam = client_with_credentials(node, of.credentials, "iam") if of else node.client(service="iam")
    arn = iam.create_user(UserName=name, Path="/people/")["User"]["Arn"]
    if actions:
        iam.put_user_policy(
            UserName=name, PolicyName=f"work-of-{name}", PolicyDocument=document(list(actions), Resource="*")
        )
    else:
        iam.attach_user_policy(UserName=name, PolicyArn=AUDITOR_POLICY)
    return Identity(node, arn, iam.create_access_key(UserName=name)["AccessKey"])


@pytest.fixture(scope="module")
def deployment(tmp_path_factory):
    """A three-node cluster with two accounts. The first is the cluster account. The second shares a secret with it, and
    has its own auditor.
    """
    shared = tmp_path_factory.mktemp("snapshots")
    cluster = Cluster(tmp_path_factory.mktemp("remote"), options=["--snapshot-directory", str(shared)])
    try:
        node = cluster.start().nodes[0]
        sm = node.client()
        iam = node.client(service="iam")
        value = new_value()
        arns = {
            name: sm.create_secret(Name=name, SecretString=value)["ARN"]
            for name in ("prod/payments/db", "prod/payments/api", "prod/web")
        }
        ann = create_named_user(node, "Ann", "secretsmanager:*", "kms:Decrypt", "sts:AssumeRole")
        auditor = create_named_user(node, "auditor")
        role = iam.create_role(
            RoleName="Deployer", AssumeRolePolicyDocument=document("sts:AssumeRole", Principal={"AWS": ACCOUNT})
        )["Role"]["Arn"]
        iam.put_role_policy(
            RoleName="Deployer",
            PolicyName="read",
            PolicyDocument=document("secretsmanager:GetSecretValue", Resource="*"),
        )
        session = client_with_credentials(node, ann.credentials, "sts").assume_role(
            RoleArn=role, RoleSessionName="job"
        )["Credentials"]
        for each, name in zip(cluster.nodes, arns):
            client_with_credentials(each, ann.credentials).get_secret_value(SecretId=name)
        client_with_credentials(node, session).get_secret_value(SecretId="prod/web")

        other = new_account_root(node)
        key = other.kms.create_key(
            Policy=json.dumps(
                {
                    "Version": "2012-10-17",
                    "Statement": [allow_statement(other.arn, "kms:*"), allow_statement(ACCOUNT, "kms:Decrypt")],
                }
            )
        )["KeyMetadata"]["Arn"]
        theirs = other.sm.create_secret(Name="theirs", SecretString=new_value(), KmsKeyId=key)["ARN"]
        sharing = document("secretsmanager:GetSecretValue", Principal={"AWS": ACCOUNT}, Resource="*")
        other.sm.put_resource_policy(SecretId=theirs, ResourcePolicy=sharing)
        # This call writes one audit record that names secrets of both accounts.
        assert len(ann.sm.batch_get_secret_value(SecretIdList=[theirs, arns["prod/web"]])["SecretValues"]) == 2
        assert run_local(node, "cluster", "account", "set", ACCOUNT).returncode == 0
        assert run_local(node, "operator", "snapshot", "schedule", "--every", "1d").returncode == 0
        show_schedule = ("operator", "snapshot", "schedule", "--format", "json")
        wait_for(lambda: json_lines(run_local(node, *show_schedule))[0].get("saved_at"), 60, "a snapshot")
        yield SimpleNamespace(
            cluster=cluster,
            node=node,
            arns=arns,
            value=value,
            ann=ann,
            auditor=auditor,
            other=other,
            theirs=theirs,
            shared=shared,
            tenant=create_named_user(node, "tenant", of=other),
        )
    finally:
        cluster.end()
