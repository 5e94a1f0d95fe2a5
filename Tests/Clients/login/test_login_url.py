"""`conclave login URL`, and profiles that live beside the settings for the real AWS."""

from __future__ import annotations

import hashlib
import json
import os
import pty
import shlex
import ssl
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from support.certificates import Authority
from support.laptop import Laptop, finish, sign_in_url
from support.marks import LONG
from support.node import Node, executable
from support.operator import conclave, refusal
from support.running import running_node
from support.sign_in import Browser, ScriptedProvider, enable
from support.sign_in_providers import json_reply
from support.transcripts import checks_transcripts, steps

pytestmark = pytest.mark.about("login", "signin")

CA_PATH = "/v1/sign-in/ca"
AWS_CONFIG = "[default]\nregion = ap-south-1\n[profile real]\nregion = sa-east-1\n"
AWS_KEYS = {"AWS_ACCESS_KEY_ID": "AKIA" + "A" * 16, "AWS_SECRET_ACCESS_KEY": "for-aws"}
AWS_SETTINGS = [
    {},
    {**AWS_KEYS, "AWS_SESSION_TOKEN": "token"},
    {"AWS_PROFILE": "real"},
    {"AWS_DEFAULT_PROFILE": "real"},
    {"AWS_REGION": "ap-south-1", "AWS_DEFAULT_REGION": "ap-south-1"},
    {"AWS_CA_BUNDLE": "/nonexistent"},
    {"AWS_ROLE_ARN": "arn:aws:iam::111111111111:role/pod", "AWS_WEB_IDENTITY_TOKEN_FILE": "/nonexistent"},
    {"AWS_IGNORE_CONFIGURED_ENDPOINT_URLS": "true"},
]


@pytest.fixture(scope="module")
def provider(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ScriptedProvider]:
    with ScriptedProvider(tmp_path_factory.mktemp("provider")) as made:
        made.add_person("dev", groups=["shop"])
        yield made


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory, provider: ScriptedProvider) -> Iterator[Node]:
    with running_node(tmp_path_factory.mktemp("login"), region="eu-north-1") as made:
        enable(made, provider)
        output(conclave("access", "grant", "--team", "shop", "--read", "dev/*", **made.client_environment()))
        made.client().create_secret(Name="dev/shop", SecretString='{"GREETING": "hello"}')
        yield made


@pytest.fixture
def other_server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ScriptedProvider]:
    """An HTTPS server that is not the cluster, and counts its requests."""
    with ScriptedProvider(tmp_path_factory.mktemp("other")) as made:
        yield made


@pytest.fixture
def laptop(tmp_path: Path, server: Node, provider: ScriptedProvider) -> Laptop:
    return Laptop(tmp_path, server, Browser(server, provider))


@pytest.fixture
def aws_laptop(laptop: Laptop, server: Node) -> Laptop:
    """Has profiles for AWS, and has signed in with all of AWS's variables set."""
    laptop.config.parent.mkdir()
    laptop.config.write_text(AWS_CONFIG)
    laptop.login("dev", *login_line(server), **{name: text for row in AWS_SETTINGS for name, text in row.items()})
    return laptop


def output(done: subprocess.CompletedProcess) -> str:
    assert done.returncode == 0, done.stderr
    return done.stdout


def login_line(node: Node, *options: str) -> list[str]:
    """The arguments of the command that an administrator hands out."""
    printed = json.loads(output(conclave("sign-in", "profile", "--data-dir", node.data, "--format", "json", *options)))
    assert printed["login_command"] in printed["config"]
    return shlex.split(printed["login_command"])[2:]


def fingerprint(file: str | Path) -> str:
    return hashlib.sha256(ssl.PEM_cert_to_DER_cert(Path(file).read_text())).hexdigest()


def root_variables(node: Node) -> dict[str, str]:
    """Connects through AWS's variables, and leaves the laptop's files visible."""
    return {name: text for name, text in node.client_environment().items() if name != "HOME" and "_FILE" not in name}


