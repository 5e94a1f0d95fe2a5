"""After a rotation, the application's own client logs in as before, or the rotation was refused with what to add."""

from __future__ import annotations

import json
import re
import subprocess
from collections.abc import Iterator
from contextlib import closing

import pytest

from support.databases import Database, Login, MariaDB, PostgreSQL, program, running_database
from support.debian import unpack_packages
from support.functions import call, command, receive, register, rotation
from support.marks import LONG
from support.node import Node, new_value
from support.relay import relay, suffix_pooler
from support.runner import running_runner
from support.running import running_node
from support.secret_cli import SecretCLI, current_value, make_folder
from support.waiting import wait_for

pytestmark = pytest.mark.about("rotation", "runner", "everyday")

URL = "{engine}://{username}:{password}@{host}:{port}"


@pytest.fixture(scope="module")
def postgres() -> Iterator[Database]:
    with running_database(PostgreSQL) as started:
        yield started


@pytest.fixture(scope="module")
def mariadb() -> Iterator[Database]:
    with running_database(MariaDB) as started:
        yield started


@pytest.fixture(scope="module")
def conclave(postgres: Database, mariadb: Database, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    folder = tmp_path_factory.mktemp("application-logins")
    trusted = tmp_path_factory.mktemp("trust") / "authorities.pem"
    trusted.write_text(postgres.authority.file.read_text() + mariadb.authority.file.read_text())
    with (
        running_node(folder) as node,
        running_runner(node, node.directory, "--trust-file", trusted, uses_test_python=False),
    ):
        yield node


class Secret:
    """One secret in a folder of its own."""

    def __init__(self, node: Node, value: str | dict) -> None:
        self.node = node
        self.sm = node.client()
        self.cli = SecretCLI(node.client_environment())
        self.name = make_folder(self.sm, {"login": value}) + "login"

    @property
    def value(self) -> str:
        return current_value(self.sm, self.name)

    @property
    def members(self) -> dict:
        return json.loads(self.value)

    def put(self, value: str | dict) -> None:
        self.sm.put_secret_value(
            SecretId=self.name, SecretString=value if isinstance(value, str) else json.dumps(value)
        )

    def rotate(self, *options: object) -> str:
        done = self.cli.attempt("rotate", self.name, "--yes", *options)
        assert done.returncode == 0, done.stderr.decode()
        return (done.stdout + done.stderr).decode()

    def refusal(self, *options: object) -> str:
        before = self.value
        refusal = self.cli.refusal("rotate", self.name, "--yes", *options)
        assert self.value == before
        return refusal

    def rotate_without_a_plan(self) -> None:
        """Rotates as offboarding and Terraform do."""
        before = self.value
        self.sm.rotate_secret(SecretId=self.name)
        wait_for(lambda: self.value != before and rotation(self.node, self.name)["State"] == "idle", 30, "a rotation")

    def check(self) -> str:
        done = command(self.node, "rotation", "check", self.name)
        return done.stdout + done.stderr

    def set_up_without_addresses(self, kind: str, **variables: str) -> None:
        """Turns rotation on with the variables that 0.13.0 wrote, and without a plan."""
        function = register(self.node, f"conclave.{kind}", variables=variables)
        rules = {"AutomaticallyAfterDays": 30}
        self.sm.rotate_secret(
            SecretId=self.name, RotationLambdaARN=function, RotationRules=rules, RotateImmediately=False
        )
        self.check()


def keeper(node: Node, database: Database) -> str:
    return Secret(node, URL.format(**database.administrator) + "/shop").name


def psql(url: str, query: str = "SELECT current_database()") -> str:
    done = subprocess.run([program("psql"), "-XAtwc", query, url], capture_output=True, text=True, check=False)
    return (done.stdout + done.stderr).strip()


def mariadb_client(client: str, database: Database, url: str, *arguments: str) -> subprocess.CompletedProcess:
    user, password, host = re.match(r"\w+://(\w+):(.*)@([^:]+)", url).groups()
    way = [f"--socket={database.folder}/socket"] if host == "localhost" else [f"--port={database.port}"]
    return subprocess.run(
        [client, "--no-defaults", f"--user={user}", f"--host={host}", *way, *arguments],
        env={"MYSQL_PWD": password},
        capture_output=True,
        text=True,
        check=False,
    )


def owner_of_database(postgres: Database) -> Login:
    """Returns a user with a database of its own name, as PostgreSQL's container image creates it."""
    login = postgres.new_user()
    postgres.sql("CREATE DATABASE {username} OWNER {username}".format(**login))
    return login.with_changes(dbname=None, ssl=None)


def variables(login: Login) -> dict:
    return {
        "PGHOST": login["host"],
        "PGPORT": str(login["port"]),
        "PGUSER": login["username"],
        "PGPASSWORD": login["password"],
    }


def url_of(members: dict) -> str:
    if "PGUSER" in members:
        return "postgres://{PGUSER}:{PGPASSWORD}@{PGHOST}:{PGPORT}/".format(**members) + members.get("PGDATABASE", "")
    return URL.format(**members) + "/" + members.get("dbname", "")


def test_plan_refuses_what_a_rotation_would_break_and_names_the_remedy(node, sm):
    administrator = make_folder(sm, {"keeper": f"postgres://keeper:{new_value()}@127.0.0.1:1/shop"}) + "keeper"
    url = "postgres://app:PW@127.0.0.1:1/shop"
    spring = {"DB_URL": "jdbc:postgresql://127.0.0.1:1/shop", "DB_USER": "app", "DB_PASSWORD": "PW"}
    login = {"engine": "postgres", "host": "127.0.0.1", "port": 1, "username": "app", "password": "PW"}
    other = ("address", ["127.0.0.1:2"])
    for value, expected in [
        (url.removesuffix("/shop"), ("value", None)),
        ({"A": url, "B": url.removesuffix("/shop")}, ("value", None)),
        (login | {"uri": url.removesuffix("/shop")}, ("value", None)),
        ({"A": url, "B": url.replace(":1/", ":2/")}, other),
        (login | {"uri": url.replace(":1/", ":2/")}, other),
        (spring | {"READ_URL": "jdbc:postgresql://127.0.0.1:2/shop?user=app"}, other),
        (spring | {"DB_URL": spring["DB_URL"] + "?user=reader"}, ("value", None)),
        (spring | {"DB_USER_READ": "app"}, ("value", ["DB_USER_READ"])),
        (spring | {"DSN": "pgsql:host=127.0.0.1;user=app"}, ("value", ["DSN"])),
        (spring | {"APP_NAME": "app", "MAIL_USER": "app", "DB_NAME": "app"}, None),
        (spring | {"BI_URL": "jdbc:postgresql://127.0.0.1:2/bi?user=app", "BI_PASSWORD": "other"}, None),
    ]:
        text = (value if isinstance(value, str) else json.dumps(value)).replace("PW", new_value())
        name = make_folder(sm, {"login": text}) + "login"
        options = {"SecretId": name, "AdminSecretId": administrator} | (
            {"Member": "DB_PASSWORD"} if "BI_URL" in value else {}
        )
        refusal = call(node, "PlanRotation", **options).get("Refusal")
        assert (refusal and (refusal["Code"], refusal.get("Members"))) == expected, (value, refusal)
        if expected == other:
            plan = call(node, "PlanRotation", SameDatabase=other[1], **options)
            assert (plan["Status"], plan["Login"]["SameDatabase"]) == ("ready", other[1])
        if expected and expected[1]:
            plan = call(node, "PlanRotation", NotCopies=[f"{name}#{list(value)[-1]}"], **options)
            assert plan["Status"] == "ready" and f"{name}#{list(value)[-1]}" not in plan["Login"]["Changes"], plan


@LONG
@pytest.mark.parametrize("shape", ["url", "members", "json"])
def test_users_alternate_only_once_the_login_names_its_database(conclave, postgres, shape):
    login = owner_of_database(postgres)
    database = login["username"]
    without, complete, advice = {
        "url": (URL.format(**login), f"{URL.format(**login)}/{database}", "Add the database to the URL"),
        "members": (variables(login), variables(login) | {"PGDATABASE": database}, "Add a member for the database"),
        "json": (login, login.with_changes(dbname=database), 'Add "dbname"'),
    }[shape]
    secret = Secret(conclave, without)

    def reached() -> str:
        return psql(secret.value if shape == "url" else url_of(secret.members))

    options = ("--admin", keeper(conclave, postgres))
    assert reached() == database and advice in secret.refusal(*options)
    secret.put(complete)
    assert "SET ROLE NONE" in secret.rotate(*options)
    assert "_clone" in secret.value and reached() == database
    secret.rotate()

    # A later edit meets the same check in the runner.
    members = {} if shape == "url" else secret.members
    edited = (
        json.dumps({key: members[key] for key in without}) if members else secret.value.removesuffix(f"/{database}")
    )
    done = secret.cli.attempt("set", secret.name, typed=edited.encode())
    assert done.returncode != 0 and b"does not name the database" in done.stderr
    secret.put(edited)
    before = secret.value
    secret.sm.rotate_secret(SecretId=secret.name)
    wait_for(lambda: "names no database" in command(conclave, "rotation", "show", secret.name).stdout, 30, "a failure")
    assert secret.value == before and reached() == database


@LONG
def test_login_whose_application_names_the_database_elsewhere_alternates(conclave, postgres):
    options = ("--admin", keeper(conclave, postgres))
    secret = Secret(conclave, postgres.new_user().with_changes(dbname=None))
    secret.rotate(*options)
    assert postgres.accepts(secret.members | {"dbname": "shop"})

    secret = Secret(conclave, variables(owner_of_database(postgres)))
    host = re.search(r"--host (\S+)/DATABASE", secret.refusal(*options))[1]
    secret.rotate(*options, "--host", f"{host}/shop")
    assert psql(url_of(secret.members) + "shop") == "shop"


@LONG
def test_earlier_rotation_without_a_database_rotates_back_and_stops(conclave, postgres):
    login = owner_of_database(postgres)
    clone = login.with_changes(username=login["username"] + "_clone", password=new_value())
    postgres.add(clone)
    postgres.sql(
        f"REVOKE ALL ON orders FROM {clone['username']}",
        f"GRANT {login['username']} TO {clone['username']}",
        f"ALTER ROLE {clone['username']} SET role = {login['username']}",
    )
    secret = Secret(conclave, URL.format(**clone))
    secret.set_up_without_addresses(
        "postgresql-alternating-users", LOGIN_SHAPE="url", ADMIN_SECRET=keeper(conclave, postgres)
    )
    assert "does not exist" in psql(secret.value) and "Add the database" in secret.check()
    assert "rotation-lockout" in command(conclave, "status").stdout
    secret.rotate()
    assert psql(secret.value) == login["username"]
    assert "Add the database" in secret.refusal()
    secret.put(f"{secret.value}/{login['username']}")
    secret.rotate()
    assert "_clone" in secret.value and psql(secret.value) == login["username"]


@LONG
def test_plain_json_login_that_loses_its_database_stops(conclave, postgres):
    login = owner_of_database(postgres)
    secret = Secret(conclave, login.with_changes(dbname=login["username"], masterarn=keeper(conclave, postgres)))
    secret.rotate()
    secret.rotate()
    secret.put({key: value for key, value in secret.members.items() if key != "dbname"})
    assert 'Add "dbname"' in secret.refusal() and psql(url_of(secret.members)) == login["username"]


@LONG
def test_earlier_url_without_a_database_goes_on_while_sessions_name_one(conclave, postgres):
    login = postgres.new_user().with_changes(dbname=None, ssl=None)
    secret = Secret(conclave, URL.format(**login))
    secret.set_up_without_addresses(
        "postgresql-alternating-users", LOGIN_SHAPE="url", ADMIN_SECRET=keeper(conclave, postgres)
    )
    secret.rotate()
    postgres.sql("CREATE DATABASE {username}".format(**login))
    for _ in range(2):
        with closing(postgres.connect(login.with_changes(dbname="shop", **credentials(secret.value)))):
            assert command(conclave, "rotation", "check", secret.name).returncode == 0
            secret.rotate()


@LONG
def test_second_user_has_the_schema_and_settings_of_the_first(conclave, postgres):
    login = postgres.new_user()
    postgres.sql(
        "CREATE SCHEMA AUTHORIZATION {username}".format(**login),
        "ALTER ROLE {username} SET work_mem = '7MB'".format(**login),
        "ALTER ROLE {username} IN DATABASE shop SET TimeZone = 'Asia/Tokyo'".format(**login),
    )
    secret = Secret(conclave, URL.format(**login) + "/shop")
    facts = "SELECT current_user, current_schemas(false), current_setting('work_mem'), current_setting('TimeZone')"
    queries = [facts, f"RESET ALL; RESET ROLE; {facts}", f"RESET SESSION AUTHORIZATION; RESET ALL; {facts}"]
    before = [psql(secret.value, query) for query in queries]
    secret.rotate("--admin", keeper(conclave, postgres))
    assert [psql(secret.value, query) for query in queries] == before

    # The plan's note and its remedy are true.
    with closing(postgres.connect(login.with_changes(**credentials(secret.value)))) as other:
        cursor = other.cursor()
        cursor.execute("SELECT pg_backend_pid()")
        cancel = f"SELECT pg_cancel_backend({cursor.fetchone()[0]})"
        assert "ERROR" in psql(secret.value, cancel) and psql(secret.value, f"SET ROLE NONE; {cancel}").endswith("t")


def credentials(url: str) -> dict:
    return dict(zip(("username", "password"), re.search(r"//(\w+):(.*)@", url).groups()))


@LONG
def test_sameuser_in_pg_hba_stops_the_rotation_until_it_is_samerole(conclave, postgres):
    login = owner_of_database(postgres)
    user, rules = login["username"], postgres.folder / "hba.conf"
    secret = Secret(conclave, f"{URL.format(**login)}/{user}")
    options, before = ("--admin", keeper(conclave, postgres)), rules.read_text()

    def admit(databases: str) -> None:
        lines = ["local all all trust", "host all keeper all scram-sha-256", f"host {databases} all all scram-sha-256"]
        rules.write_text("\n".join(lines) + "\n")
        postgres.sql("SELECT pg_reload_conf()")

    try:
        admit("sameuser")
        wait_for(lambda: "pg_hba.conf" in psql(URL.format(**login) + "/shop"), 10, "the new rules")
        assert "samerole in place of sameuser" in secret.refusal(*options) and psql(secret.value) == user
        admit("samerole")
        secret.rotate()
        assert "_clone" in secret.value and psql(secret.value) == user
    finally:
        rules.write_text(before)
        postgres.sql("SELECT pg_reload_conf()")


@LONG
def test_url_without_a_password_changes_its_user(conclave, postgres):
    login = postgres.new_user()

    def environment(user: str, password: str) -> dict:
        return {
            "SPRING_DATASOURCE_URL": f"jdbc:postgresql://127.0.0.1:{postgres.port}/shop?user={user}",
            "SPRING_DATASOURCE_USERNAME": user,
            "SPRING_DATASOURCE_PASSWORD": password,
            "REPORT_URL": f"postgres://{user}@localhost:{postgres.port}/shop",
        }

    secret = Secret(conclave, environment(login["username"], login["password"]))
    assert "#SPRING_DATASOURCE_URL" in secret.rotate("--admin", keeper(conclave, postgres))
    for user in (login["username"] + "_clone", login["username"]):
        password = secret.members["SPRING_DATASOURCE_PASSWORD"]
        assert secret.members == environment(user, password)
        assert psql(secret.members["SPRING_DATASOURCE_URL"].removeprefix("jdbc:") + f"&password={password}") == "shop"
        secret.rotate()


@LONG
def test_runner_of_an_earlier_release_gets_no_step_that_changes_a_user_in_a_url(node, sm):
    variables = {
        "LOGIN_SHAPE": "members",
        "LOGIN_SOURCES": "password=P,username=U,user=URL",
        "LOGIN_ADDRESSES": "db:5432",
    }
    function = register(node, "conclave.postgresql-alternating-users", variables=variables)
    sm.rotate_secret(SecretId=Secret(node, "{}").name, RotationLambdaARN=function)
    assert not receive(node, function, wait=1, SupportsFollowers=False) and receive(node, function, wait=2)


@LONG
@pytest.mark.parametrize("member", ["moved", "user"])
def test_member_that_no_plan_has_confirmed_is_a_copy_and_holds_no_answer_to_a_leak(conclave, postgres, member):
    login = postgres.new_user()
    secret = Secret(conclave, variables(login) | {"PGDATABASE": "shop", "URL": URL.format(**login) + "/shop"})
    secret.rotate("--every", "30d", "--admin", keeper(conclave, postgres))
    name, value = {
        "moved": ("URL", secret.members["URL"].replace(f":{postgres.port}/", ":1/")),
        "user": ("DB_USER_READ", secret.members["PGUSER"]),
    }[member]
    secret.put(secret.members | {name: value})
    assert (
        name in secret.refusal()
        and call(conclave, "DescribeRotation", SecretId=secret.name, ListDependants=True)["CopyCount"] == 1
    )
    leaked = url_of(secret.members)
    output = secret.rotate("--force")
    assert f"{secret.name}#{name}" in output and "run this command again" in output and psql(leaked) == "shop"
    secret.rotate_without_a_plan()
    assert secret.members[name] == value and psql(url_of(secret.members)) == "shop" != psql(leaked)


@LONG
def test_earlier_rotation_reports_the_url_of_another_server(conclave, postgres):
    login = postgres.new_user()
    with running_database(PostgreSQL) as other:
        other.add(login)
        urls = {
            name: URL.format(**login.with_changes(port=port)) + "/shop"
            for name, port in [("A", postgres.port), ("B", other.port)]
        }
        urls["B"] += "?sslmode=disable"
        secret = Secret(conclave, urls)
        secret.set_up_without_addresses("postgresql-single-user", LOGIN_SHAPE="members", LOGIN_SOURCES="url=A,url=B")
        assert "--same-database" in secret.refusal() and psql(secret.members["B"]) == "shop"
        secret.rotate_without_a_plan()
        assert "The server of the member B refuses its password" in secret.check()
        secret.put(secret.members | {"B": urls["B"]})
        secret.rotate("--not-a-copy", f"{secret.name}#B")
        assert [*map(psql, secret.members.values())] == ["shop", "shop"]


@LONG
def test_url_at_another_address_rotates_only_while_that_is_confirmed(conclave, postgres):
    login = postgres.new_user()
    with relay(postgres.port) as port:
        pooled = URL.format(**login.with_changes(port=port)) + "/shop"
        secret = Secret(conclave, {"DATABASE_URL": URL.format(**login) + "/shop", "POOL_URL": pooled})
        assert f"--same-database '127.0.0.1:{port}'" in secret.refusal()
        assert f"also reached at 127.0.0.1:{port}" in secret.rotate("--same-database", f"127.0.0.1:{port}")
        secret.rotate()
        assert secret.members["POOL_URL"] != pooled and [*map(psql, secret.members.values())] == ["shop", "shop"]

    moved = secret.members["POOL_URL"].replace(f":{port}/", ":1/")
    secret.put(secret.members | {"POOL_URL": moved})
    assert "POOL_URL names 127.0.0.1:1" in secret.check() and "POOL_URL names 127.0.0.1:1" in secret.refusal()
    secret.rotate("--not-a-copy", f"{secret.name}#POOL_URL")
    secret.rotate()
    assert secret.members["POOL_URL"] == moved and psql(secret.members["DATABASE_URL"]) == "shop"


@LONG
def test_earlier_rotation_goes_on_with_its_pooler(conclave, postgres):
    login = postgres.new_user()
    with relay(postgres.port) as port:
        urls = {"A": URL.format(**login) + "/shop", "B": URL.format(**login.with_changes(port=port)) + "/shop"}
        secret = Secret(conclave, urls)
        secret.set_up_without_addresses("postgresql-single-user", LOGIN_SHAPE="members", LOGIN_SOURCES="url=A,url=B")
        secret.rotate_without_a_plan()
        assert command(conclave, "rotation", "check", secret.name).returncode == 0
        assert "--same-database" in secret.rotate()
        assert secret.members["B"] != urls["B"] and psql(secret.members["B"]) == "shop"
        secret.rotate("--same-database", f"127.0.0.1:{port}")
        assert "--same-database" not in secret.check()


@LONG
def test_user_with_the_suffix_of_a_pooler_rotates(conclave, postgres):
    with suffix_pooler(postgres.port) as port:

        def pooled(login: Login) -> str:
            return URL.format(**login.with_changes(username=login["username"] + ".tenant", port=port)) + "/shop"

        first = pooled(postgres.new_user())
        secret = Secret(conclave, first)
        secret.rotate()
        assert psql(secret.value) == "shop" and "authentication failed" in psql(first)

        login = postgres.new_user()
        secret = Secret(conclave, {"DATABASE_URL": pooled(login), "DIRECT_URL": URL.format(**login) + "/shop"})
        secret.rotate("--admin", keeper(conclave, postgres), "--same-database", f"127.0.0.1:{port}")
        for user in (login["username"] + "_clone", login["username"]):
            assert [psql(url, "SELECT session_user") for url in secret.members.values()] == [user, user]
            secret.rotate()


@LONG
def test_localhost_does_not_rotate_while_the_socket_may_have_another_account(conclave, mariadb):
    login = mariadb.new_user().with_changes(host="localhost")
    mariadb.sql(
        "CREATE USER {username}@localhost IDENTIFIED BY '{password}'".format(**login),
        "GRANT SELECT ON shop.orders TO {username}@localhost".format(**login),
    )
    secret = Secret(conclave, URL.format(**login) + "/shop")

    def account() -> str:
        return mariadb_client(program("mariadb"), mariadb, secret.value, "-Nse", "SELECT CURRENT_USER()").stdout.strip()

    assert "Write 127.0.0.1 in place of localhost" in secret.refusal() and account().endswith("@localhost")
    secret.put(secret.value.replace("localhost", "127.0.0.1"))
    secret.rotate()
    assert account().endswith("@%")

    # The administrator sees that there is no other account.
    secret = Secret(conclave, URL.format(**mariadb.new_user().with_changes(host="localhost")) + "/shop")
    administrator = Secret(conclave, URL.format(**mariadb.administrator.with_changes(host="localhost")))
    secret.rotate("--admin", administrator.name)
    assert account().endswith("_clone@%")


@LONG
def test_earlier_rotation_at_localhost_goes_on(conclave, mariadb):
    secret = Secret(conclave, mariadb.new_user().with_changes(ssl=None))
    secret.rotate()
    secret.put(secret.members | {"host": "localhost"})
    secret.rotate("--host", f"localhost:{mariadb.port}")
    assert mariadb.accepts(secret.members)


@LONG
def test_check_names_the_stored_code_that_the_other_user_cannot_dump(conclave, mariadb):
    dump = str(unpack_packages("mariadb-client") / "usr/bin/mariadb-dump")
    login = mariadb.new_user()
    mariadb.sql("GRANT ALL ON shop.* TO {username}".format(**login))
    secret = Secret(conclave, URL.format(**login) + "/shop")
    secret.rotate("--admin", keeper(conclave, mariadb))
    assert "Note" not in secret.check()

    def dumps() -> bool:
        return mariadb_client(dump, mariadb, secret.value, "--routines", "shop").returncode == 0

    mariadb_client(program("mariadb"), mariadb, secret.value, "shop", "-e", "CREATE PROCEDURE total() SELECT 1")
    try:
        assert dumps() and "only the user who defined shop.total" in secret.check()
        assert "shop.total" in secret.rotate()
        assert not dumps() and "shop.total" in secret.check()
    finally:
        mariadb.sql("DROP PROCEDURE shop.total")


@LONG
def test_advice_for_a_server_without_tls_works_for_a_url_that_demands_it(conclave, postgres):
    with suffix_pooler(postgres.port) as port:
        secret = Secret(conclave, URL.format(**postgres.new_user().with_changes(port=port)) + "/shop?ssl=true")
        assert "remove any demand for TLS" in secret.refusal()
        secret.put(secret.value.removesuffix("?ssl=true"))
        secret.rotate("--tls", "off")
        assert psql(secret.value) == "shop"
