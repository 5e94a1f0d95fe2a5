"""The Helm chart's bootstrap job, against a mock Kubernetes API server. Tests/Kubernetes covers the full
installation.
"""

from __future__ import annotations

import base64
import json
import ssl
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from support.certificates import Authority
from support.identity_provider import IdentityProvider
from support.node import Node
from support.operator import conclave

pytestmark = pytest.mark.about("kubernetes")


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


def test_the_issuer_is_registered_if_the_pods_token_has_several_audiences(own_node: Node, tmp_path: Path) -> None:
    """Pod tokens have several audiences on k3s, RKE2 and AKS."""
    provider = IdentityProvider(tmp_path, "kubernetes.test")
    client = own_node.client_environment()
    (tmp_path / "token").touch(0o600)
    (tmp_path / "token").write_text(provider.token(aud=[provider.url, "k3s"]))
    key = {
        name: base64.b64encode(client[name].encode()).decode()
        for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")
    }
    record = {"metadata": {"resourceVersion": "1"}, "data": {"ca.pem": Path(client["AWS_CA_BUNDLE"]).read_text()}}
    with api_server(tmp_path, {"conclave-authority": record, "seal": {}, "admin": {"data": key}}) as url:
        plan = {"server": url, "credentials": str(tmp_path), "namespace": "conclave", "name": "conclave", "steps": []}
        done = conclave(
            "kubernetes",
            "bootstrap",
            "--nodes=1",
            "--seal-secret=seal",
            "--admin-secret=admin",
            "--register-issuer",
            "--endpoint-url",
            client["AWS_ENDPOINT_URL"],
            "--region",
            own_node.region,
            CONCLAVE_KUBERNETES=json.dumps(plan),
        )
    assert done.returncode == 0, done.stderr
    [registered] = own_node.client(service="iam").list_open_id_connect_providers()["OpenIDConnectProviderList"]
    assert registered["Arn"].endswith(f"oidc-provider/{provider.host}")
