"""Runs `conclave operator undo`, and reads and damages what it restores."""

from __future__ import annotations

import json
import os
import pty
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Callable

from support.continuous import now
from support.functions import policy
from support.node import MARKER, Node, executable, plain_environment
from support.operator import conclave
from support.waiting import wait_for

POLICY = policy({"Effect": "Deny", "Principal": "*", "Action": "secretsmanager:RotateSecret", "Resource": "*"})
TAGS = [{"Key": "team", "Value": "a"}]


def moment() -> str:
    """Returns a time whose millisecond no write shares."""
    previous = now()
    text: str = wait_for(lambda: (current := now()) > previous and current, 5, "the next millisecond", every=0.001)
    wait_for(lambda: now() > text, 5, "a later millisecond", every=0.001)
    return text


def undo_arguments(node: Node, since: str, *options: str) -> list[str]:
    return ["operator", "undo", "--since", since, "--data-dir", str(node.data), *options]


def undo(node: Node, since: str, *options: str) -> dict[str, dict]:
    """Runs an undo, and returns its items by name."""
    done = conclave(*undo_arguments(node, since, "--yes", "--format", "json", *options))
    assert done.returncode == 0 and MARKER not in done.stdout + done.stderr, done.stdout + done.stderr
    return {item["name"]: item for item in json.loads(done.stdout)["items"]}


@contextmanager
def undo_at_prompt(node: Node, since: str) -> Iterator[tuple[subprocess.Popen, Callable[[], int]]]:
    """Starts an undo on a terminal. Yields it once it asks, with a function that confirms."""
    terminal, stdin = pty.openpty()
    pipes: dict = {"stdin": stdin, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
    with subprocess.Popen([executable(), *undo_arguments(node, since)], env=plain_environment(), **pipes) as process:
        try:
            lines = [""]
            while "type 'undo'" not in lines[-1]:
                lines.append(process.stderr.readline())
                assert lines[-1], lines
            yield process, lambda: os.write(terminal, b"undo\n")
        finally:
            process.kill()
            os.close(terminal)
            os.close(stdin)


def secret_value(node: Node, name: str, **members: str) -> str:
    return node.client().get_secret_value(SecretId=name, **members)["SecretString"]


def parameter_value(node: Node, name: str) -> str:
    return node.client(service="ssm").get_parameter(Name=name, WithDecryption=True)["Parameter"]["Value"]


def notes(item: dict) -> str:
    return "; ".join(item["notes"])


def destroy(sm: Any, *names: str) -> None:
    for name in names:
        sm.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)


def put(ssm: Any, name: str, value: str, **members: Any) -> None:
    ssm.put_parameter(Name=name, Value=value, Type="SecureString", Overwrite="Tags" not in members, **members)
