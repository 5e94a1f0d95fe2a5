"""A live node: its folder, its process, and clients for it."""
from __future__ import annotations

import base64
import json
import os
import secrets
import ssl
import subprocess
import threading
import uuid
from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from typing import Any, Optional, Sequence

from botocore.config import Config

from harness.network import free_ports
from harness.process import START_SECONDS, STOP_SECONDS, NodeProcess
from harness.program import ACCOUNT, REPOSITORY, executable
from harness.sessions import new_client
from harness.system import plain_environment
from support.signing import SignedRequest, Signer
from support.wire import Answer, Closed, Connection, PlainConnection, tls_context

# Part of every secret value that a test stores, so that a value can be looked for where none may be.
MARKER = "pl41nTextM4rk3rOfTh3T3sts"

REGION = "us-east-1"
ACCESS_KEY_ID = "AKIATESTCONCLAVE2345"

# By then a node that stops has closed its side of idle connections.
GOODBYE_SECONDS = 0.1


def new_value(more: str = "") -> str:
    """A secret value that no other test uses."""
    return f"{MARKER}-{uuid.uuid4()}{more}"


def new_name(prefix: str = "clients/") -> str:
    """A secret name that no other test uses. No hyphen: it must not look like an ARN's suffix."""
    return prefix + uuid.uuid4().hex


def new_token() -> str:
    return str(uuid.uuid4())


def resident_bytes(pid: int) -> int:
    """Of a process, apart from the page cache (RssAnon)."""
    for line in Path(f"/proc/{pid}/status").read_text().splitlines():
        if line.startswith("RssAnon:"):
            return int(line.split()[1]) * 1024
    raise AssertionError("no RssAnon in /proc")


# OpenSSL's number; Python's ssl has no name for it.
X509_V_FLAG_NO_CHECK_TIME = 0x200000


