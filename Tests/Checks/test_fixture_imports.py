"""Tests that fixture_imports.py reports each way to import a fixture. ./Tests/lint runs this."""

from __future__ import annotations

import unittest

from fixture_imports import PLUGIN, misplaced_fixtures

DEFINITIONS = '@pytest.fixture(scope="module")\ndef shop(): ...\n\ndef helper(): ...\n'
HOMES = dict.fromkeys((PLUGIN, "Tests/Clients/kms/conftest.py", "Tests/Clients/kms/test_a.py"), DEFINITIONS)


def reports(source: str, path: str = "Tests/Clients/kms/test_b.py") -> list[str]:
    return [report.partition(";")[0] for report in misplaced_fixtures({**HOMES, path: source})]


class FixtureImportTests(unittest.TestCase):
    def test_an_imported_fixture_is_reported(self) -> None:
        for source in (
            "from support.fixtures import shop",
            "from conftest import helper, shop",
            "from test_a import shop as store",
            "import test_a as story; shop = story.shop",
            "from support import fixtures; shop = fixtures.shop",
        ):
            with self.subTest(source):
                self.assertEqual(reports(source), ["Tests/Clients/kms/test_b.py:1: the fixture shop is imported"])

    def test_a_fixture_in_a_helper_module_is_reported(self) -> None:
        self.assertEqual(
            reports(DEFINITIONS, "Tests/Clients/support/shops.py"),
            ["Tests/Clients/support/shops.py:2: pytest does not find the fixture shop here"],
        )

    def test_helpers_and_arguments_are_accepted(self) -> None:
        self.assertEqual(reports("from test_a import helper\nfrom example import shop\ndef test_b(shop): ..."), [])


if __name__ == "__main__":
    unittest.main()
