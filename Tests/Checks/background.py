"""Checks that the node's background work cannot fail unnoticed. ./Tests/lint runs this.

A periodic loop must be a `PeriodicTask`, or be listed in background-loops.txt. A proposal or a read of the members may
drop its error only below a comment "Error ignored: REASON". The check reads text, and relies on the formatter's
indentation.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
LIST = "Tests/Checks/background-loops.txt"
NODE_MODULES = ("Kernel/*", "Capabilities/*", "Storage/*", "Rights/*", "Programs/conclave")

FUNCTION = re.compile(r"\bfunc (\w+)|(?<!\.)\b(init)\??\(")
# A `for` over a collection or a closed range ends by itself.
LOOP = re.compile(r"^\s*(\w+: )?(while |repeat \{|for (try )?await |for \w+ in \d+\.\.\. )")
PAUSE = re.compile(r"\bu?sleep\(|takeAll\(\s*waiting:|scheduleTask\(")
# A wait has a deadline, or has a condition and throws to its caller.
WAIT = re.compile(r"[<>]=? deadline\b|\A\s*while (?!true|!Task).*try await Task\.sleep", re.DOTALL)
TIMER = re.compile(r"scheduleRepeated\w*Task\(|func everySecond\(\) \{(?!\})")
COMMAND = re.compile(r"^(\w+ )?struct .*: .*ParsableCommand")
PROPOSAL = r"\bpropose\w*\(|(?:[sS]tate|[hH]andle)\.submit\("
# Too many unrelated functions have these names to follow calls through them.
AMBIGUOUS_NAMES = {"answer", "run"}
DROPPED_MEMBERS_ERROR = re.compile(r"try\? [\w.]*\b((nodes|peers|clusterRegistry)\(\)|activeNodes\()")
EXCUSE = re.compile(r"// Error ignored: \w")


class SourceFile:
    def __init__(self, path: Path) -> None:
        self.name = path.name
        self.text = path.read_text().splitlines()
        self.code = [re.sub(r'"(\\.|[^"\\])*"|//.*', "", line).rstrip() for line in self.text]

    def _indent(self, index: int) -> int:
        return len(self.code[index]) - len(self.code[index].lstrip())

    def statement(self, index: int) -> str:
        """Returns the statement or declaration that starts on a line, with its body."""
        end = index + 1
        while end < len(self.code) and (
            not self.code[end]
            or self._indent(end) > self._indent(index)
            or (self._indent(end) == self._indent(index) and self.code[end].lstrip()[0] in "{})")
        ):
            end += 1
        return "\n".join(self.code[index:end])

    def _enclosing_lines(self, index: int) -> Iterator[str]:
        """Yields a line, and the first lines of the blocks around it."""
        limit = self._indent(index) + 1
        for earlier in range(index, -1, -1):
            line = self.code[earlier]
            if line and self._indent(earlier) < limit and line.lstrip()[0] not in "{})":
                limit = self._indent(earlier)
                yield line

    def loops(self) -> Iterator[str]:
        """Yields "FILE FUNCTION" for each timer and each loop that sleeps, except waits and those in commands."""
        for index, line in enumerate(self.code):
            loop = self.statement(index) if LOOP.search(line) else ""
            if TIMER.search(line) or (PAUSE.search(loop) and not WAIT.search(loop)):
                enclosing = list(self._enclosing_lines(index))
                if not any(COMMAND.search(outer.lstrip()) for outer in enclosing):
                    names = (match[1] or match[2] for match in map(FUNCTION.search, enclosing) if match)
                    yield f"{self.name} {next(names, '-')}"

    def async_functions(self) -> Iterator[tuple[str, str]]:
        """Yields the name and the body of each asynchronous function that throws."""
        for index, line in enumerate(self.code):
            if match := re.search(r"\bfunc (\w+)", line):
                signature, _, body = self.statement(index).partition("{")
                if re.search(r"\basync\s+throws\b", signature):
                    yield match[1], body

    def dropped_errors(self, proposal: re.Pattern[str]) -> Iterator[int]:
        """Yields the numbers of the lines that drop a proposal's error without a reason."""
        for index, line in enumerate(self.code):
            if not re.search(r"try\?|\b(do|Task)\b|\.propose\(", line):
                continue
            statement = self.statement(index)
            if "try? await" in line:
                dropped = statement[statement.index("try? await") :].partition("{")[0]
            elif re.match(r"\s*(do\b.*catch \{\s*\}$|Task \{\s*(_ = )?try await)", statement, re.DOTALL):
                dropped = statement
            else:
                dropped = line if re.search(r"\{ _ in\s*\}$", statement) else ""
            if proposal.search(dropped) and not self._is_excused(index):
                yield index + 1

    def dropped_member_errors(self) -> Iterator[int]:
        """Yields the numbers of the lines that could take unreadable members for a cluster without other nodes."""
        for index, line in enumerate(self.code):
            if DROPPED_MEMBERS_ERROR.search(line) and not self._is_excused(index):
                yield index + 1

    def _is_excused(self, index: int) -> bool:
        return any(map(EXCUSE.search, self.text[max(0, index - 2) : index]))


def proposal_pattern(module: list[SourceFile]) -> re.Pattern[str]:
    """Matches a proposal, or a call of a function of the module that makes one, directly or not."""
    functions = [function for file in module for function in file.async_functions()]
    names: set[str] = set()
    while True:
        pattern = re.compile("|".join([PROPOSAL, *(rf"\b{name}\(" for name in names)]))
        found = {name for name, body in functions if pattern.search(body)} - AMBIGUOUS_NAMES
        if found == names:
            return pattern
        names = found


def problems(root: Path) -> Iterator[str]:
    entries = [line.partition(": ") for line in (root / LIST).read_text().splitlines() if not line.startswith("#")]
    unused = [loop for loop, _, reason in entries if reason]
    for folder in sorted(folder for modules in NODE_MODULES for folder in (root / "Sources").glob(modules)):
        module = [SourceFile(path) for path in sorted(folder.rglob("*.swift"))]
        proposal = proposal_pattern(module)
        for file in module:
            for loop in file.loops():
                if loop in unused:
                    unused.remove(loop)
                else:
                    yield f"{loop}: use PeriodicTask, or say in {LIST} who learns of this loop's failures"
            for number in file.dropped_errors(proposal):
                yield f"{file.name}:{number}: a proposal drops its error; throw it, or add '// Error ignored: REASON'"
            for number in file.dropped_member_errors():
                yield f"{file.name}:{number}: a read of the members drops its error; throw it, or add '// Error ignored: REASON'"
    for loop in unused:
        yield f"{LIST}: there is no loop in {loop}"


if __name__ == "__main__":
    sys.exit("\n".join(problems(ROOT)) or None)
