"""Simulates user sign-in: a browser without JavaScript, and a client that follows the protocol of `aws login`."""

from __future__ import annotations

import base64
import json
import secrets
import ssl
import time
import uuid
from html.parser import HTMLParser
from http.client import HTTPConnection, HTTPSConnection
from typing import Any, Callable
from urllib.parse import parse_qsl, urlencode, urljoin, urlsplit

from support.node import Node
from support.operator import conclave
from support.sign_in_providers import MockProvider, Provider, ScriptedProvider, SigningKey, challenge_of

__all__ = [
    "CONSOLE",
    "CROSS_DEVICE",
    "SAME_DEVICE",
    "Browser",
    "Login",
    "MockProvider",
    "Page",
    "Provider",
    "Refused",
    "ScriptedProvider",
    "SigningKey",
    "enable",
    "send",
    "sign_in",
]

SAME_DEVICE = "arn:aws:signin:::devtools/same-device"
CROSS_DEVICE = "arn:aws:signin:::devtools/cross-device"
CONSOLE = "arn:aws:signin:::console/conclave"


class Refused(Exception):
    """A failed sign-in. `error` is the token endpoint's error code, or the heading of an error page."""

    def __init__(self, status: int, error: str, message: str) -> None:
        super().__init__(f"{status} {error}: {message}")
        self.status = status
        self.error = error
        self.message = message


def enable(node: Node, provider: Provider, *more: object, public_url: str | None = None) -> None:
    """Sets all terms. An option in `more` replaces the provider's."""
    defaults = {
        "--issuer": provider.url,
        "--client-id": provider.client_id,
        "--public-url": public_url or node.endpoint,
        "--ca-file": provider.ca_file,
    }
    if "--public-client" not in more:
        defaults["--client-secret-file"] = provider.secret_file
    options = [word for name, value in defaults.items() if name not in more for word in (name, value)]
    done = conclave("sign-in", "enable", "--data-dir", node.data, "--reset", "all", *options, *more)
    assert done.returncode == 0, done.stderr


class Page(HTMLParser):
    """An HTTP response, with the text, links and form fields that a user would see."""

    def __init__(self, url: str, status: int, headers: Any, body: str) -> None:
        super().__init__()
        self.url = url
        self.status = status
        self.headers = headers
        self.body = body
        self.location = urljoin(url, headers["Location"]) if "Location" in headers else None
        self.tags: list[tuple[str, dict]] = []
        self.text = self.heading = self.code = ""
        self.links: dict[str, str] = {}
        self._open: tuple[str, dict] = ("", {})
        self.feed(body)

    def handle_starttag(self, tag: str, attributes: list) -> None:
        self._open = (tag, dict(attributes))
        self.tags.append(self._open)

    def handle_endtag(self, tag: str) -> None:
        self._open = ("", {})

    def handle_data(self, data: str) -> None:
        tag, attributes = self._open
        self.text += data
        if tag == "h1":
            self.heading = data
        elif tag == "a":
            self.links[data] = urljoin(self.url, attributes["href"])
        elif attributes.get("id") == "code":
            self.code = data

    @property
    def roles(self) -> list[str]:
        return [
            attributes["value"]
            for _, attributes in self.tags
            if attributes.get("name") == "role" and attributes["value"]
        ]

    @property
    def form(self) -> tuple[str, dict]:
        """The form's target URL and its hidden fields."""
        action = next(attributes.get("action", "") for tag, attributes in self.tags if tag == "form")
        return urljoin(self.url, action), {
            field["name"]: field["value"] for _, field in self.tags if field.get("type") == "hidden"
        }

    def refusal(self) -> Refused:
        return Refused(self.status, self.heading, " ".join(self.text.split()))


