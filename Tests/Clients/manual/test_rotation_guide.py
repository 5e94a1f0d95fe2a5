"""The rotation guide works as printed, while the example application logs in continuously."""

from __future__ import annotations

import json
import re
from itertools import groupby

import pytest

from support.example import example_application
from support.manual import blocks
from support.marks import LONG
from support.runner import running_runner
from support.transcripts import check, checks_transcripts, steps

pytestmark = pytest.mark.about("rotation", "launcher", "import", "everyday")


@LONG
@checks_transcripts("docs/use/rotation-guide.md")
def test_guide_leads_from_an_env_file_to_alternating_users_without_a_failed_login(own_node, tmp_path):
    with (
        running_runner(own_node, tmp_path, uses_test_python=False),
        example_application(own_node, tmp_path / "home") as shop,
    ):
        reader = shop.reader_environment()
        for step in (step.rewritten(shop.with_ports) for step in steps("docs/use/rotation-guide.md")):
            if step.command.startswith("curl"):
                shop.wait_for_login(json.loads(step.printed)["user"])
            if step.command.endswith("shop.py"):
                shop.start(step.command, reader)
                step.assert_matches(shop.output)
            else:
                check(shop.terminal, step)
            if shop.responses:
                shop.wait_for_login()

        assert [user for user, _ in groupby(shop.logins)] == ["app", "app_clone", "app"]
        assert not shop.database.accepts({"username": "app", "password": "s3cret", "dbname": "shop"})


@LONG
def test_production_steps_need_only_a_token_on_the_server_and_fail_no_login(own_node, tmp_path):
    page = "docs/use/rotation-guide.md"
    (set_up,) = blocks(page, "Import and create a token")
    (unit,) = blocks(page, "Start the application")
    first_rotation, later_rotations = blocks(page, "Turn on rotation")
    with (
        running_runner(own_node, tmp_path, uses_test_python=False),
        example_application(own_node, tmp_path / "home") as shop,
    ):
        shop.terminal.run("cd docs/example && psql --quiet --file setup.sql && mv .env prod.env")
        token = shop.terminal.run(set_up).splitlines()[-1]
        shop.start(
            re.search(r"^ExecStart=(.+)", unit, flags=re.M)[1],
            {"PATH": shop.terminal.environment["PATH"], "HOME": str(shop.home), "CONCLAVE_APP_TOKEN": token},
        )
        shop.wait_for_login("app")

        shop.terminal.run(
            "psql --quiet", blocks("docs/use/databases.md", "Alternating users")[0].replace("...", "k33per")
        )
        store, rotate = first_rotation.splitlines()
        shop.terminal.run(store, shop.with_ports("postgres://keeper:k33per@127.0.0.1:5432/shop"))
        shop.terminal.run(f"{rotate} --yes")
        shop.wait_for_login("app_clone")
        assert "secrets changed; restarting the program" in shop.output

        rotate_again, rotate_administrator = later_rotations.splitlines()
        shop.terminal.run(f"{rotate_again}\n{rotate_administrator} --yes")
        shop.wait_for_login("app")
        assert not shop.database.accepts({"username": "app", "password": "s3cret", "dbname": "shop"})
        assert not shop.database.accepts({"username": "keeper", "password": "k33per", "dbname": "shop"})
        assert "test succeeded" in shop.terminal.run("conclave rotation check prod/shop/DATABASE_URL")
