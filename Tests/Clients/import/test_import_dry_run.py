"""A dry run of `conclave import` predicts the real run, and no refusal leaves a secret without a value."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path

import pytest

from support.functions import policy
from support.identities import document
from support.importer import from_aws, run_import
from support.keys import allow_statement, make_key
from support.marks import LONG
from support.node import ACCOUNT, Node, new_name, new_value
from support.operator import conclave

pytestmark = pytest.mark.about("import")

READ = ["DescribeSecret", "GetSecretValue"]


def user(node: Node, *actions: str, denied: dict | None = None) -> dict[str, str]:
    """Returns the environment of a new user who is allowed `actions`. `denied` adds a Deny statement."""
    iam = node.client(service="iam")
    name = new_name("importer-")
    iam.create_user(UserName=name)
    iam.put_user_policy(
        UserName=name,
        PolicyName="import",
        PolicyDocument=document([f"secretsmanager:{action}" for action in actions], Resource="*"),
    )
    if denied:
        policy = {"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Resource": "*", **denied}]}
        iam.put_user_policy(UserName=name, PolicyName="denied", PolicyDocument=json.dumps(policy))
    key = iam.create_access_key(UserName=name)["AccessKey"]
    return {"AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}


def state(node: Node) -> dict[str, dict]:
    return {
        secret["Name"]: secret.get("SecretVersionsToStages", {})
        for secret in node.client().list_secrets()["SecretList"]
    }


def checked_dry_run(node: Node, *arguments: object, **environment: str) -> dict[str, str]:
    """Runs a dry run and the real import, checks that they agree, and returns the dry run's results."""
    before = state(node)
    dry_status, dry = run_import(node, *arguments, "--dry-run", **environment)
    assert state(node) == before
    status, real = run_import(node, *arguments, **environment)
    assert (dry_status, {name: text.split()[0] for name, text in dry.items()}) == (
        status,
        {name: text.split()[0] for name, text in real.items()},
    )
    assert all(state(node).values()), "a secret has no value"
    return dry


@LONG
def test_dry_run_predicts_permission_and_limit_errors_for_a_file(own_node: Node, tmp_path: Path) -> None:
    file = tmp_path / "secrets.json"
    command = ("json", file, "--prefix", "")
    file.write_text(json.dumps({"a": new_value()}))
    assert "secretsmanager:CreateSecret" in checked_dry_run(own_node, *command, **user(own_node, *READ))["a"]
    creator = user(own_node, *READ, "CreateSecret")
    assert checked_dry_run(own_node, *command, **creator) == {"a": "created"}
    file.write_text(json.dumps({"a": new_value()}))
    assert "secretsmanager:PutSecretValue" in checked_dry_run(own_node, *command, "--overwrite", **creator)["a"]
    assert checked_dry_run(own_node, *command, "--overwrite", **user(own_node, *READ, "PutSecretValue")) == {
        "a": "overwritten"
    }

    file.write_text(
        json.dumps({"rds!db": "x", "longest": "ü" * 32_768, "longer": "ü" * 32_769, "n" * 512: "x", "n" * 513: "x"})
    )
    secrets = checked_dry_run(own_node, *command, "--force")
    assert [result.split()[0] for result in secrets.values()] == ["refused", "created", "refused", "created", "refused"]


@LONG
def test_dry_run_predicts_permissions_for_tags_labels_and_history(
    own_node: Node, make_node: Callable[..., Node], tmp_path: Path
) -> None:
    source = make_node().start()
    there = source.client()
    here = own_node.client()
    there.create_secret(Name="tagged", SecretString="x", Tags=[{"Key": "team", "Value": "a"}])
    there.create_secret(Name="labelled")
    there.put_secret_value(SecretId="labelled", SecretString="x", VersionStages=["AWSCURRENT", "LIVE"])
    there.create_secret(Name="old", SecretString="1")
    for value in "23":
        there.put_secret_value(SecretId="old", SecretString=value)
    command, keys = from_aws(source, tmp_path)

    def run(*actions: str, options: tuple = ()) -> dict[str, str]:
        return checked_dry_run(own_node, *command, *options, **keys, **user(own_node, *READ, "CreateSecret", *actions))

    secrets = run()
    assert (
        "TagResource" in secrets["tagged"]
        and "PutSecretValue" in secrets["labelled"]
        and "PutSecretValue" in secrets["old"]
    )
    assert [here.get_secret_value(SecretId=name)["SecretString"] for name in ("labelled", "old")] == ["x", "3"]
    rights = ["TagResource", "PutSecretValue"]
    assert run(*rights) == {"tagged": "created", "labelled": "completed", "old": "completed"}
    for right in ("ListSecretVersionIds", "UpdateSecretVersionStage"):
        assert right in run(*rights, options=("--history",))["old"]
        rights.append(right)
    assert run(*rights, options=("--history",))["old"] == "completed"

    # Each side's labels fit within the limit, but both sets together do not.
    for client, letter in ((there, "T"), (here, "H")):
        client.put_secret_value(
            SecretId="tagged", SecretString="y", VersionStages=[f"{letter}{number}" for number in range(11)]
        )
    assert "22 labels" in run(*rights)["tagged"]


