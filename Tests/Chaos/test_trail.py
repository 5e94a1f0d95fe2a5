"""The check of the audit trails passes what is on record, and names what is not."""
from __future__ import annotations

from typing import Any

import pytest

from harness.trail import compare

MEMBERS = {1, 2}
CALLS = [
    {"node": 1, "brings": "answered", "request": "write", "saw": ["answered"]},
    {"node": 1, "brings": "cut short", "request": None, "saw": []},
    {"node": 2, "brings": "never done", "request": None, "saw": []},
    {"node": 3, "brings": "of a removed node", "request": "gone", "saw": ["of a removed node"]},
    {"node": 2, "brings": None, "request": "read", "saw": ["cut short"]},
]


def record(request: str, token: str = "", **more: Any) -> dict[str, Any]:
    return {"requestID": request, "requestParameters": {"clientRequestToken": token} if token else None, **more}


WRITE, READ, LATE = record("write", "answered"), record("read"), record("late", "cut short", addendum={})


def test_trails_that_have_everything_pass() -> None:
    findings, summary = compare(CALLS, [WRITE, READ, LATE, record("write", "answered", addendum={})], MEMBERS)
    assert (findings, summary) == ([], "2 answers (1 with an addendum) and 2 versions looked for")


@pytest.mark.parametrize(
    ("records", "finding"),
    [
        ([WRITE, LATE], "answers without a record: 1, such as read"),
        ([{**WRITE, "addendum": {}}, READ, LATE], "answers without a record: 1, such as write"),
        ([WRITE, READ, READ, LATE], "calls with too many records: 1, such as read"),
        ([WRITE, READ, LATE, LATE], "calls with too many records: 1, such as late"),
        ([WRITE, READ], "versions without a record of their write: 1, such as cut short"),
        ([WRITE, READ, record("late", "cut short", errorCode="Refused")], "versions without a record of their write: 1, such as cut short"),
    ])
def test_what_is_missing_is_named(records: list[dict[str, Any]], finding: str) -> None:
    assert compare(CALLS, records, MEMBERS)[0] == [finding]


def test_a_run_without_answers_does_not_pass() -> None:
    assert compare(CALLS, [], {4})[0] == ["no member has answered a call, so the trails show nothing"]
