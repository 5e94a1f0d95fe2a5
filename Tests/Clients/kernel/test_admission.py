"""Tests admission control: one caller's expensive calls neither exhaust a node's memory nor block other callers."""

from __future__ import annotations

import base64
import json
import random
import selectors
import shlex
import socket
import ssl
import threading
from collections import Counter, deque
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

import pytest

from support.audit import AUDITED, records
from support.costs import MIB, signer, start_capped
from support.findings import findings_with_code, wait_for_no_finding
from support.functions import make_role, zip_archive
from support.identities import client_with_credentials, document
from support.keys import Identity, new_account_root, user
from support.marks import IS_LONG, LONG
from support.metrics import metrics
from support.node import Node, new_name
from support.signing_keys import signing_key
from support.sockets import require_open_files
from support.waiting import wait_for
from support.wire import Answer, Closed, Connection

pytestmark = pytest.mark.about("kernel", "watch")

THROTTLED = "ThrottlingException"
TARGET_PREFIXES = {
    "conclave": "Conclave",
    "secretsmanager": "secretsmanager",
    "ssm": "AmazonSSM",
    "kms": "TrentService",
}
FLOOD_THREADS_MAX = 12
PIPELINE_DEPTH = 64
# The outcome of a connection whose answers are not examined.
HELD = "held"

Flood = Callable[[Node, bytes, int], AbstractContextManager[Counter[str]]]


def request(node: Node, caller: Identity, operation: str, service: str = "conclave", **members: object) -> bytes:
    headers = [("X-Amz-Target", f"{TARGET_PREFIXES[service]}.{operation}")]
    headers += (
        [("X-Amz-Security-Token", caller.credentials["SessionToken"])] if "SessionToken" in caller.credentials else []
    )
    return node.sign(None, members, by=signer(node, caller.credentials, service), signed=headers).render()


def watch_request(node: Node, caller: Identity, seconds: int = 300, **members: object) -> bytes:
    cursor = node.send(request(node, caller, "WatchSecrets", Prefixes=[""])).json["Cursor"]
    return request(node, caller, "WatchSecrets", Cursor=cursor, WaitSeconds=seconds, **(members or {"Prefixes": [""]}))


def upload_request(node: Node, caller: Identity, byte_count: int) -> bytes:
    """Creates a function, and returns a request that replaces its code."""
    name = new_name("function")
    node.client(service="lambda").create_function(
        FunctionName=name,
        Role=make_role(node),
        Runtime="provided.al2023",
        Handler="run",
        Code={"ZipFile": zip_archive({"bootstrap": b""})},
    )
    body = json.dumps(
        {"ZipFile": base64.b64encode(zip_archive({"bootstrap": random.randbytes(byte_count)})).decode()}
    ).encode()
    path = f"/2015-03-31/functions/{name}/code"
    return (
        signer(node, caller.credentials, "lambda")
        .sign(None, body, host=node.host, method="PUT", path=path, content_type=None)
        .render()
    )


def outcome_of(answer: Answer) -> str:
    return "ok" if answer.status < 300 else answer.headers.get("x-amzn-errortype", "").split(":")[0] or answer.code


def caller_memory(node: Node) -> float:
    return metrics(node)["conclave_caller_memory_bytes"]


def watcher_count(node: Node) -> float:
    return metrics(node)["conclave_watchers"]


# ---------------------------------------------------------------- one caller floods a cost class


class Bystander:
    """A user whose calls must still succeed during a flood."""

    def __init__(self, node: Node, of: Identity | None = None) -> None:
        self.node = node
        self.caller = user(node, "*", of=of)
        revoked = user(node, of=of)
        self.secret = self.caller.sm.create_secret(Name=new_name(), SecretString="v" * 65_536)["ARN"]
        self.key = {"UserName": revoked.arn.split("/")[-1], "AccessKeyId": revoked.credentials["AccessKeyId"]}

    def assert_is_served(self) -> None:
        node = self.node
        caller = self.caller
        calls = {
            "read": request(node, caller, "GetSecretValue", "secretsmanager", SecretId=self.secret),
            "search": request(node, caller, "SearchSecrets", Text="clients"),
            "list": request(node, caller, "DescribeParameters", "ssm"),
            "watch": watch_request(node, caller, 0),
            "status": request(node, caller, "GetStatus"),
            "scan": request(node, caller, "SearchAuditRecords", limit=1),
            "revoke": request(node, caller, "EndSignInSessions", Subject="ann"),
        }
        with node.connect(timeout=120) as connection:
            outcomes = {name: outcome_of(connection.exchange(call)) for name, call in calls.items()}
        assert outcomes == dict.fromkeys(calls, "ok")
        iam = client_with_credentials(node, caller.credentials, "iam")
        for status in ("Inactive", "Active"):
            iam.update_access_key(Status=status, **self.key)


