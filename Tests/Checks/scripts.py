"""Lints the shell scripts and the JavaScript that are not exempt, and type-checks the JavaScript outside Tests/."""

from __future__ import annotations

import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "Tests/Clients"))

from support.programs import install_packages  # noqa: E402

SHEBANG = re.compile(rb"#!.*\b(ba|da)?sh\b")
JAVASCRIPT_SUFFIXES = (".js", ".mjs", ".cjs")
TSC_OPTIONS = "--allowJs --checkJs --noEmit --strict --pretty false --target es2023 --module preserve"


def is_shell(file: Path) -> bool:
    with file.open("rb") as contents:
        return file.suffix in (".sh", ".bash") or bool(SHEBANG.match(contents.readline(200)))


def conda_programs(package: str) -> Path:
    try:
        prefix: Path | None = install_packages(package)
    except subprocess.CalledProcessError:
        sys.exit(f"micromamba could not fetch {package}: check that this machine reaches conda-forge.")
    if prefix is None:
        sys.exit(f"{package} is missing: put micromamba on the PATH, and lint fetches it from conda-forge.")
    return prefix / "bin"


def errors(*command: str | Path) -> Iterator[str]:
    """Yields the command's output if it fails."""
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if done.returncode != 0:
        yield done.stdout.strip() or f"{command[0]} ended with status {done.returncode}"


def type_errors(files: list[str]) -> Iterator[str]:
    """tsc also reports on the exempt files that these import, so this drops those messages."""
    programs = conda_programs("typescript=5.9")
    # bin/tsc works only in an activated conda environment.
    tsc = programs.parent / "lib/node_modules/typescript/bin/tsc"
    for output in errors(programs / "node", tsc, *TSC_OPTIONS.split(), *files):
        for message in re.split(r"\n(?=\S)", output):
            place = re.match(r"(.+?\.js)\(\d+,\d+\): ", message)
            if place is None or place[1] in files:
                yield message


def problems(files: list[str]) -> Iterator[str]:
    """The paths start at the repository's root, which must be the working directory."""
    shell = [file for file in files if is_shell(Path(file))]
    javascript = [file for file in files if file.endswith(JAVASCRIPT_SUFFIXES)]
    typed = [file for file in javascript if not file.startswith("Tests/")]
    if shell:
        shellcheck = shutil.which("shellcheck") or conda_programs("shellcheck=0.11") / "shellcheck"
        yield from errors(shellcheck, "--external-sources", "--format=gcc", *shell)
    if javascript:
        biome = conda_programs("biome=2.4") / "biome"
        yield from errors(biome, "lint", "--error-on-warnings", "--colors=off", *javascript)
        yield from errors(biome, "format", "--indent-style=space", "--line-width=120", "--colors=off", *javascript)
    if typed:
        yield from type_errors(typed)


if __name__ == "__main__":
    sys.exit("\n".join(problems(sys.argv[1:])) or 0)
