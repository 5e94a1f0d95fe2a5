"""Each secret version records its author."""

from __future__ import annotations

from typing import Any

import pytest

from support.keys import user
from support.marks import LONG
from support.node import ACCOUNT, Node, new_name, new_value
from support.regions import Regions
from support.waiting import wait_for

pytestmark = pytest.mark.about("secretsmanager")


def authors(node: Node, name: str) -> list[str | None]:
    versions = node.call("ListSecretVersionIds", {"SecretId": name, "IncludeDeprecated": True}).json["Versions"]
    return [version.get("ConclaveCreatedBy") for version in versions]


def test_each_version_names_its_author(node: Node, sm: Any, secret: dict) -> None:
    name = secret["Name"]
    writer = user(node, "secretsmanager:*")
    token = new_name("")[:32].ljust(32, "0")
    value = new_value()
    writer.sm.put_secret_value(SecretId=name, SecretString=value, ClientRequestToken=token)
    # A repeated request creates no version, so the author does not change.
    sm.put_secret_value(SecretId=name, SecretString=value, ClientRequestToken=token)
    writer.sm.update_secret(SecretId=name, SecretString=new_value())
    sm.update_secret(SecretId=name, SecretString=new_value(), KmsKeyId="alias/aws/secretsmanager")
    root = f"arn:aws:iam::{ACCOUNT}:root"
    assert authors(node, name) == [root, writer.arn, writer.arn, root]


@LONG
@pytest.mark.about("replicas")
def test_authors_are_replicated_to_another_region(tmp_path: Any) -> None:
    regions = Regions(tmp_path)
    try:
        writer = user(regions.home, "secretsmanager:*")
        regions.home.client().create_secret(
            Name="db", SecretString=new_value(), AddReplicaRegions=[{"Region": regions.away.region}]
        )
        version = writer.sm.put_secret_value(SecretId="db", SecretString=new_value())["VersionId"]
        wait_for(
            lambda: regions.away.call("GetSecretValue", {"SecretId": "db", "VersionId": version}).status == 200,
            30,
            "the replica",
        )
        assert sorted(map(str, authors(regions.away, "db"))) == [f"arn:aws:iam::{ACCOUNT}:root", writer.arn]
    finally:
        regions.end()
