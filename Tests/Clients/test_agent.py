"""Tests `conclave agent`: an application has no access key, and AWS's clients discover the agent's credentials by
themselves.

All other credential sources are disabled, and only 127.0.0.1 is called.
"""

from __future__ import annotations

import base64
import json
import os
import re
import shlex
import signal
import socket
import ssl
import stat
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, Callable
from urllib.parse import parse_qs

import boto3
import pytest
from botocore.auth import SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from support.certificates import Authority
from support.marks import LONG
from support.node import Node, executable, new_value, plain_environment
from support.waiting import wait_for

pytestmark = pytest.mark.about("agent")

ROLE = "arn:aws:iam::123456789012:role/app"
AWS = Path(sys.executable).with_name("aws")

# Reads a secret with boto3's default credential chain. Prints the source of the credentials, then the value.
READ_SECRET = """
import boto3, sys
session = boto3.session.Session()
print(session.get_credentials().method, session.client("secretsmanager").get_secret_value(SecretId=sys.argv[1])["SecretString"])
"""


class FakeCluster:
    """Implements only what the agent needs: role sessions, and secret values for callers with a session."""

    def __init__(self, folder: Path, like: FakeCluster | None = None) -> None:
        """`like` is another node of the same cluster, whose CA and values this one shares."""
        self.authority: Authority = like.authority if like else Authority(folder)
        self.values: dict[tuple[str, str], dict] = like.values if like else {}
        self.reads: list[str] = []
        self.lifetime = 3600
        self.sessions = 0
        self.requests: list[dict] = []
        self.refusal: int | None = None
        self.refusal_code = "AccessDenied"
        self.responsive = threading.Event()
        self.responsive.set()
        fake = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["content-length"])).decode()
                status, answer = fake.answer(self.headers, body)
                fake.responsive.wait()
                self.send_response(status)
                self.send_header("content-length", str(len(answer)))
                self.end_headers()
                self.wfile.write(answer.encode())

            def log_message(self, *_: Any) -> None:
                pass

        class Server(ThreadingHTTPServer):
            daemon_threads = True

            def handle_error(self, *_: Any) -> None:
                pass  # The client disconnected.

        self._server = Server(("127.0.0.1", 0), Handler)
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
            # Respond as release 0.8.0 does, which makes the agent fall back to polling.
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
        return self.process.wait(10)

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


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[FakeCluster]:
    folder = tmp_path / "cluster"
    folder.mkdir()
    made = FakeCluster(folder)
    yield made
    made.end()


@pytest.fixture
def start(tmp_path: Path) -> Iterator[Callable[..., Agent]]:
    """Yields start(environment, *options), which returns an agent that has its first credentials.

    On teardown, asserts that no log contains a secret.
    """
    made: list[Agent] = []

    def start(environment: dict, *options: str) -> Agent:
        agent = Agent(tmp_path, environment, *options)
        made.append(agent)
        wait_for(agent.credentials, 10, "the first credentials")
        return agent

    yield start
    for agent in made:
        agent.process.kill()
        agent.process.wait()
        log = agent.log.read_text()
        assert "s3cr3t" not in log and "t0k3n" not in log and "pl41n" not in log


@pytest.fixture
def pod(cluster: FakeCluster, tmp_path: Path) -> dict:
    """The environment that a platform gives a container with a web identity."""
    token = tmp_path / "identity"
    token.write_text("a.b.c\n")
    return {
        **cluster.environment,
        "AWS_ROLE_ARN": ROLE,
        "AWS_WEB_IDENTITY_TOKEN_FILE": str(token),
        "AWS_ROLE_SESSION_NAME": "pod-1",
    }


# ---------------------------------------------------------------- clients


def test_clients_get_role_credentials_from_a_web_identity_token(start, pod, cluster):
    cluster.values["prod/db", "AWSCURRENT"] = {"SecretString": "v4lue"}
    agent = start(pod)
    assert agent.run(sys.executable, "-c", READ_SECRET, "prod/db") == "container-role v4lue"
    assert (
        agent.run(
            AWS,
            "secretsmanager",
            "get-secret-value",
            "--secret-id",
            "prod/db",
            "--query",
            "SecretString",
            "--output",
            "text",
        )
        == "v4lue"
    )
    (request,) = cluster.requests
    assert request == {
        "Action": "AssumeRoleWithWebIdentity",
        "Version": "2011-06-15",
        "RoleArn": ROLE,
        "RoleSessionName": "pod-1",
        "WebIdentityToken": "a.b.c",
        "authorization": None,
    }