@contextmanager
def flood(node: Node, call: bytes, connection_count: int) -> Iterator[Counter[str]]:
    """Resends the call on each connection as soon as it is answered.

    Yields a live counter of the outcomes once every connection has sent the call.
    """
    thread_count = min(connection_count, FLOOD_THREADS_MAX)
    outcomes: Counter[str] = Counter()
    lock = threading.Lock()
    stop = threading.Event()
    started = threading.Semaphore(0)
    context = node.tls_context()
    greeting = node.sign("GetRandomPassword", {}).render()

    def connect() -> Connection:
        connection = stack.enter_context(node.connect(context=context, timeout=120))
        # Consumes TLS's session tickets, so that a readable socket means an answer.
        assert connection.exchange(greeting).status == 200
        return connection

    def repeat(connections: list[Connection]) -> None:
        # On a busy machine, sending an upload can outlast the timeout for a body, which ends that connection.
        is_upload = len(call) > 2 * MIB
        with selectors.DefaultSelector() as selector, suppress(*((OSError, Closed) if is_upload else ())):
            try:
                for connection in connections:
                    connection.send(call)
                    selector.register(connection.socket, selectors.EVENT_READ, connection)
            finally:
                started.release()
            while not stop.is_set():
                for key, _ in selector.select(0.05):
                    if stop.is_set():
                        return
                    answer = key.data.read_answer()
                    with lock:
                        outcomes[outcome_of(answer)] += 1
                    connection = key.data
                    if answer.headers.get("connection") == "close":
                        selector.unregister(key.fileobj)
                        if is_upload or outcomes[THROTTLED]:
                            continue
                        # A slow node times out most of the waiting bodies before the flood has filled any quota.
                        connection.socket.close()
                        connection = connect()
                        selector.register(connection.socket, selectors.EVENT_READ, connection)
                    connection.send(call)

    require_open_files(2 * connection_count)
    with ExitStack() as stack, ThreadPoolExecutor(thread_count) as pool:
        connections = [connect() for _ in range(connection_count)]
        threads = [pool.submit(repeat, connections[number::thread_count]) for number in range(thread_count)]
        try:
            assert all(started.acquire(timeout=120) for _ in threads)
            yield outcomes
        finally:
            stop.set()
    for thread in threads:
        thread.result()


def reading_at(bytes_per_second: int, is_ops_port: bool = False) -> Flood:
    """Returns a flood that pipelines its call, and reads the answers at that rate on each connection."""

    @contextmanager
    def run(node: Node, call: bytes, connection_count: int) -> Iterator[Counter[str]]:
        require_open_files(2 * connection_count)
        context = node.tls_context()
        ops_port = int((node.data / "ops-address").read_text().split(":")[1])
        stop = threading.Event()
        sockets = []

        def read() -> None:
            while bytes_per_second and not stop.wait(1):
                for connection in sockets:
                    with suppress(ssl.SSLError, ConnectionError):
                        connection.recv(bytes_per_second)

        with ExitStack() as stack, ThreadPoolExecutor(1) as pool:
            for _ in range(connection_count):
                connection = stack.enter_context(
                    socket.create_connection(("127.0.0.1", ops_port))
                    if is_ops_port
                    else node.connect(context=context, timeout=120, receive_buffer=16_384).socket
                )
                with suppress(ssl.SSLError, ConnectionError):
                    connection.sendall(call * PIPELINE_DEPTH)
                connection.setblocking(False)
                sockets.append(connection)
            reader = pool.submit(read)
            try:
                yield Counter({HELD: connection_count})
                assert 0 < caller_memory(node) < 128 * MIB
            finally:
                stop.set()
        reader.result()
        wait_for(lambda: caller_memory(node) == 0, 60, "the memory to be released")

    return run


