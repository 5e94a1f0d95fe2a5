"""Checks that only the files in holds.txt read a state behind `ClusterPermissions`. ./Tests/lint runs this.

With the path of a checkout as its argument, it prints the files there that read one.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
LIST = "Tests/Checks/holds.txt"
NODE_MODULES = ("Kernel", "Capabilities", "Programs/conclave")
STORED_STATE = re.compile(
    r"""
    [tT]imeline(\([^()]*\))?\??\.(role|isActive)\b | \.role\ [!=]=\ \.(copy|superseded)
    | \bRestorePause(End)?\.(key|prefix) | \b(hasRestorePause|areRotationsPaused|postRestoreDeletionHold)\(
    | \brevert\((in:\ txn)?\) | \bresumeHold\( | (?<!mode)(?<=[\w?\\])\.isPaused\b
    | \.holdsDeliveries\b | \.awaitedRegion\( | \.dormancy\b
    """,
    re.VERBOSE,
)


def readers(root: Path) -> list[str]:
    paths = (path for folder in NODE_MODULES for path in (root / "Sources" / folder).rglob("*.swift"))
    return sorted(path.name for path in paths if STORED_STATE.search(re.sub(r"//.*", "", path.read_text())))


def problems(root: Path) -> Iterator[str]:
    listed = {line for line in (root / LIST).read_text().splitlines() if line and not line.startswith("#")}
    found = set(readers(root))
    for name in sorted(found - listed):
        yield f"{name} reads a stored hold; ask store.permissions(), or list the file in {LIST} with the reason"
    for name in sorted(listed - found):
        yield f"{LIST}: {name} reads no stored hold; remove its line"


if __name__ == "__main__":
    if len(sys.argv) > 1:
        print("\n".join(readers(Path(sys.argv[1]))))
    else:
        sys.exit("\n".join(problems(ROOT)) or None)
