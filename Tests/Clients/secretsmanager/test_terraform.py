"""Terraform with the official AWS provider: the full life cycle of users, roles, policies and secrets.

Terraform and the provider come from conda-forge. The tests use the installation folder in CONCLAVE_TERRAFORM, then
`terraform` on the PATH, and otherwise download both. They never contact a Terraform registry.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from botocore.exceptions import ClientError

from support.functions import zip_archive
from support.node import Node, new_value
from support.regions import ARRIVES_SECONDS, AWAY, Regions
from support.terraform_cli import terraform_for
from support.waiting import wait_for

pytestmark = [pytest.mark.about("iam", "secretsmanager"), pytest.mark.real]


@pytest.fixture
def terraform(node: Node, tmp_path: Path) -> Callable[..., str]:
    return terraform_for(node, "main.tf", tmp_path)


def import_blocks(state: dict) -> tuple[list[str], str]:
    """Returns the addresses of the importable resources, and the `import` blocks for them."""
    ids: dict[str, Callable[[dict], str]] = {
        "aws_iam_user_group_membership": lambda it: "/".join([it["user"], *it["groups"]]),
        "aws_iam_user_policy_attachment": lambda it: f"{it['user']}/{it['policy_arn']}",
        "aws_iam_group_policy_attachment": lambda it: f"{it['group']}/{it['policy_arn']}",
        "aws_iam_role_policy_attachment": lambda it: f"{it['role']}/{it['policy_arn']}",
    }
    # The provider cannot import a group membership. An imported secret version loses the attribute that identifies its
    # write-only value.
    left_out = {"aws_iam_group_membership", "aws_secretsmanager_secret_version"}
    found = {
        one["address"]: ids.get(one["type"], lambda it: it["id"])(one["values"])
        for one in state["values"]["root_module"]["resources"]
        if one["type"] not in left_out
    }
    return list(found), "".join(f'import {{\n  to = {address}\n  id = "{id}"\n}}\n' for address, id in found.items())


@pytest.mark.timeout(900)
def test_apply_update_import_and_destroy(
    node: Node, sm: Any, terraform: Callable[..., str], name: str, tmp_path: Path
) -> None:
    name = name.replace("/", "-")
    first = new_value()
    second = new_value()
    terraform("init")

    terraform("apply", "-auto-approve", name=name, round=1, value=first)
    assert sm.get_secret_value(SecretId=f"{name}/db")["SecretString"] == first
    # With -detailed-exitcode, the plan exits non-zero if anything would change.
    terraform("plan", "-detailed-exitcode", name=name, round=1, value=first)

    terraform("apply", "-auto-approve", name=name, round=2, value=second)
    assert sm.get_secret_value(SecretId=f"{name}/db")["SecretString"] == second

    addresses, blocks = import_blocks(json.loads(terraform("show", "-json")))
    terraform("state", "rm", *addresses)
    (tmp_path / "work" / "import.tf").write_text(blocks)
    assert f"{len(addresses)} imported, 0 added" in terraform(
        "apply", "-auto-approve", name=name, round=2, value=second
    )
    terraform("plan", "-detailed-exitcode", name=name, round=2, value=second)

    terraform("destroy", "-auto-approve", name=name, round=2, value=second)
    with pytest.raises(ClientError, match="ResourceNotFoundException"):
        sm.describe_secret(SecretId=f"{name}/db")
    iam = node.client(service="iam")
    assert not [one for one in iam.list_users()["Users"] if one["UserName"].startswith(name)]


@pytest.mark.timeout(600)
def test_function_and_rotation_apply_without_drift(node: Node, sm: Any, tmp_path: Path, name: str) -> None:
    name = name.replace("/", "-")
    terraform = terraform_for(node, "rotation.tf", tmp_path)
    (tmp_path / "work" / "code.zip").write_bytes(zip_archive({"rotate.py": "def handler(event, context): pass\n"}))
    terraform("init")
    terraform("apply", "-auto-approve", name=name)
    assert sm.describe_secret(SecretId=name)["RotationLambdaARN"].endswith(f":function:{name}")
    terraform("plan", "-detailed-exitcode", name=name)
    terraform("destroy", "-auto-approve", name=name)
    with pytest.raises(ClientError, match="ResourceNotFoundException"):
        node.client(service="lambda").get_function(FunctionName=name)


@pytest.mark.timeout(600)
def test_replica_blocks_apply_without_drift(tmp_path: Path, name: str) -> None:
    regions = Regions(tmp_path / "regions")
    try:
        terraform = terraform_for(regions.home, "replicas.tf", tmp_path)
        terraform("init")
        terraform("apply", "-auto-approve", name=name, region=AWAY)
        regions.wait_for_status(name, "InSync")
        terraform("plan", "-detailed-exitcode", name=name, region=AWAY)
        # Destroy removes the replica and deletes the secret immediately afterwards.
        terraform("destroy", "-auto-approve", name=name, region=AWAY)
        for client in (regions.home.client(), regions.away.client()):
            wait_for(
                lambda client=client: not client.list_secrets()["SecretList"],
                ARRIVES_SECONDS,
                "the secret to be gone in both regions",
            )
    finally:
        regions.end()
