"""Real programs keep logging in while the password in their imported .env file rotates in place."""

from __future__ import annotations

import shlex
from contextlib import contextmanager

import pytest

from support.certificates import Authority
from support.databases import MariaDB, running_database
from support.debian import unpack_packages
from support.example import Application, example_application
from support.exposure import known, offboard
from support.findings import status
from support.grants import Person, put_grant
from support.marks import LONG
from support.node import START_SECONDS, new_name
from support.programs import system_program
from support.valkey import Servers
from support.waiting import wait_for

pytestmark = [pytest.mark.about("rotation", "launcher", "import", "exposure"), LONG]

# Alembic passes this option through ConfigParser, which refuses a URL with a percent escape.
ALEMBIC_ENV = """
import os
from alembic import context
from sqlalchemy import engine_from_config, text

context.config.set_main_option("sqlalchemy.url", os.environ["DATABASE_URL"])
with engine_from_config(context.config.get_section("alembic")).connect() as connection:
    context.configure(connection=connection)
    context.run_migrations()
    print("Logged in as", connection.scalar(text("SELECT SUBSTRING_INDEX(CURRENT_USER(), '@', 1)")))
"""
# MariaDB's driver decodes no percent escapes. Spring's three variables reach the driver as they do here.
JDBC_PROGRAM = """
import java.sql.*;

public class Orders {
    public static void main(String[] arguments) throws Exception {
        System.out.println("Started");
        for (;; Thread.sleep(30)) {
            try (Connection connection = DriverManager.getConnection(System.getenv("SPRING_DATASOURCE_URL"),
                    System.getenv("SPRING_DATASOURCE_USERNAME"), System.getenv("SPRING_DATASOURCE_PASSWORD"))) {
                ResultSet row = connection.createStatement()
                    .executeQuery("SELECT SUBSTRING_INDEX(CURRENT_USER(), '@', 1) FROM orders");
                row.next();
                System.out.println("Logged in as " + row.getString(1));
            } catch (SQLException error) {
                System.out.println("Login failed");
            }
        }
    }
}
"""
REDIS_PROGRAM = """
import os, time
import redis

print("Started", flush=True)
while True:
    try:
        with redis.from_url(os.environ["REDIS_URL"]) as client:
            print("Logged in as", client.acl_whoami(), flush=True)
    except redis.RedisError:
        print("Login failed", flush=True)
    time.sleep(0.03)
"""


@pytest.fixture(scope="module")
def mariadb():
    with running_database(MariaDB) as database:
        yield database


@pytest.fixture
def application(runner_server, tmp_path):
    started = Application(runner_server, tmp_path / "home")
    yield started
    started.stop()


def url(scheme, login):
    return f"{scheme}://{login['username']}:{login['password']}@127.0.0.1:{login['port']}/{login.get('dbname', 0)}"


def assert_survives_rotations(application, provider, command, variable, users, edit, administrator=None, as_json=False):
    """Imports the application's .env file, starts `command`, and rotates `variable` three times: by command, by an
    offboarding, and by command again. An edit and a new import come after the first.

    `users` are the users that it logs in as in turn, and `edit` is a variable with a sed script for its secret. With
    the URL of an `administrator`, no login may fail. `as_json` stores the whole file as one secret.
    """
    node, terminal = application.node, application.terminal
    folder = f"prod/{new_name('shop')}/"

    def secret_of(name):
        return folder + ("env" if as_json else name)

    secret = secret_of(variable)
    destination = f"--secret {secret}" if as_json else f"--prefix {folder}"
    import_file = f"conclave import env .env {destination} --write-project-file"
    terminal.run(import_file)
    application.start(
        f"exec conclave run --restart --environment prod -- {command}", application.reader_environment(folder + "*")
    )
    application.wait_for_login(users[0])

    @contextmanager
    def restart_as(user):
        starts = application.output.count(application.greeting)
        yield
        wait_for(lambda: application.output.count(application.greeting) > starts, START_SECONDS, "the restart")
        application.wait_for_login(user, allows_failures=not administrator)

    team = new_name("team")
    put_grant(node, Team=team, Pattern=folder + "*")
    person = Person(node, provider, team)
    assert person.read(secret) == "ok"

    options = "--every 30d --yes"
    if administrator:
        keeper = f"prod/dba/{new_name('keeper')}"
        terminal.run(f"conclave secret set {keeper}", typed=administrator)
        options += f" --admin {keeper}"
    with restart_as(users[-1]):
        terminal.run(f"conclave secret rotate {secret} {options}")

    edited, script = edit
    with restart_as(users[-1]):
        terminal.run(f"EDITOR={shlex.quote(f'sed -i {shlex.quote(script)}')} conclave secret edit {secret_of(edited)}")

    # The original file takes the edit back, but its password is not stored.
    with restart_as(users[-1]):
        imported = terminal.attempt(f"{import_file} --overwrite")
    assert imported.returncode in (0, 1) and "rotat" in imported.stdout, imported

    # With an administrator, the imported password still works. Without one, the person needs the new password.
    if not administrator:
        assert known(node, person.email) == {}
        assert person.read(secret) == "ok"
    assert list(known(node, person.email).values()) == ["previous-login" if administrator else "current"]
    with restart_as(users[0]):
        done = offboard(node, person.email, "--rotate")
        assert done.returncode == 0 and f"Rotated:\n  {secret}" in done.stdout, done
    # The other members of a JSON environment have not changed.
    assert set(known(node, person.email).values()) <= ({"partly-changed"} if as_json else set())

    with restart_as(users[-1]):
        terminal.run(f"conclave secret rotate {secret}")
    assert not [finding for finding in status(node)["findings"] if folder in finding["subject"]]


