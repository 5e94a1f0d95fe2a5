"""conclave-database reports a refused login by the server's error code, in any language."""

from __future__ import annotations

import pytest

from support.database_program import invoke_action
from support.databases import MariaDB, MySQL, PostgreSQL, running_database, servers
from support.marks import LONG
from support.node import new_value

pytestmark = [pytest.mark.about("rotation", "runner"), LONG]

# One locale for each of MariaDB's translations.
LOCALES = (
    "cs_CZ da_DK de_DE el_GR en_US es_ES et_EE fr_FR hi_IN hu_HU it_IT ja_JP ko_KR nb_NO nl_NL pl_PL pt_PT ro_RO ru_RU "
    "sk_SK sr_RS sv_SE uk_UA zh_CN"
)


def is_refused(database, login) -> bool:
    result = invoke_action(database, "check", "single", login)
    return result.startswith("Login failed: ") and "authentication failed" in result


@pytest.mark.parametrize("server", servers(MariaDB, MySQL))
def test_refusals_are_recognised_in_every_language(server) -> None:
    with running_database(server) as database:
        working, locked = database.new_user(), database.new_user()
        database.sql(f"ALTER USER `{locked['username']}` ACCOUNT LOCK")
        logins = [working, working.with_changes(password=new_value()), working.with_changes(dbname="mysql"), locked]
        for locale in LOCALES.split():
            database.sql(f"SET GLOBAL lc_messages = '{locale}'")
            assert [is_refused(database, login) for login in logins] == [False, True, True, True], locale


def test_postgresql_refusals_are_recognised_by_sqlstate() -> None:
    with running_database(PostgreSQL) as database:
        login = database.new_user()
        assert not is_refused(database, login.with_changes(dbname="none"))
        database.sql(f'ALTER ROLE "{login["username"]}" NOLOGIN')
        assert is_refused(database, login)
