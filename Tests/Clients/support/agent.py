"""Runs `conclave agent`, and a fake cluster for it to call."""

from __future__ import annotations

import json
import os
import shlex
import signal
import socket
import ssl
import stat
import subprocess
import threading
import time
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs

from support.certificates import Authority
from support.node import executable, plain_environment
from support.waiting import wait_for

ROLE = "arn:aws:iam::123456789012:role/app"

# Reads a secret with boto3's default credential chain. Prints the source of the credentials, then the value.
READ_SECRET = """
import boto3, sys
session = boto3.session.Session()
print(session.get_credentials().method, session.client("secretsmanager").get_secret_value(SecretId=sys.argv[1])["SecretString"])
"""


class FakeCluster:
    """Implements only what the agent needs: role sessions, and secret values for callers with a session."""

    def __init__(
        self, folder: Path, like: FakeCluster | None = None, address: tuple[str, int] = ("127.0.0.1", 0)
    ) -> None:
        """`like` is another node of the same cluster, whose CA and values this one shares."""
        self.authority: Authority = like.authority if like else Authority(folder)
        self.values: dict[tuple[str, str], dict] = like.values if like else {}
        self.reads: list[str] = []
        # The calls of HoldSecrets, each with the client's `port`, and the error code with which they are refused.
        self.holds: list[dict] = []
        self.hold_refusal: str | None = None
        self.lifetime = 3600
        self.renew_seconds = 1
        self.sessions = 0
        self.requests: list[dict] = []
        self.refusal: int | None = None
        self.refusal_code = "AccessDenied"
        # The response by which a client recognizes a cluster.
        self.ca_response = (200, json.dumps({"certificates": self.authority.file.read_text()}))
        self.ca_request_count = 0
        self.responsive = threading.Event()
        self.responsive.set()
        fake = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["content-length"])).decode()
                if self.headers["x-amz-target"] == "secretsmanager.HoldSecrets" and not fake.refusal:
                    fake.holds.append({**json.loads(body), "port": self.client_address[1]})
                    refusal = fake.hold_refusal
                    answer = {"__type": refusal} if refusal else {"RenewSeconds": fake.renew_seconds}
                    self.reply(400 if refusal else 200, json.dumps(answer))
                else:
                    self.reply(*fake.answer(self.headers, body))

            def do_GET(self) -> None:
                is_ca_request = self.path == "/v1/sign-in/ca"
                fake.ca_request_count += is_ca_request
                self.reply(*(fake.ca_response if is_ca_request else (404, "")))

            def reply(self, status: int, answer: str) -> None:
                fake.responsive.wait()
                self.send_response(status)
                self.send_header("content-length", str(len(answer)))
                self.end_headers()
                self.wfile.write(answer.encode())

            def log_message(self, *_: Any) -> None:
                pass

        class Server(ThreadingHTTPServer):
            address_family = socket.AF_INET6 if ":" in address[0] else socket.AF_INET
            daemon_threads = True

            def handle_error(self, *_: Any) -> None:
                pass  # The client disconnected.

        self._server = Server(address, Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*self.authority.issue())
        self._server.socket = context.wrap_socket(self._server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()

    def end(self) -> None:
        self.responsive.set()
        self._server.shutdown()
        self._server.server_close()

    @property
    def environment(self) -> dict:
        return {
            "AWS_ENDPOINT_URL": f"https://127.0.0.1:{self._server.server_port}",
            "AWS_CA_BUNDLE": str(self.authority.file),
            "AWS_REGION": "eu-test-1",
        }

    def answer(self, headers: Any, body: str) -> tuple[int, str]:
        if self.refusal:
            code = f"<Code>{self.refusal_code}</Code>"
            return (
                self.refusal,
                f"<ErrorResponse><Error>{code}<Message>it&apos;s not for you</Message></Error></ErrorResponse>",
            )
        if headers["x-amz-target"] == "Conclave.WatchSecrets":
            # A refusal makes the agent fall back to polling.
            return 400, json.dumps({"__type": "UnknownOperationException"})
        if "x-amz-target" in headers:
            return self._value(headers, json.loads(body))
        form = {name: values[0] for name, values in parse_qs(body, strict_parsing=True).items()}
        self.requests.append({**form, "authorization": headers["authorization"]})
        self.sessions += 1
        expiry = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + self.lifetime))
        action = form["Action"]
        return 200, (
            f'<{action}Response xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><{action}Result><Credentials>'
            f"<AccessKeyId>ASIA{self.sessions}</AccessKeyId><SecretAccessKey>s3cr3t/{self.sessions}+=</SecretAccessKey>"
            f"<SessionToken>t0k3n/{self.sessions}+=</SessionToken><Expiration>{expiry}</Expiration></"
            f"Credentials></{action}Result></{action}Response>"
        )

    def _value(self, headers: Any, question: dict) -> tuple[int, str]:
        assert (
            f"Credential=ASIA{self.sessions}/" in headers["authorization"]
            and headers["x-amz-security-token"] == f"t0k3n/{self.sessions}+="
        )
        found = self.values.get((question["SecretId"], question.get("VersionStage", "AWSCURRENT")))
        self.reads.append(question["SecretId"])
        if not found:
            return 400, json.dumps(
                {"__type": "ResourceNotFoundException", "Message": "Secrets Manager can't find the specified secret."}
            )
        return 200, json.dumps({"Name": question["SecretId"], "VersionId": "v", **found})


