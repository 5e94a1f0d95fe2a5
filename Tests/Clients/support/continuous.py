"""Helpers for the tests of continuous backups: a node that ships to a directory, and restores from a place."""

from __future__ import annotations

import json
import shutil
import subprocess
from collections.abc import Sequence
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from harness.network import free_ports
from support import seals
from support.findings import WATCHED
from support.node import Node
from support.snapshots import schedule, wait_until_shipped


def now() -> str:
    return datetime.now(timezone.utc).isoformat(timespec="milliseconds")


def contents(node: Node) -> dict[str, str]:
    """Returns the current value of every secret."""
    client = node.client()
    pages = client.get_paginator("list_secrets").paginate()
    names = [secret["Name"] for page in pages for secret in page["SecretList"]]
    return {name: client.get_secret_value(SecretId=name)["SecretString"] for name in names}


class Backup:
    """The place that a cluster ships to, and the clusters that were restored from it."""

    def __init__(self, original: Node, place: str, directory: Path, flags: Sequence[str] = ()) -> None:
        self.original = original
        self.place = place
        self.directory = directory
        self.flags = list(flags)
        self.seal_key = Path(shutil.copy(original.data / "seal.key", directory / "first-seal.key"))
        self.copies: list[Node] = []

    def listing(self) -> Any:
        done = seals.run("operator", "snapshot", "list", self.place, *self.flags, "--format", "json")
        return json.loads(seals.stdout_of(done))

    def files(self, kind: str) -> list[Path]:
        """Returns the files of changes of one kind in a directory, in log order."""
        return sorted(Path(self.place, "changes").glob(f"*-{kind}-*"))

    def try_restore(
        self, *options: object, source: object = None, seal_key: Path | None = None, shares: Sequence[str] = ()
    ) -> subprocess.CompletedProcess:
        copy = Node(self.directory / f"copy-{len(self.copies)}", peer_address=f"127.0.0.1:{free_ports(1)[0]}")
        copy.secret_access_key = self.original.secret_access_key
        self.copies.append(copy)
        if not shares:
            copy.data.mkdir(mode=0o700)
            shutil.copy(seal_key or self.seal_key, copy.data / "seal.key")
        arguments = [source or f"{self.place}/", *self.flags, "--peer-listen", copy.peer_address, *options]
        return seals.operator(copy, "snapshot", "restore", *arguments, shares=shares)

    def restored_contents(self, moment: str, **arguments: Any) -> dict[str, str]:
        seals.stdout_of(self.try_restore("--at", moment, **arguments))
        copy = self.copies[-1].start()
        try:
            return contents(copy)
        finally:
            copy.stop()
            shutil.rmtree(copy.data)

    def end(self) -> None:
        for node in [self.original, *self.copies]:
            if node.is_running:
                node.kill()
            node.end()


def start_shipping(directory: Path, *schedule_options: object) -> Backup:
    """Starts a node whose daily schedule has saved its first snapshot to a directory."""
    place = directory / "place"
    place.mkdir()
    node = Node(directory / "original", options=[*WATCHED, "--snapshot-directory", str(place)])
    node.init()
    backup = Backup(node.start(), str(place), directory)
    schedule(node, "--every", "1d", *schedule_options)
    wait_until_shipped(node)
    return backup
