"""Walks all commands and options, and checks docs/reference/conventions.md and values.md.

The walk reads declarations, and runs no command. It makes each option declare its kind, by which
test_option_values.py tries its spellings. CommandConventionTests.swift repeats each option.
"""

# As list literals, the names of options would take one line each.
# ruff: noqa: SIM905

from __future__ import annotations

import importlib
import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from support.credential_commands import CHECKED_ELSEWHERE, PRINT_NO_CREDENTIAL, PRINTERS
from support.marks import LONG
from support.operator import conclave

pytestmark = pytest.mark.about("entrypoint", "kernel")

ROOT = Path(__file__).parents[3]

# Every option belongs to one of the following kinds. Choose the kind of a new one here.
TIMES = {"at", "since", "until"}
DURATIONS = {"every", "for", "max-duration", "older-than", "restart-jitter", "session-limit", "valid-for"}
# Released as a bare number of seconds or days. A new option is a duration instead.
UNIT_COUNTS = set(
    """audit-keep-days days recovery-days refresh-seconds restart-delay-seconds shutdown-grace-seconds timeout
    timeout-seconds""".split()
)
# Selections of names, search filters, and the options to reset.
ADDITIVE = set(
    """access-request account action folder not-a-copy outcome prefix principal read read-secret request-id reset
    same-database secret write""".split()
)
PLAIN_ENDINGS = tuple(
    """-advertise -arn -bundle -bytes -claim -dir -directory -file -fingerprint -host -id -listen -mib -profile -region
    -signal -url""".split()
)
PLAIN = set(
    """accept-timeline admin admin-secret approver-person approvers as audit audit-on-failure audit-sink audit-syslog
    branch ca-path concurrency config connection-variables connections-max context count dialect directory disable
    domain email endpoint engine env environment event-loops exec file format from from-address from-namespace function
    github gitlab group handler helper host issuer join keep kind kms-key label length limit listen log-level
    memory-size mfa-acr mfa-amr mode mount name names next node nodes nulls only-node output own-endpoint owner person
    plan processes-max profile proxy-protocol-from python reason region reload-command repair-from
    requests-per-second-max resource role role-session-name s3-addressing-style s3-server-side-encryption scope seal
    seal-secret share-count share-threshold short-schedules team template threshold tls tls-names to token-owner user
    hold-renew-seconds watchers-max with""".split()
)
# Where an additive option names one thing: a destination, the root of a source, or the subject of a question.
SINGLE = re.compile(
    r"import \w+ --(prefix|secret)|import vault --folder|access explain --(action|principal|request-id)"
    r"|(apply|dev|setup|operator init|region standby \w+) --account"
)

CONSENT_FLAGS = {"dry-run", "yes", "accept-data-loss"}
OTHER_CONSENT = re.compile(r"^[yn]$|yes|accept|confirm|consent|approve|prompt|interactive|preview|apply|execute|dry")


def commands(command: dict, path: tuple[str, ...] = ()) -> Iterator[tuple[str, dict]]:
    yield " ".join(path), command
    for child in command.get("subcommands", []):
        yield from commands(child, (*path, child["commandName"]))


def declared(command: dict, kind: str) -> dict[str, dict]:
    return {one["preferredName"]["name"]: one for one in command.get("arguments", []) if one["kind"] == kind}


def option_problem(path: str, name: str, option: dict) -> str | None:
    if option["parsingStrategy"] != "default":
        return "has a parsing strategy that RepeatedOptions does not know"
    if name in TIMES | DURATIONS:
        kind = "time" if name in TIMES else "schedule" if (path, name) == ("secret rotate", "every") else "duration"
        return None if option["valueName"] == kind else f"needs the value name '{kind}'"
    if name in ADDITIVE:
        return None if option["isRepeating"] or SINGLE.fullmatch(f"{path} --{name}") else "must add up when repeated"
    return None if name in PLAIN | UNIT_COUNTS or name.endswith(PLAIN_ENDINGS) else "needs a kind in this test"


def problems(path: str, command: dict) -> Iterator[str]:
    options, flags = declared(command, "option"), declared(command, "flag")
    if options and command.get("subcommands"):
        yield "is a group with options, which RepeatedOptions does not check"
    for name, option in options.items():
        if problem := option_problem(path, name, option):
            yield f"--{name} {problem}"
    for name in flags.keys() - CONSENT_FLAGS:
        if OTHER_CONSENT.search(name):
            yield f"--{name} is another word of consent"
    if flags.keys() & {"yes", "accept-data-loss"}:
        if CONSENT_FLAGS - flags.keys():
            yield "must use Confirmation"
        if f"`{path}" not in (ROOT / "docs/reference/conventions.md").read_text():
            yield "is missing from the table in conventions.md"


