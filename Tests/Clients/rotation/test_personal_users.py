"""conclave-database on its own, against real servers: the user of a personal login, and the guards around it."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from itertools import count

import pytest

from support.databases import ERRORS, SERVERS, Database, MariaDB, MySQL, PostgreSQL, PostgreSQL18, servers
from support.marks import LONG
from support.node import new_value
from support.personal_logins import Session, is_refused, new_user_name, prepared_database
from support.personal_steps import SET, PersonalLogin
from support.pgbouncer import pgbouncer
from support.relay import relay
from support.waiting import wait_for

pytestmark = [pytest.mark.about("rotation", "runner"), LONG]

FOREIGN = "was not created for this secret"

only_postgresql = pytest.mark.parametrize("database", servers(PostgreSQL, PostgreSQL18), indirect=True)
only_mysql = pytest.mark.parametrize("database", servers(MariaDB, MySQL), indirect=True)


@pytest.fixture(scope="module", params=SERVERS)
def database(request: pytest.FixtureRequest) -> Iterator[Database]:
    with prepared_database(request.param) as started:
        yield started


def user_names(database: Database) -> set[str]:
    query = "SELECT rolname FROM pg_roles" if database.kind == "postgresql" else "SELECT user FROM mysql.user"
    return {name for (name,) in database.sql(query)}


def test_rotation_ends_the_sessions_and_any_password_of_its_user_alone(database: Database) -> None:
    person, colleague = PersonalLogin(database).rotate(), PersonalLogin(database).rotate()
    with Session(database, person.login) as session, Session(database, colleague.login) as other:
        own = session.change_password()
        assert person.invoke("check").startswith("Network: ") and session.is_open()
        person.rotate()
        assert not session.is_open() and other.is_open()
    assert is_refused(database, own)
    assert person.invoke("set") == SET and database.accepts(person.login)
    assert not database.has_logged(person.login)


@pytest.mark.parametrize("is_new", [True, False], ids=["creation", "rotation"])
def test_step_that_is_cut_before_any_change_can_be_repeated(database: Database, is_new: bool) -> None:
    changes = (b"CREATE ", b"ALTER ", b"GRANT ", b"COMMENT ON", b"RENAME ", b"DROP ", b"COMMIT")
    for allowed in count():
        person = PersonalLogin(database) if is_new else PersonalLogin(database).rotate()
        sent = count()

        def drops(data: bytes, allowed: int = allowed, sent: Iterator[int] = sent) -> bool:
            is_change = any(word in data for word in changes) and b"SHOW " not in data
            return is_change and next(sent) == allowed

        with relay(database.port, drops=drops) as port:
            pending, administrator = (
                login.with_changes(port=port, ssl=False) for login in (person.login, database.administrator)
            )
            message = person.invoke("set", pending, administrator=administrator)
        person.rotate()
        if message == SET:
            break
        assert message.startswith("Connection failed")
    assert allowed > 5


def test_check_creates_nothing(database: Database) -> None:
    before = user_names(database)
    assert PersonalLogin(database).invoke("check").startswith("Network: ")
    assert user_names(database) == before


def test_names_stay_text(database: Database) -> None:
    role = new_user_name("'\"`;--")
    quoted = '"' + role.replace('"', '""') + '"' if database.kind == "postgresql" else f"`{role.replace('`', '``')}`"
    table = "orders" if database.kind == "postgresql" else "shop.orders"
    database.sql(
        f"CREATE ROLE {quoted}", f"GRANT SELECT ON {table} TO {quoted}", f"GRANT {quoted} TO keeper WITH ADMIN OPTION"
    )
    person = PersonalLogin(database, new_user_name("É'\"`\\@%;--"), role).rotate()
    with Session(database, person.login) as session:
        person.rotate()
        assert not session.is_open()


def test_user_without_this_secrets_mark_is_left_alone(database: Database) -> None:
    logins = [database.new_user(), PersonalLogin(database).rotate().login]
    for login in logins:
        with Session(database, login) as session:
            for action in ("check", "set", "test"):
                assert FOREIGN in PersonalLogin(database, login["username"]).invoke(action)
            assert session.is_open() and database.accepts(login)
    for name in ("keeper", "readers"):
        assert FOREIGN in PersonalLogin(database, name).invoke("set")
    too_long = "a" * 64 if database.kind == "postgresql" else "system user"
    assert PersonalLogin(database, too_long).invoke("set").startswith("The secret cannot be rotated")


def test_user_that_was_created_again_by_hand_has_no_mark(database: Database) -> None:
    person = PersonalLogin(database).rotate()
    database.sql(f"DROP USER {person.user}")
    database.add(person.login)
    assert FOREIGN in person.invoke("set", person.login.with_changes(password=new_value()))
    assert database.accepts(person.login)


def test_person_cannot_remove_the_mark_or_the_lock(database: Database) -> None:
    person = PersonalLogin(database).rotate()
    user = person.user
    if database.kind == "postgresql":
        statements = [f"COMMENT ON ROLE {user} IS NULL", f"ALTER ROLE {user} RENAME TO x", f"ALTER ROLE {user} LOGIN"]
    else:
        ((table,),) = database.sql(f"SELECT table_name FROM mysql.tables_priv WHERE user = '{user}'")
        statements = [
            f"RENAME USER {user} TO x",
            f"REVOKE CREATE ON `conclave-logins`.`{table}` FROM {user}",
            f"REVOKE ALL PRIVILEGES, GRANT OPTION FROM {user}",
            f"GRANT CREATE ON `conclave-logins`.`{table}` TO keeper",
            "CREATE DATABASE `conclave-logins`",
        ]
        for account in (user, "CURRENT_USER()", "USER()"):
            statements += [f"ALTER USER {account} {prefix}ACCOUNT UNLOCK" for prefix in ("", "IDENTIFIED BY 'x' ")]
    with Session(database, person.login) as session:
        for statement in statements:
            with pytest.raises(ERRORS):
                session.run(statement)
                pytest.fail(statement)


@pytest.mark.parametrize("change", [{"username": "other"}, {"host": "localhost"}, {"port": 1}, {"ssl": "maybe"}])
def test_edited_secret_cannot_keep_the_access_open(database: Database, change: dict) -> None:
    person = PersonalLogin(database).rotate()
    before = user_names(database)
    with Session(database, person.login) as session:
        message = person.invoke("set", person.login.with_changes(**change))
        assert message.startswith("The secret cannot be rotated")
        assert message.endswith(f". The user '{person.user}' is locked until a rotation succeeds.")
        assert not session.is_open() and is_refused(database, person.login)
    person.rotate()
    assert user_names(database) == before


def test_login_before_any_statement_of_the_step_does_not_survive_it(database: Database) -> None:
    person = PersonalLogin(database).rotate()
    old, person.login = person.login, person.login.with_changes(password=new_value())
    sessions: list[Session] = []
    with ExitStack() as stack:

        def log_in_first(_: bytes) -> bool:
            with suppress(*ERRORS):
                sessions.append(stack.push(Session(database, old)))
            return False

        with relay(database.port, drops=log_in_first) as port:
            pending, administrator = (
                login.with_changes(port=port, ssl=False) for login in (person.login, database.administrator)
            )
            assert person.invoke("set", pending, administrator=administrator) == SET
        assert len(sessions) > 3 and not any(session.is_open() for session in sessions)
    assert database.accepts(person.login) and is_refused(database, old)


def test_session_that_keeps_changing_its_password_loses(database: Database) -> None:
    person = PersonalLogin(database).rotate()
    with Session(database, person.login) as session:
        own = session.change_password()
    has_started, is_done = threading.Event(), threading.Event()

    def keep_changing() -> None:
        while not is_done.is_set():
            with suppress(*ERRORS, AssertionError), Session(database, own) as session:
                while not is_done.is_set():
                    session.change_password(own["password"])
                    has_started.set()

    person.login = person.login.with_changes(password=new_value())
    with ThreadPoolExecutor(1) as pool:
        changer = pool.submit(keep_changing)
        try:
            assert has_started.wait(30)
            # The cluster retries a rotation that has lost the race for the lock, or against a login in mid-handshake.
            assert any(
                person.invoke("set") == SET and person.invoke("test") == "The new password works." for _ in range(10)
            )
            assert database.accepts(person.login) and is_refused(database, own)
        finally:
            is_done.set()
        changer.result()


@only_postgresql
def test_person_cannot_hold_the_rotation_with_a_transaction_or_a_setting(database: Database) -> None:
    person = PersonalLogin(database).rotate()
    with Session(database, person.login) as session:
        session.run("ALTER ROLE CURRENT_USER SET local_preload_libraries = 'missing'")
        session.run("BEGIN")
        session.change_password()
        assert person.invoke("set") == SET and not session.is_open()
    assert "Note: the runner could not log in" in person.invoke("test")


def new_role(database: Database, privileges: str) -> str:
    """Creates a role of MySQL or MariaDB that the administrator may grant."""
    role = new_user_name()
    database.sql(f"CREATE ROLE {role}", f"GRANT {privileges} TO {role}", f"GRANT {role} TO keeper WITH ADMIN OPTION")
    return role


@only_mysql
def test_query_on_the_table_of_accounts_cannot_hold_the_rotation(database: Database) -> None:
    role = new_role(database, "SELECT ON *.*")
    person, colleague = (PersonalLogin(database, role=role).rotate() for _ in range(2))
    query = f"SELECT SLEEP(100) FROM mysql.{'global_priv' if database.engine == 'mariadb' else 'user'}"
    for holder in (person, colleague):
        with ThreadPoolExecutor(1) as pool, Session(database, holder.login) as session:
            sleeper = pool.submit(session.run, query)
            running = f"SELECT id FROM information_schema.processlist WHERE info = '{query}' AND state = 'User sleep'"
            ((thread,),) = wait_for(lambda running=running: database.sql(running), 30, "the query")
            message = person.invoke("set")
            if holder is colleague:
                database.sql(f"KILL {thread}")
            assert isinstance(sleeper.exception(30), ERRORS)
        # On MariaDB, somebody else's query fails the step, which the cluster retries.
        assert message == SET or (holder is colleague and message.startswith("Rights failed"))


@only_mysql
def test_event_cannot_bring_back_a_password(database: Database) -> None:
    database.sql("SET GLOBAL event_scheduler = ON")
    person = PersonalLogin(database, role=new_role(database, "ALL ON shop.*")).rotate()
    own = person.login.with_changes(password="Mine-12345")
    password = "PASSWORD('Mine-12345')" if database.engine == "mariadb" else "'Mine-12345'"
    with Session(database, person.login) as session:
        session.run(f"CREATE EVENT {person.user} ON SCHEDULE EVERY 1 SECOND DO SET PASSWORD = {password}")
    runs: set[str] = set()

    def has_run_again() -> bool:
        query = f"SELECT last_executed FROM information_schema.events WHERE event_name = '{person.user}'"
        runs.add(str(database.sql(query)))
        return len(runs) > 2

    try:
        person.rotate()
        wait_for(has_run_again, 60, "the event", every=0.2)
        assert is_refused(database, own) and database.accepts(person.login)
    finally:
        database.sql(f"DROP EVENT shop.{person.user}")


@pytest.mark.real
@only_postgresql
def test_pooler_is_refused(database: Database) -> None:
    person, superuser = PersonalLogin(database).rotate(), database.new_user()
    database.sql(f"ALTER ROLE {superuser['username']} SUPERUSER")
    with pgbouncer(database, superuser, database.new_user()) as port:
        pending, administrator = (
            login.with_changes(port=port, ssl=False) for login in (person.login, database.administrator)
        )
        for action in ("check", "set", "test"):
            assert "names a pooler" in person.invoke(action, pending, administrator=administrator)
    assert is_refused(database, person.login)
    person.rotate()


def test_lock_that_was_set_by_hand_stays(database: Database) -> None:
    person = PersonalLogin(database).rotate()
    database.sql(f"ALTER USER {person.user} {'NOLOGIN' if database.kind == 'postgresql' else 'ACCOUNT LOCK'}")
    assert "stays locked" in person.invoke("set")
    assert person.invoke("test").startswith("The new password is set.") and is_refused(database, person.login)


def test_user_keeps_only_the_functions_role(database: Database) -> None:
    person, role = PersonalLogin(database).rotate(), new_user_name()
    database.sql(f"CREATE ROLE {role}", f"GRANT {role} TO keeper WITH ADMIN OPTION")
    assert "has lost the roles that MEMBER_OF does not name: readers" in person.invoke("set", role=role)
    with pytest.raises(ERRORS, match="denied"):
        database.sql("SELECT item FROM orders", login=person.login)


UNSAFE_ROLES = {
    "postgresql": [
        *(f"ALTER ROLE {{}} {power}" for power in ("LOGIN", "SUPERUSER", "CREATEROLE", "REPLICATION")),
        *(f"GRANT {role} TO {{}}" for role in ("keeper", "pg_signal_backend", "pg_execute_server_program")),
        "GRANT readers TO {} WITH ADMIN OPTION",
    ],
    "mysql": [
        *(f"GRANT {power} TO {{}}" for power in ("CREATE USER ON *.*", "ALL ON *.*", "UPDATE ON mysql.*")),
        "GRANT SELECT ON shop.* TO {} WITH GRANT OPTION",
        "GRANT readers TO {} WITH ADMIN OPTION",
    ],
}


def test_role_that_could_keep_the_access_is_refused(database: Database) -> None:
    for statement in UNSAFE_ROLES[database.kind]:
        inner, outer = new_user_name(), new_user_name()
        database.sql(
            f"CREATE ROLE {inner}", f"CREATE ROLE {outer}", f"GRANT {inner} TO {outer}", statement.format(inner)
        )
        for role, action in ((inner, "check"), (outer, "set")):
            person = PersonalLogin(database, role=role)
            assert "could keep their access" in person.invoke(action), statement
            assert person.user not in user_names(database)
    assert "has no role" in PersonalLogin(database, role="missing").invoke("check")
    application = database.new_user()["username"]
    refusal = "has no role" if database.engine == "mariadb" else "can log in"
    assert refusal in PersonalLogin(database, role=application).invoke("set")


def test_check_names_the_right_that_the_administrator_lacks(database: Database) -> None:
    person, role = PersonalLogin(database).rotate(), new_user_name()
    database.sql(f"CREATE ROLE {role}")
    # Before PostgreSQL 16, CREATEROLE may grant any role.
    if database.kind == "mysql" or int(database.sql("SHOW server_version_num")[0][0]) >= 160000:
        assert "WITH ADMIN OPTION" in person.invoke("check", role=role)
    if database.kind == "postgresql":
        return
    for privilege in ("PROCESS", "CONNECTION ADMIN" if database.engine == "mariadb" else "CONNECTION_ADMIN"):
        with Session(database, person.login):
            database.sql(f"REVOKE {privilege} ON *.* FROM keeper")
            try:
                assert f"Grant it {privilege} ON" in person.invoke("check")
                assert person.invoke("set").startswith("Rights failed")
            finally:
                database.sql(f"GRANT {privilege} ON *.* TO keeper")
        person.rotate()


@only_postgresql
def test_password_that_the_server_does_not_ask_for_fails_the_test(database: Database) -> None:
    person = PersonalLogin(database, "trusted")
    assert person.invoke("set") == SET and "without a password" in person.invoke("test")
