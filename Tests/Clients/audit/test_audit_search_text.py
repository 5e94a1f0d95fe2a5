"""Search text may be a leaked secret value, so audit records never contain it."""

from __future__ import annotations

import json

import pytest

from support.audit import records
from support.denials import signed_call
from support.keys import user
from support.node import MARKER
from support.operator import conclave

pytestmark = pytest.mark.about("audit", "secretsmanager", "parameterstore")

# One text that is always valid, one with characters that filters reject, and one that exceeds every length limit.
TEXTS = [MARKER, f"{MARKER}$%&", MARKER * 100]
SEARCHES = {
    "SearchSecrets": ("conclave", lambda text: {"Text": text}),
    "SearchParameters": ("conclave", lambda text: {"Text": text}),
    "ListSecrets": ("secretsmanager", lambda text: {"Filters": [{"Key": "all", "Values": [text]}]}),
    "BatchGetSecretValue": ("secretsmanager", lambda text: {"Filters": [{"Key": "name", "Values": [text]}]}),
    "DescribeParameters": (
        "ssm",
        lambda text: {"ParameterFilters": [{"Key": "Name", "Option": "Contains", "Values": [text]}]},
    ),
}


@pytest.mark.parametrize("operation", SEARCHES)
def test_a_search_is_recorded_without_its_text(audited_node, operation):
    service, members = SEARCHES[operation]
    allowed = user(audited_node, "*")
    refused = user(audited_node)
    statuses = [
        signed_call(audited_node, who.credentials, service, operation, members(text)).status
        for who in (allowed, refused)
        for text in TEXTS
    ]
    assert statuses[0] == 200 and statuses[2] == 400
    found = records(audited_node, "--action", operation)
    assert len(found) == len(statuses) and [record for record in found if MARKER in json.dumps(record)] == []


def test_secret_list_records_no_text(audited_node):
    who = user(audited_node, "*")
    key = {
        "AWS_ACCESS_KEY_ID": who.credentials["AccessKeyId"],
        "AWS_SECRET_ACCESS_KEY": who.credentials["SecretAccessKey"],
    }
    # A value in Base64 may contain slashes.
    for text in (MARKER, f"{MARKER}/x+y=="):
        done = conclave("secret", "list", text, **{**audited_node.client_environment(), **key})
        assert done.returncode == 0, done.stderr
    found = records(audited_node, "--principal", who.arn)
    assert len(found) >= 2 and [record for record in found if MARKER in json.dumps(record)] == []
