"""Helpers that inspect the copies which nodes keep of each other's audit trails."""

from __future__ import annotations

import json

from support.audit import AUDITED
from support.metrics import metrics
from support.running import running_cluster
from support.waiting import wait_for


def audited_cluster(folder, count, *options):
    with running_cluster(folder, count, options=[*AUDITED, *options]) as cluster:
        yield cluster


def copy_folders(cluster, node):
    folder = f"node-{cluster.number(node)}"
    return [other.data / "audit-copies" / folder for other in cluster.nodes if other is not node]


def file_containing(folder, name):
    return next((file for file in folder.glob("*.records") if name.encode() in file.read_bytes()), None)


def wait_until_copied(cluster, node, name):
    folders = copy_folders(cluster, node)
    wait_for(lambda: all(file_containing(folder, name) for folder in folders), 60, "the copies", every=0.1)
    wait_for(lambda: metrics(node)["conclave_audit_uncopied_records"] == 0, 60, "the last record's copy", every=0.1)


def request_ids(done):
    return [json.loads(line)["requestID"] for line in done.stdout.splitlines()]


def restart(cluster, node, *options, change=lambda: None):
    node.stop()
    change()
    node.start(same_port=True, options=options)
    cluster.wait_until_healthy()


def wait_until_packed(*folders):
    wait_for(lambda: all(len(list(folder.glob("*.records"))) == 1 for folder in folders), 60, "the compression")