@contextmanager
def silence(node: Node, _: bytes, connection_count: int) -> Iterator[Counter[str]]:
    """Opens connections that send nothing, and keeps replacing them faster than they time out."""
    require_open_files(2 * connection_count)
    sockets = deque(node.connect_plain().socket for _ in range(connection_count))
    stop = threading.Event()

    def replace() -> None:
        while not stop.wait(0.05):
            for _ in range(50):
                sockets.append(node.connect_plain().socket)
                sockets.popleft().close()

    with ThreadPoolExecutor(1) as pool:
        replacer = pool.submit(replace)
        try:
            yield Counter({HELD: connection_count})
            assert metrics(node)['conclave_connections_dropped_total{listener="api",reason="handshake-limit"}'] > 0
        finally:
            stop.set()
    for connection in sockets:
        connection.close()
    replacer.result()


@dataclass
class Load:
    """A kind of flood. `make` builds the call from the node, the flooding caller and a secret's ARN.

    `outcome` is the outcome of an admitted call, or None if the call only waits.
    """

    make: Callable[[Node, Identity, str], bytes]
    connection_count: int
    rights: tuple[str, ...] = ()
    outcome: str | None = "ok"
    run: Flood = flood


def missing_rights(node: Node, caller: Identity, secret: str) -> bytes:
    return request(
        node,
        caller,
        "ListMissingRights",
        Questions=[{"Action": "secretsmanager:GetSecretValue", "Resource": secret}] * 100,
    )


def backtracking_pattern(node: Node, caller: Identity, _: str) -> bytes:
    return request(
        node,
        caller,
        "PutParameter",
        "ssm",
        Name="/p",
        Type="String",
        AllowedPattern=r"(\w+\s?)*",
        Value="a" * 4_000 + "!",
    )


def watch_repeated_names(node: Node, caller: Identity, _: str) -> bytes:
    return watch_request(node, caller, SecretIds=["a"] * 1_000, ParameterNames=["/a"] * 1_000)


def watch_longest_names(node: Node, caller: Identity, _: str) -> bytes:
    return watch_request(
        node,
        caller,
        SecretIds=[f"{number:0512}" for number in range(1_000)],
        Prefixes=[f"{number:0512}" for number in range(100)],
        ParameterNames=[f"/{number:0300}" for number in range(1_000)],
        ParameterPaths=[f"/{number:0900}" for number in range(100)],
    )


def audit_search(node: Node, caller: Identity, _: str) -> bytes:
    return request(node, caller, "SearchAuditRecords", action="*" * 256, limit=2_000)


def read_secret(node: Node, caller: Identity, secret: str) -> bytes:
    return request(node, caller, "GetSecretValue", "secretsmanager", SecretId=secret)


def read_batch(node: Node, caller: Identity, _: str) -> bytes:
    client = node.client()
    names = [client.create_secret(Name=new_name(), SecretString="v" * 65_536)["Name"] for _ in range(20)]
    return request(node, caller, "BatchGetSecretValue", "secretsmanager", SecretIdList=names)


def sign_with_rsa(node: Node, caller: Identity, _: str) -> bytes:
    key = signing_key(node.client(service="kms"), "RSA_4096")
    return request(
        node, caller, "Sign", "kms", KeyId=key, Message="bWVzc2FnZQ==", SigningAlgorithm="RSASSA_PSS_SHA_512"
    )


def create_rsa_key(node: Node, caller: Identity, _: str) -> bytes:
    return request(node, caller, "CreateKey", "kms", KeySpec="RSA_4096", KeyUsage="SIGN_VERIFY")


def get_page(path: str) -> Callable[[Node, Identity, str], bytes]:
    return lambda node, *_: f"GET {path} HTTP/1.1\r\nHost: {node.host}\r\n\r\n".encode()


