"""Watchers that send each call, with their cursor, to a random node, and the writer of the secrets that they watch."""

from __future__ import annotations

import itertools
import json
import random
import threading
import time
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, Callable

from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from botocore.exceptions import BotoCoreError
from botocore.httpsession import URLLib3Session

from .bench import VALUE_PREFIX, number, token
from .clients import ANSWER_SECONDS, CONNECT_SECONDS, Answer, Endpoints
from .system import NotInTime, wait_for
from .watch_check import DELETED, WatchLog, WriteLog, compare

PREFIX = "watched/"
USER = "watcher"
WAIT_SECONDS = 1
# The pause between two writes, and after a failed call.
PAUSE_SECONDS = 0.15
# The maximum time for a healthy cluster to answer a call.
TIMEOUT_SECONDS = 20


class Stopped(Exception):
    """The run ended in the middle of a secret's lifecycle."""


def policy(effect: str, resource: str, **more: Any) -> str:
    statement = {"Effect": effect, "Action": "secretsmanager:GetSecretValue", "Resource": resource, **more}
    return json.dumps({"Version": "2012-10-17", "Statement": [statement]})


class Watcher:
    """A client of WatchSecrets. Not thread-safe."""

    def __init__(
        self, heard: WatchLog, clients_file: Path, key: Credentials, rng: random.Random, pause_seconds: float = 0
    ) -> None:
        """`pause_seconds` is the delay between calls, which lets changes accumulate after the cursor."""
        self.heard = heard
        self._clients_file = clients_file
        self._key = key
        self._rng = rng
        self._pause_seconds = pause_seconds
        self._cursor: dict[str, str] = {}
        self._session = URLLib3Session(
            verify=json.loads(clients_file.read_text())["ca_file"], timeout=(CONNECT_SECONDS, ANSWER_SECONDS)
        )

    def call(self, wait_seconds: int) -> dict[str, Any] | None:
        """Calls a random node. Returns its answer, or None if the call failed."""
        settings = json.loads(self._clients_file.read_text())
        request = AWSRequest(
            "POST",
            self._rng.choice(sorted(settings["endpoints"].values())),
            {"Content-Type": "application/x-amz-json-1.1", "X-Amz-Target": "Conclave.WatchSecrets"},
            json.dumps({"Prefixes": [PREFIX], "WaitSeconds": wait_seconds, **self._cursor}),
        )
        SigV4Auth(self._key, "conclave", settings["region"]).add_auth(request)
        try:
            response = self._session.send(request.prepare())
            answer: dict[str, Any] = json.loads(response.content)
        except (BotoCoreError, ValueError):
            return None
        if response.status_code != 200:
            return None
        if answer.get("ReadAgain") and self._cursor:
            self.heard.read_again.append(time.monotonic_ns())
        self.heard.changes += [
            (change["Name"], DELETED if change.get("Deleted") else number(change["VersionId"]))
            for change in answer["Changes"]
        ]
        self._cursor = {"Cursor": answer["Cursor"]}
        return answer

    def follow(self, end: threading.Event) -> None:
        while not end.is_set():
            end.wait(self._pause_seconds if self.call(WAIT_SECONDS) else PAUSE_SECONDS)

    def is_up_to_date(self) -> bool:
        answer = self.call(0)
        return answer is not None and not answer["Changes"]


