"""Which fault comes when: all of it follows from the seed and from what the cluster looks like at that moment."""
from __future__ import annotations

import random
import time
from contextlib import ExitStack
from dataclasses import dataclass
from typing import Callable, Optional, Sequence, Type

from . import hidden_faults, late_writes, nemesis, operators, partitions, regions, state_faults, takeover
from .all_clears import HealthJudge
from .application import Application, NotServed
from .cluster import Cluster
from .nemesis import Abilities, Fault
from .partitions import NetworkFault
from .program import Refused
from .system import POLL_SECONDS, NodeEnded, NotInTime

EVERY: tuple[Type[Fault], ...] = (
    nemesis.Kill, nemesis.Pause, nemesis.FullDisk, nemesis.SlowDisk, nemesis.ClockJump, nemesis.ClockLeap,
    partitions.Partition, partitions.IsolatedLeader, partitions.OneWay, partitions.Bridge, partitions.Ring, partitions.Loss, partitions.CutClients,
    operators.Transfer, operators.RollingRestart, operators.ChangeRelease, operators.CatchUpKill, operators.Membership, operators.RotateKeys,
    operators.Destroy, state_faults.DamageState, state_faults.HangState, late_writes.LongPause,
    hidden_faults.Lull, hidden_faults.CannotDial, hidden_faults.AllClocksJump, hidden_faults.RevertNode,
)
# Those of two regions, and the usual ones of their nodes. Addresses stay: a pair learns new ones from its operators only.
OF_REGIONS: tuple[Type[Fault], ...] = (
    regions.CutRegions, regions.OneWayRegions, regions.SlowRegions, regions.KillRegion, regions.ChangeLeaders, regions.ChangeAccount,
    takeover.TakeOver,
)
WITH_REGIONS: tuple[Type[Fault], ...] = (
    *OF_REGIONS, nemesis.Kill, nemesis.Pause, partitions.IsolatedLeader, operators.Transfer, operators.RotateKeys,
)

# Between the beginnings of two faults, on average. Shorter than most faults last, so that they meet.
MEAN_GAP_SECONDS = 3.0
TOGETHER_MAX = 3
# A healthy cluster must be one again so soon after the last fault has ended.
RECOVERY_SECONDS = 60


@dataclass
class Event:
    """One fault of the run; times are monotonic nanoseconds."""

    name: str
    what: str
    begin: int
    end: int
    # The cluster did not take part, for instance without a leader.
    is_refused: bool = False


def chosen(names: Sequence[str], nodes: int, abilities: Abilities) -> tuple[list[Type[Fault]], dict[str, str]]:
    """The faults of a run, and those that are left out with the reason."""
    faults, skipped = [], {}
    for kind in (*EVERY, *OF_REGIONS):
        if kind.name not in names:
            continue
        hindrance = kind.hindrance(abilities) or ("" if nodes >= kind.nodes_min else f"needs {kind.nodes_min} nodes")
        if kind.is_judged:
            hindrance = hindrance or abilities.judge_all_clears
        if hindrance:
            skipped[kind.name] = hindrance
        else:
            faults.append(kind)
    return faults, skipped


