"""No key of the cluster reaches a program, however AWS's settings spell its address. Another server's key does."""

from __future__ import annotations

import http.client
import json
import socket
import ssl
import threading
from contextlib import ExitStack
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from support.certificates import Authority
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
        done = conclave("run", "--env", f"X={self.secret}", "--", "env", "-0", **(KEY | variables))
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


def test_a_proxy_with_the_certificate_of_another_ca_hides_the_key(node, shell, tmp_path):
    requests = []

    class Proxy(BaseHTTPRequestHandler):
        def do_GET(self):
            requests.append((self.path, "authorization" in self.headers))
            inner = http.client.HTTPSConnection("127.0.0.1", node.port, context=node.tls_context())
            inner.request("GET", self.path)
            body = inner.getresponse().read()
            inner.close()
            self.send_response(200)
            self.send_header("content-length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*Authority(tmp_path).issue())
    with ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as proxy:
        proxy.socket = context.wrap_socket(proxy.socket, server_side=True)
        threading.Thread(target=proxy.serve_forever, args=(0.02,), daemon=True).start()
        try:
            assert not shell.passes_key(AWS_ENDPOINT_URL=f"https://127.0.0.1:{proxy.server_port}")
        finally:
            proxy.shutdown()
    assert requests == [("/v1/sign-in/ca", False)]


@LONG
@pytest.mark.parametrize("origin", ["profile", "process", "process and role"])
def test_the_key_that_run_uses_is_hidden_whatever_the_endpoint(node, tmp_path, origin):
    iam = node.client(service="iam")
    name = new_name().replace("/", "-")
    user_arn = iam.create_user(UserName=name)["User"]["Arn"]
    allow = {"Effect": "Allow", "Action": "*", "Resource": "*"}
    policy = json.dumps({"Version": "2012-10-17", "Statement": [allow]})
    iam.put_user_policy(UserName=name, PolicyName="all", PolicyDocument=policy)
    key = iam.create_access_key(UserName=name)["AccessKey"]
    exported = {"AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}

    answer, runs = tmp_path / "key.json", tmp_path / "runs"
    answer.write_text(json.dumps({"Version": 1} | {field: key[field] for field in ("AccessKeyId", "SecretAccessKey")}))
    lines = f"credential_process = sh -c 'echo >> {runs}; cat {answer}'\n"
    if origin == "profile":
        lines = "".join(f"{variable.lower()} = {value}\n" for variable, value in exported.items())
    elif origin == "process and role":
        trust = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": user_arn}}
        document = json.dumps({"Version": "2012-10-17", "Statement": [trust]})
        role_arn = iam.create_role(RoleName=name, AssumeRolePolicyDocument=document)["Role"]["Arn"]
        iam.put_role_policy(RoleName=name, PolicyName="all", PolicyDocument=policy)
        lines = f"role_arn = {role_arn}\nsource_profile = source\n[profile source]\n{lines}"
    shell = Shell(node, tmp_path)
    shell.own_profile = shell.own_profile.partition("aws_access_key_id")[0] + lines

    for endpoint in ({}, {"AWS_ENDPOINT_URL": f"https://127.0.0.1:{free_ports(1)[0]}"}):
        assert not exported.keys() & shell.inherited(**exported, **endpoint).keys()
        assert WARNING not in shell.stderr
    assert shell.passes_key()
    # A credential process may prompt, so each of the three runs starts it once.
    assert origin == "profile" or runs.read_text() == "\n" * 3


def test_a_listed_node_is_recognized_without_a_connection(node, tmp_path):
    shell = Shell(node, tmp_path, f"conclave_endpoints = {node.endpoint},https://localhost\n")
    for url in ("https://localhost:443", "https://LOCALHOST./"):
        assert not shell.passes_key(AWS_ENDPOINT_URL=url), url


@LONG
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
