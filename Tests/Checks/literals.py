"""Extracts the string literals of Swift and JavaScript sources, as a user would read them."""

from __future__ import annotations

import re
from collections.abc import Iterator

# Stands for an interpolated value.
VALUE = "VALUE"
COMMENT = r"//.*|/\*[\s\S]*?\*/"
REGEX_LITERAL = r"(?:(?<=[(\[!])|(?<=[,=:>&|?] )|(?<=return ))/(?:\\.|\[(?:\\.|[^\]\n])*\]|[^/\n])+/"
TOKENS = {
    ".swift": re.compile(rf'{COMMENT}|(?P<hashes>#*)(?P<quote>"""|")|(?P<open>\()|(?P<close>\))'),
    ".js": re.compile(rf"""{COMMENT}|{REGEX_LITERAL}|(?P<hashes>)(?P<quote>["'`])|(?P<open>\{{)|(?P<close>\}})"""),
}
ESCAPES = {"n": "\n", "t": " ", "\n": ""}


def literals(source: str, suffix: str) -> Iterator[str]:
    """Yields each literal, also those inside interpolations. Literals that `+` joins are one."""
    found: list[str] = []
    _scan_code(source, 0, suffix, found, is_interpolation=False)
    return iter(found)


def _scan_code(source: str, position: int, suffix: str, found: list[str], *, is_interpolation: bool) -> int:
    """Adds the literals from `position` on to `found`. Returns the position after the interpolation or the source."""
    depth = 0
    previous_end = None
    while token := TOKENS[suffix].search(source, position):
        position = token.end()
        depth += bool(token["open"]) - bool(token["close"])
        if is_interpolation and depth < 0:
            return position
        if token["quote"]:
            is_continued = previous_end is not None and source[previous_end : token.start()].strip() == "+"
            start = found.pop() if is_continued else ""
            text, position = _scan_literal(source, token, suffix, found)
            found.append(start + text)
            previous_end = position
    return len(source)


def _scan_literal(source: str, opening: re.Match[str], suffix: str, found: list[str]) -> tuple[str, int]:
    """Returns the literal's text and the position after it."""
    hashes, quote = opening["hashes"], opening["quote"]
    interpolation = rf"\\{hashes}\(" if suffix == ".swift" else r"\$\{" if quote == "`" else "(?!)"
    special = re.compile(rf"(?P<value>{interpolation})|\\{hashes}(?P<escaped>[\s\S])|{quote}{hashes}|\Z")
    text, position = "", opening.end()
    while token := special.search(source, position):
        text += source[position : token.start()]
        position = token.end()
        if token["value"]:
            text += VALUE
            position = _scan_code(source, position, suffix, found, is_interpolation=True)
        elif token["escaped"]:
            text += ESCAPES.get(token["escaped"], token["escaped"])
        else:
            break
    return text, position
