"""conclave-database on its own: which sessions a personal login's rotation ends, and when it can prove that."""

from __future__ import annotations

import socket
import struct
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from support.databases import (
    SERVERS,
    Database,
    MariaDB,
    MariaDBWithoutPerformanceSchema,
    MySQL,
    PostgreSQL,
    PostgreSQL18,
    running_database,
    servers,
)
from support.marks import LONG
from support.personal_logins import Session, is_refused, prepared_database, streaming_replica
from support.personal_steps import PersonalLogin, advised_statements
from support.session_activities import (
    ACTIVITIES,
    SECONDS,
    SESSION_SERVERS,
    STORED_CODE,
    Activity,
    BusySessions,
    database_with_stored_code,
    hides_logins,
)
from support.waiting import wait_for

pytestmark = [pytest.mark.about("rotation", "runner"), LONG]

REPLICAS = "the server has replicas"


def only(*chosen: type[Database]) -> pytest.MarkDecorator:
    return pytest.mark.parametrize("database", servers(*chosen), indirect=True)


@pytest.fixture(scope="module", params=SESSION_SERVERS)
def database(request: pytest.FixtureRequest) -> Iterator[Database]:
    with database_with_stored_code(request.param) as started:
        yield started


def test_sessions_of_other_logins_stay_even_in_the_persons_routine(database: Database) -> None:
    person, colleague = PersonalLogin(database).rotate(), PersonalLogin(database).rotate()
    routine = f"by_{person.user}"
    if database.kind == "postgresql":
        database.sql(
            f"CREATE FUNCTION {routine}() RETURNS int SECURITY DEFINER LANGUAGE sql AS 'SELECT 1 FROM pg_sleep(600)'",
            f"ALTER FUNCTION {routine} OWNER TO {person.user}",
        )
    else:
        database.sql(
            f"CREATE DEFINER = {person.user} FUNCTION shop.{routine}() RETURNS int NO SQL RETURN SLEEP(600)",
            f"GRANT EXECUTE ON FUNCTION shop.{routine} TO {person.user}",
        )
    activities = (*ACTIVITIES[:-1], Activity("the person's routine", long_statement=f"SELECT {routine}()"))
    with BusySessions(database, colleague.login, activities) as sessions:
        person.rotate()
        assert sessions.remaining() == {activity.name for activity in activities}
    assert bool(person.remaining_sessions) == hides_logins(database)


@only(MariaDBWithoutPerformanceSchema)
def test_hidden_session_is_ended_once_it_leaves_the_routine(database: Database) -> None:
    person = PersonalLogin(database).rotate()
    database.sql("CREATE PROCEDURE shop.await_release() DO GET_LOCK('held', 600)")
    waiting = "SELECT 1 FROM information_schema.processlist WHERE state = 'User lock'"
    is_locked = f"SELECT 1 FROM mysql.global_priv WHERE user = '{person.user}' AND priv LIKE '%locked\":true%'"
    with ThreadPoolExecutor(2) as pool, Session(database, person.login) as session:
        with Session(database, database.new_user()) as holder:
            holder.run("DO GET_LOCK('held', 0)")
            call = pool.submit(session.run, "CALL await_release()")
            wait_for(lambda: database.sql(waiting), SECONDS, "the procedure")
            step = pool.submit(person.invoke, "set")
            wait_for(lambda: database.sql(is_locked), SECONDS, "the user's lock")
        step.result()
        call.exception(SECONDS)
        assert not session.is_open()
    assert "Start the server with performance_schema=ON" in person.result["remainingSessions"]


@only(MariaDB, MySQL)
def test_administrator_without_the_performance_schema_gets_a_grant_that_works(database: Database) -> None:
    person = PersonalLogin(database).rotate()
    database.sql("REVOKE SELECT ON performance_schema.threads FROM keeper")
    with BusySessions(database, person.login) as sessions:
        person.invoke("check")
        reason = person.result["remainingSessions"]
        assert person.rotate().remaining_sessions == reason and sessions.remaining() == STORED_CODE
        database.sql(*advised_statements(reason))
        assert person.rotate().remaining_sessions is None
        sessions.assert_ended("")


class MySQLWithoutInstruments(MySQL):
    name = "mysql-no-instruments"
    options = ("--performance-schema-instrument=%=OFF", "--performance-schema-consumer-global-instrumentation=OFF")


class MariaDBWithThreadPool(MariaDB):
    name = "mariadb-thread-pool"
    options = (*MariaDB.options, "--performance-schema-instrument=%=OFF", "--thread-handling=pool-of-threads")


