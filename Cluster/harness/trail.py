"""Checks the audit trails after a run: none is damaged, each answer has one record, and so does each version that a
client saw.

An answer is a call whose `Answer` is `ok` or `refused`. For a node that is gone, a call counts only if the node
answered it before its removal was requested, or more than ten seconds before it was destroyed.
"""

from __future__ import annotations

import json
import time
from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from functools import partial
from pathlib import Path
from typing import Any

from .cluster import Cluster
from .history import lines
from .program import Refused
from .sink import ReceivedRecords

SHOWN_MAX = 5
# A write whose own record was lost gets a substitute 20 seconds later, by a clock that may have been set back.
LATE_SECONDS = 60


def must_have_record(call: dict[str, Any], gone: Mapping[int, int]) -> bool:
    """Whether the call's record must exist although its node is gone. For `gone`, see `Cluster.recorded_until`."""
    return call["node"] in gone and call["returned"] < gone[call["node"]]


def compare(
    calls: Iterable[dict[str, Any]],
    records: Iterable[dict[str, Any]],
    members: Collection[int],
    gone: Mapping[int, int],
) -> tuple[list[str], str]:
    """Returns the findings and a summary of what was checked.

    For `calls`, see `Client.call`. A record with an addendum may be a second record of the same call, or the only
    record of a write.
    """
    answered = set()
    sent = set()
    seen = set()
    outliving = 0
    for call in calls:
        seen.update(call["saw"])
        outliving += bool(call["request"] and must_have_record(call, gone))
        if call["node"] in members or must_have_record(call, gone):
            answered.add(call["request"])
            sent.add(call["brings"])
    answered.discard(None)
    sent.discard(None)
    counts: Counter[str] = Counter()
    addenda: Counter[str] = Counter()
    written = set()
    recovered = set()
    for record in records:
        request = record["requestID"]
        version = (record["requestParameters"] or {}).get("clientRequestToken")
        if request in answered or version in sent:
            (addenda if "addendum" in record else counts)[request] += 1
        if "errorCode" not in record:
            written.add(version)
            if record.get("addendum") == {"reason": "SERVICE_OUTAGE"}:
                recovered.add(request)
    wrong = {
        "answers without a record": [request for request in answered - recovered if counts[request] == 0],
        "calls with too many records": [request for request, count in (counts | addenda).items() if count > 1],
        "versions without a record of their write": list((sent & seen) - written),
    }
    findings = [
        f"{what}: {len(ids):,}, such as {', '.join(sorted(ids)[:SHOWN_MAX])}" for what, ids in wrong.items() if ids
    ]
    if not answered:
        findings.append("no member has answered a call, so the trails show nothing")
    amended = len(answered & set(addenda))
    answers = f"{len(answered):,} answers ({amended:,} with an addendum, {outliving:,} of nodes that are gone)"
    return findings, f"{answers} and {len(sent & seen):,} versions looked for"


def search_last_answers(cluster: Cluster, calls: Iterable[dict[str, Any]]) -> list[str]:
    """Checks that a search finds the last answer of each node that is gone.

    The export already covers all records, but a search reads the trail in the opposite direction.
    """
    outliving = sorted(
        (call for call in calls if call["request"] and must_have_record(call, cluster.recorded_until)),
        key=lambda call: call["returned"],
    )
    last = {call["node"]: call["request"] for call in outliving}
    return [
        f"audit search does not find {request}, which node {node} answered"
        for node, request in last.items()
        if not cluster.run_on_any_node(partial(cluster.program.search_request, request=request))
    ]


def check(cluster: Cluster, call_files: list[Path], received: ReceivedRecords) -> tuple[list[str], str]:
    """Returns the findings and a summary. The cluster must be healthy again."""
    deadline = time.monotonic() + LATE_SECONDS
    while True:
        try:
            cluster.run_on_any_node(cluster.program.verify_trails)
            records = cluster.run_on_any_node(cluster.program.audit_records)
            unfound = search_last_answers(cluster, lines(call_files))
        except Refused as refused:
            return [f"the audit trails are not whole: {refused}"], "not whole"
        findings, summary = compare(lines(call_files), map(json.loads, records), cluster.nodes, cluster.recorded_until)
        findings += unfound
        if not findings or time.monotonic() > deadline:
            event_ids = {json.loads(record)["eventID"] for record in records}
            findings += received.check(list(lines(call_files)), event_ids)
            return findings, f"{summary}; {len(event_ids):,} records looked for at the sink"
        time.sleep(1)
