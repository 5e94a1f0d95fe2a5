"""The Redshift rotation functions, tested against PostgreSQL, which has the same protocol, MD5 login, groups and the
catalog tables that they read.
"""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from support.database_program import assert_fails, invoke_action, next_login, rotate
from support.databases import ERRORS, Database, Login, PostgreSQL, running_database, servers
from support.marks import LONG

pytestmark = [pytest.mark.about("rotation", "runner"), LONG]

# The rotation strategy that alternates between a user and its clone.
PAIR = "alternating"


@pytest.fixture(scope="module", params=servers(PostgreSQL))
def database(request: pytest.FixtureRequest) -> Iterator[Database]:
    with running_database(request.param) as started:
        started.administrator = started.administrator.with_changes(engine="redshift", dbname=None)
        started.sql("ALTER ROLE keeper SUPERUSER")
        yield started


def new_user(database: Database) -> Login:
    return database.new_user().with_changes(engine="redshift", dbname=None)


def run_as_administrator(database: Database, *statements: str) -> list:
    return database.sql(*statements, login=database.administrator)


def test_the_port_is_5439_unless_the_secret_names_one(database: Database) -> None:
    """The two secrets are compared before any connection is opened."""
    current = new_user(database).with_changes(port=None)
    for port, words in ((5439, "another user"), (5432, "another host or port")):
        assert words in invoke_action(
            database, "test", "single", current, current.with_changes(port=port, username="somebody")
        )


def test_single_user_gets_an_md5_hash_and_defaults_to_database_dev(database: Database) -> None:
    first = new_user(database)
    logged = database.log.stat().st_size
    current = rotate(database, "single", first)
    statements = database.log.read_bytes()[logged:]
    assert b"PASSWORD 'md5" in statements and not database.has_logged(current)
    assert not [word for word in (b"SCRAM", b"ROLE", b"pg_roles", b"SET LOCAL") if word in statements]
    assert database.sql("SELECT current_database()", login=current) == [("dev",)]
    with pytest.raises(ERRORS, match="password authentication failed"):
        database.connect(first)


def test_alternating_users_get_the_same_privileges_and_settings(database: Database) -> None:
    def behaviour(login: Login) -> list:
        return database.sql(
            """SELECT current_setting('search_path'), usecreatedb, valuntil::text, pg_has_role('readers', 'MEMBER'),
                has_database_privilege('dev', 'CREATE'), has_table_privilege('"s, 1".sales', 'SELECT WITH GRANT OPTION'),
                has_table_privilege('"s, 1".sales', 'INSERT'), has_table_privilege('"s, 1".recent', 'SELECT'),
                has_function_privilege('"s, 1".twice(int)', 'EXECUTE'),
                (SELECT count(*) FROM pg_default_acl, aclexplode(defaclacl) WHERE grantee = usesysid)
            FROM pg_user WHERE usename = current_user""",
            login=login,
        )

    current = database.new_user(' "=/,').with_changes(engine="redshift", dbname=None)
    user = '"' + current["username"].replace('"', '""') + '"'
    run_as_administrator(
        database,
        'CREATE SCHEMA "s, 1"',
        'SET search_path = "s, 1"',
        "CREATE TABLE sales (n int)",
        "CREATE VIEW recent AS SELECT 1",
        "CREATE FUNCTION twice(int) RETURNS int AS 'SELECT 2 * $1' LANGUAGE sql",
        "REVOKE ALL ON FUNCTION twice FROM PUBLIC",
        f"CREATE GROUP readers USER {user}",
        f'GRANT USAGE ON SCHEMA "s, 1" TO {user}',
        f"GRANT CREATE ON DATABASE dev TO {user}",
        f"GRANT SELECT ON sales TO {user} WITH GRANT OPTION",
        f"GRANT SELECT ON recent TO {user}",
        f"GRANT EXECUTE ON FUNCTION twice TO {user}",
        f'ALTER DEFAULT PRIVILEGES IN SCHEMA "s, 1" GRANT SELECT ON TABLES TO {user}',
        f"ALTER USER {user} CREATEDB VALID UNTIL '2999-01-01'",
        f'ALTER USER {user} SET search_path = "s, 1", public',
    )
    later = [
        'GRANT INSERT ON "s, 1".sales TO {}',
        'REVOKE GRANT OPTION FOR SELECT ON "s, 1".sales FROM {}; ALTER GROUP readers DROP USER {}',
        "SELECT 1",
    ]
    for change in later:
        wanted = behaviour(current)
        current = rotate(database, PAIR, current, "are not copied")
        assert behaviour(current) == wanted and not database.has_logged(current)
        run_as_administrator(database, change.replace("{}", '"' + current["username"].replace('"', '""') + '"'))


