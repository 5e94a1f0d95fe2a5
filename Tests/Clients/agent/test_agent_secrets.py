"""`conclave agent` keeps secrets in files up to date, and notifies the application of changes."""

from __future__ import annotations

import base64
import os
import signal
import stat
import subprocess
import sys

import pytest

from support.agent import ROLE
from support.node import new_value
from support.waiting import wait_for

pytestmark = pytest.mark.about("agent")


def test_secret_files_are_written_and_kept_up_to_date(start_agent, pod, fake_cluster, tmp_path):
    old = new_value("ä" * 20_000)
    new = new_value()
    fake_cluster.values["prod/db", "AWSCURRENT"] = {"SecretString": old}
    fake_cluster.values["prod/db", "AWSPREVIOUS"] = {"SecretBinary": base64.b64encode(b"\0\xff").decode()}
    current = tmp_path / "current"
    previous = tmp_path / "previous"
    trace = tmp_path / "told"
    (tmp_path / "agent.yaml").write_text(
        f"secrets: [{{name: prod/db, path: {previous}, mode: 0440, version-stage: AWSPREVIOUS}}]\n"
        f"refresh-seconds: 1\nreload-command: 'cat {current} >> {trace}; echo "
        f"${{AWS_ROLE_ARN-}}${{AWS_SECRET_ACCESS_KEY-}} >> {trace}'\n"
    )
    agent = start_agent(pod, "--config", str(tmp_path / "agent.yaml"), "--secret", f"prod/db={current}")
    wait_for(trace.exists, 10, "the files and the command")
    assert current.read_text() == old and previous.read_bytes() == b"\0\xff"
    assert [stat.S_IMODE(path.stat().st_mode) for path in (current, previous)] == [0o400, 0o440]
    seen = set()
    fake_cluster.values["prod/db", "AWSCURRENT"] = {"SecretString": new}
    wait_for(lambda: seen.add(current.read_text()) or new in seen, 10, "the new value", every=0)
    assert seen <= {old, new}, "a part of a value was in the file"
    wait_for(lambda: trace.read_text().count(ROLE) == 2, 10, "the command to run again")
    # A deleted file is restored, even though the secret has not changed.
    previous.unlink()
    wait_for(previous.exists, 10, "the file to come back")
    # A file keeps its content when its secret no longer exists.
    fake_cluster.values.clear()
    wait_for(lambda: "ResourceNotFoundException" in agent.log.read_text(), 10, "a word in the log")
    assert current.read_text() == new
    assert agent.stop() == 0 and current.read_text() == new
    assert not list(tmp_path.glob("*.partial*"))


def test_one_reload_command_runs_at_a_time(start_agent, pod, fake_cluster, tmp_path):
    """SIGHUP restarts the agent's work, even while the command runs. Changes made meanwhile trigger a reload once it
    ends.
    """
    fake_cluster.values["x", "AWSCURRENT"] = {"SecretString": "one"}
    file = tmp_path / "x"
    trace = tmp_path / "told"
    may_end = tmp_path / "may-end"
    command = f"echo begun $(cat {file}) >> {trace}; until [ -e {may_end} ]; do sleep 0.1; done; echo ended >> {trace}"
    agent = start_agent(pod, "--secret", f"x={file}", "--reload-command", command)
    try:
        wait_for(trace.exists, 10, "the command")
        fake_cluster.values["x", "AWSCURRENT"] = {"SecretString": "two"}
        agent.process.send_signal(signal.SIGHUP)
        wait_for(lambda: file.read_text() == "two", 10, "the new value")
        agent.process.send_signal(signal.SIGHUP)
        wait_for(lambda: agent.log.read_text().count("have new credentials") == 3, 10, "the work to begin anew")
    finally:
        may_end.touch()
    wait_for(lambda: agent.log.read_text().count("ran the reload command") == 2, 10, "the second command")
    assert trace.read_text() == "begun one\nended\nbegun two\nended\n"


def test_a_process_is_signalled_after_a_change(start_agent, pod, fake_cluster, tmp_path):
    fake_cluster.values["x", "AWSCURRENT"] = {"SecretString": "one"}
    script = (
        "import signal; signal.signal(signal.SIGUSR1, lambda *_: print('told', "
        "flush=True)); print('ready', flush=True)\n"
        "while True: signal.pause()"
    )
    application = subprocess.Popen([sys.executable, "-c", script], stdout=subprocess.PIPE, text=True)
    try:
        assert application.stdout and application.stdout.readline() == "ready\n"
        (tmp_path / "pid").write_text(f"{application.pid}\n")
        start_agent(
            pod,
            "--secret",
            f"x={tmp_path / 'x'}",
            "--reload-pid-file",
            str(tmp_path / "pid"),
            "--reload-signal",
            "usr1",
        )
        assert application.stdout.readline() == "told\n" and (tmp_path / "x").read_text() == "one"
    finally:
        application.kill()
        application.wait()


@pytest.mark.skipif(os.getuid() != 0, reason="only root can give files away")
def test_secret_and_token_files_get_the_configured_owner(start_agent, pod, fake_cluster, tmp_path):
    fake_cluster.values["x", "AWSCURRENT"] = {"SecretString": "one"}
    (tmp_path / "agent.yaml").write_text(
        f"secrets: [{{name: x, path: {tmp_path / 'x'}, owner: 'nobody:0'}}]\ntoken-owner: nobody\n"
    )
    agent = start_agent(pod, "--config", str(tmp_path / "agent.yaml"))
    wait_for((tmp_path / "x").exists, 10, "the file")
    assert (
        (tmp_path / "x").owner() == "nobody"
        and (tmp_path / "x").group() == "root"
        and agent.token_file.owner() == "nobody"
    )
