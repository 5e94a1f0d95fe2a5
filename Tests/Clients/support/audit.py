"""Helpers that read the audit trail as an operator does, and a sink to forward it to."""

from __future__ import annotations

import json
import socketserver
import ssl
import threading
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from http.client import parse_headers
from typing import Any

from support.admin import admin_json, run_admin
from support.certificates import Authority
from support.node import Node
from support.waiting import wait_for

AUDITED = ("--audit", "true", "--ops-listen", "127.0.0.1:0")


def records(node: Node, *options: object) -> list[dict]:
    return admin_json(node, "audit", "export", *options)


# Waits until the trail has records of `action`, and returns them.
def wait_for_records(node: Node, action: str, *options: object) -> list[dict]:
    return wait_for(lambda: records(node, "--action", action, *options), 60, f"a record of {action}", every=0.3)


def verification_results(node: Node) -> list[dict]:
    return json.loads(run_admin(node, "audit", "verify").stdout)["nodes"]


def metrics(node: Node) -> dict[str, float]:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://{(node.data / 'ops-address').read_text().strip()}/metrics", timeout=30) as page:
        samples = [line.rsplit(" ", 1) for line in page.read().decode().splitlines() if not line.startswith("#")]
    return {name: float(value) for name, value in samples}


def wait_until_anchored(node: Node) -> None:
    wait_for(lambda: metrics(node)["conclave_audit_unanchored_records"] == 0, 60, "the anchor", every=0.2)


class AuditSink(socketserver.ThreadingTCPServer):
    """An HTTP sink and a syslog server on one port. Connections hang until the event `accepting` is set."""

    daemon_threads = True

    def __init__(self, authority: Authority) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(*authority.issue())
        self.accepting = threading.Event()
        self.refusals = 0
        self.posted: list[dict] = []
        self.logged: list[dict] = []

    def finish_request(self, request: Any, _: Any) -> None:
        self.accepting.wait()
        with self.context.wrap_socket(request, server_side=True) as connection, connection.makefile("rb") as stream:
            if stream.peek(1).startswith(b"P"):
                line = stream.readline()
                headers = parse_headers(stream)
                body = stream.read(int(headers["content-length"]))
                self.refusals -= 1
                is_accepted = (
                    self.refusals < 0 and line.startswith(b"POST /in ") and headers["authorization"] == "Bearer word"
                )
                self.posted += map(json.loads, body.splitlines() if is_accepted else [])
                connection.sendall(b"HTTP/1.1 %d -\r\ncontent-length: 0\r\n\r\n" % (200 if is_accepted else 503))
                return
            rest = stream.read()
            while rest:
                length, rest = rest.split(b" ", 1)
                assert rest.startswith(b"<110>1 ")
                self.logged.append(json.loads(rest[: int(length)].split(b" ", 7)[7]))
                rest = rest[int(length) :]


@contextmanager
def running_sink(authority: Authority) -> Iterator[AuditSink]:
    with AuditSink(authority) as receiver:
        threading.Thread(target=receiver.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield receiver
        finally:
            receiver.accepting.set()
            receiver.shutdown()
