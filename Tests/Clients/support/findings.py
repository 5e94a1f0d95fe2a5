"""Helpers that observe findings as an operator does: in `conclave status`, in the metric and in the log."""

from __future__ import annotations

import json
import shlex
import time
from collections.abc import Sequence
from urllib.error import URLError

from support.metrics import metrics
from support.node import Node
from support.operator import conclave
from support.waiting import wait_for

# The node options that expose its metrics.
WATCHED = ("--ops-listen", "127.0.0.1:0")
# Every finding must appear, and clear, within this time.
SECONDS = 30
BEGINS = "a finding begins"
ENDS = "a finding ends"


def status(node: Node) -> dict:
    """Returns the report of `conclave status`, and asserts that the exit status matches its findings."""
    done = conclave("status", "--data-dir", node.data, "--format", "json")
    assert done.returncode in (0, 1) and done.stdout, done.stderr
    report = json.loads(done.stdout)
    assert done.returncode == any(finding["severity"] != "advice" for finding in report["findings"]), done.stdout
    return report


def warnings(node: Node) -> list[dict]:
    return [finding for finding in status(node)["findings"] if finding["severity"] != "advice"]


# Returns the matching findings in `conclave status`.
def findings_with_code(node: Node, code: str, subject: str | None = None) -> list[dict]:
    return [
        finding
        for finding in status(node)["findings"]
        if finding["code"] == code and subject in (None, finding["subject"])
    ]


# Returns the number of findings with this code, according to the metric.
def finding_metric(node: Node, code: str) -> float:
    return sum(value for name, value in metrics(node).items() if name.startswith(f'conclave_findings{{code="{code}",'))


def finding_log_lines(node: Node, code: str | None = None, subject: str | None = None) -> list[dict]:
    """Returns the log lines about findings, across all restarts."""
    lines = [
        json.loads(line)
        for line in node.log.read_text(errors="replace").splitlines()
        if '"a finding ' in line and line.endswith("}")
    ]
    return [line for line in lines if code in (None, line["code"]) and subject in (None, line.get("subject"))]


def _is_open_in_log(node: Node, code: str, subject: str | None) -> bool:
    last = {(line.get("subject"), line["severity"]): line["message"] for line in finding_log_lines(node, code, subject)}
    return any(message != ENDS for message in last.values())


def wait_for_finding(
    node: Node, code: str, subject: str | None = None, *, seen_by: Sequence[Node] = (), confidential: bool = False
) -> dict:
    """Waits until `conclave status` shows the finding on `node`, and returns it.

    One of `seen_by` (by default `node`) must also have the finding in its metric and its log. With `confidential`, the
    log must have a count instead of the subject.
    """
    deadline = time.monotonic() + SECONDS
    name = f"{code} ({subject})" if subject else code

    def is_reported() -> bool:
        try:
            return any(
                _is_open_in_log(witness, code, None if confidential else subject) and finding_metric(witness, code)
                for witness in seen_by or [node]
            )
        except (URLError, FileNotFoundError):
            # A node that has just restarted logs its findings before it serves its metrics.
            return False

    wait_for(is_reported, SECONDS, f"{name} in the log and the metric", every=0.25)
    finding = wait_for(
        lambda: findings_with_code(node, code, subject),
        deadline - time.monotonic(),
        f"{name} in conclave status",
        every=0.5,
    )[0]
    assert all(finding[member] for member in ("severity", "subject", "since", "text", "advice")), finding
    if confidential:
        assert all(
            "count" in line and not {"subject", "text"} & set(line)
            for witness in seen_by or [node]
            for line in finding_log_lines(witness, code)
        )
    return finding


def wait_for_no_finding(
    node: Node, code: str, subject: str | None = None, *, seen_by: Sequence[Node] = (), confidential: bool = False
) -> None:
    """Waits until `conclave status` no longer shows the finding, a log records its end, and no metric counts it.

    The node that logs the end must not have restarted since the finding began.
    """
    deadline = time.monotonic() + SECONDS
    name = f"{code} ({subject})" if subject else code
    witnesses = seen_by or [node]

    def has_ended(witness: Node) -> bool:
        return [
            line["message"] for line in finding_log_lines(witness, code, None if confidential else subject)[-1:]
        ] == [ENDS]

    def is_gone() -> bool:
        others = findings_with_code(node, code)
        if any(subject in (None, finding["subject"]) for finding in others):
            return False
        return all(
            finding_metric(witness, code) <= sum(finding.get("count", 1) for finding in others) for witness in witnesses
        )

    if not confidential or subject is None:
        wait_for(lambda: any(map(has_ended, witnesses)), SECONDS, f"the end of {name} in the log", every=0.25)
    wait_for(is_gone, deadline - time.monotonic(), f"{name} to leave conclave status and the metric", every=0.5)


def run_advice(finding: dict, its_node: Node | None = None) -> str:
    """Runs the command at the end of the finding's advice."""
    command = shlex.split(finding["advice"][finding["advice"].rindex("conclave ") :])[1:]
    done = conclave(*(its_node.data if its_node and word == "ITS_DIRECTORY" else word for word in command))
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout
