"""Admin commands over the API show only the caller's account, unless that is the cluster account."""

from __future__ import annotations

import json

import pytest

from support.audit import wait_for_records
from support.identities import client_with_credentials
from support.keys import allow_statement
from support.node import ACCOUNT, new_value
from support.operator import refusal
from support.remote import READ_FILTER, call, json_lines, run_local, run_remote

pytestmark = pytest.mark.about("audit")


def test_a_second_account_sees_nothing_of_the_first(deployment):
    node = deployment.node
    tenant = deployment.tenant
    number = deployment.other.arn.split(":")[4]
    reports = {}
    for command in (
        "status",
        "cluster status",
        "region list",
        "secret usage",
        "audit cost",
        "audit verify",
        "audit export",
    ):
        done = run_remote(node, tenant, *command.split(), "--format", "json")
        reports[command] = json_lines(done)[0]
        for word in ("prod/", "Ann", "Deployer", "auditor", "state_hash", "_record", '"conclave":{', str(node.data)):
            assert word not in done.stdout + done.stderr, (command, word)

    def export(*options: str) -> list[dict]:
        return json_lines(run_remote(node, tenant, "audit", "export", *options))

    [read] = export("--action", "BatchGetSecretValue", "--secret", "th*")
    events = client_with_credentials(node, tenant.credentials, "cloudtrail").lookup_events(
        LookupAttributes=[{"AttributeKey": "EventName", "AttributeValue": "BatchGetSecretValue"}]
    )["Events"]
    assert [read] == [json.loads(event["CloudTrailEvent"]) for event in events] and read["userIdentity"][
        "type"
    ] == "AWSAccount"
    # Filters must not match the fields that are redacted for this account.
    assert export("--secret", "prod/*") == export("--secret", "prod/web") == []
    assert export("--principal", "ann") == export("--principal", deployment.ann.arn) == []
    table = (
        run_remote(node, tenant, "audit", "search", "--action", "BatchGetSecretValue").stdout.splitlines()[1].split()
    )
    assert table[1:] == ["-", "account", ACCOUNT, "127.0.0.1", "BatchGetSecretValue", "ok", "theirs"]
    [use] = reports["secret usage"]["secrets"]
    assert (use["arn"], use["readers"]) == (deployment.theirs, [f"arn:aws:iam::{ACCOUNT}:root"])
    assert {row["account"] for row in reports["audit cost"]["months"]} == {number}
    assert {row["state"] for row in reports["audit verify"]["nodes"]} == {"intact"}
    report = reports["status"]
    assert "cluster" not in report and report["findings"] == [] and "cluster account set" in report["notice"]
    assert "not checked" in run_remote(node, tenant, "status").stdout.splitlines()[0]
    assert "cluster account set" in refusal(run_remote(node, tenant, "operator", "snapshot", "list"))
    assert all(
        b"cluster account set" in call(node, tenant, operation, {}).body
        for operation in ("DescribeBackups", "ListSeals")
    )

    def error_of(*arguments: str) -> str:
        return refusal(run_remote(node, tenant, *arguments))

    def explain(principal: str, resource: str, action: str = "GetSecretValue") -> str:
        return error_of("access", "explain", "--principal", principal, "--action", action, "--resource", resource)

    # The error is the same whether or not the principal or resource exists.
    assert explain("ann", "theirs").replace("ann", "none") == explain("none", "theirs")
    assert error_of("secret", "usage", "prod/web").replace("prod/web", "none") == error_of("secret", "usage", "none")
    reference = (
        f"arn:aws:ssm:{node.region}:{number}:parameter/aws/reference/secretsmanager/{deployment.arns['prod/web']}"
    )
    assert (
        len(
            {
                explain(deployment.ann.arn, "theirs"),
                explain(deployment.ann.arn + "x", "theirs"),
                explain("tenant", deployment.arns["prod/web"]),
                explain("tenant", node.arn("none")),
            }
        )
        == 1
    )
    # As in the real call, the secret name in a reference ends at the first colon, so it cannot address another
    # account's secret.
    output = run_remote(
        node,
        tenant,
        "access",
        "explain",
        "--principal",
        "root",
        "--action",
        "ssm:GetParameter",
        "--resource",
        reference,
    ).stdout
    assert f"secretsmanager:GetSecretValue on arn:aws:secretsmanager:{node.region}:{number}:secret:arn-" in output


def test_only_the_cluster_account_sees_other_accounts(deployment):
    node = deployment.node
    explain_command = ("access", "explain", "--principal", "ann", *READ_FILTER, "--format", "json", "--resource")
    foreign = deployment.other.sm.describe_secret(SecretId="theirs")["KmsKeyId"]
    deployment.other.kms.put_key_policy(
        KeyId=foreign,
        PolicyName="default",
        Policy=json.dumps(
            {
                "Version": "2012-10-17",
                "Statement": [
                    allow_statement(deployment.other.arn, "kms:*"),
                    allow_statement(ACCOUNT, "kms:*"),
                    allow_statement(deployment.ann.arn, "kms:Decrypt", Effect="Deny", Sid="TheirStatement"),
                ],
            }
        ),
    )
    node.client().create_secret(Name="lent", SecretString=new_value(), KmsKeyId=foreign)

    def sees_all() -> list[bool]:
        return [
            "theirs" in run_remote(node, deployment.auditor, "secret", "usage").stdout,
            "tenant" in run_remote(node, deployment.auditor, "audit", "export").stdout,
            "TheirStatement" in run_remote(node, deployment.auditor, *explain_command, "lent").stdout,
            run_remote(node, deployment.auditor, "operator", "snapshot", "list").returncode == 0,
        ]

    try:
        assert sees_all() == [True] * 4
        [listing] = json_lines(run_remote(node, deployment.auditor, "operator", "snapshot", "list", "--format", "json"))
        listed = listing["snapshots"][0]
        assert (deployment.shared / listed["file"]).stat().st_size == listed["bytes"]
        assert listed["saved_at"].replace("-", "").replace(":", "") in listed["file"]
        backups = call(node, deployment.auditor, "DescribeBackups", {}).json
        [local] = json_lines(run_local(node, "operator", "snapshot", "schedule", "--format", "json"))
        # The lag and the times may change between two answers.
        for member in ("interval_seconds", "kept_count", "continuous"):
            assert backups[member] == local[member] and backups[member]
        assert backups["saved_at"] and local["saved_at"]
        seals = call(node, deployment.auditor, "ListSeals", {}).json["seals"]
        assert [(seal["node"], seal["kind"]) for seal in seals] == [("1", "file"), ("2", "file"), ("3", "file")]
        assert "no account 000000000009" in refusal(run_local(node, "cluster", "account", "set", "000000000009"))
        assert "twelve digits" in refusal(run_local(node, "cluster", "account", "set", "ann"))
        assert json_lines(
            run_local(deployment.cluster.nodes[1], "cluster", "account", "unset", "--format", "json")
        ) == [{}]
        assert sees_all() == [False] * 4
        assert (
            json_lines(run_remote(node, deployment.auditor, *explain_command, "lent"))[0]["decision"] == "explicit_deny"
        )
        assert wait_for_records(node, "UnsetClusterAccount")[0]["userIdentity"]["type"] == "Operator"
    finally:
        assert ACCOUNT in run_local(node, "cluster", "account", "set", ACCOUNT).stdout
