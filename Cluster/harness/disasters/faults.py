"""Faults of processes, links and clocks. Each confirms from outside that it took effect, or fails the run."""

from __future__ import annotations

import socket
import ssl
import time
from contextlib import closing
from email.utils import parsedate_to_datetime
from http.client import HTTPSConnection
from pathlib import Path

from ..images import freeze
from ..system import HarnessError, wait_for
from .all_clears import judge_blocked_node, report_false_all_clears
from .ledger.history import LATE_SECONDS
from .ledger.records import DAY_SECONDS, PASSWORD, VALUE, ClockError
from .restores import await_shipping, is_shipped, promise_of
from .script import NotApplicable, Step
from .site import TIMEOUT_SECONDS, SiteNode
from .workload import Workload
from .world import World, slots

# Long enough for each periodic task of a node to run under the wrong clock.
JUMP_SECONDS = 20


class Faults:
    def __init__(self, world: World, workload: Workload) -> None:
        self._world = world
        self._workload = workload
        self._skewed: set[SiteNode] = set()
        self._stalled_until = 0.0
        self._cut_at = 0.0

    def kill(self, step: Step) -> None:
        site = self._world.in_role(step.target)
        for node in site.select(step["node"]):
            node.kill()
            _confirm_dead(node)
        site.wait_until_serving()

    def destroy(self, step: Step) -> None:
        if any(site.is_destroyed for site in self._world.production):
            raise NotApplicable("a region is already destroyed")
        site = self._world.in_role(step.target)
        if site.has_majority and "lost-file" not in site.backup_faults and is_shipped(site):
            self._world.last_shipped[site] = promise_of(self._world, site, 0)
        self._world.destroy(site)
        for node in site.nodes:
            _confirm_dead(node)

    def pause(self, step: Step) -> None:
        site = self._world.in_role(step.target)
        for node in site.select(step["node"]):
            freeze(node)
        site.wait_until_serving()

    def stall(self, step: Step) -> None:
        """Stops a node of the primary with a write in its socket, for longer than the write's deadline."""
        node, abandon_write = self._workload.prepare_abandoned_write(step)
        freeze(node)
        unread = _unread_bytes(node)
        abandon_write()
        wait_for(lambda: _unread_bytes(node) > unread, TIMEOUT_SECONDS, f"the write to reach {node}", every=0.1)
        self._stalled_until = time.monotonic() + LATE_SECONDS
        self._world.primary.wait_until_serving()

    def cut(self, step: Step) -> None:
        """Cuts a region off from all others."""
        world = self._world
        site = world.serving(step.target)
        if world.cut_off:
            raise NotApplicable("a region is already cut off")
        world.shared.network.cut(world.links_out(site, slots(site.region)))
        world.cut_off.add(site.region)
        self._cut_at = time.time()

    def unmount(self, step: Step) -> None:
        """Makes the backup unreachable for a region's nodes, once they have shipped what they have."""
        world = self._world
        site = world.serving(step.target)
        changes = world.own_changes(site)
        if site.region in world.unmounted or not await_shipping(site):
            raise NotApplicable(f"{site} ships no backup")
        site.set_mounted(False)
        if site.operate("operator", "snapshot", "list").json.get("ranges"):
            raise HarnessError(f"the unmount had no effect: {site} still reads its backup")
        world.unmounted.add(site.region)
        site.shipped_before_unmount = changes
        site.backup_faults["unmount"] = time.time()

    def block(self, step: Step) -> None:
        """Refuses the connections that one node opens, as a wrong firewall rule does. Others still reach it."""
        world = self._world
        site = world.serving(step.target)
        if len(site.live_nodes) < 3:
            raise NotApplicable(f"{site} has no spare node")
        node = site.select(step["node"])[0]
        network = world.shared.network
        with site.judge.fault():
            network.refuse((node.slot, slot) for other in world.production for slot in slots(other.region))
            node.is_blocked = True
        wait_for(lambda: network.has_refused(node.slot), TIMEOUT_SECONDS, f"{node} to lose a connection")
        site.wait_until_serving()
        judge_blocked_node(world, site, node)

    def jump(self, step: Step) -> None:
        """Sets all clocks of a region days ahead, as a bad time server does, and corrects them."""
        world = self._world
        site = world.serving(step.target)
        nodes, seconds = site.live_nodes, int(step["days"]) * DAY_SECONDS
        world.history.clock_errors[site.name].append(ClockError(time.time(), seconds, is_of_leader=True))
        site.backup_faults["jump"] = time.time()
        # The application's clock stays right, so its signatures are refused meanwhile.
        with site.judge.fault():
            _set_clocks(nodes, seconds)
            time.sleep(JUMP_SECONDS)
            _set_clocks(nodes, 0)
        site.judge.await_verdicts()

    def skew(self, step: Step) -> None:
        """Sets a clock ahead. libfaketime would delay the timers of a node whose clock is behind."""
        site = self._world.serving(step.target)
        node = site.select(step["node"])[0]
        _set_clocks([node], int(step["seconds"]))
        self._skewed.add(node)
        error = ClockError(time.time(), int(step["seconds"]), site.current_leader() is node)
        self._world.history.clock_errors[site.name].append(error)

    def heal(self, _: Step | None = None) -> None:
        """Ends all of these faults but a destruction, and starts what the operator has stopped.

        Nodes that a recovery has given up stay away until the step `return`.
        """
        world = self._world
        time.sleep(max(0, self._stalled_until - time.monotonic()))
        if world.cut_off:
            self._confirm_cut()
        report_false_all_clears(world)
        for site in (site for site in world.sites if any(node.is_blocked for node in site.nodes)):
            # A read that is under way may have waited for the blocked node.
            with site.judge.fault():
                for node in site.nodes:
                    node.is_blocked = False
        world.shared.network.heal(still_cut=world.former_links)
        world.cut_off.clear()
        while world.unmounted:
            world.in_region(world.unmounted.pop()).set_mounted(True)
        sites = [site for site in world.production if not site.is_destroyed]
        for node in (node for site in sites for node in site.nodes):
            node.resume()
            if not node.is_running:
                node.restart()
        for site in sites:
            site.wait_until_serving()
            site.start_runner()
        while self._skewed:
            if (node := self._skewed.pop()).is_running:
                _set_clocks([node], 0)
        world.coverage.in_force -= {"kill", "pause", "stall", "cut", "block", "skew", "unmount"}

    def _confirm_cut(self) -> None:
        """Confirms that the cut has stopped a message, and that no value written since has crossed it."""
        world = self._world
        if not world.shared.network.has_held_back():
            world.coverage.retract("cut")
        is_inside = {site.name: site.region in world.cut_off for site in world.sites}
        for name, view in world.observe_all().items():
            for fact, value in view.state.items():
                first = next(change for change in world.history.changes[fact] if change.value == value)
                is_unique = fact.aspect == VALUE and fact != PASSWORD and value is not None
                if is_unique and first.time > self._cut_at and is_inside[first.cluster] != is_inside[name]:
                    raise HarnessError(f"the cut had no effect: {value} got from {first.cluster} to {name}")


