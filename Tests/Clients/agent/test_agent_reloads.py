"""Reloads in `conclave agent`: pending and failing reload commands, and SIGHUP."""

from __future__ import annotations

import json
import os
import signal
import subprocess

import pytest

from support.agent import ROLE, Agent, mode, put, startup_error, wait_for_content, wait_for_log, wait_for_polls
from support.marks import LONG
from support.waiting import wait_for

pytestmark = [pytest.mark.about("agent"), pytest.mark.usefixtures("sample_secrets")]


@LONG
@pytest.mark.parametrize("end", [signal.SIGTERM, signal.SIGKILL])
def test_pending_reload_survives_an_agent_restart(start_agent, pod, fake_cluster, tmp_path, end):
    app = tmp_path / "app"
    works = tmp_path / "works"
    trace = tmp_path / "told"
    app.mkdir()
    options = (
        "--refresh-seconds",
        "1",
        "--secret",
        f"x={app}/x",
        "--reload-command",
        f"test -e {works} && cat {app}/x >> {trace}",
    )
    agent = start_agent(pod, *options)
    wait_for_log(agent, "the application was not told")
    agent.signal(end)
    agent.process.wait(10)
    assert {path.name: path.read_text() for path in app.iterdir()} == {"x": "pl41n-x", ".x.reload": ""}

    # The pending reload runs even while the cluster is unavailable.
    works.touch()
    fake_cluster.refusal = 503
    agent = Agent(tmp_path, pod, *options)
    try:
        wait_for_log(agent, "ran the reload command")
    finally:
        agent.stop()
    assert os.listdir(app) == ["x"]

    fake_cluster.refusal = None
    start_agent(pod, *options)
    wait_for_polls(fake_cluster, 1)
    assert trace.read_text() == "pl41n-x"


def test_pending_reload_runs_once_its_directory_exists(start_agent, pod, tmp_path):
    volume = tmp_path / "volume"
    trace = tmp_path / "told"
    volume.mkdir()
    (volume / "x").write_text("pl41n-x")
    (volume / "x").chmod(0o400)
    (volume / ".x.reload").touch()
    agent = start_agent(
        pod, "--refresh-seconds", "1", "--secret", f"x={tmp_path}/app/x", "--reload-command", f"echo told > {trace}"
    )
    wait_for_log(agent, "there is no directory")
    volume.rename(tmp_path / "app")
    wait_for_content(trace, "told\n")


def test_reload_interrupted_by_a_kill_runs_again(start_agent, pod, tmp_path):
    killed = tmp_path / "killed"
    trace = tmp_path / "told"
    options = (
        "--secret",
        f"x={tmp_path}/x",
        "--reload-command",
        f"if mkdir {killed}; then kill -KILL $PPID; else echo told > {trace}; fi",
    )
    assert Agent(tmp_path, pod, *options).process.wait(20) == -signal.SIGKILL
    start_agent(pod, *options)
    wait_for_content(trace, "told\n")


def test_a_reload_command_may_change_the_mode(start_agent, pod, fake_cluster, tmp_path):
    file = tmp_path / "x"
    trace = tmp_path / "told"
    agent = start_agent(
        pod,
        "--refresh-seconds",
        "1",
        "--secret",
        f"x={file}",
        "--reload-command",
        f"chmod 440 {file}; umask >> {trace}",
    )
    wait_for_log(agent, "ran the reload command")
    wait_for_polls(fake_cluster)
    assert trace.read_text() == "0077\n" and mode(file) == 0o440
    # A mode change by anyone else is reverted, and the reload command runs again.
    file.chmod(0o644)
    wait_for_log(agent, "ran the reload command", 2)
    assert mode(file) == 0o440


def test_external_mode_change_is_reverted_while_the_reload_fails(start_agent, pod, fake_cluster, tmp_path):
    file = tmp_path / "x"
    agent = start_agent(pod, "--refresh-seconds", "3600", "--secret", f"x={file}", "--reload-command", "false")
    wait_for_log(agent, "the application was not told")
    file.chmod(0o644)
    wait_for_log(agent, "the application was not told", agent.log.read_text().count("the application was not told") + 1)

    def is_restored() -> bool:
        # Keep signalling, since a refresh does not touch file modes while the reload command runs.
        agent.signal(signal.SIGHUP)
        return mode(file) == 0o400

    wait_for(is_restored, 20, "the mode", every=0.3)


def test_restoring_a_mode_does_not_trigger_a_reload(start_agent, pod, fake_cluster, tmp_path):
    file = tmp_path / "x"
    trace = tmp_path / "told"
    agent = start_agent(pod, "--refresh-seconds", "1", "--secret", f"x={file}", "--reload-command", f"echo >> {trace}")
    wait_for_log(agent, "ran the reload command")
    file.chmod(0o644)
    wait_for(lambda: mode(file) == 0o400, 20, "the mode")
    wait_for_polls(fake_cluster, 1)
    assert trace.read_text() == "\n"


