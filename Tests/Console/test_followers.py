"""The console sets up, shows and restores the URLs that rotate with a login, with PostgreSQL and a runner."""

from __future__ import annotations

import pytest

from support.databases import PostgreSQL, running_database
from support.functions import command
from support.marks import LONG
from support.runner import running_runner
from support.secret_cli import current_value
from support.stored_logins import PostgreSQLEngine
from support.waiting import wait_for

pytestmark = [LONG, pytest.mark.about("rotation")]


@pytest.fixture(scope="module")
def node(rotation_node):
    return rotation_node


@pytest.fixture
def engine(node, tmp_path):
    with (
        running_database(PostgreSQL) as database,
        running_runner(node, tmp_path, "--trust-file", database.authority.file, uses_test_python=False),
    ):
        yield PostgreSQLEngine(database)


def test_url_beside_the_login_follows_it_also_after_a_restore(console, node, name, engine):
    sm, first = node.client(), engine.url(engine.new_login())
    owner, follower = f"{name}/app/DATABASE_URL", f"{name}/app/DIRECT_URL"
    for secret in (owner, follower):
        sm.create_secret(Name=secret, SecretString=first)
    console.load("secrets", owner, "rotation").sign_in().press("Set up rotation")
    console.assert_text(follower)
    console.press("Save and rotate")
    wait_for(lambda: current_value(sm, owner) != first, 60, "the rotation")
    assert current_value(sm, follower) == current_value(sm, owner)
    console.assert_text("Followers", follower)

    console.load("secrets", follower, "rotation")
    console.assert_text(f"This URL rotates with {owner}")

    sm.delete_secret(SecretId=follower)
    assert command(node, "secret", "rotate", owner).returncode == 0
    console.load("secrets", follower)
    console.press("Restore secret")
    console.assert_text("The secret is restored.")
    assert current_value(sm, follower) == current_value(sm, owner) and engine.reach(current_value(sm, follower))
