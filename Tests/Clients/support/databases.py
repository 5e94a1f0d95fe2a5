"""Real database servers on loopback, each in its own folder, with TLS and a log of every statement."""

from __future__ import annotations

import os
import secrets
import shutil
import signal
import subprocess
import tempfile
from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import pgdb
import pymysql
import pytest

from harness.network import free_ports
from support.certificates import Authority
from support.node import new_value
from support.programs import conda, system_program
from support.waiting import wait_for

START_SECONDS = 90
# Neither server can run as root.
AS_USER: dict = {"user": "nobody", "group": "nogroup", "extra_groups": []} if os.geteuid() == 0 else {}
ERRORS = (pgdb.Error, pymysql.Error)


class Login(dict):
    """A database secret's JSON. Its repr hides the password, so that a failing test does not print it."""

    def __repr__(self) -> str:
        return repr({**self, "password": "..."})

    def with_changes(self, **changes: Any) -> Login:
        """Returns a copy with these changes. A value of None removes the member."""
        return Login({key: value for key, value in {**self, **changes}.items() if value is not None})


def program(name: str) -> str:
    folders = [
        *map(str, sorted(Path("/usr/lib/postgresql").glob("*/bin"), reverse=True)),
        os.environ["PATH"],
        "/usr/sbin",
    ]
    return system_program(
        name, "mariadb-server-core mariadb-client-core" if name.startswith(("maria", "my")) else "postgresql", folders
    )


class Database(ABC):
    """A server with a database `shop`, a table `orders`, and an administrator.

    The administrator is not a superuser, and has the privileges that docs/use/databases.md requires.
    """

    name: str  # used in test IDs
    engine: str  # the `engine` member of a secret
    kind: str  # used in the name of the built-in rotation function
    stop_signal: int

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.data = folder / "data"
        self.log = folder / "log"
        (self.port,) = free_ports(1)
        self.authority = Authority(folder)
        self.certificate, self.key = self.authority.issue()
        self.administrator = self.login("keeper")
        self.process: subprocess.Popen | None = None
        self.log.touch()
        for path in (folder, *folder.iterdir()) if AS_USER else ():
            shutil.chown(path, AS_USER["user"], AS_USER["group"])

    @abstractmethod
    def set_up(self) -> None: ...

    @abstractmethod
    def command(self, tls: bool) -> list: ...

    @abstractmethod
    def connect(self, login: dict | None) -> Any:
        """Connects with `login`, or, if it is None, as the superuser through the socket in the server's folder."""

    @abstractmethod
    def add(self, login: Login) -> None: ...

    def login(self, user: str) -> Login:
        return Login(
            engine=self.engine,
            host="127.0.0.1",
            port=self.port,
            dbname="shop",
            username=user,
            password=new_value(),
            ssl=True,
        )

    def new_user(self, ending: str = "") -> Login:
        """Creates a user who may read the table `orders`."""
        login = self.login(f"u{secrets.token_hex(4)}{ending}")
        self.add(login)
        return login

    def set_password(self, login: Login) -> None:
        self.sql(
            f"ALTER USER {login['username']} "
            f"{'PASSWORD' if self.kind == 'postgresql' else 'IDENTIFIED BY'} '{login['password']}'"
        )

    def sql(self, *statements: str, login: dict | None = None) -> list:
        """Runs the statements and returns the rows of the last one."""
        with closing(self.connect(login)) as connection:
            cursor = connection.cursor()
            for statement in statements:
                # Without the empty parameters, PyGreSQL alone would turn a generated password's "%%" into "%".
                cursor.execute(statement.replace("%", "%%"), ())
            return [tuple(row) for row in cursor.fetchall()] if cursor.description else []

    def accepts(self, login: dict) -> bool:
        """Whether a new connection with this login succeeds. A user who can log in must also be able to read
        `orders`.
        """
        try:
            return self.sql("SELECT item FROM orders", login=login) == [("tea",)]
        except ERRORS as error:
            # Error 1524: for an unknown user, MySQL picks a random authentication plugin, which may not be loaded.
            if "password authentication failed" in str(error) or error.args[0] in (1045, 1698, 1524):
                return False
            raise

    def has_logged(self, login: Login) -> bool:
        """Whether the password is in the log."""
        return login["password"].encode() in self.log.read_bytes()

    def spawn(self, *command: object) -> subprocess.Popen:
        with self.log.open("ab") as log:
            return subprocess.Popen(
                [*map(str, command)],
                cwd=self.folder,
                env={"PATH": "/usr/bin:/bin", "TMPDIR": str(self.folder)},
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                **AS_USER,
            )

    def initialise(self, *command: object) -> None:
        assert self.spawn(*command).wait(START_SECONDS) == 0, self.log.read_text()
        self.start()

    def start(self, tls: bool = True) -> None:
        process = self.process = self.spawn(*self.command(tls))

        def answers() -> bool:
            assert process.poll() is None, self.log.read_text(errors="replace")[-600:]
            try:
                return bool(self.sql("SELECT 1"))
            except ERRORS:
                return False

        wait_for(answers, START_SECONDS, f"{self.engine} to start")

    def stop(self) -> None:
        if self.process is not None:
            self.process.send_signal(self.stop_signal)
            self.process.wait(START_SECONDS)

    @contextmanager
    def stopped(self) -> Iterator[None]:
        """Stops the server. On exit, restarts it with the usual settings, even if the test started it with others."""
        self.stop()
        try:
            yield
        finally:
            self.stop()
            self.start()