@LONG
def test_failures_do_not_slow_the_other_secrets(start_agent, pod, fake_cluster, tmp_path):
    """Eight polls take 8 s. With exponential backoff they would take more than 90 s."""
    start_agent(
        pod,
        "--refresh-seconds",
        "1",
        "--secret",
        f"missing={tmp_path}/m",
        "--secret",
        f"x={tmp_path}/x",
        "--reload-command",
        "false",
    )
    wait_for(lambda: fake_cluster.reads.count("x") >= 8, 40, "eight looks")


def test_only_the_missing_secret_is_retried(start_agent, pod, fake_cluster, tmp_path):
    start_agent(pod, "--refresh-seconds", "3600", "--secret", f"late={tmp_path}/late", "--secret", f"x={tmp_path}/x")
    wait_for_content(tmp_path / "x", "pl41n-x")
    put(fake_cluster, "late", "pl41n-late")
    wait_for_content(tmp_path / "late", "pl41n-late")
    wait_for(lambda: fake_cluster.reads.count("late") == 2, 20, "the second try")
    assert fake_cluster.reads.count("x") == 1


def test_sighup_reloads_the_configuration(start_agent, pod, fake_cluster, tmp_path):
    file = tmp_path / "agent.yaml"
    x = tmp_path / "x"
    y = tmp_path / "y"
    trace = tmp_path / "told"
    del pod["AWS_ROLE_ARN"]
    file.write_text(f"role-arn: {ROLE}\nsecrets: [{{name: x, path: {x}}}]\n")
    agent = start_agent(pod, "--config", str(file))
    wait_for_content(x, "pl41n-x")

    def change(text: str) -> None:
        file.write_text(text)
        agent.signal(signal.SIGHUP)

    change(
        f"role-arn: {ROLE}2\ntoken-owner: '{os.getuid()}'\nreload-command: cat {y} > "
        f"{trace}\nsecrets: [{{name: y, path: {y}, mode: '0440'}}]\n"
    )
    wait_for_content(trace, "pl41n-y")
    assert (
        mode(y) == 0o440
        and fake_cluster.requests[-1]["RoleArn"] == f"{ROLE}2"
        and fake_cluster.reads == ["x", "y"]
        and x.exists()
    )
    wait_for_log(agent, "takes effect at the next start")

    mistakes = {
        "a: b: c": "is not valid YAML",
        "": "is empty",
        f"role-arn: {ROLE}\nsecrets: [{{name: x, path: {file}}}]": "are the same file",
    }
    for number, (text, cause) in enumerate(mistakes.items()):
        put(fake_cluster, "y", f"pl41n-{number}")
        change(text)
        wait_for_content(trace, f"pl41n-{number}")
        errors = [json.loads(line) for line in agent.log.read_text().splitlines() if "keeping the old one" in line]
        assert cause in errors[number]["reason"]

    # Sessions of a role that is no longer configured are not served.
    fake_cluster.refusal = 503
    change(f"role-arn: {ROLE}3\n")
    wait_for(lambda: agent.request()[0] == 503, 20, "the end of the old role's credentials")


def test_sighup_keeps_a_configuration_read_from_a_pipe(start_agent, pod, fake_cluster, tmp_path):
    pipe = tmp_path / "agent.yaml"
    os.mkfifo(pipe)
    with subprocess.Popen(["sh", "-c", f"echo 'secrets: [{{name: x, path: {tmp_path}/x}}]' > {pipe}"]):
        agent = start_agent(pod, "--config", str(pipe))
    wait_for_content(tmp_path / "x", "pl41n-x")
    put(fake_cluster, "x", "pl41n-new")
    agent.signal(signal.SIGHUP)
    wait_for_content(tmp_path / "x", "pl41n-new")


@pytest.mark.parametrize("text", ["", "# nothing yet\n", "---\n", "{}", "secrets:\n"])
def test_empty_configuration_is_reported_as_the_cause(pod, tmp_path, text):
    (tmp_path / "agent.yaml").write_text(text)
    no_directory = {"XDG_RUNTIME_DIR": "", "RUNTIME_DIRECTORY": ""}
    for environment, options in (({}, ()), ({**pod, **no_directory}, ()), (pod, ("--listen", "none"))):
        message = startup_error(environment, tmp_path, "--config", "agent.yaml", *options)
        assert "the configuration file 'agent.yaml' is empty" in message and "--token-file" not in message
