"""The guides to access on request and to personal logins work as printed."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from support.example import example_application
from support.grants import Person, node_with_sign_in
from support.manual import Terminal
from support.marks import LONG
from support.node import START_SECONDS, Node
from support.personal_logins import is_refused, read_login
from support.runner import running_runner
from support.transcripts import Step, check, checks_transcripts, steps
from support.waiting import wait_for

pytestmark = [pytest.mark.about("accessrequests", "exposure", "rotation", "runner", "launcher"), LONG]

PRINTED_ID = "2bd806c9a41f07e3"


@pytest.fixture
def server(tmp_path: Path, provider) -> Iterator[Node]:
    with node_with_sign_in(tmp_path / "node", provider) as node:
        yield node


class People:
    """Runs each step as the person whom the guides name for it."""

    def __init__(self, node: Node, provider, administrator: Terminal) -> None:
        self.administrator = administrator
        self.alice = Person(node, provider, "payments", signs_in=False, email="alice@example.org")
        self.approver = Person(node, provider, "security", signs_in=False)
        self.request = PRINTED_ID
        self._terminals: dict[Person, Terminal] = {}

    def terminal(self, step: Step) -> Terminal:
        if re.match(r"conclave (run|secret get|access (request|end)) ", step.command):
            person = self.alice
        elif re.match(r"conclave access (approve|requests)", step.command):
            person = self.approver
        else:
            return self.administrator
        if person not in self._terminals:
            variables = self.administrator.environment | person.sign_in().environment
            variables = {name: value for name, value in variables.items() if not name.startswith("PG")}
            self._terminals[person] = Terminal(self.administrator.directory / person.subject, **variables)
        return self._terminals[person]

    def check(self, step: Step, **options) -> None:
        output = check(self.terminal(step), step.rewritten(lambda t: t.replace(PRINTED_ID, self.request)), **options)
        if found := re.search(r"To review it: conclave access requests (\w+)", output):
            self.request = found[1]


@checks_transcripts("docs/use/requests.md")
def test_requests_guide(server, provider, tmp_path):
    server.client().create_secret(Name="prod/shop/db", SecretString="s3cret")
    variables = {name: value for name, value in server.client_environment().items() if name.startswith("AWS_")}
    people = People(server, provider, Terminal(tmp_path / "home", **variables))
    for step in steps("docs/use/requests.md"):
        people.check(step)


@checks_transcripts("docs/use/personal-logins.md")
def test_personal_logins_guide_closes_psql_while_the_shop_notices_nothing(server, provider, tmp_path):
    with (
        running_runner(server, tmp_path, uses_test_python=False),
        example_application(server, tmp_path / "home") as shop,
    ):
        shop.terminal.run("cd docs/example && psql --quiet --file setup.sql")
        shop.start("set -a; . ./.env; exec python3 shop.py", shop.reader_environment())
        shop.wait_for_login()
        people = People(server, provider, shop.terminal)
        guide = [step.rewritten(shop.with_ports) for step in steps("docs/use/personal-logins.md")]
        (connect,) = [step for step in guide if step.command.startswith("conclave run")]
        for step in guide[: connect.index]:
            people.check(step)
        assert len([step for step in guide if step.section.endswith("add-a-person")]) == 3

        end, result, *removal = guide[connect.index + 1 :]
        login = read_login(server.client(), "db/shop/alice")
        sleeping = "SELECT 1 FROM pg_stat_activity WHERE usename = 'alice' AND wait_event = 'PgSleep'"
        with subprocess.Popen(
            ["bash", "-c", f"exec {connect.command}"],
            env=people.terminal(connect).environment,
            cwd=tmp_path,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        ) as psql:
            try:
                wait_for(lambda: psql.poll() is not None or shop.database.sql(sleeping), START_SECONDS, "the session")
                people.check(end)
                connect.assert_matches(psql.communicate(timeout=120)[0])
            finally:
                psql.terminate()
        people.check(result, retry_seconds=60)
        assert is_refused(shop.database, login)
        for step in removal:
            people.check(step)
        shop.wait_for_login("app")
