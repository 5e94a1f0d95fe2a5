"""Values and changes go only to a cluster, whatever server AWS's settings name."""

from __future__ import annotations

import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from support.grants import GrantedUser, access
from support.marks import LONG, long_cases
from support.moto import moto_server
from support.node import Node, executable, new_name, plain_environment
from support.release import previous_executable
from support.sts import TracingCluster

pytestmark = pytest.mark.about("login", "everyday")

VALUE = "sk-live-4711"
KEY = {"AWS_ACCESS_KEY_ID": "KEY", "AWS_SECRET_ACCESS_KEY": "s3cr3t"}
ROLE = "arn:aws:iam::123456789012:role/r"
SET = ("secret", "set", "x")


class Server(TracingCluster):
    """Has no secret below `new/`, so that commands go on to create one."""

    def answer(self, headers, body):
        status, text = super().answer(headers, body)
        if "new/" in body and headers.get("x-amz-target", "").split(".")[-1].startswith(("Get", "Describe")):
            return 400, '{"__type": "ResourceNotFoundException"}'
        return status, text

    @property
    def has_value(self) -> bool:
        return any(VALUE in request["body"] for request in self.requests)


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[Server]:
    made = Server(tmp_path)
    yield made
    made.end()


@pytest.fixture
def emulator(tmp_path: Path, cluster: Server) -> Iterator[Server]:
    """Answers every call, has a trusted certificate, and offers no CA."""
    made = Server(tmp_path, like=cluster)
    made.ca_response = (404, "Not found")
    yield made
    made.end()


@pytest.fixture
def dead_endpoint() -> Iterator[str]:
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"https://127.0.0.1:{reserved.getsockname()[1]}"


def run(*words: object, **variables: str) -> subprocess.CompletedProcess:
    command = [executable(), *map(str, words)]
    return subprocess.run(
        command, env=plain_environment(**variables), input=VALUE, capture_output=True, text=True, timeout=60
    )


def assert_refused(done: subprocess.CompletedProcess, server: Server, setting: str) -> None:
    assert done.returncode > 0 and f"{server.url} ({setting}" in done.stderr, done.stderr
    assert "is not a Conclave cluster" in done.stderr and not server.has_value


def profile(folder: Path, name: str, server: Server) -> dict[str, str]:
    file = folder / "config"
    file.touch(0o600)
    with file.open("a") as config:
        config.write(
            f"[profile {name}]\nendpoint_url = {server.url}\nregion = eu-test-1\nca_bundle = {server.authority.file}\n"
            "aws_access_key_id = KEY\naws_secret_access_key = s3cr3t\n"
        )
    return {"AWS_CONFIG_FILE": str(file), "HOME": str(folder)}


@pytest.mark.parametrize(
    "command",
    ["secret set x", *long_cases("import env {folder}/app.env --prefix new/", "secret delete x", "with true")],
)
def test_a_leftover_endpoint_gets_no_value_and_no_change(emulator: Server, tmp_path: Path, command: str) -> None:
    (tmp_path / "app.env").write_text(f"API_KEY={VALUE}\n")
    done = run(*command.format(folder=tmp_path).split(), **emulator.environment, **KEY)
    assert_refused(done, emulator, "AWS_ENDPOINT_URL")
    operations = {(request["target"] or "Get").split(".")[-1] for request in emulator.requests}
    assert all(name.startswith(("Get", "BatchGet", "List", "Describe", "Search")) for name in operations), operations


@pytest.mark.parametrize(
    "command",
    ["secret set x#member", *long_cases("secret set x", "secret edit x", "import env {folder}/app.env --prefix old/")],
)
def test_a_write_is_not_planned_by_what_another_server_holds(emulator: Server, tmp_path: Path, command: str) -> None:
    (tmp_path / "app.env").write_text(f"API_KEY={VALUE}\n")
    done = run(*command.format(folder=tmp_path).split(), **emulator.environment, **KEY, EDITOR="true")
    assert_refused(done, emulator, "AWS_ENDPOINT_URL")
    assert not emulator.requests


def test_the_endpoint_of_one_service_gets_no_web_identity_token(
    cluster: Server, emulator: Server, tmp_path: Path
) -> None:
    (tmp_path / "token").write_text(VALUE)
    pod = cluster.environment | {"AWS_WEB_IDENTITY_TOKEN_FILE": str(tmp_path / "token"), "AWS_ROLE_ARN": ROLE}
    done = run("secret", "get", "x", **pod, AWS_ENDPOINT_URL_STS=emulator.url)
    assert_refused(done, emulator, "AWS_ENDPOINT_URL_STS")
    assert run(*SET, **pod).returncode == 0 and cluster.ca_request_count == 1


