"""conclave-database on its own, against real servers: what it changes, and what it refuses."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from support.certificates import Authority
from support.database_program import (
    SET,
    SET_ALREADY,
    WORKS,
    invoke_action,
    next_login,
    rotate,
    run_program,
    without_notes,
)
from support.databases import SERVERS, Database, running_database
from support.marks import LONG
from support.node import new_value
from support.relay import relay

pytestmark = [pytest.mark.about("rotation", "runner"), LONG]

BOTH_STRATEGIES = pytest.mark.parametrize("users", ["single", "alternating"])


@pytest.fixture(scope="module", params=SERVERS)
def database(request: pytest.FixtureRequest) -> Iterator[Database]:
    with running_database(request.param) as started:
        yield started


def test_test_server_sets_a_password_with_percent_signs_verbatim(database: Database) -> None:
    login = database.new_user().with_changes(password="a%%b")
    database.set_password(login)
    assert database.accepts(login)


@BOTH_STRATEGIES
def test_steps_are_idempotent_and_log_no_password(database: Database, users: str) -> None:
    current = database.new_user()
    for _ in range(3):
        pending = next_login(current, users)
        assert invoke_action(database, "test", users, current, pending).startswith("Login failed: AWSPENDING")
        results = [
            without_notes(invoke_action(database, action, users, current, pending)) for action in ("set", "set", "test")
        ]
        assert results == [SET, SET_ALREADY if users == "single" else SET, WORKS]
        assert database.accepts(pending) and database.accepts(current) == (users == "alternating")
        assert not database.has_logged(pending)
        current = pending


@BOTH_STRATEGIES
def test_special_characters_in_names_and_passwords_are_escaped(database: Database, users: str) -> None:
    current = database.new_user("É'\"`\\ TO @;--")
    for _ in range(2):
        pending = next_login(current, users, "'\"`\\'); -- %s $$ é€\\")
        assert invoke_action(database, "check", users, current).startswith("Network: ")
        assert without_notes(invoke_action(database, "set", users, current, pending)) == SET
        assert database.accepts(pending)
        current = pending
    assert invoke_action(database, "check", "single", current.with_changes(dbname="dbname=shop")).startswith(
        "Login failed"
    )


def test_previous_password_is_used_if_the_current_one_was_never_set(database: Database) -> None:
    previous = database.new_user()
    current = next_login(previous, "single")
    pending = next_login(previous, "single")
    for useless in (None, "no object", database.new_user(), previous.with_changes(host="localhost")):
        assert invoke_action(database, "set", "single", current, pending, previous=useless).startswith(
            "Login failed: AWSCURRENT"
        )
    assert without_notes(invoke_action(database, "set", "single", current, pending, previous=previous)) == SET
    assert database.accepts(pending)


@BOTH_STRATEGIES
def test_no_other_user_or_server_is_touched(database: Database, users: str) -> None:
    current = database.new_user()
    other = database.new_user()
    pending = next_login(current, users)
    for action in ("set", "test"):
        assert "another user" in invoke_action(database, action, users, current, other)
        assert "another host" in invoke_action(database, action, users, current, pending.with_changes(host="localhost"))
    assert invoke_action(database, "set", users, current.with_changes(password=new_value()), pending).startswith(
        "Login failed: AWSCURRENT"
    )
    assert database.accepts(current) and database.accepts(other) and not database.accepts(pending)


def test_administrator_must_be_a_third_user_on_the_same_server(database: Database) -> None:
    current = database.new_user()
    keeper = database.administrator
    pending = next_login(current, "alternating")
    with relay(database.port) as port:
        cases = [
            (None, "is missing"),
            (keeper.with_changes(host=None), 'no "host"'),
            (keeper.with_changes(port=port), "another host"),
            (pending, "one of the two"),
        ]
        for administrator, words in cases:
            assert words in invoke_action(database, "set", "alternating", current, pending, administrator=administrator)


def test_check_changes_nothing_and_reports_what_failed(database: Database) -> None:
    current = database.new_user()
    table = "pg_authid ORDER BY 1" if database.kind == "postgresql" else "mysql.user ORDER BY 1, 2"
    before = database.sql(f"SELECT * FROM {table}")
    for users in ("single", "alternating"):
        assert "Connection: TLS, verified. Login: AWSCURRENT works. Rights: " in invoke_action(
            database, "check", users, current
        )
    assert database.sql(f"SELECT * FROM {table}") == before
    with relay(database.port, lambda: True) as port:
        for ssl in (True, False):
            assert invoke_action(database, "check", "single", current.with_changes(port=port, ssl=ssl)).startswith(
                "Connection failed"
            )
    assert invoke_action(database, "check", "single", current.with_changes(password=new_value())).startswith(
        "Login failed: AWSCURRENT"
    )
    wrong_admin = database.administrator.with_changes(password=new_value())
    assert invoke_action(database, "check", "alternating", current, administrator=wrong_admin).startswith(
        "Login failed: the administrator"
    )
    assert invoke_action(database, "check", "alternating", current, administrator=database.new_user()).startswith(
        "Rights failed"
    )


def test_tls_is_verified_and_not_dropped_when_the_secret_requires_it(database: Database, tmp_path: Path) -> None:
    current = database.new_user()
    assert "TLS, verified" in invoke_action(
        database, "check", "single", current.with_changes(ssl=None, host="localhost", port=str(database.port))
    )
    assert "not encrypted" in invoke_action(database, "check", "single", current.with_changes(ssl="False"))
    output = invoke_action(database, "check", "single", current, trust=Authority(tmp_path).file)
    assert output.startswith("Connection failed") and "--trust-file" in output
    with relay(database.port, host="127.0.0.2") as port:
        assert invoke_action(database, "check", "single", current.with_changes(host="127.0.0.2", port=port)).startswith(
            "Connection failed"
        ), "not the certificate's"
    with database.stopped():
        output = invoke_action(database, "check", "single", current)
        assert output.startswith("Network failed") and (
            database.kind != "postgresql" or "Connection refused. Is the server running" in output
        )
        database.start(tls=False)
        assert invoke_action(database, "check", "single", current).startswith("Connection failed")
        assert "not encrypted" in invoke_action(database, "check", "single", current.with_changes(ssl=None))
        # "127.1" reaches the same server, but the program does not recognize it as a loopback address.
        assert invoke_action(database, "check", "single", current.with_changes(ssl=None, host="127.1")).startswith(
            "Connection failed"
        )


def test_check_handles_a_half_finished_rotation(database: Database) -> None:
    current = database.new_user()
    pending = next_login(current, "single")
    assert "Login: AWSCURRENT works" in invoke_action(database, "check", "single", current, pending)
    assert database.accepts(current)
    database.set_password(pending)
    output = invoke_action(database, "check", "single", current, pending)
    assert "Login: AWSPENDING works" in output and "retry the rotation" in output
    assert database.accepts(pending)


def test_logins_known_to_fail_are_not_attempted(database: Database) -> None:
    def failed_logins() -> int:
        return len(re.findall(rb"password authentication failed|Connect\s+Access denied", database.log.read_bytes()))

    current = database.new_user()
    before = failed_logins()
    for users in ("alternating", "alternating", "alternating", "single"):
        current = rotate(database, users, current)
    assert failed_logins() == before
    # The same password under three labels is tried only once.
    wrong = current.with_changes(password=new_value())
    assert invoke_action(database, "set", "single", wrong, wrong, previous=wrong).startswith("Login failed")
    assert failed_logins() == before + 1
    # Here the server rejects the database name, not the password.
    assert invoke_action(
        database, "set", "single", current.with_changes(dbname="none"), next_login(current, "single"), previous=wrong
    ).startswith("Login failed")
    assert database.accepts(current)


def test_engine_specific_behaviour(database: Database) -> None:
    if database.kind == "postgresql":
        assert_both_users_own_new_tables(database)
        assert_long_names_and_trust_logins_are_refused(database)
    else:
        assert_partial_clone_is_completed(database)
        assert_replica_is_refused(database)


def assert_both_users_own_new_tables(database: Database) -> None:
    current = database.new_user()
    pending = next_login(current, "alternating")
    database.sql(f"GRANT CREATE ON SCHEMA public TO {current['username']}")
    assert without_notes(invoke_action(database, "set", "alternating", current, pending)) == SET
    database.sql("CREATE TABLE made_by_the_clone ()", login=pending)
    database.sql("DROP TABLE made_by_the_clone", login=current)
    assert without_notes(invoke_action(database, "set", "single", pending, next_login(pending, "single"))) == SET


def assert_long_names_and_trust_logins_are_refused(database: Database) -> None:
    assert "63 bytes" in invoke_action(database, "check", "alternating", database.new_user("x" * 54))
    trusted = database.login("trusted")
    database.add(trusted)
    assert "without a password" in invoke_action(database, "set", "single", trusted, next_login(trusted, "single"))


def assert_partial_clone_is_completed(database: Database) -> None:
    current = database.login("local")
    pending = next_login(current, "alternating")
    account = "local@'127.0.0.%'"
    clone = "local_clone@'127.0.0.%'"
    is_mariadb = database.engine == "mariadb"
    database.sql(
        f"CREATE USER {account} IDENTIFIED BY '{current['password']}' REQUIRE SSL WITH MAX_USER_CONNECTIONS 7",
        "CREATE ROLE clerk",
        f"GRANT SELECT ON shop.* TO {account} WITH GRANT OPTION",
        f"GRANT INSERT ON `to TO be`.* TO {account}",
        f"GRANT clerk TO {account}",
        f"SET DEFAULT ROLE clerk {'FOR' if is_mariadb else 'TO'} {account}",
        "GRANT clerk TO keeper WITH ADMIN OPTION",
        "GRANT UPDATE ON mysql.* TO keeper",
    )
    for action in ("check", "set"):
        assert invoke_action(database, action, "alternating", current, pending).startswith("Rights failed")
    database.sql("GRANT INSERT ON `to TO be`.* TO keeper WITH GRANT OPTION")
    assert without_notes(invoke_action(database, "set", "alternating", current, pending)) == SET

    def grants(name: str) -> set:
        return {
            line.replace("_clone", "").partition(" IDENTIFIED")[0]
            for (line,) in database.sql(f"SHOW GRANTS FOR {name}")
        }

    assert grants(clone) == grants(account)
    assert database.sql("SELECT ssl_type, max_user_connections FROM mysql.user WHERE user = 'local_clone'") == [
        ("ANY", 7)
    ]
    assert "clerk" in database.sql("SELECT CURRENT_ROLE()", login=pending)[0][0]
    database.sql("REVOKE UPDATE ON mysql.* FROM keeper")


def assert_replica_is_refused(database: Database) -> None:
    current = database.new_user()
    database.sql("SET GLOBAL read_only = 1")
    output = invoke_action(database, "check", "single", current)
    database.sql("SET GLOBAL read_only = 0")
    assert "read-only" in output


def test_invalid_secret_field_is_named_in_the_error(database: Database) -> None:
    current = database.new_user()
    wrong = {
        "engine": [None, "oracle"],
        "host": [None, "", str(database.folder), "127.0.0.1,localhost"],
        "port": [0, 65536, "many", 1.5, True],
        "username": [None, 7, "a\0b"],
        "password": [None, "", new_value("\0")],
        "dbname": [[]],
        "ssl": ["perhaps", 1],
        "password_encryption": ["plain", True],
    }
    for key, values in wrong.items():
        for value in values:
            output = invoke_action(database, "check", "single", current.with_changes(**{key: value}))
            assert output.startswith("The secret cannot be rotated") and f'"{key}"' in output


def test_malformed_request_is_rejected_without_being_quoted() -> None:
    for text in ("", "[]", new_value(), json.dumps({"engine": new_value()}), "[" * 100_000, " " * 3_000_000):
        assert run_program(text).startswith("The request is wrong")
