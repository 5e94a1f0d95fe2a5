"""Checks that sections ("behaviour 3.4", "iam.md section 2.6") and rules ("threat model N15", "V14") cited in comments
exist in docs/develop/spec.
"""

from __future__ import annotations

import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGES = {page.stem: page.read_text() for page in (ROOT / "docs/develop/spec").glob("*.md") if page.stem != "README"}
NICKNAMES = {
    "behaviour": "secretsmanager-behaviour",
    "reference,": "secretsmanager-behaviour",
    "threat model": "threats",
    "threats": "threats",
}

NAME = "|".join([*(rf"{re.escape(page)}\.md" for page in PAGES), *NICKNAMES])
PLACE = r"(?:decision |§|[A-Z])?\d+(?:\.\d+)?"
FILLER = r"(?:sections? |contracts |labels )?"
# Matches a page name followed by a list of places in it. The manual's pages of the same names are cited with their
# folder, and are excluded.
CITATION = re.compile(
    rf"(?<![\w-])(?<!run/)(?<!use/)({NAME})`?,? ({FILLER}{PLACE}(?:(?:, | and | to |; |[-–]){FILLER}{PLACE})*)",
    re.IGNORECASE,
)
# The consensus code and its tests also cite contracts, invariants and scenarios without naming the page.
RULE = re.compile(r"(?<![\w-])([CV]\d\d?|[EHTO](?!00)\d\d|B\d\d?)\b")
CONSENSUS = re.compile(r"/(Engine|Proof)/")
COMMENT = re.compile(r"(?://|#) (.*)")


def citation_targets(page: str) -> set[str]:
    """Returns a page's citable places: numbered headings, numbered items as "SECTION.ITEM", and rules that begin a
    table row or paragraph.
    """
    found: set[str] = set()
    section = ""
    for line in page.splitlines():
        if heading := re.match(r"#+ (\d+(?:\.\d+)?)\.? (.*)", line):
            found.add(heading[1])
            section = "decision " if heading[2] == "Decisions" else f"{heading[1]}."
        elif item := re.match(r"(\d+)\. ", line):
            found.add(section + item[1])
        elif rule := re.match(r"(?:\| |\*\*)([A-Z]\d+) ", line):
            found.add(rule[1])
    return found


def citations(path: str, line: str) -> Iterator[tuple[str, str]]:
    """Yields the page and place of each citation in a line."""
    for name, cited in CITATION.findall(line):
        page = NICKNAMES.get(name.lower(), name.lower().removesuffix(".md"))
        yield from ((page, place.removeprefix("§")) for place in re.findall(PLACE, cited))
    if CONSENSUS.search(path) and (comment := COMMENT.search(line)):
        yield from (("raft", rule) for rule in RULE.findall(comment[1]))


def problems() -> Iterator[str]:
    known = {name: citation_targets(page) for name, page in PAGES.items()}
    search = ["grep", "-rInZ", "[0-9]", "Sources", "Tests", "Cluster", "Benchmarks", "docs/develop/spec"]
    for match in (
        subprocess.run(search, cwd=ROOT, check=True, capture_output=True)
        .stdout.decode(errors="replace")
        .split("\n")[:-1]
    ):
        path, _, rest = match.partition("\0")
        number, _, line = rest.partition(":")
        for page, place in citations(path, line):
            if place not in known[page]:
                yield f"{path}:{number}: docs/develop/spec/{page}.md has no {place}"


if __name__ == "__main__":
    sys.exit("\n".join(problems()) or 0)
