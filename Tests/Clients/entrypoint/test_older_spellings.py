"""Every released command, option and metric still exists, also those that help now spells differently."""

from __future__ import annotations

import json
import re

import pytest

from support.marks import LONG
from support.metric_catalog import declared_names
from support.operator import conclave
from support.release import FIXTURES

pytestmark = pytest.mark.about("entrypoint", "kernel")

# One line for each command in the help of a release: its words, and then its options.
RELEASED = sorted(FIXTURES.glob("*-commands.txt"))
# Makes parsing fail in any case, so that no command runs.
UNKNOWN = "--no-such-option"


def find(program: dict, words: list[str]) -> dict | None:
    command: dict | None = program
    for word in words:
        children = command.get("subcommands", []) if command else []
        command = next((child for child in children if child["commandName"] == word), None)
    return command


def resolve(words: list[str]) -> list[str]:
    """Returns the command that these words select, in its current spelling."""
    usage = re.search(r"^USAGE: conclave((?: [a-z-]+)*)", conclave(*words, "--help").stdout, re.M)
    assert usage, words
    return usage[1].split()


def is_accepted(words: list[str], option: str) -> bool:
    """The parser complains about the value only if it knows the option."""
    return (
        "does not take any value" in conclave(*words, f"{option}=x", UNKNOWN).stderr
        or "Missing value for" in conclave(*words, option, UNKNOWN).stderr
    )


@LONG
def test_every_released_command_and_option_still_parses() -> None:
    program = json.loads(conclave("--experimental-dump-help").stdout)["command"]
    lines = sorted({line for file in RELEASED for line in file.read_text().splitlines()})
    assert len(lines) > 117
    for line in lines:
        words = [word for word in line.split() if not word.startswith("-")]
        command = find(program, words)
        if command is None:
            current = resolve(words)
            # An unknown word would select its parent, which has fewer words.
            assert len(current) >= len(words), f"'{' '.join(words)}' is gone"
            command = find(program, current)
        assert command
        declared = {name["name"] for argument in command.get("arguments", []) for name in argument.get("names", [])}
        for option in line.split()[len(words) :]:
            assert option.lstrip("-") in declared or is_accepted(words, option), f"{words} has lost {option}"


def test_every_released_metric_still_exists() -> None:
    released = {name for file in FIXTURES.glob("*-metrics.txt") for name in file.read_text().split()}
    assert released and released <= declared_names()


def test_an_older_option_is_accepted_only_by_the_commands_that_had_it() -> None:
    assert not is_accepted(["import", "env"], "--print")


@pytest.mark.parametrize(
    "older, current",
    [
        pytest.param("check", "operator check", marks=LONG),
        ("account root-key", "operator account root-key"),
        ("help provider allow", "operator provider allow"),
        ("audit on", "audit enable"),
        ("audit off", "audit disable"),
        ("operator seal test", "operator seal check"),
    ],
)
def test_an_older_command_selects_the_current_one(older: str, current: str) -> None:
    assert resolve(older.split()) == current.split()


def test_a_value_that_looks_like_an_older_option_is_not_replaced() -> None:
    assert "'--accept-loss'" in conclave("audit", "repair", "--", "--accept-loss").stderr
