"""An HTTP and syslog server to which a node can forward its audit trail."""

from __future__ import annotations

import json
import socketserver
import ssl
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.client import parse_headers
from typing import Any

from support.certificates import Authority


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