def send(
    url: str,
    tls: ssl.SSLContext,
    body: str | None,
    headers: dict,
    through: Node | None = None,
    source: str = "127.0.0.1",
) -> Page:
    """`through` is a node that receives the request regardless of the URL, as behind a load balancer."""
    parts = urlsplit(url)
    assert parts.hostname in ("127.0.0.1", "localhost"), f"a test stays on loopback: {parts.netloc}"
    place: dict = {
        "host": "127.0.0.1",
        "port": through.port if through else parts.port,
        "timeout": 60,
        "source_address": (source, 0),
    }
    connection = HTTPSConnection(context=tls, **place) if parts.scheme == "https" else HTTPConnection(**place)
    try:
        target = parts.path + (f"?{parts.query}" if parts.query else "")
        connection.request("GET" if body is None else "POST", target, body, {"Host": parts.netloc, **headers})
        answer = connection.getresponse()
        return Page(url, answer.status, answer.headers, answer.read().decode())
    finally:
        connection.close()


class Browser:
    """`balancer` chooses the node for each request to the cluster. `source` is the browser's IP address."""

    def __init__(
        self, node: Node, provider: Provider, balancer: Callable[[], Node] | None = None, source: str = "127.0.0.1"
    ) -> None:
        self.provider = provider
        self.balancer = balancer
        self.source = source
        self.cookies: dict[str, str] = {}
        self._tls = ssl.create_default_context(cafile=node.ca_file)
        self._tls.load_verify_locations(provider.ca_file)

    def request(self, url: str, form: dict | None = None) -> Page:
        is_ours = url.startswith("https://") and urlsplit(url).netloc != self.provider.host
        headers = {"Accept": "text/html", "User-Agent": "test browser"}
        if form is not None:
            headers["Content-Type"] = "application/x-www-form-urlencoded"
        if is_ours and self.cookies:
            headers["Cookie"] = "; ".join(f"{name}={value}" for name, value in self.cookies.items())
        through = self.balancer() if is_ours and self.balancer else None
        page = send(url, self._tls, None if form is None else urlencode(form), headers, through, self.source)
        if is_ours:
            self.cookies.update(cookie.split(";")[0].split("=", 1) for cookie in page.headers.get_all("Set-Cookie", []))
        return page

    def open(self, url: str) -> Page:
        """Requests the URL and follows redirects."""
        for _ in range(5):
            page = self.request(url)
            if not page.location:
                return page
            url = page.location
        raise AssertionError("too many redirects")

    def callback_url(self, url: str, sub: str) -> str:
        """Opens /v1/authorize and signs in at the provider. Returns the URL that the provider redirects to."""
        page = self.open(url)
        if urlsplit(page.url).netloc != self.provider.host:
            raise page.refusal()
        answer = self.request(page.url, {"sub": sub})
        assert answer.location, answer.body
        return answer.location

    def role_page(self, url: str, sub: str) -> Page:
        page = self.request(self.callback_url(url, sub))
        if page.status != 200:
            raise page.refusal()
        return page

    def choose(self, page: Page, role: str | None = None) -> Page:
        """Submits the role form. `role` is a name or an ARN, and defaults to the first role offered."""
        offered = [arn for arn in page.roles if role in (None, arn, arn.rsplit("/", 1)[1])]
        if not offered and not (role or "").startswith("arn:"):
            raise Refused(403, page.heading, f"{role} is not among {page.roles}")
        action, fields = page.form
        answer = self.request(action, {**fields, "role": offered[0] if offered else role})
        if answer.status >= 400:
            raise answer.refusal()
        return answer

    def approve(self, url: str, sub: str, role: str | None = None) -> str:
        """Completes the sign-in at the URL that a command printed. Returns the code to paste, if there is one."""
        answer = self.choose(self.role_page(url, sub), role)
        if answer.location:
            self.request(answer.location)
        return answer.code


