"""`conclave run`: the exit status, signals and terminal of the program, also as process 1."""

from __future__ import annotations

import fcntl
import os
import select
import signal
import socket
import subprocess
import sys
import termios
from pathlib import Path

import pytest

from support.launched import IDLE, SERVER, children, run, run_script, state
from support.marks import LONG
from support.node import START_SECONDS, STOP_SECONDS, Node, executable
from support.run_options import BOTH_MODES
from support.waiting import wait_for

pytestmark = pytest.mark.about("launcher")

# A test run in the background inherits some signals as ignored, so reset them to their defaults.
DEFAULT_SIGNALS = ["env", "--default-signal"]


@BOTH_MODES
def test_exit_status_follows_shell_conventions(node: Node, env_option: list, mode: list, tmp_path: Path) -> None:
    programs = {
        7: ["sh", "-c", "exit 7"],
        -signal.SIGUSR1: ["sh", "-c", "kill -USR1 $$"],
        127: ["no-such-program"],
        126: ["/dev/null"],
    }
    assert [run(node, *env_option, *mode, "--", *words).returncode for words in programs.values()] == list(programs)
    script = tmp_path / "script"
    script.touch(0o700)
    for program, line, cause in (
        (script, b"#!/bin/sh\r\n", b"ends with CRLF"),
        (script.name, b"#! /no/sh -e\n", b"interpreter '/no/sh'"),
    ):
        script.write_bytes(line)
        done = run(node, *env_option, *mode, "--", program, PATH=str(tmp_path))
        assert done.returncode == 127 and cause in done.stderr, done.stderr


@BOTH_MODES
def test_the_program_starts_as_it_would_without_conclave(node: Node, env_option: list, mode: list) -> None:
    def prepare() -> None:
        os.umask(0o027)
        signal.signal(signal.SIGHUP, signal.SIG_IGN)
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR2])

    arguments = [b"--help", b"--", b"", b"a b", b"\xff", b"--restart"]
    script = ["sh", "-c", 'cat; ls /proc/$$/fd; cat /proc/$$/limits; printf "[%s]" "$@"', "sh", *arguments]
    with open(os.devnull) as extra:
        how: dict = {"preexec_fn": prepare, "pass_fds": [extra.fileno()], "input": b"input"}
        for program in (script, ["grep", "-E", "^(Umask|SigIgn|SigBlk)", "/proc/self/status"]):
            assert (
                run(node, *env_option, *mode, "--", *program, how=how).stdout
                == subprocess.run(program, capture_output=True, check=True, **how).stdout
            )


@BOTH_MODES
def test_signals_reach_the_program(node: Node, env_option: list, mode: list, tmp_path: Path) -> None:
    names = ["HUP", "INT", "QUIT", "USR1", "WINCH", "ALRM", "RTMIN", "TERM"]
    script = "".join(f"trap 'echo {name}' {name}; " for name in names) + f"echo $$; {IDLE}"
    with run_script(node, tmp_path, *env_option, *mode, script=script, through=DEFAULT_SIGNALS) as program:
        pid = int(wait_for(lambda: program.lines, START_SECONDS, "the program to start")[0])
        for name in names:
            program.process.send_signal(signal.Signals[f"SIG{name}"])
            program.wait_for(name)
        for number, is_stopped in ((signal.SIGTSTP, True), (signal.SIGCONT, False)):
            program.process.send_signal(number)
            wait_for(
                lambda wanted=is_stopped: {state(pid) == "T", state(program.process.pid) == "T"} == {wanted},
                STOP_SECONDS,
                number.name,
            )
        program.process.kill()
        wait_for(lambda: state(pid) in ("", "Z"), STOP_SECONDS, "the program to die with Conclave")
        assert program.lines[1:] == names


def test_sigterm_reaches_the_server_behind_a_wrapper_and_waits_for_it(
    node: Node, env_option: list, tmp_path: Path
) -> None:
    with run_script(node, tmp_path, *env_option, "--restart", script=f"{SERVER}; echo done") as program:
        program.wait_for("serving")
        program.process.terminate()
        assert (program.status(), program.lines) == (-signal.SIGTERM, ["serving", "stopping", "stopped"])


def test_other_signals_reach_only_the_descendants_that_handle_them(
    node: Node, env_option: list, tmp_path: Path
) -> None:
    script = f"trap : HUP; sleep 1000 & echo $! > helper; {SERVER}; echo done"
    with run_script(node, tmp_path, *env_option, "--restart", script=script, through=DEFAULT_SIGNALS) as program:
        program.wait_for("serving")
        helper = int((tmp_path / "helper").read_text())
        program.process.send_signal(signal.SIGHUP)
        program.wait_for("reloading")
        for number, wanted in ((signal.SIGTSTP, "T"), (signal.SIGCONT, "S")):
            program.process.send_signal(number)
            wait_for(lambda s=wanted: state(helper) == state(program.process.pid) == s, STOP_SECONDS, number.name)


