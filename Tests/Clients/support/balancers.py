"""Three nodes behind the manual's HAProxy and nginx, and clients that read through them while a node fails."""

from __future__ import annotations

import re
import subprocess
import threading
import time
from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

from botocore.exceptions import BotoCoreError, ClientError

from harness.network import free_ports
from harness.proxy import LinkProxies
from harness.sessions import new_client
from support.certificates import Authority
from support.cluster import Cluster
from support.debian import haproxy_command, nginx_command
from support.failover import BALANCER_ADDRESS, ops_address, start_process
from support.grants import access
from support.node import REPOSITORY, START_SECONDS, Node, executable, new_name, new_token, plain_environment
from support.waiting import wait_for

SECRET = "prod/shop/db-password"
FAULTS = ("cut off", "frozen", "killed")
READ_INTERVAL_SECONDS = 0.1
# A single process keeps the test's user, who owns the files.
NGINX_FRAME = """
master_process off;
pid nginx.pid;
error_log stderr warn;
events {}
http {
    access_log off;
    client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; uwsgi_temp_path temp; scgi_temp_path temp;
    %s
}
"""


class LinkedNode(Node):
    """A node that its peers reach through a proxy."""

    def __init__(self, directory: Path, links: LinkProxies, slot: int, options: Sequence[str]) -> None:
        port, peer_port, ops_port = free_ports(3)
        listening = f"127.0.0.1:{peer_port}"
        self.links, self.slot = links, slot
        advertised = links.add(slot, listening)
        # This `--peer-listen` overrides the one that `start` passes.
        options = [*options, "--peer-listen", listening, "--peer-advertise", advertised]
        options += ["--ops-listen", f"127.0.0.1:{ops_port}"]
        super().__init__(directory, port=port, peer_address=advertised, log_level="info", options=options)

    def spawn(self, command: Sequence[str], environment: dict[str, str], **popen_options: Any) -> None:
        super().spawn(command, environment, **popen_options)
        self.links.belongs(self.pid, self.slot)


class PartitionableCluster(Cluster):
    """A cluster with a secret, and a user who may only read it."""

    def __init__(self, directory: Path, stack: ExitStack) -> None:
        super().__init__(
            directory,
            options=("--tls-names", "secrets.example.org,127.0.0.1", "--proxy-protocol-from", BALANCER_ADDRESS),
        )
        self.links = LinkProxies()
        stack.callback(self.links.stop)
        stack.callback(self.end)
        first = self.start().nodes[0]
        first.client().create_secret(Name=SECRET, SecretString="first")
        iam = first.client(service="iam")
        iam.create_user(UserName="app")
        self.reader_key = iam.create_access_key(UserName="app")["AccessKey"]
        access(first, "grant", "--user", "app", "--read", "prod/shop/*")

    def _place(self) -> Node:
        self._made += 1
        return LinkedNode(self.directory / f"node-{self._made}", self.links, self._made, self._options)

    @contextmanager
    def failing(self, node: LinkedNode, fault: str) -> Iterator[None]:
        """A node that is cut off loses only its peers; clients and balancers still reach it."""
        if fault == "cut off":
            others = [other.slot for other in self.nodes if other is not node]
            self.links.cut(link for other in others for link in ((node.slot, other), (other, node.slot)))
        else:
            {"frozen": node.pause, "killed": node.kill}[fault]()
        yield
        self.links.heal()
        node.resume()
        if not node.is_running:
            node.start(same_port=True)
        self.wait_until_healthy()


class Balancer(ABC):
    """A running proxy in front of all nodes."""

    def __init__(self, cluster: PartitionableCluster, name: str) -> None:
        self.cluster = cluster
        self.folder = cluster.directory / name
        self.folder.mkdir()
        self.log = self.folder / "log"
        (self.port,) = free_ports(1)
        self.endpoint = f"https://127.0.0.1:{self.port}"
        self.ca_file = cluster.nodes[0].ca_file

    @property
    def environment(self) -> dict[str, str]:
        """The variables of a client that may only read."""
        return plain_environment(
            HOME=str(self.folder),
            AWS_ENDPOINT_URL=self.endpoint,
            AWS_CA_BUNDLE=self.ca_file,
            AWS_DEFAULT_REGION=self.cluster.nodes[0].region,
            AWS_ACCESS_KEY_ID=self.cluster.reader_key["AccessKeyId"],
            AWS_SECRET_ACCESS_KEY=self.cluster.reader_key["SecretAccessKey"],
            NO_PROXY="*",
        )

    @abstractmethod
    def wait_until_all_nodes_are_used(self) -> None:
        """Returns once the proxy has put back the nodes that failed."""