PAGES = Path(__file__).parents[3] / "Sources/Capabilities/ConsoleFiles/pages"
# The responses for a small file would fit into the socket's buffers, and take none of the node's memory.
LARGEST_SCRIPT = max(PAGES.rglob("*.js"), key=lambda path: path.stat().st_size).relative_to(PAGES)
READ_RIGHTS = ("secretsmanager:GetSecretValue", "secretsmanager:BatchGetSecretValue")
# At their full size, most floods take both cores for minutes.
SCALE = 10 if IS_LONG else 1
LOADS = {
    "query": Load(missing_rights, 90),
    "query-many-connections": Load(missing_rights, 100 * SCALE),
    "query-pattern": Load(backtracking_pattern, 30 * SCALE, ("ssm:PutParameter",), "InvalidAllowedPatternException"),
    "rsa-signatures": Load(sign_with_rsa, 100 * SCALE, ("kms:Sign",)),
    "rsa-keys": Load(create_rsa_key, 30, ("kms:CreateKey",)),
    "revocation": Load(
        lambda node, caller, _: request(node, caller, "EndSignInSessions", Person="a" * 255),
        120 * SCALE,
        ("conclave:EndSignInSessions",),
    ),
    "watch-repeated-names": Load(watch_repeated_names, 700 * SCALE, outcome=None),
    "watch-longest-names": Load(watch_longest_names, 400, outcome=THROTTLED),
    "status": Load(lambda node, caller, _: request(node, caller, "GetStatus"), 120 * SCALE, ("conclave:GetStatus",)),
    "scan": Load(audit_search, 40 * SCALE, ("conclave:SearchAuditRecords",)),
    "upload": Load(
        lambda node, caller, _: upload_request(node, caller, 49 * MIB),
        12 if IS_LONG else 3,
        ("lambda:UpdateFunctionCode",),
    ),
    "light": Load(read_secret, 50 * SCALE, READ_RIGHTS),
    "never-reads": Load(read_secret, 30 * SCALE, READ_RIGHTS, HELD, reading_at(0)),
    "never-reads-batches": Load(read_batch, 50, READ_RIGHTS, HELD, reading_at(0)),
    "never-reads-console": Load(get_page(f"/console/{LARGEST_SCRIPT}"), 100 * SCALE, (), HELD, reading_at(0)),
    "never-reads-metrics": Load(get_page("/metrics"), 100, (), HELD, reading_at(0, is_ops_port=True)),
    "reads-slowly": Load(read_secret, 30 * SCALE, READ_RIGHTS, HELD, reading_at(16_384)),
    "reads-batches-slowly": Load(read_batch, 50, READ_RIGHTS, HELD, reading_at(16_384)),
    "silent": Load(lambda *_: b"", 5_000, (), HELD, silence),
}


@pytest.mark.timeout(900)
@pytest.mark.parametrize("name", [pytest.param(name, marks=[] if name == "query" else [LONG]) for name in LOADS])
def test_flood_by_one_caller_does_not_block_others(make_node, name):
    node = start_capped(make_node(options=AUDITED, log_level="info"))
    load = LOADS[name]
    bystanders = [Bystander(node), Bystander(node, of=new_account_root(node))]
    call = load.make(node, user(node, *load.rights), bystanders[0].secret)
    with load.run(node, call, load.connection_count) as outcomes:

        def is_under_way() -> bool:
            assert node.is_running, node.log_tail()
            return outcomes[load.outcome] > 0 if load.outcome else watcher_count(node) == load.connection_count

        wait_for(is_under_way, 300, "the flood to take effect")
        for bystander in bystanders * 2:
            bystander.assert_is_served()
    # A request gets a 503 if no memory is available for its body. Lambda has its own name for throttling.
    assert set(outcomes) <= {load.outcome, THROTTLED, "TooManyRequestsException", "ServiceUnavailableException"}, (
        outcomes
    )
    node.still_serves()


@LONG
def test_slow_reader_is_served_and_one_that_stops_is_paused_then_closed(make_node):
    node = make_node(options=AUDITED).start()
    call = read_batch(node, user(node, *READ_RIGHTS), "")
    with node.connect(receive_buffer=16_384) as slow, node.connect(receive_buffer=16_384) as stopped:
        slow.send(call * 2)
        wait_for(lambda: caller_memory(node), 30, "the first answer to wait")
        stopped.send(call * PIPELINE_DEPTH)

        def read_a_little() -> float:
            slow.buffer += slow.socket.recv(16_384)
            assert caller_memory(node) < 8 * MIB
            return metrics(node)['conclave_connections_dropped_total{listener="api",reason="write-timeout"}']

        assert wait_for(read_a_little, 60, "the write timeout", every=1) == 1
        assert [len(slow.read_answer().json["SecretValues"]) for _ in range(2)] == [20, 20]
        assert stopped.is_closed_within(20)


