"""Checks that a cluster with outdated data draws no clients."""

from __future__ import annotations

from collections.abc import Callable
from http.client import HTTPConnection

import pytest
from botocore.exceptions import ClientError

from support.node import Node
from support.regions import ARRIVES_SECONDS
from support.waiting import wait_for


def health(node: Node) -> int:
    connection = HTTPConnection((node.data / "ops-address").read_text().strip(), timeout=10)
    try:
        connection.request("GET", "/health")
        return connection.getresponse().status
    finally:
        connection.close()


def wait_for_health(node: Node, status: int) -> None:
    wait_for(lambda: health(node) == status, ARRIVES_SECONDS, f"/health of {node.region} to answer {status}")


def assert_unavailable(*calls: Callable[[], object]) -> None:
    for call in calls:
        with pytest.raises(ClientError, match="may be outdated") as refusal:
            call()
        assert refusal.value.response["ResponseMetadata"]["HTTPStatusCode"] == 503