def test_agent_assumes_a_role_with_a_users_access_key(start, cluster, tmp_path):
    file = tmp_path / "keys"
    file.write_bytes(
        b"\xef\xbb\xbf[profile app]\r\n aws_access_key_id = AKIAUSER # mine\r\n aws_secret_access_key = x\r\n"
    )
    file.chmod(0o600)
    agent = start(cluster.environment, "--role-arn", ROLE, "--shared-credentials-file", str(file), "--profile", "app")
    assert agent.session() == "ASIA1"
    assert (
        cluster.requests[0]["Action"] == "AssumeRole" and "Credential=AKIAUSER/" in cluster.requests[0]["authorization"]
    )


def test_agent_works_as_a_credential_process(cluster, pod, tmp_path):
    """With `credential_process`, no agent keeps running, and the token is read again on each call."""
    cluster.values["x", "AWSCURRENT"] = {"SecretString": "v4lue"}
    configuration = tmp_path / "config"
    configuration.write_text(
        f"[default]\ncredential_process = '{executable()}' agent credentials --role-session-name by-hand\n"
    )
    environment = plain_environment(
        HOME=str(tmp_path),
        **cluster.environment,
        AWS_CONFIG_FILE=str(configuration),
        AWS_SHARED_CREDENTIALS_FILE=os.devnull,
        AWS_EC2_METADATA_DISABLED="true",
        AWS_DEFAULT_REGION="eu-test-1",
        CONCLAVE_AGENT_CONFIG=str(tmp_path / "agent.yaml"),
    )
    # Pass these settings in the agent's own file, since boto3 would use the environment variables itself.
    (tmp_path / "agent.yaml").write_text(
        f"role-arn: {ROLE}\nweb-identity-token-file: {pod['AWS_WEB_IDENTITY_TOKEN_FILE']}\n"
    )
    for token in ("a.b.c", "d.e.f"):
        Path(pod["AWS_WEB_IDENTITY_TOKEN_FILE"]).write_text(token)
        done = subprocess.run(
            [sys.executable, "-c", READ_SECRET, "x"],
            env=environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=60,
        )
        assert done.stdout.strip() == "custom-process v4lue", done.stderr
        assert (
            cluster.requests[-1]["WebIdentityToken"] == token and cluster.requests[-1]["RoleSessionName"] == "by-hand"
        )


def test_credential_errors_are_reported(cluster, pod):
    def refusal(**more: str) -> str:
        done = subprocess.run(
            [executable(), "agent", "credentials"],
            env=plain_environment(**{**pod, **more}),
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=60,
        )
        assert done.returncode != 0 and not done.stdout
        return done.stderr

    cluster.refusal = 403
    assert "AccessDenied: it's not for you" in refusal()
    assert "is not trusted" in refusal(AWS_CA_BUNDLE=str(Authority(cluster.authority.folder / "..").file))
    assert "cannot open" in refusal(AWS_WEB_IDENTITY_TOKEN_FILE="/nowhere")
    # A port that is bound but not listening, so connections are refused.
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        assert "Connection refused\n" in refusal(AWS_ENDPOINT_URL=f"https://127.0.0.1:{closed.getsockname()[1]}")


# ---------------------------------------------------------------- the endpoint


def test_credentials_require_the_token_and_a_local_host_header(start, pod):
    agent = start(pod)
    assert stat.S_IMODE(agent.token_file.stat().st_mode) == 0o400 and re.fullmatch(
        "[0-9a-f]{64}", agent.token_file.read_text()
    )
    port = agent.lines["AWS_CONTAINER_CREDENTIALS_FULL_URI"].split(":")[2].split("/")[0]
    assert agent.request(Host=f"localhost:{port}")[0] == 200
    assert agent.request(Host=f"rebound.example.org:{port}") == (
        403,
        {"code": "host", "message": "the Host header does not name this machine"},
    )
    for wrong in ("", "0" * 64, agent.token_file.read_text()[:-1], f"Bearer {agent.token_file.read_text()}"):
        assert agent.request(Authorization=wrong)[0] == 401
        assert agent.request(path="/", Authorization=wrong)[0] == 401
    assert agent.request(path="/")[0] == 404 and agent.request("POST")[0] == 405
    assert "refused to give out credentials" in agent.log.read_text()


