"""One cluster with its runner: a region's original, its successor, or a practice copy."""

from __future__ import annotations

import json
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from datetime import datetime
from functools import cache
from pathlib import Path
from typing import Any

from botocore.config import Config

from support.runner import running_runner

from ..clock import Clock
from ..disk import PlainDisk
from ..group import NodeGroup
from ..network import Addresses, LoopbackNetwork
from ..node import Node
from ..program import Program
from ..sessions import new_client
from ..system import plain_environment, run, wait_for
from .script import NotApplicable

TIMEOUT_SECONDS = 120
CLIENT_CONFIG = Config(retries={"total_max_attempts": 1}, connect_timeout=20, read_timeout=20, proxies={})

# Decides from a command's output and its seconds so far whether to kill it.
Interruption = Callable[[str, float], bool]


@dataclass(frozen=True)
class Infrastructure:
    """What all sites of a run share."""

    folder: Path
    # The executable of each region.
    programs: dict[str, Program]
    network: LoopbackNetwork
    # The id and the secret of each user's access key.
    keys: dict[str, tuple[str, str]]
    database_ca_file: Path
    has_fake_clocks: bool
    log: Callable[[str], None]


@dataclass(frozen=True)
class Result:
    status: int
    stdout: str
    stderr: str
    seconds: float

    @property
    def was_killed(self) -> bool:
        return self.status == -9

    @property
    def json(self) -> dict[str, Any]:
        """The last object in the output, or an empty one."""
        lines = [line for line in self.stdout.splitlines() if line.startswith("{") and line.endswith("}")]
        return dict(json.loads(lines[-1])) if lines else {}

    @property
    def summary(self) -> str:
        return "interrupted" if self.was_killed else self.stderr.strip() if self.status else ""


@dataclass(frozen=True)
class Finding:
    code: str
    severity: str
    subject: str
    text: str
    advice: str


class SiteNode(Node):
    """A node with the attributes that the client tests' helpers expect."""

    def __init__(self, site: Site, slot: int, addresses: Addresses, shared: Infrastructure) -> None:
        folder = site.folder / f"node-{slot}"
        folder.mkdir(parents=True)
        clock = Clock(folder / "clock", is_true=not shared.has_fake_clocks)
        options = ["--short-schedules", "true", "--event-loops", "1", "--snapshot-directory", str(site.backup)]
        super().__init__(slot, folder, site.program, shared.network, addresses, PlainDisk(folder), clock, options)
        self.region = site.region
        self.endpoint = f"https://{addresses.api}"
        self.ca_file = str(self.data / "tls/ca.pem")
        self._keys = shared.keys
        self._clients: dict[tuple[str, str], Any] = {}

    def client(self, service: str = "secretsmanager", user: str = "root") -> Any:
        if (service, user) not in self._clients:
            self._clients[service, user] = new_client(
                service,
                endpoint_url=self.endpoint,
                verify=self.ca_file,
                region_name=self.region,
                aws_access_key_id=self._keys[user][0],
                aws_secret_access_key=self._keys[user][1],
                config=CLIENT_CONFIG,
            )
        return self._clients[service, user]

    def client_environment(self) -> dict[str, str]:
        return plain_environment(
            AWS_ENDPOINT_URL=self.endpoint,
            AWS_CA_BUNDLE=self.ca_file,
            AWS_DEFAULT_REGION=self.region,
            AWS_ACCESS_KEY_ID=self._keys["root"][0],
            AWS_SECRET_ACCESS_KEY=self._keys["root"][1],
            AWS_CONFIG_FILE="/dev/null",
            AWS_SHARED_CREDENTIALS_FILE="/dev/null",
            AWS_EC2_METADATA_DISABLED="true",
        )

    def restart(self) -> None:
        self.kill()
        # libfaketime breaks the timers of a process that starts with its clock ahead.
        self.clock.jump(0)
        self.start()


