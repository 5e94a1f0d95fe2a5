"""Turns the command line into the rows to run and their arguments.

./Benchmarks/run also runs this module by itself, to validate the options before it installs or builds anything. It then
prints the names of the chosen rows.
"""

from __future__ import annotations

import argparse
import os
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from harness.program import is_quick_build, unpacked

from .rows import DEFAULT_GROUPS, GROUPS, ROWS, Row

DESCRIPTION = """Measures Conclave on this machine, and prints Markdown tables. The default is --single --cluster.

CONCLAVE_BINARY names another executable than the release build of this tree. Vault, and Go for etcd's load, come from
conda-forge, and are left out without micromamba. etcd comes from the PATH, or else from Debian."""


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"'{text}' is not a whole number above 0")
    return int(text)


def sizes(text: str) -> list[int]:
    return sorted({positive(size) for size in text.split(",")})


def executable(path: str) -> str:
    if not (os.path.isfile(path) and (path.endswith(".xz") or os.access(path, os.X_OK))):
        raise argparse.ArgumentTypeError(f"'{path}' is neither an executable nor one packed with xz")
    with tempfile.TemporaryDirectory() as folder:
        if is_quick_build(unpacked(Path(path).absolute(), Path(folder))):
            raise argparse.ArgumentTypeError(f"'{path}' is a quick build: make it with './Cluster/up --release'")
    return os.path.abspath(path)


def describe(row: Row, flags: dict[str, str]) -> str:
    """Returns the row's lines of the help: its description, then its options and their defaults."""
    words = ["--quick"] if row.quick else []
    for name, default in row.defaults.items():
        if name in flags:
            shown = ",".join(map(str, default)) if isinstance(default, list) else default
            words.append(f"{flags[name]} {shown}" if default else flags[name])
    groups = f"in {row.groups}" if row.groups else "only if named"
    return f"  {row.name:<20} {row.description}\n{'':<25}{groups}; takes {' '.join(words) or 'no options'}"


def make_parser() -> tuple[argparse.ArgumentParser, dict[str, str]]:
    """Also returns the flag of each option that rows take, by the name of its argument."""
    parser = argparse.ArgumentParser(
        prog="./Benchmarks/run", description=DESCRIPTION, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    selection = parser.add_argument_group("which rows run")
    for group in GROUPS:
        selection.add_argument(
            group.flag, dest="groups", action="append_const", const=group.flag, help=group.description
        )
    selection.add_argument(
        "--only", metavar="ROW,ROW", action="extend", type=lambda text: text.split(","), help="only these rows"
    )
    values = parser.add_argument_group("how they run (a chosen row must take the option)")
    values.add_argument("--quick", action="store_true", help="shorter, and without the rows that do not take it")
    actions = [
        values.add_argument(
            "--beside", metavar="EXECUTABLE", type=executable, help="compare with this Conclave too; selects --fleet"
        ),
        values.add_argument(
            "--instructions", metavar="EXECUTABLE", type=executable, help="run that row beside this Conclave"
        ),
        values.add_argument("--no-peers", action="store_true", help="run the fleet's rows without their peers"),
        values.add_argument("--rounds", metavar="N", type=positive, help="how often a measurement is repeated"),
        values.add_argument("--seconds", metavar="N", type=positive, help="how long a load lasts"),
        values.add_argument("--sizes", metavar="N,N", type=sizes, help="how many secrets, changes or watchers"),
        values.add_argument(
            "--event-loops", dest="loops", metavar="N", type=positive, help="of a single node; also the load's threads"
        ),
    ]
    flags = {action.dest: action.option_strings[0] for action in actions}
    parser.epilog = "\n".join(["rows:", *(describe(row, flags) for row in ROWS)])
    return parser, flags


def select(options: argparse.Namespace) -> list[Row]:
    """Returns the chosen rows in the order of the table. Raises ValueError for a usage error."""
    groups = options.groups or []
    if not (groups or options.only or options.instructions):
        groups = ["--fleet"] if options.beside else DEFAULT_GROUPS
    members = [row for row in ROWS if set(groups) & set(row.groups.split())]
    for name in options.only or []:
        if name not in (row.name for row in ROWS):
            raise ValueError(f"there is no row '{name}': choose from {', '.join(row.name for row in ROWS)}")
        if groups and name not in (row.name for row in members):
            raise ValueError(f"the row '{name}' is not in {' or '.join(groups)}: leave out the group")
    if options.quick:
        # If no member takes --quick, `parse` reports that.
        members = [row for row in members if row.quick] or members
    names = set(options.only or (row.name for row in members))
    if options.instructions:
        names.add("instructions")
    elif "instructions" in names and not options.beside:
        raise ValueError("the row 'instructions' needs --instructions EXECUTABLE or --beside EXECUTABLE")
    return [row for row in ROWS if row.name in names]


def parse(arguments: Sequence[str] | None = None) -> list[tuple[Row, dict[str, Any]]]:
    """Returns each chosen row with its keyword arguments. Exits with status 2 on a usage error."""
    parser, flags = make_parser()
    options = parser.parse_args(arguments)
    try:
        rows = select(options)
    except ValueError as error:
        parser.error(str(error))
    given = {name: value for name, value in vars(options).items() if name in flags and value}
    unused = [flags[name] for name in given if not any(name in row.defaults for row in rows)]
    if options.quick and not any(row.quick for row in rows):
        unused.append("--quick")
    if unused:
        parser.error(f"none of the chosen rows ({', '.join(row.name for row in rows)}) takes {' or '.join(unused)}")
    chosen = []
    for row in rows:
        values = {**row.defaults, **(row.quick if options.quick else {}), **given}
        chosen.append((row, {name: values[name] for name in row.defaults}))
    return chosen


if __name__ == "__main__":
    print(*(row.name for row, _ in parse()))
