"""One node: its place, its folder and its process."""
from __future__ import annotations

import urllib.error
import urllib.request
from pathlib import Path
from typing import Sequence

from .clock import Clock
from .disk import RESERVE_BYTES, Disk
from .network import Addresses, Network
from .process import START_SECONDS, NodeProcess
from .program import Program
from .syncs import failing_syncs
from .system import die_with_parent

HEALTH_SECONDS = 2

_direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Node(NodeProcess):
    """Not thread-safe; the harness's main thread owns it."""

    def __init__(self, slot: int, folder: Path, program: Program, network: Network, addresses: Addresses, disk: Disk, clock: Clock,
                 options: Sequence[str] = ()) -> None:
        super().__init__(disk.path / "data", folder / "log", addresses.peer_advertise)
        self.slot = slot
        self.folder = folder
        self.addresses = addresses
        self.disk = disk
        self.clock = clock
        # Whether it should run; a process that ends while it should has failed.
        self.is_wanted = False
        # Another one from the next start on, if it is changed.
        self.program = program
        # While this file exists, syncs of the state hang. None if the node is started without the means for that.
        self.hang_trigger: Path | None = None
        self._network = network
        self._options = options

    def __str__(self) -> str:
        return f"node {self.slot}"

    def start(self, *, join: Sequence[str] = (), token: str = "") -> None:
        """Does not wait. With `join` it becomes a member at its first start."""
        arguments = [
            "serve", "--data-dir", str(self.data), "--listen", self.addresses.api, "--peer-listen", self.addresses.peer_listen,
            "--ops-listen", self.addresses.ops, "--reserve-free-bytes", str(RESERVE_BYTES), *self._options,
        ]
        if self.addresses.peer_advertise != self.addresses.peer_listen:
            arguments += ["--peer-advertise", self.addresses.peer_advertise]
        if join:
            arguments += ["--join", ",".join(join)]
        environment = dict(self.clock.environment())
        if self.hang_trigger:
            hanging = failing_syncs("state/data.mdb", self.hang_trigger, seconds=3600)
            environment |= hanging | {"LD_PRELOAD": f"{hanging['LD_PRELOAD']} {environment.get('LD_PRELOAD', '')}".strip()}
        if token:
            environment["CONCLAVE_JOIN_TOKEN"] = token
        self.spawn([*self._network.prefix(self.slot), str(self.program.path), *arguments], environment, preexec_fn=die_with_parent)
        self._network.started(self.slot, self.pid)
        self.disk.attach(self.pid)
        self.is_wanted = True

    def wait_until_serving(self, seconds: float = START_SECONDS) -> None:
        """Until it says that it can serve: it votes, and a read has passed through it. An election may be under way."""
        self.wait_for_start(lambda: self.is_healthy, seconds)

    @property
    def is_healthy(self) -> bool:
        try:
            with _direct.open(f"http://{self.addresses.ops}/health", timeout=HEALTH_SECONDS) as answer:
                return bool(answer.status == 200)
        except (urllib.error.URLError, OSError):
            return False

    def terminate(self) -> None:
        self.is_wanted = False
        super().terminate()

    def kill(self) -> None:
        self.is_wanted = False
        super().kill()
