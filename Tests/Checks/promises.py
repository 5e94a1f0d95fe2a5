"""Checks the table of promises in docs/develop/testing.md: each emergency and capability has a row, each listed test
is quick, and the default run stays within its limits.
"""

from __future__ import annotations

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from pages import anchors

PAGE = "docs/develop/testing.md"
# The default run's live tests, and their cases. These keep it short: replace or extend a test instead of raising them.
LIVE_TESTS_MAX = 57
LIVE_CASES_MAX = 66
# Matches a test reference: a file's path below Tests/, and a function in that file or one of its cases.
TEST = re.compile(r"`([\w/]+\.(?:py|swift))::([^`]+)`")
Test = tuple[str, str]


def table(root: Path) -> dict[str, tuple[list[Test], list[Test]]]:
    """Maps each promise to its tests in the default run, and to those that --full adds."""
    section = (root / PAGE).read_text().partition("\n## Promises\n")[2].partition("\n## ")[0]
    rows = re.findall(r"^\| (.+?) \|(.*?)\|(.*)$", section, re.MULTILINE)[2:]
    return {promise: (TEST.findall(default), TEST.findall(full)) for promise, default, full in rows}


def required_rows(root: Path) -> Iterator[str]:
    """Yields the text by which a row must name each emergency procedure, capability and program."""
    yield from (
        f"emergencies.md#{anchor})" for anchor in sorted(anchors(root / "docs/run/emergencies.md") - {"emergencies"})
    )
    for module in sorted((*root.glob("Sources/Capabilities/[A-Z]*"), *root.glob("Sources/Programs/[A-Z]*"))):
        if any(module.rglob("*.swift")):
            yield f"`{module.name.lower()}`"


def quick_python_cases(root: Path, files: set[str]) -> Iterator[Test]:
    """Asks pytest for the quick cases of the tests in these files."""
    environment = {name: value for name, value in os.environ.items() if name != "CONCLAVE_LONG"}
    # Collecting tests does not run the executable, and lint may run before the first build.
    environment["CONCLAVE_BINARY"] = "conclave"
    for suite in {Path(file).parts[0] for file in files}:
        names = [file.partition("/")[2] for file in files if Path(file).parts[0] == suite]
        command = [sys.executable, "-m", "pytest", "--collect-only", "--quiet", "-m", "not skip and not xfail", *names]
        done = subprocess.run(command, cwd=root / "Tests" / suite, env=environment, capture_output=True, text=True)
        # Status 5: no test was selected.
        if done.returncode not in (0, 5):
            sys.exit(re.sub(r"^[\w/]+\.py::.*\n", "", done.stdout, flags=re.MULTILINE) + done.stderr)
        yield from (
            (f"{suite}/{file}", name) for file, name in re.findall(r"^([\w/]+\.py)::(.+)", done.stdout, re.MULTILINE)
        )


def default_swift_tests(root: Path, files: set[str]) -> Iterator[Test]:
    """Yields the Swift tests in these files, skipping any file that enables or disables a test conditionally."""
    for file in files:
        text = (root / "Tests" / file).read_text()
        if not re.search(r"\.(enabled|disabled)\b", text):
            yield from ((file, name) for name in re.findall(r"@Test\b.*?\bfunc `?([\w ]+)", text, re.DOTALL))


def problems(root: Path) -> Iterator[str]:
    promises = table(root)
    yield from (
        f"no row names {text.rstrip(')')}"
        for text in required_rows(root)
        if not any(text in promise for promise in promises)
    )
    in_default_run = {test for default, _ in promises.values() for test in default}
    listed = in_default_run.union(*(full for _, full in promises.values()))
    files = {file for file, _ in listed if (root / "Tests" / file).exists()}
    python = {file for file in files if file.endswith(".py")}
    functions = {(file, case): (file, case.partition("[")[0]) for file, case in quick_python_cases(root, python)}
    cases = [function for case, function in functions.items() if in_default_run & {case, function}]
    for count, limit, unit in ((len(set(cases)), LIVE_TESTS_MAX, "tests"), (len(cases), LIVE_CASES_MAX, "cases")):
        if count > limit:
            yield f"the default run has {count} live {unit}, and the limit is {limit}: replace or extend an old one"
    quick = {*functions, *functions.values(), *default_swift_tests(root, files - python)}
    for promise, (default, full) in promises.items():
        if not default + full:
            yield f"'{promise}' names no test"
        for run, tests in (("the default run", default), ("--full", full)):
            yield from (f"{run} has no {file}::{name}" for file, name in tests if (file, name) not in quick)


if __name__ == "__main__":
    sys.exit("\n".join(f"{PAGE}: {problem}" for problem in problems(Path(__file__).resolve().parents[2])) or 0)
