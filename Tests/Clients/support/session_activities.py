"""What a database session can be doing when its access ends. All activities run at once, so one rotation meets them
all.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from typing import NamedTuple

from support.databases import ERRORS, SERVERS, Database, Login, MariaDBWithoutPerformanceSchema, servers
from support.node import new_value
from support.personal_logins import Session, is_refused, prepared_database
from support.waiting import wait_for

SESSION_SERVERS = SERVERS + servers(MariaDBWithoutPerformanceSchema)
SECONDS = 60
# Keeps several sessions that change their passwords from taking the whole processor.
PASSWORD_PACE_SECONDS = 0.02


class Activity(NamedTuple):
    name: str
    # Statements that return at once.
    preparation: tuple[str, ...] = ()
    # A statement that runs until the session ends.
    long_statement: str | None = None
    is_stored_code: bool = False


PASSWORD_CHANGES = Activity("changing its password")
ACTIVITIES = (
    Activity("idle"),
    Activity("in a transaction", ("BEGIN", "SELECT item FROM orders")),
    Activity("a query", long_statement="SELECT {sleep}"),
    Activity("a view", long_statement="SELECT * FROM report", is_stored_code=True),
    Activity("a function", long_statement="SELECT slow_total()", is_stored_code=True),
    Activity("a procedure", long_statement="CALL linger()", is_stored_code=True),
    Activity("a trigger", long_statement="INSERT INTO visits VALUES (1)", is_stored_code=True),
    Activity("another role", ("SET ROLE {role}",), "SELECT {sleep}"),
    PASSWORD_CHANGES,
)
STORED_CODE = {activity.name for activity in ACTIVITIES if activity.is_stored_code}


class Dialect(NamedTuple):
    # The application's own code, which runs as the superuser who has defined it.
    objects: tuple[str, ...]
    placeholders: dict[str, str]
    own_id: str
    # Lists each connection's ID, and whether it sleeps.
    connections: str
    terminate: str


DIALECTS = {
    "postgresql": Dialect(
        objects=(
            "CREATE FUNCTION slow_total() RETURNS int SECURITY DEFINER LANGUAGE sql AS 'SELECT 1 FROM pg_sleep(600)'",
            "CREATE VIEW report AS SELECT slow_total()",
            "CREATE PROCEDURE linger() SECURITY DEFINER LANGUAGE sql AS 'SELECT slow_total()'",
            "CREATE TABLE visits (n int)",
            "CREATE FUNCTION visit() RETURNS trigger SECURITY DEFINER LANGUAGE plpgsql "
            "AS 'BEGIN PERFORM slow_total(); RETURN NEW; END'",
            "CREATE TRIGGER visit BEFORE INSERT ON visits FOR EACH ROW EXECUTE FUNCTION visit()",
            "GRANT SELECT, INSERT ON report, visits TO readers",
        ),
        placeholders={"sleep": "pg_sleep(600)", "role": "readers"},
        own_id="SELECT pg_backend_pid()",
        connections="SELECT pid, wait_event = 'PgSleep' FROM pg_stat_activity",
        terminate="SELECT pg_terminate_backend({})",
    ),
    "mysql": Dialect(
        objects=(
            "USE shop",
            "CREATE FUNCTION slow_total() RETURNS int DETERMINISTIC RETURN SLEEP(600)",
            "CREATE VIEW report AS SELECT slow_total()",
            "CREATE PROCEDURE linger() DO SLEEP(600)",
            "CREATE TABLE visits (n int)",
            "CREATE TRIGGER visit BEFORE INSERT ON visits FOR EACH ROW SET NEW.n = SLEEP(600)",
            "GRANT EXECUTE, INSERT ON shop.* TO readers",
        ),
        placeholders={"sleep": "SLEEP(600)", "role": "NONE"},
        own_id="SELECT CONNECTION_ID()",
        connections="SELECT id, state = 'User sleep' FROM information_schema.processlist",
        terminate="KILL {}",
    ),
}


@contextmanager
def database_with_stored_code(server: type[Database]) -> Iterator[Database]:
    with prepared_database(server) as database:
        database.sql(*DIALECTS[database.kind].objects)
        yield database


def hides_logins(database: Database) -> bool:
    return isinstance(database, MariaDBWithoutPerformanceSchema)


def says_sessions_may_remain(report: str) -> bool:
    return "open sessions may remain" in " ".join(report.lower().split())


class BusySessions:
    """One session of a login for each activity. Leaving the context ends those that are left."""

    def __init__(self, database: Database, login: Login, activities: Sequence[Activity] = ACTIVITIES) -> None:
        self.database = database
        self.dialect = DIALECTS[database.kind]
        self.activities = activities
        # The login as it was read, and with the password that one session keeps setting.
        self.login = login
        self.own_login = login.with_changes(password=new_value())
        self.ids: dict[str, int] = {}
        self._threads: list[threading.Thread] = []
        self._stack = ExitStack()

    def __enter__(self) -> BusySessions:
        with self._stack as stack:
            sessions = [stack.enter_context(Session(self.database, self.login)) for _ in self.activities]
            stack.callback(self._end)
            for activity, session in zip(self.activities, sessions):
                self._start(activity, session)
            sleepers = {self.ids[activity.name] for activity in self.activities if activity.long_statement}
            wait_for(lambda: all(map(self._connections().get, sleepers)), SECONDS, "the long statements")
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()

    def remaining(self) -> set[str]:
        """The activities whose sessions the server has at this moment."""
        connections = self._connections()
        return {name for name, connection in self.ids.items() if connection in connections}

    def assert_ended(self, report: str) -> None:
        """Asserts that no password of the person works, and that `report` tells the truth about their sessions."""
        may_remain = says_sessions_may_remain(report)
        assert may_remain == hides_logins(self.database), report
        assert self.remaining() == (STORED_CODE if may_remain else set())
        assert is_refused(self.database, self.login) and is_refused(self.database, self.own_login)

    def _connections(self) -> dict[int, bool]:
        return dict(self.database.sql(self.dialect.connections))

    def _start(self, activity: Activity, session: Session) -> None:
        cursor = session.connection.cursor()
        cursor.execute(self.dialect.own_id)
        self.ids[activity.name] = cursor.fetchone()[0]
        for statement in activity.preparation:
            session.run(statement.format_map(self.dialect.placeholders))
        if activity is PASSWORD_CHANGES:
            session.login = session.change_password(self.own_login["password"])

        def work() -> None:
            with suppress(*ERRORS):
                if activity.long_statement:
                    session.run(activity.long_statement.format_map(self.dialect.placeholders))
                while activity is PASSWORD_CHANGES:
                    session.change_password(self.own_login["password"])
                    time.sleep(PASSWORD_PACE_SECONDS)

        self._threads.append(threading.Thread(target=work, daemon=True))
        self._threads[-1].start()

    def _end(self) -> None:
        for name in self.remaining():
            with suppress(*ERRORS):
                self.database.sql(self.dialect.terminate.format(self.ids[name]))
        for thread in self._threads:
            thread.join(SECONDS)