@LONG
def test_importing_history_needs_one_free_label(own_node: Node, make_node: Callable[..., Node], tmp_path: Path) -> None:
    source = make_node().start()
    there = source.client()
    for name, count in (("fits", 19), ("full", 20)):
        there.create_secret(Name=name, SecretString="1")
        for value in "23":
            there.put_secret_value(SecretId=name, SecretString=value)
        there.put_secret_value(SecretId=name, SecretString="4", VersionStages=[f"L{number}" for number in range(count)])
    command, keys = from_aws(source, tmp_path)

    secrets = checked_dry_run(own_node, *command, "--history", **keys)
    assert secrets["fits"] == "created" and "21 labels" in secrets["full"] and "full" not in state(own_node)
    assert checked_dry_run(own_node, *command, **keys)["full"] == "created"
    assert "without --history" in checked_dry_run(own_node, *command, "--history", **keys)["full"]

    # History that is already imported needs no free label.
    there.put_secret_value(SecretId="fits", SecretString="5", VersionStages=["LAST"])
    assert [checked_dry_run(own_node, *command, "--history", **keys)["fits"] for _ in range(2)] == [
        "completed",
        "equal",
    ]


def test_tag_based_deny_leaves_no_secret_without_a_value(
    own_node: Node, make_node: Callable[..., Node], tmp_path: Path
) -> None:
    source = make_node().start()
    there = source.client()
    here = own_node.client()
    there.create_secret(Name="db", Tags=[{"Key": "env", "Value": "prod"}])
    there.put_secret_value(SecretId="db", SecretString="x", VersionStages=["AWSCURRENT", "LIVE"])
    command, keys = from_aws(source, tmp_path)
    rights = [*READ, "CreateSecret", "TagResource", "PutSecretValue"]
    denied = {"Action": "secretsmanager:PutSecretValue", "Condition": {"StringEquals": {"aws:ResourceTag/env": "prod"}}}

    assert "PutSecretValue" in run_import(own_node, *command, **keys, **user(own_node, *rights, denied=denied))[1]["db"]
    assert here.get_secret_value(SecretId="db")["SecretString"] == "x"

    # Either permission can add the label, but only UpdateSecretVersionStage puts it on the same version.
    for environment, count in (
        (user(own_node, *rights, "UpdateSecretVersionStage", denied=denied), 1),
        (user(own_node, *rights), 2),
    ):
        here.delete_secret(SecretId="db", ForceDeleteWithoutRecovery=True)
        assert checked_dry_run(own_node, *command, **keys, **environment) == {"db": "created"}
        assert (
            here.get_secret_value(SecretId="db", VersionStage="LIVE")["SecretString"] == "x"
            and len(state(own_node)["db"]) == count
        )


@LONG
def test_dry_run_says_what_it_would_do_and_names_keys_and_policies_that_stay_behind(
    node: Node, own_node: Node, tmp_path: Path
) -> None:
    source, key, name = own_node.client(), make_key(own_node), new_name()
    source.create_secret(Name=name, SecretString=new_value(), KmsKeyId=key)
    statement = allow_statement(ACCOUNT, "secretsmanager:GetSecretValue")
    source.put_resource_policy(SecretId=name, ResourcePolicy=policy(statement))
    ssm = own_node.client(service="ssm")
    ssm.put_parameter(Name=f"/{name}", Value=new_value(), Type="SecureString", KeyId=key)
    arguments, environment = from_aws(own_node, tmp_path)

    def dry_run(*options: str) -> str:
        words = ("import", *arguments, "--dry-run", "--drop-protection", *options)
        return conclave(*words, **(node.client_environment() | environment)).stdout

    assert dry_run() == (
        f"would create    {name}: not copied: its KMS key {key}, its resource policy (no Deny)\n"
        "Dry run, nothing is written: 1 to create.\n"
    )
    assert f"/{name}: not copied: its KMS key {key}\n" in dry_run("--parameters")
