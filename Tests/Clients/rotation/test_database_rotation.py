"""A node and a runner rotate real database passwords, with the built-in functions and, if a copy is available, with
AWS's templates.
"""

from __future__ import annotations

import json
import os
import re
import string
import threading
from collections import deque
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from aws_secretsmanager_caching import SecretCache, SecretCacheConfig

from support.databases import SERVERS, Database, Login, running_database
from support.files import read_files
from support.findings import WATCHED, finding_log_lines, wait_for_finding, wait_for_no_finding
from support.functions import command, wait_for_event, zip_archive
from support.manual import Terminal, blocks
from support.marks import LONG
from support.node import Node, new_name, new_value
from support.relay import relay
from support.runner import running_runner
from support.running import running_node
from support.stopped_rotation import url_of
from support.transcripts import check, checks_transcripts, steps
from support.waiting import wait_for

pytestmark = pytest.mark.about("rotation", "runner")

SINGLE = "single-user"
ALTERNATING = "alternating-users"
BOTH_STRATEGIES = pytest.mark.parametrize("users", [SINGLE, ALTERNATING])
TEMPLATES = os.environ.get("CONCLAVE_ROTATION_TEMPLATES", "")
NEEDS_TEMPLATES = pytest.mark.skipif(
    not TEMPLATES,
    reason="on request: set CONCLAVE_ROTATION_TEMPLATES to a copy of aws-samples/aws-secrets-manager-rotation-lambdas",
)
FUNCTIONS = pytest.mark.parametrize(
    "is_template",
    [pytest.param(False, id="ready-made"), pytest.param(True, id="template", marks=[LONG, NEEDS_TEMPLATES])],
)
TIMEOUT_SECONDS = 90


@pytest.fixture(scope="module", params=SERVERS)
def database(request: pytest.FixtureRequest) -> Iterator[Database]:
    with running_database(request.param) as started:
        yield started


