"""Clients and reads for the tests of a standby region."""

from __future__ import annotations

import copy
from typing import Any

from support.node import Node
from support.regions import ARRIVES_SECONDS
from support.waiting import wait_for


def signing_for(region: str, node: Node) -> Node:
    """Returns a view of the node whose clients sign for `region`."""
    view = copy.copy(node)
    view.region, view._clients = region, {}
    return view


def stale_client(node: Node, service: str = "secretsmanager", **credentials: str) -> Any:
    """Returns a client that asks for stale reads, which work on data that another cluster has replaced."""
    # The redundant option keeps this client apart from the node's usual one.
    client = node.client(service=service, use_ssl=True, **credentials)
    client.meta.events.register(
        "before-sign",
        lambda request, **_: request.headers.add_header("x-conclave-consistency", "stale"),
        unique_id="stale",
    )
    return client


def secret_value(node: Node, name: str, *, is_stale: bool = False) -> str | None:
    """Returns None if the region has no such secret."""
    client = stale_client(node) if is_stale else node.client()
    try:
        value: str = client.get_secret_value(SecretId=name)["SecretString"]
    except client.exceptions.ResourceNotFoundException:
        return None
    return value


def wait_for_value(node: Node, name: str, value: str | None) -> None:
    wait_for(lambda: secret_value(node, name) == value, ARRIVES_SECONDS, f"{name} to be {value} in {node.region}")
