"""Tests `conclave agent`: an application has no access key, and AWS's clients discover the agent's credentials by
themselves.

All other credential sources are disabled, and only 127.0.0.1 is called.
"""

from __future__ import annotations

import json
import os
import re
import signal
import socket
import stat
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import boto3
import pytest
from botocore.auth import SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from support.agent import READ_SECRET, ROLE
from support.certificates import Authority
from support.marks import LONG
from support.node import Node, executable, new_value, plain_environment
from support.waiting import wait_for

pytestmark = pytest.mark.about("agent")

AWS = Path(sys.executable).with_name("aws")


# ---------------------------------------------------------------- clients


def test_clients_get_role_credentials_from_a_web_identity_token(start_agent, pod, fake_cluster):
    fake_cluster.values["prod/db", "AWSCURRENT"] = {"SecretString": "v4lue"}
    agent = start_agent(pod)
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
    (request,) = fake_cluster.requests
    assert request == {
        "Action": "AssumeRoleWithWebIdentity",
        "Version": "2011-06-15",
        "RoleArn": ROLE,
        "RoleSessionName": "pod-1",
        "WebIdentityToken": "a.b.c",
        "authorization": None,
    }


def test_agent_assumes_a_role_with_a_users_access_key(start_agent, fake_cluster, tmp_path):
    file = tmp_path / "keys"
    file.write_bytes(
        b"\xef\xbb\xbf[profile app]\r\n aws_access_key_id = AKIAUSER # mine\r\n aws_secret_access_key = x\r\n"
    )
    file.chmod(0o600)
    agent = start_agent(
        fake_cluster.environment, "--role-arn", ROLE, "--shared-credentials-file", str(file), "--profile", "app"
    )
    assert agent.session() == "ASIA1"
    assert (
        fake_cluster.requests[0]["Action"] == "AssumeRole"
        and "Credential=AKIAUSER/" in fake_cluster.requests[0]["authorization"]
    )


@LONG
def test_agent_works_as_a_credential_process(fake_cluster, pod, tmp_path):
    """With `credential_process`, no agent keeps running, and the token is read again on each call."""
    fake_cluster.values["x", "AWSCURRENT"] = {"SecretString": "v4lue"}
    configuration = tmp_path / "config"
    configuration.write_text(
        f"[default]\ncredential_process = '{executable()}' agent credentials --role-session-name by-hand\n"
    )
    environment = plain_environment(
        HOME=str(tmp_path),
        **fake_cluster.environment,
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
            fake_cluster.requests[-1]["WebIdentityToken"] == token
            and fake_cluster.requests[-1]["RoleSessionName"] == "by-hand"
        )


def test_credential_errors_are_reported(fake_cluster, pod):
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

    fake_cluster.refusal = 403
    assert "AccessDenied: it's not for you" in refusal()
    assert "is not trusted" in refusal(AWS_CA_BUNDLE=str(Authority(fake_cluster.authority.folder / "..").file))
    assert "cannot open" in refusal(AWS_WEB_IDENTITY_TOKEN_FILE="/nowhere")
    # A port that is bound but not listening, so connections are refused.
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        assert "Connection refused\n" in refusal(AWS_ENDPOINT_URL=f"https://127.0.0.1:{closed.getsockname()[1]}")


# ---------------------------------------------------------------- the endpoint


