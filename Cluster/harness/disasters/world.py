"""The clusters of a run, what the operator knows about them, and the ledger that judges them."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from ..network import Addresses
from ..system import NotInTime, wait_for
from .coverage import Coverage
from .ledger.backups import BackupPromise
from .ledger.history import History
from .ledger.records import ITEMS, LOGIN, PASSWORD, Changes, Moment, View, Violation
from .ledger.rotations import Rotations
from .reader import Reader
from .script import ROLES, NotApplicable, Step
from .site import Infrastructure, Result, Site

REGIONS = ("us-east-1", "eu-west-1", "ap-south-1")
# How long a step waits for replication. No check depends on it.
DELIVERY_SECONDS = 5
# With `short-schedules`, a finding shows this long after its cause.
GRACE_SECONDS = 6


def slots(region: str) -> range:
    """Returns the network slots of a region: three for its nodes, one for a new address, and one for a practice copy."""
    first = 10 * REGIONS.index(region) + 1
    return range(first, first + 5)


def holds_within(seconds: float, condition: Callable[[], object], every: float = 0.5) -> bool:
    with suppress(NotInTime):
        return bool(wait_for(condition, seconds, "a condition", every=every))
    return False


class World:
    def __init__(self, shared: Infrastructure, database: Any, receiver: Any, say: Callable[[str], None]) -> None:
        self.shared = shared
        self.database = database
        self.receiver = receiver
        self.say = say
        # Every site that the run has had.
        self.sites: list[Site] = []
        # The latest cluster of each region, in the order of `ROLES`.
        self.production: list[Site] = []
        self.copy: Site | None = None
        # The one region whose successors have a new address, and its cluster at the old ones, until that returns.
        self.moved_region = ""
        self.abandoned: Site | None = None
        # The living nodes that a recovery or a salvage has given up, and the links that keep them away, until they return.
        self.former: Site | None = None
        self.former_links: set[tuple[int, int]] = set()
        # The regions whose nodes cannot reach their backup.
        self.unmounted: set[str] = set()
        # The regions whose links are cut.
        self.cut_off: set[str] = set()
        # The regions that another has taken over from, until they rejoin.
        self.superseded: set[str] = set()
        # The regions that a restore has taken back in time since they last settled, directly or by deliveries.
        self.rolled_back: set[str] = set()
        # Whether the last switch-over since the regions settled ended early. Its finding has a grace period.
        self.has_unfinished_switch_over = False
        # Whether a command that could stop the application has run since the regions settled.
        self.has_run_guarded_command = False
        # Whether the accounts' home was not the primary at the last `settle`, as after a restore to before a takeover.
        self.is_home_elsewhere = False
        # Whether a region has removed the other, until they are paired again.
        self.is_unpaired = False
        # The regions that have removed a node. The others refuse a restore from before that, until overruled.
        self.regions_with_removals: set[str] = set()
        # The items of which the operator has made a replica independent.
        self.detached: set[str] = set()
        self.moments: dict[str, Moment] = {}
        # What the backup of a destroyed cluster was said to hold, if it was green and all was shipped.
        self.last_shipped: dict[Site, BackupPromise | None] = {}
        # How many messages the receiver had when each site was created.
        self.earlier_posts: dict[Site, int] = {}
        self.history = History()
        self.rotations = Rotations()
        self.violations: list[Violation] = []
        self.coverage = Coverage()
        self.reader = Reader()
        self._addresses: dict[int, Addresses] = {}

    def add_site(self, region: str, kind: str = "", size: int = 1, at: Sequence[int] = ()) -> Site:
        """`at` has the nodes' slots. By default, a successor gets its original's first ones, unless its region has moved."""
        first = 4 if kind in ("copy", "clone") else 3 if region == self.moved_region else 0
        if kind and not first:
            first = slots(region).index(self.in_region(region).nodes[0].slot)
        chosen = at or slots(region)[first : first + size]
        for slot in set(chosen) - self._addresses.keys():
            self._addresses[slot] = self.shared.network.add(slot)
        name = f"{region}-{kind}-{len(self.sites)}" if kind else region
        self.sites.append(Site(name, region, {slot: self._addresses[slot] for slot in chosen}, self.shared))
        self.earlier_posts[self.sites[-1]] = len(self.receiver.posts)
        if kind in ("copy", "clone"):
            self.history.copies.add(name)
        if kind:
            # The set-up starts the judges of the first clusters, once the application has its grant.
            for node in self.sites[-1].nodes:
                node.watch_health()
        return self.sites[-1]

    def destroy(self, site: Site) -> None:
        site.stop()
        site.is_destroyed = True
        self.history.destroy(site.name)
        if site.returned:
            self.destroy(site.returned)
            site.returned = None
        if self.former and site is self.in_region(self.former.region):
            self.destroy(self.former)
            self.former = None
            self.reconnect_former_members()

    def reconnect_former_members(self) -> None:
        self.shared.network.reconnect(self.former_links - self._links_of_cut_regions())
        self.former_links = set()

    def discard_copy(self) -> None:
        if self.copy:
            self.destroy(self.copy)
        self.copy = None

    def stop(self) -> None:
        for site in self.sites:
            site.judge.stop()
            site.stop()

    def is_green(self) -> bool:
        return all(site.live_nodes == site.nodes and not site.findings() for site in self.production)

    def require_green(self) -> None:
        is_disrupted = self.cut_off or self.former or any(site.live_nodes != site.nodes for site in self.production)
        if is_disrupted or self.history.recoveries or self.rolled_back or self.has_unfinished_switch_over:
            raise NotApplicable("the regions have not settled")
        if not holds_within(GRACE_SECONDS, self.is_green, every=1):
            raise NotApplicable("a region is not green")

    def series_of_copies(self) -> set[str]:
        return {series for site in self.sites if site.name in self.history.copies for series in site.series}

    def update_series(self) -> None:
        """Notices from the files' dates that a reverted or cloned cluster has begun a new backup series."""
        for site in self.production:
            if site.sole_writer_since is None or site.is_destroyed:
                continue
            for series in sorted(site.series_in_backup() - self.series_of_copies() - set(site.series)):
                with suppress(FileNotFoundError):
                    if any(f.stat().st_mtime > site.sole_writer_since for f in site.backup.glob(f"changes/{series}-*")):
                        site.series.append(series)

    @property
    def primary(self) -> Site:
        return self.production[0]

    def make_primary(self, site: Site) -> None:
        index = self.production.index(site)
        self.production[0], self.production[index] = site, self.primary

    def in_role(self, role: str) -> Site:
        site = {"copy": self.copy, "former": self.former, **dict(zip(ROLES, self.production))}.get(role)
        if site is None or site.is_destroyed:
            raise NotApplicable(f"there is no {role}")
        return site

    def role_of(self, site: Site) -> str:
        return ROLES[self.production.index(site)]

    def serving(self, role: str) -> Site:
        site = self.in_role(role)
        if not site.has_majority:
            raise NotApplicable(f"{site} is down")
        return site

    def in_region(self, region: str) -> Site:
        return next(site for site in self.production if site.region == region)

    def others(self, site: Site) -> list[Site]:
        """Returns the clusters of all other regions."""
        return [other for other in self.production if other.region != site.region]

    def are_linked(self, one: Site, other: Site) -> bool:
        return one.has_majority and other.has_majority and not self.cut_off & {one.region, other.region}

    def links_out(self, site: Site, inside: Iterable[int]) -> set[tuple[int, int]]:
        """Returns the links between these slots and the other regions, in both directions."""
        outside = [slot for other in self.others(site) for slot in slots(other.region)]
        return {link for near in inside for far in outside for link in ((near, far), (far, near))}

    def _links_of_cut_regions(self) -> set[tuple[int, int]]:
        return {link for region in self.cut_off for link in self.links_out(self.in_region(region), slots(region))}

    @contextmanager
    def isolated(self, site: Site) -> Iterator[None]:
        links = self.links_out(site, [node.slot for node in site.nodes])
        links -= self._links_of_cut_regions() | self.former_links
        self.shared.network.cut(links)
        yield
        self.shared.network.reconnect(links)

    def token_of(self, site: Site) -> Path:
        """Returns a file with a new token that pairs another region with the site."""
        token = self.shared.folder / "token"
        token.touch(0o600)
        token.write_text(site.run_on_any_node(site.program.region_token))
        return token

    def pair(self, one: Site, other: Site) -> None:
        endpoints = [node.peer_address for node in other.nodes]
        one.program.add_region(one.node.data, other.region, endpoints, self.token_of(other))
        self.is_unpaired = False

    def hand_out_ca_file(self, site: Site) -> Result:
        """Gives the application the CA file that the site prints."""
        bundle = site.run(["conclave", "cluster", "authority", "--data-dir", site.node.data])
        if bundle.status == 0:
            Path(self.shared.application_settings["ca_file"]).write_text(bundle.stdout)
        return bundle

    def login(self, site: Site, stage: str = "AWSCURRENT") -> dict[str, Any]:
        client = site.node.client(is_stale=site.node.is_superseded)
        return dict(json.loads(client.get_secret_value(SecretId=LOGIN, VersionStage=stage)["SecretString"]))

    def report(self, violations: Iterable[Violation]) -> None:
        self.violations += [violation for violation in violations if violation not in self.violations]

    def observe(self, site: Site, items: Iterable[str] = ITEMS) -> View:
        view = self.reader.read(site, items)
        self.shared.log(f"{site} serves {', '.join(f'{f.item} {v}' for f, v in view.state.items())}; owns {view.owned}")
        self.report(self.history.observe(site.name, view, time.time()))
        return view

    def own_changes(self, site: Site) -> Changes:
        """Reads the site, and returns what it serves from calls to itself."""
        owned = self.observe(site).owned
        return {
            fact: changes
            for fact, changes in self.history.current(site.name).items()
            # The ledger ascribes a password to the cluster in which it was first seen.
            if self.history.has_written(site.name, fact) and (fact != PASSWORD or LOGIN in owned)
        }

    def observe_all(self) -> dict[str, View]:
        """Reads every region that serves, and notices the end of an interrupted switch-over."""
        views = {site.name: self.observe(site) for site in self.production if site.has_majority}
        owners = [site for site in self.production if site.name in views and LOGIN in views[site.name].owned]
        if self.primary.name in views and len(owners) == 1 and owners[0].region not in self.superseded:
            self.make_primary(owners[0])
        return views

    def await_deliveries(self, site: Site) -> None:
        def is_delivered() -> bool:
            return not any(
                row["pending_changes"] + row["pending_accounts"]
                for row in site.operate("region", "list").json.get("regions", [])
                if row["state"] != "paused"
                and row["region"] not in self.superseded
                and self.are_linked(site, self.in_region(row["region"]))
            )

        if site.has_majority:
            holds_within(DELIVERY_SECONDS, is_delivered)

    def mark(self, step: Step) -> None:
        """Names the present moment. A fact that changes between the reads before and after it is left out."""
        self.await_deliveries(self.primary)
        before = self.observe_all()
        now = round(time.time(), 3)
        states = {name: view.state for name, view in before.items()}
        for site in (site for site in self.production if site.name in states):
            state = states[site.name]
            others = [states.get(other.name, {}) for other in self.production]
            # Only rotations and deliveries can be under way.
            moving = {LOGIN, *(fact.item for other in others for fact, _ in state.items() - other.items())}
            for fact, _ in self.observe(site, moving).state.items() - state.items():
                del state[fact]
        self.moments[step.target] = Moment(now, self.primary.name, states)
