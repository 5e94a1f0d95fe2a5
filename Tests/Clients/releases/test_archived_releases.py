"""This build opens the data that is archived beside the releases' executables, in the folder `CONCLAVE_RELEASES`.

Each `COMMIT/node.tar.xz` has a data directory `d`, its root key in `made.json`, and perhaps a continuous `backup`.
`COMMIT/snapshot.conclave` is its snapshot. The folder's own scripts compare a node with what the release reported.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tarfile
from pathlib import Path

import pytest

from harness.network import free_ports
from support.admin import admin_output, cluster_status
from support.marks import LONG
from support.node import Node
from support.release import LEVEL
from support.samples.nodes import restore
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel", "backups")

FOLDER = os.environ.get("CONCLAVE_RELEASES")
RELEASES = sorted(file.parent for file in Path(FOLDER).glob("*/node.tar.xz")) if FOLDER else []
# Each script with its report. A release has the reports of the services that it had.
CHECKERS = {
    "contents.py": "expected.json",
    "services.py": "services.json",
    "parameters.py": "parameters.json",
    "signing.py": "signing.json",
}


def check(node: Node, release: Path) -> None:
    node.start()
    try:
        wait_for(lambda: cluster_status(node)["level"] == LEVEL, 30, "the upgrade", every=0.2)
        for script, report in CHECKERS.items():
            if script == "contents.py" or (release / report).exists():
                command = [sys.executable, release.parent / script, "check", release / report]
                done = subprocess.run(command, env=node.client_environment(), capture_output=True, text=True)
                assert done.returncode == 0, f"{node.directory.name}: {done.stdout}{done.stderr}"
        admin_output(node, "cluster", "verify")
    finally:
        node.end()


@LONG
@pytest.mark.parametrize("release", RELEASES, ids=lambda release: release.name)
def test_archived_data_directory_snapshot_and_backup_open_whole(release: Path, tmp_path: Path) -> None:
    with tarfile.open(release / "node.tar.xz") as archive:
        archive.extractall(tmp_path)
    made = json.loads((tmp_path / "made.json").read_text())

    def new_node(name: str, data: Path | None = None) -> Node:
        node = Node(tmp_path / name, region=made["region"], data=data, log_level="info")
        node.peer_address = f"127.0.0.1:{free_ports(1)[0]}"
        node.account, node.access_key_id = made["account"], made["access_key_id"]
        node.secret_access_key = made["secret_access_key"]
        return node

    original = new_node("from-directory", tmp_path / "d")
    check(original, release)
    sources = {"from-snapshot": [release / "snapshot.conclave"]}
    if (tmp_path / "backup").exists():
        sources["from-backup"] = [tmp_path / "backup", "--at", "latest"]
    for name, source in sources.items():
        node = new_node(name)
        restore(node, original, *source)
        check(node, release)
