"""A live cluster: its nodes, clients that know all of them, and crashes underneath."""
from __future__ import annotations

import json
import random
import threading
import time
from pathlib import Path
from typing import Any, Callable, Optional, Sequence

from botocore.config import Config
from harness.group import NodeGroup
from harness.network import free_ports
from harness.program import Program

from support.node import START_SECONDS, Node, executable
from support.waiting import wait_for
from support.wire import Answer, Closed

# Of a call, the first included; SDKs count the same way.
ATTEMPTS = 8
# A node that was removed ends within this time, however many clients wait for its answers.
REMOVED_SECONDS = 15
# Done twice, this is refused the second time, and a client whose connection breaks cannot tell whether the first time counted.
NOT_REPEATABLE = ("UpdateSecretVersionStage", "CreateSecret")


class Cluster(NodeGroup[Node]):
    """To a test of the API it looks like one node. Every attempt of every call goes to a node drawn by lot, and to another one than the
    attempt before, as behind a load balancer."""

    health_timeout = START_SECONDS

    def __init__(self, directory: Path, binary: Optional[str] = None, options: Sequence[str] = ()) -> None:
        """`binary`: the program that nodes begin with, if not today's. Operators have today's. `options`: for each node."""
        self.directory = Path(directory)
        self.binary = binary
        self._options = options
        self.nodes: list[Node] = []
        # Held during a call that is not repeatable, and by who kills nodes underneath it.
        self.calm = threading.Lock()
        self.program = Program(Path(executable()))
        self._made = 0

    # -- its nodes

    def start(self, count: int = 3) -> "Cluster":
        """Makes the cluster. Every node votes when this returns."""
        first = self._place()
        first.init("--peer-listen", first.peer_address)
        self.nodes.append(first.start(same_port=True))
        for _ in range(count - 1):
            self.join()
        self.wait_until_healthy()
        return self

    def _place(self) -> Node:
        """A node with addresses that it keeps over restarts."""
        self._made += 1
        port, peer_port = free_ports(2)
        return Node(
            self.directory / f"node-{self._made}", port=port, peer_address=f"127.0.0.1:{peer_port}", log_level="info", binary=self.binary,
            options=self._options)

    def join(self, members: Sequence[str] = (), through: Sequence[str] = ()) -> Node:
        """A new node, which serves when this returns and soon votes. `members`: whom it asks, all if nobody is named; `through`: see `Node.start`."""
        node = self._place()
        node.secret_access_key = self.nodes[0].secret_access_key
        token = self.run_on_any_node(self.program.token)
        asked = ",".join(members or [member.peer_address for member in self.nodes])
        try:
            node.start(same_port=True, options=["--join", asked], environment={"CONCLAVE_JOIN_TOKEN": token}, through=through)
        except BaseException:
            node.end()
            raise
        self.nodes.append(node)
        return node

    def remove(self, node: Node) -> None:
        """Out of the cluster for ever; clients have not heard of it yet."""
        number = self.number(node)
        # Another one is asked: this one may end before it can answer.
        self.program.remove(next(other.data for other in self.nodes if other is not node and other.is_running), number)
        self.nodes.remove(node)
        wait_for(lambda: not node.is_running, REMOVED_SECONDS, f"{node.directory.name}, which was removed, to end by itself")

    def replace(self, dead: Node, new: Node) -> None:
        numbers = self.number(dead), self.number(new)
        self.run_on_any_node(lambda data: self.program.replace(data, *numbers))
        self.nodes.remove(dead)

    def run_on_any_node(self, command: Callable[[Path], Any]) -> Any:
        """What a node that runs answers to an operator. No second node is asked: tests must see the refusal."""
        return command(next(node.data for node in self.nodes if node.is_running))

    def all_nodes(self) -> list[Node]:
        return self.nodes

    def number(self, node: Node) -> int:
        return wait_for(lambda: self.member_id(node), START_SECONDS, f"{node} to be a member")

    def leader(self) -> Node:
        return wait_for(self.current_leader, START_SECONDS, "a leader")

    def leader_and_others(self) -> tuple[Node, list[Node]]:
        leader = self.leader()
        return leader, [node for node in self.nodes if node is not leader]

    def end(self) -> None:
        """However it stands: gone afterwards."""
        for node in self.nodes:
            if node.is_running:
                node.kill()
            node.end()

    # -- its clients

    def client(self, **options: Any) -> Any:
        """boto3 with more retries than it has by itself, and of the kind that takes LimitExceededException for an answer."""
        config = Config(
            retries={"mode": "legacy", "total_max_attempts": ATTEMPTS}, parameter_validation=options.pop("check_parameters", True),
            connect_timeout=10, read_timeout=30, max_pool_connections=50, proxies={})
        client = self.nodes[0].client(config=config, **options)
        events = client.meta.events
        for service in ("secrets-manager", "kms"):
            events.register_first(f"request-created.{service}", self._aim)
        for operation in NOT_REPEATABLE:
            events.register(f"before-call.secrets-manager.{operation}", self._begin_calm)
            events.register(f"after-call.secrets-manager.{operation}", self._end_calm)
            events.register(f"after-call-error.secrets-manager.{operation}", self._end_calm)
        return client

    def _aim(self, request: Any, **_: Any) -> None:
        """Called before each attempt is signed."""
        node = request.context["node"] = self._any_but(request.context.get("node"))
        request.url = f"{node.endpoint}/"

    def _any_but(self, last: Optional[Node]) -> Node:
        return random.choice([node for node in self.nodes if node is not last])

    def _begin_calm(self, params: dict, context: dict, **_: Any) -> None:
        # A CreateSecret with a value is repeatable, because its version keeps the request's token.
        if not json.loads(params["body"]).keys() & {"SecretString", "SecretBinary"}:
            context["holds_calm"] = self.calm.acquire()

    def _end_calm(self, context: dict, **_: Any) -> None:
        if context.pop("holds_calm", False):
            self.calm.release()

    def call(self, operation: Optional[str], members: Any, **options: Any) -> Answer:
        """One signed request by hand, with the same retries."""
        node = None
        for attempt in range(ATTEMPTS):
            node = self._any_but(node)
            try:
                answer = node.call(operation, members, **options)
            except (OSError, Closed):
                answer = None
            if answer is not None and answer.status < 500:
                return answer
            time.sleep(random.uniform(0, 0.1 * 2**attempt))
        raise AssertionError(f"{operation}: no answer after {ATTEMPTS} attempts, at last {answer}")

    def still_serves(self) -> None:
        assert self.call("GetRandomPassword", {}).status == 200


class Crashes(threading.Thread):
    """One node after the other is killed and comes back, until this is ended, but one at least. The others are a majority."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(daemon=True)
        self._cluster = cluster
        self._is_over = threading.Event()
        self._error: Optional[BaseException] = None

    def run(self) -> None:
        try:
            was_any_killed = False
            while not self._is_over.wait(random.uniform(0.5, 3)) or not was_any_killed:
                node = random.choice(self._cluster.nodes)
                assert node.is_running, f"{node.directory.name} has ended by itself ({node.process.returncode}):\n{node.log_tail()}"
                with self._cluster.calm:
                    node.kill()
                self._is_over.wait(random.uniform(0, 2))
                node.start(same_port=True)
                self._cluster.wait_until_healthy()
                was_any_killed = True
        except BaseException as error:  # noqa: BLE001 - told by `end`
            self._error = error

    def end(self) -> None:
        """Every node runs afterwards. Fails with what went wrong."""
        self._is_over.set()
        self.join()
        if self._error:
            raise self._error
