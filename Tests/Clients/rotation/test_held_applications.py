"""Django, Celery and the example shop live through rotations, a leak, an offboarding and the loss of the leader.

Each runs with `--restart`, with its jitter, and under plain `run`, all on one token.
"""

from __future__ import annotations

import socket
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from urllib.parse import quote, urlsplit

import pytest

from support.app_tokens import create_token
from support.audit import AUDITED
from support.certificates import Authority
from support.cluster import Cluster
from support.databases import PostgreSQL, running_database
from support.findings import findings_with_code, warnings
from support.fleet import SECONDS, Django, Example, Worker, running
from support.functions import command, rotation
from support.grants import Person, put_grant
from support.keys import SHORT
from support.marks import LONG
from support.node import executable
from support.runner import running_runner
from support.sign_in import ScriptedProvider, enable
from support.stored_logins import PostgreSQLEngine
from support.valkey import Servers
from support.waiting import wait_for

pytestmark = [pytest.mark.about("rotation", "launcher", "exposure"), pytest.mark.timeout(900), LONG]

FOLDER = "prod/shop/"
SECRET = FOLDER + "DATABASE_URL"
ADMINISTRATOR = "prod/dba/keeper"
APPLICATIONS = (Django, Worker, Example)
MODES = {"restart": ["--restart"], "jitter": ["--restart", "--restart-jitter", "8s"], "plain": []}


class Shop:
    def __init__(self, folder: Path, provider: ScriptedProvider, stack: ExitStack) -> None:
        self.folder = folder
        self.stack = stack
        database = stack.enter_context(running_database(PostgreSQL))
        self.engine = PostgreSQLEngine(database)
        brokers = Servers("redis", folder, Authority(folder))
        stack.callback(brokers.end)
        broker = f"redis://root:{quote(brokers.root, safe='')}@{brokers.start(tls=False).address}"

        self.cluster = Cluster(folder, options=[*AUDITED, *SHORT])
        stack.callback(self.cluster.end)
        self.node = self.cluster.start().leader_and_others()[1][0]
        enable(self.node, provider)
        options = ("--trust-file", database.authority.file)
        stack.enter_context(running_runner(self.cluster, folder, *options, uses_test_python=False))
        self.sm = self.cluster.client()
        self.sm.create_secret(Name=SECRET, SecretString=self.engine.url(database.new_user()))
        self.sm.create_secret(Name=ADMINISTRATOR, SecretString=self.engine.url(database.administrator))

        variables = {"CONCLAVE_APP_TOKEN": create_token(self.node, "--read", FOLDER + "*"), "BROKER_URL": broker}
        self.copies = [
            application(folder / f"{application.program}-{mode}", ["--prefix", FOLDER, *options], variables)
            for application in APPLICATIONS
            for mode, options in MODES.items()
        ]
        self.plain = [copy for copy in self.copies if "--restart" not in copy.options]
        stack.enter_context(running(self.copies))

    @property
    def url(self) -> str:
        return self.sm.get_secret_value(SecretId=SECRET)["SecretString"]

    def set_schedule(self, rate: str) -> None:
        rules = {"ScheduleExpression": f"rate({rate})"}
        self.sm.rotate_secret(SecretId=SECRET, RotationRules=rules, RotateImmediately=False)

    def start_command(self, *words: str) -> subprocess.Popen:
        with (self.folder / "command").open("w") as output:
            process = subprocess.Popen(
                [executable(), *words], env=self.node.client_environment(), stdout=output, stderr=output
            )
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)
        return process

    @property
    def command_output(self) -> str:
        return (self.folder / "command").read_text()

    def wait_until_only_plain_copies_lag(self, held: str) -> None:
        """Asserts that the rotation then waits for them, and names them."""
        wait_for(lambda: self.url != held and "Step" not in rotation(self.cluster, SECRET), SECONDS, "a rotation")
        current = self.url
        for copy in self.copies:
            # The last plain copy may have started after the rotation that its exit had allowed.
            copy.wait_for_login(None if copy in self.plain else urlsplit(current).username)

        def names_them() -> bool:
            text = str([findings_with_code(self.node, code) for code in ("rotation-held", "old-login-works")])
            return socket.gethostname() in text and all(copy.program in text for copy in self.plain[:-1])

        wait_for(names_them, SECONDS, "a finding that names the plain copies", every=1)
        assert self.url == current and self.engine.reach(held)

    def restart_plain_copies(self) -> str:
        """Replaces them one by one, and returns the login that the first one gets."""
        current = self.url
        for copy in self.plain:
            assert self.url == current, "the rotation has not waited for the last copy"
            copy.stop()
            copy.start()
            copy.wait_for_login()
        return current

    def kill_leader(self) -> None:
        """Spares the node that the commands use, which an election may have made the leader."""
        leader, (other, _) = self.cluster.leader_and_others()
        if leader is self.node:
            self.cluster.program.transfer(leader.data, self.cluster.number(other))
            leader = other
        leader.kill()

    def wait_for_all(self) -> None:
        for copy in self.copies:
            copy.wait_for_login(urlsplit(self.url).username)


