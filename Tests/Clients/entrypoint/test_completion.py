"""`conclave completion`, tested by pressing Tab in real shells, and suggestions for mistyped commands."""

from __future__ import annotations

import json
import os
import pty
import shutil
import signal
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

from support.keys import new_account_root
from support.marks import LONG
from support.node import Node, executable, new_value
from support.operator import conclave
from support.programs import conda
from support.waiting import wait_for

pytestmark = [pytest.mark.about("entrypoint", "kernel"), LONG]

SHELLS = ["bash", pytest.param("zsh", marks=pytest.mark.real), pytest.param("fish", marks=pytest.mark.real)]


@pytest.fixture(scope="module")
def environment(node: Node) -> dict:
    root = new_account_root(node)
    for name in "prod/payments/db", "prod/payments/key", "prod/web/only", "mail/ana@example.com", "gone":
        root.sm.create_secret(Name=name, SecretString=new_value())
    root.sm.delete_secret(SecretId="gone")
    key = {
        "AWS_ACCESS_KEY_ID": root.credentials["AccessKeyId"],
        "AWS_SECRET_ACCESS_KEY": root.credentials["SecretAccessKey"],
    }
    return {**node.client_environment(), **key}


@contextmanager
def terminal(program: str, environment: dict) -> Iterator[int]:
    """Runs an interactive shell on a pseudo-terminal. Yields the descriptor for typing into it."""
    keyboard, screen = pty.openpty()
    command = ["setsid", "--ctty", program, "-i"]
    shell = subprocess.Popen(
        command, stdin=screen, stdout=screen, stderr=screen, env=environment, cwd=environment["HOME"]
    )
    os.close(screen)

    def drain() -> None:
        with suppress(OSError):
            while output := os.read(keyboard, 4096):
                # Fish 4 waits for the terminal to answer its device attributes query.
                if b"\x1b[0c" in output:
                    os.write(keyboard, b"\x1b[?62c")

    reader = threading.Thread(target=drain, daemon=True)
    reader.start()
    try:
        yield keyboard
    finally:
        shell.send_signal(signal.SIGKILL)
        shell.wait()
        reader.join(10)
        os.close(keyboard)


@pytest.mark.parametrize("shell", SHELLS)
def test_tab_completes_after_the_installation(shell: str, environment: dict, tmp_path: Path) -> None:
    program = shutil.which(shell) or str(conda(shell) / "bin" / shell)
    (tmp_path / "conclave").symlink_to(executable())
    variables = {name: value for name, value in environment.items() if not name.startswith(("XDG_", "ZDOTDIR"))}
    variables.update(
        HOME=str(tmp_path),
        SHELL=program,
        TERM="xterm",
        PATH=f"{tmp_path}:{os.environ['PATH']}",
        EDITOR="true",
        VISUAL="true",
    )
    subprocess.run(["conclave", "completion"], env=variables, check=True, capture_output=True)
    endpoint_option = f"--endpoint-url {variables['AWS_ENDPOINT_URL']}"
    # An X is typed after the Tab to show whether the shell completed the word and appended a space.
    expected = {
        "secret hist": "secret history X",
        "secret get pr": "secret get prod/X",
        "secret get prod/p": "secret get prod/payments/X",
        "secret get prod/w": "secret get prod/web/only X",
        "secret get mail/ana@": "secret get mail/ana@example.com X",
        "secret get 'prod/w": "secret get prod/web/only X",
        "secret get go": "secret get goX",
        "secret restore go": "secret restore gone X",
        "run --env DB=prod/payments/d": "run --env DB=prod/payments/db X",
        f"secret get {endpoint_option} prod/w": f"secret get {endpoint_option} prod/web/only X",
        "secret get --profile unknown prod/w": "secret get --profile unknown prod/wX",
    }
    with terminal(program, variables) as keyboard:
        for number, (typed, line) in enumerate(expected.items()):
            file = tmp_path / f"line{number}"
            os.write(keyboard, f"conclave {typed}\tX\x01echo >{file.name} \r".encode())
            assert wait_for(lambda file=file: file.exists() and file.read_text(), 30, typed) == f"conclave {line}\n"


def test_the_installation_adds_one_line_once(tmp_path: Path) -> None:
    link_target = tmp_path / "kept"
    link_target.write_text("alias l=ls")
    (tmp_path / ".bashrc").symlink_to(link_target)
    for changed in True, False:
        done = conclave("completion", "--install", "bash", "--format", "json", HOME=str(tmp_path))
        assert json.loads(done.stdout) == {"shell": "bash", "file": f"{tmp_path}/.bashrc", "changed": changed}
    first, added = link_target.read_text().splitlines()
    assert first == "alias l=ls" and "conclave completion bash" in added
    done = conclave("completion", HOME=str(tmp_path), SHELL="/bin/tcsh")
    assert done.returncode == 64 and "--install SHELL" in done.stderr


@pytest.mark.parametrize(
    "typed, meant",
    [
        ("secrte get db", "secret"),
        ("secrets list", "secret"),
        ("secret gte db", "secret get"),
        ("secret hist db", "secret history"),
        ("get db", "secret get"),
        ("operator snapshot svae", "operator snapshot save"),
    ],
)
def test_a_mistyped_command_gets_a_suggestion(typed: str, meant: str) -> None:
    done = conclave(*typed.split())
    assert done.returncode == 64 and f"Did you mean 'conclave {meant}'" in done.stderr, done.stderr


def test_other_usage_errors_get_no_suggestion() -> None:
    for words in ("xyzzy",), ("secret", "get", "a", "b"):
        done = conclave(*words)
        assert done.returncode == 64 and "Unexpected argument" in done.stderr and "Did you mean" not in done.stderr
