"""`conclave secret rotate` changes a real password inside a URL, a JSON environment or a bare secret."""

from __future__ import annotations

import json
import re
import threading
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import unquote, urlsplit

import pytest

from support.certificates import Authority
from support.databases import SERVERS, Database, Login, running_database
from support.functions import command
from support.marks import LONG
from support.node import Node
from support.relay import relay
from support.runner import running_runner
from support.running import running_node
from support.secret_cli import SecretCLI, current_value, make_folder
from support.valkey import Servers

pytestmark = pytest.mark.about("rotation", "runner", "everyday")

SAFE_PASSWORD = re.compile(r"(?=.*[a-z])(?=.*[A-Z])(?=.*\d)(?=.*[-_.])[A-Za-z][-\w.]{31}", re.ASCII)


@pytest.fixture(scope="module", params=SERVERS)
def database(request: pytest.FixtureRequest) -> Iterator[Database]:
    with running_database(request.param) as started:
        yield started


@pytest.fixture(scope="module")
def conclave(database: Database, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with (
        running_node(tmp_path_factory.mktemp("in-place")) as node,
        running_runner(node, node.directory, "--trust-file", database.authority.file, uses_test_python=False),
    ):
        yield node


class Folder:
    """An application's secrets."""

    def __init__(self, node: Node, values: dict) -> None:
        self.node = node
        self.sm = node.client()
        self.cli = SecretCLI(node.client_environment())
        self.name = make_folder(self.sm, values)

    def __getitem__(self, key: str) -> str:
        return current_value(self.sm, self.name + key)

    def __setitem__(self, key: str, value: str) -> None:
        self.sm.put_secret_value(SecretId=self.name + key, SecretString=value)

    def rotate(self, key: str, *options: object) -> str:
        done = self.cli.attempt("rotate", self.name + key, *options)
        assert done.returncode == 0, done.stderr
        return done.stderr.decode()

    def refusal(self, key: str, *options: object) -> str:
        return self.cli.refusal("rotate", self.name + key, *options)

    def check(self, key: str) -> str:
        done = command(self.node, "rotation", "check", self.name + key)
        return done.stdout + done.stderr

    def functions(self, key: str) -> list[str]:
        suffix = self.sm.describe_secret(SecretId=self.name + key)["ARN"][-6:]
        return [line for line in command(self.node, "function", "list").stdout.splitlines() if suffix in line]


def url(login: dict) -> str:
    return "{engine}://{username}:{password}@{host}:{port}/shop?application_name=a%2fb".format(**login)


def login_in(text: str, template: Login) -> Login:
    parts = urlsplit(text)
    return template.with_changes(username=unquote(parts.username), password=unquote(parts.password))


def keeper(node: Node, database: Database) -> str:
    return Folder(node, {"keeper": url(database.administrator)}).name + "keeper"


def test_a_url_rotates_as_one_user_and_later_as_alternating_users(conclave, database):
    first = database.new_user()
    folder = Folder(conclave, {"URL": url(first)})
    plan = folder.rotate("URL", "--every", "30d", "--yes")
    assert f"127.0.0.1:{database.port}" in plan and "fail after each rotation" in plan and "run --restart" in plan
    second = login_in(folder["URL"], first)
    assert folder["URL"] == url(second) and SAFE_PASSWORD.fullmatch(second["password"])
    assert database.accepts(second) and not database.accepts(first)

    assert "old password until the next rotation" in folder.rotate(
        "URL", "--admin", keeper(conclave, database), "--yes"
    )
    third = login_in(folder["URL"], first)
    assert third["username"] == first["username"] + "_clone" and database.accepts(third) and database.accepts(second)
    assert len(folder.functions("URL")) == 1

    assert "Plan" not in folder.rotate("URL")
    assert database.accepts(login_in(folder["URL"], first)) and database.accepts(third) and not database.accepts(second)


@LONG
def test_a_terminal_asks_and_a_failed_check_leaves_nothing_behind(conclave, database):
    login = database.new_user()
    folder = Folder(conclave, {"URL": url(login.with_changes(password="wrong"))})
    with folder.cli.on_terminal("rotate", folder.name + "URL") as session:
        session.answer(b"type 'rotate'", b"rotate\n")
        assert session.end() == 1 and b"Login failed" in session.screen()
    assert not folder.functions("URL") and "RotationLambdaARN" not in folder.sm.describe_secret(
        SecretId=folder.name + "URL"
    )

    folder["URL"] = url(login)
    folder.rotate("URL", "--yes")
    before = folder.functions("URL")
    wrong = Folder(conclave, {"keeper": url(database.administrator.with_changes(password="wrong"))})
    assert "Login failed" in folder.refusal("URL", "--admin", wrong.name + "keeper", "--yes")
    assert folder.functions("URL") == before and "test succeeded" in folder.check("URL")


@LONG
def test_an_environment_changes_only_its_login_and_notices_a_new_copy(conclave, database):
    login = database.new_user()

    def environment(current: Login, **more: str) -> str:
        variables = {"DB_HOST": "127.0.0.1", "DB_PORT": database.port, "DB_USER": current["username"]}
        variables |= {"DB_PASSWORD": current["password"], "URL": url(current), "MAIL_PASSWORD": login["password"]}
        return json.dumps(variables | more, indent=3) + "\n"

    def current() -> Login:
        return login_in(json.loads(folder["env"])["URL"], login)

    folder = Folder(conclave, {"env": environment(login)})
    folder.rotate(
        "env", "--admin", keeper(conclave, database), "--not-a-copy", folder.name + "env#MAIL_PASSWORD", "--yes"
    )
    assert folder["env"] == environment(current()) and current() != login and database.accepts(current())

    folder["env"] = environment(current(), DIRECT_URL=url(current()))
    assert "env#DIRECT_URL" in folder.refusal("env")
    folder.rotate("env", "--yes")
    assert folder["env"] == environment(current(), DIRECT_URL=url(current())) and database.accepts(current())


@LONG
def test_a_json_login_gets_the_same_plan_and_its_uri_follows(conclave, database):
    login = database.new_user()
    folder = Folder(conclave, {"db": {**login, "uri": url(login)}})
    assert "add --yes" in folder.refusal("db") and not folder.functions("db")
    assert f"{folder.name}db#uri" in folder.rotate("db", "--yes")
    rotated = Login(json.loads(folder["db"]))
    assert rotated["uri"] == url(rotated) != url(login) and database.accepts(rotated)


@LONG
def test_a_bare_password_stops_when_its_host_moves_until_that_is_confirmed(conclave, database):
    login = database.new_user()
    siblings = {"DB_ENGINE": database.engine, "DB_HOST": "127.0.0.1", "DB_PORT": str(database.port), "DB_NAME": "shop"}
    folder = Folder(conclave, {**siblings, "DB_USER": login["username"], "DB_PASSWORD": login["password"]})
    assert f"{folder.name}DB_HOST" in folder.rotate("DB_PASSWORD", "--yes")
    password = folder["DB_PASSWORD"]
    assert database.accepts(login.with_changes(password=password)) and not database.accepts(login)

    with relay(database.port) as moved:
        folder["DB_PORT"] = str(moved)
        assert "server has changed" in folder.check("DB_PASSWORD")
        folder.sm.rotate_secret(SecretId=folder.name + "DB_PASSWORD")
        assert f"127.0.0.1:{moved}" in folder.refusal("DB_PASSWORD")
        assert folder["DB_PASSWORD"] == password
        assert f"--host '127.0.0.1:{moved}'" in folder.refusal("DB_PASSWORD", "--yes")
        folder.rotate("DB_PASSWORD", "--yes", "--host", f"127.0.0.1:{moved}")
    assert folder["DB_PASSWORD"] != password and database.accepts(login.with_changes(password=folder["DB_PASSWORD"]))


@LONG
def test_the_advice_for_separate_variables_leads_to_alternating_users_after_a_rotation(conclave, database):
    login = database.new_user()
    siblings = {"DB_ENGINE": database.engine, "DB_HOST": f"127.0.0.1:{database.port}", "DB_NAME": "shop"}
    folder = Folder(conclave, {**siblings, "DB_USER": login["username"], "DB_PASSWORD": login["password"]})
    folder.rotate("DB_PASSWORD", "--every", "30d", "--yes")
    options = ("--admin", keeper(conclave, database), "--yes")
    export, store = re.search(
        r"conclave secret (export .*) \| conclave secret (.*)", folder.refusal("DB_PASSWORD", *options)
    ).groups()
    folder.cli(*store.split(), typed=folder.cli(*export.split()))
    assert f"{folder.name}DB_PASSWORD" in folder.refusal("env", *options)
    folder.cli("delete", folder.name + "DB_PASSWORD")
    folder.rotate("env", *options)
    printed = command(conclave, "run", "--secret", folder.name + "env", "--", "printenv", "DB_USER", "DB_PASSWORD")
    user, password = printed.stdout.split()
    assert user.endswith("_clone") and database.accepts(login.with_changes(username=user, password=password))


@LONG
def test_simultaneous_setups_leave_a_working_rotation_and_a_lost_function_is_replaced(conclave, database):
    for delay in (0, 0.2, 0.4, 0.6):
        login = database.new_user()
        folder = Folder(conclave, {"URL": url(login)})
        # The delay only varies the interleaving, and no assertion depends on it.
        other = threading.Timer(delay, folder.cli.attempt, ("rotate", folder.name + "URL", "--yes"))
        other.start()
        folder.cli.attempt("rotate", folder.name + "URL", "--yes")
        other.join()
        function = folder.sm.describe_secret(SecretId=folder.name + "URL").get("RotationLambdaARN")
        assert not function or folder.functions("URL")
        assert database.accepts(login_in(folder["URL"], login))
    folder.rotate("URL", "--yes")
    function = folder.sm.describe_secret(SecretId=folder.name + "URL")["RotationLambdaARN"]
    conclave.client(service="lambda").delete_function(FunctionName=function)
    assert "add --yes" in folder.refusal("URL")
    folder.rotate("URL", "--yes")
    assert database.accepts(login_in(folder["URL"], login))


@LONG
def test_a_given_host_holds_only_while_the_url_keeps_its_address(conclave, database):
    login = database.new_user().with_changes(host="a.invalid,b.invalid")
    folder = Folder(conclave, {"URL": url(login)})
    assert "untested" in folder.rotate("URL", "--host", f"127.0.0.1:{database.port}", "--yes")
    assert database.accepts(login_in(folder["URL"], login).with_changes(host="127.0.0.1"))
    folder["URL"] = folder["URL"].replace("b.invalid", "c.invalid")
    assert "another server" in folder.check("URL") and "--host" in folder.refusal("URL", "--yes")


@LONG
def test_redis_keeps_its_previous_password_through_many_edits(own_node: Node, tmp_path: Path):
    servers = Servers("redis", tmp_path, Authority(tmp_path))
    try:
        server = servers.start(tls=False)
        first = server.new_user()
        administrator = Folder(own_node, {"keeper": f"redis://keeper:{servers.keeper}@{server.address}"})
        folder = Folder(
            own_node, {"env": {"REDIS_URL": "redis://{username}:{password}@{host}:{port}/0".format(**first)}}
        )
        with running_runner(own_node, tmp_path, uses_test_python=False):
            folder.rotate("env", "--admin", administrator.name + "keeper", "--yes")
            second = login_in(json.loads(folder["env"])["REDIS_URL"], first)
            for number in range(12):
                folder.cli("set", folder.name + "env#COUNT", typed=str(number).encode())
            folder.rotate("env")
        third = login_in(json.loads(folder["env"])["REDIS_URL"], first)
        assert [server.accepts(login) for login in (first, second, third)] == [False, True, True]
    finally:
        servers.end()
