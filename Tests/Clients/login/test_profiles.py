"""How commands use AWS's profiles: roles, endpoints per service, conflicts with variables, and `conclave whoami`."""

from __future__ import annotations

import json
import os
import pty
import select
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from support.marks import LONG
from support.node import Node, executable, new_name, plain_environment
from support.sts import TracingCluster

pytestmark = pytest.mark.about("login", "everyday")

ROLES = "arn:aws:iam::123456789012:role/"
GET = ("secret", "get", "x")
VARIABLE_KEY = {"AWS_ACCESS_KEY_ID": "VARIABLE", "AWS_SECRET_ACCESS_KEY": "s3cr3t"}
PROCESS_OUTPUT = '{"Version": 1, "AccessKeyId": "%s", "SecretAccessKey": "s3cr3t"}'


class Home:
    """A home directory with keys for the profiles `default` and `p`."""

    def __init__(self, folder: Path, cluster: TracingCluster) -> None:
        self.folder = folder
        (folder / ".aws").mkdir()
        (folder / "ca.pem").write_bytes(cluster.authority.file.read_bytes())
        self.settings = f"endpoint_url = {cluster.url}\nregion = eu-test-1\nca_bundle = ~/ca.pem\n"
        keys = (
            f"[{name}]\naws_access_key_id = KEY{name}\naws_secret_access_key = s3cr3t\n" for name in ("default", "p")
        )
        self.write("credentials", "".join(keys))
        self.write("config", f"[default]\n{self.settings}[profile p]\n{self.settings}")

    def write(self, name: str, text: str, mode: int = 0o600) -> None:
        file = self.folder / ".aws" / name
        file.write_text(text)
        file.chmod(mode)

    def run(self, *words: str, **variables: str) -> subprocess.CompletedProcess:
        environment = plain_environment(HOME=str(self.folder), **variables)
        return subprocess.run(
            [executable(), *words], env=environment, input="v4lue", capture_output=True, text=True, timeout=30
        )

    def output(self, *words: str, **variables: str) -> str:
        done = self.run(*words, **variables)
        assert (done.returncode, done.stderr) == (0, "")
        return done.stdout

    def refusal(self, *words: str, **variables: str) -> str:
        done = self.run(*words, **variables)
        assert (done.returncode, done.stdout, done.stderr.count("\n")) == (1, "", 1), done.stderr
        return done.stderr


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[TracingCluster]:
    made = TracingCluster(tmp_path_factory.mktemp("cluster"))
    yield made
    made.end()


@pytest.fixture
def other(tmp_path: Path, cluster: TracingCluster) -> Iterator[TracingCluster]:
    """Another server with a trusted certificate."""
    made = TracingCluster(tmp_path, like=cluster)
    yield made
    made.end()


@pytest.fixture
def dead_endpoint() -> Iterator[str]:
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"https://127.0.0.1:{reserved.getsockname()[1]}"


@pytest.fixture
def home(tmp_path: Path, cluster: TracingCluster) -> Home:
    return Home(tmp_path, cluster)


def test_profile_that_is_its_own_source_calls_as_its_role(home: Home) -> None:
    home.write("config", f"[profile p]\nrole_arn = {ROLES}r\nsource_profile = p\n{home.settings}")
    assert home.output(*GET, AWS_DEFAULT_PROFILE="p") == "KEYp:r"
    assert json.loads(home.output("agent", "credentials", "--profile", "p"))["AccessKeyId"] == "KEYp:r"
    assert home.output(*GET, "--profile", "p", "--role-arn", f"{ROLES}next") == "KEYp:r:next"


def test_role_chain_fails_over_to_a_listed_node(home: Home, cluster: TracingCluster, dead_endpoint: str) -> None:
    home.write(
        "config",
        f"[profile inner]\nrole_arn = {ROLES}inner\nsource_profile = default\nexternal_id = id\n"
        f"[profile outer]\nrole_arn = {ROLES}outer\nsource_profile = inner\nduration_seconds = 900\n"
        f"role_session_name = named\nconclave_endpoints = {dead_endpoint}, {cluster.url}\n"
        + home.settings.replace(cluster.url, dead_endpoint),
    )
    identity = "KEYdefault:inner+id:outer+named+900"
    assert home.output(*GET, "--profile", "outer") == identity
    assert f"Identity: {identity}\n" in home.output("whoami", "--profile", "outer")


