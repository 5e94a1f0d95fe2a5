"""A TCP relay in front of a loopback server, so that a test can cut the network."""

from __future__ import annotations

import select
import socket
import socketserver
import struct
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Callable


@contextmanager
def relay(
    port: int,
    is_cut: Callable[[], bool] = lambda: False,
    host: str = "127.0.0.1",
    listen_port: int = 0,
    drops: Callable[[bytes], bool] = lambda _: False,
) -> Iterator[int]:
    """Yields a port on `host` that forwards to `port`. A new connection is dropped if `is_cut` returns true, and an
    open one if `drops` does for what its client has just sent.
    """

    class Forward(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            if is_cut():
                return
            with suppress(OSError), socket.create_connection(("127.0.0.1", port)) as inner:
                other = {self.request: inner, inner: self.request}
                while True:
                    source = select.select(list(other), [], [])[0][0]
                    if not (data := source.recv(65536)) or (source is self.request and drops(data)):
                        return
                    other[source].sendall(data)

    with _serving((host, listen_port), Forward) as bound:
        yield bound


@contextmanager
def suffix_pooler(port: int) -> Iterator[int]:
    """Yields a port for PostgreSQL, without TLS, that removes `.tenant` from the user's name as Supabase does."""

    class Forward(socketserver.BaseRequestHandler):
        def packet(self) -> bytes:
            (length,) = struct.unpack("!i", self.request.recv(4, socket.MSG_WAITALL))
            return self.request.recv(length - 4, socket.MSG_WAITALL)

        def handle(self) -> None:
            with suppress(OSError, struct.error), socket.create_connection(("127.0.0.1", port)) as inner:
                while len(startup := self.packet()) == 4:
                    self.request.sendall(b"N")
                startup = startup.replace(b".tenant\0", b"\0")
                inner.sendall(struct.pack("!i", len(startup) + 4) + startup)
                other = {self.request: inner, inner: self.request}
                while data := (source := select.select(list(other), [], [])[0][0]).recv(65536):
                    other[source].sendall(data)

    with _serving(("127.0.0.1", 0), Forward) as bound:
        yield bound


@contextmanager
def _serving(address: tuple[str, int], handler: type[socketserver.BaseRequestHandler]) -> Iterator[int]:
    class Server(socketserver.ThreadingTCPServer):
        allow_reuse_address = True
        daemon_threads = True

    with Server(address, handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()
