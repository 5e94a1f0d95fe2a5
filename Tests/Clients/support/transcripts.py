"""Compares the manual's transcripts with what their commands really print.

A transcript is an indented or fenced block whose commands follow a `$ ` prompt. In its output, `...` stands for a part
of a line or, on a line of its own, for any lines. IDs, times, ports and white space may differ.

A *section* is a page's path from the repository's root, with or without a heading's anchor. A test names its sections
in `@checks_transcripts`, takes their `steps`, and passes each to `check` or `Step.assert_matches`:

    @checks_transcripts("docs/run/undo.md#undo-a-bad-script")
    def test_undo(terminal):
        (undo,) = steps("docs/run/undo.md#undo-a-bad-script")
        check(terminal, undo)

Such a test fails if it skips a step, and test_readme.py fails for a transcript that no test names.
"""

from __future__ import annotations

import ast
import functools
import re
import shlex
import textwrap
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path

from harness.system import NotInTime
from support.manual import Terminal, transcript
from support.node import REPOSITORY
from support.waiting import wait_for

# The parts of any output that differ between runs.
VARIABLE_OUTPUT = [
    r"\d{4}-\d\d-\d\dT[\d:.]+Z( \d+/\d+)?",  # A time, and the node and number of an audit record.
    r"\d{4}-\d\d-\d\dT\d\d:\d\d UTC|\d{8}T\d{6}Z",
    r"\b[0-9a-f]{8}[0-9a-f-]{4,}\b",  # The ID of an account, cluster, policy or version.
    r"\bA[KS]IA[A-Z0-9]{16}\b",
    r"(?<=127\.0\.0\.1:)\d+",
    r"(?<=process )\d+",
    r"(?<=after )[\d.]+(?= s)",
    r"\b(leader|follower) \d.*",  # Any node may lead.
    r"(?<=Leader: node )\d|(?<=node )\d(?= leads)",
    r"(?<![\d.])\d+\.\d+\.\d+(?!\.?\d)",  # The release.
]
# Advice names the package's node by `sudo`, and any other by its directory.
NODE_SELECTOR = r"\bsudo (?=conclave )| --data-dir '?/[\w/.-]*\w'?"
CONFIRMATION = r"type '(.+)':\n"
HEADING_OR_BLOCK = re.compile(
    r"^#+ (?P<heading>.+)\n|^ *```.*\n(?P<fenced>(?:.*\n)*?) *```$|(?<=\n\n)(?P<indented>(?:    .*\n(?:\n(?=    ))?)+)",
    re.M,
)
# For `Step.varying`: the random end of a secret's ARN.
ARN_SUFFIX = r"-[A-Za-z0-9]{6}(?=: |$)"
_compared: set[tuple[str, int]] = set()


def stable_lines(output: str, variable: Sequence[str] = ()) -> list[str]:
    """Returns the non-empty lines, with single spaces and without the parts that differ between runs."""
    lines = [" ".join(re.sub(NODE_SELECTOR, "", line).split()) for line in output.splitlines() if line.strip()]
    return [re.sub("|".join([*VARIABLE_OUTPUT, *variable]), "_", line) for line in lines]


@dataclass(frozen=True)
class Step:
    """A command of a transcript, and the output that the page shows below it."""

    section: str
    # The step's place on its page.
    index: int
    command: str
    printed: str
    # Patterns for further parts of the output that differ between runs.
    variable: tuple[str, ...] = ()
    allows_extra_lines: bool = False

    def rewritten(self, rewrite: Callable[[str], str]) -> Step:
        """Adapts the command and its output to the test's paths, ports or placeholders."""
        return replace(self, command=rewrite(self.command), printed=rewrite(self.printed))

    def varying(self, *patterns: str) -> Step:
        return replace(self, variable=self.variable + patterns)

    def with_extra_lines(self) -> Step:
        """For output to which an election, a retried call or the machine can add lines."""
        return replace(self, allows_extra_lines=True)

    def matches(self, output: str) -> bool:
        any_lines = r"(?:.*\n)*"
        patterns = [
            any_lines if line == "..." else ".*".join(map(re.escape, line.split("..."))) + r"\n"
            for line in stable_lines(self.printed, self.variable)
        ]
        pattern = (any_lines if self.allows_extra_lines else "").join(["", *patterns, ""])
        return re.fullmatch(pattern, "".join(f"{line}\n" for line in stable_lines(output, self.variable))) is not None

    def assert_matches(self, output: str) -> None:
        assert self.matches(output), f"$ {self.command}\n{output}\n{self.section} shows:\n{self.printed}"
        _compared.add((self.section, self.index))