def test_value_goes_only_to_the_endpoint_of_secrets_manager(
    home: Home, cluster: TracingCluster, other: TracingCluster
) -> None:
    cluster.requests.clear()
    done = home.run("secret", "set", "x", AWS_ENDPOINT_URL=other.url, AWS_ENDPOINT_URL_SECRETS_MANAGER=cluster.url)
    assert done.returncode == 0, done.stderr
    assert not other.requests and any("v4lue" in request["body"] for request in cluster.requests)


@LONG
def test_endpoint_in_the_agents_file_covers_every_service(
    home: Home, cluster: TracingCluster, other: TracingCluster
) -> None:
    file = home.folder / "agent.yaml"
    file.write_text(f"endpoint-url: {cluster.url}\nrole-arn: {ROLES}r\n")
    done = home.run("agent", "credentials", "--config", str(file), AWS_ENDPOINT_URL_STS=other.url)
    assert json.loads(done.stdout)["AccessKeyId"] == "KEYdefault:r" and not other.requests


@LONG
@pytest.mark.parametrize("lines", [f"role_arn = {ROLES}admin\nsource_profile = default\n", "sso_account_id = 1\n"])
def test_key_of_a_named_credentials_file_ignores_the_config_files_identity(home: Home, lines: str) -> None:
    home.write("config", f"[default]\n{lines}{home.settings}")
    home.write("service", "[default]\naws_access_key_id = SERVICE\naws_secret_access_key = s3cr3t\n")
    assert home.output(*GET, "--shared-credentials-file", str(home.folder / ".aws/service")) == "SERVICE"


@LONG
def test_endpoint_that_cannot_be_a_cluster_is_left_to_other_programs(home: Home, cluster: TracingCluster) -> None:
    variables = {"AWS_ENDPOINT_URL": "http://127.0.0.1:1", "AWS_ENDPOINT_URL_SECRETS_MANAGER": cluster.url}
    done = home.run("whoami", "--format", "json", **variables, AWS_ENDPOINT_URL_SSM="127.0.0.1:1")
    assert {nodes[0] for nodes in json.loads(done.stdout)["endpoints"].values()} == {cluster.url}
    assert done.stderr == "Warning: AWS_ENDPOINT_URL_SSM is ignored, since it is not like https://HOST:PORT.\n"


def test_profile_flag_wins_and_profile_variable_warns(home: Home, other: TracingCluster) -> None:
    production = {**VARIABLE_KEY, "AWS_ENDPOINT_URL": other.url, "AWS_REGION": "eu-west-1"}
    assert home.output(*GET, "--profile", "p", **production) == "KEYp" and not other.requests
    done = home.run(*GET, **production, AWS_PROFILE="p")
    assert done.stdout == "VARIABLE" and other.requests
    assert done.stderr == (
        "Warning: AWS_ACCESS_KEY_ID, AWS_ENDPOINT_URL, AWS_REGION override the profile p of AWS_PROFILE; "
        "unset them, or give --profile p.\n"
    )
    assert home.output(*GET, AWS_PROFILE="p", AWS_REGION="eu-test-1") == "KEYp"


def test_variables_may_override_a_profile_for_aws(home: Home, cluster: TracingCluster) -> None:
    home.write("config", "[profile p]\nregion = ap-south-1\n")
    variables = {**cluster.environment, **VARIABLE_KEY, "AWS_ENDPOINT_URL_SSM": "http://127.0.0.1:1"}
    assert home.output(*GET, **variables, AWS_PROFILE="p", AWS_DEFAULT_PROFILE="default") == "VARIABLE"


def test_settings_that_would_be_ignored_are_refused(home: Home) -> None:
    assert "unset one of them" in home.refusal(*GET, AWS_PROFILE="p", AWS_DEFAULT_PROFILE="default")
    assert "no effect without a role" in home.refusal(*GET, "--role-session-name", "named")


