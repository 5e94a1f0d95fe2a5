"""How database rotation handles the privileges and settings of PostgreSQL roles."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from support.database_program import CHECKED, SET, assert_fails, invoke_action, next_login, rotate
from support.databases import Database, Login, PostgreSQL, PostgreSQL18, running_database, servers
from support.marks import LONG
from support.pgbouncer import pgbouncer

pytestmark = [pytest.mark.about("rotation", "runner"), LONG]

# The rotation strategy that alternates between a user and its clone.
PAIR = "alternating"


@pytest.fixture(scope="module", params=servers(PostgreSQL, PostgreSQL18))
def database(request: pytest.FixtureRequest) -> Iterator[Database]:
    with running_database(request.param) as started:
        yield started


@pytest.fixture(scope="module")
def superuser(database: Database) -> Login:
    login = database.login("chief")
    database.sql(f"CREATE ROLE chief LOGIN SUPERUSER PASSWORD '{login['password']}'")
    return login


def session_settings(database: Database, login: Login) -> list:
    """Returns the effective settings and privileges of a session of this user."""
    return database.sql(
        """SELECT current_user::text, current_schemas(false)::text, current_setting('search_path'), current_setting('work_mem'),
            current_setting('DateStyle'), current_setting('app.tenant', true), current_setting('temp_tablespaces'),
            me.rolconnlimit, nullif(me.rolvaliduntil, 'infinity')::text, me.rolreplication, acting.rolcreatedb, acting.rolbypassrls,
            pg_has_role('pg_monitor', 'USAGE')
        FROM pg_roles me, pg_roles acting WHERE me.rolname = session_user AND acting.rolname = current_user""",
        login=login,
    )


def clone_of(database: Database, login: Login, *statements: str) -> Login:
    """Creates the clone by hand, outside any rotation, and runs `statements`."""
    clone = next_login(login, PAIR)
    names = {"app": login["username"], "clone": clone["username"]}
    database.sql(
        f"CREATE ROLE {clone['username']} LOGIN PASSWORD '{clone['password']}' ADMIN keeper",
        *(one.format(**names) for one in statements),
    )
    return clone


CHANGES = [
    """ALTER ROLE {} SET search_path = "$user", "a ""b"", c", 'it''s\\', public""",
    "ALTER ROLE {} SET temp_tablespaces = ''",
    "ALTER ROLE {} IN DATABASE shop SET work_mem = '7MB'",
    "ALTER ROLE {} SET DateStyle = 'German, DMY'",
    "ALTER ROLE {} SET app.tenant = 'a=b, \"c\"'",
    "ALTER ROLE {} CONNECTION LIMIT 9",
    "ALTER ROLE {} VALID UNTIL '2999-02-01 12:00+05'",
    "ALTER ROLE {} REPLICATION",
    "ALTER ROLE {} CREATEDB BYPASSRLS",
    "GRANT pg_monitor TO {}",
]


@pytest.mark.parametrize("turns_before", [0, 1, 2], ids=["before-the-first", "to-the-clone", "to-the-original"])
def test_changes_to_the_current_user_are_copied_to_the_other(
    database: Database, superuser: Login, turns_before: int
) -> None:
    current = database.new_user()
    for _ in range(turns_before):
        current = rotate(database, PAIR, current, administrator=superuser)
    plain = session_settings(database, current)
    database.sql(*(change.format(current["username"]) for change in CHANGES))
    for _ in range(2):
        previous = current
        current = rotate(database, PAIR, current, "VALID UNTIL", administrator=superuser)
        assert session_settings(database, current) == session_settings(database, previous)
    assert (
        session_settings(database, current)[0][-3:] == (True, True, True)
        and session_settings(database, current)[0][3] != plain[0][3]
    )


def test_both_users_start_in_the_originals_default_role(database: Database) -> None:
    current = database.new_user()
    database.sql(
        "CREATE ROLE owner",
        f"GRANT owner TO {current['username']}",
        f"ALTER ROLE {current['username']} SET role = owner",
    )
    for _ in range(2):
        current = rotate(database, PAIR, current)
        assert database.sql("SELECT current_user::text", login=current) == [("owner",)]
    database.sql(f"ALTER ROLE {current['username']} RESET role")
    assert database.sql("SELECT current_user::text", login=rotate(database, PAIR, current)) == [(current["username"],)]


def test_settings_removed_from_the_original_are_removed_from_the_clone(database: Database) -> None:
    first = database.new_user()
    user = first["username"]
    plain = session_settings(database, first)
    database.sql(
        f"ALTER ROLE {user} CONNECTION LIMIT 3 VALID UNTIL '2999-01-01'",
        f"ALTER ROLE {user} IN DATABASE shop SET work_mem = '7MB'",
    )
    current = rotate(database, PAIR, rotate(database, PAIR, first))
    database.sql(
        f"ALTER ROLE {user} CONNECTION LIMIT -1 VALID UNTIL 'infinity'", f"ALTER ROLE {user} IN DATABASE shop RESET ALL"
    )
    assert session_settings(database, rotate(database, PAIR, current, "removes from")) == plain


def test_original_never_loses_settings_to_match_the_clone(database: Database) -> None:
    first = database.new_user()
    database.sql(f"ALTER ROLE {first['username']} CONNECTION LIMIT 9")
    current = rotate(database, PAIR, first)
    database.sql(f"ALTER ROLE {first['username']} SET work_mem = '7MB'")
    assert_fails(database, PAIR, current, f"only '{first['username']}' has the setting work_mem")
    assert database.accepts(first)


def test_clone_from_an_earlier_release_gets_the_missing_settings(database: Database) -> None:
    first = database.new_user()
    current = clone_of(
        database,
        first,
        "GRANT {app} TO {clone}",
        "ALTER ROLE {clone} SET role = {app}",
        "ALTER ROLE {app} SET work_mem = '7MB'",
    )
    wanted = session_settings(database, first)
    pending = next_login(current, PAIR)
    assert invoke_action(database, "check", PAIR, current).startswith(
        f"The two users differ: only '{first['username']}' has the setting work_mem"
    )
    assert "the next rotation copies that" in invoke_action(database, "set", PAIR, current, pending)
    assert session_settings(database, pending) == session_settings(database, rotate(database, PAIR, pending)) == wanted


@pytest.mark.parametrize(
    "made", [[], ["GRANT {app} TO {clone}"], ["GRANT pg_monitor TO {clone}"]], ids=["stranger", "member", "with-more"]
)
def test_existing_clone_is_aligned_with_the_original(database: Database, superuser: Login, made: list) -> None:
    current = database.new_user()
    clone = clone_of(database, current, *made)["username"]
    rotated = rotate(database, PAIR, current, administrator=superuser)
    assert database.accepts(rotated) and session_settings(database, rotated) == session_settings(database, current)
    assert database.sql(f"SELECT pg_has_role('{clone}', 'pg_monitor', 'MEMBER')") == [(False,)]


def test_objects_and_privileges_held_only_by_the_clone_are_reported(database: Database) -> None:
    first = database.new_user()
    clone = clone_of(
        database, first, "GRANT {app} TO {clone}", "CREATE TABLE its_own ()", "ALTER TABLE its_own OWNER TO {clone}"
    )
    for current in (first, clone):
        assert_fails(database, PAIR, current, "owns table public.its_own. Run in each database: REASSIGN OWNED")
    database.sql("ALTER TABLE its_own OWNER TO postgres", f"GRANT SELECT ON its_own TO {clone['username']}")
    assert_fails(database, PAIR, clone, "has privileges on table public.its_own")
    database.sql(f"GRANT SELECT ON its_own TO {first['username']}")
    assert database.sql("SELECT count(*) FROM its_own", login=rotate(database, PAIR, clone)) == [(0,)]


def test_setting_that_cannot_be_copied_is_reported_without_its_value(database: Database) -> None:
    current = database.new_user()
    database.sql(f"ALTER ROLE {current['username']} SET app.token = '{current['password']}'")
    assert_fails(database, PAIR, current, "differ in the setting app.token")
    assert not database.sql(f"SELECT 1 FROM pg_roles WHERE rolname = '{current['username']}_clone'")


def test_nologin_clone_stays_disabled(database: Database) -> None:
    current = database.new_user()
    clone_of(database, current, "ALTER ROLE {clone} NOLOGIN")
    assert_fails(database, PAIR, current, "has NOLOGIN")


def test_pg_hba_line_for_only_one_of_the_users_stops_a_new_pair(database: Database, superuser: Login) -> None:
    current = database.new_user()
    rules = database.folder / "hba.conf"
    user = current["username"]
    before = rules.read_text()

    def check(lines: str) -> str:
        rules.write_text(f"{lines}\n{before}")
        return invoke_action(database, "check", PAIR, current, administrator=superuser)

    one_user = f"host all {user} 10.0.0.0/8 md5"
    difference = f"pg_hba.conf admits '{user}' but not '{user}_clone' in line 1"
    try:
        assert check(one_user).startswith(f"The two users differ: {difference}")
        for lines in [
            f"{one_user}\nhost all {user}_clone 10.0.0.0/8 md5",
            f"{one_user}\nhost shop all 0.0.0.0/0 md5",
            f"host all +{user} 10.0.0.0/8 md5",
            f"host dev {user} 10.0.0.0/8 md5",
            "host sameuser all 10.0.0.0/8 md5",
        ]:
            assert "pg_hba" not in check(lines), lines
        database.sql(f"CREATE DATABASE {user}")
        current = current.with_changes(dbname=user)
        assert difference in check("host sameuser all db.example.org md5")
        assert "pg_hba" not in check("host samerole all 10.0.0.0/8 md5")
        current = rotate(database, PAIR, rotate(database, PAIR, current.with_changes(dbname="shop")))
        assert f"Note: {difference}" in check(one_user)
    finally:
        rules.write_text(before)


def test_missing_admin_option_is_reported(database: Database) -> None:
    current = database.new_user()
    clone = clone_of(database, current, "REVOKE {clone} FROM keeper")["username"]
    if database.sql("SELECT current_setting('server_version_num')::int >= 160000") == [(True,)]:
        advice = f'GRANT "{clone}" TO keeper WITH ADMIN OPTION'
        assert_fails(database, PAIR, current, advice)
        database.sql(advice)
    assert database.accepts(rotate(database, PAIR, current))


def test_single_user_rotation_reports_valid_until(database: Database) -> None:
    current = database.new_user()
    assert "Note" not in invoke_action(database, "check", "single", current)
    database.sql(f"ALTER ROLE {current['username']} VALID UNTIL '2999-01-01 00:00+00'")
    rotate(database, "single", current, "works after 2999-01-01 00:00:00+00 (VALID UNTIL)")


def test_unreadable_catalog_does_not_block_single_user_rotation(database: Database) -> None:
    current = database.new_user()
    database.sql("REVOKE SELECT ON pg_roles FROM PUBLIC")
    try:
        assert database.accepts(rotate(database, "single", current, "definition cannot be read"))
    finally:
        database.sql("GRANT SELECT ON pg_roles TO PUBLIC")


def test_scram_is_written_unless_the_secret_asks_for_md5(database: Database) -> None:
    current = database.new_user()
    database.sql(f"ALTER ROLE {current['username']} SET password_encryption = md5")
    current = rotate(database, "single", current, "the server prefers MD5")
    assert database.accepts(current)
    rotate(database, "single", current.with_changes(dbname="dev", password_encryption="md5"))
    assert database.sql(f"SELECT left(rolpassword, 3) FROM pg_authid WHERE rolname = '{current['username']}'") == [
        ("md5",)
    ]


@pytest.mark.real
def test_a_pooler_with_its_own_passwords_does_not_lock_the_user_out(database: Database, superuser: Login) -> None:
    listed = database.new_user()
    looked_up = database.new_user()
    with pgbouncer(database, superuser, listed) as port:
        listed = listed.with_changes(port=port, ssl=False)
        looked_up = looked_up.with_changes(port=port, ssl=False)
        output = invoke_action(database, "check", "single", listed)
        assert output.startswith(CHECKED) and "a pooler answers" in output
        output = invoke_action(database, "set", "single", listed, next_login(listed, "single"))
        assert not output.startswith(SET) and "the old one is set again" in output and database.accepts(listed)
        assert database.accepts(rotate(database, "single", looked_up)) and not database.accepts(looked_up)
