"""Real applications under `conclave run`, each with a client that keeps it logging in to its database."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import threading
from abc import ABC, abstractmethod
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress
from http.client import HTTPConnection, HTTPException
from pathlib import Path

from celery import Celery

from harness.network import free_ports
from support.node import REPOSITORY, executable, plain_environment
from support.waiting import wait_for

SECONDS = 120
PROGRAMS = Path(sys.executable).parent
SHOP = Path(__file__).parent / "shop"


class Copy(ABC):
    """One copy of an application."""

    program: str

    def __init__(self, directory: Path, options: list[str], variables: dict[str, str]) -> None:
        directory.mkdir()
        self.directory = directory
        self.options = options
        (self.port,) = free_ports(1)
        self.variables = plain_environment(
            **variables, PORT=str(self.port), SENTRY_DSN="", PYTHONPATH=str(SHOP), PYTHONDONTWRITEBYTECODE="1"
        )
        self.process: subprocess.Popen | None = None
        # The user of every login so far, or None where it has failed.
        self.logins: list[str | None] = []

    @abstractmethod
    def arguments(self) -> list[str]: ...

    @abstractmethod
    def use_until(self, done: threading.Event) -> None: ...

    @property
    def output(self) -> str:
        return (self.directory / "output").read_text()

    def start(self) -> None:
        with (self.directory / "output").open("ab") as output:
            self.process = subprocess.Popen(
                [executable(), "run", *self.options, "--", PROGRAMS / self.program, *self.arguments()],
                env=self.variables,
                cwd=self.directory,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                start_new_session=True,
            )

    def stop(self) -> None:
        if self.process:
            self.process.terminate()
            try:
                self.process.wait(SECONDS)
            finally:
                with suppress(ProcessLookupError):
                    os.killpg(self.process.pid, signal.SIGKILL)
                self.process = None

    def wait_for_login(self, user: str | None = None) -> None:
        start = len(self.logins)

        def has_logged_in() -> bool:
            assert None not in self.logins, f"a login of {self.directory.name} has failed:\n{self.output[-2000:]}"
            assert self.process.poll() is None, self.output[-2000:]
            return any(user in (None, login) for login in self.logins[start:] if login)

        wait_for(has_logged_in, SECONDS, f"{self.directory.name} to log in as {user or 'anybody'}", every=0.1)


class Server(Copy):
    def use_until(self, done: threading.Event) -> None:
        """A request that meets a restart has no response, and is not recorded."""
        while not done.wait(1):
            connection = HTTPConnection("127.0.0.1", self.port, timeout=SECONDS)
            with closing(connection), suppress(ConnectionError, HTTPException):
                connection.request("GET", "/")
                response = connection.getresponse()
                self.logins.append(json.load(response)["user"] if response.status == 200 else None)


class Django(Server):
    program = "gunicorn"

    def arguments(self) -> list[str]:
        return ["--bind", f"127.0.0.1:{self.port}", "web"]


class Example(Server):
    program = "python"

    def arguments(self) -> list[str]:
        return [str(REPOSITORY / "docs/example/shop.py")]


class Worker(Copy):
    program = "celery"

    def arguments(self) -> list[str]:
        return ["-A", "jobs", "worker", "-c", "1", "-Q", self.directory.name, "--without-mingle", "--without-gossip"]

    def use_until(self, done: threading.Event) -> None:
        """Keeps the worker busy, so that each restart meets a job. After a lost job, no login follows."""
        with Celery(broker=self.variables["BROKER_URL"], set_as_current=False) as client:
            while not done.is_set():
                result = self.directory / f"job-{len(self.logins)}"
                result.touch()
                client.send_task("ship", [str(result)], queue=self.directory.name)
                while not (text := result.read_text()):
                    if done.wait(0.1):
                        return
                self.logins.append(text.strip() or None)


@contextmanager
def running(copies: list[Copy]) -> Iterator[None]:
    done = threading.Event()
    with ThreadPoolExecutor(len(copies)) as pool, ExitStack() as stack:
        for copy in copies:
            stack.callback(copy.stop)
            copy.start()
        stack.callback(done.set)
        clients = [pool.submit(copy.use_until, done) for copy in copies]
        yield
    for client in clients:
        client.result()
