"""Faults between two paired regions. Each fault starts at a randomly chosen one of them."""

from __future__ import annotations

from functools import partial

from .accounts import set_user
from .cluster import Cluster
from .nemesis import Abilities, Fault, Kill, names
from .partitions import NetworkFault, between, both_ways
from .system import HarnessError


class RegionFault(Fault):
    @classmethod
    def hindrance(cls, abilities: Abilities) -> str:
        return abilities.pair_regions

    @property
    def both(self) -> tuple[Cluster, Cluster]:
        """Returns this region and its partner, in that order."""
        if self.cluster.partner is None:
            raise HarnessError(f"{self.cluster.region} is not paired")
        return self.cluster, self.cluster.partner


class CutRegions(RegionFault, NetworkFault):
    """Nothing passes between the regions."""

    name = "region-cut"
    hold = (2, 15)
    nodes_min = 1

    def begin(self) -> str:
        here, there = self.both
        self.cluster.network.cut(both_ways(here.nodes.values(), there.nodes.values()))
        return f"{here.region} | {there.region}"


class OneWayRegions(RegionFault, NetworkFault):
    """A region that is heard and does not hear."""

    name = "region-one-way"
    hold = (2, 15)
    nodes_min = 1

    def begin(self) -> str:
        here, there = self.both
        self.cluster.network.cut(between(there.nodes.values(), here.nodes.values()))
        return f"{here.region} does not hear {there.region}"


class SlowRegions(RegionFault, NetworkFault):
    """200 ms each way, and connections that break."""

    name = "region-slow"
    hold = (3, 15)
    nodes_min = 1

    def begin(self) -> str:
        here, there = self.both
        self.cluster.network.slow(both_ways(here.nodes.values(), there.nodes.values()))
        return f"{here.region} and {there.region} are far from each other"


class KillRegion(RegionFault, Kill):
    """SIGKILL to every node of a region, and back."""

    name = "region-kill"
    weight = 2
    hold = (1, 12)

    def begin(self) -> str:
        self.killed = [node for node in self.cluster.nodes.values() if node.is_running]
        for node in self.killed:
            node.kill()
        return f"SIGKILL to all of {self.cluster.region}: {names(self.killed)}"


class ChangeLeaders(RegionFault):
    """Both regions get another leader at the same time."""

    name = "region-leaders"
    weight = 3
    hold = (0, 0)
    nodes_min = 2

    def begin(self) -> str:
        for cluster in self.both:
            cluster.run_on_any_node(partial(cluster.program.transfer, to=None))
        return "leadership handed over in both regions"


class ChangeAccount(RegionFault):
    """A user of the shared account comes or goes, whatever fault there is."""

    name = "region-account"
    weight = 3
    hold = (0, 0)

    def begin(self) -> str:
        users = [name for name, is_there in self.cluster.users.items() if is_there]
        is_new = not users or self.rng.random() < 0.5
        name = f"user-{self.rng.getrandbits(48):x}" if is_new else self.rng.choice(users)
        return f"{name} {'made' if is_new else 'deleted'} in {set_user(self.both, name, is_new)}"
