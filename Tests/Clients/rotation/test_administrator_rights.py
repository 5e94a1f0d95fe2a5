"""The advice of conclave-database: its statements work when pasted, and it fits the way a login is stored."""

from __future__ import annotations

import json
import re
import secrets
import shlex
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from support.certificates import Authority
from support.database_program import CHECKED, invoke_action, rotate, run_program
from support.databases import Database, Login, MariaDB, MySQL, PostgreSQL, PostgreSQL18, running_database
from support.marks import LONG
from support.node import new_value
from support.valkey import Server, Servers

pytestmark = pytest.mark.about("rotation", "runner")

# The cluster keeps 600 characters, and the runner puts the error's type first.
MESSAGE_CHARACTERS_MAX = 600 - len("DatabaseError: ")
ADMIN_COMMAND = "'conclave secret rotate SECRET --admin ADMIN_SECRET'"
JSON_WORDS = ('"ssl"', "masterarn", '"password_encryption"')


@pytest.fixture(
    scope="module",
    params=[
        pytest.param(PostgreSQL, id="postgres"),
        pytest.param(MariaDB, id="mariadb", marks=LONG),
        pytest.param(PostgreSQL18, id="postgres18", marks=pytest.mark.real),
        pytest.param(MySQL, id="mysql", marks=pytest.mark.real),
    ],
)
def database(request: pytest.FixtureRequest) -> Iterator[Database]:
    with running_database(request.param) as started:
        yield started


@pytest.fixture(params=["redis", pytest.param("valkey", marks=pytest.mark.real)])
def servers(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Servers]:
    made = Servers(request.param, tmp_path, Authority(tmp_path))
    yield made
    made.end()


def bare_administrator(database: Database) -> Login:
    """Creates a user who can do nothing but log in."""
    login = database.login(f"Keeper-{secrets.token_hex(2)}")
    statement = (
        "CREATE USER \"{}\" PASSWORD '{}'" if database.kind == "postgresql" else "CREATE USER `{}` IDENTIFIED BY '{}'"
    )
    database.sql(statement.format(login["username"], login["password"]))
    return login


def follow_advice(database: Database, current: Login, administrator: Login) -> list[list[str]]:
    """Runs what each check prints, until one passes. Then rotates twice. Returns the statements of each check."""
    rounds: list[list[str]] = []
    while not (
        message := invoke_action(database, "check", "alternating", current, administrator=administrator)
    ).startswith(CHECKED):
        found = re.search(r"As a superuser, run: (.*); Then check again", message)
        assert found and len(message) <= MESSAGE_CHARACTERS_MAX, message
        statements = found[1].split("; ")
        assert statements not in rounds, message
        database.sql(*statements)
        rounds.append(statements)
    for _ in range(2):
        current = rotate(database, "alternating", current, administrator=administrator)
        assert database.accepts(current)
    return rounds


@LONG
def test_one_check_prints_all_that_a_new_administrator_lacks(database: Database) -> None:
    assert len(follow_advice(database, database.new_user(), bare_administrator(database))) == 1


@LONG
@pytest.mark.parametrize("gap", ["  ", "\n", "\u200b"], ids=["spaces", "line break", "invisible"])
def test_no_statement_is_advised_that_a_message_would_alter(database: Database, gap: str) -> None:
    current, administrator = database.new_user(), bare_administrator(database)
    if database.kind == "postgresql":
        role = f'"odd{gap}{secrets.token_hex(2)}"'
        database.sql(f"CREATE ROLE {role}", f"GRANT {role} TO {current['username']}")
    else:
        database.sql(f"GRANT SELECT ON `odd{gap}name`.* TO {current['username']}")
    for _ in range(3):
        message = invoke_action(database, "check", "alternating", current, administrator=administrator)
        if not (found := re.search(r"As a superuser, run: (.*); Then check again", message)):
            break
        assert "odd" not in found[1], message
        database.sql(*found[1].split("; "))
    # PostgreSQL's clone becomes a member of the user, so the administrator needs no right to the user's roles.
    assert message.startswith(CHECKED) if database.kind == "postgresql" else "Grant it by hand" in message, message


@LONG
def test_second_administrator_gets_rights_on_the_clone_too(database: Database) -> None:
    current = rotate(database, "alternating", database.new_user())
    assert len(follow_advice(database, current, bare_administrator(database))) == 1


@LONG
def test_statements_cover_roles_settings_and_every_kind_of_grant(database: Database) -> None:
    current = database.new_user()
    user = current["username"]
    if database.kind == "postgresql":
        database.sql(
            f"ALTER ROLE {user} CREATEDB CONNECTION LIMIT 9",
            f"ALTER ROLE {user} SET app.tenant = 'a'",
            f"ALTER ROLE {user} SET log_statement = 'all'",
            f"ALTER ROLE {user} SET work_mem = '8MB'",
        )
    else:
        database.sql(
            "CREATE ROLE clerk",
            "CREATE TABLE shop.dropped (a int)",
            "CREATE PROCEDURE shop.tidy() SELECT 1",
            f"GRANT clerk TO {user}",
            f"SET DEFAULT ROLE clerk {'FOR' if database.engine == 'mariadb' else 'TO'} {user}",
            f"GRANT UPDATE (item) ON shop.orders TO {user}",
            f"GRANT DELETE ON shop.dropped TO {user}",
            f"GRANT EXECUTE ON PROCEDURE shop.tidy TO {user}",
            f"GRANT ALL ON `my\\_shop`.* TO {user}",
            f"GRANT PROCESS ON *.* TO {user}",
            "DROP TABLE shop.dropped",
        )
    (statements,) = follow_advice(database, current, bare_administrator(database))
    assert not any("work_mem" in statement or "SUPERUSER" in statement for statement in statements)


