"""conclave-database on its own: an administrator of personal logins who lacks a right learns which, in time."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from support.databases import SERVERS, START_SECONDS, Database, PostgreSQL, PostgreSQL18, running_database, servers
from support.marks import LONG
from support.node import new_value
from support.personal_logins import Session, is_refused, new_user_name, prepared_database
from support.personal_steps import PersonalLogin, advised_statements

pytestmark = [pytest.mark.about("rotation", "runner"), LONG]

# Each takes away one right that the guide gives.
REVOCATIONS = {
    "postgres": ["ALTER ROLE keeper NOCREATEROLE"],
    "postgres18": [
        "ALTER ROLE keeper NOCREATEROLE",
        "REVOKE {user} FROM keeper CASCADE",
        "REVOKE ADMIN OPTION FOR readers FROM keeper CASCADE",
    ],
    "mysql": [
        *(f"REVOKE {right} ON *.* FROM keeper" for right in ("CREATE USER", "PROCESS", "CONNECTION_ADMIN")),
        "REVOKE SELECT ON mysql.* FROM keeper",
        *(f"REVOKE {right} ON `conclave-logins`.* FROM keeper" for right in ("CREATE", "GRANT OPTION")),
        "REVOKE readers FROM keeper",
    ],
    "mariadb": [
        *(f"REVOKE {right} ON *.* FROM keeper" for right in ("CREATE USER", "PROCESS", "CONNECTION ADMIN")),
        *(f"REVOKE {right} ON mysql.* FROM keeper" for right in ("SELECT", "UPDATE")),
        *(f"REVOKE {right} ON `conclave-logins`.* FROM keeper" for right in ("CREATE", "GRANT OPTION")),
        "REVOKE readers FROM keeper",
    ],
}


def next_login(person: PersonalLogin) -> dict:
    return person.login.with_changes(password=new_value())


@pytest.mark.parametrize("server", SERVERS)
def test_each_missing_right_gets_a_statement_that_repairs_it(server: type[Database]) -> None:
    with prepared_database(server) as database:
        person = PersonalLogin(database).rotate()
        revocations = [statement.format(user=person.user) for statement in REVOCATIONS[database.name]]
        for statements in (*([statement] for statement in revocations), revocations):
            with Session(database, person.login) as session:
                database.sql(*statements)
                advice = advised_statements(person.invoke("check"))
                assert len(advice) == len(statements), advice
                # A rotation does not need every right every time.
                message = person.invoke("set", next_login(person))
                assert message.startswith("The new password") or advised_statements(message) == advice
                database.sql(*advice)
                assert person.rotate().remaining_sessions is None and not session.is_open()


@pytest.mark.parametrize("server", servers(PostgreSQL18))
def test_new_administrator_is_told_to_take_over_each_user(server: type[Database]) -> None:
    with prepared_database(server) as database:
        person = PersonalLogin(database).rotate()
        name = new_user_name()
        database.administrator = database.login(name)
        database.sql(
            f"CREATE ROLE {name} LOGIN CREATEROLE PASSWORD '{database.administrator['password']}'",
            f"GRANT readers TO {name} WITH ADMIN OPTION",
        )
        advice = [f'GRANT "{person.user}" TO {name} WITH ADMIN OPTION']
        with Session(database, person.login) as session:
            for action in ("check", "set", "revoke"):
                assert advised_statements(person.invoke(action)) == advice
            database.sql(f"GRANT pg_signal_backend TO {name}")
            assert advised_statements(person.invoke("set")) == advice and not session.is_open()
        database.sql(*advice)
        person.rotate()


@contextmanager
def upgraded(old: PostgreSQL) -> Iterator[Database]:
    """Stops the server, and runs pg_upgrade to PostgreSQL 18."""

    class Upgraded(PostgreSQL18):
        _own_database = "shop"

        def set_up(self) -> None:
            options = ("--no-sync", "--username=postgres")
            initdb = self.spawn(self.program("initdb"), *options, "--encoding=UTF8", "--no-data-checksums", self.data)
            assert initdb.wait(START_SECONDS) == 0
            old_programs = old.program("pg_ctl").removesuffix("/pg_ctl")
            self.administrator = old.administrator.with_changes(port=self.port)
            # pg_upgrade's own servers listen only on sockets in its working folder.
            self.initialise(self.program("pg_upgrade"), *options, "-b", old_programs, "-d", old.data, "-D", self.data)

    old.stop()
    with running_database(Upgraded) as new:
        yield new


@pytest.mark.real
def test_users_survive_an_upgrade_from_postgresql_15() -> None:
    with prepared_database(PostgreSQL) as old:
        if int(old.sql("SHOW server_version_num")[0][0]) >= 160000:
            pytest.skip("this test needs PostgreSQL 15 as the system's server, as on Debian 12")
        new_user, repaired, left_behind = people = [PersonalLogin(old).rotate() for _ in range(3)]
        # Release 0.12.0 made the administrator a plain member.
        old.sql(f"REVOKE ADMIN OPTION FOR {repaired.user}, {left_behind.user} FROM keeper")
        repaired.rotate()
        with upgraded(old) as database:
            for person in people:
                person.database, person.login = database, person.login.with_changes(port=database.port)
            for person in (new_user, repaired):
                with Session(database, person.login) as session:
                    assert person.rotate().remaining_sessions is None and not session.is_open()

            advice = [f'GRANT "{left_behind.user}" TO keeper WITH ADMIN OPTION']
            with Session(database, left_behind.login) as session:
                own = session.change_password()
                assert advised_statements(left_behind.invoke("check")) == advice and session.is_open()
                assert advised_statements(left_behind.invoke("set")) == advice
                assert not session.is_open() and is_refused(database, own) and is_refused(database, session.login)
            database.sql(*advice)
            assert left_behind.rotate().remaining_sessions is None
