"""How database rotation handles the privileges and settings of MariaDB and MySQL accounts."""

from __future__ import annotations

import re
import secrets
from collections.abc import Iterator
from contextlib import ExitStack

import pytest

from support.database_program import (
    SET,
    SET_ALREADY,
    WORKS,
    assert_fails,
    invoke_action,
    next_login,
    rotate,
    without_notes,
)
from support.databases import Database, Login, MariaDB, MySQL, running_database, servers
from support.debian import unpack_packages
from support.marks import LONG
from support.node import new_value

pytestmark = [pytest.mark.about("rotation", "runner"), LONG]

# The rotation strategy that alternates between a user and its clone.
PAIR = "alternating"
ON_MARIADB = pytest.mark.parametrize("database", servers(MariaDB), indirect=True)
ON_MYSQL = pytest.mark.parametrize("database", servers(MySQL), indirect=True)
ON_BOTH = pytest.mark.parametrize("database", servers(MariaDB, MySQL), indirect=True)


class MariaDBWithPlugins(MariaDB):
    """MariaDB with extra plugins. They are unpacked from mariadb-server, the package that also contains the system
    service.
    """

    def server(self, tls: bool) -> list:
        plugins = unpack_packages("mariadb-server") / "usr/lib/mysql/plugin"
        return [
            *super().server(tls),
            f"--plugin-dir={plugins}",
            "--plugin-load-add=auth_ed25519",
            "--plugin-load-add=password_reuse_check",
        ]


@pytest.fixture(scope="module")
def started_servers() -> Iterator[dict]:
    with ExitStack() as stack:
        yield {"stack": stack}


@pytest.fixture
def database(request: pytest.FixtureRequest, started_servers: dict) -> Database:
    """Starts each server only once, regardless of test order."""
    if request.param not in started_servers:
        server = started_servers[request.param] = started_servers["stack"].enter_context(
            running_database(request.param)
        )
        server.sql("GRANT UPDATE ON mysql.* TO keeper")
    return started_servers[request.param]


def new_role(database: Database) -> str:
    role = f"r{secrets.token_hex(4)}"
    database.sql(
        f"CREATE ROLE {role}", f"GRANT {role} TO keeper WITH ADMIN OPTION", f"GRANT INSERT ON shop.orders TO {role}"
    )
    return role


def definition(database: Database, login: Login) -> list:
    """Returns the account's definition and grants, without the user name and password hashes."""
    user = login["username"]
    lines = [line for (line,) in database.sql(f"SHOW CREATE USER {user}") + database.sql(f"SHOW GRANTS FOR {user}")]
    return sorted(
        re.sub(r"(AS|USING|PASSWORD) '(?:[^'\\]|\\.)*'", "", line.replace(user, ""), flags=re.S) for line in lines
    )


def set_auth_methods(database: Database, login: Login, methods: str) -> None:
    database.sql(
        f"ALTER USER {login['username']} IDENTIFIED VIA "
        + methods.replace("?", f"USING PASSWORD('{login['password']}')")
    )


def changes(database: Database, user: str) -> list[str]:
    role = new_role(database)
    is_mariadb = database.engine == "mariadb"
    own = (
        "WITH MAX_STATEMENT_TIME 2.5"
        if is_mariadb
        else "PASSWORD HISTORY 2 PASSWORD REQUIRE CURRENT FAILED_LOGIN_ATTEMPTS 1 PASSWORD_LOCK_TIME 1"
    )
    return [
        f"ALTER USER {user} REQUIRE SSL WITH MAX_USER_CONNECTIONS 7 "
        "MAX_QUERIES_PER_HOUR 9000 PASSWORD EXPIRE INTERVAL 90 DAY",
        f"ALTER USER {user} {own}",
        f"GRANT {role} TO {user} WITH ADMIN OPTION",
        f"SET DEFAULT ROLE {role} {'FOR' if is_mariadb else 'TO'} {user}",
        f"GRANT UPDATE (item), DELETE ON shop.orders TO {user}",
        f"GRANT CREATE VIEW, LOCK TABLES ON shop.* TO {user} WITH GRANT OPTION",
    ]


@ON_BOTH
@pytest.mark.parametrize("turns_before", [0, 1, 2], ids=["before-the-first", "to-the-clone", "to-the-original"])
def test_changes_to_the_current_user_are_copied_to_the_other(database: Database, turns_before: int) -> None:
    current = database.new_user()
    for _ in range(turns_before):
        current = rotate(database, PAIR, current)
    database.sql(*changes(database, current["username"]))
    wanted = definition(database, current)
    for _ in range(2):
        current = rotate(database, PAIR, current)
        assert definition(database, current) == wanted
        database.sql("INSERT INTO orders SELECT 'x' FROM DUAL WHERE false", login=current)


