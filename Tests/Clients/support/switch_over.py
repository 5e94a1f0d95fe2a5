"""Runs and interrupts switch-overs."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path

from botocore.exceptions import ClientError

from support.node import Node
from support.operator import conclave
from support.regions import AWAY, Regions
from support.standby import wait_for_value


def switch_over(source: Node, target: Node, *options: str) -> subprocess.CompletedProcess[str]:
    return conclave("region", "switch-over", "--to", target.region, *options, "--data-dir", source.data)


def switch_over_state(source: Node, target: Node) -> str:
    state: str = json.loads(switch_over(source, target, "--dry-run", "--format", "json").stdout)["state"]
    return state


def add_rule(regions: Regions, *names: str) -> None:
    regions.region_command(regions.home, "standby", "add", AWAY, "--prefix", "prod/")
    for name in names:
        regions.home.client().create_secret(Name=name, SecretString="0")
    wait_for_value(regions.away, names[-1], "0")
    regions.wait_until_delivered(regions.home)


def write_error(node: Node, name: str, value: str) -> str | None:
    """Returns the error code, or None if the write was acknowledged."""
    try:
        node.client().put_secret_value(SecretId=name, SecretString=value)
    except ClientError as error:
        return str(error.response["Error"]["Code"])
    return None


def start_switch_over(source: Node, target: Node, *options: str) -> subprocess.Popen[str]:
    command = [source.binary, "region", "switch-over", "--to", target.region, "--data-dir", str(source.data)]
    return subprocess.Popen([*command, *options], stdout=subprocess.PIPE, text=True)


def interrupt_switch_over(regions: Regions, progress_line: str, *, cuts_link: bool = False) -> None:
    """Starts a switch-over from the first region, and kills the command when it prints the line."""
    with start_switch_over(regions.home, regions.away) as process:
        assert process.stdout and any(line.startswith(progress_line) for line in process.stdout)
        process.kill()
        if cuts_link:
            regions.cut()


def save_snapshot(node: Node, path: Path) -> Path:
    done = conclave("operator", "snapshot", "save", path, "--data-dir", node.data)
    assert done.returncode == 0, done.stderr
    return path
