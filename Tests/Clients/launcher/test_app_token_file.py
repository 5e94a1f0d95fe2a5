"""CONCLAVE_APP_TOKEN_FILE names a file with the token, as Compose's secrets and systemd's credentials deliver it."""

from __future__ import annotations

import os

import pytest

from support.app_tokens import Token, create_token
from support.grants import access
from support.marks import LONG
from support.node import executable, new_name
from support.operator import conclave
from support.watch import WatchProcess

pytestmark = pytest.mark.about("launcher", "agent")

VARIABLE = "CONCLAVE_APP_TOKEN_FILE"


@pytest.fixture
def token(node, secret):
    return create_token(node, "--read", secret["Name"])


@pytest.fixture
def file(token, tmp_path):
    """Readable by everybody, as Compose mounts it."""
    path = tmp_path / "token"
    path.write_text(token + "\n")
    path.chmod(0o644)
    return path


def test_commands_read_the_file_and_do_not_pass_it_on(token, file, secret, value, tmp_path):
    variables = {VARIABLE: str(file), "CONCLAVE_APP_TOKEN": ""}
    for content in token.encode(), f"\ufeff{token}\r\n".encode(), f"{token}\r\n".encode("utf-16"):
        file.write_bytes(content)
        assert VARIABLE in conclave("whoami", **variables).stdout
    run = ("run", "--env", f"A={secret['Name']}")
    output = conclave(*run, "--", "env", **variables).stdout
    assert f"A={value}" in output and "CONCLAVE_APP_TOKEN" not in output
    assert ":user/app" in conclave(*run, "--keep-credentials", "--", executable(), "whoami", **variables).stdout

    agent = ("agent", "--once", "--secret")
    done = conclave(*agent, f"{secret['Name']}={tmp_path}/value", "--reload-command", "env", **variables)
    assert (tmp_path / "value").read_text() == value and "NO_FALLBACK" in done.stderr and VARIABLE not in done.stderr
    assert "the application token's file" in conclave(*agent, f"{secret['Name']}={file}", **variables).stderr


@LONG
def test_an_unusable_file_never_selects_another_identity(node, token, file, tmp_path):
    (tmp_path / "empty").write_text("\n")
    (tmp_path / "short").write_text(token[:-20])
    os.mkfifo(tmp_path / "pipe")
    for path, more, reason in (
        ("", {}, "is empty"),
        (tmp_path / "missing", {}, "No such file"),
        (tmp_path / "empty", {}, "is empty"),
        (tmp_path / "short", {}, "is damaged"),
        (tmp_path / "pipe", {}, "is not a regular file"),
        (tmp_path, {}, "is not a regular file"),
        (token, {}, "holds a token, not a path"),
        (file, {"CONCLAVE_APP_TOKEN": token}, "are both set"),
        (file, {"CONCLAVE_PROFILE": "conclave"}, "both select credentials"),
    ):
        done = conclave("secret", "list", **node.client_environment() | more | {VARIABLE: str(path)})
        assert done.returncode != 0 and VARIABLE in done.stderr and reason in done.stderr, (reason, done.stderr)
        assert Token.parse(token).secret not in done.stderr


@LONG
def test_a_running_command_follows_a_replaced_token(node, sm, secret, file, tmp_path):
    user = new_name("app")
    file.write_text(old := create_token(node, "--read", secret["Name"], user=user))
    command = ("run", "--restart", "--env", f"A={secret['Name']}", "--", "sh", "-c", 'echo "$A"; exec sleep 1000')
    app = WatchProcess(tmp_path / "app", {VARIABLE: str(file), "PATH": os.environ["PATH"]}, *command)
    try:
        app.lines(1)
        file.write_text(create_token(node, user=user))
        access(node, "key", "revoke", Token.parse(old).key_id)
        sm.put_secret_value(SecretId=secret["Name"], SecretString="new")
        assert app.lines(2)[1] == "new"
    finally:
        app.process.terminate()
        app.process.wait(30)
