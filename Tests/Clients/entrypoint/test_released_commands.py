"""Every command, option and metric of the last release still exists, or the changelog names it."""

from __future__ import annotations

import json
import re

import pytest

from support.marks import LONG
from support.metric_catalog import declared_names
from support.node import REPOSITORY
from support.operator import conclave
from support.release import FIXTURES, RELEASED_LEVEL

pytestmark = pytest.mark.about("entrypoint", "kernel")

RELEASE = f"0.{RELEASED_LEVEL + 1}.0"


def is_in_changelog(name: str) -> bool:
    """Whether the section of the next release has the name as code."""
    section = (REPOSITORY / "CHANGELOG.md").read_text().split("\n## ")[1]
    return any(f" {name} " in f" {code} " for code in re.findall(r"`([^`]+)`", section))


def find(program: dict, words: list[str]) -> dict | None:
    command: dict | None = program
    for word in words:
        children = command.get("subcommands", []) if command else []
        command = next((child for child in children if child["commandName"] == word), None)
    return command


@LONG
def test_every_released_command_and_option_still_parses() -> None:
    program = json.loads(conclave("--experimental-dump-help").stdout)["command"]
    # One line for each command in the release's help: its words, and then its options.
    lines = (FIXTURES / f"{RELEASE}-commands.txt").read_text().splitlines()
    assert len(lines) > 117
    for line in lines:
        words = [word for word in line.split() if not word.startswith("-")]
        command = find(program, words)
        if command is None:
            assert is_in_changelog(" ".join(words)), f"'{' '.join(words)}' is gone"
            continue
        declared = {name["name"] for argument in command.get("arguments", []) for name in argument.get("names", [])}
        for option in line.split()[len(words) :]:
            assert option.lstrip("-") in declared or is_in_changelog(option), f"{words} has lost {option}"


def test_every_released_metric_still_exists() -> None:
    released = set((FIXTURES / f"{RELEASE}-metrics.txt").read_text().split())
    assert released and all(map(is_in_changelog, released - declared_names()))
