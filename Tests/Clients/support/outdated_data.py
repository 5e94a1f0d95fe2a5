"""Checks that a cluster with outdated data draws no clients."""

from __future__ import annotations

import subprocess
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
        assert refusal.value.response["ResponseMetadata"]["HTTPHeaders"]["connection"] == "close"


def client_command(node: Node, *arguments: str, **variables: str) -> subprocess.CompletedProcess:
    done = subprocess.run(
        [node.binary, *arguments],
        env=node.client_environment() | variables,
        capture_output=True,
        text=True,
        timeout=180,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done


def copy_secret(source: Node, target: Node, *arguments: str) -> None:
    config = source.directory / "config"
    config.touch(0o600)
    config.write_text(
        f"[profile old]\nendpoint_url={source.endpoint}\nca_bundle={source.ca_file}\nregion={source.region}\n"
        f"aws_access_key_id={source.access_key_id}\naws_secret_access_key={source.secret_access_key}\n"
    )
    words = ("secret", "copy", *arguments, "--from-profile", "old")
    if "--overwrite" not in arguments:
        with pytest.raises(AssertionError, match="nothing was stored.*\n.*another cluster has replaced this one"):
            client_command(target, *words, AWS_CONFIG_FILE=str(config))
    done = client_command(target, *words, "--force", AWS_CONFIG_FILE=str(config))
    assert done.stderr.count("Warning: another cluster") == 1
