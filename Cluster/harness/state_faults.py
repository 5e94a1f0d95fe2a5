"""Faults in a node's state file. No command undoes them."""

from __future__ import annotations

import struct

from .nemesis import Abilities, Fault
from .node import Node
from .program import Refused
from .state_file import StateFile
from .system import wait_for

REPAIR_SECONDS = 60


class DamageState(Fault):
    """Flips a bit or zeroes a page in the state file, under the running node or while it is down. The node must repair
    itself.
    """

    name = "damage-state"
    hold = (0, 0)
    # A second fault could remove the intact node that the repair copies from.
    is_alone = True
    nodes_min = 3

    def begin(self) -> str:
        node = self.one()[0]
        is_killed = self.rng.random() < 0.5
        if not (node.data / "state" / "data.mdb").exists():
            raise Refused("the node has no state file")
        # Remove the damage record: a node that is damaged twice within a day stays out of the cluster.
        (node.data / "state-damage").unlink(missing_ok=True)
        self.cluster.damaged.add(node.slot)
        stop, resume = (node.kill, node.start) if is_killed else (node.pause, node.resume)
        stop()
        try:
            file = StateFile(node.data)
            # A running node would not read the other tables until its daily verification.
            what = file.damage_at_random(self.rng) if is_killed else self._damage_secrets(file)
        except (struct.error, StopIteration) as error:
            raise Refused(f"the state file has nothing to damage: {error!r}") from error
        finally:
            resume()
        wait_for(lambda: self._is_repaired(node), REPAIR_SECONDS, f"{node} to repair its state ({what})", every=0.2)
        return f"{what} of {node}, {'while it is down' if is_killed else 'while it runs'}; it has repaired itself"

    def _damage_secrets(self, file: StateFile) -> str:
        if self.rng.random() < 0.5:
            for page in file.pages["secrets"]:
                file.zero(page)
            return "zeroes in secrets"
        for row in file.rows["secrets"]:
            file.flip_key(row, 7)
        return "keys in secrets"

    def _is_repaired(self, node: Node) -> bool:
        record = node.data / "state-damage"
        return record.exists() and '"repair"' in record.read_text() and node.is_healthy


class HangState(Fault):
    """Syncs of the state file do not return, while those of the log do."""

    name = "hang-state"
    hold = (3, 12)
    nodes_min = 3

    @classmethod
    def hindrance(cls, abilities: Abilities) -> str:
        return abilities.hang_state

    def begin(self) -> str:
        node = self.one()[0]
        assert node.hang_trigger
        self.trigger = node.hang_trigger
        self.trigger.touch()
        return f"the state of {node} hangs"

    def end(self) -> None:
        self.trigger.unlink(missing_ok=True)
