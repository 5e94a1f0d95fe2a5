"""Tests the audit trail checker: complete trails pass, and missing or duplicate records are reported."""

from __future__ import annotations

from typing import Any

import pytest

from harness.sink import ReceivedRecords
from harness.trail import compare

MEMBERS = {1, 2}
CALLS = [
    {"node": 1, "brings": "answered", "request": "write", "saw": ["answered"]},
    {"node": 1, "brings": "cut short", "request": None, "saw": []},
    {"node": 2, "brings": "never done", "request": None, "saw": []},
    {"node": 3, "returned": 100, "brings": "of a removed node", "request": "gone", "saw": ["of a removed node"]},
    {"node": 2, "brings": None, "request": "read", "saw": ["cut short"]},
]


def record(request: str, token: str = "", **more: Any) -> dict[str, Any]:
    return {"requestID": request, "requestParameters": {"clientRequestToken": token} if token else None, **more}


WRITE = record("write", "answered")
READ = record("read")
LATE = record("late", "cut short", addendum={})


def test_complete_trails_pass() -> None:
    findings, summary = compare(CALLS, [WRITE, READ, LATE, record("write", "answered", addendum={})], MEMBERS, {})
    assert (findings, summary) == (
        [],
        "2 answers (1 with an addendum, 0 of nodes that are gone) and 2 versions looked for",
    )


def test_answered_write_may_have_only_its_recovered_record() -> None:
    assert compare(CALLS, [{**WRITE, "addendum": {"reason": "SERVICE_OUTAGE"}}, READ, LATE], MEMBERS, {})[0] == []


@pytest.mark.parametrize(
    ("records", "finding"),
    [
        ([WRITE, LATE], "answers without a record: 1, such as read"),
        ([{**WRITE, "addendum": {}}, READ, LATE], "answers without a record: 1, such as write"),
        ([WRITE, READ, READ, LATE], "calls with too many records: 1, such as read"),
        ([WRITE, READ, LATE, LATE], "calls with too many records: 1, such as late"),
        ([WRITE, READ], "versions without a record of their write: 1, such as cut short"),
        (
            [WRITE, READ, record("late", "cut short", errorCode="Refused")],
            "versions without a record of their write: 1, such as cut short",
        ),
    ],
)
def test_missing_and_duplicate_records_are_reported(records: list[dict[str, Any]], finding: str) -> None:
    assert compare(CALLS, records, MEMBERS, {})[0] == [finding]


def test_run_without_answers_fails() -> None:
    assert compare(CALLS, [], {4}, {})[0] == ["no member has answered a call, so the trails show nothing"]


def test_answer_of_a_removed_node_needs_a_record_if_there_was_time_to_copy_it() -> None:
    assert compare(CALLS, [WRITE, READ, LATE], MEMBERS, {3: 100})[0] == []
    assert compare(CALLS, [WRITE, READ, LATE], MEMBERS, {3: 101})[0] == [
        "answers without a record: 1, such as gone",
        "versions without a record of their write: 1, such as of a removed node",
    ]
    findings, summary = compare(CALLS, [WRITE, READ, LATE, record("gone", "of a removed node")], MEMBERS, {3: 101})
    assert findings == [] and "1 of nodes that are gone" in summary


def test_sink_needs_every_record_and_every_answered_write() -> None:
    calls = [{"brings": "answered", "succeeded": True}, {"brings": "refused", "succeeded": False}]
    received = ReceivedRecords()
    received.add({**WRITE, "eventID": "1", "errorCode": "Refused"})
    assert received.compare(calls, {"1", "2"}) == [
        "answered writes that never reached the sink: 1, such as answered",
        "audit records that never reached the sink: 1, such as 2",
    ]
    received.add({**WRITE, "eventID": "2"})
    assert received.compare(calls, {"1", "2"}) == []