def test_unknown_profile_is_named(home: Home, cluster: TracingCluster) -> None:
    assert "the profile stagin (--profile) is not in" in home.refusal(*GET, "--profile", "stagin")
    assert "the profile stagin (--profile) is not in" in home.run("status", "--profile", "stagin").stderr
    assert "the profile stagin (AWS_PROFILE) is not in" in home.refusal(
        *GET, **cluster.environment, AWS_PROFILE="stagin"
    )


@LONG
@pytest.mark.parametrize(
    ("lines", "sentence"),
    [
        (f"role_arn = {ROLES}r\nsource_profile = q", "loop (q -> q)"),
        (f"role_arn = {ROLES}r\nsource_profile = none", "the profile none (source_profile of the profile q"),
        (f"role_arn = {ROLES}r\nsource_profile = p\nmfa_serial = x", "has mfa_serial"),
        (f"role_arn = {ROLES}r\ncredential_source = Environment", "has credential_source"),
        (f"role_arn = {ROLES}r\nsource_profile = p\nduration_seconds = 1h", "(duration_seconds of the profile q"),
        ("services = none", "[services none], which is missing"),
        ("ignore_configured_endpoint_urls = true", "ignore_configured_endpoint_urls of the profile q"),
    ],
)
def test_unusable_setting_is_refused_by_name(home: Home, lines: str, sentence: str) -> None:
    home.write("config", f"[profile q]\n{home.settings}{lines}\n")
    assert sentence in home.refusal(*GET, "--profile", "q")


@LONG
def test_only_a_file_whose_key_is_used_must_be_private(home: Home) -> None:
    home.write("credentials", "", 0o644)
    home.write("config", f"[default]\n{home.settings}credential_process = echo '{PROCESS_OUTPUT % 'PROCESS'}'\n", 0o644)
    assert home.output(*GET) == "PROCESS"
    home.write("config", f"[default]\n{home.settings}aws_access_key_id = A\naws_secret_access_key = B\n", 0o644)
    assert "chmod 600" in home.refusal(*GET)


def test_credential_process_prompts_on_the_terminal(home: Home) -> None:
    script = home.folder / "ask"
    script.write_text(f"printf 'Code: ' >/dev/tty; read code </dev/tty; printf '{PROCESS_OUTPUT}' $code\n")
    home.write("config", f"[profile q]\n{home.settings}credential_process = sh {script}\n")
    terminal, device = pty.openpty()
    command = ["setsid", "--ctty", "--wait", executable(), *GET, "--profile", "q"]
    environment = plain_environment(HOME=str(home.folder))
    with subprocess.Popen(command, env=environment, stdin=device, stdout=subprocess.PIPE) as process:
        try:
            assert select.select([terminal], [], [], 20)[0] and os.read(terminal, 100) == b"Code: "
            os.write(terminal, b"123456\n")
            assert process.communicate(timeout=20)[0] == b"123456"
        finally:
            process.kill()
            os.close(terminal)
            os.close(device)


@LONG
def test_whoami_shows_the_settings_although_no_node_answers(home: Home, dead_endpoint: str) -> None:
    done = home.run("whoami", AWS_ENDPOINT_URL=dead_endpoint)
    assert done.returncode == 1 and "no answer" in done.stderr and "Identity: unknown" in done.stdout
    assert ["endpoint-url", dead_endpoint, "AWS_ENDPOINT_URL"] in [line.split() for line in done.stdout.splitlines()]
    assert f"region of the profile default in '{home.folder}/.aws/config'" in done.stdout


