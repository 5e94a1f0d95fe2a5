"""Helpers that follow the manual's installation steps on a machine."""

from __future__ import annotations

import shutil
from pathlib import Path

from machine import Machine, run
from support import manual
from support.node import REPOSITORY
from support.release import previous_executable
from support.waiting import wait_for

START_SECONDS = 30
MANUAL_SETUP = "docs/reference/manual-setup.md"
PRODUCTION = "docs/run/production.md"


def blocks(heading: str, page: str = "docs/run/install.md") -> list[str]:
    """Returns the blocks under a heading, with only the commands of a transcript."""
    return [manual.commands_of(block) for block in manual.blocks(page, heading)]


def output_of(machine: Machine, *command: str) -> str:
    return machine.run(*command, check=False).stdout.strip()


def wait_until_serving(machine: Machine) -> None:
    try:
        wait_for(lambda: (machine.root / "var/lib/conclave/address").exists(), START_SECONDS, "the node to serve")
    except AssertionError as error:
        raise AssertionError(
            f"{error}\n{output_of(machine, 'journalctl', '--unit=conclave', '--no-pager', '--lines=20', '--output=cat')}"
        ) from error


def released_commit() -> str:
    """./Cluster/previous keeps the executable in a folder that is named after its commit."""
    return Path(previous_executable()).parent.name


def released_file(path: str) -> str:
    """Returns a file of the last release."""
    return run("git", "-C", REPOSITORY, "show", f"{released_commit()}:{path}").stdout


def build_released_packages(folder: Path) -> Path:
    """Builds the packages of the last release into `folder`, from its executables and its own packaging. The manual
    pages and completions are empty.
    """
    executable = Path(previous_executable())
    tree = folder / "tree"
    tree.mkdir(parents=True)
    run(
        "sh",
        "-ec",
        f'git -C "$0" archive {released_commit()}:Deploy debian conclave.yaml runner.env | tar -x',
        REPOSITORY,
        cwd=tree,
    )
    shutil.copy(executable, tree / "conclave")
    shutil.copy(executable.with_name("conclave-database"), tree)
    version = run(executable, "--version").stdout.strip()
    files = dict.fromkeys(("completions/conclave", "completions/_conclave", "completions/conclave.fish"), "")
    files |= {
        "conclave.cdx.json": "",
        "man/conclave.1": ".TH CONCLAVE 1\n",
        "debian/changelog": f"conclave ({version}) stable; urgency=medium\n\n  * Release.\n\n"
        " -- The Conclave authors <conclave@example.org>  Thu, 01 Jan 2026 00:00:00 +0000\n",
    }
    for name, text in files.items():
        (tree / name).parent.mkdir(exist_ok=True)
        (tree / name).write_text(text)
    run("env", "DEB_RULES_REQUIRES_ROOT=no", "DPKG_DEB_COMPRESSOR_TYPE=none", "debian/rules", "binary", cwd=tree)
    shutil.rmtree(tree)
    return folder
