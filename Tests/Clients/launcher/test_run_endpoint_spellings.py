"""No key of the cluster reaches a program, however AWS's settings spell its address. Another server's key does."""

from __future__ import annotations

import socket
from contextlib import ExitStack
from pathlib import Path

import pytest

from support.cluster import Cluster
from support.marks import LONG
from support.node import Node, free_ports, new_name
from support.operator import conclave
from support.relay import relay
from support.sign_in import ScriptedProvider

pytestmark = pytest.mark.about("launcher")

# Not the key of Conclave's profile, so only the address can show whose it is.
KEY = {"AWS_ACCESS_KEY_ID": "AKIAEXPORTEDKEY23456", "AWS_SECRET_ACCESS_KEY": "exported-secret"}
WARNING = "does not answer, so the program inherits your AWS credentials"


class Shell:
    """Connects with CONCLAVE_PROFILE, and has exported another key."""

    def __init__(self, node, home, more_lines=""):
        self.secret = node.client().create_secret(Name=new_name(), SecretString="x")["Name"]
        self.home = home
        self.own_profile = (
            f"[profile own]\nendpoint_url = {node.endpoint}\nregion = {node.region}\nca_bundle = {node.ca_file}\n"
            f"aws_access_key_id = {node.access_key_id}\naws_secret_access_key = {node.secret_access_key}\n{more_lines}"
        )

    def inherited(self, profiles="", **variables):
        """Returns the program's variables."""
        config = self.home / "config"
        config.touch(0o600)
        config.write_text(self.own_profile + profiles)
        variables |= {"HOME": str(self.home), "AWS_CONFIG_FILE": str(config), "CONCLAVE_PROFILE": "own"}
        done = conclave("run", "--env", f"X={self.secret}", "--", "env", "-0", **KEY, **variables)
        assert done.returncode == 0, done.stderr
        self.stderr = done.stderr
        return dict(entry.split("=", 1) for entry in done.stdout.split("\0") if entry)

    def passes_key(self, profiles="", **variables):
        return KEY["AWS_SECRET_ACCESS_KEY"] in self.inherited(profiles, **variables).values()


@pytest.fixture
def shell(node, tmp_path):
    return Shell(node, tmp_path)


@pytest.fixture
def other_server(tmp_path_factory):
    """An HTTPS server that is no cluster, and counts its requests."""
    with ScriptedProvider(tmp_path_factory.mktemp("other")) as server:
        yield server


def test_every_spelling_of_the_cluster_hides_the_key(node, shell):
    port = node.port
    with relay(port) as proxy_port, relay(port, host="127.0.0.7") as unnamed_port:
        spellings = [
            node.endpoint,
            f"{node.endpoint}/",
            f"{node.endpoint}/path?query",
            f" HTTPS://{node.host} ",
            f"http://{node.host}",
            node.host,
            f"https://user@{node.host}",
            f"https://127.0.0.1:0{port}",
            f"https://localhost:{port}",
            f"https://LocalHost.:{port}",
            f"http://localhost:{port}",
            f"https://127.1:{port}",
            f"https://127.0.0.2:{port}",
            f"https://[::1]:{port}",
            f"https://[::ffff:127.0.0.1]:{port}",
            f"https://127.0.0.1:{proxy_port}",
            # An address that the node's certificate lacks.
            f"https://127.0.0.7:{unnamed_port}",
            f"https://127.0.0.1:1,https://localhost:{port}",
        ]
        assert [url for url in spellings if shell.passes_key(AWS_ENDPOINT_URL=url)] == []
    for service in ("SECRETS_MANAGER", "SSM", "STS", "KMS", "IAM", "S3"):
        assert not shell.passes_key(**{f"AWS_ENDPOINT_URL_{service}": f"https://localhost:{port}"}), service


def test_a_listed_node_is_recognized_without_a_connection(node, tmp_path):
    shell = Shell(node, tmp_path, f"conclave_endpoints = {node.endpoint},https://localhost\n")
    for url in ("https://localhost:443", "https://LOCALHOST./"):
        assert not shell.passes_key(AWS_ENDPOINT_URL=url), url


def test_profiles_that_spell_the_cluster_differently(node, shell):
    url = f"https://localhost:{node.port}"
    for settings in (
        f"endpoint_url = {url}\n",
        f"services = s\n[services s]\nsecrets_manager =\n  endpoint_url = {url}\n",
    ):
        assert not shell.passes_key(f"[default]\n{settings}")
        for variable in ("AWS_PROFILE", "AWS_DEFAULT_PROFILE"):
            assert not {variable, *KEY} & set(shell.inherited(f"[profile admin]\n{settings}", **{variable: "admin"}))
    with_key = f"[profile admin]\nendpoint_url = {url}\naws_secret_access_key = x\naws_access_key_id = "
    assert not shell.passes_key(with_key + KEY["AWS_ACCESS_KEY_ID"], AWS_PROFILE="admin")
    # The profile has a key of its own, so the exported one is for something else.
    variables = shell.inherited(with_key + "AKIAANOTHERKEY234567", AWS_PROFILE="admin")
    assert "AWS_PROFILE" not in variables and KEY.items() <= variables.items()


def test_the_key_of_another_server_is_passed_on_and_sent_nowhere(node, shell, other_server, tmp_path):
    plain = f"http://127.0.0.1:{free_ports(1)[0]}"
    for variables in ({}, {"AWS_ENDPOINT_URL": other_server.url}, {"AWS_ENDPOINT_URL_S3": plain}):
        assert shell.passes_key(**variables) and not shell.stderr, variables
    assert shell.passes_key(f"[default]\nendpoint_url = {other_server.url}\n")
    assert not other_server.calls

    # As with a public CA, the same bundle verifies the cluster and the store.
    bundle = tmp_path / "both.pem"
    bundle.write_text(Path(node.ca_file).read_text() + other_server.ca_file.read_text())
    shell.own_profile = shell.own_profile.replace(str(node.ca_file), str(bundle))
    assert shell.passes_key(AWS_ENDPOINT_URL=other_server.url) and not shell.stderr
    assert set(other_server.calls) == {"/v1/sign-in/ca"}


@LONG
def test_a_server_that_does_not_answer_keeps_its_key_with_a_warning(shell):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        for port in (free_ports(1)[0], silent.getsockname()[1]):
            assert shell.passes_key(AWS_ENDPOINT_URL_S3=f"https://127.0.0.1:{port}")
            assert f"AWS_ENDPOINT_URL_S3 {WARNING}" in shell.stderr


@LONG
def test_an_unlisted_node_is_the_cluster_and_another_cluster_is_not(tmp_path):
    with ExitStack() as stack:
        cluster, foreign = Cluster(tmp_path / "cluster"), Node(tmp_path / "foreign")
        stack.callback(cluster.end)
        stack.callback(foreign.end)
        first, second = cluster.start(2).nodes
        foreign.init()
        foreign.start()
        shell = Shell(first, tmp_path)
        assert not shell.passes_key(AWS_ENDPOINT_URL=second.endpoint)

        bundle = tmp_path / "both.pem"
        bundle.write_text(Path(first.ca_file).read_text() + Path(foreign.ca_file).read_text())
        shell.own_profile = shell.own_profile.replace(str(first.ca_file), str(bundle))
        assert shell.passes_key(AWS_ENDPOINT_URL=foreign.endpoint) and not shell.stderr
