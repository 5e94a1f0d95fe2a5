"""Commands need no other setting than CONCLAVE_APP_TOKEN, and keep it to themselves."""

from __future__ import annotations

import json
import shutil
import sys
from dataclasses import replace
from itertools import groupby

import pytest

from support.admin import admin_output
from support.agent import READ_SECRET
from support.app_tokens import Token, create_token, with_token
from support.certificates import Authority
from support.example import example_application
from support.failover_calls import promote
from support.grants import access
from support.identities import document
from support.manual import Terminal
from support.marks import LONG
from support.node import Node, executable, new_name
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY
from support.runner import running_runner
from support.waiting import wait_for

pytestmark = pytest.mark.about("launcher", "agent", "explain", "login")

# Settings for another server. Nothing listens at this port.
FOREIGN = {
    "AWS_ENDPOINT_URL": "https://127.0.0.1:1",
    "AWS_ACCESS_KEY_ID": "AKIASHOPRECEIPTS2345",
    "AWS_SECRET_ACCESS_KEY": "secret-for-the-store",
    "AWS_REGION": "ap-south-1",
    "AWS_CA_BUNDLE": "/missing.pem",
    "AWS_PROFILE": "missing",
}
# With a database administrator, two users take turns, and no login fails.
ADMINISTRATOR_COMMANDS = """
psql --quiet -c "CREATE ROLE keeper LOGIN CREATEROLE PASSWORD 'k33per'; GRANT app TO keeper WITH ADMIN OPTION"
printf postgres://keeper:k33per@127.0.0.1:5432/shop | conclave secret set prod/dba/keeper
"""


@pytest.fixture
def token(node, secret):
    return create_token(node, "--read", secret["Name"])


@pytest.fixture
def home(node, tmp_path):
    """A home whose profile `conclave` is the account's root, as if an administrator had signed in."""
    config = tmp_path / ".aws/config"
    config.parent.mkdir()
    config.touch(0o600)
    config.write_text(
        f"[profile conclave]\nendpoint_url = {node.endpoint}\nregion = {node.region}\nca_bundle = {node.ca_file}\n"
        f"aws_access_key_id = {node.access_key_id}\naws_secret_access_key = {node.secret_access_key}\n"
    )
    assert ":root" in conclave("whoami", HOME=str(tmp_path)).stdout
    return str(tmp_path)


def test_run_reads_with_the_token_and_passes_on_only_the_variables_of_aws(token, secret, value):
    done = with_token(f" {token}\r\n", "run", "--env", f"A={secret['Name']}", "--", "env", **FOREIGN)
    assert done.returncode == 0, done.stderr
    assert {f"{name}={text}" for name, text in (FOREIGN | {"A": value}).items()} <= set(done.stdout.splitlines())
    assert "CONCLAVE_APP_TOKEN" not in done.stdout


def test_render_and_the_agent_write_files(token, secret, value, tmp_path):
    (tmp_path / "template").write_text(f"{{{{secret:{secret['Name']}}}}}")
    assert with_token(token, "render", tmp_path / "template", **FOREIGN).stdout == value
    done = with_token(token, "agent", "--once", "--secret", f"{secret['Name']}={tmp_path}/value", **FOREIGN)
    assert done.returncode == 0, done.stderr
    assert (tmp_path / "value").read_text() == value


