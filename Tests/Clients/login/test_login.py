"""`conclave login` and `logout`, and how other commands use the profile of a signed-in person."""

from __future__ import annotations

import base64
import configparser
import json
import socket
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, urlsplit

import pytest

from support.keys import outcome
from support.laptop import Laptop, finish, sign_in_url
from support.marks import LONG
from support.node import Node, new_name, new_value
from support.operator import conclave, refusal
from support.programs import conda
from support.running import running_node
from support.sign_in import Browser, ScriptedProvider, enable
from support.waiting import wait_for

pytestmark = pytest.mark.about("login", "signin")

PROFILE = ("--profile", "conclave")
LOGIN_HINT = "run 'conclave login --profile conclave'"


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory, provider: ScriptedProvider) -> Iterator[Node]:
    """A node with sign-in enabled. The group `staff` has two roles: `admin` may do everything, and `reader` may read
    the person's own folder.
    """
    with running_node(tmp_path_factory.mktemp("login")) as made:
        enable(made, provider)
        for role in ("admin", "reader"):
            run_as_admin(made, "sign-in", "grant", "--group", "staff", "--role", role)
        made.client(service="iam").attach_role_policy(
            RoleName="admin", PolicyArn="arn:aws:iam::aws:policy/AdministratorAccess"
        )
        run_as_admin(made, "access", "grant", "--role", "reader", "--read", "home/${aws:SourceIdentity}/*")
        yield made


def run_as_admin(node: Node, *arguments: object) -> None:
    done = conclave(*arguments, **node.client_environment())
    assert done.returncode == 0, done.stderr


@pytest.fixture
def person(provider: ScriptedProvider) -> str:
    name = new_name("person-")[:40]
    provider.add_person(name, groups=["staff"])
    return name


@pytest.fixture
def unconfigured_laptop(tmp_path: Path, server: Node, provider: ScriptedProvider) -> Laptop:
    return Laptop(tmp_path, server, Browser(server, provider))


@pytest.fixture
def laptop(unconfigured_laptop: Laptop) -> Laptop:
    unconfigured_laptop.add_profile("--helper", "conclave")
    return unconfigured_laptop


@pytest.fixture
def signed_in_laptop(laptop: Laptop, person: str) -> Laptop:
    laptop.login(person, *PROFILE, role="admin")
    return laptop