def test_each_endpoint_of_a_failover_is_checked(cluster: Server, emulator: Server, dead_endpoint: str) -> None:
    variables = cluster.environment | KEY | {"AWS_ENDPOINT_URL": dead_endpoint}
    done = run(*SET, **variables, CONCLAVE_ENDPOINTS=f"{dead_endpoint},{emulator.url}")
    assert_refused(done, emulator, "AWS_ENDPOINT_URL, and CONCLAVE_ENDPOINTS")
    done = run(*SET, **variables, CONCLAVE_ENDPOINTS=f"{dead_endpoint},{cluster.url}")
    assert done.returncode == 0 and cluster.has_value, done.stderr


@pytest.mark.parametrize("response", [(503, ""), *long_cases((200, "{}"), (429, ""), (200, "<html>"), (403, ""))])
def test_a_server_that_does_not_say_what_it_is_gets_no_value(emulator: Server, response: tuple[int, str]) -> None:
    emulator.ca_response = response
    assert_refused(run(*SET, **emulator.environment, **KEY), emulator, "AWS_ENDPOINT_URL")


@LONG
def test_a_write_passes_over_a_node_that_fails_the_check_for_now(cluster: Server, emulator: Server) -> None:
    emulator.ca_response = (503, "")
    done = run(
        "secret", "delete", "x", **emulator.environment, **KEY, CONCLAVE_ENDPOINTS=f"{emulator.url},{cluster.url}"
    )
    assert done.returncode == 0, done.stderr
    deletions = [sum("Delete" in str(request["target"]) for request in each.requests) for each in (emulator, cluster)]
    assert deletions == [0, 1]


@LONG
def test_the_target_of_a_copy_is_checked(node: Node, emulator: Server, tmp_path: Path) -> None:
    name = new_name("copied")
    node.client().create_secret(Name=name, SecretString=VALUE)
    variables = node.client_environment() | profile(tmp_path, "local", emulator)
    done = run("secret", "copy", name, "new/x", "--to-profile", "local", **variables)
    assert_refused(done, emulator, "endpoint_url of the profile local")


def test_only_a_write_through_the_settings_of_aws_costs_a_request(cluster: Server, tmp_path: Path) -> None:
    def cost(*words: object, **variables: str) -> int:
        cluster.ca_request_count = 0
        done = run(*words, **variables)
        assert done.returncode == 0, done.stderr
        return cluster.ca_request_count

    aws = cluster.environment | KEY
    for read in "secret get x", "secret get x --role-arn " + ROLE, "whoami", "run --env A=x -- true":
        assert cost(*read.split(), **aws) == 0
    files = profile(tmp_path, "conclave", cluster) | profile(tmp_path, "work", cluster)
    assert cost(*SET, **files) == cost(*SET, "--profile", "conclave", **files) == 0
    assert cost(*SET, **files, CONCLAVE_PROFILE="work") == cost(*SET, "--endpoint-url", cluster.url, **aws) == 0
    assert cost(*SET, **files, AWS_PROFILE="work") == cost(*SET, **aws) == 1
    (tmp_path / "app.env").write_text("".join(f"KEY_{index}=value\n" for index in range(20)))
    assert cost("import", "env", tmp_path / "app.env", "--prefix", "new/", **aws) == 1


@LONG
def test_a_caller_with_only_a_grant_or_a_token_can_write(node: Node) -> None:
    folder = new_name("granted")
    user = GrantedUser(node, f"{folder}/*", right="write")
    token = access(node, "key", "create", folder, "--write", f"{folder}/*").stdout.strip()
    for name, variables in ("a", node.client_environment() | user.variables), ("b", {"CONCLAVE_APP_TOKEN": token}):
        done = run("secret", "set", f"{folder}/{name}", **variables)
        assert done.returncode == 0, done.stderr


@LONG
def test_a_node_of_the_last_release_passes(tmp_path: Path) -> None:
    node = Node(tmp_path / "node", binary=previous_executable())
    try:
        node.init()
        done = run(*SET, **node.start().client_environment())
        assert done.returncode == 0, done.stderr
    finally:
        node.end()


@LONG
def test_a_real_emulator_is_refused(tmp_path: Path) -> None:
    with moto_server(tmp_path) as (url, ca_file):
        done = run(*SET, **KEY, AWS_ENDPOINT_URL=url, AWS_CA_BUNDLE=ca_file, AWS_REGION="us-east-1")
    assert done.returncode == 1 and f"{url} (AWS_ENDPOINT_URL) is not a Conclave cluster" in done.stderr