@LONG
def test_the_agent_gives_an_sdk_a_session_and_the_cas(node, secret, value, start_agent):
    name = new_name("app")
    token = create_token(node, user=name)
    trust = document("sts:AssumeRole", Principal={"AWS": f"arn:aws:iam::{node.account}:user/{name}"})
    role = node.client(service="iam").create_role(RoleName=name, AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    access(node, "grant", "--role", name, "--read", secret["Name"])
    agent = start_agent({"CONCLAVE_APP_TOKEN": token}, "--role-arn", role)
    assert agent.run(sys.executable, "-c", READ_SECRET, secret["Name"]) == f"container-role {value}"
    assert Token.parse(token).secret not in agent.log.read_text()


def test_a_nested_command_has_neither_the_token_nor_the_persons_profile(token, secret, home):
    run = ("run", "--env", f"A={secret['Name']}")
    nested = with_token(token, *run, "--", executable(), "whoami", HOME=home)
    assert nested.returncode == 1 and "Identity" not in nested.stdout
    kept = with_token(token, *run, "--keep-credentials", "--", executable(), "whoami", HOME=home)
    assert ":user/app" in kept.stdout

    file = f"{secret['Name']}={home}/value"
    reload = f"env; {executable()} whoami || echo refused"
    done = with_token(token, "agent", "--once", "--secret", file, "--reload-command", reload, HOME=home)
    assert "\nrefused\n" in done.stderr and "CONCLAVE_APP_TOKEN=" not in done.stderr


def test_an_unusable_token_never_selects_another_identity(node, token, home):
    for text, variables, reason in (
        ("", {}, "is empty"),
        ("", node.client_environment(), "is empty"),
        (token[:-20], {}, "is damaged"),
        (f'"{token}"', node.client_environment(), "has quotes"),
        (token, {"CONCLAVE_PROFILE": "conclave"}, "both select credentials"),
    ):
        for command in (("secret", "list"), ("status",), ("run", "--prefix", "a/", "--", "true"), ("agent",)):
            done = with_token(text, *command, **variables | {"HOME": home})
            assert done.returncode != 0 and not done.stdout, command
            assert "CONCLAVE_APP_TOKEN" in done.stderr and reason in done.stderr, command
    assert ":root" in with_token(token, "whoami", "--profile", "conclave", HOME=home).stdout


def test_a_token_in_an_argument_is_refused_without_being_repeated(token, secret):
    for arguments in (
        ("login", token),
        (token,),
        ("secret", "get", token),
        ("whoami", f"--token={token}"),
        ("with", "--profile", token, "true"),
        ("run", "--env", f"CONCLAVE_APP_TOKEN={token}", "--", "true"),
    ):
        done = with_token(token, *arguments)
        assert done.returncode == 64 and "set it as CONCLAVE_APP_TOKEN" in done.stderr
    assert with_token(token, "run", "--env", f"A={secret['Name']}", "--", "test", token).returncode == 0


def test_a_token_in_place_of_a_program_or_a_setting_is_not_repeated(node, token, secret, home):
    assignment = f"CONCLAVE_APP_TOKEN={token}"
    for command in (("run", "--env", f"A={secret['Name']}", "--"), ("with",)):
        done = with_token(token, *command, assignment, "true")
        assert "cannot run" in done.stderr and Token.parse(token).key_id in done.stderr
    names = ["CONCLAVE_PROFILE", "CONCLAVE_ENDPOINTS", "CONCLAVE_AGENT_CONFIG", "AWS_PROFILE", "AWS_ROLE_ARN"]
    for name in [*names, *(name for name in node.client_environment() if name.startswith("AWS_"))]:
        done = conclave("secret", "get", secret["Name"], **node.client_environment() | {name: token, "HOME": home})
        assert Token.parse(token).secret not in done.stdout + done.stderr, name


def test_an_option_for_other_credentials_does_not_replace_the_tokens_key(token, home):
    for option in ("--shared-credentials-file", "--web-identity-token-file"):
        done = with_token(token, "whoami", option, f"{home}/.aws/config")
        assert done.returncode == 1 and f"CONCLAVE_APP_TOKEN and {option} both select credentials" in done.stderr


def test_a_newcomer_is_led_to_the_token(tmp_path):
    assert "conclave access key create" in conclave("token", "create").stderr
    assert "set CONCLAVE_APP_TOKEN" in conclave("secret", "list", HOME=str(tmp_path)).stderr


def test_whoami_names_the_token_as_the_origin_of_every_setting(token, home):
    done = with_token(token, "whoami", "--format", "json", HOME=home, **FOREIGN)
    origins = {row["name"]: row["origin"] for row in json.loads(done.stdout)["settings"]}
    assert origins == dict.fromkeys(("credentials", "endpoint-url", "region", "ca-bundle"), "CONCLAVE_APP_TOKEN")
    assert done.stderr == ""


def test_a_server_that_the_token_does_not_verify_is_refused(node, own_node, token):
    foreign = replace(Token.parse(token), cas=Token.parse(create_token(own_node)).cas).text
    assert "lacks its CA" in with_token(foreign, "whoami").stderr
    assert with_token(foreign, "whoami", "--ca-bundle", node.ca_file).returncode == 0
    assert with_token(token, "whoami", "--ca-bundle", own_node.ca_file).returncode == 1


@LONG
def test_a_certificate_of_another_ca_works_now_or_later(own_node, tmp_path, monkeypatch):
    earlier = create_token(own_node)
    authority = Authority(tmp_path)
    certificate, key = map(str, authority.issue())
    own_node.stop()
    monkeypatch.setattr(Node, "ca_file", str(authority.file))
    own_node.start(same_port=True, options=["--tls-certificate-file", certificate, "--tls-key-file", key])
    public = {"SSL_CERT_FILE": str(authority.file)}
    assert with_token(earlier, "whoami").returncode == 1
    assert with_token(earlier, "whoami", **public).returncode == 0

    # A private CA of the operator's goes into the token, and a public one is left to the system.
    assert with_token(create_token(own_node), "whoami").returncode == 0
    variables = {name: text for name, text in own_node.client_environment().items() if name != "AWS_CA_BUNDLE"}
    done = conclave("access", "key", "create", "public", **variables | public)
    assert "the application's system must trust" in done.stderr
    assert with_token(done.stdout, "whoami", **public).returncode == 0


@LONG
def test_a_new_ca_is_announced_before_it_stops_a_token(own_node):
    old = create_token(own_node)
    assert "Give applications new tokens" in admin_output(own_node, "operator", "rotate-authority")
    warned = with_token(old, "whoami")
    assert warned.returncode == 0 and "lacks the cluster's CA" in warned.stderr
    new = create_token(own_node)
    assert with_token(new, "whoami").stderr == ""

    admin_output(own_node, "operator", "rotate-authority", "--finish")
    stopped, working = (with_token(token, "whoami") for token in (old, new))
    assert stopped.returncode == 1 and "create a new token" in stopped.stderr
    assert (working.returncode, working.stderr) == (0, "")


@LONG
def test_a_first_standby_is_announced_before_a_failover_stops_a_token(standby, value):
    home, away = standby.nodes
    home.client().create_secret(Name="prod/db", SecretString=value)
    old = create_token(home, "--read", "prod/*")
    assert "Replace application tokens" in standby.region_command(home, "standby", "add", AWAY)
    wait_for(lambda: "lacks the cluster's CA" in with_token(old, "whoami").stderr, ARRIVES_SECONDS, "the warning")

    # The first address stands for the name that moves.
    name = f"https://localhost:{home.port}"
    done = access(home, "key", "create", "shop", "--read", "prod/*", "--endpoint-url", f"{name},{home.endpoint}")
    new = done.stdout.strip()
    assert Token.parse(new).endpoints == [name] and "the name that you move" in done.stderr

    def read(token):
        return with_token(token, "secret", "get", "prod/db", "--endpoint-url", away.endpoint)

    wait_for(lambda: read(new).returncode == 0, ARRIVES_SECONDS, "the key and the secret in the standby", every=0.2)
    home.kill()
    promote(standby)
    assert read(new).stdout.strip() == value and "lacks its CA" in read(old).stderr


@LONG
def test_four_commands_lead_from_an_env_file_to_production(own_node, tmp_path):
    with (
        running_runner(own_node, tmp_path, uses_test_python=False),
        example_application(own_node, tmp_path / "laptop") as shop,
    ):
        laptop, server = shop.terminal, Terminal(tmp_path / "server")
        laptop.run(f"cd {shop.directory}; psql --quiet --file setup.sql")
        laptop.run(shop.with_ports(ADMINISTRATOR_COMMANDS))
        laptop.run("conclave import env .env --prefix prod/shop/ --write-project-file")
        laptop.run("conclave secret rotate prod/shop/DATABASE_URL --every 30d --admin prod/dba/keeper --yes")
        token = laptop.run("conclave access key create shop --read 'prod/shop/*'")

        for name in ("shop.py", ".conclave.yaml"):
            shutil.copy(shop.directory / name, server.directory)
        variables = {"PATH": server.environment["PATH"], "CONCLAVE_APP_TOKEN": token}
        shop.start(
            f"cd {server.directory}; exec conclave run --environment prod --restart -- python3 shop.py", variables
        )
        shop.wait_for_login("app_clone")
        laptop.run("conclave secret rotate prod/shop/DATABASE_URL")
        shop.wait_for_login("app")
        assert [user for user, _ in groupby(shop.logins)] == ["app_clone", "app"]
        assert not shop.database.accepts({"username": "app", "password": "s3cret", "dbname": "shop"})
        assert "warning" not in shop.output.lower()
