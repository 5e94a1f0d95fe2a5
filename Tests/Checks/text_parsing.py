"""Checks that no source splits an ARN by hand, or decides by the text of an error. ./Tests/lint runs this.

Every split at colons and every search in a message must be listed in text-parsing.txt. The check reads text, so it knows
a message by the variable's name, or by the words that are searched for.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
LIST = "Tests/Checks/text-parsing.txt"

COLON = r"""(?:UInt8\(ascii: )?["']:["']"""
COLON_SPLIT = re.compile(
    rf"\b(?:split|components|take(?=\(until))\s*[({{]\s*(?:\w+: )?(?:\{{ )?(?:\$0 == )?{COLON}"
    r"|\.lastARNFieldOffset"
    rf"|(?:\barn|ARN)\??(?:\.utf8)?\.(?:\w*[iI]ndex\w*|\w*Range|prefix|drop)\b[^\n]{{0,20}}{COLON}"
)
MESSAGE = (
    r'(?:(?i:message|description|reason|refusal|error|failure|stderr|warning)(?:Text|Line)?|\bdetail|finding\.text\)"|"\\\(\w+\)")'
    r'(?:\??\.(?:text|utf8|lowercased\(\)|toLowerCase\(\))| \?\? ""\))*'
)
SEARCH = r"\.(?:contains|has(?:Prefix|Suffix)|starts|\w*Range|match|\w+Match|includes|(?:starts|ends)With|indexOf)\("
WORDS = r'"[^"\n]*\b[a-zA-Z]+ [a-z]'
MESSAGE_SEARCH = re.compile(
    rf'{MESSAGE}\??\s*(?:{SEARCH}(?!"[.?]"\))|\.split\b|[!=]==? (?:{WORDS}|[A-Z]\w*\.[\w.]*(?i:message|error|text)\b))'
    rf"|{SEARCH}\s*(?:\w+: )?{WORDS}|\.(?:test|exec)\([\w.]*{MESSAGE}\)"
)
CHECKS = {
    "colons": (COLON_SPLIT, "parse an ARN with ARN or parseARN"),
    "message": (MESSAGE_SEARCH, "decide by a type or a code, else by ErrorPhrase or parseDenial"),
}
PHRASE_FILES = ("ErrorPhrase.swift", "denial.js")


def read_sources(root: Path) -> dict[str, str]:
    """Returns the shipped Swift and JavaScript by path, with comment lines emptied."""
    return {
        str(path.relative_to(root)): re.sub(r"(?m)^ *(//|/\*|\* ).*", "", path.read_text())
        for path in sorted((root / "Sources").rglob("*"))
        if path.suffix in (".swift", ".js") and root / "Sources/Proof" not in path.parents
    }


def unlisted_parsing(sources: dict[str, str], listing: str) -> Iterator[str]:
    entries = re.findall(r"(?m)^(\w+) (\S+) (\d+): \S", listing)
    allowed = {(check, name): int(count) for check, name, count in entries}
    for path, code in sources.items():
        for check, (pattern, advice) in CHECKS.items():
            lines = [code.count("\n", 0, match.start()) + 1 for match in pattern.finditer(code)]
            name = Path(path).name
            if lines and len(lines) != allowed.pop((check, name), 0):
                yield f"{path}, lines {lines}: {advice}; or put '{check} {name} {len(lines)}: REASON' in {LIST}"
    for check, name in allowed:
        yield f"{LIST}: remove '{check} {name}'"


def orphaned_phrases(sources: dict[str, str]) -> Iterator[str]:
    """Reports each phrase that a reader looks for, but that no Swift source writes."""
    readers = [path for path in sources if path.endswith(PHRASE_FILES)]
    written = "".join(code for path, code in sources.items() if path.endswith(".swift") and path not in readers)
    for path in readers:
        for phrase in re.findall(r'"([^"\n]*)"', sources[path]):
            if phrase.strip() not in written:
                yield f"{path}: no message has the words '{phrase}'; restore them, since released clients read them"


if __name__ == "__main__":
    files = read_sources(ROOT)
    sys.exit("\n".join([*unlisted_parsing(files, (ROOT / LIST).read_text()), *orphaned_phrases(files)]) or None)