@LONG
def test_idle_connections_and_oversized_requests_are_dropped(start, pod):
    agent = start(pod)
    port = int(agent.lines["AWS_CONTAINER_CREDENTIALS_FULL_URI"].split(":")[2].split("/")[0])
    idle = [socket.create_connection(("127.0.0.1", port), timeout=20) for _ in range(80)]
    # The last connections exceed the connection limit.
    assert idle[-1].recv(1) == b""
    # The first connections time out after ten seconds without a request.
    assert idle[0].recv(1) == b""
    assert agent.session() == "ASIA1"
    huge = socket.create_connection(("127.0.0.1", port), timeout=20)
    huge.sendall(b"GET /credentials HTTP/1.1\r\nHost: localhost\r\nX: " + b"x" * 100_000 + b"\r\n\r\n")
    answer = b""
    try:
        while chunk := huge.recv(4096):
            answer += chunk
    except ConnectionResetError:
        pass
    assert b"200" not in answer.split(b"\r\n")[0]


# ---------------------------------------------------------------- renewal


@LONG
def test_old_credentials_are_served_until_they_expire(start, pod, cluster):
    cluster.lifetime = 8
    agent = start(pod)
    Path(pod["AWS_WEB_IDENTITY_TOKEN_FILE"]).write_text("new.er.one")
    cluster.refusal = 503
    agent.signal(signal.SIGHUP)  # renews at once
    wait_for(lambda: "cannot get new credentials" in agent.log.read_text(), 5, "a renewal that fails")
    assert agent.session() == "ASIA1"
    wait_for(lambda: agent.request()[0] == 503, 15, "the end of the old credentials")
    cluster.refusal = None
    wait_for(lambda: agent.session() == "ASIA2", 20, "new credentials after the next try")
    assert cluster.requests[-1]["WebIdentityToken"] == "new.er.one"


@pytest.mark.parametrize("code", ["InvalidClientTokenId", "AccessDenied", "ExpiredToken"])
def test_agent_serves_no_credentials_once_the_cluster_refuses_it(start, pod, cluster, code):
    agent = start(pod)
    cluster.refusal = 403
    cluster.refusal_code = code
    agent.signal(signal.SIGHUP)
    wait_for(lambda: agent.request()[0] == 403, 10, "the end of the old credentials")
    cause = f"the agent has no credentials to give out: the cluster refuses: {code}: it's not for you"
    assert agent.request() == (403, {"code": "refused", "message": cause})
    cluster.refusal = None
    wait_for(lambda: agent.session() == "ASIA2", 20, "new credentials after the next try")


def test_agent_stops_promptly_during_a_pending_request(start, pod, cluster):
    agent = start(pod)
    cluster.responsive.clear()
    agent.signal(signal.SIGHUP)
    wait_for(lambda: cluster.sessions == 2, 5, "the question")
    began = time.monotonic()
    assert agent.stop() == 0 and time.monotonic() - began < 3
    assert not agent.token_file.exists()
    assert json.loads(agent.log.read_text().splitlines()[-1])["message"] == "stopped"


# ---------------------------------------------------------------- secrets in files