class PostgreSQL(Database):
    engine = "postgres"
    kind = "postgresql"
    stop_signal = signal.SIGINT
    name = _own_database = "postgres"

    def program(self, name: str) -> str:
        return program(name)

    def set_up(self) -> None:
        self.initialise(
            self.program("initdb"), "--no-sync", "--username=postgres", "--encoding=UTF8", "--auth=trust", self.data
        )
        # Only the database `dev` accepts MD5 password hashes.
        self.sql("CREATE DATABASE shop", "CREATE DATABASE dev")
        self._own_database = "shop"
        self.sql(
            "CREATE TABLE orders AS SELECT 'tea' AS item",
            f"CREATE ROLE keeper LOGIN CREATEROLE PASSWORD '{self.administrator['password']}'",
        )

    def command(self, tls: bool) -> list:
        rules = self.folder / "hba.conf"
        rules.write_text(
            "local all all trust\nhost all trusted 127.0.0.0/8 trust\nhost dev all 127.0.0.0/8 "
            "md5\nhost all all 127.0.0.0/8 scram-sha-256\n"
        )
        rules.chmod(0o644)
        return [
            self.program("postgres"),
            "-D",
            self.data,
            "-k",
            self.folder,
            "-h",
            "127.0.0.1",
            "-p",
            self.port,
            "--fsync=off",
            "--shared_buffers=8MB",
            "--log_statement=all",
            f"--hba_file={rules}",
            f"--ssl={tls}",
            f"--ssl_cert_file={self.certificate}",
            f"--ssl_key_file={self.key}",
        ]

    def connect(self, login: dict | None) -> Any:
        if login is None:
            connection = pgdb.connect(host=f"{self.folder}:{self.port}", user="postgres", database=self._own_database)
        else:
            database = login.get("dbname", "dev")
            connection = pgdb.connect(
                host=f"127.0.0.1:{self.port}", user=login["username"], password=login["password"], database=database
            )
        connection.autocommit = True
        return connection

    def add(self, login: Login) -> None:
        user = '"' + login["username"].replace('"', '""') + '"'
        self.sql(
            f"CREATE ROLE {user} LOGIN PASSWORD '{login['password']}' ADMIN keeper", f"GRANT SELECT ON orders TO {user}"
        )


