"""An HTTPS server that receives a cluster's notifications."""

from __future__ import annotations

import json
import socketserver
import ssl
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from http.client import parse_headers
from pathlib import Path
from typing import Any

from support.certificates import Authority
from support.node import Node, new_value
from support.operator import conclave
from support.waiting import wait_for

SECONDS = 90


@dataclass
class Post:
    path: str
    headers: dict[str, str]
    body: bytes
    status: int

    @property
    def json(self) -> Any:
        return json.loads(self.body)


def notify(node: Node, *arguments: object) -> Any:
    """Runs `conclave notify`, which must succeed, and returns its JSON."""
    done = conclave("notify", *arguments, "--data-dir", node.data, "--format", "json")
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def response(status: int, body: bytes = b"", headers: bytes = b"") -> bytes:
    return b"HTTP/1.1 %d -\r\n%scontent-length: %d\r\n\r\n%s" % (status, headers, len(body), body)


class Receiver(socketserver.ThreadingTCPServer):
    """Records every attempt, and answers with `status` and `extra_headers`. Hangs while `answering` is not set."""

    allow_reuse_address = True
    daemon_threads = True

    def __init__(
        self, folder: Path, certificate: tuple[Path, Path], ca_file: Path, port: int = 0, address: str = "127.0.0.1"
    ) -> None:
        super().__init__((address, port), socketserver.BaseRequestHandler)
        self.host = f"{address}:{self.server_address[1]}"
        self.path = f"/hook?token={new_value().encode().hex()}"
        self.url_file = folder / f"url-{self.server_address[1]}"
        self.ca_file = ca_file
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(*certificate)
        self.status = 200
        self.extra_headers = b""
        # Replaces the whole response.
        self.raw_response: bytes | None = None
        # A body that contains this gets a 403.
        self.refused_text: bytes | None = None
        # Otherwise the server closes the connection after its response, without close_notify.
        self.keeps_connection = False
        self.answering = threading.Event()
        self.answering.set()
        self.posts: list[Post] = []

    def finish_request(self, request: Any, _: Any) -> None:
        with suppress(OSError), self.context.wrap_socket(request, server_side=True) as connection:
            with connection.makefile("rb") as stream:
                line = stream.readline()
                if not line:
                    return
                headers = dict(parse_headers(stream))
                post = Post(line.split()[1].decode(), headers, stream.read(int(headers["content-length"])), self.status)
            if self.refused_text and self.refused_text in post.body:
                post.status = 403
            self.posts.append(post)
            self.answering.wait()
            connection.sendall(self.raw_response or response(post.status, headers=self.extra_headers))
            if self.keeps_connection:
                connection.recv(1)

    def add_to(self, node: Node, name: str = "ops", kind: str = "webhook") -> dict:
        self.url_file.write_text(f"https://{self.host}{self.path}\n")
        return notify(node, "add", name, "--kind", kind, "--url-file", self.url_file, "--ca-file", self.ca_file)

    def events(self, kind: str, code: str | None = None) -> list[dict]:
        """Returns the events of the accepted webhook messages, without repetitions of a message."""
        messages = {post.headers["webhook-id"]: post.json for post in list(self.posts) if post.status == 200}
        return [
            event
            for message in messages.values()
            for event in message["data"]["events"]
            if event["type"] == kind and (code is None or event["finding"]["code"] == code)
        ]

    def wait_for_event(self, kind: str, code: str | None = None) -> dict:
        return wait_for(lambda: self.events(kind, code), SECONDS, f"the event {kind} {code or ''}")[0]


@contextmanager
def running_receiver(
    folder: Path,
    certificate: tuple[Path, Path] | None = None,
    ca_file: Path | None = None,
    port: int = 0,
    address: str = "127.0.0.1",
) -> Iterator[Receiver]:
    """Without a certificate, the receiver gets one from a new CA."""
    folder.mkdir(exist_ok=True)
    if certificate is None or ca_file is None:
        authority = Authority(folder)
        certificate, ca_file = authority.issue(hosts=f"IP:{address},DNS:localhost"), authority.file
    with Receiver(folder, certificate, ca_file, port, address) as receiver:
        threading.Thread(target=receiver.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield receiver
        finally:
            receiver.answering.set()
            receiver.shutdown()
