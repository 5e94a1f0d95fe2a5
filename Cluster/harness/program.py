"""The conclave executable: what operators type."""
from __future__ import annotations

import json
import lzma
import os
import shutil
import socket
import subprocess
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Optional, Sequence

from .system import HarnessError, plain_environment

REPOSITORY = Path(__file__).resolve().parents[2]

COMMAND_SECONDS = 20
# Asked again and again, also of nodes that hang.
STATUS_SECONDS = 5
# Removing and replacing members waits for the cluster to agree.
MEMBERSHIP_SECONDS = 60
SNAPSHOT_SECONDS = 300
PAIRING_SECONDS = 60
TRAIL_SECONDS = 600

# A replica needs its account in the other region.
ACCOUNT = "123456789012"


class Refused(Exception):
    """The cluster did not do what the operator asked; under faults that is no error of anybody."""


@dataclass(frozen=True)
class Member:
    """One row of `conclave cluster status`."""

    id: int
    peer_address: str
    role: str
    voter: bool
    applied: Optional[int]
    # None while the program does not report it.
    state_hash: Optional[str]
    state: str


@dataclass(frozen=True)
class Status:
    leader: Optional[int]
    health: str
    members: list[Member] = field(default_factory=list)
    # What the programs of all members have in common.
    level: Optional[int] = None
    is_rotating_keys: bool = False
    # The highest level that any member supports.
    level_max: int = 0

    def at(self, peer_address: str) -> Optional[Member]:
        return next((member for member in self.members if member.peer_address == peer_address), None)


def read_status(data: Path) -> dict[str, Any]:
    """The JSON of `conclave cluster status`, read from the admin socket, so that polling starts no process."""
    try:
        with ExitStack() as stack:
            # A socket's path may have only 107 bytes.
            directory = os.open(data, os.O_PATH)
            stack.callback(os.close, directory)
            admin = stack.enter_context(socket.socket(socket.AF_UNIX))
            admin.settimeout(STATUS_SECONDS)
            admin.connect(f"/proc/self/fd/{directory}/admin.sock")
            admin.sendall(b'{"status":{}}\n')
            answer = stack.enter_context(admin.makefile("rb"))
            if refusal := json.loads(answer.readline()).get("error"):
                raise Refused(refusal)
            status: dict[str, Any] = json.load(answer)
    except (OSError, ValueError) as error:
        raise Refused(f"no status from {data}: {error}") from error
    status["nodes"].sort(key=lambda row: row["id"])
    return status