@ON_BOTH
def test_clone_loses_what_the_original_does_not_have(database: Database) -> None:
    current = database.new_user()
    user = current["username"]
    clone = rotate(database, PAIR, current)["username"]
    database.sql(*changes(database, clone), f"GRANT ALL ON shop.orders TO {clone}")
    assert definition(
        database, rotate(database, PAIR, current, f"removes from '{clone}' what '{user}' lacks")
    ) == definition(database, current)


@ON_BOTH
def test_original_never_loses_privileges_to_match_the_clone(database: Database) -> None:
    first = database.new_user()
    user = first["username"]
    current = rotate(database, PAIR, first)
    database.sql(f"GRANT DELETE ON shop.orders TO {user}", f"ALTER USER {user} REQUIRE SSL")
    assert_fails(database, PAIR, current, f"only '{user}' has DELETE ON `shop`.`orders`, REQUIRE")
    assert database.accepts(first)
    database.sql(f"GRANT ALL ON shop.orders TO {user}_clone", f"ALTER USER {user}_clone REQUIRE SSL")
    assert definition(database, rotate(database, PAIR, current)) == definition(database, current)


@ON_BOTH
def test_locked_clone_stays_locked(database: Database) -> None:
    current = database.new_user()
    database.sql(f"CREATE USER {current['username']}_clone ACCOUNT LOCK")
    assert_fails(database, PAIR, current, "has ACCOUNT LOCK")


@ON_BOTH
def test_grants_on_dropped_objects_are_skipped(database: Database) -> None:
    current = database.new_user()
    database.sql(
        "CREATE TABLE shop.gone (a int)",
        "CREATE TABLE shop.narrow (a int, b int)",
        f"GRANT SELECT ON shop.gone TO {current['username']}",
        f"GRANT SELECT (a, b) ON shop.narrow TO {current['username']}",
        "DROP TABLE shop.gone",
        "ALTER TABLE shop.narrow DROP b",
    )
    current = rotate(database, PAIR, current, "does not get grants on what no longer exists")
    assert database.sql("SELECT a FROM narrow", login=current) == []
    assert database.accepts(rotate(database, PAIR, current))


@ON_BOTH
@pytest.mark.parametrize(("privileges", "revoked"), [("CREATE, DROP, SELECT, INSERT", "CREATE"), ("ALL", "INSERT")])
def test_grant_on_a_missing_table_is_copied_if_the_user_may_create_it(
    database: Database, privileges: str, revoked: str
) -> None:
    current = database.new_user()
    user = current["username"]
    database.sql(f"GRANT {privileges} ON shop.staging TO {user}")
    # The current user is first the original, then the clone, then the original again.
    for change in (
        "DO 0",
        f"GRANT CREATE ON shop.staging TO {user}_clone WITH GRANT OPTION",
        f"REVOKE {revoked} ON shop.staging FROM {user}",
    ):
        database.sql(change)
        wanted = definition(database, current)
        output = invoke_action(database, "check", PAIR, current)
        assert "no longer exists" not in output and "the value that" not in output
        current = rotate(database, PAIR, current)
        assert definition(database, current) == wanted


@ON_BOTH
def test_same_user_name_on_several_hosts_is_refused_or_reported(database: Database) -> None:
    current = database.new_user()
    user = current["username"]
    database.sql(f"CREATE USER {user}@'10.%' IDENTIFIED BY '{current['password']}'")
    assert_fails(database, PAIR, current, f"'{user}'@'10.%' would not get the new password")
    assert "it is unknown whether an old password survives" in invoke_action(database, "check", "single", current)
    database.sql(f"GRANT SELECT (user, host, authentication_string) ON mysql.user TO {user}")
    if database.engine == "mysql":
        database.sql(f"GRANT APPLICATION_PASSWORD_ADMIN ON *.* TO {user}")
    if database.engine == "mariadb":
        assert_fails(database, "single", current, f"would keep working for '{user}'@'10.%'")
        database.sql(f"ALTER USER {user}@'10.%' IDENTIFIED BY 'another'")
    current = rotate(database, "single", current, f"the password of '{user}'@'10.%' is not changed")
    database.sql(f"DROP USER {user}@'10.%'")
    assert "Note" not in invoke_action(database, "check", "single", current)


