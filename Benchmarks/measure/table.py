"""What is printed: words on the way, and the table at the end."""
from __future__ import annotations

import sys
from dataclasses import dataclass, field
from typing import List, Optional, Sequence


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


@dataclass
class Table:
    rows: List[list] = field(default_factory=list)
    # Tables with other columns, which are printed first.
    sections: List[str] = field(default_factory=list)
    # Sentences that are printed last.
    notes: List[str] = field(default_factory=list)

    def note(self, text: str) -> None:
        if text not in self.notes:
            self.notes.append(text)
            say(text)

    def add(self, what: str, ours: str, peer: str = "", ratio: str = "", goal: str = "", met: Optional[bool] = None) -> None:
        self.rows.append([what, ours, peer, ratio, goal, "" if met is None else "met" if met else "**missed**"])
        say(f"  {what}: {ours} {peer} {ratio}")

    def markdown(self) -> str:
        last = [markdown(["measurement", "Conclave", "peer", "ratio", "goal", ""], self.rows)] if self.rows else []
        return "\n\n".join([*self.sections, *last, *self.notes])


def markdown(head: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    return "\n".join("| " + " | ".join(line) + " |" for line in [head, ["---", *["---:"] * (len(head) - 1)], *rows])
