"""S3-compatible servers, and a TLS proxy in front of them that can inject faults."""

from __future__ import annotations

import base64
import http.client
import json
import secrets
import ssl
import subprocess
import sys
import threading
from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from http.server import BaseHTTPRequestHandler, SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, Callable, Optional
from urllib.parse import parse_qs, urlsplit

import pytest
from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.config import Config
from botocore.credentials import Credentials
from botocore.exceptions import BotoCoreError, ClientError

from harness.network import free_ports
from harness.sessions import new_client
from support.certificates import Authority
from support.identity_provider import IdentityProvider
from support.node import plain_environment
from support.programs import conda
from support.waiting import wait_for

REGION = "us-east-1"
KEY_ID = "AKIATESTSTORE2345678"
ROLE = "arn:aws:iam::123456789012:role/backups"


class Store:
    """An S3 server in its own process. `client` calls it at `port`, without TLS."""

    checks_signatures: bool

    def __init__(self, folder: Path, host: str = "127.0.0.1") -> None:
        folder.mkdir(parents=True, exist_ok=True)
        self.folder = folder
        self.host = host
        self.secret = secrets.token_urlsafe(30)
        self.authority = Authority(folder)
        self.certificate = self.authority.issue("store", hosts=f"IP:{host}")
        self.provider = IdentityProvider(folder, "issuer.test")
        self.credentials = folder / "credentials"
        self.write_credentials(self.secret)

    def write_credentials(self, secret: str) -> None:
        draft = self.folder / "draft"
        draft.touch(0o600)
        draft.write_text(f"[default]\naws_access_key_id = {KEY_ID}\naws_secret_access_key = {secret}\n")
        draft.replace(self.credentials)

    def _start(self, command: list[str], port: int) -> None:
        self.port = port
        self.client = new_client(
            "s3",
            endpoint_url=f"http://{self.host}:{port}",
            region_name=REGION,
            aws_access_key_id=KEY_ID,
            aws_secret_access_key=self.secret,
            config=Config(retries={"total_max_attempts": 1}, proxies={}, s3={"addressing_style": "path"}),
        )
        with open(self.folder / "log", "ab") as log:
            self.process = subprocess.Popen(
                command, cwd=self.folder, env=plain_environment(), stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )

        def accepts_writes() -> bool:
            assert self.process.poll() is None, (self.folder / "log").read_text()[-2000:]
            try:
                return bool(self.client.put_object(Bucket=self.new_bucket(), Key="probe", Body=b"x" * 4096))
            except (BotoCoreError, ClientError):
                return False

        try:
            wait_for(accepts_writes, 120, "the S3 server", every=0.25)
        except BaseException:
            self.end()
            raise

    def end(self) -> None:
        self.process.kill()
        self.process.wait()

    def new_bucket(self) -> str:
        name = f"bucket-{secrets.token_hex(4)}"
        self.client.create_bucket(Bucket=name)
        return name

    def keys(self, bucket: str, prefix: str = "") -> list[str]:
        pages = self.client.get_paginator("list_objects_v2").paginate(Bucket=bucket, Prefix=prefix)
        return sorted(entry["Key"] for page in pages for entry in page.get("Contents", []))

    def read(self, bucket: str, key: str) -> bytes:
        return bytes(self.client.get_object(Bucket=bucket, Key=key)["Body"].read())

    def uploads(self, bucket: str) -> list[str]:
        """Returns the keys of unfinished multipart uploads."""
        return sorted(upload["Key"] for upload in self.client.list_multipart_uploads(Bucket=bucket).get("Uploads", []))


class Moto(Store):
    checks_signatures = False

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        [port] = free_ports(1)
        self._start([sys.executable, "-m", "moto.server", "-H", self.host, "-p", str(port)], port)


SEAWEEDFS_PORTS = [
    "s3.port.https",
    *(f"{server}.port{kind}" for server in ("s3", "master", "volume", "filer") for kind in ("", ".grpc")),
]


