"""Clients that watch for changes: over the API, and as `conclave secret watch`."""

from __future__ import annotations

import json
import signal
import subprocess
from pathlib import Path
from typing import Any

from support.keys import Identity
from support.metrics import metrics
from support.node import Node, executable, with_options
from support.waiting import wait_for
from support.wire import Answer


class Watcher:
    """A WatchSecrets client that keeps its cursor between calls."""

    def __init__(self, node: Node, who: Identity | None = None, **members: Any) -> None:
        self.node = node
        self.who = who
        self.members = members
        first = self.poll()
        assert (first.status, first.json.get("Changes"), first.json.get("ReadAgain")) == (200, [], True), first.body
        self.members["Cursor"] = first.json["Cursor"]

    def request(self, **more: Any) -> bytes:
        signer = with_options(self.node.signer, service="conclave")
        signed = [("X-Amz-Target", "Conclave.WatchSecrets")]
        if self.who:
            key = self.who.credentials
            signer = with_options(signer, access_key_id=key["AccessKeyId"], secret_access_key=key["SecretAccessKey"])
            signed += [("X-Amz-Security-Token", key["SessionToken"])] if "SessionToken" in key else []
        return self.node.sign(None, {"WaitSeconds": 0, **self.members, **more}, by=signer, signed=signed).render()

    def poll(self, **more: Any) -> Answer:
        return self.node.send(self.request(**more))

    def begin(self, seconds: int = 60, *, heartbeats_for: int = 0) -> Any:
        """Starts a long poll, and returns its connection once the node counts the call as waiting."""
        before = watcher_count(self.node)
        connection = self.node.connect()
        extended = {"ExtendedWaitSeconds": heartbeats_for} if heartbeats_for else {}
        request = self.request(WaitSeconds=seconds, **extended)
        connection.send(asking_for_heartbeats(request) if heartbeats_for else request)
        wait_for(lambda: watcher_count(self.node) > before, 30, "the call to wait")
        return connection

    def read_changes(self, answer: Answer) -> list[dict]:
        assert answer.status == 200 and "ReadAgain" not in answer.json, answer.body
        self.members["Cursor"] = answer.json["Cursor"]
        return answer.json["Changes"]

    def finish(self, connection: Any) -> list[dict]:
        with connection:
            return self.read_changes(connection.read_answer())

    def names(self) -> list[str]:
        """Returns the names of the secrets that changed since the last call. Deleted secrets have a "-" prefix."""
        return [("-" if change.get("Deleted") else "") + change["Name"] for change in self.read_changes(self.poll())]


def asking_for_heartbeats(request: bytes) -> bytes:
    return request.replace(b"\r\n", b"\r\nConnection: conclave-heartbeat\r\n", 1)


def watcher_count(node: Node) -> float:
    return metrics(node)["conclave_watchers"]


SECONDS = 30


class WatchProcess:
    """A running command whose standard output and log are written to files."""

    def __init__(self, folder: Path, environment: dict, *arguments: object) -> None:
        folder.mkdir()
        self.output = folder / "output"
        self.log = folder / "log"
        with open(self.output, "w") as output, open(self.log, "w") as log:
            self.process = subprocess.Popen(
                [executable(), *map(str, arguments)],
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=log,
            )

    def wait_for_log_text(self, text: str, count: int = 1) -> None:
        def is_logged() -> bool:
            assert self.process.poll() is None, self.log.read_text()
            return self.log.read_text().count(text) >= count

        wait_for(is_logged, SECONDS, f"'{text}' in the log")

    def lines(self, count: int) -> list[str]:
        wait_for(lambda: self.output.read_text().count("\n") >= count, SECONDS, f"{count} lines")
        return self.output.read_text().splitlines()

    def events(self, count: int) -> list[dict]:
        return [json.loads(line) for line in self.lines(count)]

    def stop(self) -> None:
        self.process.send_signal(signal.SIGTERM)
        assert self.process.wait(SECONDS) == 0, self.log.read_text()
