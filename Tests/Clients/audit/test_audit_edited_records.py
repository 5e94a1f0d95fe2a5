"""Audit query results are verified: an intact copy replaces an edited record, and without a copy the result is marked
as incomplete.
"""

from __future__ import annotations

import json
from types import SimpleNamespace

import pytest

from support.admin import run_admin
from support.audit_copies import (
    audited_cluster,
    copy_folders,
    file_containing,
    request_ids,
    restart,
    wait_until_copied,
    wait_until_packed,
)
from support.identities import client_with_credentials, document
from support.marks import LONG
from support.node import with_options
from support.operator import conclave

pytestmark = pytest.mark.about("audit")

# The names have equal lengths, so that the edit keeps the record's frame intact.
TRUE_NAME = "mallory"
FORGED_NAME = "charlie"
READ_FILTER = ("--action", "GetSecretValue")
INCOMPLETE = "Records of node 1 may be missing: some are damaged"


def forge(folder, secret):
    """Replaces the reader's name in the record of the read, in the uncompressed audit file."""
    file = file_containing(folder, secret)
    content = file.read_bytes()
    start = 32
    while length := int.from_bytes(content[start : start + 4], "big"):
        frame = content[start : start + length + 21]
        if secret.encode() in frame and TRUE_NAME.encode() in frame:
            with file.open("r+b") as opened:
                opened.seek(start)
                opened.write(frame.replace(TRUE_NAME.encode(), FORGED_NAME.encode()))
            return
        start += len(frame)
    raise AssertionError(f"{file} has no record of the read")


@pytest.fixture(scope="module")
def trail(tmp_path_factory):
    """Two nodes. Node 1 has recorded two reads, and the first is edited in node 1's own file. The tests run in order
    and add more damage.
    """
    for cluster in audited_cluster(tmp_path_factory.mktemp("edited"), 2):
        source, holder = cluster.nodes
        iam = source.client(service="iam")
        reader = iam.create_user(UserName=TRUE_NAME)["User"]["Arn"]
        iam.put_user_policy(
            UserName=TRUE_NAME,
            PolicyName="read",
            PolicyDocument=document("secretsmanager:GetSecretValue", Resource="*"),
        )
        client = client_with_credentials(source, iam.create_access_key(UserName=TRUE_NAME)["AccessKey"])
        for name in ("edited-read", "sound-read"):
            source.client().create_secret(Name=name, SecretString="x")
        edited = client.get_secret_value(SecretId="edited-read")["ResponseMetadata"]["RequestId"]
        sound = source.client().get_secret_value(SecretId="sound-read")["ResponseMetadata"]["RequestId"]
        source.client().create_secret(Name="last-record")
        wait_until_copied(cluster, source, "last-record")
        forge(source.data / "audit", "edited-read")
        yield SimpleNamespace(cluster=cluster, source=source, holder=holder, reader=reader, edited=edited, sound=sound)


def call(node, service, target, members):
    answer = node.call(None, members, by=with_options(node.signer, service=service), signed=[("X-Amz-Target", target)])
    assert answer.status == 200, answer.body
    return answer.json


def lookup_events(node, key, value):
    """Calls LookupEvents without an SDK, since SDKs drop `MissingNodes`."""
    page = call(
        node,
        "cloudtrail",
        "CloudTrail_20131101.LookupEvents",
        {"LookupAttributes": [{"AttributeKey": key, "AttributeValue": value}]},
    )
    assert "NextToken" not in page
    return [json.loads(event["CloudTrailEvent"])["requestID"] for event in page["Events"]], page.get("MissingNodes")


def usage(node):
    done = run_admin(node, "secret", "usage", "edited-read")
    return done.returncode, json.loads(done.stdout)["secrets"][0]["readers"]


def test_secret_usage_reports_the_real_reader(trail):
    assert usage(trail.source) == (0, [trail.reader])


@pytest.mark.parametrize("command", ["search", "export"], ids=["newest first", "oldest first"])
def test_search_matches_the_real_name_not_the_forged_one(trail, command):
    for name, expected in ((TRUE_NAME, [trail.edited]), (FORGED_NAME, [])):
        done = run_admin(trail.holder, "audit", command, "--principal", name, *READ_FILTER)
        assert (done.returncode, request_ids(done)) == (0, expected)
        assert [line.split(".")[0] for line in done.stderr.splitlines()] == ([] if expected else ["No record matches"])


def test_a_remote_export_has_every_record_once(trail):
    done = conclave("audit", "export", **trail.source.client_environment())
    assert done.returncode == 0 and f"user/{FORGED_NAME}" not in done.stdout, done.stderr
    found = [json.loads(line) for line in done.stdout.splitlines()]
    assert len(found) == len({record["eventID"] for record in found})
    assert {trail.edited, trail.sound} <= {record.get("requestID") for record in found}


@pytest.mark.parametrize("order", ["newest", "oldest"])
def test_paging_continues_past_the_edited_record(trail, order):
    query = {"action": "GetSecretValue", "order": order, "limit": 1}
    found = []
    while True:
        page = call(trail.holder, "conclave", "Conclave.SearchAuditRecords", query)
        found += page["records"]
        assert not page["gaps"]["missing"]
        if "next_token" not in page:
            break
        query["next_token"] = page["next_token"]
    assert [TRUE_NAME in json.dumps(record) for record in found] == [order == "oldest", order == "newest"]


def test_lookup_events_returns_the_original_record(trail):
    assert lookup_events(trail.source, "Username", TRUE_NAME) == ([trail.edited], None)
    assert lookup_events(trail.holder, "Username", FORGED_NAME) == ([], None)
    assert lookup_events(trail.holder, "EventName", "GetSecretValue") == ([trail.sound, trail.edited], None)


def assert_answers_are_incomplete(trail):
    for command in ("search", "export"):
        for options, expected in (
            (("--principal", TRUE_NAME), []),
            (("--principal", FORGED_NAME), []),
            ((), [trail.sound]),
        ):
            done = run_admin(trail.holder, "audit", command, *READ_FILTER, *options)
            assert (done.returncode, request_ids(done)) == (2, expected) and INCOMPLETE in done.stderr, (
                command,
                options,
                done.stderr,
            )
    assert usage(trail.source) == (2, [])
    assert lookup_events(trail.source, "Username", TRUE_NAME) == ([], [1])


@LONG
def test_results_are_incomplete_without_an_intact_copy(trail):
    forge(*copy_folders(trail.cluster, trail.source), "edited-read")
    assert_answers_are_incomplete(trail)


@LONG
def test_compression_does_not_hide_the_damage(trail):
    """A compressed file has a summary, which searches use to decide whether to skip the file."""
    restart(trail.cluster, trail.source)
    wait_until_packed(trail.source.data / "audit", *copy_folders(trail.cluster, trail.source))
    assert_answers_are_incomplete(trail)