@LONG
def test_every_kind_of_command_assumes_the_role_at_a_real_node(home: Home, node: Node) -> None:
    name = new_name("role-")[:40]
    iam = node.client(service="iam")
    user = iam.create_user(UserName=name)["User"]["Arn"]
    key = iam.create_access_key(UserName=name)["AccessKey"]
    trust = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": user}}
    trust["Condition"] = {"StringEquals": {"sts:ExternalId": "shared"}}
    document = json.dumps({"Version": "2012-10-17", "Statement": [trust]})
    role = iam.create_role(RoleName=name, AssumeRolePolicyDocument=document)["Role"]["Arn"]
    iam.attach_role_policy(RoleName=name, PolicyArn="arn:aws:iam::aws:policy/AdministratorAccess")
    output = json.dumps({"Version": 1, "AccessKeyId": key["AccessKeyId"], "SecretAccessKey": key["SecretAccessKey"]})
    home.write(
        "config",
        f"[profile user]\ncredential_process = echo '{output}'\n"
        f"[profile work]\nrole_arn = {role}\nsource_profile = user\nexternal_id = shared\nrole_session_name = me\n"
        f"endpoint_url = {node.endpoint}\nregion = {node.region}\nca_bundle = {node.ca_file}\n",
    )
    assert f"assumed-role/{name}/me\n" in home.output("whoami", AWS_PROFILE="work")
    source = home.folder / "secrets.json"
    source.write_text(json.dumps({name: "v4lue"}))
    for command in (
        ("import", "json", str(source), "--prefix", ""),
        ("access", "grant", "--user", name, "--read", name),
        ("cluster", "status"),
        ("secret", "get", name),
    ):
        done = home.run(*command, AWS_PROFILE="work")
        assert done.returncode == 0, done.stderr


ROLE_LINES = f"role_arn = {ROLES}r\nsource_profile = default\n"
KEY_LINES = "AWS_ACCESS_KEY_ID: OWN\naws_secret_access_key:\u00a0s3cr3t\n"


@LONG
@pytest.mark.parametrize(
    ("file", "text", "identity"),
    [
        ("config", f"[profile 'a b']\ncredential_process = printf '{PROCESS_OUTPUT % 'AS%s'}'\n  reader", "ASreader"),
        ("config", f"[DEFAULT]\n{ROLE_LINES}[profile 'a b']\n{KEY_LINES}", "KEYdefault:r"),
        ("config", f'[profile "a b"]\n{KEY_LINES}', "OWN"),
        ("credentials", f"[a b] ; comment\n{KEY_LINES}", "OWN"),
    ],
    ids=["continuation", "DEFAULT", "quoted name", "colons"],
)
def test_files_are_read_as_by_boto3(home: Home, cluster: TracingCluster, file: str, text: str, identity: str) -> None:
    home.write(file, text)
    assert home.output(*GET, "--profile", "a b", **cluster.environment) == identity


def test_repeated_section_is_refused_only_if_it_hides_a_role(home: Home) -> None:
    home.write("config", f"[profile p]\n{ROLE_LINES}[profile p]\n{home.settings}")
    assert "same section as line 4, and only one of them has role_arn" in home.refusal(*GET, "--profile", "p")
    home.write("config", f"[profile p]\n{ROLE_LINES}{home.settings}" * 2)
    done = home.run(*GET, "--profile", "p")
    assert done.stdout == "KEYdefault:r" and done.stderr.startswith("Warning: line 1 of")


def test_command_needs_only_the_endpoints_that_it_calls(home: Home, node: Node) -> None:
    home.write("config", "")
    name = new_name("/endpoints/")
    node.client(service="ssm").put_parameter(Name=name, Value="v", Type="String")
    variables = {key: text for key, text in node.client_environment().items() if key.startswith("AWS_")}
    url = variables.pop("AWS_ENDPOINT_URL")
    assert ":root" in home.output("whoami", **variables, AWS_ENDPOINT_URL_STS=url)
    variables["AWS_ENDPOINT_URL_SSM"] = url
    assert home.output("secret", "get", f"ssm:{name}", **variables) == "v"
    assert home.output("run", "--env", f"A=ssm:{name}", "--", "printenv", "A", **variables) == "v\n"
    for words in (GET, ("whoami",), ("agent", "--listen", "none", "--secret", f"x={home.folder}/x")):
        done = home.run(*words, **variables)
        assert done.returncode == 1 and "no cluster to ask" in done.stderr
