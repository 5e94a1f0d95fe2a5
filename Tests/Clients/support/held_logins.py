"""A program under `conclave run` that only keeps its variables, so that a test can try the logins in them."""

from __future__ import annotations

import os
import secrets
import signal
import subprocess
from contextlib import suppress
from pathlib import Path

from support.app_tokens import create_token
from support.node import START_SECONDS, STOP_SECONDS, Node, executable, plain_environment
from support.stored_logins import Engine, logins_in
from support.waiting import wait_for

MODES = {"restart": ["--restart"], "jitter": ["--restart", "--restart-jitter", "20s"], "plain": []}


class Program:
    def __init__(self, node: Node, engines: list[Engine], home: Path, folder: str, names: list[str], mode: str) -> None:
        self.engines = engines
        self.folder = folder
        self.mode = mode
        self.name = f"app-{secrets.token_hex(4)}"
        self.path = home / self.name
        self.path.write_text('#!/bin/sh\necho $$ >"$0.pid"\nexec sleep 3600\n')
        self.path.chmod(0o700)
        self.sources = {name.removeprefix(folder): name for name in names}
        self.token = create_token(node, "--read", folder + "*")
        self.process: subprocess.Popen | None = None

    def start(self) -> None:
        assignments = [f"--env={variable}={name}" for variable, name in self.sources.items()]
        self.process = subprocess.Popen(
            [executable(), "run", *MODES[self.mode], *assignments, "--", self.path],
            env=plain_environment(CONCLAVE_APP_TOKEN=self.token),
            stdin=subprocess.DEVNULL,
            start_new_session=True,
        )
        wait_for(self.logins, START_SECONDS, f"{self.name} to start")

    def stop(self) -> None:
        if self.process:
            with suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGTERM)
            self.process.wait(STOP_SECONDS)
            self.process = None
            self.path.with_suffix(".pid").unlink(missing_ok=True)

    def make_way(self) -> None:
        """Does what the findings advise: the program restarts with `--restart`, and without jitter."""
        print(f"    {self.name} restarts")
        self.stop()
        self.mode = "restart"
        self.start()

    def logins(self) -> dict[str, tuple[Engine, str]]:
        """Returns none during a restart."""
        assert self.process.poll() is None, f"{self.name} has exited"
        try:
            pid = self.path.with_suffix(".pid").read_text().strip()
            entries = Path(f"/proc/{pid}/environ").read_text().split("\0")
        except OSError:
            return {}
        variables = dict(entry.partition("=")[::2] for entry in entries)
        return logins_in({name: variables[name] for name in self.sources if name in variables}, self.engines)

    def judge(self) -> None:
        """Only a program that follows at once may be locked out, and only until it has restarted."""

        def logs_in() -> bool:
            logins = self.logins()
            refused = [place for place, (engine, url) in logins.items() if not engine.reach(url)]
            has_restarted = self.logins() != logins
            assert not refused or self.mode == "restart" or has_restarted, f"{self.name} is locked out of {refused}"
            return bool(logins) and not refused

        wait_for(logs_in, START_SECONDS, f"{self.name} to log in", every=0.3)
