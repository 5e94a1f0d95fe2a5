"""Helpers for the tests of S3: a node that saves snapshots to a store, through a proxy that injects faults."""

from __future__ import annotations

import json
import os
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Callable

from support.findings import WATCHED
from support.node import Node, new_value
from support.operator import conclave
from support.s3 import Reply, Request, Responder, S3Proxy, Store, error
from support.snapshots import schedule
from support.waiting import wait_for

# S3 signs these characters differently from other services.
PREFIX = "env=prod/a b+ü&"
KEPT = 2


def snapshot(*arguments: object, **environment: str) -> Any:
    """Runs `conclave operator snapshot` and returns its JSON output."""
    done = conclave("operator", "snapshot", *arguments, "--format", "json", **environment)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


class Saver:
    """A node whose snapshots need a two-part upload. It saves only when a test tells it to."""

    def __init__(self, store: Store, folder: Path) -> None:
        self.store = store
        self.proxy = S3Proxy(store)
        self.bucket = store.new_bucket()
        self.url = f"s3://{self.bucket}/{PREFIX}"
        self.value = new_value()
        self.node = Node(folder, options=[*WATCHED, "--snapshot-url", f"{self.url}/", *self.proxy.flags])

    def begin(self) -> None:
        self.node.init()
        client = self.node.start().client()
        client.create_secret(Name="app/db", SecretString=self.value)
        for number in range(130):
            client.create_secret(Name=f"large/{number}", SecretBinary=os.urandom(65_536))
        self.save()

    def fail(self, responder: Responder) -> str:
        """Schedules saves until one fails, and returns the failure. The schedule then backs off."""
        self.proxy.responder = responder
        schedule(self.node, "--every", "1s", "--keep", KEPT)
        return str(wait_for(lambda: schedule(self.node).get("save_failure"), 90, "a failure", every=0.1))

    def clear_faults(self) -> None:
        self.proxy.responder = Request.forward
        self.store.write_credentials(self.store.secret)
        schedule(self.node, "--every", "1d")

    def save(self, responder: Responder = Request.forward) -> str:
        """Saves exactly one snapshot, by making the store refuse the next one. Returns the snapshot's name."""
        before = self.names()
        keys = set()

        def once(request: Request) -> Reply | None:
            # A node that has just started may also begin an upload to probe the store.
            if request.operation == "CreateMultipartUpload" and ".snapshot?" in request.target:
                keys.add(request.target)
                if len(keys) > 1:
                    return error(403, "OneIsEnough")
            return responder(request)

        assert "OneIsEnough" in self.fail(once)
        self.clear_faults()
        [new] = set(self.names()) - set(before)
        return new

    def names(self) -> list[str]:
        """Returns the names of the node's snapshots in the store, oldest first."""
        return [
            key.removeprefix(f"{PREFIX}/")
            for key in self.store.keys(self.bucket, f"{PREFIX}/conclave-")
            if key.endswith("Z.snapshot")
        ]

    def list_with_cli(self) -> list[str]:
        return [entry["file"] for entry in reversed(snapshot("list", self.url, *self.proxy.flags)["snapshots"])]


def call_many(node: Node, operation: str, count: int, members: Callable[[int], dict]) -> None:
    def call(numbers: range) -> None:
        with node.connect(timeout=120) as connection:
            for start in range(0, len(numbers), 16):
                requests = [node.sign(operation, members(number)).render() for number in numbers[start : start + 16]]
                connection.send(b"".join(requests))
                assert all(connection.read_answer().status == 200 for _ in requests)

    with ThreadPoolExecutor(16) as pool:
        list(pool.map(call, (range(start, count, 16) for start in range(16))))


# Applies the fault handler to one S3 operation, and forwards all other requests.
def only_for(operation: str, responder: Responder) -> Responder:
    return lambda request: responder(request) if request.operation == operation else request.forward()
