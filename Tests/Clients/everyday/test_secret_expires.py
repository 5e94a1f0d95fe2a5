"""`conclave secret expires`."""

from __future__ import annotations

import json
import time
from datetime import datetime, timezone

import pytest

from support.identities import client_with_credentials
from support.keys import outcome
from support.node import REPOSITORY
from support.secret_cli import granted_user, make_folder

pytestmark = pytest.mark.about("everyday", "secrets")


def expiry(node, name):
    """The date as the cluster understands it, in seconds since 1970."""
    return json.loads(node.call("DescribeSecret", {"SecretId": name}).body).get("ConclaveExpiryDate")


def test_a_date_is_set_and_removed(node, cli, sm, secret, name):
    sm.tag_resource(SecretId=name, Tags=[{"Key": "team", "Value": "shop"}])
    midnight = datetime(2099, 1, 15, tzinfo=timezone.utc).timestamp()
    for text in (
        "2099-01-15",
        " 2099-1-15\r\n",
        "15 January 2099",
        "Jan 15, 2099",
        "2099-01-15T01:00:00+01:00",
        "2099-01-15 00:00:00 UTC",
        "Jan 15 00:00:00 2099 GMT",
        f"{midnight:.0f}",
    ):
        assert cli("expires", name, text) == f"{name} expires at 2099-01-15T00:00:00Z.\n".encode()
        assert expiry(node, name) == midnight
        assert cli.json("expires", secret["ARN"], "Never") == {"secret": secret["ARN"], "expires": "never"}
        assert expiry(node, name) is None
    assert {tag["Key"]: tag["Value"] for tag in sm.describe_secret(SecretId=name)["Tags"]} == {
        "team": "shop",
        "conclave:expires": "never",
    }


def test_a_relative_time_counts_forward_and_is_stored_as_a_date(node, cli, secret, name):
    for text, days in ("90d", 90), ("in 2 weeks", 14), ("+30 days", 30):
        before = int(time.time())
        cli("expires", name, text)
        assert before <= expiry(node, name) - days * 86_400 <= time.time()
    before = time.time()
    cli("expires", name, "tomorrow")
    assert expiry(node, name) % 86_400 == 0 and before < expiry(node, name) <= time.time() + 86_400


def test_a_past_date_is_stored_and_reported_as_past(node, cli, secret, name):
    done = cli.attempt("expires", name, "2020-01-15")
    assert done.stdout == f"{name} expired at 2020-01-15T00:00:00Z.\n".encode() and not done.stderr
    assert expiry(node, name) == datetime(2020, 1, 15, tzinfo=timezone.utc).timestamp()


def test_bad_input_is_refused_and_changes_nothing(node, cli, sm, secret, name):
    for text, cause in {
        **dict.fromkeys(["", "YYYY-MM-DD", "01/02/2099", "90", "none", "1 year"], "is not a date like 2030-12-31"),
        "2099-02-30": "does not exist",
        "2099-01-15 12:00": "has no time zone",
        "3M": "90d for months",
        "0099-01-15": "between the years 1970 and 9999",
        "999999w": "between the years 1970 and 9999",
    }.items():
        assert cause in cli.refusal("expires", name, text), text
    assert not sm.describe_secret(SecretId=name).get("Tags")
    assert "ResourceNotFoundException" in cli.refusal("expires", name + "x", "never")
    assert "only secrets" in cli.refusal("expires", "ssm:/prod/host", "never", status=64)
    assert "whole secret" in cli.refusal("expires", name + "#token", "never", status=64)


def test_a_writer_is_told_the_right_and_the_guides_policy_allows_only_this_tag(node, cli, sm):
    folder = make_folder(sm, {"API_KEY": "value"})
    name = folder + "API_KEY"
    writer = granted_user(node, write=folder)
    message = cli.as_identity(writer).refusal("expires", name, "2099-01-15")
    assert "--write grant does not allow tags" in message and "secretsmanager:TagResource" in message

    policy = (REPOSITORY / "docs/use/expiry.md").read_text().split("```json")[1].split("```")[0]
    node.client(service="iam").put_user_policy(
        UserName=writer.arn.rpartition("/")[2], PolicyName="expiry", PolicyDocument=policy.replace("prod/shop/", folder)
    )
    cli.as_identity(writer)("expires", name, "2099-01-15")
    assert expiry(node, name)
    tag = client_with_credentials(node, writer.credentials).tag_resource
    assert outcome(tag, SecretId=name, Tags=[{"Key": "team", "Value": "shop"}]) == "AccessDeniedException"