@LONG
def test_signal_main_only_leaves_the_workers_to_the_program(node: Node, env_option: list, tmp_path: Path) -> None:
    script = f"trap 'sleep 0.2; echo drained; exit 3' TERM; {SERVER} & wait"
    with run_script(node, tmp_path, *env_option, "--restart", "--signal-main-only", script=script) as program:
        program.wait_for("serving")
        program.process.terminate()
        assert (program.status(), program.lines) == (3, ["serving", "drained", "stopping", "stopped"])


@LONG
def test_descendant_that_left_the_session_and_ignores_sigterm_is_killed(
    node: Node, env_option: list, tmp_path: Path
) -> None:
    script = """setsid sh -c 'trap "" TERM; echo $$; exec sleep 60' & wait"""
    with run_script(node, tmp_path, *env_option, "--restart", "--shutdown-grace-seconds", 1, script=script) as program:
        pid = int(wait_for(lambda: program.lines, START_SECONDS, "the program to start")[0])
        program.process.terminate()
        assert (program.status(), state(pid)) == (-signal.SIGTERM, "") and "did not stop in time" in program.log


TERMINAL_SCRIPT = """
import os, signal
wanted = {signal.SIGINT, signal.SIGUSR1}
signal.signal(signal.SIGUSR1, print)
signal.pthread_sigmask(signal.SIG_BLOCK, wanted)
print("hello", input("name? "), os.tcgetpgrp(0) == os.getpgrp())
while True:
    print("got", signal.Signals(signal.sigwait(wanted)).name)
"""


@pytest.mark.parametrize(
    "mode, wrapper",
    [
        ([], []),
        (["--restart"], []),
        (["--restart"], ["sh", "-c", 'trap : INT USR1; "$@"; exit', "sh"]),
        (["--mask"], []),
    ],
    ids=["exec", "restart", "wrapper", "mask"],
)
def test_program_owns_the_terminal(node: Node, env_option: list, mode: list, wrapper: list) -> None:
    controller, device = os.openpty()
    process = subprocess.Popen(
        [
            "env",
            "--default-signal",
            executable(),
            "run",
            *env_option,
            *mode,
            "--",
            *wrapper,
            sys.executable,
            "-ISuc",
            TERMINAL_SCRIPT,
        ],
        env=node.client_environment(),
        stdin=device,
        stdout=device,
        stderr=device,
        start_new_session=True,
        preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0),
    )
    os.close(device)
    shown = bytearray()

    def expect(text: bytes) -> None:
        while text not in shown:
            assert select.select([controller], [], [], START_SECONDS)[0], shown
            shown.extend(os.read(controller, 4096))

    try:
        for text, keys in ((b"name? ", b"world\n"), (b"hello world True", b"\x03"), (b"got SIGINT", b"")):
            expect(text)
            os.write(controller, keys)
        # Signals are forwarded in order, so a duplicate SIGINT would arrive before this SIGUSR1.
        process.send_signal(signal.SIGUSR1)
        # The program writes the line end separately, which would fail after the hang-up.
        expect(b"got SIGUSR1\r\n")
        assert shown.count(b"got SIGINT") == 1
    finally:
        os.close(controller)
        try:
            status = process.wait(STOP_SECONDS)
        finally:
            process.kill()
    assert status == -signal.SIGHUP


@pytest.fixture(scope="module")
def container() -> list[str]:
    words = ["unshare", "--map-root-user", "--pid", "--fork", "--mount-proc"]
    if subprocess.run([*words, "true"], capture_output=True).returncode != 0:
        pytest.skip("this machine allows no namespace of processes")
    return words


@BOTH_MODES
def test_as_pid_1_it_reaps_orphans_and_forwards_sigterm(
    node: Node, env_option: list, mode: list, container: list, tmp_path: Path
) -> None:
    script = (
        "orphan=$(true & echo $!); while test -e /proc/$orphan; do sleep 0.02; done; echo parent $PPID; exec sleep 1000"
    )
    with run_script(node, tmp_path, *env_option, *mode, script=script, through=container) as program:
        program.wait_for("parent 1")
        os.kill(children(program.process.pid)[0], signal.SIGTERM)
        assert program.status() == 128 + signal.SIGTERM


def test_as_pid_1_it_gives_the_server_behind_a_shell_time_to_stop(
    node: Node, env_option: list, container: list, tmp_path: Path
) -> None:
    with run_script(node, tmp_path, *env_option, script=f"{SERVER}; echo done", through=container) as program:
        program.wait_for("serving")
        os.kill(children(program.process.pid)[0], signal.SIGTERM)
        assert (program.status(), program.lines) == (128 + signal.SIGTERM, ["serving", "stopping", "stopped"])


def test_as_pid_1_it_stops_on_sigterm_while_fetching_secrets(
    node: Node, env_option: list, container: list, tmp_path: Path
) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(START_SECONDS)
        endpoint = f"https://127.0.0.1:{silent.getsockname()[1]}"
        with (
            run_script(
                node, tmp_path, *env_option, "--endpoint-url", endpoint, script="echo started", through=container
            ) as program,
            silent.accept()[0],
        ):
            os.kill(children(program.process.pid)[0], signal.SIGTERM)
            assert (program.status(), program.lines) == (128 + signal.SIGTERM, [])
