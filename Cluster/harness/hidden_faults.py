"""Faults that a cluster can overlook while it calls itself healthy."""

from __future__ import annotations

import shutil
import time

from .images import load_image, save_images
from .nemesis import Abilities, Fault
from .operators import Membership
from .partitions import NetworkFault, between
from .program import Refused
from .system import wait_for

START_SECONDS = 60


class Lull(Fault):
    """No fault begins or ends until the all-clears have been judged under those that are in force."""

    name = "lull"
    weight = 2
    hold = (0, 0)
    is_judged = True

    def begin(self) -> str:
        return "no new fault"


class CannotDial(NetworkFault):
    """A node cannot open connections to the others, as behind a wrong firewall rule. Theirs to it still work."""

    name = "cannot-dial"
    weight = 1
    hold = (1, 2)
    nodes_min = 3
    is_alone = True
    is_judged = True

    def begin(self) -> str:
        victim = self.one()[0]
        self.cluster.network.refuse(between([victim], self.cluster.all_nodes()))
        return f"{victim} cannot dial out"


class AllClocksJump(Fault):
    """All clocks are weeks or a year ahead for some seconds, as after a bad time server, and are then corrected."""

    name = "all-clocks"
    weight = 1
    hold = (0, 0)
    is_alone = True
    is_judged = True

    @classmethod
    def hindrance(cls, abilities: Abilities) -> str:
        return abilities.move_clock

    def begin(self) -> str:
        # Past the renewal of the nodes' certificates, or past their end; and long enough to issue new ones.
        days = self.rng.choice([26, 365])
        seconds = self.rng.randint(15, 25)
        for node in self.cluster.all_nodes():
            node.clock.jump(days * 86_400)
        time.sleep(seconds)
        for node in self.cluster.all_nodes():
            node.clock.jump(0)
        return f"all clocks {days:+d} days for {seconds} s"


class RevertNode(Membership):
    """One node starts from an earlier image of its disk. If it is refused, a new node replaces it, as it advises."""

    name = "revert-node"
    weight = 1
    nodes_min = 3
    is_judged = True

    def begin(self) -> str:
        node = self.one()[0]
        member = self.cluster.member_id(node)
        if member is None or len(self.cluster.nodes) < self.nodes_min:
            raise Refused(f"{node} is not a member that the cluster can spare")
        image = node.folder / "image"
        save_images({node: image})
        # Its peers learn within a second how far its log reaches.
        seconds = self.rng.randint(3, 6)
        time.sleep(seconds)
        self.cluster.wait_until_healthy()
        load_image(node, image)
        shutil.rmtree(image)
        node.start()
        wait_for(lambda: not node.is_running or node.is_healthy, START_SECONDS, f"{node} to serve or be refused")
        if node.is_running:
            return f"{node} reverted by {seconds} s, and serves"
        if "remove the node and join again" not in node.log_tail():
            self.cluster.note_end(node)
        return f"{node} reverted by {seconds} s, refused, and replaced with {self._replace(node, member)}"