# ---------------------------------------------------------------- caller shares, auditing and the finding


def role_sessions(node: Node, count: int) -> tuple[str, list[Identity]]:
    """Creates a role without permissions. Returns its ARN and `count` sessions with different names."""
    trust = document("sts:AssumeRole", Principal={"AWS": node.account})
    arn = node.client(service="iam").create_role(RoleName=new_name("role"), AssumeRolePolicyDocument=trust)["Role"][
        "Arn"
    ]
    sts = client_with_credentials(node, user(node, "sts:AssumeRole").credentials, "sts")
    sessions = [sts.assume_role(RoleArn=arn, RoleSessionName=f"pod{number}") for number in range(count)]
    return arn, [Identity(node, session["AssumedRoleUser"]["Arn"], session["Credentials"]) for session in sessions]


def begin_watch(node: Node, caller: Identity, stack: ExitStack) -> Connection:
    connection = stack.enter_context(node.connect())
    connection.send(watch_request(node, caller))
    return connection


@LONG
def test_role_sessions_share_one_watcher_quota_and_throttling_is_audited(make_node):
    node = make_node(options=[*AUDITED, "--watchers-max", "4"]).start()
    (_, pods) = role_sessions(node, 5)
    colleague = user(node)
    outsider = new_account_root(node)
    with ExitStack() as stack:
        fleet = []
        for pod in pods[:4]:
            fleet.append(begin_watch(node, pod, stack))
            wait_for(lambda: watcher_count(node) == len(fleet), 30, "the call to wait")
        assert node.send(watch_request(node, pods[4])).code == THROTTLED

        # Each new caller displaces the newest watcher of the caller with the most, until the shares are equal.
        for newcomer in (colleague, outsider):
            begin_watch(node, newcomer, stack)
            assert fleet.pop().read_answer().code == THROTTLED
        assert node.send(watch_request(node, colleague)).code == THROTTLED
        assert watcher_count(node) == 4

    throttled = [
        record["userIdentity"]["arn"]
        for record in records(node, "--action", "WatchSecrets")
        if record.get("errorCode") == THROTTLED
    ]
    assert throttled == [pods[4].arn, pods[3].arn, pods[2].arn, colleague.arn]


@LONG
def test_sustained_throttling_raises_a_finding_and_every_call_is_counted(make_node):
    node = make_node(options=[*AUDITED, "--watchers-max", "1", "--audit-keep-bytes", str(4 << 20)]).start()
    role, (holder, pod) = role_sessions(node, 2)
    call = watch_request(node, pod)
    outcomes = []

    def throttle_and_read_findings() -> list[dict]:
        outcomes.extend(node.send(call).code for _ in range(50))
        return findings_with_code(node, "caller-throttled")

    def count_in_trail() -> int:
        counted = sum(
            int(record["additionalEventData"]["count"]) for record in records(node, "--action", "RefusedRequests")
        )
        return counted + sum(
            record.get("errorCode") == THROTTLED for record in records(node, "--action", "WatchSecrets")
        )

    with ExitStack() as stack:
        begin_watch(node, holder, stack)
        wait_for(lambda: watcher_count(node) == 1, 30, "the call to wait")
        assert throttle_and_read_findings() == []
        (finding,) = wait_for(throttle_and_read_findings, 40, "the finding", every=0.5)
    assert (finding["subject"], finding["severity"], set(outcomes)) == (
        role,
        "warning",
        {THROTTLED},
    ) and "WatchSecrets" in finding["text"]
    wait_for(lambda: count_in_trail() == len(outcomes), 30, "each throttled call to be in the trail", every=0.5)
    # The search suggested in the advice finds the calls of the role's sessions.
    assert role in shlex.split(finding["advice"])
    assert pod.arn in {
        record["userIdentity"].get("arn") for record in records(node, "--principal", role, "--action", "WatchSecrets")
    }
    wait_for_no_finding(node, "caller-throttled")