@pytest.mark.parametrize("server", servers(MariaDBWithThreadPool, MySQLWithoutInstruments))
def test_disabled_instruments_hide_no_session(server: type[Database]) -> None:
    with database_with_stored_code(server) as database:
        person = PersonalLogin(database).rotate()
        with BusySessions(database, person.login) as sessions:
            assert person.rotate().remaining_sessions is None
            sessions.assert_ended("")


class MariaDBWithoutThreadRows(MariaDB):
    name = "mariadb-no-thread-rows"
    options = (*MariaDB.options, "--performance-schema-max-thread-instances=0")


def test_performance_schema_without_room_for_sessions_proves_nothing() -> None:
    with prepared_database(MariaDBWithoutThreadRows) as database:
        assert "performance_schema_max_thread_instances" in PersonalLogin(database).rotate().remaining_sessions


@pytest.mark.parametrize("database", SERVERS, indirect=True)
def test_login_that_stalls_is_reported_until_it_is_gone(database: Database) -> None:
    person = PersonalLogin(database).rotate()
    if database.kind == "mysql":
        database.sql("SET GLOBAL connect_timeout = 600")
    with socket.create_connection(("127.0.0.1", database.port)) as connection:
        if database.kind == "postgresql":
            startup = struct.pack("!I", 3 << 16) + f"user\0{person.user}\0database\0shop\0\0".encode()
            connection.sendall(struct.pack("!I", len(startup) + 4) + startup)
        # The server now waits for a proof of the password.
        assert connection.recv(1000)
        assert "has not shown who has opened these connections" in person.rotate().remaining_sessions
    assert person.rotate().remaining_sessions is None


@only(PostgreSQL, PostgreSQL18)
def test_login_that_begins_under_the_lock_finds_no_old_password(database: Database) -> None:
    person = PersonalLogin(database).rotate()
    assert "is locked" in person.invoke("revoke")
    # Stands for the end of setSecret, which such a login can outlast.
    database.sql(f"ALTER ROLE {person.user} LOGIN")
    assert is_refused(database, person.login)


@only(PostgreSQL, PostgreSQL18)
def test_replica_of_postgresql_is_reported_even_while_it_is_away(database: PostgreSQL) -> None:
    person = PersonalLogin(database).rotate()
    with streaming_replica(database) as replica, Session(replica, person.login) as session:
        person.invoke("check")
        assert REPLICAS in person.result["remainingSessions"]
        assert REPLICAS in person.rotate().remaining_sessions and session.is_open()
    database.sql("SELECT pg_create_physical_replication_slot('away')")
    assert REPLICAS in person.rotate().remaining_sessions
    database.sql("SELECT pg_drop_replication_slot('away')")
    assert person.rotate().remaining_sessions is None


class MariaDBPrimary(MariaDBWithoutPerformanceSchema):
    options = ("--log-bin=binlog", "--server-id=2")


def test_replica_of_mariadb_is_reported_beside_hidden_sessions() -> None:
    with prepared_database(MariaDBPrimary) as primary, running_database(MariaDB) as replica:
        primary.sql("CREATE USER copier", "GRANT REPLICATION SLAVE ON *.* TO copier")
        ((file, position, *_),) = primary.sql("SHOW MASTER STATUS")
        replica.sql(
            f"CHANGE MASTER TO master_host = '127.0.0.1', master_port = {primary.port}, master_user = 'copier', "
            f"master_log_file = '{file}', master_log_pos = {position}",
            "START SLAVE IO_THREAD",
        )
        wait_for(lambda: primary.sql("SHOW SLAVE HOSTS"), SECONDS, "the replica")
        reason = PersonalLogin(primary).rotate().remaining_sessions
    assert REPLICAS in reason and "performance_schema=ON" in reason


@only(MySQL)
def test_member_of_a_replication_group_is_reported(database: Database) -> None:
    database.sql("INSTALL PLUGIN group_replication SONAME 'group_replication.so'")
    try:
        assert PersonalLogin(database).rotate().remaining_sessions is None
        database.sql("SET GLOBAL group_replication_group_name = UUID()")
        assert REPLICAS in PersonalLogin(database).rotate().remaining_sessions
    finally:
        database.sql("UNINSTALL PLUGIN group_replication")


@only(MariaDB, MySQL)
def test_user_with_a_narrowed_host_loses_every_session(database: Database) -> None:
    person = PersonalLogin(database).rotate()
    database.sql(f"RENAME USER {person.user} TO {person.user}@'127.0.0.1'")
    with BusySessions(database, person.rotate().login) as sessions:
        assert person.rotate().remaining_sessions is None
        sessions.assert_ended("")
