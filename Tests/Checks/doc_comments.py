"""Checks that each parameter in a Swift doc comment is one of the declaration below it. ./Tests/lint runs this."""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
COMMENT = re.compile(r"(?:^ *///.*\n)+", re.MULTILINE)
SINGLE = re.compile(r"- [Pp]arameter ([^:\n]+):")
LIST = re.compile(r"- [Pp]arameters:\n((?: */// {2,}.*\n)+)")
LIST_ITEM = re.compile(r"/// {2,3}- ([^:\n]+):")
# Attributes and modifiers, then the declaration up to its parameters. A closure's type may begin on the next line.
DECLARATION = re.compile(r"(?:\s*@\w+(?:\(.*?\))?|\s*//.*)*+\s*(?:\(set\)|=\n|:\n|[^(\n{])*\(")
# Matches `name:` and `label name:`.
PARAMETER = re.compile(r"[(,]\s*(?:@\w+ )?(?:(\w+) )?`?(\w+)`?:")


def declared_names(source: str, start: int) -> set[str]:
    """Returns the parameter names of the declaration at `start`, with those of its closure parameters."""
    declaration = DECLARATION.match(source, start)
    if not declaration:
        return set()
    end, depth = declaration.end(), 1
    while depth and end < len(source):
        depth += {"(": 1, ")": -1}.get(source[end], 0)
        end += 1
    return {label if name == "_" else name for label, name in PARAMETER.findall(source, declaration.end() - 1, end)}


def unknown_parameters(source: str) -> Iterator[tuple[int, str]]:
    """Yields the declaration's line and the name of each documented parameter that it lacks.

    >>> list(unknown_parameters("/// - Parameter old: Text.\\nfunc f(for new: Int) { g(old: 1) }"))
    [(2, 'old')]
    >>> list(unknown_parameters("/// - Parameters:\\n///   - a: Text.\\n///   - b: Text.\\n@x(b: 1)\\ninit(\\n_ a: Int)"))
    [(4, 'b')]
    >>> list(unknown_parameters("/// - Parameter a: Text.\\nvar x = 1\\nfunc f(a: Int)"))
    [(2, 'a')]
    """
    for comment in COMMENT.finditer(source):
        for names in SINGLE.findall(comment[0]) + LIST_ITEM.findall("".join(LIST.findall(comment[0]))):
            for name in sorted(set(names.split(", ")) - declared_names(source, comment.end())):
                yield source.count("\n", 0, comment.end()) + 1, name


def problems(paths: list[str]) -> Iterator[str]:
    for path in paths:
        for line, name in unknown_parameters((ROOT / path).read_text()):
            yield f"{path}:{line}: the comment documents '{name}', which is not a parameter"


if __name__ == "__main__":
    sys.exit("\n".join(problems(sys.argv[1:])) or None)
