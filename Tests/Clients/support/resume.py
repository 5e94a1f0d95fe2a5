"""A primary with standbys, and the resume of a cluster that is behind them."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from support.copies import command_output
from support.findings import warnings
from support.node import Node
from support.regions import ARRIVES_SECONDS, Regions, share_accounts
from support.running import running_regions
from support.standby import secret_value
from support.waiting import wait_for


@contextmanager
def standbys(directory: Path, **options: Any) -> Iterator[Regions]:
    """Regions of which all but the first are its standbys."""
    with running_regions(directory, **options) as regions:
        for node in regions.nodes[1:]:
            share_accounts(regions, node)
            regions.region_command(regions.home, "standby", "add", node.region)
        yield regions


def write(node: Node, name: str, value: str) -> None:
    """Writes a secret and a parameter with that name."""
    if secret_value(node, name) is None:
        node.client().create_secret(Name=name, SecretString=value)
    else:
        node.client().put_secret_value(SecretId=name, SecretString=value)
    node.client(service="ssm").put_parameter(Name=name, Value=value, Type="SecureString", Overwrite=True)


def values(node: Node, name: str) -> set[str | None]:
    found = node.client(service="ssm").get_parameters(Names=[name], WithDecryption=True)["Parameters"]
    return {secret_value(node, name), found[0]["Value"] if found else None}


def wait_for_values(node: Node, name: str, value: str | None) -> None:
    wait_for(lambda: values(node, name) == {value}, ARRIVES_SECONDS, f"{name} to be {value} in {node.region}")


def secret_history(node: Node, name: str) -> set[str]:
    client = node.client()
    versions = client.list_secret_version_ids(SecretId=name, IncludeDeprecated=True)["Versions"]
    return {client.get_secret_value(SecretId=name, VersionId=row["VersionId"])["SecretString"] for row in versions}


def resume(node: Node, *options: str) -> Any:
    return json.loads(command_output(node, "operator", "resume", "--format", "json", *options))


def item_names(differences: list[dict]) -> list[str]:
    """Returns the names of the listed secrets, and asserts that the same parameters are listed."""
    secrets = sorted(row["name"].split(":")[-1][:-7] for row in differences if row["type"] == "secret")
    assert secrets == sorted(row["name"].split("/")[-1] for row in differences if row["type"] == "parameter")
    return secrets


def wait_until_green(regions: Regions) -> None:
    try:
        wait_for(lambda: not any(map(warnings, regions.nodes)), 60, "no warning in any region", every=1)
    except AssertionError:
        pytest.fail(regions.diagnostics())
