"""A mock of the Kubernetes API server."""

from __future__ import annotations

import json
import ssl
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from support.certificates import Authority


def _merge_patch(target: dict, patch: dict) -> None:
    """Applies a JSON merge patch (RFC 7386)."""
    for key, value in patch.items():
        if value is None:
            target.pop(key, None)
        elif isinstance(value, dict):
            _merge_patch(target.setdefault(key, {}), value)
        else:
            target[key] = value


@contextmanager
def api_server(credentials: Path, objects: dict[str, dict]) -> Iterator[str]:
    """Serves `objects`, keyed by last path segment, and writes the server's CA to `credentials`/ca.crt.
    Yields the URL.
    """

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            body = json.dumps(objects[self.path.rpartition("/")[2]]).encode()
            self.send_response_only(200)
            self.send_header("content-length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def do_PATCH(self) -> None:
            patch = json.loads(self.rfile.read(int(self.headers["content-length"])))
            _merge_patch(objects[self.path.rpartition("/")[2]], patch)
            self.do_GET()

    authority = Authority(credentials)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*authority.issue())
    authority.file.rename(credentials / "ca.crt")
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield f"https://127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()
