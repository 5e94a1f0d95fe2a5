"""Helpers for earlier releases: the last one's executable, and the samples in `releases/` (see `support.samples`)."""

from __future__ import annotations

import json
import subprocess
import tarfile
from pathlib import Path

from support.contents import as_json
from support.node import REPOSITORY, Node
from support.programs import skip

FIXTURES = Path(__file__).parents[1] / "releases"
# The feature level and version of this build.
LEVEL = 13
VERSION = "0.14.0"
# The feature level of the last release, which ./Cluster/previous provides.
RELEASED_LEVEL = 12
# The lowest level at which this build serves.
OLDEST_SERVED_LEVEL = 12
# The number of log entries that the state hash covers: two of the intervals at which nodes compare their states.
ENTRIES = 128


def previous_executable() -> str:
    """The executable of the last release. Skips the test if it is missing."""
    found = subprocess.run([REPOSITORY / "Cluster" / "previous"], capture_output=True, text=True)
    if found.returncode != 0:
        assert "there is no executable" in found.stderr, found.stderr
        skip("the last release is missing: in a full clone, ./Cluster/previous --build builds it")
    return found.stdout.strip()


def unpack(file: Path, directory: Path) -> dict:
    """Extracts a sample into the directory. Returns what the release reported about its `data` and `snapshot`."""
    with tarfile.open(file) as archive:
        archive.extractall(directory)
    reported: dict = json.loads((directory / "told.json").read_text())
    return reported


def status(executable: str, node: Node) -> dict:
    """Returns the output of `conclave cluster status`, even if the cluster is unhealthy."""
    done = subprocess.run(
        [executable, "cluster", "status", "--data-dir", node.data, "--format", "json"], capture_output=True, text=True
    )
    answer: dict = json.loads(done.stdout)
    return answer


def state_hashes_match(seen: dict) -> bool:
    """Whether every node in a status report has hashed its state, and all hashes match."""
    hashes = {row.get("state_hash") for row in seen["nodes"]}
    return len(hashes) == 1 and None not in hashes


def all_parameters(node: Node) -> list:
    """The history and the tags of each parameter."""
    ssm = node.client(service="ssm")
    return as_json(
        [
            [
                ssm.get_parameter_history(Name=row["Name"], WithDecryption=True)["Parameters"],
                ssm.list_tags_for_resource(ResourceType="Parameter", ResourceId=row["Name"])["TagList"],
            ]
            for row in ssm.describe_parameters()["Parameters"]
        ]
    )
