"""Every command, option and metric of the last release still exists."""

from __future__ import annotations

import json

import pytest

from support.marks import LONG
from support.metric_catalog import declared_names
from support.operator import conclave
from support.release import FIXTURES

pytestmark = pytest.mark.about("entrypoint", "kernel")

# One line for each command in the help of a release: its words, and then its options.
RELEASED = sorted(FIXTURES.glob("*-commands.txt"))


def find(program: dict, words: list[str]) -> dict | None:
    command: dict | None = program
    for word in words:
        children = command.get("subcommands", []) if command else []
        command = next((child for child in children if child["commandName"] == word), None)
    return command


@LONG
def test_every_released_command_and_option_still_parses() -> None:
    program = json.loads(conclave("--experimental-dump-help").stdout)["command"]
    lines = sorted({line for file in RELEASED for line in file.read_text().splitlines()})
    assert len(lines) > 117
    for line in lines:
        words = [word for word in line.split() if not word.startswith("-")]
        command = find(program, words)
        assert command, f"'{' '.join(words)}' is gone"
        declared = {name["name"] for argument in command.get("arguments", []) for name in argument.get("names", [])}
        for option in line.split()[len(words) :]:
            assert option.lstrip("-") in declared, f"{words} has lost {option}"


def test_every_released_metric_still_exists() -> None:
    released = {name for file in FIXTURES.glob("*-metrics.txt") for name in file.read_text().split()}
    assert released and released <= declared_names()
