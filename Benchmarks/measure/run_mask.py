"""Measures how `conclave run --mask` grows with the output and with the values."""

from __future__ import annotations

import base64
import random
import subprocess
from pathlib import Path

from support.node import executable

from .compare import LATEST_RELEASE, add_beside, add_ratio, alternate, single_node
from .load import children_seconds
from .table import Table, say

GROWTH = 10
# Linear growth, with room for noise.
GOAL = 12
# The goal and the floor of the processor time with the large output, as ratios to `LATEST_RELEASE`.
OUTPUT_TARGET = (0.3, 0.5)
# Each has 60 KB. Ten times as many nearly fill the 2 MiB that Linux allows for an environment.
SECRET_COUNT = 3
SCRIPT = 'for i in $(seq "$1"); do cat megabyte.log; done; grep VmHWM /proc/$PPID/status >peak'


def measure_mask(table: Table, place: Path, *, rounds: int, megabytes: int, loops: int, beside: Path | None) -> None:
    generator = random.Random(1)
    values = [base64.encodebytes(generator.randbytes(44_400)).decode() for _ in range(SECRET_COUNT * GROWTH)]
    with single_node(place / "node", loops, has_trail=True) as node:
        for count in (SECRET_COUNT, len(values)):
            for number, value in enumerate(values[:count]):
                node.client().create_secret(Name=f"app/{count}/KEY_{number}", SecretString=value)
        lines = (
            f'{{"level":"info","path":"\\/orders?q=a%20b","request":"{generator.randbytes(16).hex()}"}}'
            if number % 100
            else values[0].split()[0]
            for number in range(20_000)
        )
        (place / "megabyte.log").write_text("\n".join(lines)[:1_000_000])

        def run(variant: tuple[str, int, int]) -> tuple[float, float]:
            """Returns the processor's seconds, and the peak memory in MiB."""
            program, output_megabytes, count = variant
            command = [program, "run", "--mask", f"--prefix=app/{count}/", "--", "sh", "-c", SCRIPT, "-"]
            start = children_seconds()
            output = subprocess.check_output(
                [*command, str(output_megabytes)], env=node.client_environment(), cwd=place
            )
            assert output.count(b"***") > 100 * output_megabytes
            return children_seconds() - start, int((place / "peak").read_text().split()[1]) / 1024

        # The row of the values has little output, which would hide their cost.
        for what, large, small, (goal, floor) in [
            (
                f"{megabytes * GROWTH} MB of output",
                (megabytes * GROWTH, SECRET_COUNT),
                (megabytes, SECRET_COUNT),
                OUTPUT_TARGET,
            ),
            ("1.8 MB of values", (1, len(values)), (1, SECRET_COUNT), (None, None)),
        ]:
            say(f"'run --mask' with {what} and with a tenth, {rounds} rounds")
            variants = [(executable(), *small), (executable(), *large), *([(str(beside), *large)] if beside else [])]
            results = alternate(variants, run, rounds)
            for index, unit in enumerate(["processor seconds", "peak MiB"]):
                tenth, *full = ([figures[index] for figures in result] for result in results)
                add_ratio(table, f"'run --mask' with {what}: {unit}; peer a tenth", full[0], tenth, GOAL)
                if beside:
                    target = (None, None) if index else (goal, floor)
                    add_beside(table, f"'run --mask' with {what}: {unit}", full, *target, release=LATEST_RELEASE)