class HAProxy(Balancer):
    """The configuration of the production guide."""

    def __init__(self, cluster: PartitionableCluster, stack: ExitStack) -> None:
        super().__init__(cluster, "haproxy")
        page = (REPOSITORY / "docs/run/production.md").read_text()
        (text,) = re.findall(r"^    defaults\n(?:    .*\n|\n)+", page, flags=re.M)
        for number, node in enumerate(cluster.nodes, 1):
            server = f"{node.host} source {BALANCER_ADDRESS} port {ops_address(node).rpartition(':')[2]}"
            text = text.replace(f"node-{number}.example.org:8443", server)
        assert "example.org" not in text
        config = self.folder / "haproxy.cfg"
        config.write_text(text.replace("bind :443", f"bind 127.0.0.1:{self.port}") + "    option log-health-checks\n")
        start_process(stack, [*haproxy_command(), "-f", config], self.log)

    def wait_until_all_nodes_are_used(self) -> None:
        def up_count() -> int:
            states = dict(re.findall(r"server conclave/(\S+) .*status: \d+/\d+ (\w+)", self.log.read_text()))
            return list(states.values()).count("UP")

        wait_for(lambda: up_count() == len(self.cluster.nodes), START_SECONDS, "HAProxy to use all nodes")


class Nginx(Balancer):
    """The configuration of the page on proxies, with a `server` line for each node."""

    # The default of `fail_timeout`, for which nginx avoids a node that has failed. It counts whole seconds.
    PAUSE_SECONDS = 11

    def __init__(self, cluster: PartitionableCluster, stack: ExitStack) -> None:
        super().__init__(cluster, "nginx")
        authority = Authority(self.folder)
        certificate, key = authority.issue()
        (text,) = re.findall(r"```nginx\n(.*?)```", (REPOSITORY / "docs/run/proxies.md").read_text(), re.S)
        text = re.sub(r"(server node-\d\S+\s+)+", "".join(f"server {node.host};\n" for node in cluster.nodes), text)
        for printed, local in {
            "listen 443": f"listen 127.0.0.1:{self.port}",
            "/etc/conclave/ca.pem": self.ca_file,
            "/etc/nginx/secrets.example.org.crt": str(certificate),
            "/etc/nginx/secrets.example.org.key": str(key),
        }.items():
            text = text.replace(printed, local)
        (self.folder / "nginx.conf").write_text(NGINX_FRAME % text)
        self.ca_file = str(authority.file)
        start_process(stack, nginx_command(self.folder), self.log)
        wait_for((self.folder / "nginx.pid").exists, START_SECONDS, "nginx to start")

    def wait_until_all_nodes_are_used(self) -> None:
        def is_quiet() -> bool:
            return not self.log.read_text() or time.time() > self.log.stat().st_mtime + self.PAUSE_SECONDS

        wait_for(is_quiet, START_SECONDS, "nginx to use all nodes")


class SDKReader:
    """Reads the secret ten times a second, with boto3's default retries and timeouts."""

    def __init__(self, balancer: Balancer, stack: ExitStack) -> None:
        self._client = new_client(
            "secretsmanager",
            endpoint_url=balancer.endpoint,
            verify=balancer.ca_file,
            region_name=balancer.cluster.nodes[0].region,
            aws_access_key_id=balancer.cluster.reader_key["AccessKeyId"],
            aws_secret_access_key=balancer.cluster.reader_key["SecretAccessKey"],
        )
        self._client.get_secret_value(SecretId=SECRET)
        self.read_at = time.monotonic()
        self.longest_gap = 0.0
        self.failures: list[str] = []
        self._done = threading.Event()
        self.thread = threading.Thread(target=self._read, daemon=True)
        stack.callback(self._done.set)

    def _read(self) -> None:
        self.read_at = time.monotonic()
        while not self._done.wait(READ_INTERVAL_SECONDS):
            try:
                self._client.get_secret_value(SecretId=SECRET)
            except (BotoCoreError, ClientError) as error:
                self.failures.append(str(error))
            else:
                now = time.monotonic()
                self.longest_gap, self.read_at = max(self.longest_gap, now - self.read_at), now
        self._client.close()


