"""Fixtures for the tests of the audit trail."""

from __future__ import annotations

import json
from types import SimpleNamespace

import pytest

from support.identities import client_with_credentials, document
from support.keys import allow_statement, new_account_root
from support.node import ACCOUNT, new_value
from support.remote import create_named_user, json_lines, run_local
from support.running import running_cluster
from support.waiting import wait_for


@pytest.fixture(scope="module")
def deployment(tmp_path_factory):
    """A three-node cluster with two accounts. The first is the cluster account. The second shares a secret with it, and
    has its own auditor.
    """
    shared = tmp_path_factory.mktemp("snapshots")
    with running_cluster(tmp_path_factory.mktemp("remote"), options=["--snapshot-directory", str(shared)]) as cluster:
        node = cluster.nodes[0]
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
