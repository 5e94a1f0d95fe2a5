"""Tests that text_parsing.py reports each form of a split or a search in a message. ./Tests/lint runs this."""

from __future__ import annotations

import unittest

from text_parsing import orphaned_phrases, unlisted_parsing

SPLITS = [
    'text.split(separator: ":").last',
    'text.utf8.split(\n    separator: UInt8(ascii: ":"), maxSplits: 5)',
    'text.split { $0 == ":" }',
    'text.split(whereSeparator: { $0 == ":" })',
    'roleARN.lastIndex(of: ":")',
    'text.split(":")[4]',
]
SEARCHES = [
    'answer.message?.hasPrefix("Gone") == true',
    '(answer.message ?? "").contains(phrase)',
    '"\\(error)".lowercased().contains("gone")',
    'failure.description == "it is gone"',
    "failure.reason != Self.goneMessage",
    'output.contains("is gone")',
    "/gone/.test(error.message)",
    "record.errorMessage?.match(/gone/)",
]


def count(code: str, listing: str = "") -> int:
    return len(list(unlisted_parsing({"Sources/A.swift": code}, listing)))


class TextParsingTests(unittest.TestCase):
    def test_each_use_must_be_listed_with_a_reason(self) -> None:
        for check, samples in (("colons", SPLITS), ("message", SEARCHES)):
            for code in samples:
                with self.subTest(code):
                    self.assertEqual(count(code), 1)
                    self.assertEqual(count(code, f"{check} A.swift 1: "), 1)
                    self.assertEqual(count(code, f"{check} A.swift 1: reason"), 0)
                    self.assertEqual(count(f"{code}\n{code}", f"{check} A.swift 1: reason"), 1)

    def test_codes_and_punctuation_pass(self) -> None:
        self.assertEqual(count('error.code == "Gone" || reason.hasSuffix(".") || parts.joined(separator: ":")'), 0)

    def test_stale_entry_is_reported(self) -> None:
        self.assertEqual(count("", "colons A.swift 1: reason"), 1)

    def test_reworded_message_is_reported(self) -> None:
        for message, expected in (('"It is gone."', 0), ('"It has left."', 1)):
            sources = {"ErrorPhrase.swift": 'case gone = "is gone"', "A.swift": message}
            self.assertEqual(len(list(orphaned_phrases(sources))), expected)


if __name__ == "__main__":
    unittest.main()