@pytest.mark.parametrize("as_json", [False, True], ids=["folder", "json-environment"])
def test_example_application(runner_server, provider, tmp_path, as_json):
    with example_application(runner_server, tmp_path / "home") as shop:
        shop.terminal.run("cd docs/example && psql --quiet --file setup.sql")
        keeper = shop.database.administrator
        shop.database.sql(f"CREATE ROLE keeper LOGIN CREATEROLE PASSWORD '{keeper['password']}'")
        shop.database.sql("GRANT app TO keeper WITH ADMIN OPTION")
        edit = ("DATABASE_URL", "s,/shop,&?application_name=shop,")
        assert_survives_rotations(
            shop,
            provider,
            "python3 shop.py",
            "DATABASE_URL",
            ["app", "app_clone"],
            edit,
            url("postgres", keeper),
            as_json,
        )
        assert not shop.database.accepts({"username": "app", "password": "s3cret", "dbname": "shop"})


def test_alembic(application, provider, mariadb):
    pytest.importorskip("alembic", reason="the pinned Alembic needs Python 3.11")
    login = mariadb.new_user()
    user = login["username"]
    mariadb.sql(f"GRANT CREATE ON shop.* TO {user}", f"GRANT SELECT ON shop.* TO {user}")
    (application.home / "migrations/versions").mkdir(parents=True)
    (application.home / "migrations/env.py").write_text(ALEMBIC_ENV)
    (application.home / "alembic.ini").write_text("[alembic]\nscript_location = migrations\n")
    (application.home / ".env").write_text(f"DATABASE_URL={url('mysql+pymysql', login)}\n")
    command = "sh -c 'echo Started; while :; do python3 -m alembic upgrade head || echo Login failed; done'"
    edit = ("DATABASE_URL", "s,/shop,&?charset=utf8mb4,")
    users = [user, f"{user}_clone"]
    assert_survives_rotations(
        application, provider, command, "DATABASE_URL", users, edit, url("mysql", mariadb.administrator)
    )
    assert not mariadb.accepts(login)


@pytest.mark.parametrize("shape", ["url", "password"])
def test_jdbc_program(application, provider, mariadb, shape):
    compiler = system_program("javac", "default-jdk-headless")
    driver = unpack_packages("libmariadb-java") / "usr/share/java/mariadb-java-client.jar"
    (application.home / "Orders.java").write_text(JDBC_PROGRAM)
    application.terminal.run(f"{compiler} Orders.java")
    login = mariadb.new_user()
    user, password = login["username"], login["password"]
    address = f"jdbc:mariadb://127.0.0.1:{mariadb.port}/shop?connectTimeout=20000"
    if shape == "url":
        variables = {"URL": f"{address}&user={user}&password={password}"}
        users, administrator = [user, f"{user}_clone"], url("mariadb", mariadb.administrator)
    else:
        variables = {"URL": address, "USERNAME": user, "PASSWORD": password}
        users, administrator = [user], None
    (application.home / ".env").write_text(
        "".join(f"SPRING_DATASOURCE_{name}='{value}'\n" for name, value in variables.items())
    )
    command, edit = f"java -cp .:{driver} Orders", ("SPRING_DATASOURCE_URL", "s/=20000/=30000/")
    assert_survives_rotations(
        application, provider, command, f"SPRING_DATASOURCE_{shape.upper()}", users, edit, administrator
    )
    assert not mariadb.accepts(login)


def test_redis_client(application, provider, tmp_path):
    pytest.importorskip("redis", reason="the pinned redis-py needs Python 3.11")
    servers = Servers("redis", tmp_path, Authority(tmp_path))
    try:
        cache = servers.start(tls=False)
        login = cache.new_user("+acl|whoami")
        (application.home / "cache.py").write_text(REDIS_PROGRAM)
        (application.home / ".env").write_text(f"REDIS_URL={url('redis', login)}\n")
        edit = ("REDIS_URL", "s,/0$,&?socket_timeout=20,")
        administrator = url("redis", cache.administrator)
        assert_survives_rotations(
            application, provider, "python3 cache.py", "REDIS_URL", [login["username"]], edit, administrator
        )
        assert not cache.accepts(login)
    finally:
        servers.end()