@pytest.mark.parametrize("catalog", ["pg_proc", "pg_proc_info"])
def test_execute_privilege_on_a_procedure_is_copied(database: Database, catalog: str) -> None:
    current = new_user(database)
    name = f"load_{current['username']}"
    run_as_administrator(
        database,
        f"CREATE PROCEDURE {name}(int) AS 'SELECT 1' LANGUAGE sql",
        f"REVOKE ALL ON PROCEDURE {name} FROM PUBLIC",
        f"GRANT EXECUTE ON PROCEDURE {name} TO {current['username']}",
    )
    if catalog == "pg_proc_info":
        run_as_administrator(
            database,
            "SET allow_system_table_mods = on",
            "CREATE VIEW pg_catalog.pg_proc_info AS SELECT proname, pronamespace, proowner, "
            "proacl, proargtypes, prokind FROM pg_proc",
        )
    logged = database.log.stat().st_size
    database.sql(f"CALL {name}(1)", login=rotate(database, PAIR, current))
    assert f"FROM {catalog} JOIN".encode() in database.log.read_bytes()[logged:]


def test_engine_must_be_redshift_in_both_secrets_or_neither(database: Database) -> None:
    current = new_user(database)
    keeper = database.administrator
    assert_fails(
        database,
        PAIR,
        current,
        '"engine" must be redshift in both',
        administrator=keeper.with_changes(engine="postgres"),
    )
    assert_fails(
        database, PAIR, current.with_changes(engine="postgres", dbname="shop"), '"engine" must be redshift in both'
    )
    assert not database.sql(f"SELECT 1 FROM pg_user WHERE usename = '{current['username']}_clone'")


def test_user_who_owns_tables_cannot_use_alternating_rotation(database: Database) -> None:
    current = new_user(database)
    run_as_administrator(database, "CREATE TABLE staging ()", f"ALTER TABLE staging OWNER TO {current['username']}")
    for action in ("check", "set"):
        assert 'has the ownership of TABLE "public"."staging"' in invoke_action(
            database, action, PAIR, current, next_login(current, PAIR)
        )
    assert not database.sql(f"SELECT 1 FROM pg_user WHERE usename = '{current['username']}_clone'")


def test_limits_are_read_from_redshifts_views(database: Database) -> None:
    current = new_user(database)
    database.sql(f"ALTER USER {current['username']} CONNECTION LIMIT 30")
    assert "cannot read svv_user_info" in invoke_action(database, "check", PAIR, current)
    run_as_administrator(
        database,
        "SET allow_system_table_mods = on",
        """CREATE VIEW pg_catalog.svv_user_info AS SELECT rolname::text AS user_name, 0 AS session_timeout, 'RESTRICTED' AS syslog_access,
            coalesce(nullif(rolconnlimit, -1)::text, 'UNLIMITED') AS connection_limit FROM pg_roles""",
        "CREATE VIEW pg_catalog.svv_user_grants AS SELECT '' AS user_name, '' AS role_name, false AS admin_option",
    )
    clone = rotate(database, PAIR, current)["username"]
    assert database.sql(f"SELECT rolconnlimit FROM pg_roles WHERE rolname = '{clone}'") == [(30,)]
