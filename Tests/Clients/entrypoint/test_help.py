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

from support.marks import LONG
from support.node import executable
from support.operator import conclave

pytestmark = pytest.mark.about("entrypoint", "kernel")

HELP_ONLY = ("help", "connection")
CONNECTION_REFERENCE = "see 'conclave help connection'"


def leaf_commands(command: dict, path: tuple[str, ...] = ()):
    children = [child for child in command.get("subcommands", []) if child["commandName"] not in HELP_ONLY]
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


@LONG
def test_a_man_page_has_the_example_after_the_options(tmp_path: Path) -> None:
    subprocess.run(
        [sys.executable, "-B", Path(__file__).parents[3] / "Deploy/manual.py", executable(), tmp_path, "2026-01-01"],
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
    assert "conclave secret rollback" in (tmp_path / "conclave-secret-restore.1").read_text()
    assert not (tmp_path / "conclave-dump-reference.1").exists()
    assert "dump\\-reference" not in (tmp_path / "conclave.1").read_text()


def test_every_command_is_in_a_group_and_everyday_ones_come_first() -> None:
    """If this fails for a new command, add its name to HelpGroups.swift."""
    text = conclave("--help").stdout
    headings = re.findall(r"^(.*)SUBCOMMANDS:$", text, re.M)
    assert headings == ["EVERYDAY ", "APPLICATION ", "ACCESS AND AUDIT ", "ROTATION ", "SERVER ", "HELP "]
    listed = re.findall(r"^  ([a-z-]+)  ", text.partition("SUBCOMMANDS:")[2], re.M)
    assert listed[0] == "secret" and not {"check", "account", "provider", "kubernetes"} & set(listed)
    assert {"check", "account", "provider"} <= set(re.findall(r"^  (\S+)", conclave("operator", "-h").stdout, re.M))


@pytest.mark.parametrize(
    "typed, status, meant",
    [
        ("backup", 64, "operator snapshot schedule"),
        ("promote", 64, "region switch-over"),
        ("secret rename a b", 64, "secret copy"),
        ("help leak", 0, "operator find-value"),
    ],
)
def test_a_task_leads_to_its_commands(typed: str, status: int, meant: str) -> None:
    done = conclave(*typed.split())
    assert done.returncode == status and f"\n  conclave {meant}\n" in done.stderr, done.stderr


@pytest.mark.parametrize("command", ["cluster members", "check"])
def test_a_duplicate_command_is_hidden_but_exists(command: str) -> None:
    *group, name = command.split()
    assert f"\n  {name} " not in conclave(*group, "--help").stdout
    assert f"USAGE: conclave {command}" in conclave(*group, name, "--help").stdout


def listed_options(*words: str) -> set[str]:
    return set(re.findall(r"^  (?:-\w, )?(--[\w-]+)\s", conclave(*words).stdout, re.M)) - {"--help", "--version"}


@pytest.fixture(scope="module")
def connection_options() -> set[str]:
    options = listed_options("help", "connection")
    assert {"--profile", "--endpoint-url", "--config", "--web-identity-token-file"} <= options
    return options


@pytest.mark.parametrize("command", ["secret get", "status", "agent credentials"])
def test_help_refers_to_the_connection_options(command: str, connection_options: set[str]) -> None:
    words = command.split()
    text = conclave(*words, "--help").stdout
    assert text.count(CONNECTION_REFERENCE) == 1 and "--role-session-name <" not in text, text
    assert not re.search(r"^[A-Z].*:\n\n", text.partition("USAGE: ")[2], re.M), f"an empty section in {text}"
    assert listed_options(*words, "--help") ^ listed_options(*words, "--help-hidden") == connection_options


@LONG
def test_no_command_repeats_the_connection_options(connection_options: set[str]) -> None:
    for path, command in leaf_commands(json.loads(conclave("--experimental-dump-help").stdout)["command"]):
        names = {f"--{name['name']}" for argument in command["arguments"] for name in argument.get("names", [])}
        if connection_options <= names:
            text = conclave(*path, "--help").stdout
            assert CONNECTION_REFERENCE in text and "--role-session-name <" not in text, path


def test_a_command_keeps_its_own_option_with_the_name_of_a_connection_option() -> None:
    text = conclave("operator", "seal", "add", "kms", "--help").stdout
    assert "\n  --ca-bundle <" in text and CONNECTION_REFERENCE not in text


def test_audit_search_lists_its_filters_before_the_s3_options() -> None:
    text = conclave("audit", "search", "--help").stdout
    assert text.index("\n  --principal <") < text.index("\n  --s3-endpoint-url <"), text


def test_a_usage_error_does_not_list_the_connection_options() -> None:
    error = conclave("status", "--no-such-option").stderr
    assert "[<connection options>]" in error and "--role-arn" not in error, error


@LONG
def test_completion_offers_the_connection_options(connection_options: set[str]) -> None:
    script = conclave("completion", "bash").stdout
    offered = set(re.findall(r"--[\w-]+", script.partition("\n_conclave_secret_get() {")[2].partition("\n}")[0]))
    assert connection_options <= offered
