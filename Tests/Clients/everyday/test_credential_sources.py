"""`credential_process` and the container endpoint as credential sources."""

from __future__ import annotations

import shlex
import subprocess

import pytest

from support.agent import ROLE
from support.marks import LONG
from support.node import executable, plain_environment
from support.waiting import wait_for

pytestmark = pytest.mark.about("everyday", "agent")


class Home:
    def __init__(self, folder, cluster):
        (folder / ".aws").mkdir()
        self.folder = folder
        self.environment = plain_environment(HOME=str(folder), **cluster.environment)
        cluster.values["x", "AWSCURRENT"] = {"SecretString": "v4lue"}

    def write(self, name, text):
        file = self.folder / ".aws" / name
        file.write_text(text)
        file.chmod(0o600)

    def attempt(self, *words, **variables):
        command = [executable(), *(words or ("secret", "get", "x"))]
        done = subprocess.run(
            command,
            env=self.environment | variables,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=30,
        )
        assert "s3cr3t" not in done.stderr
        return done

    def output(self, *words, **variables):
        done = self.attempt(*words, **variables)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def refusal(self, *words, **variables):
        done = self.attempt(*words, **variables)
        assert (done.returncode, done.stdout, done.stderr.count("\n")) == (1, "", 1), done.stderr
        return done.stderr


@pytest.fixture
def home(tmp_path, fake_cluster):
    return Home(tmp_path, fake_cluster)


@pytest.fixture
def process_setting(pod):
    token = pod["AWS_WEB_IDENTITY_TOKEN_FILE"]
    return (
        f"credential_process = '{executable()}' agent credentials --role-arn {ROLE} "
        f'--web-identity-token-file "{token}"\n'
    )


@LONG
def test_agent_serves_as_the_container_endpoint(home, start_agent, pod):
    agent = start_agent(pod)
    lines = agent.lines
    assert home.output(**lines) == home.output(**lines, HOME="") == "v4lue"
    assert (
        home.output("run", "--env", "A=x", "--", "sh", "-c", "printf %s $A$AWS_CONTAINER_CREDENTIALS_FULL_URI", **lines)
        == "v4lue"
    )
    url = {"AWS_CONTAINER_CREDENTIALS_FULL_URI": lines["AWS_CONTAINER_CREDENTIALS_FULL_URI"]}
    assert home.output(**url, AWS_CONTAINER_AUTHORIZATION_TOKEN=agent.token_file.read_text()) == "v4lue"
    assert "check AWS_CONTAINER_AUTHORIZATION_TOKEN" in home.refusal(**url, AWS_CONTAINER_AUTHORIZATION_TOKEN="s3cr3t")
    assert "on loopback" in home.refusal(**{name: text.replace("http:", "https:") for name, text in url.items()})
    assert ".aws/credentials" in home.refusal(**lines, AWS_PROFILE="mistyped")
    assert "ASIA1" in home.output("agent", "credentials", **lines)
    assert "may name itself" in home.refusal("agent", "--token-file", str(home.folder / "t"), **lines)


@LONG
def test_credential_process_ranks_below_keys_and_above_the_container_endpoint(
    home, process_setting, fake_cluster, start_agent, pod
):
    lines = start_agent(pod).lines
    home.write("config", "[default]\n" + process_setting)
    assert home.output(**lines) == "v4lue" and fake_cluster.sessions == 2
    home.write(
        "credentials",
        "[default]\naws_access_key_id = ASIA2\naws_secret_access_key = x\naws_session_token = t0k3n/2+=\n",
    )
    assert home.output(**lines) == "v4lue" and fake_cluster.sessions == 2


@LONG
def test_profile_with_credential_process_selects_the_cluster(home, process_setting, fake_cluster):
    settings = {name.removeprefix("AWS_").lower(): home.environment.pop(name) for name in fake_cluster.environment}
    flags = "".join(f" --{name.replace('_', '-')} {value}" for name, value in settings.items())
    home.write(
        "config",
        f"[profile app]\n{process_setting.strip()}{flags}\n"
        + "".join(f"{name} = {value}\n" for name, value in settings.items()),
    )
    assert home.output("secret", "get", "x", "--profile", "app") == "v4lue"


@LONG
def test_credential_process_renews_credentials_under_run_restart(home, process_setting, fake_cluster):
    fake_cluster.lifetime = 30
    home.write("config", "[default]\n" + process_setting)
    seen = home.folder / "seen"
    words = [
        "run",
        "--restart",
        "--refresh-seconds",
        "1",
        "--env",
        "A=x",
        "--",
        "sh",
        "-c",
        f"printf %s $A > {seen}; exec sleep 60",
    ]
    with subprocess.Popen([executable(), *words], env=home.environment, stdin=subprocess.DEVNULL) as running:
        try:
            wait_for(lambda: seen.exists() and seen.read_text() == "v4lue", 20, "the first value")
            sessions = fake_cluster.sessions
            fake_cluster.values["x", "AWSCURRENT"] = {"SecretString": "n3w", "VersionId": "w"}
            wait_for(lambda: seen.read_text() == "n3w", 20, "the second value")
            assert fake_cluster.sessions > sessions
        finally:
            running.terminate()


KEY = '"AccessKeyId": "A", "SecretAccessKey": "s3cr3t"'


@LONG
@pytest.mark.parametrize(
    ("line", "sentence"),
    [
        ("credential_process = sh -c 'echo s3cr3t; echo s3cr3t >&2; exit 3'", "ended with status 3"),
        ("credential_process = echo s3cr3t", "no JSON object"),
        ("credential_process = yes s3cr3t", "more than 64 KiB"),
        ("credential_process = /no/such/program s3cr3t", "missing or not executable"),
        ("credential_process = echo 's3cr3t", "quotes"),
        (f"""credential_process = echo '{{"Version": 2, {KEY}}}'""", "Version 1"),
        (
            f"""credential_process = echo '{{"Version": 1, {KEY}, "Expiration": "2020-01-01T00:00:00.5+01:00"}}'""",
            "expired",
        ),
        (f"""credential_process = echo '{{"Version": 1, {KEY}, "Expiration": "s3cr3t"}}'""", "RFC 3339"),
        ("credential_process = CONCLAVE secret get x", "ended with status 1"),
        ("sso_session = work", "has sso_session, which"),
        (f"role_arn = {ROLE}", "role_arn without source_profile"),
    ],
)
def test_invalid_profile_gets_a_one_line_error(home, line, sentence):
    home.write("config", f"[default]\n{line.replace('CONCLAVE', shlex.quote(executable()))}\n")
    assert sentence in home.refusal()


@LONG
def test_missing_home_and_credentials_get_a_one_line_error(home):
    assert "HOME is not set" in home.refusal(HOME="")
    assert "HOME is not set" in home.refusal("agent", "credentials", HOME="")
