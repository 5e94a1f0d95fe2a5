"""Checks the table of promises in docs/develop/testing.md: each emergency and capability has a row, each listed test
is in the default run, and that run stays within its limits.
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
LIVE_TESTS_MAX = 81
LIVE_CASES_MAX = 185
# Matches a test reference: a file's path below Tests/, and a function in that file.
TEST = re.compile(r"`([\w/]+\.(?:py|swift))::([\w ]+)`")


def table(root: Path) -> dict[str, list[tuple[str, str]]]:
    """Maps each promise to its tests."""
    section = (root / PAGE).read_text().partition("\n## Promises\n")[2].partition("\n## ")[0]
    return {
        promise: TEST.findall(tests) for promise, tests in re.findall(r"^\| (.+?) \|(.*)\|$", section, re.MULTILINE)[2:]
    }


def required_rows(root: Path) -> Iterator[str]:
    """Yields the text by which a row must name each emergency procedure, capability and program."""
    yield from (
        f"emergencies.md#{anchor})" for anchor in sorted(anchors(root / "docs/run/emergencies.md") - {"emergencies"})
    )
    for module in sorted((*root.glob("Sources/Capabilities/[A-Z]*"), *root.glob("Sources/Programs/[A-Z]*"))):
        if any(module.rglob("*.swift")):
            yield f"`{module.name.lower()}`"


def default_python_tests(root: Path, files: set[str]) -> Iterator[tuple[str, str]]:
    """Asks pytest for the quick tests of these files, and yields each once for each of its cases."""
    environment = {name: value for name, value in os.environ.items() if name != "CONCLAVE_LONG"}
    # Collecting tests does not run the executable, and lint may run before the first build.
    environment["CONCLAVE_BINARY"] = "conclave"
    for suite in {Path(file).parent for file in files}:
        names = [Path(file).name for file in files if Path(file).parent == suite]
        command = [sys.executable, "-m", "pytest", "--collect-only", "--quiet", "-m", "not skip and not xfail", *names]
        done = subprocess.run(command, cwd=root / "Tests" / suite, env=environment, capture_output=True, text=True)
        # Status 5: no test was selected.
        if done.returncode not in (0, 5):
            sys.exit(re.sub(r"^\w+\.py::.*\n", "", done.stdout, flags=re.MULTILINE) + done.stderr)
        yield from (
            (f"{suite}/{file}", name) for file, name in re.findall(r"^(\w+\.py)::(\w+)", done.stdout, re.MULTILINE)
        )


def default_swift_tests(root: Path, files: set[str]) -> Iterator[tuple[str, str]]:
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
    files = {file for tests in promises.values() for file, _ in tests if (root / "Tests" / file).exists()}
    python = {file for file in files if file.endswith(".py")}
    listed = {test for tests in promises.values() for test in tests}
    cases = [test for test in default_python_tests(root, python) if test in listed]
    for count, limit, unit in ((len(set(cases)), LIVE_TESTS_MAX, "tests"), (len(cases), LIVE_CASES_MAX, "cases")):
        if count > limit:
            yield f"the default run has {count} live {unit}, and the limit is {limit}: replace or extend an old one"
    default = {*cases, *default_swift_tests(root, files - python)}
    for promise, tests in promises.items():
        if not tests:
            yield f"'{promise}' names no test"
        yield from (f"the default run has no {file}::{name}" for file, name in tests if (file, name) not in default)


if __name__ == "__main__":
    sys.exit("\n".join(f"{PAGE}: {problem}" for problem in problems(Path(__file__).resolve().parents[2])) or 0)