def caller(laptop: Laptop, *options: str, **variables: str) -> str:
    return json.loads(output(laptop.run("whoami", "--format", "json", *options, **variables)))["arn"]


def login_on_terminal(laptop: Laptop, typed: str, *arguments: object, **variables: str) -> str:
    """Returns the messages of a sign-in that ends with a wrong code, if it gets that far."""
    keyboard, terminal = pty.openpty()
    try:
        os.write(keyboard, f"{typed}\nno code\n".encode())
        command = [executable(), "login", *(arguments or [laptop.node.endpoint]), "--remote"]
        return subprocess.run(
            command, env=laptop.environment | variables, stdin=terminal, capture_output=True, text=True, timeout=60
        ).stderr
    finally:
        os.close(keyboard)
        os.close(terminal)


@pytest.mark.parametrize("name", ["default", "real"])
def test_a_profile_with_only_a_region_is_left_to_aws(server: Node, laptop: Laptop, name: str) -> None:
    laptop.config.parent.mkdir()
    laptop.config.write_text(AWS_CONFIG)
    assert "may be for AWS" in laptop.run("login", *login_line(server), "--remote", "--profile", name).stderr
    assert laptop.config.read_text() == AWS_CONFIG


@LONG
def test_a_second_developer_needs_only_login_and_run(
    server: Node, laptop: Laptop, monkeypatch: pytest.MonkeyPatch
) -> None:
    (laptop.home / ".conclave.yaml").write_text("environments:\n  dev:\n    secrets: [dev/shop]\ndefault: dev\n")
    monkeypatch.chdir(laptop.home)
    assert "conclave login URL" in laptop.run("run", "--", "true").stderr
    assert "export" not in laptop.login("dev", *login_line(server))
    assert output(laptop.run("run", "--", "printenv", "GREETING")) == "hello\n"

    assert "[default]" not in laptop.config.read_text() and laptop.profile()["region"] == server.region
    assert fingerprint(laptop.profile()["ca_bundle"]) == fingerprint(server.ca_file)
    config = laptop.config.read_text()
    for again in ((), (f"{server.endpoint}/console#/secrets",), login_line(server)):
        assert "Ended" in output(laptop.run("logout"))
        assert "run 'conclave login'" in laptop.run("run", "--", "true").stderr
        laptop.login("dev", *again)
        assert laptop.config.read_text() == config
    sts = laptop.botocore(monkeypatch).create_client("sts", endpoint_url=server.endpoint)
    assert sts.get_caller_identity()["Arn"].endswith("/dev")


@LONG
def test_own_profiles_are_taken_whole(aws_laptop: Laptop, other_server: ScriptedProvider) -> None:
    assert aws_laptop.config.read_text().startswith(AWS_CONFIG)
    for variables in [*AWS_SETTINGS, {"AWS_ENDPOINT_URL_S3": other_server.url}]:
        assert caller(aws_laptop, **variables).endswith("/dev"), variables
    endpoints = {f"AWS_ENDPOINT_URL{end}": other_server.url for end in ("", "_STS", "_SIGNIN", "_SECRETS_MANAGER")}
    for variables in AWS_SETTINGS:
        aws_laptop.expire_in()
        assert caller(aws_laptop, CONCLAVE_PROFILE="conclave", **variables, **endpoints).endswith("/dev"), variables
    assert not other_server.calls


@LONG
def test_the_fallback_replaces_no_other_choice(server: Node, aws_laptop: Laptop) -> None:
    variables = root_variables(server)
    assert caller(aws_laptop, **variables).endswith(":root")
    variables["AWS_ENDPOINT_URL_STS"] = variables.pop("AWS_ENDPOINT_URL")
    assert caller(aws_laptop, **variables).endswith(":root")
    assert caller(aws_laptop, "--profile", "conclave", CONCLAVE_PROFILE="real").endswith("/dev")
    for options, variables, words in (
        (("--profile", "real"), {}, "no cluster"),
        ((), {"CONCLAVE_PROFILE": "real", "AWS_ENDPOINT_URL": server.endpoint}, "no cluster"),
        ((), {"CONCLAVE_PROFILE": "typo"}, "typo (CONCLAVE_PROFILE)"),
        ((), {"AWS_PROFILE": "typo"}, "typo (AWS_PROFILE)"),
        ((), {"AWS_ENDPOINT_URL": f"http://{server.host}"}, "CONCLAVE_PROFILE=conclave"),
        ((), {"AWS_ENDPOINT_URL": server.endpoint, "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS": "true"}, "hides"),
    ):
        assert words in refusal(aws_laptop.run("whoami", *options, **variables))


