"""Long-running commands show a progress line, but only on a terminal."""

from __future__ import annotations

import json
import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress

import pytest

from support.marks import LONG
from support.node import Node, executable
from support.waiting import wait_for

pytestmark = [pytest.mark.about("backups", "import", "audit", "kernel"), LONG]

ERASE_LINE = "\r\x1b[K"


class Screen:
    def __init__(self, descriptor: int) -> None:
        self._descriptor = descriptor
        self._shown = b""
        os.set_blocking(descriptor, False)

    @property
    def text(self) -> str:
        with suppress(OSError):
            while chunk := os.read(self._descriptor, 4096):
                self._shown += chunk
        return self._shown.decode()


@contextmanager
def on_a_terminal(node: Node, *arguments: object, term: str = "xterm") -> Iterator[tuple[subprocess.Popen, Screen]]:
    """Starts a command with standard error on a pseudo-terminal and standard output on a pipe."""
    controller, device = os.openpty()
    environment = {**node.client_environment(), "TERM": term}
    try:
        with subprocess.Popen(
            [executable(), *map(str, arguments)], env=environment, stdout=subprocess.PIPE, stderr=device, text=True
        ) as process:
            try:
                yield process, Screen(controller)
            finally:
                process.kill()
    finally:
        os.close(controller)
        os.close(device)


def terminal_output(node: Node, *arguments: object, term: str = "xterm", status: int = 0) -> str:
    with on_a_terminal(node, *arguments, term=term) as (process, screen):
        wait_for(lambda: screen.text is None or process.poll() is not None, 60, "the command to end")
        assert process.returncode == status, screen.text
        assert "\x1b" not in process.stdout.read()
        return screen.text


@pytest.fixture(scope="module")
def node(quiet_node):
    return quiet_node


def test_each_long_command_shows_and_erases_a_progress_line(node, tmp_path):
    data_dir = ("--data-dir", node.data)
    snapshot = tmp_path / "snapshot"
    key = ("--seal-key-file", node.data / "seal.key")
    (tmp_path / "secrets.json").write_text(json.dumps({"app/one": "1", "app/two": "2"}))
    for words, arguments in (
        ("Importing", ("import", "json", tmp_path / "secrets.json")),
        ("Saving the snapshot", ("operator", "snapshot", "save", snapshot, *data_dir)),
        ("Checking the snapshot", ("operator", "snapshot", "inspect", snapshot, *key)),
        (
            "Restoring the snapshot",
            ("operator", "snapshot", "restore", snapshot, "--data-dir", tmp_path / "restored", *key),
        ),
        (
            "Reading the snapshot",
            ("operator", "snapshot", "restore-secret", "app/one", "--from", snapshot, "--as", "back", *data_dir),
        ),
        ("Key rotation", ("operator", "rotate-keys", *data_dir)),
        ("Verifying", ("audit", "verify", *data_dir)),
    ):
        text = terminal_output(node, *arguments)
        assert words in text and text.endswith(ERASE_LINE) and "\n" not in text, arguments


def test_progress_updates_while_the_command_waits(node, tmp_path):
    (tmp_path / "secrets.json").write_text(json.dumps({"app/late": "1"}))
    node.pause()
    try:
        with on_a_terminal(node, "import", "json", tmp_path / "secrets.json") as (_, screen):
            wait_for(lambda: "Importing (1 s)" in screen.text, 30, "a second to pass")
    finally:
        node.resume()


def test_progress_line_is_erased_before_an_error(node, tmp_path):
    snapshot = tmp_path / "snapshot"
    terminal_output(node, "operator", "snapshot", "save", snapshot, "--data-dir", node.data)
    snapshot.write_bytes(snapshot.read_bytes()[:-10])
    text = terminal_output(
        node, "operator", "snapshot", "inspect", snapshot, "--seal-key-file", node.data / "seal.key", status=1
    )
    assert "Checking" in text and text.split(ERASE_LINE)[-1].startswith("Error: ")


def test_no_progress_on_a_pipe_or_dumb_terminal(node, tmp_path):
    save = ("operator", "snapshot", "save", tmp_path / "snapshot", "--data-dir", node.data)
    assert terminal_output(node, *save, term="dumb") == ""
    done = subprocess.run(
        [executable(), *map(str, save)],
        env={**node.client_environment(), "TERM": "xterm"},
        capture_output=True,
        timeout=60,
    )
    assert (done.returncode, done.stderr) == (0, b"")