@pytest.fixture
def dead_endpoint() -> Iterator[str]:
    """An endpoint that refuses connections."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"https://127.0.0.1:{reserved.getsockname()[1]}"


def cluster_options(node: Node) -> tuple:
    return "--endpoint-url", node.endpoint, "--region", node.region, "--ca-bundle", node.ca_file


def credentials_work(node: Node, credentials: dict) -> bool:
    return outcome(node.client(service="sts", **credentials).get_caller_identity) == "ok"


# -- signing in


@pytest.mark.parametrize("way", [(), ("--remote",)])
def test_signed_in_person_reads_only_their_own_folder(server: Node, laptop: Laptop, person: str, way: tuple) -> None:
    value = new_value()
    for name in (f"home/{person}/db", f"home/{person}2/db"):
        server.client().create_secret(Name=name, SecretString=value)
    output = laptop.login(person, *PROFILE, *way, role="reader")
    assert "signed in as arn:aws:sts::" in output
    assert f"assumed-role/reader/{person}" in output and laptop.token["refreshToken"] not in output
    assert laptop.cache.stat().st_mode & 0o777 == 0o600 and laptop.cache.parent.stat().st_mode & 0o777 == 0o700
    assert laptop.token["dpopKey"].startswith("-----BEGIN EC PRIVATE KEY-----\n")
    client = server.client(**laptop.credentials())
    assert client.get_secret_value(SecretId=f"home/{person}/db")["SecretString"] == value
    assert outcome(client.get_secret_value, SecretId=f"home/{person}2/db") == "AccessDeniedException"


def test_the_first_sign_in_writes_the_profile(server: Node, unconfigured_laptop: Laptop, person: str) -> None:
    output = unconfigured_laptop.login(person, *PROFILE, *cluster_options(server), "--format", "json")
    session = json.loads(output.splitlines()[-1])["session"]
    assert unconfigured_laptop.profile() == {
        "region": server.region,
        "endpoint_url": server.endpoint,
        "ca_bundle": server.ca_file,
        "services": "conclave",
        "login_session": session,
    }
    assert f"signin =\n  endpoint_url = {server.endpoint}\n" in unconfigured_laptop.config.read_text()
    assert credentials_work(server, unconfigured_laptop.credentials())


def test_login_preserves_the_rest_of_the_config_file(server: Node, unconfigured_laptop: Laptop, person: str) -> None:
    before = (
        "# mine\r\n[default]\r\nregion=x\r\n\r\n[profile  conclave]\r\n  output = "
        "json\r\n  s3 =\r\n    region = nested\r\n"
    )
    after = "\r\n; others\r\n[services conclave]\r\ns3 =\r\n  endpoint_url = https://127.0.0.1:1\r\n"
    real = unconfigured_laptop.home / "dotfile"
    real.write_bytes((before + after).encode())
    real.chmod(0o640)
    unconfigured_laptop.config.parent.mkdir()
    unconfigured_laptop.config.symlink_to(real)
    unconfigured_laptop.login(person, *PROFILE, *cluster_options(server), role="reader")
    first = real.read_bytes().decode()
    assert first.startswith(before) and after in first and first.count("\n") == first.count("\r\n")
    assert unconfigured_laptop.config.is_symlink() and real.stat().st_mode & 0o777 == 0o640
    assert {
        "region": server.region,
        "s3": {"region": "nested"},
        "services": "conclave-sign-in",
    }.items() <= unconfigured_laptop.profile().items()
    unconfigured_laptop.login(person, *PROFILE, role="admin")
    assert real.read_bytes().decode() == first.replace("/reader/", "/admin/")


def test_login_opens_the_browser_and_ignores_stray_callbacks(laptop: Laptop, person: str) -> None:
    script = laptop.home / "browser"
    opened = laptop.home / "opened"
    script.write_text(f'#!/bin/sh\necho "$1" > {opened}\n')
    script.chmod(0o700)
    with laptop.start("login", *PROFILE, BROWSER=str(script)) as process:
        url = sign_in_url(process)
        wait_for(lambda: opened.exists() and opened.read_text() == url + "\n", 30, "the browser to open")
        callback = dict(parse_qsl(urlsplit(url).query))["redirect_uri"]
        for stray in (
            f"{callback}?code=x&state=other",
            f"{callback}?error=access_denied",
            callback.replace("oauth/callback", "favicon.ico"),
        ):
            assert laptop.browser.request(stray).status == 400
        laptop.browser.approve(url, person)
        assert finish(process)[0] == 0


def test_cancel_and_a_wrong_code_change_nothing(laptop: Laptop) -> None:
    before = laptop.config.read_text()
    with laptop.start("login", *PROFILE) as process:
        query = dict(parse_qsl(urlsplit(sign_in_url(process)).query))
        laptop.browser.request(f"{query['redirect_uri']}?error=access_denied&state={query['state']}")
        status, output = finish(process)
        assert status == 1 and "cancelled" in output
    for pasted, words in (
        ("state=other&code=x", "not the code of this"),
        ("state={state}&code=x", "the cluster refuses"),
        ("", "input ended"),
    ):
        with laptop.start("login", *PROFILE, "--remote") as process:
            query = dict(parse_qsl(urlsplit(sign_in_url(process)).query))
            status, output = finish(process, base64.b64encode(pasted.format(**query).encode()).decode())
            assert status == 1 and words in output
    assert laptop.config.read_text() == before and not (laptop.home / ".aws/login").exists()


def test_login_rejects_unsuitable_profiles(server: Node, laptop: Laptop, dead_endpoint: str) -> None:
    with laptop.config.open("a") as file:
        file.write(f"[default]\nregion = x\n[profile other]\nendpoint_url = {dead_endpoint}\n")
    keys = laptop.home / ".aws/credentials"
    keys.write_text("[keyed]\naws_access_key_id = A\naws_secret_access_key = B\n")
    keys.chmod(0o600)
    server_options = cluster_options(server)
    for options, words in (
        (("--profile", "new"), "names no cluster"),
        (("--profile", "new", "--endpoint-url", server.endpoint), "--region"),
        (("--profile", "conclave-tools"), "credential_process"),
        (("--profile", "keyed", *server_options), "has a key"),
        (("--profile", "a]\n[b", *server_options), "not a name"),
        (("--profile", "other", *server_options), "names another cluster"),
        (("--profile", "other", "--region", "x"), "no answer"),
    ):
        done = laptop.run("login", *options)
        assert done.returncode == 1 and words in done.stderr and "/v1/authorize" not in done.stderr, options
    assert "not a regular file" in refusal(
        laptop.run("login", *PROFILE, *server_options, AWS_CONFIG_FILE=str(laptop.home))
    )


def test_commands_fail_if_sign_in_is_not_enabled(node: Node, unconfigured_laptop: Laptop) -> None:
    assert "not enabled" in refusal(unconfigured_laptop.run("login", *cluster_options(node)))
    assert "not enabled" in refusal(conclave("sign-in", "profile", **node.client_environment()))


def test_sign_in_profile_prints_a_config_for_users(server: Node) -> None:
    done = conclave("sign-in", "profile", "--name", "work", "--format", "json", **server.client_environment())
    config = configparser.ConfigParser()
    config.read_string(json.loads(done.stdout)["config"])
    common = {"region": server.region, "endpoint_url": server.endpoint, "services": "work"}
    assert dict(config["profile work"]) == common
    assert dict(config["profile work-tools"]) == {
        **common,
        "credential_process": "aws configure export-credentials --profile work",
    }
    assert dict(config["services work"]) == dict.fromkeys(("signin", "sts"), f"\nendpoint_url = {server.endpoint}")
    for option, text in (("--name", "a b"), ("--ca-path", "~/ca.pem"), ("--ca-path", "/a\nb")):
        assert option in refusal(conclave("sign-in", "profile", option, text, **server.client_environment()))


def test_login_warns_if_the_public_url_is_down(server: Node, provider: Any, laptop: Laptop, dead_endpoint: str) -> None:
    enable(server, provider, public_url=dead_endpoint)
    try:
        assert f"address {dead_endpoint} does not answer" in laptop.run("login", *PROFILE, "--remote").stderr
    finally:
        enable(server, provider)
    assert "does not answer" not in laptop.run("login", *PROFILE, "--remote").stderr


@LONG
def test_login_lists_the_nodes_in_the_profile(server: Node, unconfigured_laptop: Laptop, person: str) -> None:
    laptop = unconfigured_laptop
    alias = server.endpoint.replace("127.0.0.1", "localhost")
    laptop.login(person, *PROFILE, "--endpoint-url", alias, *cluster_options(server)[2:], role="admin")
    assert laptop.profile()["conclave_endpoints"] == f"{alias},{server.endpoint}"


@LONG
def test_login_renewal_and_logout_fail_over(server: Node, laptop: Laptop, person: str, dead_endpoint: str) -> None:
    laptop.config.write_text(
        laptop.config.read_text().replace(
            f"\nendpoint_url = {server.endpoint}",
            f"\nendpoint_url = {dead_endpoint}\nconclave_endpoints = {dead_endpoint},{server.endpoint}",
        )
    )
    laptop.login(person, *PROFILE, role="admin")
    old = laptop.expire_in()
    assert f"assumed-role/admin/{person}" in laptop.run("whoami", *PROFILE).stdout
    credentials = laptop.credentials()
    assert credentials["aws_access_key_id"] != old
    assert laptop.run("logout", *PROFILE).returncode == 0 and not credentials_work(server, credentials)


# -- using the session


def test_every_kind_of_command_uses_and_renews_the_session(server: Node, signed_in_laptop: Laptop) -> None:
    name = new_name()
    source = signed_in_laptop.home / "secrets.json"
    source.write_text(json.dumps({name: new_value()}))
    copy = (
        "import",
        "aws",
        "--from-profile",
        "conclave",
        "--from-endpoint-url",
        server.endpoint,
        "--from-region",
        server.region,
    )
    copy += ("--from-ca-bundle", server.ca_file, "--dry-run")
    for command in (("sign-in", "sessions"), ("function", "list"), ("import", "json", source), copy):
        old = signed_in_laptop.expire_in(299, ofAnotherProgram=[1])
        done = signed_in_laptop.run(*command, AWS_PROFILE="conclave")
        assert done.returncode == 0, done.stderr
        assert signed_in_laptop.token["accessToken"]["accessKeyId"] != old and signed_in_laptop.token[
            "ofAnotherProgram"
        ] == [1]
    fresh = signed_in_laptop.cache.read_bytes()
    file = signed_in_laptop.home / "value"
    with signed_in_laptop.start("agent", *PROFILE, "--listen", "none", "--secret", f"{name}={file}"):
        wait_for(file.exists, 30, "the agent to write the secret")
    assert signed_in_laptop.cache.read_bytes() == fresh


def test_access_key_takes_precedence_over_the_session(server: Node, signed_in_laptop: Laptop) -> None:
    keys = signed_in_laptop.home / ".aws/credentials"
    keys.write_text("[conclave]\naws_access_key_id = KEY\naws_secret_access_key = B\n")
    keys.chmod(0o600)
    assert signed_in_laptop.credentials(
        *cluster_options(server)[:4], "--shared-credentials-file", signed_in_laptop.home / "none"
    )["aws_session_token"]
    assert (
        json.loads(signed_in_laptop.run("agent", "credentials", *PROFILE, *cluster_options(server)).stdout)[
            "AccessKeyId"
        ]
        == "KEY"
    )
    assert json.loads(signed_in_laptop.run("agent", "credentials", *PROFILE).stdout)["AccessKeyId"] == "KEY"


@LONG
def test_botocore_shares_the_token_cache(
    server: Node, signed_in_laptop: Laptop, monkeypatch: pytest.MonkeyPatch
) -> None:
    def key_of(profile: str) -> str:
        session = signed_in_laptop.botocore(monkeypatch, profile)
        assert (
            "assumed-role/admin/"
            in session.create_client("sts", endpoint_url=server.endpoint).get_caller_identity()["Arn"]
        )
        return session.get_credentials().access_key

    assert key_of("conclave") == key_of("conclave-tools") == signed_in_laptop.token["accessToken"]["accessKeyId"]
    old = signed_in_laptop.expire_in()
    botocore_key = key_of("conclave")
    assert old != botocore_key == signed_in_laptop.credentials()["aws_access_key_id"]
    signed_in_laptop.expire_in()
    assert botocore_key != signed_in_laptop.credentials()["aws_access_key_id"] == key_of("conclave")


def test_concurrent_renewals_all_succeed(server: Node, signed_in_laptop: Laptop) -> None:
    signed_in_laptop.expire_in()
    with ThreadPoolExecutor(6) as pool:
        results = list(pool.map(lambda _: signed_in_laptop.credentials(), range(6)))
    assert all(credentials_work(server, credentials) for credentials in results)
    assert list(signed_in_laptop.cache.parent.iterdir()) == [signed_in_laptop.cache]
    signed_in_laptop.expire_in()
    assert credentials_work(server, signed_in_laptop.credentials())


def test_renewal_uses_the_endpoint_from_the_flag_or_profile(
    server: Node, signed_in_laptop: Laptop, dead_endpoint: str
) -> None:
    old = signed_in_laptop.expire_in()
    config = signed_in_laptop.config.read_text()
    assert signed_in_laptop.credentials(AWS_ENDPOINT_URL=dead_endpoint)["aws_access_key_id"] != old
    signed_in_laptop.config.write_text(config.replace(server.endpoint, dead_endpoint))
    assert signed_in_laptop.expire_in(200) == signed_in_laptop.credentials()["aws_access_key_id"]
    old = signed_in_laptop.expire_in()
    assert "no answer" in refusal(signed_in_laptop.run("function", "list", *PROFILE))
    assert signed_in_laptop.credentials("--endpoint-url", server.endpoint)["aws_access_key_id"] != old
    signed_in_laptop.config.write_text(config.replace(f"\nendpoint_url = {server.endpoint}", ""))
    assert "no cluster to ask" in refusal(signed_in_laptop.run("function", "list", *PROFILE))


def test_session_is_not_renewed_or_ended_at_another_cluster(
    server: Node, signed_in_laptop: Laptop, dead_endpoint: str
) -> None:
    claims = base64.urlsafe_b64encode(json.dumps({"iss": dead_endpoint}).encode()).decode()
    signed_in_laptop.config.write_text(signed_in_laptop.config.read_text().replace(server.endpoint, dead_endpoint))
    server_options = ("--endpoint-url", server.endpoint)
    assert (
        signed_in_laptop.expire_in(200, idToken=f"e30.{claims}.")
        == signed_in_laptop.credentials(*server_options)["aws_access_key_id"]
    )
    signed_in_laptop.expire_in()
    assert "another cluster" in refusal(signed_in_laptop.run("function", "list", *PROFILE, *server_options))
    assert "another cluster" in refusal(signed_in_laptop.run("logout", *PROFILE, *server_options))


def test_session_issued_by_aws_is_not_touched(signed_in_laptop: Laptop) -> None:
    claims = base64.urlsafe_b64encode(json.dumps({"iss": "https://signin.aws.amazon.com/signin"}).encode()).decode()
    signed_in_laptop.expire_in(idToken=f"e30.{claims}.x")
    before = signed_in_laptop.cache.read_bytes()
    assert "renews none at AWS" in refusal(signed_in_laptop.run("function", "list", *PROFILE))
    assert "signed in to AWS" in refusal(signed_in_laptop.run("login", *PROFILE))
    assert "aws logout" in refusal(signed_in_laptop.run("logout", *PROFILE))
    assert signed_in_laptop.cache.read_bytes() == before


@LONG
def test_missing_or_ended_session_suggests_the_login_command(server: Node, laptop: Laptop, person: str) -> None:
    def suggests_login(*command: str) -> bool:
        return LOGIN_HINT in refusal(laptop.run(*command, *PROFILE))

    assert suggests_login("sign-in", "sessions")
    laptop.login(person, *PROFILE, role="admin")
    assert conclave("sign-in", "end", person, "--data-dir", server.data).returncode == 0
    assert (
        suggests_login("sign-in", "sessions")
        and suggests_login("function", "list")
        and suggests_login("access", "grant", "--role", "r", "--read", "x")
    )
    laptop.expire_in()
    assert suggests_login("agent", "credentials")
    token = laptop.token
    for damaged in ("", "[]", json.dumps({**token, "dpopKey": "x"}), json.dumps({**token, "accessToken": {}})):
        laptop.cache.write_text(damaged)
        assert suggests_login("function", "list")
    laptop.login(person, *PROFILE)
    laptop.cache.chmod(0o644)
    assert "chmod 600" in refusal(laptop.run("function", "list", *PROFILE))


# -- signing out


def test_logout_ends_the_session(server: Node, signed_in_laptop: Laptop, dead_endpoint: str) -> None:
    credentials = signed_in_laptop.credentials()
    config = signed_in_laptop.config.read_text()
    done = signed_in_laptop.run("logout", *PROFILE, "--format", "json", AWS_ENDPOINT_URL=dead_endpoint)
    assert json.loads(done.stdout) == {
        "profile": "conclave",
        "ended_session": signed_in_laptop.profile()["login_session"],
    }
    assert (
        not credentials_work(server, credentials)
        and not signed_in_laptop.cache.exists()
        and signed_in_laptop.config.read_text() == config
    )
    again = signed_in_laptop.run("logout", *PROFILE)
    assert again.returncode == 0 and "not signed in" in again.stdout
    assert LOGIN_HINT in refusal(signed_in_laptop.run("function", "list", *PROFILE))
    assert "lacks the profile" in refusal(signed_in_laptop.run("logout", "--profile", "typo"))


def test_switching_roles_ends_the_old_session_unless_a_profile_uses_it(
    server: Node, signed_in_laptop: Laptop, person: str
) -> None:
    admin = signed_in_laptop.credentials()
    file = signed_in_laptop.cache
    signed_in_laptop.login(person, *PROFILE, role="reader")
    assert not credentials_work(server, admin) and not file.exists()
    reader = signed_in_laptop.credentials()
    file = signed_in_laptop.cache
    with signed_in_laptop.config.open("a") as config:
        config.write(f"[profile second]\nlogin_session = {signed_in_laptop.profile()['login_session']}\n")
    signed_in_laptop.login(person, *PROFILE, role="admin")
    assert credentials_work(server, reader) and file.exists()


def test_logout_reports_an_unreachable_cluster_and_clears_the_cache(
    signed_in_laptop: Laptop, dead_endpoint: str
) -> None:
    assert "was not ended" in refusal(signed_in_laptop.run("logout", *PROFILE, "--endpoint-url", dead_endpoint))
    assert not signed_in_laptop.cache.exists()


# -- the AWS CLI 2


@pytest.mark.real
@pytest.mark.parametrize("signs_in", ["aws", "conclave"])
def test_the_aws_cli_and_conclave_share_a_session(
    server: Node, unconfigured_laptop: Laptop, person: str, signs_in: str
) -> None:
    aws = conda("awscli=2") / "bin" / "aws"

    def key_of(profile: str) -> Any:
        done = unconfigured_laptop.run(
            "configure",
            "export-credentials",
            "--profile",
            profile,
            program=aws,
            PATH=f"{aws.parent}:{unconfigured_laptop.environment['PATH']}",
        )
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout)["AccessKeyId"]

    unconfigured_laptop.add_profile()
    unconfigured_laptop.login(person, *PROFILE, program=aws if signs_in == "aws" else None)
    assert key_of("conclave-tools") == unconfigured_laptop.credentials()["aws_access_key_id"]
    assert (
        unconfigured_laptop.expire_in() != unconfigured_laptop.credentials()["aws_access_key_id"] == key_of("conclave")
    )
    assert (
        unconfigured_laptop.expire_in() != key_of("conclave") == unconfigured_laptop.credentials()["aws_access_key_id"]
    )
    credentials = unconfigured_laptop.credentials()
    assert (
        credentials_work(server, credentials)
        and unconfigured_laptop.run("logout", *PROFILE).returncode == 0
        and not credentials_work(server, credentials)
    )
