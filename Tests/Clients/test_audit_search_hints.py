"""The hints that `conclave audit search` prints when no record matches."""

from __future__ import annotations

import pytest

from support.marks import LONG
from support.operator import conclave

pytestmark = pytest.mark.about("audit")


@LONG
def test_empty_search_gives_hints_only_for_the_filters_used(own_node):
    def search(*options):
        done = conclave("audit", "search", "--data-dir", own_node.data, *options)
        assert done.returncode == 0, done.stderr
        return done.stdout + done.stderr

    assert search("--action", "GetSecretValu") == (
        "No record matches.\n'GetSecretValu' is not an action that Conclave knows. Did you mean GetSecretValue?\n"
    )
    assert "GetSecretValue?" in search("--action", "GetSecret") and "Give a whole name" in search("--action", "read")
    for known in ("RotationFailed", "PromoteRegion", "restore-secret", "Nothing*"):
        assert search("--action", known) == "No record matches.\n"
    for given, other in (("--principal", "--secret"), ("--secret", "--principal")):
        assert given in (hint := search(given, "anne")) and other not in hint
    assert "GetRandomPassword" in search("--since", "1w", "--action", "GetRandomPassword")
    assert search("--until", "1w") == "No record matches.\n"
