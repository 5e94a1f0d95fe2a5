"""The transcripts of the guides in docs/use show what their commands print."""

from __future__ import annotations

import json
import re
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime, timedelta, timezone
from pathlib import Path

import pytest

from support.manual import Terminal, blocks
from support.marks import LONG
from support.node import ACCOUNT, Node, new_value
from support.runner import running_runner
from support.sign_in import enable
from support.transcripts import Step, check, checks_transcripts, steps
from support.waiting import wait_for

pytestmark = [
    pytest.mark.about("everyday", "launcher", "agent", "explain", "import", "watch", "rotation", "kms"),
    LONG,
]

LOGIN = '{"username":"app","password":"s3cret"}'
ARN_SUFFIX = r"(?<=prod/shop/db-)\w{6}|(?<=API_KEY-)\w{6}"


@pytest.fixture
def terminal(own_node: Node, tmp_path: Path) -> Terminal:
    settings = {name: text for name, text in own_node.client_environment().items() if name.startswith("AWS_")}
    return Terminal(tmp_path / "home", **settings)


def store(node: Node, secrets: dict[str, str]) -> None:
    for name, value in secrets.items():
        node.client().create_secret(Name=name, SecretString=value)


@contextmanager
def running(terminal: Terminal, step: Step) -> Iterator[Path]:
    """Starts a step that runs until it is stopped, and yields the file with its output."""
    log = terminal.directory / "output"
    with log.open("w") as output:
        process = subprocess.Popen(
            ["bash", "-c", f"exec {step.command}"],
            cwd=terminal.directory,
            env=terminal.environment,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
        )
    try:
        yield log
    finally:
        process.terminate()
        process.wait(60)


def user_key(node: Node, name: str) -> dict:
    iam = node.client(service="iam")
    iam.create_user(UserName=name)
    return iam.create_access_key(UserName=name)["AccessKey"]


def write_profile(terminal: Terminal, name: str, config: str, key_id: str, secret: str) -> None:
    """Makes the profile the terminal's only source of settings."""
    folder = terminal.directory / ".aws"
    folder.mkdir()
    (folder / "config").write_text(config)
    (folder / "credentials").touch(0o600)
    (folder / "credentials").write_text(f"[{name}]\naws_access_key_id = {key_id}\naws_secret_access_key = {secret}\n")
    terminal.environment = {name: text for name, text in terminal.environment.items() if not name.startswith("AWS_")}
    terminal.run("unset ${!AWS_@}")
    terminal.environment["AWS_EC2_METADATA_DISABLED"] = "true"


@checks_transcripts("docs/use/secrets.md")
def test_secrets(own_node, terminal):
    store(own_node, {"prod/shop/API_KEY": new_value()})
    (terminal.directory / "db.json").write_text(LOGIN)
    editor = terminal.programs / "editor"
    editor.write_text(f"#!/bin/sh\nprintf %s '{LOGIN.replace('s3cret', 'other')}' > \"$1\"\n")
    editor.chmod(0o755)
    terminal.environment["EDITOR"] = str(editor)
    for step in steps("docs/use/secrets.md"):
        check(terminal, step)


@checks_transcripts("docs/use/access.md")
def test_access(own_node, provider, terminal):
    enable(own_node, provider)
    store(own_node, {"prod/payments/KEY": new_value()})
    grant, listing, create, keys, revoke, *questions = steps("docs/use/access.md")
    check(terminal, grant)
    check(terminal, listing)
    terminal.run(grant.command.replace(" grant ", " revoke "))
    terminal.run(blocks("docs/use/access.md", "One application, one secret")[0])
    create = create.rewritten(lambda text: text.replace("https://secrets.example.org", own_node.endpoint))
    token = check(terminal, create.varying("AKIA").with_extra_lines()).splitlines()[0]
    check(terminal, keys)
    check(terminal, revoke.rewritten(lambda text: re.sub(r"AKIA\w+", token.split(".")[1], text)))
    for step in questions:
        check(terminal, step.varying(ARN_SUFFIX))


@checks_transcripts("docs/use/run.md")
def test_run(own_node, terminal):
    page = "docs/use/run.md"
    store(own_node, {"prod/shop/db": LOGIN, "prod/shop/API_KEY": "k-4711-0815"})
    (terminal.directory / "app.yaml.template").write_text(blocks(page, "Templates")[0])
    (restart,) = steps(f"{page}#restart-on-a-change")
    (mapped,) = steps(f"{page}#map-variables")
    project_file = terminal.directory / ".conclave.yaml"
    project_file.write_text(blocks(page, "Map variables")[0])
    check(terminal, mapped)
    project_file.unlink()
    for step in steps(page):
        if step not in (mapped, restart):
            check(terminal, step)

    (terminal.directory / "app").write_text("#!/bin/sh\ntouch started\nexec sleep 300\n")
    (terminal.directory / "app").chmod(0o755)
    with running(terminal, restart) as log:
        wait_for((terminal.directory / "started").exists, 60, "the program to start")
        own_node.client().put_secret_value(SecretId="prod/shop/db", SecretString=LOGIN.replace("s3cret", "other"))
        restart.assert_matches(wait_for(log.read_text, 60, "the restart"))