def seaweedfs_command(
    folder: Path, host: str, certificate: Path, key: Path, secret: str, ports: Sequence[int]
) -> list[str]:
    """Writes the server's files and returns its command, which must run in `folder`.

    The server needs nine ports: the first for S3 with TLS, the second for S3 without. Its only user has `KEY_ID` and
    `secret`.
    """
    weed = conda("seaweedfs=4") / "bin" / "weed"
    (folder / "data").mkdir(parents=True, exist_ok=True)
    user = {
        "name": "tests",
        "credentials": [{"accessKey": KEY_ID, "secretKey": secret}],
        "actions": ["Admin", "Read", "Write", "List"],
    }
    (folder / "users.json").write_text(json.dumps({"identities": [user]}))
    options = {
        **dict(zip(SEAWEEDFS_PORTS, ports)),
        "ip": host,
        "dir": "data",
        "master.telemetry": "false",
        "master.volumeSizeLimitMB": 1024,
        "volume.max": 500,
        "volume.minFreeSpace": "100MiB",
        "filer.localSocket": "filer.sock",
        "s3": "true",
        "s3.localSocket": "s3.sock",
        "s3.port.iceberg": 0,
        "s3.config": "users.json",
        "s3.cert.file": certificate,
        "s3.key.file": key,
    }
    return [str(weed), "server", *(f"-{name}={value}" for name, value in options.items())]


class SeaweedFS(Store):
    """Serves TLS itself at `url`, with `authority.file` as its CA. Grants `ROLE` for tokens from `provider`."""

    checks_signatures = True

    def __init__(self, folder: Path, host: str = "127.0.0.1") -> None:
        super().__init__(folder, host)
        ports = free_ports(len(SEAWEEDFS_PORTS))
        command = seaweedfs_command(folder, host, *self.certificate, self.secret, ports)
        self.url = f"https://{host}:{ports[0]}"
        (folder / "public").mkdir()
        (folder / "public" / "keys").write_bytes(self.provider.key_set.read_bytes())
        self._key_server = ThreadingHTTPServer(
            (host, 0), partial(SimpleHTTPRequestHandler, directory=str(folder / "public"))
        )
        threading.Thread(target=self._key_server.serve_forever, daemon=True).start()
        (folder / "roles.json").write_text(json.dumps(self._roles()))
        self._start([*command, "-s3.iam.config=roles.json"], ports[1])
        # A new server holds back its first write for about 15 seconds, which is longer than a node waits.
        self.client.put_object(Bucket=self.new_bucket(), Key="first", Body=b"x")

    def _roles(self) -> dict:
        def policy(**statement: object) -> dict:
            return {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **statement}]}

        keys = f"http://{self.host}:{self._key_server.server_address[1]}/keys"
        trust = policy(Principal={"Federated": "*"}, Action=["sts:AssumeRoleWithWebIdentity"])
        signing_key = base64.b64encode(secrets.token_bytes(32)).decode()
        issuer = {"issuer": self.provider.url, "clientId": "sts.amazonaws.com", "jwksUri": keys}
        return {
            "sts": {"issuer": "store", "signingKey": signing_key, "tokenDuration": "1h", "maxSessionLength": "12h"},
            "providers": [{"name": "pods", "type": "oidc", "enabled": True, "config": issuer}],
            "policies": [{"name": "all", "document": policy(Action=["s3:*"], Resource=["*"])}],
            "roles": [{"roleName": "backups", "roleArn": ROLE, "attachedPolicies": ["all"], "trustPolicy": trust}],
        }

    def end(self) -> None:
        super().end()
        self._key_server.shutdown()
        self._key_server.server_close()


# Fixture parameters: moto in every run, and SeaweedFS with --real.
STORES = [pytest.param(Moto, id="moto"), pytest.param(SeaweedFS, id="seaweedfs", marks=pytest.mark.real)]


@dataclass
class Reply:
    status: int
    headers: dict[str, str]
    body: bytes


def error(status: int, code: str) -> Reply:
    return Reply(status, {}, f"<Error><Code>{code}</Code><Message>The test says so.</Message></Error>".encode())


