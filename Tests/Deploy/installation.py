"""Helpers that follow the manual's installation steps on a machine."""

from __future__ import annotations

from machine import Machine
from support import manual
from support.waiting import wait_for

START_SECONDS = 30
MANUAL_SETUP = "docs/reference/manual-setup.md"
PRODUCTION = "docs/run/production.md"


def blocks(heading: str, page: str = "docs/run/install.md") -> list[str]:
    return manual.blocks(page, heading)


def output_of(machine: Machine, *command: str) -> str:
    return machine.run(*command, check=False).stdout.strip()


def wait_until_serving(machine: Machine) -> None:
    try:
        wait_for(lambda: (machine.root / "var/lib/conclave/address").exists(), START_SECONDS, "the node to serve")
    except AssertionError as error:
        raise AssertionError(
            f"{error}\n{output_of(machine, 'journalctl', '--unit=conclave', '--no-pager', '--lines=20', '--output=cat')}"
        ) from error
