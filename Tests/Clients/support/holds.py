"""States holds through the API, as `conclave run` and the agent do."""

from __future__ import annotations

import secrets
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any

from support.node import Node, with_options
from support.wire import Answer

# The setting `hold-renew-seconds` of test nodes. A hold lapses after three periods.
RENEW_SECONDS = int(Node.test_settings["CONCLAVE_HOLD_RENEW_SECONDS"])
LAPSE_SECONDS = 3 * RENEW_SECONDS


class Hold:
    """One process's hold. `credentials` are an access key or a session as IAM and STS return them; default: the root."""

    def __init__(
        self,
        node: Node,
        *versions: tuple[str, str],
        credentials: dict | None = None,
        host: str = "web-1",
        program: str = "gunicorn",
        follows_at_once: bool = False,
    ) -> None:
        self.node = node
        self.credentials = credentials
        # Pairs of an ARN and a version ID.
        self.versions = list(versions)
        self.members = {
            "HoldId": secrets.token_hex(16),
            "Host": host,
            "Program": program,
            "FollowsAtOnce": follows_at_once,
        }

    def send(self, node: Node | None = None, *, region: str | None = None, **members: Any) -> Answer:
        node = node or self.node
        signer = with_options(node.signer, region=region) if region else node.signer
        signed = []
        if key := self.credentials:
            signer = with_options(signer, access_key_id=key["AccessKeyId"], secret_access_key=key["SecretAccessKey"])
            signed = [("X-Amz-Security-Token", key["SessionToken"])] if "SessionToken" in key else []
        versions = [{"ARN": arn, "VersionId": version} for arn, version in self.versions]
        return node.call("HoldSecrets", {**self.members, "Versions": versions, **members}, by=signer, signed=signed)

    def state(self, node: Node | None = None) -> Hold:
        answer = self.send(node)
        assert answer.status == 200, answer.body
        return self

    def release(self, node: Node | None = None) -> None:
        self.versions = []
        self.state(node)

    @contextmanager
    def renewed(self) -> Iterator[Hold]:
        """States the hold, and renews it until the block ends. It then lapses, unless it is released."""
        self.state()
        has_ended = threading.Event()

        def renew() -> None:
            while not has_ended.wait(1):
                # The test may have stopped the node.
                with suppress(OSError, EOFError, AssertionError):
                    self.send()

        thread = threading.Thread(target=renew)
        thread.start()
        try:
            yield self
        finally:
            has_ended.set()
            thread.join()
