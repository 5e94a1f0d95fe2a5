"""Measures how long each kind of client cannot read after the name has moved to a standby, or a node has failed."""

from __future__ import annotations

import time
from contextlib import ExitStack
from pathlib import Path

from support import balancers
from support.ci_repositories import SECRET
from support.failover import FailoverSite
from support.failover_clients import PERSON, SDK_WITH_ROLE, FailoverClients

from .table import Table, say

GAP_SECONDS_MAX = 5
# Long enough for HAProxy and every watcher to give up on the primary.
OUTAGE_SECONDS = 15
NODE_GAP_SECONDS_MAX = 15


def measure_failover(table: Table, place: Path, *, rounds: int) -> None:
    results = []
    for number in range(1, rounds + 1):
        say(f"failover {number} of {rounds}")
        results.append(measure_gaps(place / str(number)))
    for client in results[0]:
        gap = max(gaps[client] for gaps in results)
        what = f"failover: longest gap in reads, s; {client}"
        if client in (PERSON, SDK_WITH_ROLE):
            table.add(what, f"{gap:.1f}")
        else:
            table.add(what, f"{gap:.1f}", goal=f"< {GAP_SECONDS_MAX}", met=gap < GAP_SECONDS_MAX)


def measure_gaps(place: Path) -> dict[str, float]:
    """Returns the seconds from the move until each client has a value that only the standby has."""
    with ExitStack() as stack:
        site = FailoverSite(place, stack)
        clients = FailoverClients(site, stack)
        clients.start_all()
        site.regions.wait_until_delivered(site.primary)
        site.primary.pause()
        outage_end = time.monotonic() + OUTAGE_SECONDS
        site.promote()
        site.standby.client().put_secret_value(SecretId=SECRET, SecretString="in-the-standby")
        time.sleep(max(0, outage_end - time.monotonic()))
        moved_at = time.monotonic()
        site.move_name(site.standby)
        clients.serving = site.standby
        return {client: read_at - moved_at for client, read_at in clients.wait_for_value("in-the-standby").items()}


def measure_node_failures(table: Table, place: Path, *, roles: tuple[str, ...], start_count: int) -> None:
    with ExitStack() as stack:
        cluster = balancers.PartitionableCluster(place, stack)
        haproxy, nginx = balancers.HAProxy(cluster, stack), balancers.Nginx(cluster, stack)
        for fault in balancers.FAULTS:
            for role in roles:
                say(f"the {role} is {fault}")
                leader, others = cluster.leader_and_others()
                node = leader if role == "leader" else others[0]
                gaps = balancers.measure_gaps([haproxy, nginx], node, fault, OUTAGE_SECONDS)
                for balancer, results in gaps.items():
                    what = f"{role} {fault}, behind {type(balancer).__name__}"
                    table.add(f"{what}: failed calls of boto3", str(results.pop("failed calls")))
                    for client, gap in results.items():
                        goal = {"goal": f"<= {NODE_GAP_SECONDS_MAX}", "met": gap <= NODE_GAP_SECONDS_MAX}
                        table.add(
                            f"{what}: longest gap, s; {client}", f"{gap:.1f}", **(goal if balancer is haproxy else {})
                        )
        haproxy.wait_until_all_nodes_are_used()
        errors, kill_count = balancers.failed_starts(haproxy, start_count)
        for error in errors:
            say(error)
        what = f"failed starts of conclave run, of {start_count} during {kill_count} kills"
        table.add(what, str(len(errors)), goal="0", met=not errors)