class Site(NodeGroup[SiteNode]):
    def __init__(self, name: str, region: str, addresses: dict[int, Addresses], shared: Infrastructure) -> None:
        self.name = name
        self.region = region
        self.program = shared.programs[region]
        self.folder = shared.folder / name
        # A restored cluster has the configuration of its original, and so the same place for backups.
        self.backup = shared.folder / f"{region}-backup"
        self.backup.mkdir(exist_ok=True)
        self.seal_key = shared.folder / f"{region}-seal.key"
        self.nodes = [SiteNode(self, slot, node_addresses, shared) for slot, node_addresses in addresses.items()]
        self.is_destroyed = False
        # The prefix of its files in the backup, once it has a schedule.
        self.timeline = ""
        # When each fault that affects the backup last struck.
        self.backup_faults: dict[str, float] = {}
        self._shared = shared
        self._runner: Any = None
        self._runner_stack = ExitStack()

    def __str__(self) -> str:
        return self.name

    def all_nodes(self) -> list[SiteNode]:
        return self.nodes

    @property
    def live_nodes(self) -> list[SiteNode]:
        return [node for node in self.nodes if node.is_running and not node.is_paused]

    @property
    def has_majority(self) -> bool:
        return 2 * len(self.live_nodes) > len(self.nodes)

    @property
    def node(self) -> SiteNode:
        """The node on which the operator works."""
        return (self.live_nodes or self.nodes)[0]

    @property
    def has_succession(self) -> bool:
        """Whether its release has `operator resume`, and tells a copy from a successor."""
        return version_of(self.program.path) != "0.10.0"

    def select(self, which: str) -> list[SiteNode]:
        """Returns the live nodes that a step's option `node` names."""
        live = self.live_nodes
        if not live:
            raise NotApplicable(f"{self} is down")
        if which.isdigit():
            return [live[(int(which) - 1) % len(live)]]
        if which == "all":
            return live
        leader = self.current_leader()
        live.sort(key=lambda node: node is not leader)
        return {"leader": live[:1], "follower": live[-1:], "majority": live[:2]}[which]

    def wait_until_serving(self) -> None:
        def serves() -> bool:
            return not self.has_majority or (
                all(node.is_healthy for node in self.live_nodes) and self.current_leader() in self.live_nodes
            )

        wait_for(serves, TIMEOUT_SECONDS, f"{self} to serve", every=0.2)

    def start_runner(self) -> None:
        if self._runner is None:
            folder = tempfile.mkdtemp(prefix="runner-", dir=self.folder)
            options = ("--trust-file", self._shared.database_ca_file)
            key = self._shared.folder / "runner-key"
            runner = running_runner(self.nodes, folder, *options, credentials=key, uses_test_python=False)
            self._runner = self._runner_stack.enter_context(runner)

    def stop(self) -> None:
        """Kills the nodes and the runner."""
        for node in self.nodes:
            node.kill()
        if self._runner:
            self._runner.kill()
        self._runner = None
        self._runner_stack.close()

    def password_changes(self) -> Iterator[float]:
        """Yields the times at which this site's runner set the database's password."""
        for log in self.folder.glob("runner-*/runner/log"):
            for line in log.read_text().splitlines():
                if '"step":"setSecret"' in line and "an invocation succeeded" in line and line.endswith("}"):
                    yield parse_time(json.loads(line)["time"])

    def timelines(self) -> set[str]:
        """Returns all timelines in the region's backup."""
        return {file.name.partition("-base-")[0] for file in self.backup.glob("changes/conclave-*-base-*")}

    def findings(self) -> list[Finding]:
        """Returns the warnings and critical findings of `conclave status`, except for the test machine's slow disk."""
        result = self.operate("status")
        if "findings" not in result.json:
            return [Finding("no-status", "warning", self.name, result.stderr, "")]
        findings = [
            Finding(row["code"], row["severity"], row["subject"], row["text"], row["advice"])
            for row in result.json["findings"]
            if row["severity"] != "advice"
        ]
        if not findings and (result.status or not all(node.is_healthy for node in self.live_nodes)):
            return [Finding("unhealthy", "warning", self.name, "The cluster is not green, and has no finding.", "")]
        return [finding for finding in findings if finding.code != "disk-slow"]

    def finding_codes(self) -> set[str]:
        return {finding.code for finding in self.findings()}

    def is_paused_by_restore(self) -> bool:
        return bool(self.finding_codes() & {"cluster-is-copy", "region-paused", "rotation-paused"})

    def operate(self, *arguments: object, interruption: Interruption | None = None) -> Result:
        """Runs a command on a node's data directory, with JSON output."""
        return self.run(["conclave", *arguments, "--data-dir", self.node.data, "--format", "json"], interruption)

    def run(self, command: Sequence[object], interruption: Interruption | None = None) -> Result:
        """Runs `conclave` or `aws` in the operator's shell for this site."""
        name, *arguments = map(str, command)
        program = {"conclave": [str(self.program.path)], "aws": [sys.executable, "-m", "awscli"]}[name]
        environment = plain_environment() if "--data-dir" in arguments else self.node.client_environment()
        stdout, stderr = self.folder / "stdout", self.folder / "stderr"
        started = time.monotonic()
        with stdout.open("w") as out, stderr.open("w") as err:
            process = subprocess.Popen(
                [*program, *arguments], env=environment, stdin=subprocess.DEVNULL, stdout=out, stderr=err
            )

        def is_over() -> bool:
            if interruption and interruption(stdout.read_text(errors="replace"), time.monotonic() - started):
                return True
            return process.poll() is not None

        try:
            wait_for(is_over, 2 * TIMEOUT_SECONDS, " ".join([name, *arguments]), every=0.005 if interruption else 0.05)
        finally:
            process.kill()
            process.wait()
        result = Result(process.returncode, stdout.read_text(), stderr.read_text(), time.monotonic() - started)
        self._shared.log(f"{self}$ {name} {' '.join(arguments)}\n{result.stdout}{result.stderr}status {result.status}")
        return result


@cache
def version_of(program: Path) -> str:
    return run([str(program), "--version"]).strip()


def parse_time(text: str) -> float:
    return datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp()