@ON_BOTH
def test_an_expired_password_is_replaced(database: Database) -> None:
    first = database.new_user()
    database.sql(f"ALTER USER {first['username']} PASSWORD EXPIRE")
    assert "has expired" in invoke_action(database, "check", "single", first) and "has expired" in invoke_action(
        database, "check", PAIR, first
    )
    current = rotate(database, "single", first)
    assert database.accepts(current) and not database.accepts(first) and not database.has_logged(current)
    clone = rotate(database, PAIR, current)
    database.sql(f"ALTER USER {first['username']} PASSWORD EXPIRE")
    assert database.accepts(rotate(database, PAIR, clone))


@ON_MARIADB
def test_retry_is_refused_if_another_account_shares_the_expired_password(database: Database) -> None:
    current = database.new_user()
    user = current["username"]
    pending = next_login(current, "single")
    database.sql(
        f"CREATE USER {user}@'10.%' IDENTIFIED BY '{current['password']}'",
        f"GRANT SELECT ON mysql.user TO {user}",
        f"ALTER USER {user} PASSWORD EXPIRE",
    )
    for action in ("set", "set", "check"):
        assert f"would keep working for '{user}'@'10.%'" in invoke_action(database, action, "single", current, pending)
    database.sql(f"DROP USER {user}@'10.%'")
    assert invoke_action(database, "set", "single", current, pending) == SET_ALREADY


@ON_BOTH
@pytest.mark.parametrize("users", ["single", PAIR])
def test_expired_new_password_fails_the_test_step_until_set_again(database: Database, users: str) -> None:
    current = database.new_user()
    pending = rotate(database, users, current)
    database.sql(f"ALTER USER {pending['username']} PASSWORD EXPIRE")
    assert invoke_action(database, "test", users, current, pending).startswith(
        "Login failed: the password of AWSPENDING has expired"
    )
    assert without_notes(invoke_action(database, "set", users, current, pending)) == SET
    assert invoke_action(database, "test", users, current, pending) == WORKS and database.accepts(pending)


@ON_BOTH
@pytest.mark.parametrize("others", ["INTERVAL 90 DAY", "INTERVAL 30 DAY", "NEVER", "DEFAULT"])
@pytest.mark.parametrize("own", ["INTERVAL 90 DAY", "DEFAULT"])
def test_password_lifetime_is_copied_even_if_the_password_expired(database: Database, own: str, others: str) -> None:
    current = database.new_user()
    user = current["username"]
    clone = rotate(database, PAIR, current)["username"]
    database.sql(
        f"ALTER USER {user} PASSWORD EXPIRE {own}",
        f"ALTER USER {clone} PASSWORD EXPIRE {others}",
        f"ALTER USER {clone} PASSWORD EXPIRE",
    )
    assert definition(database, rotate(database, PAIR, current)) == definition(database, current)


@ON_MYSQL
def test_password_plugin_change_is_reported(database: Database) -> None:
    first = database.new_user()
    current = rotate(database, PAIR, first)
    database.sql(f"ALTER USER {first['username']} IDENTIFIED WITH sha256_password BY '{first['password']}'")
    renewed = rotate(database, PAIR, current, f"the value that '{current['username']}' has for the password plugin")
    assert definition(database, renewed) == definition(database, current)
    assert "Note" not in invoke_action(database, "check", PAIR, renewed)


def assert_all_old_passwords_stop_working(database: Database, methods: str) -> None:
    first = database.new_user()
    set_auth_methods(database, first, methods)
    wanted = definition(database, first)
    assert_fails(database, "single", first, "may change only the first")
    current = rotate(database, PAIR, rotate(database, PAIR, first))
    assert definition(database, current) == wanted and invoke_action(database, "test", "single", first).startswith(
        "Login failed"
    )
    database.sql(f"GRANT CREATE USER ON *.* TO {first['username']}")
    rotate(database, "single", current)
    assert invoke_action(database, "test", "single", current).startswith("Login failed")


@ON_MARIADB
def test_rotation_replaces_every_password_of_an_account(database: Database) -> None:
    assert_all_old_passwords_stop_working(database, "mysql_native_password ? OR unix_socket OR mysql_native_password ?")


@pytest.mark.real
def test_rotation_works_with_mariadb_auth_plugins() -> None:
    with running_database(MariaDBWithPlugins) as database:
        current = database.new_user()
        pending = next_login(rotate(database, PAIR, current), PAIR).with_changes(
            username=f"{current['username']}_clone"
        )
        assert [invoke_action(database, "set", PAIR, current, pending) for _ in range(2)] == [SET, SET], (
            "a retry, where reuse is forbidden"
        )
        database.sql("UNINSTALL PLUGIN password_reuse_check")
        assert_all_old_passwords_stop_working(database, "ed25519 ? OR mysql_native_password ?")
        current = database.new_user()
        set_auth_methods(database, current, "unix_socket OR ed25519 ?")
        current = rotate(database, "single", current)
        database.sql(f"ALTER USER {current['username']} PASSWORD EXPIRE")
        rotate(database, "single", current)
        assert invoke_action(database, "test", "single", current).startswith("Login failed")


