"""The shipped images and package provide the system's certificate authorities, and the program trusts them."""

from __future__ import annotations

import os
import ssl
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Callable

import pytest

from image_files import run_in_image, unpack_image
from machine import run
from support.certificates import Authority
from support.node import REGION

BUNDLE = "etc/ssl/certs/ca-certificates.crt"


@contextmanager
def https_server(authority: Authority, answer: Callable[[], tuple[int, bytes]]) -> Iterator[str]:
    """Runs an HTTPS server on loopback that responds to every request with the status and body from `answer`. Yields
    its URL.
    """

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            status, body = answer()
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        do_POST = do_GET

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*authority.issue())
    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"https://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can enter the image's file system")
@pytest.mark.parametrize("image", ["conclave", "conclave-runner"])
def test_image_trusts_the_cas_in_its_bundle(files: Path, image: str, tmp_path: Path) -> None:
    root = tmp_path / "root"
    config = unpack_image(files, image, tmp_path, root)
    public = ssl.create_default_context(cafile=root / BUNDLE).get_ca_certs()
    assert {"Amazon Root CA 1", "ISRG Root X1"} <= {
        value for one in public for part in one["subject"] for _, value in part
    }
    assert (root / "var/lib/dpkg/status.d/ca-certificates").exists()

    company = Authority(tmp_path)
    with https_server(
        company, lambda: (400, b'{"__type": "AccessDeniedException", "Message": "The server was reached"}')
    ) as url:
        variables = {
            "AWS_ENDPOINT_URL": url,
            "AWS_REGION": REGION,
            "AWS_ACCESS_KEY_ID": "AKIAEXAMPLE",
            "AWS_SECRET_ACCESS_KEY": "example",
        }

        def call() -> str:
            return run_in_image(root, config, "rotation", "show", "a", check=False, **variables)

        assert "certificate" in call()
        with (root / BUNDLE).open("a") as bundle:
            bundle.write(company.file.read_text())
        assert "The server was reached" in call()


def test_package_recommends_ca_certificates(package: Path) -> None:
    assert "ca-certificates" in run("dpkg-deb", "--field", package, "Recommends").stdout
