"""Commands escape control characters in user-supplied text before they print it."""

from __future__ import annotations

import json
import unicodedata

import pytest

from support import functions
from support.admin import run_admin
from support.audit import AUDITED
from support.keys import user
from support.node import new_token
from support.operator import conclave

pytestmark = pytest.mark.about("kernel")

CONTROL_TEXT = "\x1b[2J\x1b]0;title\x07\x9b\u202e\u2028\U000e0041\r\nFORGED"


def assert_escaped(done):
    text = done.stdout + done.stderr
    assert not [
        letter for letter in text if letter != "\n" and unicodedata.category(letter) in ("Cc", "Cf", "Zl", "Zp")
    ]
    assert "\\u001b[2J" in text


def assert_no_line_is_forged(done):
    assert_escaped(done)
    assert "FORGED" in done.stdout and "\nFORGED" not in done.stdout


@pytest.fixture
def audited_node(make_node):
    return make_node(options=AUDITED).start()


def test_rotation_show_escapes_a_version_id(node, sm, secret):
    sm.rotate_secret(
        SecretId=secret["ARN"],
        RotationLambdaARN=functions.register(node),
        ClientRequestToken=CONTROL_TEXT.ljust(32, "x"),
    )
    assert_no_line_is_forged(functions.command(node, "rotation", "show", secret["Name"]))


def test_explain_escapes_a_tag_value(own_node):
    somebody = user(own_node)
    client = own_node.client()
    client.create_secret(Name="tagged", Tags=[{"Key": "team", "Value": CONTROL_TEXT}])
    statement = {
        "Effect": "Allow",
        "Principal": {"AWS": somebody.arn},
        "Action": "secretsmanager:GetSecretValue",
        "Resource": "*",
        "Condition": {"StringEquals": {"aws:ResourceTag/team": "red"}},
    }
    client.put_resource_policy(SecretId="tagged", ResourcePolicy=functions.policy(statement))
    query = ["--principal", somebody.arn, "--action", "secretsmanager:GetSecretValue", "--resource", "tagged"]
    assert_no_line_is_forged(conclave("access", "explain", *query, "--data-dir", own_node.data))
    assert_escaped(run_admin(own_node, "access", "explain", *query))


def test_import_escapes_a_rejected_name(node, tmp_path):
    (tmp_path / "secrets.json").write_text(json.dumps({CONTROL_TEXT: "x"}))
    assert_no_line_is_forged(functions.command(node, "import", "json", tmp_path / "secrets.json"))


def test_exported_records_are_one_line_each_and_keep_their_text(audited_node):
    assert (
        audited_node.call(
            "CreateSecret", {"Name": "described", "Description": CONTROL_TEXT, "ClientRequestToken": new_token()}
        ).status
        == 200
    )
    done = run_admin(audited_node, "audit", "export", "--action", "CreateSecret")
    assert_escaped(done)
    [line] = done.stdout.splitlines()
    assert json.loads(line)["requestParameters"]["description"] == CONTROL_TEXT


def test_usage_error_escapes_the_quoted_input():
    done = conclave("cluster", "status", "--format", CONTROL_TEXT)
    assert done.returncode == 64
    assert_escaped(done)
