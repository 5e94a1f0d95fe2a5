"""The rotation guide works as printed, while the example application logs in continuously."""

from __future__ import annotations

import json
from itertools import groupby

import pytest

from support.example import example_application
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
