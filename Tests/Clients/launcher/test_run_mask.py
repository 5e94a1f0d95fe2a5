"""`conclave run --mask` with real processes and pipes. MaskingTests.swift covers the matching."""

from __future__ import annotations

import os
import random
import signal
import subprocess

import pytest

from support.launched import IDLE, run, run_script, store
from support.marks import LONG
from support.node import executable, new_value

pytestmark = pytest.mark.about("launcher")


@pytest.fixture
def masked(sm, name, value):
    return ["--mask", "--env", f"A={store(sm, value, name)}"]


def in_shell(node, options, script, redirection):
    words = ["bash", "-o", "pipefail", "-c", f'"$@" {redirection}', "-", executable(), "run", *options]
    return subprocess.run(
        [*words, "--", "bash", "-c", script], env=node.client_environment(), capture_output=True, text=True, timeout=60
    )


def test_masks_both_streams_and_keeps_other_bytes_and_the_status(node, masked):
    data = random.Random(1).randbytes(200_000)
    done = run(node, *masked, "--", "sh", "-c", 'cat; printf %s "$A"; echo "[$A]" >&2; exit 7', how={"input": data})
    assert (done.returncode, done.stdout, done.stderr) == (7, data + b"***", b"[***]\n")


def test_keeps_the_order_of_merged_streams(node, masked):
    done = in_shell(node, masked, 'for i in {0..199}; do echo "$i"; echo "$A" >&2; done', "2>&1")
    assert done.stdout == "".join(f"{i}\n***\n" for i in range(200))


def test_names_values_that_are_too_short(node, sm):
    done = run(node, "--mask", "--secret", store(sm, {"A": "on", "B": ""}), "--", "printenv", "A")
    assert done.stdout == b"on\n" and done.stderr.endswith(b"are not masked: A\n")


@pytest.mark.parametrize(
    "script, redirection, status, output",
    [
        ('yes "$A"', "| head -1", 128 + signal.SIGPIPE, "***\n"),
        ('echo "$A"', ">/dev/full", 125, ""),
        ('echo "$A" >&2', "2>&1 >&-", 0, "***\n"),
        ('echo "$A"; kill -9 $$', "| cat", 128 + signal.SIGKILL, "***\n"),
        ('exec > >(tac); echo "$A"', "", 0, "***\n"),
        pytest.param('printf %s "${A::5}"; sleep 1.5; echo "${A:5}"', "", 0, "***\n", marks=LONG),
        pytest.param("head -c 120000 /dev/zero", "| (sleep 4; wc -c)", 0, "120000\n", marks=LONG),
    ],
)
def test_unusual_writers_and_readers(node, masked, script, redirection, status, output):
    done = in_shell(node, masked, script, redirection)
    assert (done.returncode, done.stdout) == (status, output), done.stderr


def test_ctrl_c_ends_the_program_and_its_last_output_is_masked(node, masked):
    script = """trap 'echo "bye $A"; trap - INT; kill -INT $$' INT; echo ready; while sleep 0.05; do :; done"""
    words = ["setsid", "--ctty", "env", "--default-signal", executable(), "run", *masked, "--", "sh", "-c", script]
    controller, device = os.openpty()
    process = subprocess.Popen(words, env=node.client_environment(), stdin=device, stdout=device, stderr=device)
    os.close(device)
    with process, open(controller, "r+b", buffering=0) as terminal:
        assert terminal.readline() == b"ready\r\n"
        terminal.write(b"\x03")
        assert process.wait(30) == -signal.SIGINT
        assert terminal.readline().endswith(b"bye ***\r\n")


@LONG
def test_prompt_appears_and_sigterm_works_while_nobody_reads(node, sm):
    options = ["--mask", "--env", f"A={store(sm, '?secret')}", "--shutdown-grace-seconds", "1"]
    script = "printf 'Go?'; read answer; head -c 100000 /dev/zero; echo full >&2; exec yes"
    pipes = dict.fromkeys(["stdin", "stdout", "stderr"], subprocess.PIPE)
    words = [executable(), "run", *options, "--", "sh", "-c", script]
    with subprocess.Popen(words, env=node.client_environment(), **pipes) as process:
        assert process.stdout.read(3) == b"Go?"
        process.stdin.close()
        assert process.stderr.readline() == b"full\n"
        process.terminate()
        assert process.wait(30) == -signal.SIGTERM


@LONG
@pytest.mark.parametrize("daemon", ["sleep 1000", "while echo; do sleep 0.01; done"])
def test_does_not_wait_for_a_daemon(node, masked, tmp_path, daemon):
    with run_script(node, tmp_path, *masked, script=f'echo "$A"; {daemon} & exit 3') as app:
        assert (app.status(), app.lines[0]) == (3, "***") and "background process" in app.log


@LONG
def test_masks_old_and_new_values_after_a_restart(node, sm, name, masked, tmp_path):
    script = f"""trap 'echo "stop $A"; exit 0' TERM; echo "$A" >> seen; echo $(cat seen); {IDLE}"""
    with run_script(node, tmp_path, *masked, "--restart", "--restart-delay-seconds", 0, script=script) as app:
        app.wait_for("***")
        sm.put_secret_value(SecretId=name, SecretString=new_value())
        app.wait_for("*** ***")
        app.process.terminate()
        assert (app.status(), app.lines) == (0, ["***", "stop ***", "*** ***", "stop ***"])
