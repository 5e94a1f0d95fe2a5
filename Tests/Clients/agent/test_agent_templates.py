"""Templates that the agent keeps up to date."""

from __future__ import annotations

import json
import signal
import socket
import stat
from pathlib import Path

import pytest

from support.node import Node, new_value
from support.templates import fill_template
from support.waiting import wait_for

pytestmark = pytest.mark.about("agent")


def wait_for_text(path: Path, text: str) -> None:
    wait_for(lambda: path.exists() and path.read_text() == text, 20, f"the content of {path.name}")


def test_agent_picks_up_a_change_without_polling(start_agent, node: Node, sm, make_secret, tmp_path):
    name = make_secret({"user": "a", "password": "pl41n-a"})
    other = make_secret("pl41n")
    arn = sm.describe_secret(SecretId=name)["ARN"]
    template, result, user, password, reloads = (
        tmp_path / file for file in ("template", "result", "user", "password", "told")
    )
    template.write_bytes(fill_template("{{secret:NAME#user}}:{{secret:NAME#password|json}}", name))
    (tmp_path / "agent.yaml").write_text(
        json.dumps(
            {
                "secrets": [
                    {"name": arn, "member": "user", "path": str(user)},
                    {"name": other, "path": f"{tmp_path}/other"},
                ],
                "templates": [{"template": str(template), "path": str(result), "mode": "0440"}],
                "refresh-seconds": 3600,
                "reload-command": f"echo $(cat {user}) $(cat {password}) >> {reloads}",
            }
        )
    )
    agent = start_agent(
        node.client_environment(), "--config", f"{tmp_path}/agent.yaml", "--secret", f"{name}#password={password}"
    )
    wait_for_text(reloads, "a pl41n-a\n")
    assert result.read_text() == 'a:"pl41n-a"' and stat.S_IMODE(result.stat().st_mode) == 0o440

    sm.put_secret_value(SecretId=name, SecretString=json.dumps({"user": "b", "password": "pl41n-b"}))
    wait_for_text(reloads, "a pl41n-a\nb pl41n-b\n")
    assert result.read_text() == 'b:"pl41n-b"'

    # If a version is missing one member, none of its files is updated.
    sm.put_secret_value(SecretId=name, SecretString=json.dumps({"user": "c"}))
    wait_for(lambda: "must stay of one version" in agent.log.read_text(), 20, "the file that waits")
    wait_for(lambda: "no member 'password'" in agent.log.read_text(), 20, "the cause in the log")
    assert (result.read_text(), user.read_text(), password.read_text()) == ('b:"pl41n-b"', "b", "pl41n-b")
    sm.put_secret_value(SecretId=name, SecretString=json.dumps({"user": "d", "password": "pl41n-d"}))
    wait_for_text(reloads, "a pl41n-a\nb pl41n-b\nd pl41n-d\n")
    assert agent.stop() == 0


def test_agent_restores_deleted_output_and_rereads_its_template_on_sighup(
    start_agent, node: Node, make_secret, tmp_path
):
    name = make_secret("pl41n")
    template = tmp_path / "template"
    result = tmp_path / "result"
    template.write_text("no secret")
    agent = start_agent(node.client_environment(), "--template", f"{template}={result}", "--refresh-seconds", "1")
    wait_for_text(result, "no secret")
    for text in ("{{secret:NAME}}!", "{{secret:NAME"):
        template.write_bytes(fill_template(text, name))
        agent.signal(signal.SIGHUP)
        wait_for_text(result, "pl41n!")
    wait_for(lambda: "not closed" in agent.log.read_text(), 20, "the cause in the log")
    template.write_text("")
    agent.signal(signal.SIGHUP)
    wait_for(lambda: "is empty" in agent.log.read_text(), 20, "the cause in the log")
    assert result.read_text() == "pl41n!"
    result.unlink()
    wait_for_text(result, "pl41n!")


@pytest.mark.parametrize(
    "options, cause",
    [
        ("--once --secret a=a --refresh-seconds 5", "--refresh-seconds has no effect with --once"),
        ("--listen none --secret a=a --token-file t", "--token-file has no effect while listen is 'none'"),
        ("--listen none --secret a=a --reload-signal USR1", "--reload-signal has no effect without --reload-pid-file"),
        ("--token-file t --reload-command true", "--reload-command has no effect without --secret"),
    ],
)
def test_flag_without_effect_is_refused(conclave, tmp_path, options, cause):
    assert cause in conclave("agent", *options.split(), status=1).stderr.decode()
    assert not list(tmp_path.iterdir())