class MariaDB(Database):
    engine = "mariadb"
    kind = "mysql"
    stop_signal = signal.SIGTERM
    name = engine
    options: tuple[str, ...] = ("--performance-schema=ON",)

    def set_up(self) -> None:
        self.initialise(*self.installer())
        self.sql(
            "CREATE DATABASE shop",
            "CREATE TABLE shop.orders AS SELECT 'tea' AS item",
            f"CREATE USER keeper IDENTIFIED BY '{self.administrator['password']}'",
            "GRANT CREATE USER ON *.* TO keeper",
            "GRANT SELECT ON mysql.* TO keeper",
            "GRANT ALL ON shop.* TO keeper WITH GRANT OPTION",
        )

    def storage(self) -> list:
        return [
            "--no-defaults",
            f"--datadir={self.data}",
            "--innodb-buffer-pool-size=16M",
            "--innodb-flush-method=nosync",
            "--skip-name-resolve",
        ]

    def installer(self) -> list:
        accounts = ["--auth-root-authentication-method=normal", "--skip-test-db"]
        return [program("mariadb-install-db"), *self.storage(), "--innodb-log-file-size=4M", *accounts]

    def server(self, tls: bool) -> list:
        return [program("mariadbd"), *self.storage(), "--innodb-log-file-size=4M", *([] if tls else ["--skip-ssl"])]

    def command(self, tls: bool) -> list:
        return [
            *self.server(tls),
            *self.options,
            "--bind-address=127.0.0.1",
            f"--port={self.port}",
            f"--socket={self.folder}/socket",
            "--general-log",
            f"--general-log-file={self.log}",
            *([f"--ssl-cert={self.certificate}", f"--ssl-key={self.key}"] if tls else []),
        ]

    def connect(self, login: dict | None) -> Any:
        if login is None:
            return pymysql.connect(unix_socket=f"{self.folder}/socket", user="root", autocommit=True, ssl_disabled=True)
        return pymysql.connect(
            host="127.0.0.1",
            port=self.port,
            user=login["username"],
            password=login["password"].encode(),
            database="shop",
            autocommit=True,
            ssl={"ca": str(self.authority.file)},
        )

    def add(self, login: Login) -> None:
        user = "`" + login["username"].replace("`", "``") + "`"
        self.sql(f"CREATE USER {user} IDENTIFIED BY '{login['password']}'", f"GRANT SELECT ON shop.orders TO {user}")


class MariaDBWithoutPerformanceSchema(MariaDB):
    """MariaDB's default, with which it hides the login of a session that runs stored code."""

    name = "mariadb-default"
    options = ()


class MySQL(MariaDB):
    """MySQL from conda-forge, since Debian has no package. Set CONCLAVE_MYSQLD to use a different server."""

    engine = name = "mysql"

    def mysqld(self) -> str:
        return os.environ.get("CONCLAVE_MYSQLD") or str(conda("mysql-server=8.4") / "bin/mysqld")

    def installer(self) -> list:
        return [self.mysqld(), *self.storage(), "--initialize-insecure"]

    def server(self, tls: bool) -> list:
        return [self.mysqld(), *self.storage(), "--mysqlx=off", *([] if tls else ["--tls-version="])]


class PostgreSQL18(PostgreSQL):
    name = "postgres18"

    def program(self, name: str) -> str:
        return str(conda("postgresql=18") / "bin" / name)


def servers(*chosen: type[Database]) -> list:
    """Returns the servers as `params` for a fixture."""
    return [
        pytest.param(server, id=server.name, marks=[pytest.mark.real] * issubclass(server, (MySQL, PostgreSQL18)))
        for server in chosen
    ]


SERVERS = servers(PostgreSQL, MariaDB, PostgreSQL18, MySQL)


@contextmanager
def running_database(server: type[Database]) -> Iterator[Database]:
    # Avoids pytest's folders: other users cannot enter them, and their paths can be too long for a socket.
    with tempfile.TemporaryDirectory(prefix="conclave-database-", dir="/tmp") as folder:
        database = server(Path(folder))
        try:
            database.set_up()
            yield database
        finally:
            database.stop()
