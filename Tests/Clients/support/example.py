"""The example application of docs/example, with a real PostgreSQL, a visitor, and a role that may only read."""

from __future__ import annotations

import json
import os
import re
import signal
import subprocess
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from http.client import HTTPConnection, HTTPException
from pathlib import Path

from harness.network import free_ports
from harness.system import wait_for
from support.databases import Database, PostgreSQL, program, running_database
from support.grants import access
from support.identities import document
from support.manual import Terminal
from support.node import REPOSITORY, START_SECONDS, STOP_SECONDS, Node, new_name

EXAMPLE = "docs/example"
VISIT_INTERVAL_SECONDS = 0.03


class EmptyPostgreSQL(PostgreSQL):
    """A server without users or databases, which the example's setup.sql creates."""

    def set_up(self) -> None:
        self.initialise(self.program("initdb"), "--no-sync", "--username=postgres", "--auth=trust", self.data)


class Application:
    """A program that runs in the background, beside an administrator's `terminal`."""

    # What the program prints when it has started.
    greeting = "Started"

    def __init__(self, node: Node, home: Path, **variables: str) -> None:
        self.node = node
        self.home = home
        self._process: subprocess.Popen[bytes] | None = None
        self._output_file = home / "output"
        connection = {name: value for name, value in node.client_environment().items() if name.startswith("AWS_")}
        self.terminal = Terminal(home, **connection, **variables)

    def reader_environment(self, pattern: str = "dev/shop/*", *more_patterns: str) -> dict[str, str]:
        """Creates a role with only `--read` grants, and returns the variables of a shell that assumes it."""
        iam, name = self.node.client(service="iam"), new_name("shop-")
        user = iam.create_user(UserName=name)["User"]
        key = iam.create_access_key(UserName=name)["AccessKey"]
        trust = document("sts:AssumeRole", Principal={"AWS": user["Arn"]})
        role = iam.create_role(RoleName=name, AssumeRolePolicyDocument=trust)["Role"]
        for each in (pattern, *more_patterns):
            access(self.node, "grant", "--role", name, "--read", each)
        config = self.home / f"{name}.config"
        config.touch(0o600)
        config.write_text(
            f"[default]\nrole_arn = {role['Arn']}\nsource_profile = host\n[profile host]\n"
            f"aws_access_key_id = {key['AccessKeyId']}\naws_secret_access_key = {key['SecretAccessKey']}\n"
        )
        return {
            variable: value
            for variable, value in self.terminal.environment.items()
            if not variable.startswith(("AWS_ACCESS_KEY", "AWS_SECRET", "PG", "PORT", "DATABASE_URL", "SENTRY_DSN"))
        } | {"AWS_CONFIG_FILE": str(config)}

    @property
    def output(self) -> str:
        """Standard output and standard error since the last `start`."""
        return self._output_file.read_text()

    def start(self, command: str, environment: dict[str, str]) -> None:
        """Replaces the running program with one that `command` starts in the terminal's working directory."""
        self.stop()
        with self._output_file.open("wb") as output:
            process = self._process = subprocess.Popen(
                ["bash", "-c", command],
                cwd=self.terminal.run("pwd").strip(),
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                start_new_session=True,
            )
        wait_for(lambda: self.greeting in self.output or process.poll() is not None, START_SECONDS, "the start")
        assert process.poll() is None, self.output

    def stop(self) -> None:
        process, self._process = self._process, None
        if process is not None:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGTERM)
            process.wait(STOP_SECONDS)

    @property
    def logins(self) -> list[str | None]:
        """The user of every login so far, or None where it has failed."""
        return [user or None for user in re.findall(r"^(?:Logged in as (\S+)|Login failed)\n", self.output, flags=re.M)]

    def wait_for_login(self, user: str | None = None, allows_failures: bool = False) -> None:
        """Waits for the next login, as `user` if given. Fails if any login so far has failed."""
        start = len(self.logins)

        def has_logged_in() -> bool:
            logins = self.logins
            assert allows_failures or None not in logins, f"a login has failed:\n{self.output}"
            return any(login and user in (None, login) for login in logins[start:])

        wait_for(has_logged_in, START_SECONDS, f"a login as {user or 'any user'}")


class Example(Application):
    """A copy of the example with free ports, at docs/example below `home`."""

    greeting = "Listening"

    def __init__(self, node: Node, database: Database, home: Path) -> None:
        super().__init__(node, home, PGHOST=str(database.folder), PGPORT=str(database.port), PGUSER="postgres")
        self.database = database
        (self.port,) = free_ports(1)
        # The body of every response to the visitor, in order.
        self.responses: list[dict[str, object]] = []
        (self.terminal.programs / "psql").symlink_to(program("psql"))
        self.directory = home / EXAMPLE
        self.directory.mkdir(parents=True)
        for name in (".env", "setup.sql", "shop.py"):
            (self.directory / name).write_text(self.with_ports((REPOSITORY / EXAMPLE / name).read_text()))

    def with_ports(self, text: str) -> str:
        """Replaces the ports that the example and the manual use with this copy's."""
        ports = {"5432": self.database.port, "3000": self.port}
        return re.sub(r"\b(5432|3000)\b", lambda match: str(ports[match[0]]), text)

    @property
    def logins(self) -> list[str | None]:
        return [None if "error" in response else str(response["user"]) for response in list(self.responses)]

    def visit_until(self, done: threading.Event) -> None:
        """Makes the shop log in continuously. A request that meets a restart has no response, and is not recorded."""
        while not done.wait(VISIT_INTERVAL_SECONDS):
            connection = HTTPConnection("127.0.0.1", self.port, timeout=START_SECONDS)
            with closing(connection), suppress(ConnectionError, HTTPException):
                connection.request("GET", "/")
                self.responses.append(json.load(connection.getresponse()))

    def store_receipt(self) -> str:
        """Makes the shop upload a receipt to S3, and returns its key."""
        with closing(HTTPConnection("127.0.0.1", self.port, timeout=START_SECONDS)) as connection:
            connection.request("POST", "/")
            response = json.load(connection.getresponse())
        assert "receipt" in response, f"{response}\n{self.output}"
        return str(response["receipt"])


@contextmanager
def example_application(node: Node, home: Path) -> Iterator[Example]:
    """Starts the database and the visitor. The test runs setup.sql, and starts the shop."""
    done = threading.Event()
    with running_database(EmptyPostgreSQL) as database, ThreadPoolExecutor(1) as pool:
        example = Example(node, database, home)
        visitor = pool.submit(example.visit_until, done)
        try:
            yield example
        finally:
            done.set()
            example.stop()
            visitor.result()