@pytest.fixture(scope="module")
def conclave(database: Database, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    """A node, with a runner that trusts the database."""
    with (
        running_node(tmp_path_factory.mktemp("rotation"), options=WATCHED) as node,
        running_runner(node, node.directory, "--trust-file", database.authority.file),
    ):
        yield node


class Secret:
    """A secret for a new database user, with its own rotation function."""

    def __init__(
        self, node: Node, database: Database, users: str, is_template: bool = False, port: int | None = None
    ) -> None:
        self.node = node
        self.client = node.client()
        self.name = new_name("db")
        port = port or database.port
        admin = self.client.create_secret(
            Name=new_name(), SecretString=json.dumps(database.administrator.with_changes(port=port))
        )
        self.first = database.new_user().with_changes(
            port=port, masterarn=admin["ARN"] if users == ALTERNATING else None, team={"pager": [40404, None]}
        )
        self.client.create_secret(Name=self.name, SecretString=json.dumps(self.first))
        code = self._template(database, users) if is_template else ["--kind", f"{database.kind}-{users}"]
        reading = ["--read-secret", admin["Name"]] if users == ALTERNATING else []
        self.function = self.command("function", "create", self.name, *code, "--secret", self.name, *reading).strip()

    def _template(self, database: Database, users: str) -> list[str]:
        engine = {"postgres": "PostgreSQL", "mariadb": "MariaDB", "mysql": "MySQL"}[database.engine]
        source = (
            Path(TEMPLATES)
            / f"SecretsManagerRDS{engine}Rotation{'Single' if users == SINGLE else 'Multi'}User"
            / "lambda_function.py"
        )
        if database.kind == "mysql":
            database.sql("GRANT UPDATE ON mysql.* TO keeper", "GRANT GRANT OPTION ON *.* TO keeper")
        archive = self.node.directory / f"{self.name}.zip"
        archive.write_bytes(zip_archive({source.name: source.read_bytes()}))
        return ["--zip-file", str(archive), "--handler", "lambda_function.lambda_handler"]

    def command(self, *words: str, check: bool = True) -> str:
        done = command(self.node, *words)
        assert not check or done.returncode == 0, done.stderr
        return done.stdout if check else done.stdout + done.stderr

    def read(self, stage: str = "AWSCURRENT") -> Login:
        return Login(json.loads(self.client.get_secret_value(SecretId=self.name, VersionStage=stage)["SecretString"]))

    def show(self) -> str:
        return self.command("rotation", "show", self.name, check=False)

    def check(self) -> str:
        return self.command("rotation", "check", self.name, "--function", self.name, check=False)

    def begin(self) -> None:
        rules = {"AutomaticallyAfterDays": 30}
        self._version = self.client.rotate_secret(
            SecretId=self.name, RotationLambdaARN=self.function, RotationRules=rules
        )["VersionId"]

    def finish(self) -> Login:
        try:
            wait_for_event(self.node, self.name, self._version, "succeeded", seconds=TIMEOUT_SECONDS)
        except AssertionError as error:
            raise AssertionError(self.show()) from error
        return self.read()

    def rotate(self) -> Login:
        self.begin()
        return self.finish()

    def wait_for_failure(self, step: str, words: str) -> None:
        wait_for_event(self.node, self.name, self._version, "stepFailed", seconds=TIMEOUT_SECONDS)
        assert re.search(f"{step}.*{words}", self.show())

    def retry(self) -> Login:
        # The cluster may already have retried by itself, so the exit status is ignored.
        self.command("rotation", "retry", self.name, check=False)
        return self.finish()


@BOTH_STRATEGIES
@FUNCTIONS
def test_new_password_works_and_old_ones_stop_working(
    conclave: Node, database: Database, users: str, is_template: bool
) -> None:
    secret = Secret(conclave, database, users, is_template)
    logins = [secret.first]
    valid = 1 if users == SINGLE else 2
    for turn in range(3):
        logins.append(secret.rotate())
        assert [login for login in logins if database.accepts(login)] == logins[-valid:]
        user = secret.first["username"] + ("_clone" if users == ALTERNATING and turn != 1 else "")
        assert logins[-1].with_changes(password=None) == secret.first.with_changes(password=None, username=user)
        assert is_template or not database.has_logged(logins[-1])
    stored_bytes = secret.show().encode() + b"".join(content for _, content in read_files(conclave.directory))
    found = [login for login in logins if login["password"].encode() in stored_bytes]
    assert not found


@LONG
@FUNCTIONS
def test_pools_behind_the_caching_client_see_no_failed_login(
    conclave: Node, database: Database, is_template: bool
) -> None:
    """Each pool keeps replacing its oldest connection, using the cached credentials, and never retries a login."""
    secret = Secret(conclave, database, ALTERNATING, is_template)
    latest: list = [None, None]
    done = threading.Event()

    def work(number: int) -> None:
        cache = SecretCache(SecretCacheConfig(secret_refresh_interval=2), conclave.client())
        pool: deque = deque()
        while not done.wait(0.02):
            login = Login(json.loads(cache.get_secret_string(secret.name)))
            pool.append(database.connect(login))
            latest[number] = login
            for connection in pool:
                connection.cursor().execute("SELECT item FROM orders")
            if len(pool) > 3:
                pool.popleft().close()
        for connection in pool:
            connection.close()

    with ThreadPoolExecutor() as threads:
        pools = [threads.submit(work, number) for number in range(len(latest))]

        def wait_until_all_use(login: Login) -> None:
            wait_for(
                lambda: all(one == login for one in latest) or any(pool.done() for pool in pools),
                TIMEOUT_SECONDS,
                "the caches to be renewed",
            )

        try:
            wait_until_all_use(secret.first)
            for _ in range(2):
                wait_until_all_use(secret.rotate())
        finally:
            done.set()
        for pool in pools:
            pool.result()


@LONG
def test_a_database_that_is_down_delays_the_rotation(conclave: Node, database: Database) -> None:
    secrets = [Secret(conclave, database, users) for users in (SINGLE, ALTERNATING)]
    with database.stopped():
        for secret in secrets:
            assert "Network failed" in secret.check()
            secret.begin()
            secret.wait_for_failure("setSecret", "Network failed")
            assert secret.read() == secret.first
        pending = [secret.read("AWSPENDING") for secret in secrets]
        arn = conclave.client().describe_secret(SecretId=secrets[0].name)["ARN"]
        assert wait_for_finding(conclave, "rotation-failing", arn)["advice"] == f"conclave rotation retry {arn}"
        log_entry = finding_log_lines(conclave, "rotation-failing", arn)[0]
        assert log_entry["level"] == "warning" and "Network failed" in log_entry["text"]
        lines = (conclave.directory / "runner" / "log").read_text().splitlines()
        assert any('"warning"' in line and secrets[0].name in line and "Network failed" in line for line in lines)
    assert [secret.retry() for secret in secrets] == pending
    wait_for_no_finding(conclave, "rotation-failing", arn)
    assert all(map(database.accepts, pending))


@LONG
@BOTH_STRATEGIES
def test_wrong_password_changes_nothing_until_it_is_corrected(conclave: Node, database: Database, users: str) -> None:
    secret = Secret(conclave, database, users)
    changed = secret.first.with_changes(password=new_value())
    database.set_password(changed)
    assert "Login failed" in secret.check()
    secret.begin()
    secret.wait_for_failure("setSecret", "Login failed")
    assert (
        secret.read() == secret.first and database.accepts(changed) and not database.accepts(secret.read("AWSPENDING"))
    )
    database.set_password(secret.first)
    rotated = secret.retry()
    assert rotated != secret.first and database.accepts(rotated)


@LONG
@BOTH_STRATEGIES
def test_rotation_recovers_from_a_network_cut_between_set_and_test(
    conclave: Node, database: Database, users: str
) -> None:
    healed = threading.Event()
    # The first connection after the password change belongs to testSecret, so the relay cuts that one.
    with relay(database.port, lambda: not healed.is_set() and database.accepts(secret.read("AWSPENDING"))) as port:
        secret = Secret(conclave, database, users, port=port)
        secret.begin()
        secret.wait_for_failure("testSecret", "Connection failed")
        pending = secret.read("AWSPENDING")
        assert secret.read() == secret.first
        assert database.accepts(pending) and database.accepts(secret.first) == (users == ALTERNATING)
        healed.set()
        assert secret.retry() == pending and database.accepts(pending)


@LONG
def test_notes_appear_in_the_check_and_the_rotation_log(conclave: Node, database: Database) -> None:
    secret = Secret(conclave, database, SINGLE)
    if database.kind == "postgresql":
        database.sql(f"ALTER ROLE {secret.first['username']} VALID UNTIL '2999-01-01'")
    words = "VALID UNTIL" if database.kind == "postgresql" else "cannot read mysql.user"
    assert re.search(f"test succeeded: .* Note: .*{words}", secret.check())
    secret.rotate()
    assert re.search(f"setSecret done: Note: .*{words}", secret.show()) and "testSecret done\n" in secret.show()


def test_long_user_name_leaves_room_for_the_clone_suffix(conclave: Node, database: Database) -> None:
    secret = Secret(conclave, database, ALTERNATING)
    engine = "mysql" if database.kind == "mysql" else database.engine
    login = database.new_user("x" * 17).with_changes(engine=engine, masterarn=secret.first["masterarn"])
    secret.client.put_secret_value(SecretId=secret.name, SecretString=json.dumps(login))
    rotated = secret.rotate()
    assert len(rotated["username"]) == 32 and database.accepts(rotated)


@LONG
def test_generated_passwords_follow_redshift_rules(conclave: Node, database: Database) -> None:
    secret = Secret(conclave, database, SINGLE)
    login = secret.first.with_changes(engine="redshift", dbname=None)
    secret.client.put_secret_value(SecretId=secret.name, SecretString=json.dumps(login))
    if database.kind == "mysql":
        assert '"engine" in AWSCURRENT must be one of mysql' in secret.check()
        return

    def configure(**variables: str) -> None:
        conclave.client(service="lambda").update_function_configuration(
            FunctionName=secret.name, Environment={"Variables": variables}
        )

    for variables in (
        {"PASSWORD_LENGTH": "65"},
        {"PASSWORD_LENGTH": "7"},
        {"EXCLUDE_NUMBERS": "true"},
        {"EXCLUDE_UPPERCASE": "true"},
    ):
        configure(**variables)
        assert "Redshift needs 8 to 64 characters" in secret.check()
    # This excludes all punctuation except one character that Redshift allows and the five that it forbids.
    configure(PASSWORD_LENGTH="64", EXCLUDE_CHARACTERS="".join(set(string.punctuation) - set("!'\"\\/@")))
    rotated = secret.rotate()
    follows_the_rules = bool(re.fullmatch("[A-Za-z0-9!]{64}", rotated["password"]))
    assert follows_the_rules and database.sql("SELECT current_database()", login=rotated) == [("dev",)]


@LONG
@checks_transcripts("docs/use/databases.md#one-user")
def test_manual_commands_rotate_one_user(conclave: Node, database: Database, tmp_path: Path) -> None:
    first = database.new_user()
    conclave.client().create_secret(Name="test/shop/DATABASE_URL", SecretString=url_of(first))
    terminal = Terminal(tmp_path, **{k: v for k, v in conclave.client_environment().items() if k.startswith("AWS_")})

    def adapt(text: str) -> str:
        # The other example uses the same name.
        text = text.replace("prod", "test").replace("db.example.org", "127.0.0.1")
        if database.kind == "mysql":
            text = text.replace("PostgreSQL", "M...").replace("its password.", "its password. Note: ...")
        return text.replace("User:    app", f"User: {first['username']}")

    for step in steps("docs/use/databases.md#one-user"):
        check(terminal, step.rewritten(adapt).with_extra_lines())
    assert database.accepts(login_in_url(conclave, "test/shop/DATABASE_URL", first)) and not database.accepts(first)


@LONG
def test_manual_commands_rotate_alternating_users(conclave: Node, database: Database, tmp_path: Path) -> None:
    first = database.new_user()
    conclave.client().create_secret(Name="prod/shop/DATABASE_URL", SecretString=url_of(first))
    terminal = Terminal(tmp_path, **{k: v for k, v in conclave.client_environment().items() if k.startswith("AWS_")})
    (tmp_path / "keeper.url").write_text(url_of(database.administrator) + "\n")
    (commands,) = (block for block in blocks("docs/use/databases.md", "Alternating users") if "--admin" in block)
    terminal.run(commands)
    assert "TLS, verified" in terminal.run("conclave rotation check prod/shop/DATABASE_URL")
    rotated = login_in_url(conclave, "prod/shop/DATABASE_URL", first)
    assert rotated["username"].endswith("_clone")
    assert database.accepts(rotated)


def login_in_url(node: Node, secret: str, first: Login) -> Login:
    url = urlsplit(node.client().get_secret_value(SecretId=secret)["SecretString"])
    return first.with_changes(username=url.username, password=url.password)
