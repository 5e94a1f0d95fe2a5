"""The rotation guide works as printed, while the example application logs in continuously."""

from __future__ import annotations

import json
import re
from itertools import groupby

import pytest

from support.example import example_application
from support.manual import page_blocks, transcript
from support.marks import LONG
from support.runner import running_runner

pytestmark = pytest.mark.about("rotation", "launcher", "import", "everyday")


def matches(printed: str, output: str) -> bool:
    """`...` stands for a part of a line or, on a line of its own, for any lines."""
    lines = [
        "(?s:.*)" if line == "..." else ".*".join(map(re.escape, line.split("..."))) for line in printed.splitlines()
    ]
    return re.fullmatch("\n".join(lines), output.rstrip("\n")) is not None


@LONG
def test_guide_leads_from_an_env_file_to_alternating_users_without_a_failed_login(own_node, tmp_path):
    with (
        running_runner(own_node, tmp_path, uses_test_python=False),
        example_application(own_node, tmp_path / "home") as shop,
    ):
        reader = shop.reader_environment()
        outputs = {}
        for block in page_blocks("docs/use/rotation-guide.md"):
            for command, printed in transcript(shop.with_ports(block)):
                if command.startswith("curl"):
                    shop.wait_for_login(json.loads(printed)["user"])
                if command.endswith("shop.py"):
                    shop.start(command, reader)
                    outputs[command] = shop.output
                else:
                    done = shop.terminal.attempt(f"exec 2>&1\n{command}")
                    outputs[command] = done.stdout
                    assert done.returncode == printed.startswith("Error:"), f"$ {command}\n{done.stdout}"
                assert matches(printed, outputs[command]), f"$ {command}\n{outputs[command]}"
                if shop.responses:
                    shop.wait_for_login()

        assert [user for user, _ in groupby(response["user"] for response in shop.responses)] == [
            "app",
            "app_clone",
            "app",
        ]
        assert not shop.database.accepts({"username": "app", "password": "s3cret", "dbname": "shop"})
        # The guide's line for the project file is the one that the command advises.
        advice = outputs["conclave secret rotate dev/shop/DATABASE_URL"]
        assert outputs["cat .conclave.yaml"].splitlines()[-1].strip() in advice and "s3cret" not in advice