@LONG
def test_a_profile_keeps_its_cluster(server: Node, aws_laptop: Laptop, other_server: ScriptedProvider) -> None:
    done = aws_laptop.run("login", other_server.url, "--ca-bundle", other_server.ca_file)
    assert "is for another cluster" in refusal(done) and not other_server.calls
    assert "export CONCLAVE_PROFILE=work" in aws_laptop.login("dev", *login_line(server, "--name", "work"))
    assert caller(aws_laptop, CONCLAVE_PROFILE="work").endswith("/dev")


@LONG
def test_bad_input_changes_nothing(server: Node, laptop: Laptop) -> None:
    for arguments, words in (
        ((server.endpoint,), "not one that you trust"),
        ((server.endpoint, "--ca-fingerprint", "0" * 64), "does not match"),
        ((server.endpoint, "--ca-fingerprint", "abc"), "64 hexadecimal"),
        ((server.endpoint, "--ca-fingerprint", ""), "64 hexadecimal"),
        ((server.endpoint, "--ca-bundle", "/nonexistent"), "/nonexistent"),
        ((server.endpoint, "--endpoint-url", server.endpoint), "twice"),
        ((*login_line(server), "--profile", "../x"), "not a name"),
        ((*login_line(server), "--ca-bundle", server.ca_file), "both name the CA"),
        (("--ca-fingerprint", "0" * 64), "needs the cluster's address"),
        ((f"http://{server.host}",), "https://"),
        (("",), "https://"),
    ):
        done = laptop.run("login", *arguments)
        assert done.returncode > 0 and words in done.stderr and not list(laptop.home.iterdir()), arguments


def test_a_copy_of_the_ca_does_not_make_a_server_trusted(
    server: Node, laptop: Laptop, other_server: ScriptedProvider
) -> None:
    right = Path(server.ca_file).read_text()
    own = other_server.ca_file.read_text()
    for offered, words in (
        (right, "not trusted"),
        (right + own, "not trusted"),
        (own + right, "not trusted"),
        (own, "does not match"),
        ("text", "offers no CA"),
        (None, "offers no CA"),
    ):
        other_server.faults[CA_PATH] = lambda offered=offered: json_reply({"certificates": offered})
        assert words in refusal(laptop.run("login", other_server.url, *login_line(server)[1:]))
    assert set(other_server.calls) == {CA_PATH} and not list(laptop.home.iterdir())


def test_a_fingerprint_must_verify_the_server(server: Node, laptop: Laptop, other_server: ScriptedProvider) -> None:
    other_server.faults[CA_PATH] = lambda: json_reply({"certificates": Path(server.ca_file).read_text()})
    line = (other_server.url, *login_line(server)[1:])
    system = {"SSL_CERT_FILE": str(other_server.ca_file)}
    for text in login_on_terminal(laptop, "yes", *line, **system), refusal(laptop.run("login", *line, **system)):
        assert "not from the CA of --ca-fingerprint" in " ".join(text.split())
    assert set(other_server.calls) == {CA_PATH} and not list(laptop.home.iterdir())
    assert "fingerprint" not in login_on_terminal(laptop, "", *login_line(server))


