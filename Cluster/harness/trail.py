"""What must hold of the audit trails after a run: none is damaged, each answer has one record, and so has each version that somebody saw.

A node that was removed has taken its records with it, so only the calls to those count that are members at the end.
"""
from __future__ import annotations

import json
from collections import Counter
from collections.abc import Collection, Iterable
from pathlib import Path
from typing import Any

from .cluster import Cluster
from .history import lines
from .program import Refused

SHOWN_MAX = 5


def compare(calls: Iterable[dict[str, Any]], records: Iterable[dict[str, Any]], members: Collection[int]) -> tuple[list[str], str]:
    """What must not be, and what was looked for. `calls`: see `Client.call`. A record with an addendum may be a call's second one."""
    answered, sent, seen = set(), set(), set()
    for call in calls:
        seen.update(call["saw"])
        if call["node"] in members:
            answered.add(call["request"])
            sent.add(call["brings"])
    answered.discard(None)
    counts: Counter[str] = Counter()
    written = set()
    for record in records:
        counts[record["requestID"]] += "addendum" not in record
        if "errorCode" not in record:
            written.add((record["requestParameters"] or {}).get("clientRequestToken"))
    wrong = {
        "answers without a record": [request for request in answered if counts[request] == 0],
        "answers with several records": [request for request in answered if counts[request] > 1],
        "versions without a record of their write": list((sent & seen) - written),
    }
    findings = [f"{what}: {len(ids):,}, such as {', '.join(sorted(ids)[:SHOWN_MAX])}" for what, ids in wrong.items() if ids]
    if not answered:
        findings.append("no member has answered a call, so the trails show nothing")
    return findings, f"{len(answered):,} answers and {len(sent & seen):,} versions looked for"


def check(cluster: Cluster, call_files: list[Path]) -> tuple[list[str], str]:
    """Of a cluster that is healthy again."""
    try:
        cluster.ask(cluster.program.verify_trails)
        records = cluster.ask(cluster.program.audit_records)
    except Refused as refused:
        return [f"the audit trails are not whole: {refused}"], "not whole"
    return compare(lines(call_files), map(json.loads, records), cluster.nodes)
