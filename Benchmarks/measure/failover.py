"""Measures how long each kind of client cannot read after the name has moved to a standby."""

from __future__ import annotations

import time
from contextlib import ExitStack
from pathlib import Path

from support.ci_repositories import SECRET
from support.failover import FailoverSite
from support.failover_clients import PERSON, SDK_WITH_ROLE, FailoverClients

from .table import Table, say

GAP_SECONDS_MAX = 5
# Long enough for HAProxy and every watcher to give up on the primary.
OUTAGE_SECONDS = 15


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