class Program:
    """Commands of one executable."""

    def __init__(self, path: Path) -> None:
        self.path = path

    def _run(self, *arguments: str, seconds: float, **environment: str) -> str:
        try:
            done = subprocess.run(
                [str(self.path), *arguments], env=plain_environment(**environment), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=seconds)
        except subprocess.TimeoutExpired:
            raise Refused(f"no answer within {seconds:.0f} s") from None
        if done.returncode != 0:
            raise Refused((done.stderr or done.stdout).strip()[-400:] or f"status {done.returncode}")
        return done.stdout

    def init(self, data: Path, region: str, peer: str, names: Sequence[str]) -> dict[str, Any]:
        """Makes a cluster with one node."""
        more = [word for name in names for word in ("--tls-names", name)]
        try:
            made = self._run(
                "operator", "init", "--data-dir", str(data), "--region", region, "--account", ACCOUNT, "--peer-listen", peer, *more, "--format", "json",
                seconds=60)
        except Refused as refused:
            raise HarnessError(f"operator init: {refused}") from refused
        answer: dict[str, Any] = json.loads(made)
        return answer

    def token(self, data: Path) -> str:
        made = json.loads(
            self._run("cluster", "token", "create", "--data-dir", str(data), "--valid-for", "1h", "--format", "json", seconds=COMMAND_SECONDS))
        return str(made["token"])

    def status(self, data: Path) -> Status:
        """As the node of this directory sees it."""
        seen = read_status(data)
        members = [
            Member(
                id=int(row["id"]), peer_address=row["peer_address"], role=str(row.get("role")), voter=bool(row["voter"]),
                applied=row.get("applied"), state_hash=row.get("state_hash"), state=str(row.get("state")))
            for row in seen["nodes"]
        ]
        return Status(
            leader=seen.get("leader"), health=seen["health"], members=members, level=seen.get("level"),
            level_max=max((row.get("level_max", 0) for row in seen["nodes"]), default=0),
            is_rotating_keys=seen.get("keys", {}).get("phase", "idle") != "idle")

    def grant_read(self, client: dict[str, Any], user: str, secret: str) -> None:
        """`client`: the settings that `Cluster.publish` writes."""
        self._run(
            "access", "grant", "--user", user, "--read", secret, seconds=COMMAND_SECONDS,
            AWS_ENDPOINT_URL=next(iter(client["endpoints"].values())), AWS_CA_BUNDLE=client["ca_file"], AWS_REGION=client["region"],
            AWS_ACCESS_KEY_ID=client["access_key_id"], AWS_SECRET_ACCESS_KEY=client["secret_access_key"], NO_PROXY="*")

    def remove(self, data: Path, node: int) -> None:
        self._run("cluster", "remove", "--node", str(node), "--data-dir", str(data), "--format", "json", seconds=MEMBERSHIP_SECONDS)

    def replace(self, data: Path, dead: int, new: int) -> None:
        self._run(
            "cluster", "replace", "--node", str(dead), "--with", str(new), "--data-dir", str(data), "--format", "json", seconds=MEMBERSHIP_SECONDS)

    def transfer(self, data: Path, to: Optional[int]) -> None:
        target = [] if to is None else ["--to", str(to)]
        self._run("cluster", "transfer-leader", *target, "--data-dir", str(data), "--format", "json", seconds=COMMAND_SECONDS)

    def register_keys(self, data: Path, provider_arn: str, key_set: Path) -> None:
        self._run("access", "provider-keys", provider_arn, str(key_set), "--data-dir", str(data), seconds=60)

    def rotate_keys(self, data: Path) -> None:
        """Does not wait for the end."""
        self._run("operator", "rotate-keys", "--data-dir", str(data), "--no-wait", seconds=COMMAND_SECONDS)

    def hold_upgrade(self, data: Path) -> None:
        """What is new does not begin, so that nodes can go back to the release before."""
        self._run("cluster", "upgrade", "--data-dir", str(data), "--hold", seconds=COMMAND_SECONDS)

    def finish_upgrade(self, data: Path) -> None:
        """What is new begins, once every node can."""
        self._run("cluster", "upgrade", "--data-dir", str(data), "--activate", seconds=COMMAND_SECONDS)

    def region_token(self, data: Path) -> str:
        return self._run("region", "token", "create", "--data-dir", str(data), seconds=COMMAND_SECONDS)

    def add_region(self, data: Path, region: str, endpoints: Sequence[str], token_file: Path) -> None:
        self._run(
            "region", "add", region, "--endpoint", ",".join(endpoints), "--token-file", str(token_file), "--data-dir", str(data),
            seconds=PAIRING_SECONDS)

    def region(self, data: Path, *arguments: str) -> Any:
        """Any other command of `conclave region`."""
        return json.loads(self._run("region", *arguments, "--data-dir", str(data), "--format", "json", seconds=PAIRING_SECONDS) or "null")

    def verify_trails(self, data: Path) -> None:
        self._run("audit", "verify", "--data-dir", str(data), seconds=TRAIL_SECONDS)

    def audit_records(self, data: Path) -> list[str]:
        """Of all nodes, as JSON."""
        return self._run("audit", "export", "--data-dir", str(data), seconds=TRAIL_SECONDS).splitlines()

    def search_request(self, data: Path, request: str) -> list[str]:
        """The records of one call, as JSON."""
        return self._run("audit", "search", "--request-id", request, "--format", "json", "--data-dir", str(data), seconds=TRAIL_SECONDS).splitlines()

    def save(self, data: Path, file: Path) -> None:
        """A snapshot of the whole cluster."""
        self._run("operator", "snapshot", "save", str(file), "--data-dir", str(data), "--format", "json", seconds=SNAPSHOT_SECONDS)


def unpacked(file: Path, folder: Path) -> Path:
    """An executable that may be packed with xz."""
    if file.suffix != ".xz":
        return file
    unpacked = folder / file.stem
    with lzma.open(file) as packed, open(unpacked, "wb") as target:
        shutil.copyfileobj(packed, target)
    unpacked.chmod(0o700)
    return unpacked


def is_quick_build(program: str | Path) -> bool:
    return b"quick build" in subprocess.run([program, "--version"], capture_output=True, timeout=60).stderr


def executable() -> str:
    """CONCLAVE_BINARY, else the build of ./Cluster/up, else the debug build."""
    if "CONCLAVE_BINARY" in os.environ:
        return os.environ["CONCLAVE_BINARY"]
    for kind in ("release", "debug"):
        candidate = REPOSITORY / ".build" / kind / "conclave"
        if candidate.exists():
            return str(candidate)
    raise FileNotFoundError("no conclave executable: run ./Cluster/up")
