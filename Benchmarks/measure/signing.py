"""The processor time of a signature, beside Vault's transit engine."""

from __future__ import annotations

import base64
import hashlib
from contextlib import ExitStack
from pathlib import Path

from .compare import OURS, add_ratio, alternate, figure
from .fleet import TEAMS, Fleet, Store
from .fleet_peers import Vault
from .fleet_rows import start_peers
from .fleet_turn import LoadRunner
from .table import Table

VAULT_FLOOR = 0.5
CLIENTS = 63
DIGESTS = [base64.b64encode(hashlib.sha256(bytes([number])).digest()).decode() for number in range(TEAMS)]


def measure_signing(table: Table, place: Path, *, rounds: int, seconds: int) -> None:
    """Each team signs a digest with one P-256 key, on three nodes that keep an audit trail."""
    loader = LoadRunner(place, seconds)
    with ExitStack() as stack:
        fleet = Fleet(OURS, place / "conclave", stack, None, TEAMS)
        requests: dict[Store, list[bytes]] = {}
        for peer in start_peers(table, ["Vault"], place, stack, TEAMS):
            assert isinstance(peer, Vault)
            requests[peer] = peer.signing_requests(DIGESTS)
        requests = {fleet: fleet.signing_requests(DIGESTS), **requests}

        def cost(store: Store) -> float:
            shares = [requests[store]] * len(store.hosts)
            return loader.turn(store, shares, again=True, clients=CLIENTS).microseconds

        ours, *theirs = alternate(list(requests), cost, rounds)
    what = "a P-256 signature: processor time of all nodes, µs"
    if theirs:
        add_ratio(table, f"{what}; peer Vault", ours, theirs[0], floor=VAULT_FLOOR)
    else:
        table.add(what, figure(ours))
