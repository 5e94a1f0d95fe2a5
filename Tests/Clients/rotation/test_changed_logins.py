"""`conclave secret rotate` when the secret no longer holds the confirmed login, or the login has gained a copy."""

from __future__ import annotations

import json
from collections.abc import Iterator
from urllib.parse import urlsplit

import pytest

from support.audit import records
from support.databases import Database, PostgreSQL, running_database
from support.functions import register, rotation
from support.keys import user
from support.marks import LONG
from support.node import Node, new_name, new_value
from support.relay import relay
from support.runner import running_runner
from support.running import running_node
from support.secret_cli import SecretCLI, current_value, deny
from support.stopped_rotation import url_of
from support.waiting import wait_for

pytestmark = [LONG, pytest.mark.about("rotation", "runner", "everyday")]

TO_ROTATE = ["secretsmanager:DescribeSecret", "secretsmanager:RotateSecret", "lambda:InvokeFunction"]
TO_ROTATE += ["conclave:DescribeRotation"]


@pytest.fixture(scope="module")
def database() -> Iterator[Database]:
    with running_database(PostgreSQL) as started:
        yield started


@pytest.fixture(scope="module")
def conclave(database: Database, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with (
        running_node(tmp_path_factory.mktemp("changed-logins")) as node,
        running_runner(node, node.directory, "--trust-file", database.authority.file, uses_test_python=False),
    ):
        yield node


class Secret:
    """A secret in a folder of its own, with a new user's login as a URL or as JSON."""

    def __init__(self, node, database, shape="url", login=None):
        self.sm, self.cli, self.name = node.client(), SecretCLI(node.client_environment()), new_name() + "/db"
        self.database, self.shape = database, shape
        self.first = login or new_login(database)
        self.sm.create_secret(Name=self.name, SecretString=self.encode(self.first))

    def encode(self, login):
        return url_of(login) if self.shape == "url" else json.dumps(login)

    def read(self):
        text = current_value(self.sm, self.name)
        if self.shape == "json":
            return self.first.with_changes(**json.loads(text))
        url = urlsplit(text)
        return self.first.with_changes(username=url.username, password=url.password)

    def write(self, login):
        """Writes as an SDK does, past the guard of `secret set`."""
        self.sm.put_secret_value(SecretId=self.name, SecretString=self.encode(login))

    def rotate(self, *options, by=None):
        done = (self.cli.as_identity(by) if by else self.cli).attempt("rotate", self.name, *options)
        assert done.returncode == 0, done.stderr
        return done.stderr.decode()

    def refusal(self, *options, by=None):
        return (self.cli.as_identity(by) if by else self.cli).refusal("rotate", self.name, *options)


def new_login(database):
    """Creates a user whose password needs no escaping in a URL."""
    login = database.new_user().with_changes(password=new_value())
    database.set_password(login)
    return login


@pytest.mark.parametrize("shape", ["url", "json"])
def test_the_administrator_clones_another_user_only_if_the_operator_names_it(conclave, database, shape):
    secret, keeper = Secret(conclave, database, shape), Secret(conclave, database, "json", database.administrator)
    secret.rotate("--admin", keeper.name, "--yes")
    other = new_login(database)
    secret.write(other)

    for options in ([], ["--yes"], ["--force", "--yes"]):
        refusal = secret.refusal(*options)
        assert other["username"] in refusal and f"user {secret.first['username']}, managed by" in refusal
    assert f"add --user '{other['username']}'" in refusal
    confirmed = ("--user", other["username"], "--yes")
    outsider = user(conclave, "*")
    deny(conclave, outsider, "GetSecretValue", keeper.name)
    assert "administrator's secret" in secret.refusal(*confirmed, by=outsider)
    assert "user" in (refusal := secret.refusal(by=user(conclave, *TO_ROTATE))) and "secret rotate" in refusal
    assert secret.read() == other and database.accepts(other)

    function = rotation(conclave, secret.name)["RotationLambdaARN"]
    secret.rotate(*confirmed)
    assert secret.read()["username"] == other["username"] + "_clone" and database.accepts(secret.read())
    assert rotation(conclave, secret.name)["RotationLambdaARN"] == function
    assert "Plan" not in secret.rotate()


def test_no_option_rotates_a_pasted_login_that_another_secret_holds(conclave, database):
    production, development = Secret(conclave, database), Secret(conclave, database)
    for secret in (production, development):
        secret.rotate("--every", "30d", "--yes")
    development.write(pasted := production.read())
    for options in ([], ["--force"], ["--user", pasted["username"], "--yes", "--force"]):
        assert production.name in development.refusal(*options)
    assert database.accepts(pasted)


def test_tls_stays_off_only_for_the_confirmed_server(conclave, database):
    secret = Secret(conclave, database)
    assert "no TLS" in secret.rotate("--tls", "off", "--dry-run")
    secret.rotate("--tls", "verify-ca", "--yes")
    with relay(database.port) as port:
        secret.write(secret.read().with_changes(port=port))
        server, before = (line for line in secret.rotate("--dry-run").splitlines() if "PostgreSQL at" in line)
        assert f":{port}" in server and "TLS" not in server and "without a check of the host name" in before
        assert f"add --host '127.0.0.1:{port}'" in secret.refusal("--yes")
        secret.rotate("--host", f"127.0.0.1:{port}", "--yes")
        assert database.accepts(secret.read())
    assert rotation(conclave, secret.name)["BoundLogin"]["Tls"] == "default"


def test_a_named_database_function_gets_the_plan_the_check_and_the_binding(conclave, database):
    secret, function = Secret(conclave, database, "json"), register(conclave, "conclave.postgresql-single-user")
    named = ("--function", function)
    assert "add --yes" in secret.refusal(*named)
    assert "GetSecretValue" in secret.refusal(*named, "--yes", by=user(conclave, *TO_ROTATE))
    copy = Secret(conclave, database, "url", secret.first)
    assert copy.name in secret.refusal(*named, "--yes")
    secret.sm.delete_secret(SecretId=copy.name, ForceDeleteWithoutRecovery=True)
    secret.write(secret.first.with_changes(dbname="missing"))
    assert "the check of its login failed" in secret.refusal(*named, "--yes")
    secret.write(secret.first)
    secret.rotate(*named, "--yes")
    assert rotation(conclave, secret.name)["BoundLogin"]["User"] == secret.first["username"]
    assert "Plan" not in secret.rotate(*named, by=user(conclave, *TO_ROTATE))

    secret.write(other := new_login(database))
    assert f"add --user '{other['username']}'" in secret.refusal(*named, "--yes")
    assert "differs from the login" in secret.refusal(*named, "--user", "somebody", "--yes")
    secret.rotate(*named, "--user", other["username"], "--yes")
    assert database.accepts(secret.read()) and not database.accepts(other)
    assert rotation(conclave, secret.name)["RotationLambdaARN"] == function


def test_only_force_ends_a_later_copy_and_names_it(conclave, database):
    secret = Secret(conclave, database)
    secret.rotate("--yes")
    leaked = secret.read()
    copy = Secret(conclave, database, "json", leaked)
    for options in ([], ["--yes"], ["--dry-run"]):
        refusal = secret.refusal(*options)
        assert copy.name in refusal and "--force" in refusal
    refusal = secret.refusal(by=user(conclave, *TO_ROTATE))
    assert "--force" in refusal and copy.name not in refusal and database.accepts(leaked)

    assert copy.name in secret.rotate("--force")
    assert database.accepts(secret.read()) and not database.accepts(leaked)
    detail = f"'forcedToEnd': '{copy.name}#password'"
    wait_for(lambda: detail in str(records(conclave, "--action", "PlanRotation")), 30, "a record")
