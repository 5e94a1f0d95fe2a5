"""The runner, and its built-in functions: password generation and URL calls."""

from __future__ import annotations

import base64
import hmac
import json
import os
import re
import ssl
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import pytest

from support.certificates import Authority
from support.functions import wait_for_event
from support.marks import LONG
from support.node import Node, new_name, new_value
from support.operator import conclave, refusal
from support.runner import Account, node_with_runner, running_runner
from support.waiting import wait_for

pytestmark = pytest.mark.about("runner")

SIGNING_KEY = os.urandom(32)


@pytest.fixture(scope="module")
def authority(tmp_path_factory: pytest.TempPathFactory) -> Authority:
    return Authority(tmp_path_factory.mktemp("authority"))


@pytest.fixture(scope="module")
def account(tmp_path_factory: pytest.TempPathFactory, authority: Authority) -> Iterator[Account]:
    with node_with_runner(
        tmp_path_factory.mktemp("runner"), "--trust-file", authority.file, "--allow-url-host", "127.0.0.1,localhost"
    ) as made:
        yield made


def store_secret(account: Account, value: str) -> str:
    return account.secrets.create_secret(Name=new_name(), SecretString=value)["ARN"]


# ---------------------------------------------------------------- generated passwords


def rotate(account: Account, secret: str, function: str) -> str:
    return account.secrets.rotate_secret(
        SecretId=secret, RotationLambdaARN=function, RotationRules={"AutomaticallyAfterDays": 30}
    )["VersionId"]


def rotate_and_wait(account: Account, secret: str, function: str) -> dict:
    version = rotate(account, secret, function)
    wait_for(lambda: account.secrets.get_secret_value(SecretId=secret)["VersionId"] == version, 60, "the rotation")
    return account.secrets.get_secret_value(SecretId=secret)


def test_a_generated_password_follows_the_rules(account: Account) -> None:
    function = account.function(
        "conclave.generated",
        PASSWORD_LENGTH="200",
        EXCLUDE_PUNCTUATION="true",
        EXCLUDE_UPPERCASE="Yes",
        EXCLUDE_CHARACTERS="abc0",
    )
    secret = store_secret(account, new_value())
    new = rotate_and_wait(account, secret, function)
    follows_rules = re.fullmatch("[d-z1-9]{200}", new["SecretString"]) is not None
    assert follows_rules


def test_repeated_step_keeps_the_pending_password(account: Account) -> None:
    secret = store_secret(account, new_value())
    function = account.function("conclave.generated")
    version = account.secrets.put_secret_value(
        SecretId=secret, SecretString="made before", VersionStages=["AWSPENDING"]
    )["VersionId"]
    account.secrets.rotate_secret(SecretId=secret, RotationLambdaARN=function, ClientRequestToken=version)
    wait_for_event(account.node, secret, version, "succeeded")
    assert account.secrets.get_secret_value(SecretId=secret)["SecretString"] == "made before"


def test_json_key_replaces_one_member_and_preserves_the_rest(account: Account) -> None:
    before = '{"z":1.50,"token":'
    after = ',"a":[null,{"é":"\\""}]}'
    text = rotate_and_wait(
        account,
        store_secret(account, f'{before}"old"{after}'),
        account.function("conclave.generated", JSON_KEY="token"),
    )["SecretString"]
    facts = text.startswith(before), text.endswith(after), len(json.loads(text)["token"])
    assert facts == (True, True, 32)


@pytest.mark.parametrize(
    ("handler", "value", "variables", "words"),
    [
        ("generated", "{}", {"JSON_KEY": "token"}, "no member 'token'"),
        ("generated", "[]", {"JSON_KEY": "token"}, "JSON object"),
        ("generated", "x", {"PASSWORD_LENGTH": "many"}, "PASSWORD_LENGTH"),
        ("generated", "x", {"PASSWORD_LENGTH": "2"}, "too short"),
        ("generated", "x", {"EXCLUDE_NUMBERS": "ture"}, "EXCLUDE_NUMBERS"),
        ("postgresql-single-user", "{}", {}, "'host'"),
        (
            "mysql-alternating-users",
            '{"host":"","username":"name_of_twenty_seven_letter","password":"","masterarn":""}',
            {},
            "32 characters",
        ),
    ],
)
def test_invalid_configuration_fails_the_step_with_the_cause(
    account: Account, handler: str, value: str, variables: dict, words: str
) -> None:
    secret = store_secret(account, value)
    function = account.function(f"conclave.{handler}", **variables)
    assert words in wait_for_event(account.node, secret, rotate(account, secret, function), "stepFailed")["Detail"]