def start_watcher(balancer: Balancer, kind: str, stack: ExitStack) -> Path:
    """Starts a client of `WATCHERS`, and returns the file in which it keeps the secret."""
    folder = balancer.folder / new_name("watcher-")
    folder.mkdir()
    start_process(stack, [executable(), *WATCHERS[kind]], folder / "log", cwd=folder, env=balancer.environment)
    value = folder / "value"
    wait_for(value.exists, START_SECONDS, f"{kind} to start", every=0.01)
    return value


WATCHERS = {
    "the agent's file": ("agent", "--listen", "none", "--secret", f"{SECRET}=value"),
    "run --restart": (
        *("run", "--restart", "--restart-delay-seconds", "0", "--prefix", "prod/shop/"),
        *("--", "sh", "-c", 'echo "$DB_PASSWORD" >value; exec sleep 3600'),
    ),
}


def measure_gaps(
    balancers: Sequence[Balancer], node: LinkedNode, fault: str, seconds: float
) -> dict[Balancer, dict[str, float]]:
    """Lets `node` fail for at least `seconds`, and until every client is served.

    Returns for each balancer the longest gap between two reads of boto3, its number of failed calls, and how long each
    kind of watcher took for a value that was written right after the failure. There are three clients of each kind,
    started in turn, so that round robin puts one on each node.
    """
    cluster = balancers[0].cluster
    with ExitStack() as stack:
        for balancer in balancers:
            balancer.wait_until_all_nodes_are_used()
        files = {
            start_watcher(balancer, kind, stack): (balancer, kind)
            for balancer in balancers
            for kind in WATCHERS
            for _ in cluster.nodes
        }
        readers = {balancer: [SDKReader(balancer, stack) for _ in cluster.nodes] for balancer in balancers}
        all_readers = [reader for group in readers.values() for reader in group]
        for reader in all_readers:
            reader.thread.start()
        gaps: dict[Balancer, dict[str, float]] = {balancer: {} for balancer in balancers}
        with cluster.failing(node, fault):
            failed_at, value = time.monotonic(), new_token()
            other = next(other for other in cluster.nodes if other is not node)
            other.client().put_secret_value(SecretId=SECRET, SecretString=value)

            def are_all_served() -> bool:
                for file in [file for file in files if file.read_text().strip() == value]:
                    balancer, kind = files.pop(file)
                    gaps[balancer][kind] = time.monotonic() - failed_at
                return not files and all(reader.read_at > failed_at + seconds for reader in all_readers)

            wait_for(are_all_served, seconds + 180, "every client to be served", every=0.1)
            for balancer, group in readers.items():
                gaps[balancer]["boto3"] = max(reader.longest_gap for reader in group)
                gaps[balancer]["failed calls"] = sum(len(reader.failures) for reader in group)
            stack.close()
        return gaps


def failed_starts(balancer: HAProxy, count: int) -> tuple[list[str], int]:
    """Starts `conclave run` `count` times while the nodes are killed in turn. Returns the errors, and the kills."""
    cluster = balancer.cluster
    command = [executable(), "run", "--prefix", "prod/shop/", "--", "printenv", "DB_PASSWORD"]
    kill_count = 0

    def start() -> subprocess.CompletedProcess[str]:
        time.sleep(READ_INTERVAL_SECONDS)
        return subprocess.run(command, cwd=balancer.folder, env=balancer.environment, capture_output=True, text=True)

    with ThreadPoolExecutor(1) as pool:
        starts = [pool.submit(start) for _ in range(count)]
        while not starts[-1].done():
            with cluster.failing(cluster.nodes[kill_count % len(cluster.nodes)], "killed"):
                kill_count += 1
                wait(starts, timeout=1)
    return [start.result().stderr for start in starts if start.result().returncode], kill_count