@checks_transcripts("docs/use/changes.md")
def test_changes(own_node, terminal):
    store(own_node, {"prod/shop/db": LOGIN})
    (watch,) = steps("docs/use/changes.md")
    with running(terminal, watch) as log:
        wait_for(log.read_text, 60, "the watcher to start")
        own_node.client().put_secret_value(SecretId="prod/shop/db", SecretString=new_value())
        wait_for(lambda: log.read_text().count("\n") > 1, 60, "an event")
        watch.varying(ARN_SUFFIX).assert_matches(log.read_text())


@checks_transcripts("docs/use/agent.md")
def test_agent(own_node, terminal):
    store(own_node, {"prod/shop/db": LOGIN})
    once, serve = steps("docs/use/agent.md")
    check(terminal, once.rewritten(lambda text: text.replace("/run/app-agent", str(terminal.directory))))
    assert (terminal.directory / "password").read_text() == "s3cret"

    set_up = blocks("docs/use/agent.md", "Give an application credentials")[0].replace("123456789012", ACCOUNT)
    terminal.environment["CONCLAVE_APP_TOKEN"] = terminal.run(set_up).splitlines()[0]
    terminal.environment["XDG_RUNTIME_DIR"] = str(terminal.directory)
    serve = serve.rewritten(
        lambda text: text.replace("/run/user/1000", str(terminal.directory)).replace(
            "role/app", "role/app --listen 127.0.0.1:0"
        )
    )
    with running(terminal, serve) as log:
        wait_for(lambda: "TOKEN_FILE" in log.read_text(), 60, "the agent's variables")
        serve.assert_matches(re.sub(r"(?m)^\{.*\n", "", log.read_text()))


@checks_transcripts("docs/use/clients.md", "docs/use/connect.md")
def test_clients_and_profiles(own_node, terminal):
    key = user_key(own_node, "app")
    terminal.environment |= {"AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}
    for step in steps("docs/use/clients.md"):
        check(terminal, step)

    def local(text: str) -> str:
        text = text.replace("https://node-1.example.org:8443", own_node.endpoint)
        text = text.replace("https://node-2.example.org:8443", "https://127.0.0.1:1")
        return text.replace("eu-central-1", own_node.region).replace("/etc/conclave/ca.pem", str(own_node.ca_file))

    config = local(blocks("docs/use/connect.md", "Connect")[0])
    write_profile(terminal, "work", config, key["AccessKeyId"], key["SecretAccessKey"])
    (whoami,) = steps("docs/use/connect.md")
    check(terminal, whoami.rewritten(local))


@checks_transcripts("docs/use/import.md")
def test_import(terminal):
    (terminal.directory / ".env").write_text("DB_PASSWORD=s3cret\nPORT=3000\n")
    (step,) = steps("docs/use/import.md")
    check(terminal, step)
    assert "2 equal." in terminal.run(step.command)


@checks_transcripts("docs/use/expiry.md")
def test_expiry(own_node, terminal):
    store(own_node, {"prod/shop/API_KEY": new_value()})
    status, expires = steps("docs/use/expiry.md")
    soon = f"{datetime.now(timezone.utc) + timedelta(days=5):%F}"
    check(terminal, expires.rewritten(lambda text: text.replace("2027-01-15", soon)))
    check(terminal, status.varying(ARN_SUFFIX), status=1, retry_seconds=60)
    terminal.run(blocks("docs/use/expiry.md", "Set the date with a tag")[1])
    assert not own_node.client().describe_secret(SecretId="prod/shop/API_KEY").get("Tags")


@checks_transcripts("docs/use/rotation.md")
def test_rotation(own_node, terminal, tmp_path):
    with running_runner(own_node, tmp_path, uses_test_python=False):
        for step in steps("docs/use/rotation.md"):
            check(terminal, step)


@checks_transcripts("docs/use/functions.md")
def test_functions(own_node, terminal, tmp_path):
    store(own_node, {"prod/shop/api": '{"user":"shop","token":"first"}'})
    with running_runner(own_node, tmp_path, uses_test_python=False):
        outputs = [check(terminal, step) for step in steps("docs/use/functions.md")]
    assert len(json.loads(outputs[-1])["token"]) == 48


@checks_transcripts("docs/use/kms.md")
def test_kms(terminal):
    (terminal.directory / "password").write_text("s3cret")
    for step in steps("docs/use/kms.md"):
        check(terminal, step)
