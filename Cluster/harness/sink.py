"""The audit sink of a run. It must get every record of the trails, and a record of every write that was answered."""

from __future__ import annotations

import json
import ssl
import threading
import time
from collections.abc import Iterable, Mapping
from contextlib import ExitStack
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from .system import run

SHOWN_MAX = 5
# A node retries a failed delivery after at most 30 seconds.
DELIVERY_SECONDS = 90
CONNECTION_SECONDS = 30


class ReceivedRecords:
    """What a sink has received. Thread-safe."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._event_ids: set[str] = set()
        self._versions: set[str] = set()

    def add(self, record: Mapping[str, Any]) -> None:
        # Events for EventBridge repeat a record in another format.
        if "detail-type" in record:
            return
        version = (record["requestParameters"] or {}).get("clientRequestToken")
        with self._lock:
            self._event_ids.add(record["eventID"])
            if version and "errorCode" not in record:
                self._versions.add(version)

    def compare(self, calls: Iterable[dict[str, Any]], event_ids: set[str]) -> list[str]:
        """Returns the findings. Unlike reads, writes count even if their node was destroyed right after the answer."""
        versions = {call["brings"] for call in calls if call["succeeded"] and call["brings"]}
        with self._lock:
            missing = {"answered writes": versions - self._versions, "audit records": event_ids - self._event_ids}
        return [
            f"{what} that never reached the sink: {len(ids):,}, such as {', '.join(sorted(ids)[:SHOWN_MAX])}"
            for what, ids in missing.items()
            if ids
        ]

    def check(self, calls: list[dict[str, Any]], event_ids: set[str]) -> list[str]:
        """Like `compare`, but waits for deliveries."""
        deadline = time.monotonic() + DELIVERY_SECONDS
        while (findings := self.compare(calls, event_ids)) and time.monotonic() < deadline:
            time.sleep(1)
        return findings


class Sink(ThreadingHTTPServer):
    """An HTTPS server that accepts all records. `node_options` make a node forward to it."""

    def __init__(self, folder: Path, host: str, stack: ExitStack) -> None:
        super().__init__((host, 0), _Handler)
        stack.callback(self.server_close)
        certificate, key = str(folder / "sink.pem"), str(folder / "sink.key")
        # The certificate must outlast the faults that move clocks ahead.
        request = ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "36500"]
        names = ["-subj", "/CN=sink", "-addext", f"subjectAltName=IP:{host}"]
        run(["openssl", *request, *names, "-keyout", key, "-out", certificate])
        self._context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._context.load_cert_chain(certificate, key)
        self.received = ReceivedRecords()
        self.node_options = ["--audit-sink", f"https://{host}:{self.server_port}/", "--audit-ca-file", certificate]
        threading.Thread(target=self.serve_forever, daemon=True).start()
        stack.callback(self.shutdown)

    def finish_request(self, request: Any, client_address: Any) -> None:
        request.settimeout(CONNECTION_SECONDS)
        try:
            with self._context.wrap_socket(request, server_side=True) as connection:
                super().finish_request(connection, client_address)
        except OSError:
            # Faults kill nodes in the middle of a request, which the next one repeats.
            return


class _Handler(BaseHTTPRequestHandler):
    server: Sink
    protocol_version = "HTTP/1.1"

    def do_POST(self) -> None:
        length = int(self.headers["content-length"])
        body = self.rfile.read(length)
        if len(body) < length:
            raise ConnectionAbortedError
        for line in body.splitlines():
            self.server.received.add(json.loads(line))
        self.send_response(200)
        self.send_header("content-length", "0")
        self.end_headers()

    def log_message(self, format: str, *args: Any) -> None:
        """Keeps requests out of the run's output."""
