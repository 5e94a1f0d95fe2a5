"""An application with only a read grant, whose calls judge the cluster's all-clears."""

from __future__ import annotations

import json
import random
import uuid
from functools import partial

from .accounts import Caller
from .all_clears import HealthJudge
from .clients import Endpoints
from .cluster import Cluster
from .node import Node
from .program import Refused
from .system import write_whole

USER, SECRET, VALUE = "application", "application/password", "granted"
# The first attempt may use a connection that an earlier fault has broken.
ATTEMPTS = 2


class NotServed(Exception):
    """A node has failed the application's read."""


class Application:
    """Creates its secret, user and grant. The cluster must be healthy."""

    def __init__(self, cluster: Cluster, judge: HealthJudge) -> None:
        self.restart_count = 0
        self._cluster = cluster
        self._judge = judge
        self._watched: set[int] = set()
        self._file = cluster.clients_file.with_name("application.json")
        self._endpoints = Endpoints([self._file], 2)
        Caller(cluster).call_with_retries(
            "create_secret", Name=SECRET, SecretString=VALUE, ClientRequestToken=str(uuid.uuid4())
        )
        iam = Caller(cluster, "iam")
        iam.call_with_retries("create_user", UserName=USER)
        key = iam.call_with_retries("create_access_key", UserName=USER)["AccessKey"]
        self._key = {"access_key_id": key["AccessKeyId"], "secret_access_key": key["SecretAccessKey"]}
        cluster.program.grant_read(json.loads(cluster.clients_file.read_text()), USER, SECRET)
        self.watch_new_nodes()

    def watch_new_nodes(self) -> None:
        settings = json.loads(self._cluster.clients_file.read_text())
        write_whole(self._file, json.dumps(settings | self._key))
        for slot in (self._cluster.nodes.keys() & self._endpoints.nodes()) - self._watched:
            self._watched.add(slot)
            self._watch(self._cluster.nodes[slot])

    def _watch(self, node: Node) -> None:
        self._judge.watch(str(node), lambda: node.is_wanted and node.is_healthy, partial(self._read, node))

    def _read(self, node: Node) -> None:
        for _ in range(ATTEMPTS):
            answer = self._endpoints.call(node.slot, "get_secret_value", SecretId=SECRET)
            if answer.response.get("SecretString") == VALUE:
                return
        raise NotServed(f"{node}: {answer.code or 'a wrong value'}")

    def is_green(self) -> bool:
        """Whether `cluster status` exits with 0 on any node, which is the manual's gate for a restart."""
        for node in self._cluster.nodes.values():
            try:
                if not node.is_paused and self._cluster.program.status(node.data).health == "healthy":
                    return True
            except Refused:
                continue
        return False

    def restart_each_node(self, rng: random.Random) -> None:
        """Restarts nodes in a random order, each only while the cluster is green. The others must serve meanwhile.

        :raises NotServed, NotInTime, NodeEnded: if the cluster does not survive that."""
        nodes = self._cluster.all_nodes()
        for node in rng.sample(nodes, len(nodes)):
            if not self.is_green():
                return
            self.restart_count += 1
            node.stop()
            try:
                for other in nodes:
                    if other is not node and len(nodes) >= 3:
                        self._read(other)
            finally:
                node.start()
            node.wait_until_serving()
            self._read(node)
