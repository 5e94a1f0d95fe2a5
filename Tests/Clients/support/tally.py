"""How many tests a runner passed, failed and skipped: three numbers on one line.

    tally.py swift LOG FOLDER [--strict]     what `swift test` printed (Swift Testing, and XCTest's part)
    tally.py pytest XML FOLDER [--strict]    a JUnit report

What failed is added to FOLDER/failures, and what was skipped, and why, to FOLDER/skips. With --strict, a skipped test counts as failed,
unless its reason begins with "on request:".
"""
from __future__ import annotations

import re
import sys
import xml.etree.ElementTree
from collections import Counter
from pathlib import Path

# "✔ Test run with 12 tests in 3 suites passed after 0.1 seconds." Older releases leave the suites out, and the
# mark in front depends on the terminal.
SWIFT_TESTING_RUN = re.compile(r"Test run with (\d+) tests?\b.*? (passed|failed) after")
# One failed test; a failed suite or run has another first word. A test's own name may hold anything.
SWIFT_TESTING_FAILURE = re.compile(r"^\W*Test (?!run with\b|case\b).* failed after [\d.]+ seconds")
SWIFT_TESTING_SKIP = re.compile(r"^\W*Test (?!run with\b)(.*) skipped(?:: \"(.*)\"|\.)?$")
XCTEST_RUN = re.compile(r"^\s*Executed (\d+) tests?, with (?:(\d+) tests? skipped and )?(\d+) failures?")
SWIFT_TESTING_ISSUE = re.compile(r"^\W*(Test (?!run with\b).* recorded an issue .*)")
COLOUR = re.compile(r"\x1b\[[0-9;]*m")
# Of a failure, in characters.
TOLD_MAX = 400
# Marks a test that needs input from whoever runs it, such as a seed or a file of another project.
ON_REQUEST = "on request:"


def swift(log: str) -> tuple:
    total = failed = skipped = 0
    xctest = []
    for line in COLOUR.sub("", log).splitlines():
        if run := SWIFT_TESTING_RUN.search(line):
            total += int(run.group(1))
        elif SWIFT_TESTING_FAILURE.search(line):
            failed += 1
        elif SWIFT_TESTING_SKIP.search(line):
            skipped += 1
        elif run := XCTEST_RUN.search(line):
            xctest.append(tuple(int(number or 0) for number in run.groups()))
    if xctest:
        # Suites are nested, and the outermost, which holds them all, counts most.
        executed, more_skipped, more_failed = max(xctest)
        total, skipped, failed = total + executed, skipped + more_skipped, failed + more_failed
    return max(total - failed - skipped, 0), failed, skipped


def pytest(report: str) -> tuple:
    total = failed = skipped = 0
    for suite in xml.etree.ElementTree.fromstring(report).iter("testsuite"):
        total += int(suite.get("tests", 0))
        failed += int(suite.get("failures", 0)) + int(suite.get("errors", 0))
        skipped += int(suite.get("skipped", 0))
    return max(total - failed - skipped, 0), failed, skipped


def swift_failures(log: str) -> list:
    issues = (SWIFT_TESTING_ISSUE.search(line) for line in COLOUR.sub("", log).splitlines())
    return [issue.group(1) for issue in issues if issue]


def pytest_failures(report: str) -> list:
    found = []
    for case in xml.etree.ElementTree.fromstring(report).iter("testcase"):
        for problem in (*case.iter("failure"), *case.iter("error")):
            message = (problem.get("message") or problem.text or "").strip().splitlines()
            found.append(f"{case.get('classname')}::{case.get('name')}: {problem.tag}: {message[0] if message else ''}")
    return found


def swift_skips(log: str) -> list:
    """The reason and the name of each skipped test."""
    skips = (SWIFT_TESTING_SKIP.search(line) for line in COLOUR.sub("", log).splitlines())
    return [(skip.group(2) or "no reason given", skip.group(1)) for skip in skips if skip]


def pytest_skips(report: str) -> list:
    """The reason and the file of each skipped test."""
    return [
        (skip.get("message"), re.sub(r"\.[A-Z].*", "", case.get("classname") or case.get("name")).replace(".", "/") + ".py")
        for case in xml.etree.ElementTree.fromstring(report).iter("testcase") for skip in case.iter("skipped")
    ]


def by_reason(skips: list) -> list:
    lines = []
    for reason in dict(skips):
        places = Counter(place for other, place in skips if other == reason)
        lines += [reason, "    " + ", ".join(place if count == 1 else f"{place} ({count})" for place, count in places.items())]
    return lines


def main(kind: str, path: str, folder: str, *options: str) -> tuple:
    text = Path(path).read_text(errors="replace") if Path(path).exists() else ""
    if not text:
        return 0, 0, 0
    readers = {"swift": (swift, swift_failures, swift_skips), "pytest": (pytest, pytest_failures, pytest_skips)}[kind]
    (passed, failed, skipped), failures, skips = (read(text) for read in readers)
    forbidden = [skip for skip in skips if "--strict" in options and not skip[0].startswith(ON_REQUEST)]
    lists = {
        "failures": [line[:TOLD_MAX] for line in failures] + by_reason(forbidden),
        "skips": by_reason([skip for skip in skips if skip not in forbidden]),
    }
    for name, lines in lists.items():
        with open(Path(folder, name), "a", encoding="utf-8") as file:
            file.writelines(f"{line}\n" for line in lines)
    return passed, failed + len(forbidden), skipped - len(forbidden)


if __name__ == "__main__":
    print(*main(*sys.argv[1:]))
