"""Counts a node's instructions."""

from __future__ import annotations

import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

from support.node import Node
from support.programs import install_packages
from support.waiting import wait_for

from .preload import build_library


class Valgrind:
    """Runs nodes under valgrind and counts their instructions."""

    def __init__(self, place: Path) -> None:
        self.place = place
        self.program = find_valgrind()
        self.library = build_library("under_valgrind", place)

    def prepare(self, executable: str, number: int) -> str:
        """Returns a copy of the executable without debug information, which valgrind would take minutes to load."""
        copy = self.place / f"conclave-{number}"
        subprocess.run(["objcopy", "--strip-debug", executable, copy], check=True)
        return str(copy)

    def start(self, node: Node, report: Path, wait: bool = True) -> None:
        node.start(
            environment={"LD_PRELOAD": str(self.library)},
            wait=wait,
            through=[
                self.program,
                "--tool=cachegrind",
                "--cache-sim=no",
                "--cachegrind-out-file=/dev/null",
                f"--log-file={report}",
            ],
        )

    @staticmethod
    def counted_so_far(node: Node, report: Path) -> int:
        """Returns the instruction count of a running node. See `report_count` in under_valgrind.c."""
        known = len(logged_counts(report))
        os.kill(node.pid, signal.SIGPWR)
        return int(wait_for(lambda: logged_counts(report)[known:], 60, "valgrind's count", every=0.05)[0])

    @staticmethod
    def counted(report: Path) -> int:
        """Returns the instruction count from valgrind's log. The node must have exited."""
        if not (counts := logged_counts(report)):
            raise SystemExit(f"valgrind counted nothing: {report.read_text()[-2000:]}")
        return counts[-1]


def logged_counts(report: Path) -> list[int]:
    return [int(count.replace(",", "")) for count in re.findall(r"I +refs: +([\d,]+)\n", report.read_text())]


def find_valgrind() -> str:
    """Prefers a recent valgrind from conda-forge, since Debian's lacks some instructions of new processors."""
    prefix = install_packages("valgrind")
    program = prefix / "bin" / "valgrind" if prefix else shutil.which("valgrind")
    if program is None:
        raise SystemExit("counting instructions needs valgrind: install it, or micromamba, which fetches it.")
    return str(program)
