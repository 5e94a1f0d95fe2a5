"""A standby requires the URLs that rotate with a login, and they keep following after a promotion."""

from __future__ import annotations

from pathlib import Path

import pytest

from support.databases import PostgreSQL, running_database
from support.exposure import current_value
from support.findings import wait_for_finding, wait_for_no_finding
from support.functions import command
from support.marks import LONG
from support.node import Node
from support.regions import AWAY, HOME, Regions
from support.runner import running_runner
from support.standby import wait_for_value
from support.standby_rotation import promote, resume, wait_for_copies
from support.stored_logins import PostgreSQLEngine

pytestmark = [pytest.mark.about("replicas", "rotation"), LONG]

ROLE_DENIED = "standby-function-role-denied"
OWNER, FOLLOWER, GONE = (f"prod/shop/{name}" for name in ("DATABASE_URL", "DIRECT_URL", "OLD_URL"))


def rotate(node: Node, *arguments: str) -> None:
    done = command(node, "secret", "rotate", *arguments)
    assert done.returncode == 0, done.stderr


def test_standby_requires_the_followers_and_then_rotates_them(standby: Regions, tmp_path: Path) -> None:
    home, away = standby.home, standby.away
    standby.region_command(home, "standby", "add", AWAY, "--prefix", OWNER, "--prefix", "prod/marker")
    with running_database(PostgreSQL) as database:
        engine, trust = PostgreSQLEngine(database), ("--trust-file", database.authority.file)
        first = engine.url(engine.new_login())
        for name in (OWNER, FOLLOWER, GONE):
            home.client().create_secret(Name=name, SecretString=first)
        with running_runner(home, tmp_path / "home", *trust, uses_test_python=False):
            rotate(home, OWNER, "--every", "30d", "--yes")

        assert f"{FOLLOWER}, {GONE}" in wait_for_finding(away, ROLE_DENIED)["text"]
        assert FOLLOWER in command(away, "region", "standby", "check", "--data-dir", away.data).stdout
        home.client().delete_secret(SecretId=GONE, ForceDeleteWithoutRecovery=True)
        standby.region_command(home, "standby", "add", AWAY, "--prefix", FOLLOWER)
        wait_for_no_finding(away, ROLE_DENIED)

        wait_for_copies(standby)
        second = current_value(home, OWNER)
        for name in (OWNER, FOLLOWER):
            wait_for_value(away, name, second)
        home.kill()
        promote(standby, away, HOME)
        with running_runner(away, tmp_path / "away", *trust, uses_test_python=False):
            assert not resume(away).get("login_problems")
            rotate(away, FOLLOWER)
        third = current_value(away, FOLLOWER)
        assert third == current_value(away, OWNER) != second and engine.reach(third)