def test_secret_files_are_written_and_kept_up_to_date(start, pod, cluster, tmp_path):
    old = new_value("ä" * 20_000)
    new = new_value()
    cluster.values["prod/db", "AWSCURRENT"] = {"SecretString": old}
    cluster.values["prod/db", "AWSPREVIOUS"] = {"SecretBinary": base64.b64encode(b"\0\xff").decode()}
    current = tmp_path / "current"
    previous = tmp_path / "previous"
    trace = tmp_path / "told"
    (tmp_path / "agent.yaml").write_text(
        f"secrets: [{{name: prod/db, path: {previous}, mode: 0440, version-stage: AWSPREVIOUS}}]\n"
        f"refresh-seconds: 1\nreload-command: 'cat {current} >> {trace}; echo "
        f"${{AWS_ROLE_ARN-}}${{AWS_SECRET_ACCESS_KEY-}} >> {trace}'\n"
    )
    agent = start(pod, "--config", str(tmp_path / "agent.yaml"), "--secret", f"prod/db={current}")
    wait_for(trace.exists, 10, "the files and the command")
    assert current.read_text() == old and previous.read_bytes() == b"\0\xff"
    assert [stat.S_IMODE(path.stat().st_mode) for path in (current, previous)] == [0o400, 0o440]
    seen = set()
    cluster.values["prod/db", "AWSCURRENT"] = {"SecretString": new}
    wait_for(lambda: seen.add(current.read_text()) or new in seen, 10, "the new value", every=0)
    assert seen <= {old, new}, "a part of a value was in the file"
    wait_for(lambda: trace.read_text().count(ROLE) == 2, 10, "the command to run again")
    # A deleted file is restored, even though the secret has not changed.
    previous.unlink()
    wait_for(previous.exists, 10, "the file to come back")
    # A file keeps its content when its secret no longer exists.
    cluster.values.clear()
    wait_for(lambda: "ResourceNotFoundException" in agent.log.read_text(), 10, "a word in the log")
    assert current.read_text() == new
    assert agent.stop() == 0 and current.read_text() == new
    assert not list(tmp_path.glob("*.partial*"))


def test_one_reload_command_runs_at_a_time(start, pod, cluster, tmp_path):
    """SIGHUP restarts the agent's work, even while the command runs. Changes made meanwhile trigger a reload once it
    ends.
    """
    cluster.values["x", "AWSCURRENT"] = {"SecretString": "one"}
    file = tmp_path / "x"
    trace = tmp_path / "told"
    may_end = tmp_path / "may-end"
    command = f"echo begun $(cat {file}) >> {trace}; until [ -e {may_end} ]; do sleep 0.1; done; echo ended >> {trace}"
    agent = start(pod, "--secret", f"x={file}", "--reload-command", command)
    try:
        wait_for(trace.exists, 10, "the command")
        cluster.values["x", "AWSCURRENT"] = {"SecretString": "two"}
        agent.process.send_signal(signal.SIGHUP)
        wait_for(lambda: file.read_text() == "two", 10, "the new value")
        agent.process.send_signal(signal.SIGHUP)
        wait_for(lambda: agent.log.read_text().count("have new credentials") == 3, 10, "the work to begin anew")
    finally:
        may_end.touch()
    wait_for(lambda: agent.log.read_text().count("ran the reload command") == 2, 10, "the second command")
    assert trace.read_text() == "begun one\nended\nbegun two\nended\n"


def test_a_process_is_signalled_after_a_change(start, pod, cluster, tmp_path):
    cluster.values["x", "AWSCURRENT"] = {"SecretString": "one"}
    script = (
        "import signal; signal.signal(signal.SIGUSR1, lambda *_: print('told', "
        "flush=True)); print('ready', flush=True)\n"
        "while True: signal.pause()"
    )
    application = subprocess.Popen([sys.executable, "-c", script], stdout=subprocess.PIPE, text=True)
    try:
        assert application.stdout and application.stdout.readline() == "ready\n"
        (tmp_path / "pid").write_text(f"{application.pid}\n")
        start(
            pod,
            "--secret",
            f"x={tmp_path / 'x'}",
            "--reload-pid-file",
            str(tmp_path / "pid"),
            "--reload-signal",
            "usr1",
        )
        assert application.stdout.readline() == "told\n" and (tmp_path / "x").read_text() == "one"
    finally:
        application.kill()
        application.wait()


@pytest.mark.skipif(os.getuid() != 0, reason="only root can give files away")
def test_secret_and_token_files_get_the_configured_owner(start, pod, cluster, tmp_path):
    cluster.values["x", "AWSCURRENT"] = {"SecretString": "one"}
    (tmp_path / "agent.yaml").write_text(
        f"secrets: [{{name: x, path: {tmp_path / 'x'}, owner: 'nobody:0'}}]\ntoken-owner: nobody\n"
    )
    agent = start(pod, "--config", str(tmp_path / "agent.yaml"))
    wait_for((tmp_path / "x").exists, 10, "the file")
    assert (
        (tmp_path / "x").owner() == "nobody"
        and (tmp_path / "x").group() == "root"
        and agent.token_file.owner() == "nobody"
    )


