"""Two or more clusters paired as regions, with links between them that a test can cut."""

from __future__ import annotations

import json
import shutil
from itertools import combinations
from pathlib import Path
from typing import Any

from harness.network import free_ports
from harness.proxy import LinkProxies, inspectable_prefix
from support.node import Node, new_name
from support.operator import conclave
from support.waiting import wait_for

HOME = "us-east-1"
AWAY = "eu-west-1"
THIRD = "ap-south-1"
# A change normally arrives well within a second, but after a broken link it waits for the next retry.
ARRIVES_SECONDS = 30


class Regions:
    def __init__(
        self,
        directory: Path,
        names: tuple[str, ...] = (HOME, AWAY),
        away_binary: str | None = None,
        options: tuple[str, ...] = (),
        home_binary: str | None = None,
        round_trip_seconds: float = 0,
    ) -> None:
        self.directory = directory
        self._options = options
        self.proxies = LinkProxies(round_trip_seconds / 2)
        self.nodes = [self._node(slot, region) for slot, region in enumerate(names, 1)]
        self.home, self.away = self.nodes[:2]
        self.home.binary = home_binary or self.home.binary
        self.away.binary = away_binary or self.away.binary
        # An application uses the same access key in both regions.
        self.away.secret_access_key = self.home.secret_access_key
        for node in self.nodes:
            node.init("--peer-listen", node.options[-1])
            self.start(node)
        for one, other in combinations(self.nodes, 2):
            self.pair(one, other)

    def _node(self, slot: int, region: str, folder: str | None = None) -> Node:
        port, peer_port, ops_port = free_ports(3)
        node = Node(
            self.directory / (folder or region),
            region=region,
            port=port,
            peer_address=f"127.0.0.1:{peer_port}",
            log_level="info",
            options=self._options,
        )
        # All traffic from other regions to this node goes through the proxy.
        node.options += [
            "--ops-listen",
            f"127.0.0.1:{ops_port}",
            "--peer-advertise",
            self.proxies.add(slot, node.peer_address),
        ]
        return node

    def start(self, node: Node) -> None:
        node.start(same_port=True, wait=False, through=inspectable_prefix())
        # Register the process before it dials, since the proxy identifies a connection's source when it is opened.
        self.proxies.belongs(node.pid, self.nodes.index(node) + 1)
        node.wait_until_serving()

    def _add_node(self, region: str) -> Node:
        slot = len(self.nodes) + 1
        self.nodes.append(self._node(slot, region, f"{region}-{slot}"))
        return self.nodes[-1]

    def add_cluster(self, region: str) -> Node:
        """Starts a further, empty cluster, and pairs it with none."""
        node = self._add_node(region)
        node.init("--peer-listen", node.options[-1])
        self.start(node)
        return node

    def join(self, member: Node) -> Node:
        """Adds a node to the member's cluster."""
        node = self._add_node(member.region)
        node.secret_access_key = member.secret_access_key
        token = conclave("cluster", "token", "create", "--data-dir", member.data).stdout.strip()
        options = ["--join", member.options[-1]]
        return node.start(same_port=True, options=options, environment={"CONCLAVE_JOIN_TOKEN": token})

    def pair(self, one: Node, other: Node) -> None:
        token = self.directory / "token"
        made = self.region_command(other, "token", "create")
        token.touch(0o600)
        token.write_text(made)
        self.region_command(one, "add", other.region, "--endpoint", other.options[-1], "--token-file", token)

    def region_command(self, node: Node, *arguments: object) -> str:
        """Runs `conclave region ...` and returns its output."""
        done = conclave("region", *arguments, "--data-dir", node.data)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def region_json(self, node: Node, *arguments: object) -> Any:
        return json.loads(self.region_command(node, *arguments, "--format", "json"))

    def diagnostics(self) -> str:
        """Returns the output of `conclave status` and `conclave region list` in every region, for a failure message."""
        sections = []
        for node in self.nodes:
            for command in ("status", "region list"):
                done = conclave(*command.split(), "--data-dir", node.data)
                sections.append(f"conclave {command} in {node.region}:\n{done.stdout}{done.stderr}")
        return "\n".join(sections)

    def restore(self, node: Node, snapshot: Path, *arguments: str) -> None:
        """Replaces the node with one restored from the snapshot, at the same addresses."""
        node.kill()
        key = node.data / "seal.key"
        node.data = node.directory / new_name("data-")
        options = ("--data-dir", node.data, "--seal-key-file", key, "--peer-listen", node.options[-1])
        done = conclave("operator", "snapshot", "restore", snapshot, *arguments, *options)
        assert done.returncode == 0, done.stderr
        shutil.copy(key, node.data)
        self.start(node)

    def cut(self) -> None:
        """Cuts the first region off from all others."""
        for slot in range(2, len(self.nodes) + 1):
            self.proxies.cut([(1, slot), (slot, 1)])

    def heal(self) -> None:
        self.proxies.heal()

    def end(self) -> None:
        for node in self.nodes:
            node.end()
        self.proxies.stop()

    # -- secrets

    def status(self, name: str) -> dict | None:
        """Returns the replica's status, as reported by its primary in the first region."""
        rows = self.home.client().describe_secret(SecretId=name).get("ReplicationStatus", [])
        return next((row for row in rows if row["Region"] == AWAY), None)

    def wait_for_status(self, name: str, status: str, seconds: float = ARRIVES_SECONDS) -> dict:
        def reached() -> dict | None:
            row = self.status(name)
            return row if row and row["Status"] == status else None

        return wait_for(reached, seconds, f"the replica to be {status}")

    def wait_until_delivered(self, node: Node) -> None:
        wait_for(
            lambda: not any(row["pending_changes"] for row in self.region_json(node, "list")["regions"]),
            ARRIVES_SECONDS,
            "all to be sent",
            every=0.2,
        )

    def create_replicated(self, name: str, value: str, **members: Any) -> dict:
        """Creates a replicated secret and waits until its replica is in sync."""
        made: dict = self.home.client().create_secret(
            Name=name, SecretString=value, AddReplicaRegions=[{"Region": AWAY}], **members
        )
        self.wait_for_status(name, "InSync")
        return made


def share_accounts(regions: Regions, follower: Node | None = None) -> None:
    node = follower or regions.away
    regions.region_command(regions.home, "accounts", "share", node.region)
    regions.region_command(node, "accounts", "follow", HOME)
    wait_for(
        lambda: all(row["state"] == "follows" for row in regions.region_json(node, "accounts", "show")["accounts"]),
        ARRIVES_SECONDS,
        "the accounts to follow",
    )
