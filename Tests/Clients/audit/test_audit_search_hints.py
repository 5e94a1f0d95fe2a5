"""The hints that `conclave audit search` prints when no record matches, and the filters that it refuses."""

from __future__ import annotations

import pytest

from support.marks import LONG
from support.operator import conclave, refusal

pytestmark = [pytest.mark.about("audit"), LONG]


def test_empty_search_gives_hints_only_for_the_filters_used(own_node):
    def search(*options):
        done = conclave("audit", "search", "--data-dir", own_node.data, *options)
        assert done.returncode == 0, done.stderr
        return done.stdout + done.stderr

    def refused(*options, command="search"):
        return refusal(conclave("audit", command, "--data-dir", own_node.data, *options))

    for command in ("search", "export", "tail"):
        assert refused("--action", "GetSecretValu", command=command) == (
            "Error: 'GetSecretValu' is not an action that Conclave knows. Did you mean GetSecretValue?"
        )
    assert "GetSecretValue?" in refused("--action", "GetSecret") and "Give a whole name" in refused("--action", "read")
    assert "'Nope' is not an action" in refused("--action", "Nope", "--action", "*")
    assert "12 digits" in refused("--account", "1234")
    for known in ("RotationFailed", "PromoteRegion", "restore-secret", "Nothing*"):
        assert search("--action", known) == "No record matches.\n"
    for given, other in (("--principal", "--secret"), ("--secret", "--principal")):
        assert given in (hint := search(given, "anne")) and other not in hint
    assert "GetRandomPassword" in search("--since", "1w", "--action", "GetRandomPassword")
    assert search("--until", "1w") == "No record matches.\n"


def test_malformed_secret_is_refused(own_node):
    arn = "arn:aws:secretsmanager:us-east-1:123456789012:secret:db-AbCdEf"
    malformed = [arn + " ", arn + ":", arn.replace("us-east-1", ""), arn.replace("us-east-1:", ""), "arn:aws", "db "]
    valid = [arn, "db", "ssm:/db", "arn:*:db", "arn:aws:ssm:us-east-1:123456789012:parameter/db"]
    for text in malformed + valid:
        done = conclave("audit", "search", "--data-dir", own_node.data, "--secret", text)
        assert done.returncode == done.stderr.count("not a valid name or ARN") == int(text in malformed), text
