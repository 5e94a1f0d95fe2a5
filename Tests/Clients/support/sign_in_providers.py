"""OpenID Connect providers on loopback with TLS: a third-party mock, and a scripted one that can misbehave."""

from __future__ import annotations

import base64
import collections
import hashlib
import json
import re
import secrets
import ssl
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, Callable
from urllib.parse import parse_qsl, quote, unquote, urlencode, urlsplit

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, utils

from support.certificates import Authority
from support.identity_provider import base64url
from support.programs import skip

# Status, headers, body.
Reply = tuple[int, dict, bytes]


def json_reply(value: Any, status: int = 200) -> Reply:
    return status, {"Content-Type": "application/json"}, json.dumps(value).encode()


def challenge_of(verifier: str) -> str:
    return base64url(hashlib.sha256(verifier.encode()).digest())


class SigningKey:
    """Signs JSON Web Tokens with ES256."""

    def __init__(self) -> None:
        self._key = ec.generate_private_key(ec.SECP256R1())
        point = self._key.public_key().public_numbers()
        self.id = secrets.token_hex(8)
        self.jwk = {
            "kty": "EC",
            "crv": "P-256",
            "x": base64url(point.x.to_bytes(32, "big")),
            "y": base64url(point.y.to_bytes(32, "big")),
        }

    def sign(self, header: dict, claims: dict) -> str:
        text = ".".join(base64url(json.dumps(part).encode()) for part in ({"alg": "ES256", **header}, claims))
        r, s = utils.decode_dss_signature(self._key.sign(text.encode(), ec.ECDSA(hashes.SHA256())))
        return f"{text}.{base64url(r.to_bytes(32, 'big') + s.to_bytes(32, 'big'))}"


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Any

    def do_GET(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.calls[urlsplit(self.path).path] += 1
        status, headers, content = self.server.answer(self.command, self.path, self.headers, body)
        self.send_response(status)
        for name, value in {**headers, "Content-Length": str(len(content))}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(content)

    do_POST = do_GET

    def log_message(self, *_: Any) -> None:
        pass


class Provider(ThreadingHTTPServer):
    """Serves within a `with` block. Its sign-in page asks for the user's `sub`. `calls` counts the requests by path."""

    client_id = "conclave"
    request_queue_size = 128

    def __init__(self, folder: Path, port: int = 0, address: str = "127.0.0.1") -> None:
        super().__init__((address, port), _Handler)
        folder = Path(folder) / f"provider-{self.server_port}"
        folder.mkdir(parents=True)
        authority = Authority(folder)
        self._tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._tls.load_cert_chain(*authority.issue(hosts=f"IP:{address},DNS:localhost"))
        self.host = f"{address}:{self.server_port}"
        self.url = f"https://{self.host}"
        self.ca_file = authority.file
        # Includes characters that must be escaped in a form.
        self.client_secret = secrets.token_urlsafe(24) + "+/:%"
        self.secret_file = folder / "client-secret"
        self.secret_file.write_text(self.client_secret + "\n")
        self.calls: collections.Counter = collections.Counter()
        self.closing = threading.Event()

    def __enter__(self) -> Any:
        threading.Thread(target=self.serve_forever, kwargs={"poll_interval": 0.05}, daemon=True).start()
        return self

    def __exit__(self, *_: Any) -> None:
        self.closing.set()
        self.shutdown()
        self.server_close()

    def finish_request(self, request: Any, address: Any) -> None:
        try:
            with self._tls.wrap_socket(request, server_side=True) as secured:
                _Handler(secured, address, self)
        except OSError:
            pass  # The client disconnected.

    def add_person(self, sub: str, **claims: Any) -> None:
        raise NotImplementedError

    def answer(self, method: str, target: str, headers: Any, body: bytes) -> Reply:
        raise NotImplementedError


class MockProvider(Provider):
    """Wraps the package oidc-provider-mock."""

    def __init__(self, folder: Path) -> None:
        try:
            import oidc_provider_mock
        except ModuleNotFoundError:
            skip("oidc-provider-mock is missing: it needs Python 3.10")
        self._app = oidc_provider_mock.app(require_nonce=True)
        super().__init__(folder)

    def add_person(self, sub: str, **claims: Any) -> None:
        assert (
            self._app.test_client().put(f"/users/{quote(sub, safe='')}", base_url=self.url, json=claims).status_code
            == 204
        )

    def answer(self, method: str, target: str, headers: Any, body: bytes) -> Reply:
        reply = self._app.test_client().open(
            target, base_url=self.url, method=method, headers=list(headers.items()), data=body
        )
        # Strip the links to an external style sheet, which a test's browser must not fetch.
        page = re.sub(rb"<link\s[^>]*>", lambda link: b" " * len(link[0]), reply.data)
        return (
            reply.status_code,
            {**dict(reply.headers), "Content-Security-Policy": "default-src 'self' 'unsafe-inline'"},
            page,
        )


class ScriptedProvider(Provider):
    """Strictly checks the client secret, redirect URI, PKCE verifier and code reuse.

    A test injects faults through the attributes that `reset` restores.
    """

    PAGE = (
        b'<!doctype html><title>Provider</title><form method="post"><input name="sub" '
        b'aria-label="sub"><button>Authorize</button></form>'
    )

    def __init__(self, folder: Path, port: int = 0, address: str = "127.0.0.1") -> None:
        super().__init__(folder, port, address)
        self.key = SigningKey()
        self.people: dict[str, dict] = {}
        # Every code and token issued so far.
        self.issued: list[str] = []
        self._codes: dict[str, dict] = {}
        self._access: dict[str, str] = {}
        self.reset()

    def reset(self) -> None:
        # Overrides for members of the ID token, the discovery document and userinfo. None removes a member.
        self.claims: dict = {}
        self.discovery: dict = {}
        self.userinfo: dict = {}
        # If set, this key signs instead of the published one.
        self.signer: SigningKey | None = None
        # If set, the only client authentication method accepted, regardless of what discovery lists.
        self.registered_method: str | None = None
        # If False, HTTP Basic credentials are compared without percent-decoding.
        self.decodes_basic = True
        # Handlers that replace the provider's response, by path.
        self.faults: dict[str, Callable[[], Reply]] = {}

    def hang(self) -> Reply:
        """A fault that withholds the response until the provider shuts down."""
        self.closing.wait()
        return 503, {}, b""

    def add_person(self, sub: str, **claims: Any) -> None:
        self.people[sub] = claims

    def id_token(self, sub: str, **more: Any) -> str:
        now = int(time.time())
        key = self.signer or self.key
        claims = {
            "iss": self.url,
            "aud": self.client_id,
            "sub": sub,
            "iat": now,
            "exp": now + 3600,
            **self.people.get(sub, {}),
            **more,
        }
        return key.sign({"kid": key.id}, _with_overrides(claims, self.claims))

    def answer(self, method: str, target: str, headers: Any, body: bytes) -> Reply:
        url = urlsplit(target)
        query = dict(parse_qsl(url.query))
        form = dict(parse_qsl(body.decode()))
        if url.path in self.faults:
            return self.faults[url.path]()
        if url.path == "/.well-known/openid-configuration":
            document = {
                "issuer": self.url,
                "authorization_endpoint": f"{self.url}/authorize?tenant=1",
                "token_endpoint": f"{self.url}/token",
                "userinfo_endpoint": f"{self.url}/userinfo",
                "jwks_uri": f"{self.url}/keys",
                "response_types_supported": ["code"],
                "code_challenge_methods_supported": ["S256"],
                "id_token_signing_alg_values_supported": ["ES256"],
            }
            return json_reply(_with_overrides(document, self.discovery))
        if url.path == "/keys":
            return json_reply({"keys": [{**self.key.jwk, "kid": self.key.id, "use": "sig"}]})
        if url.path == "/authorize":
            return (
                self._authorize(query, form["sub"])
                if method == "POST"
                else (200, {"Content-Type": "text/html"}, self.PAGE)
            )
        if url.path == "/token":
            return self._redeem(form, headers.get("Authorization"))
        sub = self._access.get(headers.get("Authorization", ""))
        if url.path == "/userinfo" and sub:
            return json_reply(_with_overrides({"sub": sub, **self.people.get(sub, {})}, self.userinfo))
        return 404, {}, b""

    def _new_token(self) -> str:
        self.issued.append(secrets.token_urlsafe(24))
        return self.issued[-1]

    def _authorize(self, query: dict, sub: str) -> Reply:
        requested = tuple(query[name] for name in ("tenant", "response_type", "client_id", "code_challenge_method"))
        assert requested == ("1", "code", self.client_id, "S256") and "openid" in query["scope"].split(), query
        code = self._new_token()
        self._codes[code] = {**query, "sub": sub}
        return 302, {"Location": f"{query['redirect_uri']}?{urlencode({'code': code, 'state': query['state']})}"}, b""

    def _redeem(self, form: dict, authorization: str | None) -> Reply:
        methods = self.discovery.get("token_endpoint_auth_methods_supported") or ["client_secret_basic"]
        if authorization:
            text = base64.b64decode(authorization.removeprefix("Basic ")).decode()
            method = "client_secret_basic"
            client = tuple(map(unquote, text.split(":")) if self.decodes_basic else text.split(":", 1))
        else:
            method = "client_secret_post" if "client_secret" in form else "none"
            client = (form.get("client_id"), form.get("client_secret"))
        is_accepted = method in methods and self.registered_method in (None, method)
        if not is_accepted or client != (self.client_id, None if method == "none" else self.client_secret):
            return json_reply({"error": "invalid_client"}, 401)
        grant = self._codes.pop(form["code"], None)
        if not grant or (form["redirect_uri"], challenge_of(form["code_verifier"])) != (
            grant["redirect_uri"],
            grant["code_challenge"],
        ):
            return json_reply({"error": "invalid_grant"}, 400)
        access = self._new_token()
        token = self.id_token(grant["sub"], nonce=grant["nonce"])
        self._access[f"Bearer {access}"] = grant["sub"]
        self.issued.append(token)
        return json_reply({"access_token": access, "token_type": "Bearer", "id_token": token})


def _with_overrides(members: dict, changes: dict) -> dict:
    return {name: value for name, value in {**members, **changes}.items() if value is not None}
