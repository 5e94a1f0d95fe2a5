"""No key or address of the cluster reaches a program, however AWS's settings spell it. Another server's do."""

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

from support.app_tokens import Token, create_token
from support.certificates import Authority
from support.cluster import Cluster
from support.keys import new_account_root
from support.marks import LONG
from support.node import Node, free_ports, new_name
from support.operator import conclave
from support.relay import relay
from support.sign_in import ScriptedProvider

pytestmark = pytest.mark.about("launcher")

# The program's own.
KEY = {"AWS_ACCESS_KEY_ID": "AKIAEXPORTEDKEY23456", "AWS_SECRET_ACCESS_KEY": "exported-secret"}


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

    def passes(self, url, variable="AWS_ENDPOINT_URL"):
        """Whether the program gets the endpoint. It always gets its own key."""
        variables = self.inherited(**{variable: url})
        assert KEY.items() <= variables.items() and not self.stderr
        return variable in variables


@pytest.fixture
def shell(node, tmp_path):
    return Shell(node, tmp_path)


@pytest.fixture
def other_server(tmp_path_factory):
    """An HTTPS server that is no cluster, and counts its requests."""
    with ScriptedProvider(tmp_path_factory.mktemp("other")) as server:
        yield server


def test_every_spelling_of_the_cluster_is_hidden(node, shell):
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
            f"https://[::ffff:127.0.0.1]:{port}",
            f"https://127.0.0.1:{proxy_port}",
            # An address that the node's certificate lacks.
            f"https://127.0.0.7:{unnamed_port}",
            f"https://127.0.0.1:1,https://localhost:{port}",
        ]
        assert [url for url in spellings if shell.passes(url)] == []
    for service in ("SECRETS_MANAGER", "SSM", "STS", "KMS", "IAM"):
        assert not shell.passes(f"https://localhost:{port}", f"AWS_ENDPOINT_URL_{service}"), service


def test_a_proxy_with_the_certificate_of_another_ca_is_hidden(node, shell, tmp_path):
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
            assert not shell.passes(f"https://127.0.0.1:{proxy.server_port}")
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
    assert shell.passes_key()
    # A credential process may prompt, so each of the three runs starts it once.
    assert origin == "profile" or runs.read_text() == "\n" * 3


def test_a_listed_node_is_recognized_without_a_connection(node, tmp_path):
    shell = Shell(node, tmp_path, f"conclave_endpoints = {node.endpoint},https://localhost\n")
    for url in ("https://localhost:443", "https://LOCALHOST./"):
        assert not shell.passes(url), url


@LONG
def test_profiles_that_spell_the_cluster_differently(node, shell):
    url = f"https://localhost:{node.port}"
    for settings in (
        f"endpoint_url = {url}\n",
        f"services = s\n[services s]\nsecrets_manager =\n  endpoint_url = {url}\n",
    ):
        for variable in ("AWS_PROFILE", "AWS_DEFAULT_PROFILE"):
            variables = shell.inherited(f"[profile admin]\n{settings}", **{variable: "admin"})
            assert variable not in variables and KEY.items() <= variables.items()


def test_every_kind_of_the_clusters_keys_is_hidden_beside_a_token(node, secret):
    token = create_token(node, "--read", secret["Name"])
    keys = [
        {"AccessKeyId": node.access_key_id, "SecretAccessKey": node.secret_access_key},
        new_account_root(node).credentials,
        Token.parse(create_token(node)).credentials,
        node.client(service="sts").get_session_token()["Credentials"],
    ]
    names = {"AccessKeyId": "ACCESS_KEY_ID", "SecretAccessKey": "SECRET_ACCESS_KEY", "SessionToken": "SESSION_TOKEN"}
    address = {"AWS_ENDPOINT_URL": "https://127.0.0.1:1", "AWS_REGION": node.region, "AWS_CA_BUNDLE": str(node.ca_file)}
    for key in keys:
        exported = {f"AWS_{name}": key[field] for field, name in names.items() if field in key}
        for variables in exported, exported | address:
            done = conclave("run", "--env", f"X={secret['Name']}", "--", "env", CONCLAVE_APP_TOKEN=token, **variables)
            assert (done.returncode, done.stderr) == (0, "")
            assert [name for name in variables if f"{name}=" in done.stdout] == []


def test_the_key_of_another_server_is_passed_on_and_sent_nowhere(node, shell, other_server, tmp_path):
    plain = f"http://127.0.0.1:{free_ports(1)[0]}"
    for variables in ({}, {"AWS_ENDPOINT_URL": other_server.url}, {"AWS_ENDPOINT_URL_S3": plain}):
        assert shell.passes_key(**variables) and not shell.stderr, variables
    assert shell.passes_key(f"[default]\nendpoint_url = {other_server.url}\n")

    # As with a public CA, the same bundle verifies the cluster and the store.
    bundle = tmp_path / "both.pem"
    bundle.write_text(Path(node.ca_file).read_text() + other_server.ca_file.read_text())
    shell.own_profile = shell.own_profile.replace(str(node.ca_file), str(bundle))
    assert shell.passes(other_server.url)
    assert set(other_server.calls) == {"/v1/sign-in/ca"}


@LONG
def test_a_server_that_does_not_answer_keeps_its_key_and_address(shell):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        for port in (free_ports(1)[0], silent.getsockname()[1]):
            assert shell.passes(f"https://127.0.0.1:{port}")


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
        assert not shell.passes(second.endpoint)

        bundle = tmp_path / "both.pem"
        bundle.write_text(Path(first.ca_file).read_text() + Path(foreign.ca_file).read_text())
        shell.own_profile = shell.own_profile.replace(str(first.ca_file), str(bundle))
        assert shell.passes(foreign.endpoint)