def test_credentials_require_the_token_and_a_local_host_header(start_agent, pod):
    agent = start_agent(pod)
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
def test_idle_connections_and_oversized_requests_are_dropped(start_agent, pod):
    agent = start_agent(pod)
    port = int(agent.lines["AWS_CONTAINER_CREDENTIALS_FULL_URI"].split(":")[2].split("/")[0])
    idle = [socket.create_connection(("127.0.0.1", port), timeout=20) for _ in range(80)]
    # The first connections make room for later ones.
    assert agent.session() == "ASIA1"
    assert idle[0].recv(1) == b""
    # The others time out after ten seconds without a request.
    assert idle[-1].recv(1) == b""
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
def test_old_credentials_are_served_until_they_expire(start_agent, pod, fake_cluster):
    fake_cluster.lifetime = 8
    agent = start_agent(pod)
    Path(pod["AWS_WEB_IDENTITY_TOKEN_FILE"]).write_text("new.er.one")
    fake_cluster.refusal = 503
    agent.signal(signal.SIGHUP)  # renews at once
    wait_for(lambda: "cannot get new credentials" in agent.log.read_text(), 5, "a renewal that fails")
    assert agent.session() == "ASIA1"
    wait_for(lambda: agent.request()[0] == 503, 15, "the end of the old credentials")
    fake_cluster.refusal = None
    wait_for(lambda: agent.session() == "ASIA2", 20, "new credentials after the next try")
    assert fake_cluster.requests[-1]["WebIdentityToken"] == "new.er.one"


@pytest.mark.parametrize("code", ["InvalidClientTokenId", "AccessDenied", "ExpiredToken"])
def test_agent_serves_no_credentials_once_the_cluster_refuses_it(start_agent, pod, fake_cluster, code):
    agent = start_agent(pod)
    fake_cluster.refusal = 403
    fake_cluster.refusal_code = code
    agent.signal(signal.SIGHUP)
    wait_for(lambda: agent.request()[0] == 403, 10, "the end of the old credentials")
    cause = f"the agent has no credentials to give out: the cluster refuses: {code}: it's not for you"
    assert agent.request() == (403, {"code": "refused", "message": cause})
    fake_cluster.refusal = None
    wait_for(lambda: agent.session() == "ASIA2", 20, "new credentials after the next try")


def test_agent_stops_promptly_during_a_pending_request(start_agent, pod, fake_cluster):
    agent = start_agent(pod)
    fake_cluster.responsive.clear()
    agent.signal(signal.SIGHUP)
    wait_for(lambda: fake_cluster.sessions == 2, 5, "the question")
    began = time.monotonic()
    assert agent.stop() == 0 and time.monotonic() - began < 3
    assert not agent.token_file.exists()
    assert json.loads(agent.log.read_text().splitlines()[-1])["message"] == "stopped"


# ---------------------------------------------------------------- a real node


def test_node_accepts_the_agents_requests_and_credentials(start_agent, node: Node, sm, secret, value, tmp_path):
    """The agent uses a user's access key directly, without a role."""
    environment = node.client_environment()
    agent = start_agent(environment, "--secret", f"{secret['Name']}={tmp_path / 'value'}", "--refresh-seconds", "1")
    assert agent.run(sys.executable, "-c", READ_SECRET, secret["Name"]) == f"container-role {value}"
    wait_for((tmp_path / "value").exists, 10, "the file")
    assert (tmp_path / "value").read_text() == value
    changed = new_value()
    sm.put_secret_value(SecretId=secret["Name"], SecretString=changed)
    wait_for(lambda: (tmp_path / "value").read_text() == changed, 10, "the new value")


def test_node_treats_an_empty_session_token_as_absent(start_agent, node: Node, secret, value):
    """SDKs require the member `Token`, and some forward it even when it is empty."""
    given = start_agent(node.client_environment()).credentials()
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
def test_agent_assumes_a_role_on_a_real_node(start_agent, node: Node, secret, value):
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
    agent = start_agent(environment)
    assert agent.run(sys.executable, "-c", READ_SECRET, secret["Name"]) == f"container-role {value}"
    assert agent.run(AWS, "sts", "get-caller-identity", "--query", "Arn", "--output", "text").endswith(
        f":assumed-role/{name}/test"
    )

    # Deactivating the key ends its sessions, and the agent reports why it cannot get new ones.
    iam.update_access_key(UserName=name, AccessKeyId=key["AccessKeyId"], Status="Inactive")
    agent.signal(signal.SIGHUP)
    wait_for(lambda: "InvalidClientTokenId" in agent.request()[1].get("message", ""), 10, "the cause")
    wait_for(lambda: '"old_ones_are_good":"false"' in agent.log.read_text(), 10, "the log to say so")