def test_bad_template_does_not_hold_back_other_files(start_agent, conclave, node: Node, sm, make_secret, tmp_path):
    name = make_secret("pl41n")
    options = [f"--template={tmp_path}/{file}={tmp_path}/{file}.out" for file in ("a", "b", "missing")]

    def write(**texts: str) -> None:
        for file, text in texts.items():
            (tmp_path / file).write_bytes(fill_template(text, name))

    write(a="{{secret:NAME", b="b {{secret:NAME}}")
    for words in (["--once", *options], ["--listen", "none", options[0]]):
        assert b"not closed" in conclave("agent", *words, status=1).stderr
    assert not (tmp_path / "b.out").exists()
    agent = start_agent(node.client_environment(), *options)
    wait_for_text(tmp_path / "b.out", "b pl41n")
    assert agent.log.read_text().count("cannot use a template") == 2 and not (tmp_path / "a.out").exists()

    write(a="a {{secret:NAME}}", b="{{secret:NAME|html}}")
    agent.signal(signal.SIGHUP)
    wait_for_text(tmp_path / "a.out", "a pl41n")
    sm.put_secret_value(SecretId=name, SecretString="pl41n-2")
    wait_for_text(tmp_path / "b.out", "b pl41n-2")


def test_empty_member_does_not_write_the_whole_secret(conclave, make_secret, tmp_path):
    (tmp_path / "c").write_text(f"secrets:\n- name: {make_secret({'a': 'b'})}\n  member:\n  path: out\n")
    assert b"has an empty member" in conclave("agent", "--once", "--config", "c", status=1).stderr
    assert not (tmp_path / "out").exists()


def test_agent_with_refresh_seconds_also_polls_while_watching(start_agent, node: Node, sm, make_secret, tmp_path):
    """The cluster sends no notifications to a caller that has lost its permission, so only polling detects the loss."""
    name = make_secret("pl41n")
    agent = start_agent(node.client_environment(), "--secret", f"{name}={tmp_path}/x", "--refresh-seconds", "1")
    wait_for_text(tmp_path / "x", "pl41n")
    denial = {"Effect": "Deny", "Principal": "*", "Action": "secretsmanager:GetSecretValue", "Resource": "*"}
    sm.put_resource_policy(SecretId=name, ResourcePolicy=json.dumps({"Version": "2012-10-17", "Statement": [denial]}))
    wait_for(lambda: "AccessDeniedException" in agent.log.read_text(), 20, "the refusal in the log")


@pytest.mark.real
def test_a_watching_agent_restores_a_file_within_a_minute(start_agent, node: Node, make_secret, tmp_path):
    start_agent(node.client_environment(), "--secret", f"{make_secret('pl41n')}={tmp_path}/x")
    wait_for_text(tmp_path / "x", "pl41n")
    (tmp_path / "x").unlink()
    wait_for((tmp_path / "x").exists, 90, "the file to come back")


def test_once_writes_all_files_or_none(conclave, make_secret, tmp_path):
    value = new_value()
    name = make_secret({"password": value})
    (tmp_path / "t").write_bytes(fill_template("{{secret:NAME#password|shell}}", name))
    once = ("agent", "--once", "--template", "t=result", "--secret", f"{name}#password=password")
    for more, cause in [
        (f"{name}/missing=x", "ResourceNotFoundException"),
        (f"{name}#user=x", "no member 'user'"),
        (f"{name}=no/x", "no directory"),
        (f"{name}=t", "are the same file"),
    ]:
        assert cause in conclave(*once, "--secret", more, status=1).stderr.decode()
        assert [path.name for path in tmp_path.iterdir()] == ["t"]

    assert b"ended with status 3" in conclave(*once, "--reload-command", "exit 3", status=1).stderr
    for _ in range(2):
        assert not conclave(*once, "--reload-command", "echo >> told").stdout
    assert [(tmp_path / file).read_text() for file in ("result", "password", "told")] == [f"'{value}'", value, "\n"]
    assert b"--secret or --template" in conclave("agent", "--once", status=1).stderr
    assert b"remove --listen" in conclave(*once, "--listen", "127.0.0.1:0", status=64).stderr


def test_unreachable_cluster_is_reported_as_the_cause(conclave):
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        down = ("--endpoint-url", f"https://127.0.0.1:{unused.getsockname()[1]}")
        assert b"no answer from" in conclave("render", "-", *down, input=b"{{secret:a}}", status=1).stderr
        assert b"no answer from" in conclave("agent", "--once", "--secret", "a=a", *down, status=1).stderr
