"""The shapes in which applications keep a database login, and the real clients that read them."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from contextlib import closing
from urllib.parse import quote

import pg
import pymysql
import redis
import sqlalchemy

from support.databases import Database, Login
from support.valkey import Server

# The text in a value that has nothing to do with its login.
SETTING = re.compile(r"setting\d+")
FIRST_SETTING = "setting0"


class Engine:
    """A server, and its usual client. `reach` returns the database and the user of a new session, or None."""

    name: str
    scheme: str
    # How the names of its variables begin.
    prefix: str

    def __init__(self, server: Database | Server) -> None:
        self.server = server

    def new_login(self) -> Login:
        return self.server.new_user()

    def url(self, login: dict, options: str = "") -> str:
        user, password = (quote(str(login[part]), safe="") for part in ("username", "password"))
        path = f"/{login['dbname']}" if "dbname" in login else ""
        return f"{self.scheme}://{user}:{password}@{login['host']}:{login['port']}{path}{options}"

    def reach(self, url: str) -> tuple[str, str] | None:
        raise NotImplementedError


class PostgreSQLEngine(Engine):
    name = scheme = "postgres"
    prefix = "POSTGRES_"
    option = "application_name"

    def with_own_database(self, login: Login) -> Login:
        """Returns the login without a database, for which libpq takes the user's name."""
        self.server.sql(f"CREATE DATABASE {login['username']} OWNER {login['username']}")
        return login.with_changes(dbname=None)

    def reach(self, url: str) -> tuple[str, str] | None:
        try:
            with closing(pg.connect(dbname=url)) as connection:
                return connection.query("SELECT current_database(), current_user").getresult()[0]
        except pg.InternalError:
            return None


class MariaDBEngine(Engine):
    name = "mariadb"
    scheme = "mysql+pymysql"
    prefix = "MYSQL_"
    option = "program_name"

    def reach(self, url: str) -> tuple[str, str] | None:
        engine = sqlalchemy.create_engine(url, poolclass=sqlalchemy.NullPool, connect_args={"ssl_disabled": True})
        try:
            with engine.connect() as connection:
                database, user = connection.exec_driver_sql("SELECT DATABASE(), CURRENT_USER()").one()
        except sqlalchemy.exc.OperationalError as error:
            assert isinstance(error.orig, pymysql.OperationalError)
            return None
        return database, user.partition("@")[0].removesuffix("_clone")


class RedisEngine(Engine):
    name = scheme = "redis"
    prefix = "REDIS_"
    option = "client_name"

    def new_login(self) -> Login:
        return self.server.new_user("+acl|whoami", "+client|setname", "+hello")

    def reach(self, url: str) -> tuple[str, str] | None:
        try:
            with closing(redis.Redis.from_url(url, decode_responses=True)) as client:
                return "0", client.acl_whoami()
        except redis.AuthenticationError:
            return None


# ---------------------------------------------------------------- writing


def _url(engine: Engine, login: Login) -> str:
    return engine.url(login, f"?{engine.option}={FIRST_SETTING}")


def _variables(engine: Engine, login: Login) -> dict[str, str]:
    parts = {"PASSWORD": "password", "USER": "username", "HOST": "host", "PORT": "port", "DATABASE": "dbname"}
    return {engine.prefix + name: str(login[part]) for name, part in parts.items() if part in login}


def _json_login(login: Login) -> str:
    return json.dumps({**login, "note": FIRST_SETTING})


# Each returns the secrets of a folder. The first one is the one to rotate.
SHAPES: dict[str, Callable[[Engine, Login], dict[str, str]]] = {
    "url": lambda engine, login: {"DATABASE_URL": _url(engine, login)},
    "two urls": lambda engine, login: {"DATABASE_URL": _url(engine, login), "DIRECT_URL": _url(engine, login)},
    "json": lambda _, login: {"DB": _json_login(login)},
    "json and url": lambda engine, login: {"DB": _json_login(login), "DATABASE_URL": _url(engine, login)},
    "members": lambda engine, login: {
        "ENV": json.dumps({**_variables(engine, login), "URL": engine.url(login), "MAIL_FROM": FIRST_SETTING})
    },
    "password": lambda engine, login: {**_variables(engine, login), "MAIL_FROM": FIRST_SETTING},
}


# ---------------------------------------------------------------- reading


def logins_in(values: dict[str, str], engines: list[Engine], separator: str = "/") -> dict[str, tuple[Engine, str]]:
    """Finds each login that an application could take from these values. Returns it as a URL, by the name of the
    secret or member that has its password.
    """
    found = {}
    for name, value in values.items():
        members = json.loads(value) if value.startswith("{") else {}
        if members and "engine" not in members:
            found |= logins_in({f"{name}#{key}": text for key, text in members.items()}, engines, "#")
        for engine in engines:
            if value.startswith(f"{engine.scheme}://"):
                found[name] = engine, value
            elif members.get("engine") == engine.name:
                found[name] = engine, engine.url(members)
            elif name.rpartition(separator)[2] == f"{engine.prefix}PASSWORD":
                parts = {"username": "USER", "host": "HOST", "port": "PORT", "dbname": "DATABASE"}
                names = {part: name.removesuffix("PASSWORD") + ending for part, ending in parts.items()}
                login = {part: values[sibling] for part, sibling in names.items() if sibling in values}
                if login.keys() >= {"username", "host", "port"}:
                    found[name] = engine, engine.url({**login, "password": value})
    return found
