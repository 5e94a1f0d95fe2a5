"""Prepares databases for personal logins as the guide does, and opens sessions as a person."""

from __future__ import annotations

import json
import secrets
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any

from support.databases import ERRORS, START_SECONDS, Database, Login, PostgreSQL, running_database
from support.functions import command
from support.manual import blocks
from support.node import Node, new_name, new_value
from support.waiting import wait_for

GUIDE = "docs/use/personal-logins.md"


def prepare(database: Database) -> None:
    """Creates the role `readers`, and gives the administrator exactly the guide's rights."""
    if database.kind == "postgresql":
        database.sql(
            "CREATE ROLE readers", "GRANT SELECT ON orders TO readers", "GRANT readers TO keeper WITH ADMIN OPTION"
        )
        return
    (block,) = blocks(GUIDE, "MySQL and MariaDB")
    other = "only MySQL" if database.engine == "mariadb" else "only MariaDB"
    lines = block.replace("...", database.administrator["password"]).splitlines()
    database.sql("DROP USER keeper", *(line.partition(";")[0] for line in lines if other not in line))
    database.administrator = database.administrator.with_changes(dbname=None)


@contextmanager
def prepared_database(server: type[Database]) -> Iterator[Database]:
    with running_database(server) as database:
        prepare(database)
        yield database


@contextmanager
def streaming_replica(primary: PostgreSQL) -> Iterator[Database]:
    """Runs a standby of `primary`, which takes logins."""

    class Replica(type(primary)):
        _own_database = "shop"

        def set_up(self) -> None:
            source = ("--host", primary.folder, "--port", primary.port, "--username=postgres")
            options = ("--checkpoint=fast", "--no-sync", "--write-recovery-conf", "--pgdata", self.data)
            self.initialise(self.program("pg_basebackup"), *source, *options)

    with (primary.folder / "hba.conf").open("a") as rules:
        rules.write("local replication all trust\n")
    primary.sql("SELECT pg_reload_conf()")
    with running_database(Replica) as replica:
        wait_for(lambda: primary.sql("SELECT 1 FROM pg_stat_replication"), START_SECONDS, "the replica")
        yield replica


def new_user_name(ending: str = "") -> str:
    return f"p{secrets.token_hex(4)}{ending}"


def create_function(node: Node, database: Database, folder: str) -> str:
    """Stores the administrator's login beside the folder, and returns the name of a function for the folder."""
    name, keeper = new_name("people"), f"{folder}-keeper"
    node.client().create_secret(Name=keeper, SecretString=json.dumps(database.administrator))
    options = ["--kind", f"{database.kind}-personal-user", "--secret", f"{folder}/*", "--read-secret", keeper]
    made = command(node, "function", "create", name, *options, "--env", "MEMBER_OF=readers")
    assert made.returncode == 0, made.stderr
    return name


def add_person(node: Node, function: str, secret: str, user: str | None = None) -> Login:
    value = {"username": user or new_user_name(), "dbname": "shop"}
    node.client().create_secret(Name=secret, SecretString=json.dumps(value))
    done = command(node, "secret", "rotate", secret, "--function", function, "--every", "30d")
    assert done.returncode == 0, done.stderr
    return read_login(node.client(), secret)


def read_login(client: Any, secret: str) -> Login:
    return Login(json.loads(client.get_secret_value(SecretId=secret)["SecretString"]))


def is_refused(database: Database, login: Login) -> bool:
    """Whether the server refuses the login, for its password or because the user is locked."""
    try:
        return not database.accepts(login)
    except ERRORS as error:
        assert "not permitted to log in" in str(error) or "locked" in str(error), error
        return True


class Session:
    """An open connection of a person."""

    def __init__(self, database: Database, login: Login) -> None:
        self.database = database
        self.login = login
        self.connection = database.connect(login)

    def __enter__(self) -> Session:
        assert self.is_open()
        return self

    def __exit__(self, *_: object) -> None:
        with suppress(*ERRORS):
            self.connection.close()

    def run(self, statement: str) -> None:
        self.connection.cursor().execute(statement)

    def is_open(self) -> bool:
        try:
            self.run("SELECT item FROM orders")
        except ERRORS:
            return False
        return True

    def change_password(self, password: str | None = None) -> Login:
        login = self.login.with_changes(password=password or new_value())
        templates = {"postgres": "ALTER ROLE CURRENT_USER PASSWORD '{}'", "mariadb": "SET PASSWORD = PASSWORD('{}')"}
        template = templates.get(self.database.engine, "SET PASSWORD = '{}' REPLACE '{}'")
        self.run(template.format(login["password"], self.login["password"]))
        return login