def steps(section: str, root: Path = REPOSITORY) -> list[Step]:
    """Returns the steps of a page, or those between one of its headings and the next heading of any level."""
    page, _, wanted = section.partition("#")
    found: list[Step] = []
    anchor = ""
    for match in HEADING_OR_BLOCK.finditer((root / page).read_text()):
        block = textwrap.dedent(match["fenced"] or match["indented"] or "")
        if match["heading"]:
            anchor = re.sub(r"[^\w\- ]", "", match["heading"].lower()).replace(" ", "-")
        elif prompt := re.search(r"^\$ ", block, flags=re.M):
            for command, printed in transcript(block[prompt.start() :]):
                found.append(Step(f"{page}#{anchor}", len(found), command, printed))
    return [step for step in found if not wanted or step.section == section]


def on_terminal(command: str) -> str:
    """Wraps a command in a pseudo-terminal without colours. It has no echo, which would precede the prompt."""
    return f"TERM=dumb NO_COLOR=1 script --quiet --return --echo never --command {shlex.quote(command)} /dev/null"


def with_typed_word(output: str) -> str:
    """Adds the echo of a confirmation to the output of `on_terminal`."""
    return re.sub(CONFIRMATION, r"\g<0>\1\n", output)


def screen(terminal: Terminal, step: Step, typed: str = "", seconds: float = 170) -> tuple[str, int]:
    """Runs a step, and returns its output with standard error, and its exit status. If the step shows a confirmation,
    it runs on a pseudo-terminal and gets that word.
    """
    confirmation = re.search(CONFIRMATION, step.printed)
    if not confirmation:
        done = terminal.attempt(f"exec 2>&1\n{step.command}", typed, seconds)
        return done.stdout, done.returncode
    done = terminal.attempt(on_terminal(step.command), f"{typed}{confirmation[1]}\n", seconds)
    return with_typed_word(done.stdout), done.returncode


def check(terminal: Terminal, step: Step, status: int | None = None, typed: str = "", retry_seconds: float = 0) -> str:
    """Runs a step, compares its output and exit status, and returns the output. The status defaults to 1 if the page
    shows an error, and else to 0. `retry_seconds` repeats a command that only reports, until it shows what the page does.
    """
    expected_status = int(step.printed.startswith("Error: ")) if status is None else status
    attempts: list[tuple[str, int]] = []

    def is_as_printed() -> bool:
        attempts.append(screen(terminal, step, typed))
        return step.matches(attempts[-1][0]) and attempts[-1][1] == expected_status

    with suppress(NotInTime):
        wait_for(is_as_printed, retry_seconds, "the printed output", every=0.5)
    output, actual_status = attempts[-1]
    step.assert_matches(output)
    assert actual_status == expected_status, f"exit status {actual_status} of {step.command}"
    return output


def checks_transcripts(*sections: str) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Declares that a test compares every step of these sections. Give literal strings: `unchecked_steps` reads them
    from the test's source.
    """

    def decorate(test: Callable[..., None]) -> Callable[..., None]:
        @functools.wraps(test)
        def checked_test(*arguments: object, **fixtures: object) -> None:
            _compared.clear()
            test(*arguments, **fixtures)
            for section in sections:
                assert steps(section), f"{section} has no transcript"
                skipped = [step.command for step in steps(section) if (step.section, step.index) not in _compared]
                assert not skipped, f"the test has not compared these steps of {section}: {skipped}"

        return checked_test

    return decorate


def declared_sections(root: Path) -> Iterator[str]:
    for file in root.glob("Tests/**/test_*.py"):
        if "@checks_transcripts" in (text := file.read_text()):
            for function in ast.parse(text).body:
                for call in getattr(function, "decorator_list", ()):
                    if ast.unparse(call).startswith("checks_transcripts("):
                        yield from map(ast.literal_eval, call.args)


def unchecked_steps(root: Path = REPOSITORY) -> list[Step]:
    """Returns the steps of the README and the manual that no test declares. The developers' pages do not count."""
    declared = set(declared_sections(root))
    pages = [root / "README.md", *sorted(set(root.glob("docs/**/*.md")) - set(root.glob("docs/develop/**/*.md")))]
    return [
        step
        for page in (str(page.relative_to(root)) for page in pages)
        for step in steps(page, root)
        if not {page, step.section} & declared
    ]
