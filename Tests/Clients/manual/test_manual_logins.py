"""The transcripts of docs/use/databases.md that change a rotating secret, on a real PostgreSQL."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from support.databases import Database, Login, PostgreSQL, running_database
from support.manual import Terminal
from support.marks import LONG
from support.node import Node
from support.relay import relay
from support.runner import running_runner
from support.running import running_node
from support.secret_cli import SecretCLI, current_value
from support.stopped_rotation import url_of
from support.transcripts import check, checks_transcripts, steps

pytestmark = [pytest.mark.about("rotation", "everyday"), LONG]


@pytest.fixture(scope="module")
def database() -> Iterator[Database]:
    with running_database(PostgreSQL) as started:
        yield started


@pytest.fixture(scope="module")
def conclave(database: Database, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with (
        running_node(tmp_path_factory.mktemp("logins")) as node,
        running_runner(node, node.directory, "--trust-file", database.authority.file, uses_test_python=False),
    ):
        yield node


@pytest.fixture
def terminal(conclave: Node, tmp_path: Path) -> Terminal:
    return Terminal(tmp_path, **{k: v for k, v in conclave.client_environment().items() if k.startswith("AWS_")})


def login_in(url: str, first: Login) -> Login:
    return first.with_changes(password=urlsplit(url).password)


@checks_transcripts("docs/use/databases.md#change-a-rotating-secret")
def test_a_rollback_keeps_the_login(conclave: Node, database: Database, terminal: Terminal) -> None:
    sm, cli, first = conclave.client(), SecretCLI(conclave.client_environment()), database.new_user()
    (step,) = steps("docs/use/databases.md#change-a-rotating-secret")
    value = json.dumps({"DATABASE_URL": url_of(first), "MAIL_HOST": "right"})
    sm.create_secret(Name="prod/shop/env", SecretString=value, ClientRequestToken=step.command.split()[-1])
    cli("set", "prod/shop/env#MAIL_HOST", typed=b"wrong")
    cli("rotate", "prod/shop/env", "--yes")

    check(terminal, step)
    restored = json.loads(current_value(sm, "prod/shop/env"))
    assert restored["MAIL_HOST"] == "right"
    assert database.accepts(login_in(restored["DATABASE_URL"], first)) and not database.accepts(first)


@checks_transcripts("docs/use/databases.md#another-server-or-user")
def test_a_new_plan_confirms_another_server(conclave: Node, database: Database, terminal: Terminal) -> None:
    sm, cli, first = conclave.client(), SecretCLI(conclave.client_environment()), database.new_user()
    name = sm.create_secret(Name="prod/shop/DATABASE_URL", SecretString=url_of(first))["Name"]
    cli("rotate", name, "--yes")
    before = login_in(current_value(sm, name), first)
    with relay(database.port) as port:
        cli("set", name, "--new-login", typed=url_of(before.with_changes(port=port)).encode())

        def adapt(text: str) -> str:
            text = text.replace(".org:5432", ".org").replace("db2.example.org", f"127.0.0.1:{port}")
            return text.replace("db.example.org", f"127.0.0.1:{database.port}").replace(" app", f" {first['username']}")

        (step,) = steps("docs/use/databases.md#another-server-or-user")
        check(terminal, step.rewritten(adapt))
    assert database.accepts(login_in(current_value(sm, name), first)) and not database.accepts(before)