@ON_MARIADB
@pytest.mark.parametrize(
    "methods", ["unix_socket OR mysql_native_password ?", "mysql_native_password ? OR unix_socket"]
)
def test_passwordless_auth_method_is_kept(database: Database, methods: str) -> None:
    current = database.new_user()
    set_auth_methods(database, current, methods)
    wanted = definition(database, current)
    for users in ("single", PAIR, PAIR, "single"):
        current = rotate(database, users, current)
        assert definition(database, current) == wanted and not database.has_logged(current)


@ON_MYSQL
def test_retained_password_is_discarded_or_reported(database: Database) -> None:
    def retaining(login: Login) -> Login:
        renewed = login.with_changes(password=new_value())
        database.sql(f"ALTER USER {login['username']} IDENTIFIED BY '{renewed['password']}' RETAIN CURRENT PASSWORD")
        return renewed

    first = database.new_user()
    current = rotate(
        database, "single", retaining(first), "unknown whether an old password survives as a retained second password"
    )
    database.sql(f"GRANT SELECT ON mysql.user TO {first['username']}")
    assert_fails(database, "single", current, "has a retained second password")
    database.sql(
        f"REVOKE SELECT ON mysql.user FROM {first['username']}",
        f"GRANT APPLICATION_PASSWORD_ADMIN ON *.* TO {first['username']}",
    )
    rotate(database, "single", current)
    assert not database.accepts(first) and not database.accepts(current)

    first = database.new_user()
    rotate(database, PAIR, rotate(database, PAIR, retaining(first)))
    assert not database.accepts(first)


@ON_MYSQL
def test_a_failing_rotation_locks_nobody_out(database: Database) -> None:
    first = database.new_user()
    database.sql(f"ALTER USER {first['username']} PASSWORD HISTORY 3 FAILED_LOGIN_ATTEMPTS 1 PASSWORD_LOCK_TIME 1")
    current = rotate(database, PAIR, first)
    pending = next_login(current, PAIR)
    wrong_admin = database.administrator.with_changes(password=new_value())
    assert invoke_action(database, "set", PAIR, current, pending, administrator=wrong_admin).startswith(
        "Login failed: the administrator"
    )
    assert database.accepts(first)
    assert [without_notes(invoke_action(database, "set", PAIR, current, pending)) for _ in range(2)] == [SET, SET], (
        "a retry, where reuse is forbidden"
    )
    assert database.accepts(pending)


@ON_MYSQL
def test_partial_revokes_are_copied(database: Database) -> None:
    current = database.new_user()
    user = current["username"]
    database.sql(
        "SET GLOBAL partial_revokes = 1",
        "GRANT INSERT, BACKUP_ADMIN ON *.* TO keeper WITH GRANT OPTION",
        f"GRANT INSERT, BACKUP_ADMIN ON *.* TO {user}",
        f"REVOKE INSERT ON mysql.* FROM {user}",
        f"ALTER USER {user} COMMENT 'it''s REQUIRE ours'",
    )
    wanted = definition(database, current)
    assert definition(database, rotate(database, PAIR, current)) == definition(database, current) == wanted


@ON_MYSQL
def test_each_dynamic_privilege_has_its_own_grant_option(database: Database) -> None:
    current = database.new_user()
    user = current["username"]
    database.sql(
        "GRANT USAGE ON *.* TO keeper WITH GRANT OPTION",
        "GRANT BACKUP_ADMIN, CLONE_ADMIN ON *.* TO keeper WITH GRANT OPTION",
        f"GRANT CLONE_ADMIN ON *.* TO {user}",
    )
    # The current user is first the original, then the clone, then the original again.
    for statements in (
        [f"GRANT BACKUP_ADMIN ON *.* TO {user} WITH GRANT OPTION"],
        [f"GRANT CLONE_ADMIN ON *.* TO {user}_clone WITH GRANT OPTION"],
        [f"REVOKE BACKUP_ADMIN ON *.* FROM {user}", f"GRANT BACKUP_ADMIN ON *.* TO {user}"],
    ):
        database.sql(*statements)
        wanted = definition(database, current)
        renewed = rotate(database, PAIR, current)
        assert definition(database, renewed) == definition(database, current) == wanted
        current = renewed
