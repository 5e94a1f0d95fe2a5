"""Rotations of the last release go on during a rolling upgrade, and bind to their login after it."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from harness.program import read_status
from support.admin import admin_output
from support.databases import PostgreSQL, running_database
from support.findings import findings_with_code
from support.functions import call, rotation
from support.marks import LONG
from support.node import Node, executable
from support.regions import AWAY, Regions, share_accounts
from support.release import LEVEL, previous_executable
from support.runner import running_runner
from support.running import running_regions
from support.secret_cli import current_value
from support.snapshots import restore_secret
from support.standby import wait_for_value
from support.stopped_rotation import url_of
from support.waiting import wait_for

pytestmark = [pytest.mark.about("rotation", "replicas", "backups"), LONG]

OUTDATED = "rotation-runner-outdated"


def upgrade(regions: Regions, node: Node) -> None:
    assert node.stop() == 0, node.log_tail()
    node.binary = executable()
    regions.start(node)


def rotate(client: str, node: Node, secret: str) -> None:
    command = [client, "secret", "rotate", secret, "--every", "30d", "--yes"]
    done = subprocess.run(command, env=node.client_environment(), capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stderr


@pytest.mark.timeout(600)
def test_rotations_bind_after_the_upgrade_and_the_binding_reaches_standby_and_backup(tmp_path: Path) -> None:
    old, new = previous_executable(), executable()
    with (
        running_database(PostgreSQL) as database,
        running_regions(tmp_path, home_binary=old, away_binary=old) as regions,
    ):
        home, away, users = regions.home, regions.away, {}

        def runner(binary: str, name: str):
            trust = ("--trust-file", database.authority.file)
            return running_runner(home, tmp_path / name, *trust, uses_test_python=False, binary=binary)

        def set_up(client: str, name: str) -> None:
            login = database.new_user()
            users[name] = login["username"]
            home.client().create_secret(Name=name, SecretString=url_of(login))
            rotate(client, home, name)

        def wait_for_bindings(node: Node) -> None:
            def bound_users() -> dict:
                return {name: rotation(node, name).get("BoundLogin", {}).get("User") for name in users}

            wait_for(lambda: bound_users() == users, 90, "the bindings", every=0.3)

        share_accounts(regions)
        admin_output(home, "region", "standby", "add", AWAY)
        with runner(old, "first"):
            set_up(old, "old/DATABASE_URL")

        admin_output(home, "cluster", "upgrade", "--hold")
        upgrade(regions, home)
        wait_for(
            lambda: "AwaitedStandby" not in rotation(home, "old/DATABASE_URL"), 90, "the standby's answer", every=0.3
        )
        with runner(new, "second"):
            set_up(new, "held/DATABASE_URL")
            login = {"Engine": "postgres", "Server": "127.0.0.1:1", "User": "other"}
            assert call(home, "BindLogin", SecretId="held/DATABASE_URL", Login=login)["Bound"] is False
            assert not any("Bound" in rotation(home, name) for name in users)
            admin_output(home, "cluster", "upgrade", "--activate")
            wait_for(lambda: read_status(home.data)["level"] == LEVEL, 60, "the new level", every=0.3)
            wait_for_bindings(home)

        with runner(old, "third"):
            for client, name in zip((new, old), list(users)):
                rotate(client, home, name)
                wait_for_value(away, name, current_value(home.client(), name))
            set_up(new, "late/DATABASE_URL")
            wait_for(lambda: findings_with_code(home, OUTDATED), 30, OUTDATED, every=0.3)

        upgrade(regions, away)
        wait_for_bindings(away)

        admin_output(home, "operator", "snapshot", "save", tmp_path / "snapshot")
        done = restore_secret(home, "old/DATABASE_URL", tmp_path / "snapshot", "--as", "restored")
        assert done.returncode == 0, done.stderr
        assert rotation(home, "restored")["BoundLogin"] == rotation(home, "old/DATABASE_URL")["BoundLogin"]
        wait_for(lambda: not findings_with_code(home, OUTDATED), 60, f"the end of {OUTDATED}", every=1)
