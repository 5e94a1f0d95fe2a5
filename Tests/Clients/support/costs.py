"""Measures what one call costs a node while another client reads: memory, and CPU time relative to a calibration
workload.
"""

from __future__ import annotations

import resource
import select
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any, Callable

import botocore.session
from botocore.auth import SigV4Auth
from botocore.awsrequest import create_request_object, prepare_request_dict
from botocore.credentials import Credentials
from botocore.serialize import create_serializer

from harness.program import is_quick_build
from support.node import Node, executable, new_name, new_value
from support.signing import SignedRequest, Signer
from support.wire import Answer

MIB = 1 << 20
# The limit of "about 50 ms", with headroom for machines with shared CPU caches.
HOLD_SECONDS = 0.075
# How many times longer a quick build may hold an event loop. Its slowest call takes 10 times HOLD_SECONDS on fast
# cores, and slow ones need twice as long.
QUICK_BUILD_SLOWNESS = 25
CALL_BYTES = 100 * MIB
# The calibration workload: this many TLS handshakes with P-384 take an event loop this long on the machine that
# HOLD_SECONDS is set for.
HANDSHAKES = 20
CALIBRATION_SECONDS = 0.07
# A slower machine gets more time, up to this factor. Beyond that, the calibration workload itself may have regressed.
SLOWNESS_MAX = 2.5


@cache
def hold_seconds_max() -> float:
    return HOLD_SECONDS * (QUICK_BUILD_SLOWNESS if is_quick_build(executable()) else 1)


@cache
def model(service: str) -> Any:
    return botocore.session.get_session().get_service_model(service)


def request(node: Node, key: dict, service: str, operation: str, members: dict) -> SignedRequest:
    """Serializes and signs a request as botocore does, but without parameter validation."""
    description = model(service).operation_model(operation)
    parts = create_serializer(model(service).protocol, include_validation=False).serialize_to_request(
        members, description
    )
    prepare_request_dict(parts, node.endpoint)
    unsigned = create_request_object(parts)
    SigV4Auth(Credentials(key["AccessKeyId"], key["SecretAccessKey"]), service, node.region).add_auth(unsigned)
    ready = unsigned.prepare()
    body = ready.body.encode() if isinstance(ready.body, str) else ready.body or b""
    headers = {"Host": node.host, **ready.headers, "Content-Length": len(body)}
    return SignedRequest(ready.method, ready.url.removeprefix(node.endpoint), list(headers.items()), body)


def signer(node: Node, key: dict, service: str) -> Signer:
    return Signer(key["AccessKeyId"], key["SecretAccessKey"], node.region, service)


def start_capped(node: Node) -> Node:
    """Starts the node with 1 GiB of memory and one event loop, so that a call that blocks the loop blocks
    every client.
    """
    return node.start(
        options=("--event-loops", "1"), preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_DATA, (1 << 30, 1 << 30))
    )


@dataclass
class Cost:
    answer: Answer
    # The most CPU time that one event loop spent between two reads by the other client.
    hold_seconds: float
    # The node's largest memory growth, sampled at each of those reads.
    byte_count: int
    # How many times longer than usual the calibration workload took right after the call.
    slowness: float = 1

    @property
    def is_within_limits(self) -> bool:
        return self.hold_seconds <= hold_seconds_max() * self.slowness and self.byte_count <= CALL_BYTES

    def __str__(self) -> str:
        held = f"{self.hold_seconds * 1000:.0f} ms of {hold_seconds_max() * self.slowness * 1000:.0f} allowed"
        return f"held an event loop for {held} and took {self.byte_count // MIB} MiB (status {self.answer.status})"


class Meter:
    """Sends a call in chunks, and reads a secret on another connection after each chunk and until the answer
    arrives.
    """

    def __init__(self, node: Node) -> None:
        self.node = node
        self._secret = new_name()
        self._value = new_value()
        node.client().create_secret(Name=self._secret, SecretString=self._value)
        threads = Path(f"/proc/{node.pid}/task").iterdir()
        self._loops = [
            thread / "schedstat" for thread in threads if (thread / "comm").read_text().startswith("NIO-ELT")
        ]
        assert self._loops

    def _seconds(self) -> list[float]:
        return [int(loop.read_text().split()[0]) / 1e9 for loop in self._loops]

    def _calibration_seconds(self) -> float:
        """Times TLS handshakes. They are mostly OpenSSL's work, so node settings and Conclave's code barely affect
        their cost.
        """
        context = self.node.tls_context()
        context.set_ecdh_curve("secp384r1")
        before = self._seconds()
        for _ in range(HANDSHAKES):
            self.node.connect(context=context).close()
        return max(now - then for now, then in zip(self._seconds(), before))

    def _once(self, call: SignedRequest) -> Cost:
        data = memoryview(call.render())
        with self.node.connect(timeout=120) as connection:
            # This exchange consumes the remaining TLS messages, so that a readable socket means the answer has arrived.
            connection.exchange(self.node.sign("GetRandomPassword", {}).render())
            seconds = self._seconds()
            memory = self.node.memory()
            hold = 0.0
            grown = 0
            is_answered = False
            while not is_answered:
                connection.send(data[:MIB])
                data = data[MIB:]
                is_answered = not data and bool(select.select([connection.socket], [], [], 0.002)[0])
                assert self.node.call("GetSecretValue", {"SecretId": self._secret}).json["SecretString"] == self._value
                before = seconds
                seconds = self._seconds()
                hold = max(hold, *(now - then for now, then in zip(seconds, before)))
                grown = max(grown, self.node.memory() - memory)
            return Cost(connection.read_answer(), hold, grown)

    def cost(self, make: Callable[[], SignedRequest]) -> Cost:
        """Measures up to four times, and returns the first result within the limits, or else the last.

        If this process is descheduled, several short event loop iterations count as one, which can only inflate the
        result.
        """
        for _ in range(4):
            cost = self._once(make())
            if cost.hold_seconds > hold_seconds_max():
                cost.slowness = min(max(self._calibration_seconds() / CALIBRATION_SECONDS, 1), SLOWNESS_MAX)
            if cost.is_within_limits:
                break
        return cost