@pytest.fixture(scope="module")
def program() -> dict[str, dict]:
    return dict(commands(json.loads(conclave("--experimental-dump-help").stdout)["command"]))


def test_every_command_and_option_follows_the_conventions(program):
    assert len(program) > 146
    found = [f"{path}: {problem}" for path, command in program.items() for problem in problems(path, command)]
    assert not found, "\n".join(found)


def test_every_command_says_whether_it_prints_a_credential(program):
    """test_private_output.py runs those that do."""
    others = [f"{group} {name}".strip() for group, names in PRINT_NO_CREDENTIAL.items() for name in names.split()]
    leaves = [path for path, command in program.items() if not command.get("subcommands")]
    assert sorted([*PRINTERS, *CHECKED_ELSEWHERE, *others]) == sorted(leaves), "see support/credential_commands.py"


def test_only_confirmation_asks_for_consent():
    sources = [(file.stem, file.read_text()) for file in (ROOT / "Sources").rglob("*.swift")]

    def files_with(pattern: str) -> set[str]:
        return {name for name, text in sources if re.search(pattern, text)} - {"Confirmation"}

    assert not files_with(r"var (yes|acceptDataLoss)\b") | files_with(r'customLong\("(yes|accept-data-loss)"')
    # These read a value, a setting, a sign-in code or a socket, or ask about a mistake in the input.
    assert files_with(r"readLine\((\)|stripping)") == {
        # A --yes must not be able to trust a CA.
        "ClusterTrust",
        "HiddenPrompt",
        "AuthorizationCodeFlow",
        "ValkeyConnection",
        "SetupQuestions",
    }
    assert files_with(r"YesNoQuestion\.ask") == {"SecretEdit"}


def test_a_repeated_option_is_refused_unless_it_is_the_format(node, secret, name, value):
    done = conclave("secret", "get", name, "--label=other", "--label", "AWSCURRENT", **node.client_environment())
    assert (done.returncode, done.stdout) == (64, "") and "--label is given more than once" in done.stderr
    done = conclave("secret", "get", name, "--format=json", "--format=text", **node.client_environment())
    assert (done.stdout, done.stderr) == (value, "")


def test_a_service_takes_the_last_value_and_logs_that(tmp_path):
    done = conclave("serve", "--data-dir", tmp_path, "--log-level=info", "--log-level=invalid")
    assert "--log-level is given more than once" in json.loads(done.stderr.splitlines()[0])["message"]
    assert "'invalid'" in done.stderr


@pytest.mark.parametrize(
    "flags, status, text",
    [
        ("--dry-run", 0, "could be restored for 30 days"),
        ("--force --dry-run", 0, "right to delete was not checked"),
        ("--force --accept-data-loss --dry-run --format json", 0, '"recovery_days":0'),
        ("--force", 1, "nothing was changed; add --accept-data-loss"),
        ("--force --yes", 1, "nothing was changed; add --accept-data-loss"),
    ],
)
def test_nothing_is_deleted_in_a_dry_run_or_without_consent(node, sm, secret, name, value, flags, status, text):
    done = conclave("secret", "delete", name, *flags.split(), **node.client_environment())
    assert done.returncode == status and text in (done.stderr if status else done.stdout), done.stderr
    assert sm.get_secret_value(SecretId=name)["SecretString"] == value


@LONG
def test_the_reference_calls_exactly_the_options_repeatable_that_take_a_second_value(program, monkeypatch):
    monkeypatch.syspath_prepend(ROOT / "Tests/Checks")
    argument_row = importlib.import_module("reference").argument_row
    for path, command in program.items():
        for name, option in declared(command, "option").items():
            if re.search("Repeatable|be repeated", argument_row(option)[1]):
                assert option["isRepeating"], f"{path} --{name}"
                assert path not in ("access grant", "access revoke") or name in ("approver-person", "reset"), (
                    f"{path} --{name}"
                )
            elif option["isRepeating"] and option["shouldDisplay"]:
                done = conclave(*path.split(), "--github=a/b", "--branch=c", "--read=r", f"--{name}=a", f"--{name}=b")
                assert done.returncode == 64 and " once" in done.stderr, f"{path} --{name}"
