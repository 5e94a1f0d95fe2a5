"""The command line of `./Cluster/chaos --disasters`."""

from __future__ import annotations

import argparse
import os
import shlex
import shutil
import signal
import sys
import tempfile
import textwrap
import traceback
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

from support.databases import PostgreSQL, running_database

from ..program import REPOSITORY, Program, executable, unpacked
from .coverage import Coverage
from .generator import generate
from .run import Run
from .script import ROLES, Script
from .world import REGIONS

PASSED, VIOLATED, BROKEN = 0, 1, 2
SCRIPTS = REPOSITORY / "Tests/Chaos/disasters"


def seeds(text: str) -> range:
    first, _, last = text.partition("..")
    with suppress(ValueError):
        if found := range(int(first), int(last or first) + 1):
            return found
    raise argparse.ArgumentTypeError(f"'{text}' is not a number or an ascending range, such as 1..20")


def parse_arguments() -> tuple[argparse.Namespace, dict[str, Script]]:
    parser = argparse.ArgumentParser(prog="./Cluster/chaos")
    parser.add_argument("--disasters", action="store_true")
    source = parser.add_mutually_exclusive_group()
    source.add_argument("--seeds", "--seed", type=seeds, default="1")
    source.add_argument("--replay", type=Path, nargs="+")
    parser.add_argument("--steps", type=int, default=50)
    parser.add_argument("--previous", type=Path)
    parser.add_argument("--previous-in", choices=ROLES[:2])
    parser.add_argument("--print", action="store_true")
    parser.add_argument("--keep", action="store_true")
    options = parser.parse_args()
    if options.previous and not options.previous.is_file():
        parser.error(f"{options.previous}: no such executable; './Cluster/previous --build' prints its path")
    if options.previous_in and not options.previous:
        parser.error("--previous-in needs --previous")
    if not options.replay:
        return options, {f"seed-{seed}": generate(seed, options.steps) for seed in options.seeds}
    scripts = {}
    for file in options.replay:
        if file.stem in scripts:
            parser.error(f"{file}: another script is also named '{file.stem}'")
        try:
            scripts[file.stem] = Script.parse(file.read_text(encoding="utf-8-sig"))
        except OSError as error:
            parser.error(f"{file}: {error.strerror}")
        except UnicodeDecodeError:
            parser.error(f"{file}: save the script as UTF-8")
        except ValueError as error:
            parser.error(f"{file}: {error}")
    return options, scripts


class Campaign:
    """Runs scripts one after the other, and sums up their results."""

    def __init__(self, database: Any, options: argparse.Namespace, scratch: Path) -> None:
        self._database = database
        self._keeps_files = options.keep
        self._programs = dict.fromkeys(REGIONS, Program(Path(executable())))
        self._replay_command = "./Cluster/chaos --disasters"
        if options.previous:
            role = options.previous_in or "standby"
            self._programs[REGIONS[ROLES.index(role)]] = Program(unpacked(options.previous.resolve(), scratch))
            self._replay_command += f" --previous {shlex.quote(str(options.previous))} --previous-in {role}"
        self._coverage = Coverage()
        self._unfinished: list[str] = []

    def run(self, name: str, script: Script) -> int:
        state = Path(os.environ.get("CONCLAVE_STATE_DIR") or REPOSITORY / ".conclave").resolve()
        folder = Path(tempfile.mkdtemp(prefix="disasters-", dir=state))
        print(f"{name}: regions of {', '.join(map(str, script.sizes))} nodes", flush=True)
        status = PASSED
        try:
            with ExitStack() as stack:
                run = Run(script, folder, self._database, self._programs, stack)
                status = self._judge(name, run)
            (folder / "replay.steps").write_text(str(run.executed))
            if status:
                print(f"To replay these steps: {self._replay_command} --replay {folder}/replay.steps")
                print(textwrap.indent(str(run.executed), "    "))
        finally:
            if status or self._keeps_files:
                print(f"kept: {folder}")
            else:
                shutil.rmtree(folder)
        progress = f"reached step {run.started_count} of {len(script.steps)}, and skipped {run.skipped_count}"
        if run.started_count < len(script.steps):
            self._unfinished.append(name)
        print(f"{name}: {('passed', 'FAILED', 'the run itself failed')[status]}; {progress}", flush=True)
        return status

    def _judge(self, name: str, run: Run) -> int:
        status = PASSED
        try:
            run.run()
        except Exception:
            traceback.print_exc()
            status = BROKEN
        self._coverage.add(run.world.coverage)
        if (SCRIPTS / f"{name}.steps").exists() and run.skipped_count and not run.world.violations:
            print("A checked-in script must not skip a step.")
            return BROKEN
        return VIOLATED if run.world.violations else status

    def print_summary(self) -> None:
        print(f"\n{self._coverage}")
        if self._unfinished:
            print(f"Ended early: {', '.join(self._unfinished)}")


def main() -> int:
    options, scripts = parse_arguments()
    if options.print:
        print(*scripts.values(), sep="\n", end="")
        return PASSED
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    try:
        with running_database(PostgreSQL) as database, tempfile.TemporaryDirectory() as scratch:
            campaign = Campaign(database, options, Path(scratch))
            statuses = {campaign.run(name, script) for name, script in scripts.items()}
    except KeyboardInterrupt:
        print("chaos: interrupted; everything is stopped", file=sys.stderr)
        return 130
    except Exception:
        traceback.print_exc()
        return BROKEN
    campaign.print_summary()
    return VIOLATED if VIOLATED in statuses else max(statuses)


if __name__ == "__main__":
    sys.exit(main())
