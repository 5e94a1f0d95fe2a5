"""The cluster of a run: its nodes, who leads, and who is a member."""
from __future__ import annotations

import json
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Callable, Optional, Sequence

from .clock import Clock
from .disk import Disk, ImageDisk, PlainDisk
from .group import HEALTH_SECONDS, NodeGroup
from .network import Network
from .node import Node
from .program import Program, Refused, Status
from .system import HarnessError, wait_for, write_whole

REGIONS = ("us-east-1", "eu-west-1")
# Places in each region. The first node of the second is number 101.
REGION_SLOTS = 100


@dataclass(frozen=True)
class Credentials:
    ca_file: str
    access_key_id: str
    secret_access_key: str


class Cluster(NodeGroup[Node]):
    """Owned by the main thread. Workers learn the nodes from a file."""

    def __init__(
        self, folder: Path, tag: str, program: Program, network: Network, stack: ExitStack, *, images: bool, throttles: bool, true_clocks: bool = False,
        previous: Optional[Program] = None, region: str = REGIONS[0], options: Sequence[str] = ()
    ) -> None:
        """`previous`: the release before this one, which some of the nodes have. `options`: for each node."""
        self.program = program
        self.previous = previous
        self.region = region
        # That of the other region, if there is one.
        self.partner: Optional[Cluster] = None
        # When that one has taken over from this one: begin and end, in monotonic nanoseconds.
        self.losses: list[tuple[int, int]] = []
        # What IAM has answered, by name of a user: whether it is there. The two of a pair share it.
        self.users: dict[str, bool] = {}
        self.network = network
        # Members and those on their way, by slot.
        self.nodes: dict[int, Node] = {}
        # By slot of a node that is gone: its answers before this time, in monotonic nanoseconds, must be on record all the same.
        self.recorded_until: dict[int, int] = {}
        # The slots of the nodes whose state a fault has damaged.
        self.damaged: set[int] = set()
        self.clients_file = folder / "clients.json"
        self.unexpected_ends: list[str] = []
        # Whether nodes that are made from now on can have their state hang.
        self.can_hang_states = False
        self._folder = folder
        self._tag = tag
        self._stack = stack
        self._images = images
        self._throttles = throttles
        self._true_clocks = true_clocks
        self._options = options
        self._next_slot = 1 + REGIONS.index(region) * REGION_SLOTS
        self._credentials: Optional[Credentials] = None
        # That of the release before, in a run with two.
        self._held_level = 0

    # -- making nodes

    def _place(self) -> Node:
        slot = self._next_slot
        self._next_slot += 1
        folder = self._folder / f"node-{slot}"
        folder.mkdir()
        addresses = self.network.add(slot)
        disk: Disk = ImageDisk(folder, f"conclave-{self._tag}-{slot}", self._throttles) if self._images else PlainDisk(folder)
        self._stack.callback(disk.remove)
        # The first node must not make a cluster that the release before does not know.
        program = self.previous if self.previous and slot % 2 else self.program
        node = Node(slot, folder, program, self.network, addresses, disk, Clock(folder / "clock", is_true=self._true_clocks), self._options)
        node.hang_trigger = folder / "hang" if self.can_hang_states else None
        self._stack.callback(node.kill)
        return node

    def start(self, count: int, say: Callable[[str], None]) -> None:
        """The first node, and the others joining it one by one."""
        first = self._place()
        made = first.program.init(first.data, self.region, first.addresses.peer_advertise, self.network.certificate_names())
        ca_file = self._folder / "ca.pem"
        ca_file.write_bytes(Path(made["ca_file"]).read_bytes())
        self._credentials = Credentials(str(ca_file), made["access_key_id"], made["secret_access_key"])
        first.start()
        first.wait_until_serving()
        self.nodes[first.slot] = first
        say(f"{first} serves")
        for _ in range(count - 1):
            node = self.join()
            say(f"{node} joined")
        self.wait_until_healthy()
        if self.previous:
            for node in self.nodes.values():
                self.program.hold_upgrade(node.data)
            self._held_level = self.level()
        self.publish()

    def pair(self, partner: Cluster) -> None:
        """From then on, each can have replicas of the other's secrets, and this one is home to the account."""
        token = self._folder / "region-token"
        token.touch(0o600)
        token.write_text(partner.run_on_any_node(partner.program.region_token))
        endpoints = [node.addresses.peer_advertise for node in partner.nodes.values()]
        self.run_on_any_node(lambda data: self.program.add_region(data, partner.region, endpoints, token))
        self.partner, partner.partner = partner, self
        partner.users = self.users
        self.operate("accounts", "share", partner.region)
        partner.operate("accounts", "follow", self.region)

    def operate(self, *arguments: str) -> Any:
        """`conclave region ...`"""
        return self.run_on_any_node(lambda data: self.program.region(data, *arguments))

    def join(self) -> Node:
        """A new node that becomes a voter.

        :raises Refused: when no token is to be had."""
        node = self.begin_join()
        node.wait_until_serving()
        return node

    def begin_join(self) -> Node:
        """The same, without waiting for it to serve."""
        if self._next_slot > self.network.slots_max:
            raise Refused("no place is left for another node in this run")
        token = self.run_on_any_node(self.program.token)
        node = self._place()
        node.start(join=self._others(node), token=token)
        self.nodes[node.slot] = node
        return node

    def rejoin(self, node: Node) -> None:
        """Starts a node that may or may not have become a member before it was killed."""
        node.start(join=self._others(node), token=self.run_on_any_node(self.program.token))

    def _others(self, node: Node) -> list[str]:
        return [other.addresses.peer_advertise for other in self.nodes.values() if other is not node]

    def forget(self, node: Node) -> None:
        """It is no member any more: its process ends, its disk goes."""
        node.kill()
        del self.nodes[node.slot]
        node.disk.empty()
        node.disk.remove()
        (node.folder / "disk.image").unlink(missing_ok=True)

    def change_release(self, node: Node) -> str:
        """From the next start on. Says to which."""
        is_new = node.program is self.program
        node.program = self.previous if is_new and self.previous else self.program
        return "the release before" if is_new else "this release"

    def finish_upgrade(self) -> None:
        """Every node gets today's program, one after the other, and from then on the cluster does what only that can.

        :raises NotInTime, NodeEnded, Refused: when it does not."""
        level = self.level()
        if level > self._held_level:
            raise Refused(f"the cluster came to level {level} though the upgrade is held")
        for node in self.nodes.values():
            if node.program is not self.program:
                node.stop()
                node.program = self.program
                node.start()
                node.wait_until_serving()
        self.wait_until_healthy()
        self.run_on_any_node(self.program.finish_upgrade)
        # The level does not rise if this program has no newer format than the previous release.
        wait_for(self._has_highest_level, HEALTH_SECONDS, "the cluster's level to rise")

    def _has_highest_level(self) -> bool:
        status = self.status()
        return status is not None and 0 < status.level_max == status.level

    # -- what the cluster says

    def all_nodes(self) -> list[Node]:
        return list(self.nodes.values())

    def level(self) -> int:
        status: Status = wait_for(self.status, HEALTH_SECONDS, "the cluster's status")
        return status.level or 0

    def is_healthy(self) -> bool:
        """Every node runs, serves and votes, and there are no other members."""
        return all(node.is_running and node.is_healthy and self.member_id(node) for node in self.nodes.values()) and super().is_healthy()

    def wait_for_new_keys(self, seconds: float = HEALTH_SECONDS) -> None:
        """:raises NotInTime: when a key rotation does not end."""
        wait_for(lambda: (status := self.status()) and not status.is_rotating_keys, seconds, "the key rotation to end")

    # -- what clients are told

    def use_key(self, access_key_id: str, secret_access_key: str) -> None:
        """In place of the root's."""
        self._credentials = Credentials(str(self._folder / "ca.pem"), access_key_id, secret_access_key)
        self.publish()

    def publish(self) -> None:
        """Writes what clients need to know into their file."""
        if self._credentials is None:
            raise HarnessError("the cluster has no credentials before it has been started")
        endpoints = {str(slot): f"https://{node.addresses.api}" for slot, node in self.nodes.items()}
        content = {
            "endpoints": endpoints, "region": self.region, "losses": len(self.losses), "ca_file": self._credentials.ca_file,
            "access_key_id": self._credentials.access_key_id, "secret_access_key": self._credentials.secret_access_key,
        }
        write_whole(self.clients_file, json.dumps(content))

    # -- processes

    def note_end(self, node: Node) -> None:
        """For a node that ended though nobody ended it. Without room on its disk it may."""
        if node.disk.is_filled:
            return
        self.unexpected_ends.append(f"{node} ended by itself with status {node.exit_status}; the end of its log:\n{node.log_tail()}")

    def notice_ends(self) -> list[Node]:
        """Nodes that ended though nobody ended them."""
        ended = [node for node in self.nodes.values() if node.is_wanted and not node.is_running]
        for node in ended:
            node.is_wanted = False
            self.note_end(node)
        return ended

    def heal(self) -> None:
        """Undoes every fault and starts what does not run."""
        self.network.heal()
        for node in self.nodes.values():
            node.disk.empty()
            node.disk.speed_up()
            node.clock.jump(0)
            node.resume()
            if not node.is_running:
                node.start()
