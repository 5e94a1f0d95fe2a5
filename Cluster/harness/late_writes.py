"""A pause that checks the deadline of writes (`spec/raft.md` C14)."""

from __future__ import annotations

import threading
import time
import uuid

from .accounts import Caller
from .clients import Answer, Endpoints
from .nemesis import Pause
from .program import Refused
from .system import NotInTime

# A write enters a leader's log this soon after it reached a node, or never.
DEADLINE_SECONDS = 15
# For the request to get from the client to the node's socket.
SENDING_SECONDS = 1


class LongPause(Pause):
    """SIGSTOP for longer than the deadline of a write that waits in the node's socket."""

    name = "long-pause"
    weight = 1
    hold = (17, 25)
    nodes_min = 3
    _is_overwritten = False

    def begin(self) -> str:
        self.paused = self.one()
        (self._node,) = self.paused
        self._endpoints = Endpoints([self.cluster.clients_file], 1)
        self._others = [slot for slot in self._endpoints.nodes() if slot != self._node.slot]
        self._secret = f"late/{uuid.uuid4()}"
        # This also opens the connection, which a stopped node could not accept.
        if self._endpoints.call(self._node.slot, "create_secret", Name=self._secret).kind != "ok":
            raise Refused(f"{self._node} takes no write")
        self._node.pause()
        self._sent_at = time.monotonic()
        threading.Thread(target=self._put, args=(self._node.slot, "abandoned"), daemon=True).start()
        return f"SIGSTOP to {self._node}, and a write into its socket"

    def end(self) -> None:
        # The schedule may end a fault early.
        if time.monotonic() - self._sent_at > DEADLINE_SECONDS + SENDING_SECONDS:
            self._is_overwritten = self._put(self.rng.choice(self._others), "later").kind == "ok"
        super().end()

    def check(self) -> list[str]:
        if not self._is_overwritten:
            return []
        try:
            value = Caller(self.cluster).call_with_retries("get_secret_value", SecretId=self._secret)["SecretString"]
        except NotInTime as timeout:
            return [str(timeout)]
        if value == "later":
            return []
        return [f"a write to {self._secret} through {self._node} overtook one that began {DEADLINE_SECONDS} s later"]

    def _put(self, slot: int, value: str) -> Answer:
        return self._endpoints.call(slot, "put_secret_value", SecretId=self._secret, SecretString=value)