class Node(NodeProcess):
    """One node in a folder of its own. Not started by making it."""

    def __init__(
        self,
        directory: Path,
        *,
        region: str = REGION,
        data: Optional[Path] = None,
        options: Sequence[str] = (),
        binary: Optional[str] = None,
        user: Optional[str] = None,
        log_level: str = "debug",
        port: Optional[int] = None,
        peer_address: str = "127.0.0.1:0",
    ) -> None:
        self.directory = Path(directory)
        self.directory.mkdir(parents=True, exist_ok=True)
        super().__init__(Path(data) if data else self.directory / "data", self.directory / "log", peer_address)
        self.region = region
        self.account = ACCOUNT
        self.access_key_id = ACCESS_KEY_ID
        self.secret_access_key = base64.b64encode(secrets.token_bytes(30)).decode()
        self.options = list(options)
        self.binary = binary or executable()
        self.user = user
        self.log_level = log_level
        self.port = port
        self.skew = timedelta()
        self._clients: dict = {}
        self._kept = threading.local()

    # -- the process

    def init(self, *options: str) -> dict:
        """`conclave operator init`; what it printed."""
        done = subprocess.run(
            [
                self.binary, "operator", "init", "--data-dir", str(self.data), "--region", self.region,
                "--account", self.account, "--access-key-id", self.access_key_id, "--format", "json", *options,
            ],
            env=plain_environment(CONCLAVE_SECRET_ACCESS_KEY=self.secret_access_key),
            stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60, **self._as_user(),
        )
        assert done.returncode == 0, f"init failed: {done.stderr}"
        return json.loads(done.stdout)

    def _as_user(self) -> dict:
        return {"user": self.user, "group": "nogroup", "extra_groups": []} if self.user else {}

    def start(
        self,
        *,
        options: Sequence[str] = (),
        environment: Optional[dict] = None,
        skew: timedelta = timedelta(),
        same_port: bool = False,
        wait: bool = True,
        preexec_fn: Any = None,
        through: Sequence[str] = (),
    ) -> "Node":
        """Starts `serve` on a new port, or on its own one (the last). `skew` is what `environment` does
        to the node's clock: requests are signed by that clock. `through`: a program that runs the node in its own place."""
        # A port that the system chose could go to another test while this node restarts.
        port = self.port if same_port and self.port else free_ports(1)[0]
        self.skew = skew
        command = [
            *through, self.binary, "serve", "--data-dir", str(self.data), "--listen", f"127.0.0.1:{port}", "--peer-listen", self.peer_address,
            "--log-level", self.log_level, *self.options, *options,
        ]
        self.spawn(command, environment or {}, preexec_fn=preexec_fn, **self._as_user())
        if wait:
            self.wait_until_serving()
        return self

    def wait_until_serving(self) -> None:
        def address() -> Optional[str]:
            try:
                return (self.data / "address").read_text().strip()
            except FileNotFoundError:
                return None

        host, _, port = self.wait_for_start(address).rpartition(":")
        assert host == "127.0.0.1"
        if int(port) != self.port:
            self._clients.clear()
        self.port = int(port)
        self._kept = threading.local()
        answer = self.call("GetRandomPassword", {})
        assert answer.status == 200, answer

    def terminate(self) -> None:
        super().terminate()
        try:
            self.process.wait(GOODBYE_SECONDS)
        except subprocess.TimeoutExpired:
            self._hang_up()

    def stop(self) -> int:
        assert self.process is not None
        self.terminate()
        # A node that hangs fails the test, even one that ignores the status.
        return self.process.wait(STOP_SECONDS)

    def _hang_up(self) -> None:
        """Closes idle connections. A node that has said goodbye on one waits two seconds for the client to do so, too."""
        for client in list(self._clients.values()):
            client.close()
        if connection := vars(self._kept).pop("connection", None):
            connection.close()

    def end(self) -> None:
        """However it stands: gone afterwards."""
        super().stop()
        # The trail reserves space, and a run has hundreds of nodes.
        for spare in self.data.glob("audit/spare-*"):
            spare.unlink()

    def memory(self) -> int:
        return resident_bytes(self.pid)

    # -- clients

    @property
    def ca_file(self) -> str:
        return str(self.data / "tls" / "ca.pem")

    @property
    def host(self) -> str:
        """As a Host header carries it."""
        return f"127.0.0.1:{self.port}"

    @property
    def endpoint(self) -> str:
        return f"https://{self.host}"

    def arn(self, name_and_suffix: str) -> str:
        return f"arn:aws:secretsmanager:{self.region}:{self.account}:secret:{name_and_suffix}"

    def client(self, *, service: str = "secretsmanager", check_parameters: bool = True, **other: Any) -> Any:
        """A boto3 client without retries. With `check_parameters=False` the server sees what botocore would refuse."""
        key = (service, check_parameters, tuple(sorted(other.items())))
        if key not in self._clients:
            settings = dict(
                endpoint_url=self.endpoint, verify=self.ca_file, region_name=self.region,
                aws_access_key_id=self.access_key_id, aws_secret_access_key=self.secret_access_key,
                config=Config(
                    retries={"total_max_attempts": 1}, parameter_validation=check_parameters,
                    connect_timeout=10, read_timeout=30, max_pool_connections=50, proxies={},
                ),
            )
            settings.update(other)
            self._clients[key] = new_client(service, **settings)
        return self._clients[key]

    def client_environment(self) -> dict:
        """What `source .conclave/env` gives, for a client in another process."""
        return plain_environment(
            AWS_ENDPOINT_URL=self.endpoint, AWS_CA_BUNDLE=self.ca_file, AWS_DEFAULT_REGION=self.region,
            AWS_ACCESS_KEY_ID=self.access_key_id, AWS_SECRET_ACCESS_KEY=self.secret_access_key,
            AWS_CONFIG_FILE=os.devnull, AWS_SHARED_CREDENTIALS_FILE=os.devnull, AWS_PAGER="",
            AWS_MAX_ATTEMPTS="1", NO_PROXY="127.0.0.1",
        )

    @property
    def signer(self) -> Signer:
        return Signer(self.access_key_id, self.secret_access_key, self.region, skew=self.skew)

    def tls_context(self, **versions: ssl.TLSVersion) -> ssl.SSLContext:
        context = tls_context(self.ca_file, **versions)
        if not versions:
            # The machine's openssl.cnf may prefer P-384, whose handshakes are so slow that thousands outlast a node's idle timeout.
            # Debian 12's Python cannot select X25519.
            context.set_ecdh_curve("prime256v1")
        if self.skew:
            # The node's certificate is of the node's day, not of ours.
            context.verify_flags |= X509_V_FLAG_NO_CHECK_TIME
        return context

    def connect(self, **options: Any) -> Connection:
        context = options.pop("context", None) or self.tls_context()
        return Connection(("127.0.0.1", self.port), context, **options)

    def connect_plain(self, **options: Any) -> PlainConnection:
        return PlainConnection(("127.0.0.1", self.port), **options)

    def sign(self, operation: Optional[str], members: Any, *, by: Optional[Signer] = None, **options: Any) -> SignedRequest:
        """`members` is a dictionary, or the body's bytes as they are."""
        body = members if isinstance(members, bytes) else json.dumps(members).encode()
        options.setdefault("host", self.host)
        return (by or self.signer).sign(operation, body, **options)

    def call(self, operation: Optional[str], members: Any, **options: Any) -> Answer:
        """One signed request by hand, on this thread's kept connection."""
        return self.send(self.sign(operation, members, **options).render())

    def send(self, data: bytes) -> Answer:
        """A whole request on this thread's kept connection; a connection that the node has closed since is replaced."""
        for attempt in (1, 2):
            connection = getattr(self._kept, "connection", None)
            fresh = connection is None
            if fresh:
                connection = self._kept.connection = self.connect()
            try:
                answer = connection.exchange(data)
            except (Closed, OSError):
                connection.close()
                self._kept.connection = None
                if fresh or attempt == 2:
                    raise
                continue
            if answer.headers.get("connection", "").lower() == "close":
                connection.close()
                self._kept.connection = None
            return answer
        raise AssertionError("not reached")

    def still_serves(self) -> None:
        """On a connection of its own."""
        assert self.is_running, f"the node has ended ({self.process.returncode}):\n{self.log_tail()}"
        with self.connect() as connection:
            answer = connection.exchange(self.sign("GetRandomPassword", {}).render())
        assert answer.status == 200, answer


def with_options(signer: Signer, **changes: Any) -> Signer:
    return replace(signer, **changes)