@LONG
def test_only_a_first_ca_can_be_confirmed(server: Node, laptop: Laptop, provider: ScriptedProvider) -> None:
    for typed in ("yes", "", "no"):
        text = login_on_terminal(laptop, typed)
        assert fingerprint(server.ca_file) in text and ("/v1/authorize" in text) == (typed == "yes")
    laptop.login("dev", *login_line(server))
    Path(laptop.profile()["ca_bundle"]).write_text(provider.ca_file.read_text())
    assert "not one that you trust" in login_on_terminal(laptop, "yes")
    assert "current 'conclave login' line" in refusal(laptop.run("login"))
    as_in_openssl = bytes.fromhex(fingerprint(server.ca_file)).hex(":").upper()
    laptop.login("dev", server.endpoint, "--ca-fingerprint", as_in_openssl)
    assert caller(laptop).endswith("/dev")


@LONG
def test_the_line_repairs_a_profile(server: Node, laptop: Laptop) -> None:
    laptop.add_profile()
    text = laptop.config.read_text()
    laptop.config.write_text(text.replace(server.ca_file, "/nonexistent").replace(server.region, "ap-south-1"))
    laptop.login("dev", *login_line(server))
    assert caller(laptop).endswith("/dev")


@LONG
@pytest.mark.parametrize("selection", [{}, {"AWS_PROFILE": "real"}])
def test_login_leaves_the_profiles_for_aws_alone(server: Node, laptop: Laptop, selection: dict) -> None:
    laptop.config.parent.mkdir()
    laptop.config.write_text(AWS_CONFIG)
    cluster = {"AWS_ENDPOINT_URL": server.endpoint, "AWS_CA_BUNDLE": server.ca_file, "AWS_REGION": "ap-south-1"}
    assert "export CONCLAVE_PROFILE=conclave" in laptop.login("dev", **cluster, **selection)
    assert laptop.config.read_text().startswith(AWS_CONFIG + "\n[profile conclave]")
    assert laptop.profile()["region"] == server.region and caller(laptop, **selection).endswith("/dev")
    assert "Ended" in output(laptop.run("logout", **cluster, **selection))


@LONG
def test_default_is_written_only_if_it_is_named(server: Node, laptop: Laptop) -> None:
    options = ("--endpoint-url", server.endpoint, "--ca-bundle", server.ca_file, "--region", server.region)
    laptop.login("dev", *options, "--profile", "default")
    assert laptop.profile("default")["endpoint_url"] == server.endpoint and caller(laptop).endswith("/dev")
    assert "--profile" in refusal(laptop.run("login"))
    config = laptop.config.read_text()
    laptop.login("dev", *options)
    assert laptop.config.read_text().startswith(config) and laptop.profile()["endpoint_url"] == server.endpoint


@LONG
def test_logout_ends_the_session_that_commands_use(server: Node, laptop: Laptop, provider: ScriptedProvider) -> None:
    provider.add_person("second", groups=["shop"])
    options = ("--endpoint-url", server.endpoint, "--ca-bundle", server.ca_file, "--region", server.region)
    laptop.login("dev", *options, "--profile", "default")
    assert "Ended" in output(laptop.run("logout"))
    laptop.login("dev", "--profile", "default")
    laptop.login("second", *options)
    assert "both the profile default and the profile conclave" in refusal(laptop.run("logout"))
    assert "Ended" in output(laptop.run("logout", "--profile", "conclave"))
    assert "Ended" in output(laptop.run("logout"))
    assert "--profile default" in refusal(laptop.run("secret", "list"))


@LONG
def test_a_wrong_region_is_refused_in_the_option_and_corrected_in_the_profile(server: Node, laptop: Laptop) -> None:
    with laptop.start("login", *login_line(server), "--region", "ap-south-1") as process:
        status, text = finish(process, laptop.browser.approve(sign_in_url(process), "dev"))
    assert status == 1 and f"give --region {server.region}" in text and not laptop.config.exists()
    laptop.add_profile()
    laptop.config.write_text(laptop.config.read_text().replace(server.region, "ap-south-1"))
    assert "Warning" not in laptop.login("dev")
    assert caller(laptop).endswith("/dev")


