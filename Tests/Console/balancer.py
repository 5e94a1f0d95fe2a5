"""A TCP load balancer that gives a cluster the single address that its public URL needs."""

from __future__ import annotations

import select
import socket
import threading
from contextlib import suppress
from socketserver import ThreadingTCPServer
from typing import Any

from support.cluster import Cluster


class Balancer(ThreadingTCPServer):
    """Forwards each connection to the first running node. Listens only inside a `with` block."""

    daemon_threads = True
    request_queue_size = 64

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(("127.0.0.1", 0), None)
        self.cluster = cluster
        self.endpoint = f"https://127.0.0.1:{self.server_address[1]}"

    def __enter__(self) -> Balancer:
        threading.Thread(target=self.serve_forever, kwargs={"poll_interval": 0.05}, daemon=True).start()
        return self

    def __exit__(self, *_: Any) -> None:
        self.shutdown()
        self.server_close()

    @property
    def running_node(self) -> Any:
        return next(node for node in self.cluster.nodes if node.is_running)

    def finish_request(self, client: Any, _: Any) -> None:
        with suppress(OSError, StopIteration), socket.create_connection(("127.0.0.1", self.running_node.port)) as node:
            other = {client: node, node: client}
            for each in other:
                each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                for ready in select.select(list(other), [], [])[0]:
                    data = ready.recv(65_536)
                    if not data:
                        return
                    other[ready].sendall(data)
