"""Compares instructions per request with another executable. Unlike time, this figure is unaffected by a busy
machine.
"""

from __future__ import annotations

import re
import shutil
import subprocess
import uuid
from collections.abc import Callable, Sequence
from pathlib import Path

from support.node import REPOSITORY, Node

from .load import load_all, secrets_for_puts, value, without_trail
from .table import Table, say

# Kept small, since valgrind slows a node down about fiftyfold.
REQUESTS = 1_200
CONNECTIONS = (16, 64)
RATIO_MAX = 1.03


def measure_instructions(table: Table, place: Path, executables: Sequence[str], peer: str) -> None:
    """`executables` holds the executable under test, then the baseline, which the table labels `peer`."""
    tool = Valgrind(place)
    nodes = [
        Node(
            place / f"counted-{number}",
            options=["--event-loops", "1", *without_trail(file)],
            log_level="info",
            binary=tool.prepare(file, number),
        )
        for number, file in enumerate(executables)
    ]
    try:
        for node in nodes:
            node.init()
            node.start()
            node.client().create_secret(Name="read", SecretString=value())
            node.stop()
        for operation, bodies in (("GetSecretValue", read_bodies), ("PutSecretValue", write_bodies)):
            for connections in CONNECTIONS:
                say(f"{operation}, {connections} connections, under valgrind")
                ours, theirs = (tool.instructions_for_one(node, operation, bodies, connections) for node in nodes)
                table.add(
                    f"{operation}, {connections} connections: instructions a request; peer {peer}",
                    f"{ours:,.0f}",
                    f"{theirs:,.0f}",
                    f"{ours / theirs:.3f}",
                    f"<= {RATIO_MAX}",
                    ours / theirs <= RATIO_MAX,
                )
    finally:
        for node in nodes:
            node.end()


def read_bodies(_: Node, count: int) -> list[dict[str, str]]:
    return [{"SecretId": "read"}] * count


def write_bodies(node: Node, count: int) -> list[dict[str, str]]:
    text = value()
    names = secrets_for_puts(node, count, text[:8])
    return [
        {"SecretId": names[number % len(names)], "ClientRequestToken": str(uuid.uuid4()), "SecretString": text}
        for number in range(count)
    ]


class Valgrind:
    """Runs nodes under valgrind and counts their instructions."""

    def __init__(self, place: Path) -> None:
        self.place = place
        self.program = find_valgrind()
        self.library = place / "under_valgrind.so"
        subprocess.run(
            [
                "cc",
                "-shared",
                "-fPIC",
                "-O1",
                "-o",
                self.library,
                REPOSITORY / "Benchmarks" / "under_valgrind.c",
                "-ldl",
            ],
            check=True,
        )

    def prepare(self, executable: str, number: int) -> str:
        """Returns a copy of the executable without debug information, which valgrind would take minutes to load."""
        copy = self.place / f"conclave-{number}"
        subprocess.run(["objcopy", "--strip-debug", executable, copy], check=True)
        return str(copy)

    def instructions_for_one(
        self, node: Node, operation: str, bodies: Callable[[Node, int], list[dict[str, str]]], connections: int
    ) -> float:
        """Subtracts a short run from a long one, which cancels out the cost of startup and shutdown."""
        few, many = (
            self.instructions(node, operation, bodies, connections, count) for count in (REQUESTS, 3 * REQUESTS)
        )
        return (many - few) / (2 * REQUESTS)

    def instructions(
        self,
        node: Node,
        operation: str,
        bodies: Callable[[Node, int], list[dict[str, str]]],
        connections: int,
        count: int,
    ) -> int:
        # Store the data that the requests need first, outside valgrind.
        node.start()
        sent = bodies(node, count)
        node.stop()
        report = self.place / "valgrind.log"
        self.start(node, report)
        load_all(node, operation, sent, connections=connections, depth=1)
        node.stop()
        return self.counted(report)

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
    folder = REPOSITORY / ".conclave" / "valgrind"
    if not folder.is_dir() and shutil.which("micromamba"):
        create = [
            "micromamba",
            "create",
            "--yes",
            "--quiet",
            "--prefix",
            str(folder),
            "--channel",
            "conda-forge",
            "valgrind",
        ]
        subprocess.run(create, check=True, stdout=subprocess.DEVNULL)
    program = folder / "bin" / "valgrind" if folder.is_dir() else shutil.which("valgrind")
    if program is None:
        raise SystemExit("counting instructions needs valgrind: install it, or micromamba, which fetches it.")
    return str(program)