class Login:
    """One run of `aws login`, and the session that it gets."""

    def __init__(self, node: Node, client: str = SAME_DEVICE, public_url: str | None = None) -> None:
        self.node = node
        self.client_id = client
        self.key = SigningKey()
        self.verifier = secrets.token_urlsafe(48)
        self.state = str(uuid.uuid4())
        # Nothing listens at the same-device URI: the test takes the code from the redirect.
        self.redirect_uri = {
            SAME_DEVICE: "http://127.0.0.1:49152/oauth/callback",
            CROSS_DEVICE: f"{node.endpoint}/v1/sessions/confirmation",
            CONSOLE: f"{public_url or node.endpoint}/console",
        }[client]
        self.answer: dict = {}
        # The claims of the ID token, and the session's ARN.
        self.identity: dict = {}
        self.arn = ""

    def url(self, **changes: str | None) -> str:
        query = {
            "response_type": "code",
            "client_id": self.client_id,
            "state": self.state,
            "code_challenge_method": "SHA-256",
            "scope": "openid",
            "redirect_uri": self.redirect_uri,
            "code_challenge": challenge_of(self.verifier),
            **changes,
        }
        return (
            f"{self.node.endpoint}/v1/"
            f"authorize?{urlencode({name: value for name, value in query.items() if value is not None})}"
        )

    def code_of(self, page: Page) -> str:
        """Extracts the authorization code from the response to the role form."""
        if self.client_id == CROSS_DEVICE:
            text = base64.b64decode(page.code, validate=True).decode()
        else:
            target, _, text = (page.location or "").partition("#" if self.client_id == CONSOLE else "?")
            assert target == self.redirect_uri
        members = dict(parse_qsl(text))
        assert members["state"] == self.state and len(members["code"]) <= 512
        return members["code"]

    def proof(self, url: str, header: dict | None = None, **claims: Any) -> str:
        usual = {"htm": "POST", "htu": url, "iat": int(time.time()), "jti": str(uuid.uuid4())}
        return self.key.sign({"typ": "dpop+jwt", "jwk": self.key.jwk, **(header or {})}, {**usual, **claims})

    def post(self, path: str, members: Any, node: Node | None = None, proof: str | None = None) -> dict:
        node = node or self.node
        url = node.endpoint + path
        headers = {"Content-Type": "application/json", "DPoP": self.proof(url) if proof is None else proof}
        page = send(url, node.tls_context(), members if isinstance(members, str) else json.dumps(members), headers)
        answer = json.loads(page.body)
        if page.status != 200:
            assert page.headers["x-amzn-ErrorType"], page.body
            raise Refused(page.status, answer["error"], answer["message"])
        return answer

    def redeem(self, code: str, node: Node | None = None, proof: str | None = None, **changes: Any) -> Login:
        members = {
            "clientId": self.client_id,
            "grantType": "authorization_code",
            "code": code,
            "codeVerifier": self.verifier,
            "redirectUri": self.redirect_uri,
            **changes,
        }
        self.answer = self.post("/v1/token", members, node, proof)
        _, claims, _ = self.answer["idToken"].split(".")
        self.identity = json.loads(base64.urlsafe_b64decode(claims + "=="))
        self.arn = self.identity["arn"]
        return self

    def renew(self, node: Node | None = None, proof: str | None = None, **changes: Any) -> Login:
        members = {
            "clientId": self.client_id,
            "grantType": "refresh_token",
            "refreshToken": self.answer["refreshToken"],
            **changes,
        }
        self.answer = self.post("/v1/token", members, node, proof)
        return self

    def sign_out(self, node: Node | None = None, proof: str | None = None) -> None:
        self.post("/v1/revoke", {"clientId": self.client_id, "refreshToken": self.answer["refreshToken"]}, node, proof)

    @property
    def credentials(self) -> dict:
        """The session's credentials, as keyword arguments for boto3."""
        token = self.answer["accessToken"]
        return {
            "aws_access_key_id": token["accessKeyId"],
            "aws_secret_access_key": token["secretAccessKey"],
            "aws_session_token": token["sessionToken"],
        }

    def client(self, service: str = "secretsmanager", node: Node | None = None) -> Any:
        return (node or self.node).client(service=service, **self.credentials)


def sign_in(node: Node, provider: Provider, sub: str, role: str | None = None, client: str = SAME_DEVICE) -> Login:
    """Runs the whole sign-in flow. The pages come from the node at the public URL."""
    browser = Browser(node, provider)
    login = Login(node, client, json.loads(browser.request(f"{node.endpoint}/v1/sign-in").body).get("publicUrl"))
    return login.redeem(login.code_of(browser.choose(browser.role_page(login.url(), sub), role)))