@LONG
@pytest.mark.parametrize("power", ["all", "replication"])
def test_statements_cover_a_powerful_user(database: Database, power: str) -> None:
    current = database.new_user()
    statement = {
        ("postgresql", "all"): "ALTER ROLE {} SUPERUSER",
        ("postgresql", "replication"): "ALTER ROLE {} REPLICATION",
        ("mysql", "all"): "GRANT ALL ON *.* TO {} WITH GRANT OPTION",
        ("mysql", "replication"): "GRANT REPLICATION SLAVE ON *.* TO {}",
    }[database.kind, power]
    database.sql(statement.format(current["username"]))
    assert len(follow_advice(database, current, bare_administrator(database))) == 1


@LONG
def test_later_checks_print_what_the_first_could_not(database: Database) -> None:
    current = database.new_user()
    user = current["username"]
    if database.kind == "postgresql":
        database.sql("REVOKE CONNECT ON DATABASE shop FROM PUBLIC", f"GRANT CONNECT ON DATABASE shop TO {user}")
    else:
        database.sql(*(f"GRANT SELECT ON tenant{number}.* TO {user}" for number in range(12)))
    try:
        assert len(follow_advice(database, current, bare_administrator(database))) > 1
    finally:
        if database.kind == "postgresql":
            database.sql("GRANT CONNECT ON DATABASE shop TO PUBLIC")


def test_tls_advice_names_the_setting_that_the_login_has(database: Database, tmp_path: Path) -> None:
    current = database.new_user()
    stranger = Authority(tmp_path).file
    for shape in ("json", "url", "members", "password"):
        advice = invoke_action(database, "check", "single", current, trust=stranger, shape=shape)
        assert advice.index("--trust-file") < advice.index("--tls verify-ca") < advice.index("--tls off")
        assert not any(word in advice for word in (*JSON_WORDS, "sslmode")) and len(advice) <= MESSAGE_CHARACTERS_MAX
    plain = current.with_changes(ssl=False)
    for shape, settings in (
        ("url", ("sslmode=verify-ca", "sslmode=disable")),
        ("json", ('"verify-ca"', '"ssl": false')),
    ):
        advice = invoke_action(
            database, "check", "alternating", plain, trust=stranger, shape="url", administratorShape=shape
        )
        assert advice.startswith("Connection failed: the administrator") and "--tls" not in advice
        assert all(setting in advice for setting in settings)


def test_masterarn_is_named_only_where_it_is_used(database: Database) -> None:
    current = database.new_user()
    elsewhere = database.administrator.with_changes(host="localhost")
    assert "masterarn" in invoke_action(database, "check", "alternating", current, administrator=elsewhere)
    assert "masterarn" not in invoke_action(
        database, "check", "alternating", current, administrator=elsewhere, shape="url"
    )
    note = invoke_action(database, "check", "single", current.with_changes(masterarn="keeper"))
    assert f'ignores "masterarn". To alternate, run {ADMIN_COMMAND}' in note


def check_valkey(server: Server, current: Login, administrator: Login | None, **more: Any) -> str:
    request = {"engine": "valkey", "users": "single", "action": "check", "shape": "url", "current": current}
    message = run_program(
        json.dumps({**request, "administrator": administrator, **more}),
        SSL_CERT_FILE=str(server.servers.authority.file),
    )
    assert len(message) <= MESSAGE_CHARACTERS_MAX and not any(word in message for word in JSON_WORDS), message
    return message


def printed_acl_command(message: str) -> list[str]:
    found = re.search(r"ACL SETUSER (\S+ (?:on >PASSWORD )?\+.*) \(on each server\)", message)
    assert found, message
    return ["ACL", "SETUSER", *shlex.split(found[1])]


@pytest.mark.parametrize("aclfile", [True, pytest.param(False, marks=LONG)])
def test_valkey_prints_the_command_for_a_new_administrator(servers: Servers, aclfile: bool) -> None:
    server = servers.start(aclfile=aclfile)
    current = server.new_user()
    administrator = server.add(server.login('the"keeper')).with_changes(rewriteconfig=not aclfile)
    server.run(*printed_acl_command(check_valkey(server, current, administrator)))
    assert check_valkey(server, current, administrator).startswith(CHECKED)


@LONG
def test_valkey_user_is_told_to_get_an_administrator(servers: Servers) -> None:
    server = servers.start()
    current, password = server.new_user(), new_value()
    server.run("ACL", "DELUSER", "keeper")
    message = check_valkey(server, current, None)
    assert ADMIN_COMMAND in message
    server.run(*(word.replace("PASSWORD", password) for word in printed_acl_command(message)))
    assert check_valkey(server, current, server.login("keeper", password), administratorShape="url").startswith(CHECKED)


@LONG
def test_valkey_settings_need_an_administrator_in_json(servers: Servers) -> None:
    unsaved = servers.start(aclfile=False)
    replica = servers.start(f"replicaof 127.0.0.1 {unsaved.port}")
    for server, member in ((unsaved, '"rewriteconfig"'), (replica, '"servers"')):
        current = server.new_user("+@all")
        for administrator in (None, server.administrator):
            message = check_valkey(server, current, administrator, administratorShape=administrator and "url")
            assert member in message and "as JSON" in message and ADMIN_COMMAND in message
        message = check_valkey(server, current, server.administrator, administratorShape="json")
        assert member in message and "--admin" not in message
