"""Load generator: writes and reads back secrets until the file STOP exists, then writes the results to RESULT as JSON.

usage: load.py STOP RESULT     with the AWS settings in the environment, AWS_MAX_ATTEMPTS included
"""

from __future__ import annotations

import json
import sys
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

import boto3
from botocore.config import Config

CLIENTS = 4
# Leaves processor time for Kubernetes and the nodes, which share the machine.
PAUSE_SECONDS = 0.05


def work(client: Any, name: str, stop: Path) -> tuple[list[float], list[str]]:
    """Runs one client. Returns the duration in seconds of each write with its reads, and the failures."""
    seconds = []
    failures = []
    while not stop.exists():
        value = uuid.uuid4().hex
        began = time.monotonic()
        try:
            # Update the description instead of the value, because a secret's number of versions is limited.
            client.update_secret(SecretId=name, Description=value)
            assert client.describe_secret(SecretId=name)["Description"] == value, "a confirmed write is missing"
            assert client.get_secret_value(SecretId=name)["SecretString"] == name, "a wrong value"
        except Exception as error:
            failures.append(f"{datetime.now(timezone.utc):%T.%f} {name}: {error!r}")
        seconds.append(time.monotonic() - began)
        time.sleep(PAUSE_SECONDS)
    return seconds, failures


def main(stop: Path, result: Path) -> None:
    config = Config(retries={"mode": "standard"}, connect_timeout=10, read_timeout=30)
    clients = {
        f"load/{uuid.uuid4().hex[:8]}/{number}": boto3.client("secretsmanager", config=config)
        for number in range(CLIENTS)
    }
    for name, client in clients.items():
        client.create_secret(Name=name, SecretString=name)
    # The first client opens a new connection for each request; the others reuse theirs.
    next(iter(clients.values())).meta.events.register(
        "before-send", lambda request, **_: request.headers.update(Connection="close")
    )
    result.touch()
    with ThreadPoolExecutor(CLIENTS) as pool:
        done = list(pool.map(lambda name: work(clients[name], name, stop), clients))
    seconds = [one for some, _ in done for one in some]
    result.write_text(
        json.dumps(
            {
                "requests": 3 * len(seconds),
                "slowest": max(seconds),
                "failures": [one for _, some in done for one in some],
            }
        )
    )


if __name__ == "__main__":
    main(*map(Path, sys.argv[1:]))