class Writer:
    """Takes one secret after another through its lifecycle, retrying each call until a node acknowledges it."""

    def __init__(self, clients_file: Path, rng: random.Random, stop: threading.Event) -> None:
        self.secrets: dict[str, WriteLog] = {}
        self._manager = Endpoints([clients_file], 1)
        self._iam = Endpoints([clients_file], 1, "iam")
        self._rng = rng
        self._stop = stop
        # Whether an attempt for this secret has an unknown outcome, and so may still take effect later.
        self._has_unknown_outcome = False
        self._user = self._retry_until_answered(self._iam, "create_user", UserName=USER).response["User"]["Arn"]
        key = self._retry_until_answered(self._iam, "create_access_key", UserName=USER).response["AccessKey"]
        self.user_key = Credentials(key["AccessKeyId"], key["SecretAccessKey"])

    def _call(self, service: Endpoints, operation: str, **parameters: Any) -> Answer:
        return service.call(self._rng.choice(service.nodes()), operation, **parameters)

    def _retry_until_answered(self, service: Endpoints, operation: str, **parameters: Any) -> Answer:
        """Retries until the call succeeds or is refused. The cluster must be healthy."""

        def answers() -> list[Answer]:
            answer = self._call(service, operation, **parameters)
            return [answer] if answer.kind in ("ok", "refused") else []

        return wait_for(answers, TIMEOUT_SECONDS, f"an answer to {operation} for the watchers")[0]

    def _retry_until_success(self, service: Endpoints, operation: str, **parameters: Any) -> None:
        """Retries until the call succeeds. A refused deletion counts as success, since an earlier attempt has performed
        it.
        """
        while not self._stop.wait(PAUSE_SECONDS):
            answer = self._call(service, operation, **parameters)
            if answer.kind == "ok" or (answer.kind == "refused" and operation == "delete_secret"):
                return
            self._has_unknown_outcome |= answer.kind == "unknown"
        raise Stopped

    def _write(self, name: str, step: int, operation: str, **parameters: Any) -> None:
        self.secrets.setdefault(name, WriteLog()).called[step] = time.monotonic_ns()
        self._retry_until_success(self._manager, operation, **parameters)

    def _put(self, name: str, step: int) -> None:
        self._write(
            name,
            step,
            "put_secret_value",
            SecretId=name,
            SecretString=f"{VALUE_PREFIX}{step}",
            ClientRequestToken=token(step),
        )

    def _allow(self, name: str) -> None:
        """Allows the user to read this secret and no other."""
        document = policy("Allow", f"arn:aws:secretsmanager:*:*:secret:{name}-??????")
        self._retry_until_success(
            self._iam, "put_user_policy", UserName=USER, PolicyName="read", PolicyDocument=document
        )

    def _run_lifecycle(self, name: str) -> None:
        self._has_unknown_outcome = False
        self._allow(name)
        # A delayed grant would undo a revocation in IAM, but not an explicit Deny.
        is_grant_settled = not self._has_unknown_outcome
        self._write(name, 1, "create_secret", Name=name, SecretString=f"{VALUE_PREFIX}1", ClientRequestToken=token(1))
        first_hidden = self._rng.randint(2, 4)
        for step in range(2, first_hidden):
            self._put(name, step)
        if is_grant_settled and self._rng.random() < 0.5:
            self._allow("nothing")
        else:
            self._retry_until_success(
                self._manager,
                "put_resource_policy",
                SecretId=name,
                ResourcePolicy=policy("Deny", "*", Principal={"AWS": self._user}),
            )
        self.secrets[name].first_hidden = first_hidden
        self._put(name, first_hidden)
        ending = self._rng.choice([None, {"RecoveryWindowInDays": 7}, {"ForceDeleteWithoutRecovery": True}])
        # A delayed CreateSecret would recreate the secret after its deletion.
        if ending and not self._has_unknown_outcome:
            self._write(name, DELETED, "delete_secret", SecretId=name, **ending)

    def run(self) -> None:
        with suppress(Stopped):
            for count in itertools.count(1):
                self._run_lifecycle(f"{PREFIX}{count}")

    def settle(self) -> None:
        """Reads the final state of each secret. No request may still be in flight."""
        for name, secret in self.secrets.items():
            answer = self._retry_until_answered(self._manager, "describe_secret", SecretId=name)
            if answer.kind == "refused":
                secret.final = None if secret.first_hidden is None else DELETED
            elif "DeletedDate" in answer.response:
                secret.final = DELETED
            else:
                secret.final = next(
                    number(version)
                    for version, labels in answer.response["VersionIdsToStages"].items()
                    if "AWSCURRENT" in labels
                )


class WatchWorkload:
    """Runs the writer and its watchers, from the healthy cluster before the faults to the healed one after them."""

    def __init__(
        self,
        clients_file: Path,
        seed: str,
        stop: threading.Event,
        start_thread: Callable[[Callable[[], None]], threading.Thread],
    ) -> None:
        """Setting `stop` ends the writer."""
        settings = json.loads(clients_file.read_text())
        root = Credentials(settings["access_key_id"], settings["secret_access_key"])
        self._writer = Writer(clients_file, random.Random(f"{seed} writer"), stop)
        self._watchers = [
            Watcher(WatchLog("prompt"), clients_file, root, random.Random(f"{seed} prompt")),
            Watcher(WatchLog("slow"), clients_file, root, random.Random(f"{seed} slow"), pause_seconds=3),
            Watcher(
                WatchLog("revoked", is_revoked=True),
                clients_file,
                self._writer.user_key,
                random.Random(f"{seed} revoked"),
            ),
        ]
        self._end = threading.Event()
        self._catch_up()
        self._threads = [
            start_thread(self._writer.run),
            *(start_thread(partial(watcher.follow, self._end)) for watcher in self._watchers),
        ]

    def _catch_up(self) -> None:
        for watcher in self._watchers:
            wait_for(watcher.is_up_to_date, TIMEOUT_SECONDS, f"the watcher '{watcher.heard.name}' to be up to date")

    def end(self) -> None:
        self._end.set()

    def check(self) -> tuple[list[str], str]:
        """Returns the findings and a summary of what was checked. Call `end` first."""
        for thread in self._threads:
            thread.join()
        try:
            self._writer.settle()
            self._catch_up()
        except NotInTime as timeout:
            return [f"{timeout}, though all is healed"], "not checked"
        return compare([watcher.heard for watcher in self._watchers], self._writer.secrets)
