"""Tests that background.py reports each form of a hand-written loop or a dropped error. ./Tests/lint runs this."""

from __future__ import annotations

import tempfile
import textwrap
import unittest
from pathlib import Path

from background import LIST, problems

LOOPS = [
    "while true {\n    work()\n    try await Task.sleep(for: interval)\n}",
    "while !Task.isCancelled {\n    work()\n\n    await state.sleep(interval)\n}",
    "repeat {\n    work()\n} while (try? await Task.sleep(for: interval)) != nil",
    "while (try? await Task.sleep(for: interval)) != nil { work() }",
    "for round in 0... {\n    usleep(1)\n}",
    "while !timer.takeAll(waiting: 1).isClosed { work() }",
    "loop.scheduleRepeatedTask(initialDelay: delay, delay: delay) { _ in work() }",
]
DROPPED_ERRORS = [
    "_ = try? await state.proposeAndWait(command)",
    "_ = try? await state.submit(mutation)",
    "_ = try? await state\n    .propose(command)",
    "try? await refresh()",
    "do {\n    try await save()\n} catch {\n    // Later.\n}",
    "Task { try await state.propose(command) }",
    "log.propose(mutation) { _ in }",
]
HELPERS = """
func refresh() async throws { try await save() }
func save() async throws { _ = try await state.propose(command) }
"""


def check(body: str, listed: str = "") -> str:
    source = f"func run() async {{\n{textwrap.indent(body, '    ')}\n}}{HELPERS}"
    with tempfile.TemporaryDirectory() as folder:
        for name, text in {"Sources/Capabilities/New/A.swift": source, LIST: listed}.items():
            path = Path(folder, name)
            path.parent.mkdir(parents=True)
            path.write_text(text)
        return "\n".join(problems(Path(folder)))


class BackgroundTests(unittest.TestCase):
    def test_periodic_task_is_accepted(self) -> None:
        self.assertEqual(check("await task.run(every: interval) { try await refresh() }"), "")

    def test_wait_is_accepted(self) -> None:
        self.assertEqual(check("while !isDone { try await Task.sleep(for: interval) }"), "")

    def test_each_loop_needs_its_own_entry(self) -> None:
        for loop in LOOPS:
            with self.subTest(loop):
                self.assertIn("A.swift run: use PeriodicTask", check(loop))
                self.assertEqual(check(loop, "A.swift run: a reason"), "")
                self.assertIn("use PeriodicTask", check(f"{loop}\n{loop}", "A.swift run: a reason"))

    def test_stale_entry_is_reported(self) -> None:
        self.assertIn("there is no loop in A.swift run", check("work()", "A.swift run: a reason"))

    def test_dropped_error_needs_a_reason(self) -> None:
        for statement in DROPPED_ERRORS:
            with self.subTest(statement):
                self.assertIn("A.swift:2: a proposal drops its error", check(statement))
                self.assertEqual(check(f"// Error ignored: a reason.\n{statement}"), "")

    def test_dropped_error_of_the_members_needs_a_reason(self) -> None:
        for statement in ("let nodes = (try? node.store.nodes()) ?? []", "for peer in (try? peers()) ?? [] {}"):
            with self.subTest(statement):
                self.assertIn("A.swift:2: a read of the members drops its error", check(statement))
                self.assertEqual(check(f"// Error ignored: a reason.\n{statement}"), "")


if __name__ == "__main__":
    unittest.main()