# ---------------------------------------------------------------- URL functions


@contextmanager
def endpoint(
    authority: Authority, answer: Callable[[Any], Any] = lambda _: (200, "1"), *, mutual: bool = False
) -> Iterator[Any]:
    """Yields an HTTPS server with `url` and `requests` attributes. `answer` returns a status and a body, or None to
    close the connection.
    """

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            self.body = self.rfile.read(int(self.headers["content-length"]))
            server.requests.append(self)
            if reply := answer(self):
                head = (
                    f"HTTP/1.1 {reply[0]} X\r\nContent-Length: {len(reply[1])}\r\nConnection: "
                    f"close\r\nLocation: {server.url}/moved\r\n\r\n"
                )
                with suppress(OSError):
                    self.wfile.write((head + reply[1]).encode())

    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=authority.file)
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    context.load_cert_chain(*authority.issue())
    context.verify_mode = ssl.CERT_REQUIRED if mutual else ssl.CERT_NONE
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        server.url = f"https://127.0.0.1:{server.server_port}"
        server.requests = []
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


def url_function(
    account: Account, url: str, key: str = "whsec_" + base64.b64encode(SIGNING_KEY).decode(), **options: Any
) -> str:
    return account.function("conclave.url", URL=url, SIGNING_SECRET=store_secret(account, key), **options)


def test_an_event_is_posted_and_signed(account: Account, authority: Authority) -> None:
    with endpoint(authority) as server:
        assert account.invoke(url_function(account, server.url + "/a?b=c"), {"d": "é"}).result == 1
        assert account.invoke(url_function(account, server.url + "/a?b=c", SIGNING_KEY.hex()), {"d": "é"}).result == 1
    for request, key in zip(server.requests, (SIGNING_KEY, SIGNING_KEY.hex().encode())):
        headers = request.headers
        assert (request.path, json.loads(request.body)) == (
            "/a?b=c",
            {"d": "é"},
        ) and "conclave-session-token" not in headers
        signed = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + request.body
        assert headers["webhook-signature"] == "v1," + base64.b64encode(hmac.digest(key, signed, "sha256")).decode()
        assert abs(int(headers["webhook-timestamp"]) - time.time()) < 120


def test_endpoint_can_rotate_with_the_credentials_it_receives(account: Account, authority: Authority) -> None:
    def step(request: Any) -> tuple:
        event = json.loads(request.body)
        secret = event["SecretId"]
        version = event["ClientRequestToken"]
        client = account.node.client(
            **{
                f"aws_{name}": request.headers["conclave-" + name.replace("_", "-")]
                for name in ("access_key_id", "secret_access_key", "session_token")
            }
        )
        if event["Step"] == "createSecret":
            client.put_secret_value(
                SecretId=secret, ClientRequestToken=version, SecretString="new", VersionStages=["AWSPENDING"]
            )
        if event["Step"] == "finishSecret":
            old = client.get_secret_value(SecretId=secret)["VersionId"]
            client.update_secret_version_stage(
                SecretId=secret, VersionStage="AWSCURRENT", MoveToVersionId=version, RemoveFromVersionId=old
            )
        return 204, ""

    with endpoint(authority, step) as server:
        assert (
            rotate_and_wait(
                account, store_secret(account, "old"), url_function(account, server.url, SEND_CREDENTIALS="true")
            )["SecretString"]
            == "new"
        )


def test_mutual_tls_needs_a_valid_client_certificate(account: Account, authority: Authority) -> None:
    certificate, key = (file.read_text() for file in authority.issue("client"))
    good, bad = (store_secret(account, json.dumps({"certificate": certificate, "key": text})) for text in (key, "none"))
    with endpoint(authority, mutual=True) as server:
        assert account.invoke(url_function(account, server.url)).error == "URL.Unreachable"
        assert (
            account.invoke(url_function(account, server.url, CLIENT_CERTIFICATE_SECRET=bad)).error
            == "Function.InvalidConfiguration"
        )
        assert account.invoke(url_function(account, server.url, CLIENT_CERTIFICATE_SECRET=good)).result == 1


@pytest.mark.parametrize(
    ("reply", "error"),
    [
        ((307, ""), "URL.Status"),
        ((500, "<html>"), "URL.Status"),
        ((409, '{"errorType":"Mine","errorMessage":"no"}'), "Mine"),
        ((200, "1" * 300_000), "Function.ResponseSizeTooLarge"),
        ((200, "1" * 3_000_000), "URL.Unreachable"),
        (None, "URL.Unreachable"),
    ],
)
def test_failing_endpoint_is_not_retried(account: Account, authority: Authority, reply: Any, error: str) -> None:
    with endpoint(authority, lambda _: reply) as server:
        assert account.invoke(url_function(account, server.url)).error == error
        assert len(server.requests) == 1