def _api_port(node: SiteNode) -> int:
    return int(node.addresses.api.rpartition(":")[2])


def _confirm_dead(node: SiteNode) -> None:
    with socket.socket() as probe:
        if probe.connect_ex(("127.0.0.1", _api_port(node))) == 0:
            raise HarnessError(f"the kill had no effect: {node} still listens")


def _unread_bytes(node: SiteNode) -> int:
    rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()]
    return sum(int(row[4].partition(":")[2], 16) for row in rows if row[1] == f"0100007F:{_api_port(node):04X}")


def _set_clocks(nodes: list[SiteNode], seconds: int) -> None:
    def have_jumped() -> bool:
        return all(abs(_shown_time(node) - time.time() - seconds) < 3 for node in nodes)

    for node in nodes:
        node.clock.jump(seconds)
    wait_for(have_jumped, TIMEOUT_SECONDS, f"the clocks to be {seconds} s ahead", every=0.3)


def _shown_time(node: SiteNode) -> float:
    # Under a wrong clock, the node's certificate need not be valid for us.
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    with closing(HTTPSConnection(node.addresses.api, timeout=TIMEOUT_SECONDS, context=context)) as connection:
        connection.request("POST", "/")
        return parsedate_to_datetime(connection.getresponse().headers["date"]).timestamp()