class Schedule:
    """Runs faults one after the other and beside each other until the time is up."""

    def __init__(
        self, clusters: Sequence[Cluster], kinds: Sequence[Type[Fault]], seed: int, say: Callable[[str], None], watch: Callable[[], None],
        judge: HealthJudge, application: Optional[Application]
    ) -> None:
        self.events: list[Event] = []
        self.faults: list[Fault] = []
        # What the cluster failed to do in time.
        self.findings: list[str] = []
        self._clusters = clusters
        self._kinds = list(kinds)
        self._rng = random.Random(f"faults {seed}")
        self._say = say
        self._judge = judge
        self._application = application
        # The faults in force that suspend the judge. Closing a stack ends that.
        self._suspensions: dict[Fault, ExitStack] = {}
        # Raises when the run makes no sense any more.
        self._watch = watch
        # The faults to come: first each kind once, then each as often as its weight says, in a random order.
        self._bag = self._rng.sample(self._kinds, len(self._kinds))
        self._active: list[tuple[float, Fault, Event]] = []

    def run(self, seconds: float) -> None:
        """Ends with some faults still in force; :meth:`end_all` ends them."""
        end = time.monotonic() + seconds
        next_fault = time.monotonic() + min(2.0, seconds / 4)
        while time.monotonic() < end and not self.findings:
            self._end_due(time.monotonic())
            self._revive()
            self._watch()
            if time.monotonic() >= next_fault and self._kinds:
                self._begin(end)
                next_fault = time.monotonic() + self._rng.expovariate(1 / MEAN_GAP_SECONDS)
            time.sleep(POLL_SECONDS)

    def end_all(self) -> None:
        self._end_due(float("inf"))

    def _begin(self, end: float) -> None:
        if len(self._active) >= TOGETHER_MAX:
            return
        kind = self._choose()
        if kind is None:
            return
        if kind.is_alone:
            self.end_all()
            try:
                for cluster in self._clusters:
                    cluster.wait_until_healthy(RECOVERY_SECONDS)
            except NotInTime as late:
                self.findings.append(f"without a fault before {kind.name}: {late}")
                return
        fault = kind(self._rng.choice(self._clusters), self._rng)
        event = Event(kind.name, "", time.monotonic_ns(), 0)
        try:
            with self._judge.fault():
                event.what = fault.begin()
        except Refused as refused:
            event.what, event.is_refused = f"refused: {refused}", True
            # Once more, later.
            self._bag.append(kind)
        except (NotInTime, NodeEnded) as late:
            event.what = f"not done: {late}"
            self.findings.append(f"{kind.name}: {late}")
        event.end = time.monotonic_ns()
        self.events.append(event)
        self.faults.append(fault)
        self._say(f"{kind.name}: {event.what}")
        low, high = kind.hold
        if high > 0 and not event.is_refused:
            self._active.append((min(time.monotonic() + self._rng.uniform(low, high), end), fault, event))
            if kind.suspends_judge:
                self._suspensions.setdefault(fault, ExitStack()).enter_context(self._judge.fault())
        if self._application:
            self._application.watch_new_nodes()
            if kind.is_judged and not event.is_refused and not self.findings:
                self._judge_all_clears(self._application)

    def _judge_all_clears(self, application: Application) -> None:
        """Lets the cluster settle. Healthy nodes must then serve, and a green cluster must survive restarts."""
        self._end([entry for entry in self._active if entry[1].suspends_judge])
        self._judge.await_verdicts()
        try:
            with self._judge.fault():
                application.restart_each_node(self._rng)
        except (NotServed, NotInTime, NodeEnded) as failure:
            self.findings.append(f"a green cluster did not survive a restart after {self.events[-1].name}: {failure}")

    def _choose(self) -> Optional[Type[Fault]]:
        """No fault beside one of its own kind, and the network has one at a time."""
        active = [type(fault) for _, fault, _ in self._active]
        has_network = any(issubclass(kind, NetworkFault) for kind in active)
        if not self._bag:
            every = [kind for kind in self._kinds for _ in range(kind.weight)]
            self._bag = self._rng.sample(every, len(every))
        for kind in self._bag:
            if kind not in active and not (has_network and issubclass(kind, NetworkFault)):
                self._bag.remove(kind)
                return kind
        return None

    def _end_due(self, now: float) -> None:
        self._end([entry for entry in self._active if entry[0] <= now])

    def _end(self, entries: list[tuple[float, Fault, Event]]) -> None:
        for entry in entries:
            _, fault, event = entry
            self._active.remove(entry)
            with self._judge.fault(), self._suspensions.pop(fault, ExitStack()):
                fault.end()
            event.end = time.monotonic_ns()

    def _revive(self) -> None:
        """A node that gave up because its disk was full is started when there is room again, by the fault's own end; any other
        is started at once."""
        for node in [node for cluster in self._clusters for node in cluster.notice_ends()]:
            self._say(f"{node} ended by itself with status {node.exit_status}")
            if not node.disk.is_filled:
                node.start()
