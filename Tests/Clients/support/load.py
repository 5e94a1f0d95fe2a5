"""Clients that work while a cluster changes."""
from __future__ import annotations

import threading
from typing import Any, Optional

from support.cluster import Cluster
from support.marks import IS_LONG
from support.node import START_SECONDS, new_name, new_value
from support.waiting import wait_for

CLIENTS = 4
# Between two steps of a client. Without a pause, the clients take all processor time from the tests beside them.
PAUSE_SECONDS = 0 if IS_LONG else 0.15


class Load:
    """Each client writes a secret, reads it back, and goes on to the next. With the retries of boto3 no call may fail, and every read shows
    what was written last, whichever node answers."""

    def __init__(self, cluster: Cluster) -> None:
        # What was acknowledged: values by name.
        self.written: dict = {}
        self._cluster = cluster
        self._is_over = threading.Event()
        self._error: Optional[BaseException] = None
        self._threads = [threading.Thread(target=self._work, daemon=True) for _ in range(CLIENTS)]
        for thread in self._threads:
            thread.start()

    def _work(self) -> None:
        try:
            client = self._cluster.client()
            while not self._is_over.wait(PAUSE_SECONDS):
                self._step(client, new_name("load/"))
        except BaseException as error:  # noqa: BLE001 - told by `goes_on` and `end`
            self._error = error

    def _step(self, client: Any, name: str) -> None:
        first, second = new_value(), new_value()
        client.create_secret(Name=name, SecretString=first)
        self._read(client, name, first)
        client.put_secret_value(SecretId=name, SecretString=second)
        self._read(client, name, second)
        self.written[name] = second

    @staticmethod
    def _read(client: Any, name: str, value: str) -> None:
        assert client.get_secret_value(SecretId=name)["SecretString"] == value, f"{name} does not have the value that was written last"

    def goes_on(self) -> None:
        """Waits until clients have finished more than what they are at now."""
        wanted = len(self.written) + 2 * CLIENTS
        wait_for(lambda: self._error or len(self.written) >= wanted, START_SECONDS, "clients to be served")
        self._tell()

    def _tell(self) -> None:
        if self._error:
            raise self._error

    def end(self) -> None:
        """Everything that was acknowledged is there."""
        self._is_over.set()
        for thread in self._threads:
            thread.join()
        self._tell()
        client = self._cluster.client()
        for name, value in self.written.items():
            self._read(client, name, value)
