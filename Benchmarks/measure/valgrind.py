"""Counts a node's instructions. Use an idle machine, since a slower run includes more of the node's periodic work."""

from __future__ import annotations

import re
import shutil
import subprocess
from pathlib import Path

from support.node import REPOSITORY, Node
from support.programs import install_packages


class Valgrind:
    """Runs nodes under valgrind and counts their instructions."""

    def __init__(self, place: Path) -> None:
        self.place = place
        self.program = find_valgrind()
        self.library = place / "under_valgrind.so"
        source = REPOSITORY / "Benchmarks" / "under_valgrind.c"
        subprocess.run(["cc", "-shared", "-fPIC", "-O1", "-o", self.library, source, "-ldl"], check=True)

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
    def counted(report: Path) -> int:
        """Returns the instruction count from valgrind's log. The node must have exited."""
        found = re.search(r"I +refs: +([\d,]+)", report.read_text())
        if found is None:
            raise SystemExit(f"valgrind counted nothing: {report.read_text()[-2000:]}")
        return int(found[1].replace(",", ""))


def find_valgrind() -> str:
    """Prefers a recent valgrind from conda-forge, since Debian's lacks some instructions of new processors."""
    prefix = install_packages("valgrind")
    program = prefix / "bin" / "valgrind" if prefix else shutil.which("valgrind")
    if program is None:
        raise SystemExit("counting instructions needs valgrind: install it, or micromamba, which fetches it.")
    return str(program)
