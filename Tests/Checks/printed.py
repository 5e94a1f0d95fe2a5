"""Helpers that find the documentation pages and extract the code shown in them."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FENCED = re.compile(r"^ *```.*\n((?:.*\n)*?) *```$", re.MULTILINE)


def pages(root: Path) -> list[Path]:
    return [*sorted(root.glob("*.md")), *sorted(root.glob("docs/**/*.md")), *sorted(root.glob("Deploy/*/README.md"))]


def prose(text: str) -> str:
    return FENCED.sub("", text)


def code(text: str) -> Iterator[str]:
    """Yields each line of a fenced or indented block, joined with its continuation lines, and each span in
    backticks.
    """
    text = re.sub(r"\\\n\s*", "", text)
    for block in FENCED.findall(text):
        yield from (line.strip() for line in block.splitlines())
    for line in prose(text).splitlines():
        if line.startswith("    ") and "`" not in line:
            yield line.strip()
        else:
            yield from (span.replace("\\|", "|") for span in re.findall(r"`([^`]+)`", line))


def commands(line: str) -> Iterator[list[str]]:
    """Yields the words of each simple command in a line of shell. A quoted string is one word, and is also searched for
    commands.
    """
    words: list[str] = []
    for word in re.findall(r"""'[^']*'|"[^"]*"|\$\(|[();]|[^\s();'"]+""", line):
        if word.startswith("#"):
            break
        if word in ("$(", "(", ")", ";", "|", "||", "&&", "&") or word.endswith("=$"):
            yield words
            words = []
            continue
        if word[0] in "'\"":
            yield from commands(word[1:-1])
        words.append(word)
    yield words


def flags(words: list[str]) -> list[str]:
    """Returns the long flags before any `--`. Ignores the brackets and commas of a usage line or a YAML list."""
    own = words[: words.index("--")] if "--" in words else words
    return [flag for word in own for flag in re.findall(r"(?:^\[?|\|)(--[a-z][\w-]*)", word)]
