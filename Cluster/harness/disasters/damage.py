"""Faults in the files of nodes and of backups."""

from __future__ import annotations

import os
import random
import time
from pathlib import Path

from ..images import freeze
from ..state_file import StateFile
from ..system import HarnessError
from .ledger.health import check_damage
from .restores import SHIPPING_SECONDS, is_shipped
from .script import CannotContinue, NotApplicable, Step
from .site import TIMEOUT_SECONDS, SiteNode
from .world import World, holds_within

# More than a run writes to a log, whose file is preallocated with zeroes.
LOG_BYTES_MAX = 8 << 20


def damage_node(world: World, step: Step) -> str:
    """Damages a file of a running node, verifies the cluster, and restarts the node."""
    site = world.serving(step["in"])
    has_peers = len(site.nodes) > 1
    if site.live_nodes != site.nodes or (step.target == "state" and not has_peers):
        raise NotApplicable("there would be no sound copy")
    node = site.select(step["node"])[0]
    freeze(node)
    file = _node_file(node, step.target)
    sound = _contents(file)
    offset = len(sound) * int(step["position"]) // 100
    if step.target == "state":
        # A node that is damaged twice within a day would wait for the operator.
        (node.data / "state-damage").unlink(missing_ok=True)
        place = StateFile(node.data).damage_at_random(random.Random(step["position"]))
    else:
        _write_byte(file, offset, sound[offset] ^ 1)
        place = f"byte {offset}"
    if _contents(file) == sound:
        raise HarnessError(f"the damage to {file} had no effect")
    node.resume()
    if step.target in ("state", "log"):
        site.backup_faults["repair"] = time.time()
    is_verified = site.operate("cluster", "verify").status == 0
    node.restart()
    serves = holds_within(TIMEOUT_SECONDS, lambda: not node.is_running or node.is_up) and node.is_running
    world.report(
        check_damage(step.target, node.log_tail(1), is_verified=is_verified, has_sound_copy=has_peers, serves=serves)
    )
    if not serves:
        node.kill()
        if step.target in ("state", "log"):
            raise CannotContinue(f"{node} of {site} stays down")
        # Reverts the damage, so that the run can continue.
        _write_byte(file, offset, sound[offset])
        node.restart()
    site.wait_until_serving()
    return f"{place} of {node}"


def damage_backup(world: World, step: Step) -> str:
    """Deletes or truncates the newest snapshot of a cluster, or one of its files of changes."""
    site = world.serving(step["in"])
    if not site.series or not holds_within(SHIPPING_SECONDS, lambda: is_shipped(site), every=1):
        raise NotApplicable(f"{site} ships no backup")
    if step.target == "snapshot":
        files = sorted(site.backup.glob(f"{site.series[-1]}-*.snapshot"))[-1:]
    else:
        files = sorted(site.backup.glob(f"changes/{site.series[-1]}-log-*"))
    if not files:
        raise NotApplicable("the backup has no such file")
    file = files[len(files) * int(step["position"]) // 100]
    size = file.stat().st_size
    if step.name == "lose":
        file.unlink()
    else:
        os.truncate(file, size // 2)
    if file.exists() and file.stat().st_size == size:
        raise HarnessError(f"the damage to {file} had no effect")
    site.backup_faults["lost-file"] = time.time()
    return file.name


def _node_file(node: SiteNode, name: str) -> Path:
    if name == "log":
        return max(node.data.glob("log/*.wal"))
    return node.data / ("state/data.mdb" if name == "state" else name)


def _contents(file: Path) -> bytes:
    with file.open("rb") as stream:
        return stream.read(LOG_BYTES_MAX).rstrip(b"\0")


def _write_byte(file: Path, offset: int, byte: int) -> None:
    with file.open("r+b") as stream:
        stream.seek(offset)
        stream.write(bytes([byte]))