@LONG
def test_login_keeps_a_profile_that_was_written_meanwhile(
    server: Node, laptop: Laptop, provider: ScriptedProvider
) -> None:
    config = f"[profile conclave]\nendpoint_url = {provider.url}\n"
    with laptop.start("login", *login_line(server)) as process:
        url = sign_in_url(process)
        laptop.config.write_text(config)
        laptop.browser.approve(url, "dev")
        assert process.wait(60) == 1 and laptop.config.read_text() == config


@LONG
def test_a_refused_key_or_region_names_its_origin(server: Node, aws_laptop: Laptop) -> None:
    role = f"arn:aws:iam::{server.account}:role/job"
    for command in (
        ("whoami",),
        ("secret", "get", "dev/shop"),
        ("secret", "list"),
        ("run", "--secret", "dev/shop", "--", "true"),
        ("function", "list"),
        ("access", "list"),
        ("status",),
    ):
        for variables, words in (
            (AWS_KEYS, "came from AWS_ACCESS_KEY_ID; to use the profile conclave"),
            ({"AWS_SECRET_ACCESS_KEY": "wrong"}, "came from AWS_ACCESS_KEY_ID"),
            ({**AWS_KEYS, "AWS_ROLE_ARN": role, "CONCLAVE_ID_TOKEN": "a.b.c"}, "the job's token was not used"),
            ({"AWS_REGION": "ap-south-1"}, f"came from AWS_REGION; use the cluster's region, {server.region}"),
        ):
            done = aws_laptop.run(*command, **{**root_variables(server), **variables})
            assert done.returncode > 0 and words in " ".join(done.stderr.split()), (command, done.stderr)


@LONG
def test_a_certificate_of_another_ca(server: Node, laptop: Laptop, monkeypatch: pytest.MonkeyPatch) -> None:
    authority = Authority(laptop.home)
    certificate, key = authority.issue()
    laptop.browser._tls.load_verify_locations(authority.file)
    system = {"SSL_CERT_FILE": str(authority.file)}
    former_line = login_line(server)
    laptop.login("dev", *former_line, "--profile", "pinned")
    server.stop()
    monkeypatch.setattr(Node, "ca_file", str(authority.file))
    server.start(same_port=True, options=["--tls-certificate-file", str(certificate), "--tls-key-file", str(key)])
    try:
        assert "leave out --ca-fingerprint" in refusal(laptop.run("login", *former_line, **system))
        line = login_line(server)
        assert line == [server.endpoint]
        assert "--ca-bundle" in refusal(laptop.run("login", *line))
        assert "--ca-bundle" in refusal(laptop.run("login", *line, "--profile", "pinned", **system))
        laptop.login("dev", *line, **system)
        assert "ca_bundle" not in laptop.profile() and caller(laptop, **system).endswith("/dev")
        laptop.login("dev", *login_line(server, "--ca-path", str(authority.file)))
        assert caller(laptop).endswith("/dev")
    finally:
        server.stop()
        monkeypatch.undo()
        server.start(same_port=True)


@LONG
def test_sign_ins_follow_a_ca_rotation(server: Node, laptop: Laptop, provider: ScriptedProvider) -> None:
    laptop.login("dev", *login_line(server))
    for options, count in (((), 2), (("--finish",), 1)):
        output(conclave("operator", "rotate-authority", "--data-dir", server.data, *options))
        assert caller(laptop).endswith("/dev")
        laptop.browser = Browser(server, provider)
        laptop.login("dev")
        assert Path(laptop.profile()["ca_bundle"]).read_text().count("BEGIN CERTIFICATE") == count


@LONG
@checks_transcripts("docs/use/sign-in.md")
def test_the_guide_works_as_printed(server: Node, laptop: Laptop) -> None:
    (login,) = steps("docs/use/sign-in.md")
    command = login.command.replace("https://conclave.example.org:8443", server.endpoint)
    arguments = shlex.split(command.replace("5f1c…9ab0", fingerprint(server.ca_file)))[2:]
    login.varying(r"(?<=conclave-people/)[\w@.-]+").assert_matches(laptop.login("dev", *arguments))
