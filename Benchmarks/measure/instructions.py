"""Compares the instructions of a read and a write on one node with those of another executable.

Two things would make the count depend on the machine's load. The size of batches is fixed by pausing the node while
each burst of requests arrives. Timers fire equally often in both nodes, since the nodes get their bursts in turns, and
the work of an idle node is subtracted.
"""

from __future__ import annotations

import subprocess
import time
import uuid
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

from support.node import Node, executable
from support.wire import Connection

from .compare import LATEST_RELEASE, add_ratio, alternate, single_node
from .fleet import policy
from .load import LoadFailed, create_secrets, load_all, secret_name, value
from .table import Table, say
from .valgrind import Valgrind

OPERATIONS = ("GetSecretValue", "PutSecretValue")
SECRETS = 1_024
CONNECTIONS = 16
# For each round. Kept small, since valgrind slows a node down about fiftyfold.
BURSTS = {"GetSecretValue": 64, "PutSecretValue": 32}
WARM_UP_BURSTS = 4
# The time for the commit and the anchor that follow a load.
SETTLE_SECONDS = 6
IDLE_SECONDS = 10
START_SECONDS = 300
# The goal and the floor beside `LATEST_RELEASE`.
TARGETS = {"GetSecretValue": (0.85, 0.97), "PutSecretValue": (0.75, 0.9)}
# The goal beside any other executable.
RATIO_MAX = 1.02


class CountedNode:
    """A node under valgrind, and its client."""

    def __init__(self, node: Node, tool: Valgrind) -> None:
        """Fills the running node, and then restarts it under valgrind."""
        self._node = node
        self._report = node.directory / "valgrind.log"
        self._signer = node.signer
        self._headers: list[tuple[str, str]] = []
        self._value = value()
        self._sent = 0
        create_secrets(node, range(SECRETS))
        # The day's first read of a secret also writes its access date, and DescribeSecret waits for that.
        load_all(node, "GetSecretValue", [{"SecretId": secret_name(number)} for number in range(SECRETS)])
        node.client().describe_secret(SecretId=secret_name(0))
        self._assume_role()
        node.stop()
        tool.start(node, self._report, wait=False)
        self._connections: list[Connection] = []
        self._counted = 0
        self._counted_at = time.monotonic()

    def _assume_role(self) -> None:
        iam = self._node.client(service="iam")
        user = iam.create_user(UserName="launcher")["User"]["Arn"]
        trust = policy({"Principal": {"AWS": user}, "Action": "sts:AssumeRole"})
        role = iam.create_role(RoleName="team", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
        actions = [f"secretsmanager:{operation}" for operation in OPERATIONS]
        rights = policy({"Action": actions, "Resource": "arn:aws:secretsmanager:*:*:secret:size/*"})
        iam.put_role_policy(RoleName="team", PolicyName="own-folder", PolicyDocument=rights)
        key = iam.create_access_key(UserName="launcher")["AccessKey"]
        sts = self._node.client(
            service="sts", aws_access_key_id=key["AccessKeyId"], aws_secret_access_key=key["SecretAccessKey"]
        )
        key = sts.assume_role(RoleArn=role, RoleSessionName="application")["Credentials"]
        self._signer = replace(self._signer, access_key_id=key["AccessKeyId"], secret_access_key=key["SecretAccessKey"])
        self._headers = [("X-Amz-Security-Token", key["SessionToken"])]

    def _request(self, operation: str) -> bytes:
        self._sent += 1
        members = {"SecretId": secret_name(self._sent % SECRETS)}
        if operation == "PutSecretValue":
            members |= {"ClientRequestToken": str(uuid.uuid4()), "SecretString": self._value}
        return bytes(self._node.sign(operation, members, by=self._signer, signed=self._headers).render())

    def connect(self, stack: ExitStack) -> None:
        self._node.wait_for_start((self._node.data / "address").exists, START_SECONDS)
        self._node.wait_until_serving()
        for _ in range(CONNECTIONS):
            self._connections.append(stack.enter_context(self._node.connect(timeout=60)))
            # The node soon closes a connection that has sent no request.
            self._connections[-1].exchange(self._request("GetSecretValue"))

    def send_burst(self, operation: str, is_warm_up: bool) -> None:
        requests = [self._request(operation) for _ in self._connections]
        self._node.pause()
        try:
            for connection, request in zip(self._connections, requests):
                connection.send(request)
        finally:
            self._node.resume()
        for connection in self._connections:
            answer = connection.read_answer()
            # The first requests may time out while valgrind translates their code.
            if answer.status != 200 and not (is_warm_up and answer.status >= 500):
                raise LoadFailed(f"{operation} failed under valgrind: {answer}")

    def count(self) -> tuple[int, float]:
        """Returns the instructions and the seconds since the previous call."""
        began, self._counted_at = self._counted_at, time.monotonic()
        before, self._counted = self._counted, Valgrind.counted_so_far(self._node, self._report)
        return self._counted - before, self._counted_at - began


def measure_instructions(
    table: Table,
    place: Path,
    *,
    instructions: Path | None,
    rounds: int,
    beside: Path | None = None,
) -> None:
    """Compares with `instructions`, or else with `beside`."""
    other = instructions or beside
    assert other, "options.py requires one of the two"
    version = subprocess.check_output([other, "--version"], text=True).strip()
    tool = Valgrind(place)
    nodes: list[CountedNode] = []

    def run(operation: str, bursts: int, is_warm_up: bool = False) -> list[tuple[int, float]]:
        alternate(nodes, lambda node: node.send_burst(operation, is_warm_up), bursts)
        time.sleep(SETTLE_SECONDS)
        return [node.count() for node in nodes]

    with ExitStack() as stack:
        for number, program in enumerate([executable(), str(other)]):
            binary = tool.prepare(program, number)
            running = single_node(place / f"node-{number}", 1, binary=binary, has_trail=True)
            nodes.append(CountedNode(stack.enter_context(running), tool))
        for node in nodes:
            node.connect(stack)
        for operation in OPERATIONS:
            run(operation, WARM_UP_BURSTS, is_warm_up=True)
        time.sleep(IDLE_SECONDS)
        idle_rates = [count / seconds for count, seconds in map(CountedNode.count, nodes)]
        for operation in OPERATIONS:
            # One long interval, since periodic work is too uneven for several short ones.
            bursts = rounds * BURSTS[operation]
            say(f"{operation} under valgrind, {bursts * CONNECTIONS:,} times")
            results = []
            for idle_rate, (count, seconds) in zip(idle_rates, run(operation, bursts)):
                results.append([(count - idle_rate * seconds) / (bursts * CONNECTIONS)])
                say(f"  subtracted {idle_rate * seconds / count:.0%} as idle work")
            what = f"{operation}: instructions a request; peer {other.name} {version}"
            goal, floor = TARGETS[operation] if version == LATEST_RELEASE else (RATIO_MAX, None)
            add_ratio(table, what, results[0], results[1], goal, floor, digits=3)