class Agent:
    """A running agent, with helpers that act as the application next to it."""

    def __init__(self, folder: Path, environment: dict, *options: str) -> None:
        self.folder = folder
        self.token_file = folder / "token"
        self.log = folder / "agent.log"
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                [
                    executable(),
                    "agent",
                    "--listen",
                    "127.0.0.1:0",
                    "--token-file",
                    str(self.token_file),
                    "--log-level",
                    "debug",
                    *options,
                ],
                env=plain_environment(**{"HOME": str(folder), **environment}),
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=log,
                text=True,
            )
        self.lines: dict = {}
        assert self.process.stdout
        while "AWS_CA_BUNDLE" not in self.lines:
            line = self.process.stdout.readline()
            assert line, self.log.read_text()
            (assignment,) = shlex.split(line.removeprefix("export "))
            self.lines.update([assignment.split("=", 1)])

    def signal(self, number: int) -> None:
        self.process.send_signal(number)

    def stop(self) -> int:
        self.signal(signal.SIGTERM)
        return self.process.wait(60)

    @property
    def application(self) -> dict:
        """The application's environment: the variables that the agent printed, and no other source of credentials."""
        nothing = {
            "AWS_CONFIG_FILE": os.devnull,
            "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
            "AWS_EC2_METADATA_DISABLED": "true",
        }
        return plain_environment(HOME=str(self.folder), AWS_MAX_ATTEMPTS="1", AWS_PAGER="", **nothing, **self.lines)

    def run(self, *command: object) -> str:
        done = subprocess.run(
            [str(part) for part in command],
            env=self.application,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=60,
        )
        assert done.returncode == 0, f"{done.stderr}\n{self.log.read_text()}"
        return done.stdout.strip()

    def request(self, method: str = "GET", path: str = "/credentials", **headers: str) -> tuple[int, dict]:
        """Sends a raw HTTP request to the agent, with the token unless `headers` override it."""
        host, port = self.lines["AWS_CONTAINER_CREDENTIALS_FULL_URI"].split("/")[2].split(":")
        connection = HTTPConnection(host, int(port), timeout=5)
        connection.request(method, path, headers={"Authorization": self.token_file.read_text(), **headers})
        answer = connection.getresponse()
        return answer.status, json.loads(answer.read())

    def credentials(self) -> dict | None:
        status, answer = self.request()
        return answer if status == 200 else None

    def session(self) -> str:
        """Returns the access key ID that the agent currently serves."""
        return (self.credentials() or {}).get("AccessKeyId", "")


def put(cluster: FakeCluster, name: str, value: str, version: str = "v") -> None:
    cluster.values[name, "AWSCURRENT"] = {"SecretString": value, "VersionId": version}


def wait_for_hold(cluster: FakeCluster, *versions: str, follows: bool | None = None) -> dict:
    """Waits until the latest statement has exactly these versions, like `prod/db v1`, and returns it."""

    def latest() -> dict | None:
        hold = cluster.holds[-1] if cluster.holds else None
        stated = hold and sorted(f"{version['ARN']} {version['VersionId']}" for version in hold["Versions"])
        return hold if hold and stated == sorted(versions) and follows in (None, hold["FollowsAtOnce"]) else None

    return dict(wait_for(latest, 20, f"a hold on {versions}"))


def wait_for_renewals(cluster: FakeCluster, count: int = 2) -> None:
    before = len(cluster.holds)
    wait_for(lambda: len(cluster.holds) >= before + count, 20, "renewals of the hold")


def wait_for_content(path: Path, text: str) -> None:
    wait_for(lambda: path.exists() and path.read_text() == text, 20, f"the content of {path.name}")


def wait_for_log(agent: Agent, text: str, count: int = 1) -> None:
    wait_for(lambda: agent.log.read_text().count(text) >= count, 20, f"'{text}' in the log")


def wait_for_polls(cluster: FakeCluster, count: int = 2) -> None:
    """Waits until the agent has completed `count` new polls of the secret `x`."""
    before = cluster.reads.count("x")
    wait_for(lambda: cluster.reads.count("x") > before + count, 30, "more looks")


def startup_error(environment: dict, folder: Path, *options: object, before: tuple = ()) -> str:
    """Runs an agent that must fail to start, and returns its error output."""
    with open(folder / "errors", "w") as errors:
        done = subprocess.run(
            [str(word) for word in (*before, executable(), "agent", *options)],
            env=plain_environment(HOME=str(folder), **environment),
            cwd=folder,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=errors,
            timeout=15,
        )
    assert done.returncode == 1 and not done.stdout
    return (folder / "errors").read_text()


def mode(path: Path) -> int:
    return stat.S_IMODE(path.stat().st_mode)
