"""Runs a real `conclave function runner` with its own IAM user, and creates functions to test it with."""

from __future__ import annotations

import base64
import json
import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from support.functions import make_role, register
from support.identities import document
from support.node import MARKER, START_SECONDS, STOP_SECONDS, Node, executable, new_name, plain_environment
from support.running import running_node
from support.sandbox import require_sandbox
from support.waiting import wait_for

ACTIONS = ("ReceiveInvocations", "GetFunctionCode", "CompleteInvocation")


@dataclass
class Runner:
    process: subprocess.Popen
    directory: Path

    @property
    def log(self) -> str:
        return (self.directory / "log").read_text(errors="replace")

    def stop(self) -> int:
        """Sends SIGTERM and returns the exit status."""
        self.process.terminate()
        try:
            return self.process.wait(STOP_SECONDS)
        finally:
            self.kill()

    def kill(self) -> None:
        self.process.kill()
        self.process.wait(STOP_SECONDS)


def write_credentials(node: Any, file: Path) -> None:
    """Writes the credentials of a new user who has only a runner's permissions."""
    iam = node.client(service="iam")
    user = new_name("runner-")
    iam.create_user(UserName=user)
    for action in ACTIONS:
        iam.put_user_policy(
            UserName=user, PolicyName=action, PolicyDocument=document(f"conclave:{action}", Resource="*")
        )
    key = iam.create_access_key(UserName=user)["AccessKey"]
    file.touch(0o600)
    file.write_text(
        f"[default]\naws_access_key_id = {key['AccessKeyId']}\naws_secret_access_key = {key['SecretAccessKey']}\n"
    )


@contextmanager
def running_runner(
    node_or_nodes: Any,
    directory: Path,
    *options: object,
    user: int | None = None,
    home: Any = None,
    credentials: Path | None = None,
    uses_test_python: bool = True,
    binary: str | None = None,
    **environment: str,
) -> Iterator[Runner]:
    """Starts a runner for a node, a list of nodes or a cluster. `options` override the defaults.

    The runner uses the tests' Python, unless `user` is given, since another user may not have access to it. `home`
    is the node that creates the runner's key, for a region that follows its accounts. `credentials` is a file from
    `write_credentials`, to use instead of a new key. Without `uses_test_python`, the runner starts sooner.
    `binary` replaces this build's executable.

    Skips the test where sandboxes are blocked, unless it brings its own bubblewrap in `PATH`.
    """
    if "PATH" not in environment:
        require_sandbox()
    nodes = (
        node_or_nodes if isinstance(node_or_nodes, (list, tuple)) else getattr(node_or_nodes, "nodes", [node_or_nodes])
    )
    directory = Path(directory) / "runner"
    directory.mkdir(parents=True, exist_ok=True)
    alive = next(node for node in nodes if node.is_running)
    if credentials:
        shutil.copy(credentials, directory / "credentials")
    else:
        write_credentials(home or alive, directory / "credentials")
    (directory / "ca.pem").write_bytes(Path(alive.ca_file).read_bytes())
    binary = binary or executable()
    command = [
        binary,
        "function",
        "runner",
        "--endpoint-url",
        ",".join(node.endpoint for node in nodes),
        "--region",
        alive.region,
        "--ca-bundle",
        directory / "ca.pem",
        "--shared-credentials-file",
        directory / "credentials",
        "--work-dir",
        directory / "work",
        "--shutdown-grace-seconds",
        2,
    ]
    with open(directory / "log", "wb") as log, open(binary, "rb") as program:
        how: dict = {}
        if user is None:
            command += ["--python", sys.executable] if uses_test_python else []
        else:
            for path in (directory, *directory.iterdir()):
                os.chown(path, user, user)
            # Execute through a file descriptor, since that user may not have access to the checkout.
            how = {
                "user": user,
                "group": user,
                "extra_groups": [],
                "executable": f"/proc/self/fd/{program.fileno()}",
                "pass_fds": [program.fileno()],
            }
        process = subprocess.Popen(
            [*map(str, command), *map(str, options)],
            env=plain_environment(**environment),
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            **how,
        )
    runner = Runner(process, directory)
    try:
        wait_for(
            lambda: "running functions" in runner.log or process.poll() is not None,
            START_SECONDS,
            "the runner to start",
        )
        assert process.poll() is None, runner.log
        yield runner
    finally:
        runner.stop()
    has_value = MARKER in runner.log
    assert not has_value, "a value is in the runner's log"


@dataclass
class Outcome:
    error: str | None
    answer: Any
    log: str

    @property
    def result(self) -> Any:
        assert self.error is None, (self.answer, self.log)
        return self.answer


class Account:
    """Creates and invokes functions on a node, with a role that has full access to secrets."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.secrets = node.client()
        self.functions = node.client(service="lambda")
        self.role = make_role(node)

    def function(
        self,
        handler: str,
        code: bytes | None = None,
        *,
        runtime: str = "provided.al2023",
        timeout: int = 25,
        **variables: str,
    ) -> str:
        return register(
            self.node, handler, code=code, variables=variables, Role=self.role, Runtime=runtime, Timeout=timeout
        )

    def invoke(self, function: str, event: Any = None) -> Outcome:
        response = self.functions.invoke(FunctionName=function, Payload=json.dumps(event or {}), LogType="Tail")
        answer = json.load(response["Payload"])
        return Outcome(
            answer["errorType"] if "FunctionError" in response else None,
            answer,
            base64.b64decode(response.get("LogResult", "")).decode(),
        )


@contextmanager
def node_with_runner(directory: Path, *options: object) -> Iterator[Account]:
    """Starts a new node and a runner for it."""
    with running_node(directory) as node, running_runner(node, directory, *options, OF_THE_RUNNER="alone"):
        yield Account(node)
