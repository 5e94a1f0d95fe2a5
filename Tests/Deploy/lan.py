"""Machines with addresses and DNS names of their own, on a bridge that reaches nothing else."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from harness.network import NamespaceNetwork
from machine import Machine
from support.company import isolated_network


class LAN:
    def __init__(self, network: NamespaceNetwork, names: Sequence[str]) -> None:
        slots = {name: slot for slot, name in enumerate(names, 1)}
        self.addresses = {name: network.add(slot).api.partition(":")[0] for name, slot in slots.items()}
        self._namespaces = {name: network.prefix(slot)[1].removeprefix("--net=") for name, slot in slots.items()}
        # The bridge's address, from which the test calls and at which it serves.
        self.own_address = self.addresses[names[0]].rpartition(".")[0] + ".254"

    def boot(self, machine: Machine, name: str) -> None:
        machine.append("/etc/hosts", "".join(f"{address} {host}\n" for host, address in self.addresses.items()))
        machine.boot(namespace=self._namespaces[name])


@contextmanager
def isolated_lan(names: Sequence[str]) -> Iterator[LAN]:
    """Moves this thread to a new network with one address for each name. The apt mirror is unreachable from there."""
    with isolated_network():
        network = NamespaceNetwork(f"{os.getpid():x}")
        try:
            yield LAN(network, names)
        finally:
            network.remove()
