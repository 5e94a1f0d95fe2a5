"""The content of `--help` and the man pages. test_readme.py checks that the commands and flags in the
examples exist.
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

from support.node import executable
from support.operator import conclave

pytestmark = pytest.mark.about("kernel")


def leaf_commands(command: dict, path: tuple[str, ...] = ()):
    children = [child for child in command.get("subcommands", []) if child["commandName"] != "help"]
    if not children:
        yield path, command
    for child in children:
        yield from leaf_commands(child, (*path, child["commandName"]))


def test_every_command_has_an_example_and_mentions_no_feature_level() -> None:
    dump = conclave("--experimental-dump-help").stdout
    for path, command in leaf_commands(json.loads(dump)["command"]):
        assert f"conclave {' '.join(path)}" in command.get("discussion", "").partition("Example:\n")[2], path
    assert not re.search(r"(?i)feature level|\blevel \d", dump)


@pytest.mark.parametrize(
    "words", [("--help",), ("help", "agent"), ("access", "who-can", "-h"), ("import", "aws", "--help")], ids=" ".join
)
def test_help_ends_with_the_example_on_one_line(words: tuple[str, ...]) -> None:
    text = conclave(*words).stdout
    assert re.search(r"\nOPTIONS:\n.*\n\nEXAMPLE:\n  conclave [^\n]+\n\Z", text, re.S) and "Example:" not in text, text


def test_a_man_page_has_the_example_after_the_options(tmp_path: Path) -> None:
    subprocess.run(
        [sys.executable, "-B", Path(__file__).parents[2] / "Deploy/manual.py", executable(), tmp_path, "2026-01-01"],
        check=True,
    )
    page = (tmp_path / "conclave-access-who-can.1").read_text()
    assert re.findall(r"^\.SH (.*)", page, re.M) == [
        "NAME",
        "SYNOPSIS",
        "DESCRIPTION",
        "OPTIONS",
        "EXAMPLE",
        "SEE ALSO",
    ]
    assert "conclave access who\\-can prod/payments/db" in page.partition(".SH EXAMPLE")[2]
