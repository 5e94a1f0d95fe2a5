"""The morning after a power cut: a whole fleet starts at once, against three nodes that have just started."""

from __future__ import annotations

import json
import statistics
import subprocess
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from harness.node import Node
from support.identity_provider import IdentityProvider
from support.node import resident_bytes

from .compare import OURS, add_ratio, alternate, figure
from .fleet import TEAMS, Fleet, path, subject
from .fleet_peers import Vault
from .fleet_rows import start_fleets, start_peers
from .go import build_go_program
from .load import cpu_seconds, raise_file_limit
from .table import Table, markdown, say

VAULT_GOAL, VAULT_FLOOR = 0.15, 0.5
READS = 10
TIMEOUT_SECONDS = 900
SAMPLE_SECONDS = 0.25


@dataclass(frozen=True)
class Restart:
    # When each client had its last secret, in ascending order. Clients that were not served in time are missing.
    served_seconds: list[float]
    # The number of failed attempts, by cause.
    failures: dict[str, int]
    processor_seconds: float
    # The peak of any node, excluding the page cache.
    memory_bytes: int
    # Only Conclave's nodes are asked for these.
    elections: int
    failed_health_checks: int


def restart_fleet(
    store: Fleet | Vault, generator: Path, teams: Sequence[dict[str, object]], clients: int, place: Path
) -> Restart:
    say(f"{store.name}: the nodes restart, and then {clients:,} clients")
    store.restart_all()
    plan = {
        "IsVault": isinstance(store, Vault),
        "Hosts": store.hosts,
        "CAFile": store.ca_file,
        "Region": store.doors[0].signer.region if isinstance(store, Fleet) else "",
        "Clients": clients,
        "Reads": READS,
        "TimeoutSeconds": TIMEOUT_SECONDS,
        "Teams": teams,
    }
    (place / "plan").write_text(json.dumps(plan))
    nodes = store.nodes if isinstance(store, Fleet) else []
    first_term, used = term(store), cpu_seconds(store.pids)
    memory = 0
    with open(place / "plan") as source, open(place / "result", "w+") as output, ThreadPoolExecutor(1) as pool:
        load = subprocess.Popen([generator], stdin=source, stdout=output)
        try:
            failed_health_checks = pool.submit(count_failed_health_checks, nodes, load)
            while load.poll() is None:
                memory = max(memory, *map(resident_bytes, store.pids))
                time.sleep(SAMPLE_SECONDS)
        finally:
            load.kill()
        if load.returncode:
            raise SystemExit(f"the clients of {store.name} ended with status {load.returncode}.")
        output.seek(0)
        result = json.load(output)
    used = cpu_seconds(store.pids) - used
    served, failures = result["ServedSeconds"], result["Failures"]
    say(f"  {len(served):,} served in {max(served, default=TIMEOUT_SECONDS):.1f} s; failed attempts: {failures}")
    return Restart(served, failures, used, memory, term(store) - first_term, failed_health_checks.result())


def count_failed_health_checks(nodes: Sequence[Node], load: subprocess.Popen[bytes]) -> int:
    count = 0
    while load.poll() is None:
        count += sum(not node.is_healthy for node in nodes)
        time.sleep(SAMPLE_SECONDS)
    return count


def term(store: Fleet | Vault) -> int:
    return int(max(store.metrics("conclave_raft_term"))) if isinstance(store, Fleet) else 0


def last_served(restarts: Sequence[Restart], clients: int) -> list[float]:
    """A round that left clients unserved counts with the timeout."""
    return [it.served_seconds[-1] if len(it.served_seconds) == clients else TIMEOUT_SECONDS for it in restarts]


def describe(name: str, restarts: Sequence[Restart], clients: int) -> list[str]:
    causes = {cause for it in restarts for cause in it.failures}
    failures = {cause: statistics.median(it.failures.get(cause, 0) for it in restarts) for cause in sorted(causes)}
    halves = [(it.served_seconds[clients // 2 :] or [TIMEOUT_SECONDS])[0] for it in restarts]
    return [
        name,
        f"{figure(halves)} / {figure(last_served(restarts, clients))}",
        f"{max(clients - len(it.served_seconds) for it in restarts):,}",
        figure([(len(it.served_seconds) * (READS + 1) + sum(it.failures.values())) / clients for it in restarts]),
        ", ".join(f"{count:,.0f} {cause}" for cause, count in failures.items()) or "none",
        figure([it.processor_seconds for it in restarts]),
        figure([it.memory_bytes / 2**20 for it in restarts]),
    ]


def measure_restart(
    table: Table, place: Path, *, sizes: list[int], secrets: int, rounds: int, beside: Path | None, no_peers: bool
) -> None:
    clients = max(sizes)
    if not (generator := build_go_program("restart_load")):
        table.note("The restart of a fleet is left out: there is no micromamba here, which would install Go.")
        return
    raise_file_limit()
    provider = IdentityProvider(place, "pods.example.org")
    with ExitStack() as stack:
        fleets = start_fleets(place, stack, secrets, beside)
        peers = start_peers(table, [] if no_peers else ["Vault"], place, stack, secrets)
        stores: list[Fleet | Vault] = [*fleets, *(peer for peer in peers if isinstance(peer, Vault))]
        roles = {store: store.trust(provider) for store in stores}

        def take_turn(store: Fleet | Vault) -> Restart:
            teams: list[dict[str, object]] = [
                {
                    "Role": role,
                    "Token": provider.token(sub=subject(team)),
                    "Secrets": [path(secret) for secret in range(team, secrets, TEAMS)],
                }
                for team, role in enumerate(roles[store])
            ]
            return restart_fleet(store, generator, teams, clients, place)

        results = dict(zip((store.name for store in stores), alternate(stores, take_turn, rounds)))
    head = [
        f"{clients:,} clients start at once",
        "half / all are served, s",
        "not served",
        f"attempts for a client's {READS + 1} calls",
        "failed attempts",
        "processor time of all nodes, s",
        "peak memory of a node, MiB",
    ]
    table.sections.append(markdown(head, [describe(name, own, clients) for name, own in results.items()]))
    ours = results[OURS]
    if theirs := results.get(Vault.name):
        what = "restart of the fleet, until the last client is served, s; peer Vault"
        add_ratio(table, what, last_served(ours, clients), last_served(theirs, clients), VAULT_GOAL, VAULT_FLOOR)
    for what, count in (
        ("elections", sum(it.elections for it in ours)),
        ("failed health checks", sum(it.failed_health_checks for it in ours)),
    ):
        table.add(f"{what} during the restart of the fleet", str(count), goal="0", met=count == 0)