def test_hanging_endpoint_times_out(account: Account, authority: Authority) -> None:
    release = threading.Event()
    with endpoint(authority, lambda _: release.wait(60) and None) as server:
        assert account.invoke(url_function(account, server.url, timeout=1)).error == "Sandbox.Timedout"
        release.set()


def test_disallowed_or_untrusted_endpoint_gets_no_event(account: Account, tmp_path: Path) -> None:
    """All of these host names point to this test's own server."""
    with endpoint(Authority(tmp_path)) as server:
        for host, words in (
            ("127.0.0.1", "--trust-file"),
            ("localhost", "leads to a loopback"),
            ("127.1", "--allow-url-host"),
        ):
            assert (
                words
                in account.invoke(url_function(account, f"https://{host}:{server.server_port}")).answer["errorMessage"]
            )
        assert "24 bytes" in account.invoke(url_function(account, server.url, "short")).answer["errorMessage"]
        assert not server.requests


# ---------------------------------------------------------------- the runner


@LONG
def test_runner_respects_its_concurrency_and_drains_before_stopping(
    own_node: Node, authority: Authority, tmp_path: Path
) -> None:
    account = Account(own_node)
    release = threading.Event()
    options = (
        "--trust-file",
        authority.file,
        "--allow-url-host",
        "127.0.0.1",
        "--concurrency",
        2,
        "--shutdown-grace-seconds",
        50,
    )
    with endpoint(authority, lambda _: release.wait(60) and (200, "1")) as server, ThreadPoolExecutor(3) as pool:
        function = url_function(account, server.url)
        outcomes = [pool.submit(account.invoke, function) for _ in range(3)]
        with running_runner(own_node, tmp_path, *options) as runner:
            wait_for(lambda: len(server.requests) >= 2, 25, "two invocations")
            runner.process.terminate()
            wait_for(lambda: "stopping" in runner.log, 25, "the stop to begin")
            release.set()
            assert runner.stop() == 0 and len(server.requests) == 2
        with running_runner(own_node, tmp_path, *options):
            assert [outcome.result().result for outcome in outcomes] == [1, 1, 1]


@LONG
def test_invocation_claimed_in_a_lost_response_is_delivered_by_the_next_node(
    own_node: Node, authority: Authority, tmp_path: Path
) -> None:
    def drop_response(request: Any) -> Any:
        """Simulates a node that dies after it has claimed an invocation for the runner, but before it answers."""
        headers = "".join(f"{name}: {value}\r\n" for name, value in request.headers.items())
        answer = own_node.send(f"POST / HTTP/1.1\r\n{headers}\r\n".encode() + request.body)
        lost.extend(one["Id"] for one in json.loads(answer.body)["Invocations"])
        return None if lost else drop_response(request)

    account = Account(own_node)
    lost = []
    (tmp_path / "both.pem").write_text(authority.file.read_text() + Path(own_node.ca_file).read_text())
    with endpoint(authority, drop_response) as dying, endpoint(authority, lambda _: (503, "")) as busy:
        nodes = ",".join((busy.url, dying.url, own_node.endpoint))
        with ThreadPoolExecutor() as pool:
            outcome = pool.submit(account.invoke, account.function("conclave.generated"))
            with running_runner(
                own_node, tmp_path, "--endpoint-url", nodes, "--ca-bundle", tmp_path / "both.pem"
            ) as runner:
                assert outcome.result().error == "Function.InvalidEvent" and lost[0] in runner.log


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ([], "a directory of its own"),
        (["--endpoint-url", "node"], "https://"),
        (["--concurrency", "0"], "1 to 256"),
        (["--python", "/no/python"], "--python"),
        (["--trust-file", __file__], "certificates"),
        (["--allow-url-host", "*"], "is not a host"),
        (["--shared-credentials-file", "/no/file"], "/no/file"),
    ],
)
def test_invalid_options_are_rejected(account: Account, options: list, words: str) -> None:
    folder = account.node.directory / "runner"
    usual = {
        "--endpoint-url": account.node.endpoint,
        "--region": account.node.region,
        "--work-dir": folder / "work",
        "--shared-credentials-file": folder / "credentials",
    }
    others = [word for pair in usual.items() if pair[0] not in options for word in pair]
    assert words in refusal(conclave("function", "runner", *others, *options))
