"""Every command that uses the API fails over to the next node, and repeats only requests that are safe to repeat."""

from __future__ import annotations

import itertools
import json
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from harness.network import free_ports
from support.agent import FakeCluster
from support.api_commands import COMMANDS, Client
from support.hosts import can_change_hosts, with_hosts
from support.marks import LONG, long_cases
from support.node import Node, executable, plain_environment
from support.operator import conclave, refusal
from support.relay import relay
from support.sign_in import ScriptedProvider, enable

pytestmark = pytest.mark.about("kernel", "everyday", "import", "login", "runner")


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple]:
    node = Node(
        tmp_path_factory.mktemp("failover"), options=["--snapshot-directory", str(tmp_path_factory.mktemp("snapshots"))]
    )
    with ScriptedProvider(tmp_path_factory.mktemp("provider")) as provider, socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        try:
            node.init()
            enable(node.start(), provider)
            done = conclave("sign-in", "grant", "--group", "staff", "--role", "staff", **node.client_environment())
            assert done.returncode == 0, done.stderr
            yield node, provider, f"https://127.0.0.1:{reserved.getsockname()[1]}"
        finally:
            node.end()


@pytest.fixture
def client(servers: tuple, tmp_path: Path) -> Client:
    return Client(*servers, tmp_path)


# One command of each kind: a query, a read, a write without a token, IAM, an import, and the sign-in.
QUICK = ["status", "secret get", "secret delete", "access grant", "import env", "login"]


def api_commands(command: dict, path: tuple = ()) -> Iterator[str]:
    """Yields the commands that take a cluster's address and a profile."""
    flags = {name["name"] for argument in command.get("arguments", []) for name in argument.get("names", [])}
    if {"endpoint-url", "profile"} <= flags:
        yield " ".join(path)
    for subcommand in command.get("subcommands", []):
        yield from api_commands(subcommand, (*path, subcommand["commandName"]))


@LONG
def test_every_command_that_uses_the_api_is_listed() -> None:
    program = json.loads(subprocess.check_output([executable(), "--experimental-dump-help"]))["command"]
    # `connection` is the help topic that explains these options.
    assert sorted(api_commands(program)) == sorted([*COMMANDS, "connection"])


@pytest.mark.parametrize("command", [*QUICK, *long_cases(*(name for name in COMMANDS if name not in QUICK))])
def test_command_works_with_the_first_node_dead(client: Client, command: str) -> None:
    assert COMMANDS[command](client)


@pytest.mark.parametrize(
    "command", ["run", *long_cases(*QUICK, "agent run", "agent credentials", "function runner", "secret watch")]
)
def test_command_works_with_one_endpoint_that_drops_its_first_two_connections(
    servers: tuple, tmp_path: Path, command: str
) -> None:
    node, provider, _ = servers
    counter = itertools.count()
    with relay(node.port, is_cut=lambda: next(counter) < 2) as port:
        balancer = f"https://127.0.0.1:{port}"
        client = Client(node, provider, balancer, tmp_path)
        client.endpoints["CONCLAVE_ENDPOINTS"] = client.variables["CONCLAVE_ENDPOINTS"] = balancer
        assert COMMANDS[command](client)


@LONG
def test_a_connection_closed_in_the_handshake_is_explained(client: Client) -> None:
    with relay(client.node.port, drops=lambda _: True) as port:
        done = conclave(
            "status", "--endpoint-url", f"https://127.0.0.1:{port}", **client.variables | {"CONCLAVE_ENDPOINTS": ""}
        )
    assert done.returncode == 3 and "closed the connection during the TLS handshake" in done.stderr, done.stderr


def test_a_list_of_nodes_works_as_a_flag_and_in_the_aws_variable(client: Client) -> None:
    nodes = client.endpoints["CONCLAVE_ENDPOINTS"]
    assert "leader" in client("cluster", "status", "--endpoint-url", nodes, CONCLAVE_ENDPOINTS="")
    assert "leader" in client("cluster", "status", AWS_ENDPOINT_URL=nodes, CONCLAVE_ENDPOINTS="")


@LONG
def test_stopped_node_in_the_variable_falls_back_to_the_listed_nodes(client: Client, tmp_path: Path) -> None:
    stopped = str(tmp_path)
    assert "leader" in client("cluster", "status", CONCLAVE_DATA_DIR=stopped)
    client("cluster", "status", "--data-dir", stopped, statuses=(3,))
    client("cluster", "status", CONCLAVE_DATA_DIR=stopped, CONCLAVE_ENDPOINTS="", statuses=(3,))


@LONG
def test_whoami_names_the_node_that_answered(client: Client) -> None:
    assert f"Cluster:  {client.node.endpoint} in" in client("whoami")


def test_status_names_each_node_if_all_are_dead(client: Client) -> None:
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        nodes = [client.endpoints["AWS_ENDPOINT_URL"], f"https://127.0.0.1:{reserved.getsockname()[1]}"]
        done = conclave("status", "--endpoint-url", ",".join(nodes), **client.variables)
    assert done.returncode == 3 and all(f"no answer from {node}" in done.stderr for node in nodes)