# ---------------------------------------------------------------- a real node


def test_node_accepts_the_agents_requests_and_credentials(start, node: Node, sm, secret, value, tmp_path):
    """The agent uses a user's access key directly, without a role."""
    environment = node.client_environment()
    agent = start(environment, "--secret", f"{secret['Name']}={tmp_path / 'value'}", "--refresh-seconds", "1")
    assert agent.run(sys.executable, "-c", READ_SECRET, secret["Name"]) == f"container-role {value}"
    wait_for((tmp_path / "value").exists, 10, "the file")
    assert (tmp_path / "value").read_text() == value
    changed = new_value()
    sm.put_secret_value(SecretId=secret["Name"], SecretString=changed)
    wait_for(lambda: (tmp_path / "value").read_text() == changed, 10, "the new value")


def test_node_treats_an_empty_session_token_as_absent(start, node: Node, secret, value):
    """SDKs require the member `Token`, and some forward it even when it is empty."""
    given = start(node.client_environment()).credentials()
    assert given["Token"] == ""
    answer = node.call("GetSecretValue", {"SecretId": secret["ARN"]}, signed=[("X-Amz-Security-Token", "")])
    assert answer.status == 200 and json.loads(answer.body)["SecretString"] == value

    request = AWSRequest("GET", f"{node.endpoint}/?Action=GetCallerIdentity&Version=2011-06-15&X-Amz-Security-Token=")
    SigV4QueryAuth(
        Credentials(given["AccessKeyId"], given["SecretAccessKey"]), "sts", node.region, expires=60
    ).add_auth(request)
    assert "X-Amz-Security-Token=&" in request.url
    with node.connect() as connection:
        assert (
            connection.exchange(
                f"GET {request.url.removeprefix(node.endpoint)} HTTP/1.1\r\nHost: {node.host}\r\n\r\n".encode()
            ).status
            == 200
        )


@LONG
def test_agent_assumes_a_role_on_a_real_node(start, node: Node, secret, value):
    """The user may only assume the role, and the role may read one secret."""
    iam = boto3.client(
        "iam",
        region_name=node.region,
        endpoint_url=node.endpoint,
        verify=node.ca_file,
        aws_access_key_id=node.access_key_id,
        aws_secret_access_key=node.secret_access_key,
    )
    name = f"agent-{os.urandom(4).hex()}"
    user = iam.create_user(UserName=name)["User"]["Arn"]
    key = iam.create_access_key(UserName=name)["AccessKey"]

    def policy(**statement: Any) -> str:
        return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **statement}]})

    role = iam.create_role(
        RoleName=name, AssumeRolePolicyDocument=policy(Action="sts:AssumeRole", Principal={"AWS": user})
    )["Role"]["Arn"]
    iam.put_role_policy(
        RoleName=name,
        PolicyName="read",
        PolicyDocument=policy(Action="secretsmanager:GetSecretValue", Resource=secret["ARN"]),
    )
    environment = {
        **node.client_environment(),
        "AWS_ACCESS_KEY_ID": key["AccessKeyId"],
        "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"],
        "AWS_ROLE_ARN": role,
        "AWS_ROLE_SESSION_NAME": "test",
    }
    once = subprocess.run(
        [executable(), "agent", "credentials"],
        env=environment,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=60,
    )
    assert json.loads(once.stdout)["AccessKeyId"].startswith("ASIA"), once.stderr
    agent = start(environment)
    assert agent.run(sys.executable, "-c", READ_SECRET, secret["Name"]) == f"container-role {value}"
    assert agent.run(AWS, "sts", "get-caller-identity", "--query", "Arn", "--output", "text").endswith(
        f":assumed-role/{name}/test"
    )

    # Deactivating the key ends its sessions, and the agent reports why it cannot get new ones.
    iam.update_access_key(UserName=name, AccessKeyId=key["AccessKeyId"], Status="Inactive")
    agent.signal(signal.SIGHUP)
    wait_for(lambda: "InvalidClientTokenId" in agent.request()[1].get("message", ""), 10, "the cause")
    wait_for(lambda: '"old_ones_are_good":"false"' in agent.log.read_text(), 10, "the log to say so")
