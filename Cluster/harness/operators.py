"""What operators do while the cluster serves, and crashes in the middle of it."""
from __future__ import annotations

import time

from .cluster import Cluster
from .nemesis import Abilities, Fault
from .node import Node
from .program import Refused
from .system import NotInTime, wait_for

# A node that joins has so long to be a voter.
JOIN_SECONDS = 90
# A node that reaches the others has its audit records copied within so long.
COPY_SECONDS = 10


class Transfer(Fault):
    """Leadership is handed to another node, or to the one that has it."""

    name = "transfer"
    weight = 3
    hold = (0, 0)
    nodes_min = 2

    def begin(self) -> str:
        target = self.rng.choice([None, *self.running()])
        if target is None:
            self.cluster.run_on_any_node(lambda data: self.cluster.program.transfer(data, None))
            return "leadership handed to anybody"
        member = self.cluster.member_id(target)
        if member is None:
            raise Refused(f"{target} is not known as a member")
        self.cluster.run_on_any_node(lambda data: self.cluster.program.transfer(data, member))
        return f"leadership handed to {target}"


class RotateKeys(Fault):
    """The cluster is told to get new keys, and does so under the faults that follow."""

    name = "rotate-keys"
    weight = 3
    hold = (0, 0)

    def begin(self) -> str:
        self.cluster.run_on_any_node(self.cluster.program.rotate_keys)
        return "new keys are asked for"


class RollingRestart(Fault):
    """SIGTERM to one node after the other, the next one when the last one serves again."""

    name = "rolling-restart"
    weight = 1
    hold = (0, 0)
    is_alone = True

    def begin(self) -> str:
        nodes = list(self.cluster.nodes.values())
        self.rng.shuffle(nodes)
        for node in nodes:
            status = node.stop()
            if status != 0:
                self.cluster.unexpected_ends.append(f"{node} ended with status {status} after SIGTERM; the end of its log:\n{node.log_tail()}")
            node.start()
            node.wait_until_serving()
        return "restarted " + ", ".join(str(node) for node in nodes)


class ChangeRelease(Fault):
    """A node is stopped or killed, and comes back with the program of the other release: forward or back, since the upgrade is held."""

    name = "release"
    weight = 6
    hold = (0, 4)

    @classmethod
    def hindrance(cls, abilities: Abilities) -> str:
        return abilities.change_release

    def begin(self) -> str:
        self.changed = self.one()[0]
        end, story = self.rng.choice([(self.changed.kill, "killed"), (self.changed.stop, "stopped")])
        end()
        return f"{self.changed} {story}, and back with {self.cluster.change_release(self.changed)}"

    def end(self) -> None:
        if self.changed.slot in self.cluster.nodes and not self.changed.is_running:
            self.changed.start()


class CatchUpKill(Fault):
    """A node that has missed much is killed while it catches up, some times."""

    name = "catch-up-kill"
    weight = 2
    hold = (4, 12)
    nodes_min = 2

    def begin(self) -> str:
        self.victim = self.rng.choice(self.running() or list(self.cluster.nodes.values()))
        self.kills = self.rng.randint(1, 3)
        self.victim.kill()
        return f"{self.victim} is away, and then killed {self.kills} times while it catches up"

    def end(self) -> None:
        if self.victim.slot not in self.cluster.nodes:
            return
        for _ in range(self.kills):
            if not self.victim.is_running:
                self.victim.start()
            kill_after(self.cluster, self.victim, self.rng.uniform(0.05, 1.5))
        self.victim.start()


def kill_after(cluster: Cluster, node: Node, seconds: float) -> None:
    """A node that ends before that moment has failed."""
    try:
        wait_for(lambda: not node.is_running, seconds, "the moment of the kill")
        cluster.note_end(node)
    except NotInTime:
        node.kill()


class Membership(Fault):
    """A new node joins, an old one is removed: one after the other, or the new one in place of a dead one. The new one may be
    killed while it joins."""

    name = "membership"
    weight = 2
    hold = (0, 0)
    is_alone = True
    nodes_min = 2

    def begin(self) -> str:
        kinds = ["add-remove", "remove-add"]
        if len(self.cluster.nodes) >= 3:
            # The others are a majority without the dead one.
            kinds.append("replace")
        kind = self.rng.choice(kinds)
        old = self.rng.choice(list(self.cluster.nodes.values()))
        member = self.cluster.member_id(old)
        if member is None:
            raise Refused(f"{old} is not known as a member")
        if kind == "add-remove":
            story = self._join()
            self._remove(old, member)
            return f"{story}, then {old} removed"
        if kind == "remove-add":
            self._remove(old, member)
            return f"{old} removed, then {self._join()}"
        old.kill()
        try:
            return f"{old} killed and replaced with {self._replace(old, member)}"
        except Refused:
            # It is a member still.
            old.start()
            raise

    def _replace(self, old: Node, member: int) -> Node:
        new = self.cluster.begin_join()
        new.wait_until_serving()
        number = wait_for(lambda: self.cluster.member_id(new), JOIN_SECONDS, f"{new} to be a member")
        if number is None:
            raise Refused(f"{new} is not known as a member")
        known = number
        self.cluster.run_on_any_node(lambda data: self.cluster.program.replace(data, member, known))
        self._gone(old)
        return new

    def _join(self) -> str:
        new = self.cluster.begin_join()
        story = f"{new} joined"
        if self.rng.random() < 0.4:
            kill_after(self.cluster, new, self.rng.uniform(0.1, 2))
            # With a token of its own: the first may have been used up by then.
            self.cluster.rejoin(new)
            story = f"{new} was killed as it joined, and joined"
        new.wait_until_serving()
        self._voter(new)
        return story

    def _voter(self, node: Node) -> None:
        def votes() -> bool:
            status = self.cluster.status()
            member = status.at(node.addresses.peer_advertise) if status else None
            return member is not None and member.voter

        wait_for(votes, JOIN_SECONDS, f"{node} to vote")
        self.cluster.publish()

    def _remove(self, old: Node, member: int) -> None:
        asked = time.monotonic_ns()
        # A node that is removed ends, perhaps before it has answered.
        self.cluster.run_on_any_node(lambda data: self.cluster.program.remove(data, member), but=old)
        self.cluster.recorded_until[old.slot] = asked
        self._gone(old)

    def _gone(self, node: Node) -> None:
        self.cluster.forget(node)
        self.cluster.publish()


class Destroy(Membership):
    """A minority of the nodes is killed at once and loses its disks, without a warning. New nodes take their places."""

    name = "destroy"
    weight = 1
    nodes_min = 3

    def begin(self) -> str:
        nodes = list(self.cluster.nodes.values())
        if len(nodes) < self.nodes_min:
            raise Refused("no node is a minority")
        members = {}
        for node in self.rng.sample(nodes, self.rng.randint(1, (len(nodes) - 1) // 2)):
            member = self.cluster.member_id(node)
            if member is None:
                raise Refused(f"{node} is not known as a member")
            members[node.slot] = (node, member)
        # The cluster is healthy, so each node reaches the survivors from now on. Clients go on working.
        healthy = time.monotonic_ns()
        time.sleep(COPY_SECONDS)
        for node, _ in members.values():
            node.kill()
        stories = []
        try:
            for node, member in members.values():
                stories.append(f"{node} destroyed and replaced with {self._replace(node, member)}")
                self.cluster.recorded_until[node.slot] = healthy
        except Refused:
            # These are members still.
            for slot in members.keys() & self.cluster.nodes.keys():
                self.cluster.nodes[slot].start()
            raise
        return ", ".join(stories)
