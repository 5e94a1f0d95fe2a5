"""How long a reader, a watcher, a rotation and a replica wait for a write, if writes are rare."""

from __future__ import annotations

import itertools
import random
import statistics
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import cached_property, partial
from pathlib import Path

from support.functions import STEPS, Invocation, register, rotation
from support.node import Node, new_token
from support.waiting import wait_for

from .clusters import NODES
from .compare import LATEST_RELEASE, add_beside, alternate, p99, using
from .costs import FEW_SECRETS, SETTLE_SECONDS, warm_up_sessions
from .fleet import TEAMS, Fleet, path
from .fleet_rows import start_fleets
from .regions import DEADLINE_SECONDS, Regions
from .table import Table, say
from .usual_load import WRITES_PER_SECOND
from .watch import SETTLE_SECONDS as WATCH_SETTLE_SECONDS
from .watch import read_success

FLOOR = 1.1
LATER_READ_SECONDS = (0.1, 0.5)
POLL_SECONDS = 0.001
REPLICATED_SECRETS = 100


class Probes:
    """The clients of one fleet. Each probe causes one change, and returns a delay in seconds.

    Functions and the other region are added when first needed, so that their background work affects no earlier probe.
    """

    def __init__(self, fleet: Fleet, place: Path, stack: ExitStack) -> None:
        self._fleet = fleet
        self._place = place
        self._stack = stack
        self._runner = stack.enter_context(ThreadPoolExecutor(1))
        self._secrets = itertools.count()
        fleet.read_all(range(FEW_SECRETS))
        warm_up_sessions(fleet, TEAMS)
        self._clients = [self._client(node) for node in range(NODES)]

    def _client(self, node: int) -> Node:
        """Returns the root's client for a node of the fleet, in the form that the tests' helpers take."""
        door = self._fleet.doors[node]
        port = int(door.host.rpartition(":")[2])
        client = Node(self._place, region=door.signer.region, data=self._fleet.nodes[node].data, port=port)
        client.access_key_id, client.secret_access_key = door.signer.access_key_id, door.signer.secret_access_key
        return client

    def _next(self) -> tuple[int, int]:
        """Returns a secret and a node. The nodes take turns, so that each fleet's leader has the same share."""
        number = next(self._secrets)
        return number % FEW_SECRETS, number % NODES

    def _version(self, node: int, request: bytes) -> str:
        answer = self._clients[node % NODES].send(request)
        assert answer.status == 200, answer
        return str(answer.json["VersionId"])

    def read(self, *, node_offset: int, pause: tuple[float, float] = (0, 0)) -> float:
        secret, node = self._next()
        read = self._fleet.request("read", secret)
        version = self._version(node, self._fleet.request("write", secret))
        time.sleep(random.uniform(*pause))
        began = time.monotonic()
        assert self._version(node + node_offset, read) == version
        return time.monotonic() - began

    def watch(self) -> float:
        secret, node = self._next()
        write = self._fleet.request("write", secret)
        with self._fleet.connect((node + 1) % NODES) as watcher:
            watcher.send(self._fleet.watch_request(secret))
            watcher.send(self._fleet.watch_request(secret, Cursor=read_success(watcher)["Cursor"]))
            time.sleep(WATCH_SETTLE_SECONDS)
            began = time.monotonic()
            version = self._version(node, write)
            assert [change["VersionId"] for change in read_success(watcher)["Changes"]] == [version]
            return time.monotonic() - began

    @cached_property
    def _function(self) -> str:
        return str(register(self._clients[0]))

    def rotate(self) -> float:
        """This process is the runner, and already waits when the rotation is requested."""
        secret, node = self._next()
        client, function, version = self._clients[node], self._function, new_token()

        def run_steps() -> None:
            for _ in STEPS:
                Invocation(client, function).perform_step(version).end()

        def has_ended() -> bool:
            events = rotation(client, path(secret))["Events"]
            return any(event["VersionId"] == version and event["Kind"] == "succeeded" for event in events)

        steps = self._runner.submit(run_steps)
        time.sleep(WATCH_SETTLE_SECONDS)
        members = {"SecretId": path(secret), "RotationLambdaARN": function, "ClientRequestToken": version}
        began = time.monotonic()
        self._version(node, client.sign("RotateSecret", members).render())
        steps.result()
        wait_for(has_ended, DEADLINE_SECONDS, "the rotation to end", every=POLL_SECONDS)
        return time.monotonic() - began

    @cached_property
    def _replicas(self) -> tuple[Node, list[str]]:
        """The node of the other region, and the names of the replicated secrets."""
        with using(self._fleet.conclave.cluster.program.path):
            regions = Regions(self._place, self._stack, home=self._fleet.conclave)
            names = regions.create("replicated", REPLICATED_SECRETS)
            regions.wait_until_caught_up()
        for name in names:
            regions.away.call("GetSecretValue", {"SecretId": name})
        return regions.away, names

    def replicate(self) -> float:
        away, names = self._replicas
        secret, node = self._next()
        name, version = names[secret % len(names)], new_token()
        members = {"SecretId": name, "ClientRequestToken": version, "SecretString": version}
        write = self._clients[node].sign("PutSecretValue", members).render()
        read = away.sign("GetSecretValue", {"SecretId": name}).render()
        began = time.monotonic()
        self._version(node, write)
        wait_for(
            lambda: away.send(read).json["VersionId"] == version, DEADLINE_SECONDS, "the replica", every=POLL_SECONDS
        )
        return time.monotonic() - began


# What is measured, its probe, the samples in a round, and the floor of the median.
DELAYS: list[tuple[str, Callable[[Probes], float], int, float | None]] = [
    ("a read right after a write", partial(Probes.read, node_offset=0), 24, FLOOR),
    ("a read right after a write, on another node", partial(Probes.read, node_offset=1), 24, FLOOR),
    ("a read 100 to 500 ms after a write", partial(Probes.read, node_offset=1, pause=LATER_READ_SECONDS), 6, None),
    ("from a write's request until a watcher on another node knows", Probes.watch, 24, FLOOR),
    ("a rotation, from its request to its end", Probes.rotate, 6, FLOOR),
    ("from a write's request until its replica in another region has it", Probes.replicate, 24, FLOOR),
]


def measure_delays(table: Table, place: Path, *, rounds: int, beside: Path | None) -> None:
    """The executables take turns after each sample, so that they run under the same conditions."""

    def milliseconds(probe: Callable[[Probes], float], clients: Probes) -> float:
        time.sleep(random.uniform(0.5, 1.5) / WRITES_PER_SECOND / len(fleets))
        return probe(clients) * 1e3

    with ExitStack() as stack:
        fleets = start_fleets(place, stack, FEW_SECRETS, beside)
        probes = [Probes(fleet, place / f"clients-{number}", stack) for number, fleet in enumerate(fleets)]
        for what, probe, samples, floor in DELAYS:
            say(what)
            # The warm-up opens the connections to all nodes, and sets up what the probe needs.
            alternate(probes, probe, NODES)
            time.sleep(SETTLE_SECONDS)
            results = alternate(probes, partial(milliseconds, probe), rounds * samples)
            medians = [[statistics.median(it)] for it in results]
            add_beside(table, f"{what}: median, ms", medians, floor=floor, release=LATEST_RELEASE)
            add_beside(table, "… p99, ms", [[p99(it)] for it in results])