@pytest.fixture
def shop(tmp_path: Path, provider: ScriptedProvider) -> Iterator[Shop]:
    with ExitStack() as stack:
        yield Shop(tmp_path, provider, stack)


def test_no_login_fails_and_no_job_is_lost(shop: Shop, provider: ScriptedProvider) -> None:
    shop.wait_for_all()
    first = shop.url
    set_up = command(shop.node, "secret", "rotate", SECRET, "--every", "30d", "--admin", ADMINISTRATOR, "--yes")
    assert set_up.returncode == 0, set_up.stderr
    assert all(application.program in set_up.stdout + set_up.stderr for application in APPLICATIONS)

    # The schedule waits, and so does a rotation by hand.
    shop.set_schedule("3 seconds")
    shop.wait_until_only_plain_copies_lag(first)
    refused = command(shop.node, "secret", "rotate", SECRET, "--yes")
    assert refused.returncode == 1 and "gunicorn" in refused.stderr and "--force" in refused.stderr, refused.stderr
    second = shop.restart_plain_copies()
    shop.wait_until_only_plain_copies_lag(second)
    assert not shop.engine.reach(first)
    shop.set_schedule("30 days")
    leaked = shop.restart_plain_copies()
    shop.wait_for_all()

    # The answer to a leak outlasts the leader.
    ending = shop.start_command("secret", "rotate", SECRET, "--end-previous")
    shop.wait_until_only_plain_copies_lag(leaked)
    shop.kill_leader()
    shop.wait_until_only_plain_copies_lag(leaked)
    assert ending.poll() is None and "gunicorn" in shop.command_output, shop.command_output
    shop.restart_plain_copies()
    assert ending.wait(SECONDS) == 0, shop.command_output
    assert not shop.engine.reach(leaked)

    (down,) = (node for node in shop.cluster.nodes if not node.is_running)
    down.start(same_port=True)
    shop.restart_plain_copies()
    shop.wait_for_all()

    put_grant(shop.node, Team="shop", Pattern=FOLDER + "*")
    leaver = Person(shop.node, provider, "shop")
    known = leaver.sm.get_secret_value(SecretId=SECRET)["SecretString"]
    offboarding = shop.start_command("access", "offboard", leaver.email, "--rotate")
    shop.wait_until_only_plain_copies_lag(known)
    assert offboarding.poll() is None, shop.command_output
    shop.restart_plain_copies()
    assert offboarding.wait(SECONDS) == 0, shop.command_output
    assert not shop.engine.reach(known)

    shop.restart_plain_copies()
    shop.wait_for_all()
    wait_for(lambda: SECRET not in str(warnings(shop.node)), SECONDS, "the findings to end", every=1)