@dataclass
class Request:
    method: str
    target: str
    headers: dict[str, str]
    body: bytes
    store: Store

    @property
    def query(self) -> dict[str, str]:
        return {
            name: values[0] for name, values in parse_qs(urlsplit(self.target).query, keep_blank_values=True).items()
        }

    @property
    def operation(self) -> str:
        marks = [name for name in ("uploads", "uploadId", "list-type") if name in self.query]
        return {
            "POST uploads": "CreateMultipartUpload",
            "PUT uploadId": "UploadPart",
            "POST uploadId": "CompleteMultipartUpload",
            "DELETE uploadId": "AbortMultipartUpload",
            "GET uploads": "ListMultipartUploads",
            "GET list-type": "ListObjectsV2",
            "GET": "GetObject",
            "PUT": "PutObject",
            "DELETE": "DeleteObject",
            "POST": "STS",
        }[" ".join([self.method, *marks])]

    def forward(self) -> Reply:
        """Forwards the request to the store. If the store checks no signatures, checks those made with `KEY_ID` using
        botocore.
        """
        if (
            not self.store.checks_signatures
            and KEY_ID in self.headers.get("authorization", "")
            and not self._is_signed()
        ):
            return error(403, "SignatureDoesNotMatch")
        connection = http.client.HTTPConnection(self.store.host, self.store.port, timeout=120)
        try:
            connection.request(self.method, self.target, self.body, self.headers)
            answer = connection.getresponse()
            return Reply(answer.status, {name.lower(): value for name, value in answer.getheaders()}, answer.read())
        finally:
            connection.close()

    def forward_to(self, target: str) -> Reply:
        """Checks the signature, then re-signs the request and forwards it to another path, as a gateway does. Drops the
        encryption headers.
        """
        if not self._is_signed():
            return error(403, "SignatureDoesNotMatch")
        host = f"{self.store.host}:{self.store.port}"
        kept = {name: value for name, value in self.headers.items() if name in ("content-md5", "content-type", "range")}
        request = AWSRequest(self.method, f"https://{host}{target}", {**kept, "host": host}, self.body)
        S3SigV4Auth(Credentials(KEY_ID, self.store.secret), "s3", REGION).add_auth(request)
        return Request(
            self.method, target, {name.lower(): value for name, value in request.headers.items()}, self.body, self.store
        ).forward()

    def _is_signed(self) -> bool:
        given = dict(part.split("=") for part in self.headers["authorization"].replace(",", "").split()[1:])
        headers = {name: self.headers[name] for name in given["SignedHeaders"].split(";")}
        request = AWSRequest(self.method, f"https://{self.headers['host']}{self.target}", headers, self.body)
        request.context["timestamp"] = self.headers["x-amz-date"]
        signer = S3SigV4Auth(Credentials(KEY_ID, self.store.secret), "s3", REGION)
        is_intact = signer.payload(request) == self.headers["x-amz-content-sha256"]
        return is_intact and bool(
            signer.signature(signer.string_to_sign(request, signer.canonical_request(request)), request)
            == given["Signature"]
        )


# Produces the reply to a request. Returning None closes the connection.
Responder = Callable[[Request], Optional[Reply]]


class S3Proxy(ThreadingHTTPServer):
    """A TLS proxy for the store, at `url`.

    The responder in `responder` answers each request, and can inject faults. `seen` records the requests without their
    bodies.
    """

    def __init__(self, store: Store) -> None:
        super().__init__((store.host, 0), _ProxyHandler)
        self.store = store
        self.url = f"https://{store.host}:{self.server_address[1]}"
        self.responder: Responder = Request.forward
        self.seen: list[Request] = []
        self._context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._context.load_cert_chain(*store.certificate)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    @property
    def endpoint_flags(self) -> list[str]:
        """The flags that point a node at this proxy."""
        return ["--s3-endpoint-url", self.url, "--s3-ca-file", str(self.store.authority.file)]

    @property
    def flags(self) -> list[str]:
        return [*self.endpoint_flags, "--s3-credentials-file", str(self.store.credentials)]

    def finish_request(self, request: Any, address: Any) -> None:
        try:
            with self._context.wrap_socket(request, server_side=True) as connection:
                super().finish_request(connection, address)
        except OSError:
            # The client was killed, or does not trust the certificate.
            pass

    def end(self) -> None:
        self.shutdown()
        self.server_close()


class _ProxyHandler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: S3Proxy

    # Handles every HTTP method: records the request, and sends the reply from the responder.
    def _respond(self) -> None:
        headers = {name.lower(): value for name, value in self.headers.items()}
        body = self.rfile.read(int(headers.get("content-length", 0)))
        self.server.seen.append(Request(self.command, self.path, headers, b"", self.server.store))
        reply = self.server.responder(Request(self.command, self.path, headers, body, self.server.store))
        if reply is None:
            self.close_connection = True
            return
        self.send_response_only(reply.status)
        for name, value in {**reply.headers, "content-length": str(len(reply.body))}.items():
            if name not in ("connection", "transfer-encoding"):
                self.send_header(name, value)
        self.end_headers()
        self.wfile.write(reply.body)

    do_GET = do_PUT = do_POST = do_DELETE = _respond
