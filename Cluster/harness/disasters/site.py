"""One cluster with its runner: a region's original, its successor, or a practice copy."""

from __future__ import annotations

import json
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass, field
from datetime import datetime
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any

from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError

from support.runner import running_runner

from ..all_clears import HealthJudge
from ..clock import Clock
from ..disk import PlainDisk
from ..group import NodeGroup
from ..network import Addresses, LoopbackNetwork
from ..node import HEALTH_SECONDS, Node
from ..program import Program
from ..sessions import new_client
from ..system import plain_environment, wait_for
from .ledger.records import LOGIN, Changes, Recovery, State
from .script import NotApplicable

TIMEOUT_SECONDS = 120
CLIENT_CONFIG = Config(retries={"total_max_attempts": 1}, connect_timeout=20, read_timeout=20, proxies={})
# The user who has only a read grant.
APPLICATION = "application"
# The account's root, with the application's first settings.
ADMINISTRATOR = "administrator"
# Why a superseded cluster, or a region that its standby has taken over from, turns clients away.
SUPERSEDED = re.compile("successor has replaced|has taken over")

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
    # The region and the CA file that the application keeps throughout the run.
    application_settings: dict[str, str] = field(default_factory=dict)
    # The regions that may refuse the application until they have settled, because the operator has confirmed that.
    refusing_regions: set[str] = field(default_factory=set)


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
    def has_resumed(self) -> bool:
        """Whether a resume was carried out. Its status is 1 if a rotation still waits, which the ledger judges."""
        return self.status == 0 or self.json.get("done") is True

    @property
    def has_asked(self) -> bool:
        """Whether the command has shown a plan, and wants --yes."""
        return self.status == 1 and "add --yes to carry out the plan" in self.stderr

    @property
    def json(self) -> dict[str, Any]:
        """The last object in the output, or an empty one."""
        lines = [line for line in self.stdout.splitlines() if line.startswith("{") and line.endswith("}")]
        return dict(json.loads(lines[-1])) if lines else {}

    @property
    def summary(self) -> str:
        if self.was_killed:
            return "interrupted"
        return (self.stderr.strip() or f"exit status {self.status}") if self.status else ""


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
        options = ["--short-schedules", "true", "--event-loops", "1", "--snapshot-directory", str(site.mount)]
        super().__init__(slot, folder, site.program, shared.network, addresses, PlainDisk(folder), clock, options)
        self.region = site.region
        self.endpoint = f"https://{addresses.api}"
        self.ca_file = str(self.data / "tls/ca.pem")
        self.image = folder / "image"
        # Whether the connections that the node opens are refused.
        self.is_blocked = False
        self._judge = site.judge
        self._seal_key = site.seal_key
        self._keys = shared.keys
        self._application_settings = shared.application_settings
        self._refusing_regions = shared.refusing_regions
        self._clients: dict[tuple[str, str, bool], Any] = {}

    def client(self, service: str = "secretsmanager", user: str = "root", *, is_stale: bool = False) -> Any:
        if (service, user, is_stale) not in self._clients:
            settings = self._application_settings if user in (APPLICATION, ADMINISTRATOR) else {}
            client = new_client(
                service,
                endpoint_url=self.endpoint,
                verify=settings.get("ca_file", self.ca_file),
                region_name=settings.get("region", self.region),
                aws_access_key_id=self._keys[user][0],
                aws_secret_access_key=self._keys[user][1],
                config=CLIENT_CONFIG,
            )
            if is_stale:
                client.meta.events.register("before-sign", _accept_stale_data)
            self._clients[service, user, is_stale] = client
        return self._clients[service, user, is_stale]

    def read_as_application(self) -> None:
        """Reads the password over a new connection, so that the node's present certificate counts."""
        with closing(self.client(user=APPLICATION)) as client:
            client.get_secret_value(SecretId=LOGIN)

    def watch_health(self) -> None:
        def read() -> None:
            if self.region in self._refusing_regions:
                # The calls go on, since only refused calls raise the finding that has the fix.
                with suppress(BotoCoreError, ClientError):
                    self.read_as_application()
                return
            try:
                self.read_as_application()
            except ClientError as error:
                # The node may have learned of a takeover between the judge's two requests.
                if not (is_superseded_refusal(error) and self.is_superseded):
                    raise

        # A successor may have this node's addresses.
        self._judge.watch(str(self), lambda: self.is_wanted and self.is_healthy, read)

    @property
    def is_superseded(self) -> bool:
        """Whether `/health` fails only because another cluster or region has replaced the node's."""
        try:
            with closing(HTTPConnection(self.addresses.ops, timeout=HEALTH_SECONDS)) as connection:
                connection.request("GET", "/health")
                response = connection.getresponse()
                health = json.load(response)
        except (OSError, HTTPException):
            return False
        return response.status == 503 and "reads" not in health and bool(SUPERSEDED.search(health.get("hold", "")))

    @property
    def is_up(self) -> bool:
        return self.is_healthy or self.is_superseded

    def kill(self) -> None:
        with self._judge.fault():
            super().kill()

    def pause(self) -> None:
        with self._judge.fault():
            super().pause()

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

    def join(self, member: SiteNode) -> None:
        """Starts as a new member. It gets the region's seal key, so that any node's files and snapshots open with that."""
        self.data.mkdir(mode=0o700)
        shutil.copy(self._seal_key, self.data / "seal.key")
        self.start(join=[member.peer_address], token=self.program.token(member.data))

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
        # The nodes reach the backup through this link, which the step `unmount` breaks.
        self.mount = shared.folder / f"{region}-mount"
        if not self.mount.is_symlink():
            self.set_mounted(True)
        self.seal_key = shared.folder / f"{region}-seal.key"
        self.judge = HealthJudge()
        self.nodes = [SiteNode(self, slot, node_addresses, shared) for slot, node_addresses in addresses.items()]
        self.is_destroyed = False
        # The prefixes of its files in the backup, once it has a schedule. It writes to the last one.
        self.series: list[str] = []
        # After a revert or a clone, when the last other cluster stopped writing to the backup, except for copies.
        self.sole_writer_since: float | None = None
        # What it served when its images were taken; empty if it has none.
        self.imaged_state: State = {}
        # The recoveries that were confirmed by then. Their changes may arrive only after a revert.
        self.imaged_recoveries: list[Recovery] = []
        # Its own changes that only the backup and other regions still have. None unless it awaits a revert's recovery.
        self.lost_by_revert: State | None = None
        # The command that made it when other nodes were given up: "recover", "salvage", their plan's "restore", or none.
        self.origin = ""
        # The other nodes of that cluster, from their return until the operator stops them.
        self.returned: Site | None = None
        # Its own changes that it served and had shipped when its backup became unreachable.
        self.shipped_before_unmount: Changes = {}
        # When each fault that affects the backup last struck.
        self.backup_faults: dict[str, float] = {}
        self._shared = shared
        self._runner: Any = None
        self._runner_stack = ExitStack()

    def __str__(self) -> str:
        return self.name

    def all_nodes(self) -> list[SiteNode]:
        # The first node that answers is asked for the status.
        return sorted(self.nodes, key=lambda node: node.is_blocked)

    @property
    def live_nodes(self) -> list[SiteNode]:
        return [node for node in self.nodes if node.is_running and not node.is_paused and not node.is_blocked]

    @property
    def has_majority(self) -> bool:
        return 2 * len(self.live_nodes) > len(self.nodes)

    @property
    def node(self) -> SiteNode:
        """The node on which the operator works."""
        return (self.live_nodes or self.nodes)[0]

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
                all(node.is_up for node in self.live_nodes)
                and self.current_leader() in [node for node in self.nodes if node.is_running and not node.is_paused]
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
        self.stop_runner()

    def stop_runner(self) -> None:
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

    def set_mounted(self, is_mounted: bool) -> None:
        link = self.mount.with_suffix(".new")
        link.symlink_to(self.backup if is_mounted else self.backup.with_suffix(".missing"))
        link.replace(self.mount)

    def series_in_backup(self) -> set[str]:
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
        return bool(self.finding_codes() & {"cluster-is-copy", "cluster-reverted", "region-paused", "rotation-paused"})

    def operate(self, *arguments: object, interruption: Interruption | None = None, is_peer: bool = False) -> Result:
        """Runs a command on a node's data directory, with JSON output."""
        command = ["conclave", *arguments, "--data-dir", self.node.data, "--format", "json"]
        return self.run(command, interruption, is_peer=is_peer)

    def run(
        self,
        command: Sequence[object],
        interruption: Interruption | None = None,
        *,
        is_peer: bool = False,
        is_quiet: bool = False,
    ) -> Result:
        """Runs `conclave` or `aws` in the operator's shell for this site.

        `is_peer`: the command dials other nodes, so the node's cut links must apply to it.
        `is_quiet`: the transcript omits its standard output.
        """
        name, *arguments = map(str, command)
        program = {"conclave": [str(self.program.path)], "aws": [sys.executable, "-m", "awscli"]}[name]
        if is_peer:
            program = [*self._shared.network.prefix(self.node.slot), *program]
        environment = plain_environment() if "--data-dir" in arguments else self.node.client_environment()
        # `conclave with aws` finds the AWS CLI beside this Python.
        environment["PATH"] = f"{Path(sys.executable).parent}:{environment['PATH']}"
        stdout, stderr = self.folder / "stdout", self.folder / "stderr"
        started = time.monotonic()
        with stdout.open("w") as out, stderr.open("w") as err:
            process = subprocess.Popen(
                [*program, *arguments], env=environment, stdin=subprocess.DEVNULL, stdout=out, stderr=err
            )
        if is_peer:
            self._shared.network.started(self.node.slot, process.pid)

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
        output = "" if is_quiet else result.stdout
        self._shared.log(f"{self}$ {name} {' '.join(arguments)}\n{output}{result.stderr}status {result.status}")
        return result


def is_superseded_refusal(error: ClientError) -> bool:
    return error.response["ResponseMetadata"]["HTTPStatusCode"] == 503 and bool(SUPERSEDED.search(str(error)))


def _accept_stale_data(request: Any, **_: object) -> None:
    request.headers["x-conclave-consistency"] = "stale"


def parse_time(text: str) -> float:
    return datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp()
