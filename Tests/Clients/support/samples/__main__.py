"""`python -m support.samples EXECUTABLE` writes that release's sample, commands and metrics to `releases/`."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from support.metric_catalog import collect_metrics
from support.operator import conclave
from support.release import FIXTURES
from support.samples.aftermaths import AFTERMATHS
from support.samples.incidents import INCIDENTS
from support.samples.recoveries import SCENARIOS, make_recoveries
from support.samples.row_types import check_coverage
from support.samples.single_node import make_single_node
from support.samples.two_regions import make_two_regions


def command_lines(parent: dict, *words: str) -> Iterator[str]:
    """Yields the words and the long options of each subcommand that help shows."""
    for command in parent.get("subcommands", []):
        if command["shouldDisplay"]:
            shown = [argument for argument in command.get("arguments", []) if argument["shouldDisplay"]]
            names = {name["name"] for argument in shown for name in argument.get("names", []) if name["kind"] == "long"}
            options = [f"--{name}" for name in sorted(names - {"help", "version"})]
            yield " ".join([*words, command["commandName"], *options])
            yield from command_lines(command, *words, command["commandName"])


def pack(folder: Path, parts: list[Path], file: Path) -> None:
    """Stores the preallocated log and audit files as sparse files, so that tests need not decompress their zeros."""
    for preallocated in (*folder.rglob("*.wal"), *folder.rglob("*.records")):
        subprocess.run(["fallocate", "--dig-holes", preallocated], check=True)
    options = ["--sparse", "--format=gnu", "--sort=name", "--owner=0", "--group=0", "--numeric-owner"]
    subprocess.run(
        ["tar", *options, "-cJf", file, *(part.relative_to(folder) for part in parts)], cwd=folder, check=True
    )


def main(executable: str) -> None:
    # Makes every helper run the release's commands instead of this build's.
    os.environ["CONCLAVE_BINARY"] = executable
    version = conclave("--version").stdout.split()[-1]
    # Ignores TMPDIR, since the audit trail may record paths.
    with tempfile.TemporaryDirectory(prefix="sample-", dir="/tmp") as name:
        folder = Path(name)
        parts = make_two_regions(folder / "regions")
        parts += make_recoveries(folder / "recoveries", SCENARIOS | INCIDENTS | AFTERMATHS)
        parts += make_single_node(executable, folder)
        check_coverage(folder)
        pack(folder, parts, FIXTURES / f"{version}.tar.xz")
    commands = command_lines(json.loads(conclave("--experimental-dump-help").stdout)["command"])
    for kind, lines in (("commands", commands), ("metrics", collect_metrics())):
        for earlier in FIXTURES.glob(f"*-{kind}.txt"):
            earlier.unlink()
        (FIXTURES / f"{version}-{kind}.txt").write_text("".join(f"{line}\n" for line in sorted(lines)))


if __name__ == "__main__":
    main(os.path.abspath(sys.argv[1]))
