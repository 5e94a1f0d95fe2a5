"""The leader, members and health of a cluster, shared by tests, chaos runs and benchmarks."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection
from pathlib import Path
from typing import Generic, TypeVar

from .process import NodeProcess
from .program import Program, Refused, Status
from .system import wait_for

N = TypeVar("N", bound=NodeProcess)
T = TypeVar("T")

HEALTH_SECONDS = 120


class NodeGroup(ABC, Generic[N]):
    """Queries the nodes of one cluster. Subclasses create the nodes."""

    program: Program
    health_timeout: float = HEALTH_SECONDS

    @abstractmethod
    def all_nodes(self) -> Collection[N]:
        """The members, and the nodes that are joining."""

    def run_on_any_node(self, command: Callable[[Path], T], *, but: N | None = None) -> T:
        """Runs `command` on the data directory of each running node except `but`, and returns the first answer.

        :raises Refused: with the last refusal, if no node answers."""
        refused = Refused("no node runs")
        for node in self.all_nodes():
            if node is but or not node.is_running or node.is_paused:
                continue
            try:
                return command(node.data)
            except Refused as error:
                refused = error
        raise refused

    def status(self) -> Status | None:
        try:
            return self.run_on_any_node(self.program.status)
        except Refused:
            return None

    def current_leader(self) -> N | None:
        """The leader according to the first node that answers."""
        status = self.status()
        addresses = [member.peer_address for member in status.members if member.id == status.leader] if status else []
        return next((node for node in self.all_nodes() if node.peer_address in addresses), None)

    def member_id(self, node: N) -> int | None:
        status = self.status()
        member = status.at(node.peer_address) if status else None
        return member.id if member else None

    def is_healthy(self) -> bool:
        """Whether the cluster reports itself healthy, and has one voter for each node and no other member."""
        status = self.status()
        return (
            status is not None
            and status.health == "healthy"
            and [member.voter for member in status.members] == [True] * len(self.all_nodes())
        )

    def wait_until_healthy(self, seconds: float | None = None) -> None:
        wait_for(self.is_healthy, seconds or self.health_timeout, "every node to serve and vote", every=0.1)
