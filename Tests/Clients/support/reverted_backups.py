"""Reverts and clones a node with a backup, from images of its disk."""

from __future__ import annotations

import json
import shlex
import shutil
from collections.abc import Callable
from typing import Any

from support import seals
from support.continuous import Backup
from support.copies import command_output
from support.findings import warnings
from support.node import Node
from support.operator import conclave
from support.snapshots import schedule, wait_until_shipped
from support.waiting import wait_for

REVERTED = "cluster-reverted"
FOREIGN = "backup-foreign-writer"
VANISHED = "backup-vanished"
SNAPSHOTS_ONLY = "--no-continuous"
MODES = ["--continuous", SNAPSHOTS_ONLY]
Start = Callable[..., Backup]


def write(node: Node, *names: str) -> None:
    for name in names:
        node.client().create_secret(Name=name, SecretString=name)


def save_snapshots(node: Node, count: int = 1) -> None:
    seen = {schedule(node).get("saved_at")}
    schedule(node, "--every", "2s")
    wait_for(lambda: seen.add(schedule(node).get("saved_at")) or len(seen) > count, 60, "new snapshots")
    schedule(node, "--every", "1d")


def back_up(node: Node) -> None:
    if schedule(node)["continuous"]:
        wait_until_shipped(node)
    else:
        save_snapshots(node)


def take_image(node: Node) -> None:
    node.kill()
    copy_disk(node)


def copy_disk(node: Node) -> None:
    shutil.copytree(node.data, node.directory / "image", ignore=shutil.ignore_patterns("*.sock", "spare-*"))


def revert(node: Node) -> None:
    node.kill()
    shutil.rmtree(node.data)
    shutil.copytree(node.directory / "image", node.data)


def start_clone(backup: Backup) -> Node:
    original = backup.original
    clone = Node(backup.directory / "clone", data=original.directory / "image", options=original.options)
    clone.secret_access_key = original.secret_access_key
    backup.copies.append(clone)
    return clone.start()


def lose(node: Node, name: str = "lost") -> None:
    """Leaves the node stopped, with disks from before it backed up a new secret."""
    take_image(node)
    write(node.start(), name)
    back_up(node)
    revert(node)


def series_of(backup: Backup) -> list[str]:
    return sorted({snapshot["file"].rpartition("-")[0] for snapshot in backup.listing()["snapshots"]})


def wait_for_series(backup: Backup, count: int) -> list[str]:
    wait_for(lambda: len(series_of(backup)) >= count, 60, f"{count} backup series", every=0.3)
    return series_of(backup)


def newer_backup(node: Node) -> Any:
    return json.loads(command_output(node, "operator", "resume", "--dry-run", "--format", "json"))["newer_backup"]


def names(differences: list[dict]) -> set[str]:
    return {
        item["name"].rpartition(":")[2].rpartition("-")[0] if item["type"] == "secret" else item["name"]
        for item in differences
    }


def follow_restore_command(backup: Backup, report: dict) -> Node:
    restored = Node(backup.directory / "restored", options=backup.original.options)
    restored.secret_access_key = backup.original.secret_access_key
    backup.copies.append(restored)
    command = shlex.split(report["restore_command"].replace("NEW_DIRECTORY", str(restored.data)))
    output = seals.stdout_of(conclave(*command[1:]))
    assert "\n1. Start it with: " in output and "\n2. If the original is gone" in output
    assert "That command is incomplete" in output and "--snapshot-directory" in output
    assert output.index("In a rehearsal, stop after step 1") < output.index("Nothing is backed up until")
    return restored.start(options=["--seal-key-file", command[command.index("--seal-key-file") + 1]])


def assert_no_other_history(node: Node) -> None:
    assert not {finding["code"] for finding in warnings(node)} & {REVERTED, FOREIGN}