class ScriptedNode(FakeCluster):
    """Records each request. `respond` gets its operation, and returns a status, or None to close the connection."""

    def __init__(self, folder: Path, like: FakeCluster | None = None, **options: Any) -> None:
        super().__init__(folder, like, **options)
        self.respond: Callable[[str], int | None] = lambda _: 200
        self.bodies: dict[str, list[str]] = {}

    def answer(self, headers: Any, body: str) -> tuple[int, str]:
        operation = headers.get("x-amz-target", "GetCallerIdentity").rpartition(".")[2]
        self.bodies.setdefault(operation, []).append(body)
        if status := self.respond(operation):
            return status, json.dumps({"Name": "db", "ARN": "arn", "VersionId": "v"})
        raise ConnectionAbortedError


@pytest.fixture
def pair(tmp_path: Path) -> Iterator[tuple[ScriptedNode, ScriptedNode]]:
    first = ScriptedNode(tmp_path)
    second = ScriptedNode(tmp_path, like=first)
    yield first, second
    first.end()
    second.end()


def run_on(pair: tuple[ScriptedNode, ScriptedNode], *arguments: str) -> subprocess.CompletedProcess:
    nodes = ",".join(node.environment["AWS_ENDPOINT_URL"] for node in pair)
    key = {"AWS_ACCESS_KEY_ID": "AKIATEST", "AWS_SECRET_ACCESS_KEY": "test"}
    return conclave(*arguments, "--endpoint-url", nodes, **pair[0].environment, **key)


@pytest.mark.parametrize("status", [None, 503])
def test_a_write_without_a_token_is_sent_only_once(pair: tuple, status: int | None) -> None:
    first, second = pair
    first.respond = lambda operation: status if operation == "DeleteSecret" else 200
    assert "the change may have been made" in refusal(run_on(pair, "secret", "delete", "db"))
    assert len(first.bodies["DeleteSecret"]) == 1 and not second.bodies


def test_a_write_without_a_token_avoids_a_node_that_has_no_leader(pair: tuple) -> None:
    first, second = pair
    first.respond = lambda _: 503
    assert run_on(pair, "secret", "delete", "db").returncode == 0
    assert "DeleteSecret" not in first.bodies and len(second.bodies["DeleteSecret"]) == 1


def test_a_write_with_a_token_is_repeated_with_the_same_token(pair: tuple) -> None:
    first, second = pair
    first.respond = lambda operation: None if operation == "PutSecretValue" else 200
    assert run_on(pair, "secret", "set", "db", "--generate", "--force").returncode == 0
    tokens = [json.loads(node.bodies["PutSecretValue"][0])["ClientRequestToken"] for node in (first, second)]
    assert tokens[0] == tokens[1]


def test_a_read_gets_three_attempts_and_a_write_of_unknown_outcome_says_so(pair: tuple) -> None:
    node = pair[0]
    node.respond = lambda _: 503
    assert run_on((node,), "secret", "get", "db").returncode != 0
    assert len(node.bodies["GetSecretValue"]) == 3
    statuses = iter([500, 503, 503])
    node.respond = lambda operation: next(statuses) if operation == "PutSecretValue" else 200
    assert "500" in refusal(run_on((node,), "secret", "set", "db", "--generate", "--force"))
    assert len(set(node.bodies["PutSecretValue"])) == 1 and next(statuses, None) is None


def test_a_write_of_unknown_outcome_says_so_after_another_node_has_refused_it(pair: tuple) -> None:
    for node, status in zip(pair, (500, 503)):
        node.respond = lambda operation, status=status: status if operation == "PutSecretValue" else 200
    assert "500" in refusal(run_on(pair, "secret", "set", "db", "--generate", "--force"))


def test_a_cluster_that_is_not_there_is_reported_within_seconds(client: Client) -> None:
    started_at = time.monotonic()
    client("secret", "get", "db", statuses=(1,), CONCLAVE_ENDPOINTS="")
    assert time.monotonic() - started_at < 5


def has_ipv6() -> bool:
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        return False
    return True


@pytest.mark.skipif(not can_change_hosts(), reason="needs a mount namespace")
@pytest.mark.parametrize("fault", [503, *long_cases("closes", "hangs")])
def test_a_read_tries_every_address_of_a_name(tmp_path: Path, fault: int | str) -> None:
    """Whichever order the resolver chooses, only the fourth address that is tried works."""
    (port,) = free_ports(1)
    addresses = ["127.0.0.1", "127.0.0.2", "127.0.0.3", "::1" if has_ipv6() else "127.0.0.4"]
    hosts = tmp_path / "hosts"
    hosts.write_text("".join(f"{address} localhost\n" for address in addresses))
    called: list[str] = []

    def respond(node: ScriptedNode, address: str) -> int | None:
        called.append(address)
        if len(set(called)) == len(addresses):
            return 200
        if fault == "hangs" and len(called) == 1:
            node.responsive.clear()
        return None if fault == "closes" else 503

    with ExitStack() as stack:
        first = None
        for address in addresses:
            node = ScriptedNode(tmp_path, first, address=(address, port))
            stack.callback(node.end)
            node.respond = lambda _, node=node, address=address: respond(node, address)
            first = first or node
        key = {"AWS_ACCESS_KEY_ID": "AKIATEST", "AWS_SECRET_ACCESS_KEY": "test"}
        command = [executable(), "secret", "restore", "db", "--endpoint-url", f"https://localhost:{port}"]
        environment = plain_environment(**first.environment, **key)
        done = subprocess.run([*with_hosts(hosts), *command], env=environment, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    assert sorted(called[: len(addresses)]) == sorted(addresses)
