"""The audit archive in S3 receives every record, also across failures of the store, and is read without a cluster."""

from __future__ import annotations

import gzip
import json
import subprocess
import uuid
from collections.abc import Iterable
from contextlib import suppress
from datetime import datetime, timezone
from typing import Callable

import pytest
from botocore.exceptions import ClientError

from support.admin import admin_output
from support.audit import records
from support.findings import WATCHED, wait_for_finding
from support.identities import client_with_credentials, document
from support.marks import LONG
from support.node import MARKER, Node, new_value
from support.operator import conclave, refusal
from support.s3 import Reply, Request, S3Proxy, Store, error
from support.s3_backups import PREFIX, call_many, only_for
from support.waiting import wait_for

pytestmark = pytest.mark.about("backups", "audit")


def archived_records(store: Store, bucket: str) -> list[dict]:
    return [
        json.loads(line) for key in store.keys(bucket) for line in gzip.decompress(store.read(bucket, key)).splitlines()
    ]


@LONG
def test_archive_gets_every_record_across_an_outage_and_a_shutdown(
    make_node: Callable[..., Node], s3_store: Store, s3_proxy: S3Proxy
) -> None:
    bucket = s3_store.new_bucket()
    s3_proxy.responder = lambda _: error(403, "AccessDenied")
    node = make_node().start(options=["--audit-archive-url", f"s3://{bucket}/trail", *s3_proxy.flags])
    node.client().create_secret(Name="app/db", SecretString=new_value())
    wait_for(lambda: "cannot be forwarded" in node.log.read_text(), 30, "a failed upload")
    s3_proxy.responder = Request.forward
    wait_for(lambda: "forwarded again" in node.log.read_text(), 60, "the archive")
    count = len(s3_store.keys(bucket))
    for _ in range(20):
        node.client().get_secret_value(SecretId="app/db")
    exported = records(node)
    assert len(s3_store.keys(bucket)) == count, "records wait for a batch"
    node.stop()

    events = archived_records(s3_store, bucket)
    assert events[: len(exported)] == exported and events[-1]["eventName"] == "StopLogging"
    assert [event["conclave"]["record"] for event in events] == list(range(1, len(events) + 1))
    assert s3_store.keys(bucket)[0].startswith(
        f"trail/{node.region}/{events[0]['eventTime'][:10].replace('-', '/')}/node-1-0000000000000001-"
    )
    assert MARKER not in json.dumps(events)


@LONG
def test_write_once_archive_continues_after_a_lost_response(
    make_node: Callable[..., Node], s3_store: Store, s3_proxy: S3Proxy
) -> None:
    bucket = s3_store.new_bucket()
    stored = set()

    def write_once(request: Request) -> Reply | None:
        if request.target in stored:
            return error(403, "AccessDenied")
        stored.add(request.target)
        reply = request.forward()
        return reply if len(stored) > 1 else None

    s3_proxy.responder = only_for("PutObject", write_once)
    node = make_node().start(options=["--audit-archive-url", f"s3://{bucket}", *s3_proxy.flags])
    wait_for(lambda: len(stored) > 1 or "cannot be forwarded" in node.log.read_text(), 30, "the retry")
    assert "cannot be forwarded" not in node.log.read_text()
    node.stop()
    [retry] = [key for key in s3_store.keys(bucket) if "-retry-" in key]
    assert s3_store.read(bucket, retry) == s3_store.read(bucket, retry.partition("-retry-")[0] + ".jsonl.gz")
    events = archived_records(s3_store, bucket)
    assert "StopLogging" in [event["eventName"] for event in events]
    assert {event["conclave"]["record"] for event in events} == set(range(1, events[-1]["conclave"]["record"] + 1))


@LONG
def test_failing_archive_raises_a_finding_and_the_backlog_is_sent_in_batches(
    make_node: Callable[..., Node], s3_store: Store, s3_proxy: S3Proxy
) -> None:
    node = make_node(options=WATCHED).start()
    bucket = "created-later"
    call_many(node, "GetRandomPassword", 12_000, lambda _: {})
    node.stop()
    options = ["--audit-archive-url", f"s3://{bucket}", *s3_proxy.flags]
    s3_proxy.responder = lambda _: error(404, "NoSuchBucket")
    finding = wait_for_finding(node.start(options=options), "audit-not-forwarded", "archive of node 1")
    assert "create the bucket" in finding["text"] and "'audit-archive-url'" in finding["advice"]
    node.stop()
    s3_store.client.create_bucket(Bucket=bucket)
    s3_proxy.responder = Request.forward
    node.start(options=options)
    wait_for(lambda: len(archived_records(s3_store, bucket)) > 12_000, 120, "the backlog", every=1)
    node.stop()
    numbers = [event["conclave"]["record"] for event in archived_records(s3_store, bucket)]
    assert numbers == list(range(1, len(numbers) + 1)) and 3 <= len(s3_store.keys(bucket)) <= 6


DAY = 86_400_000
# 2026-01-31T00:00:00Z
START = 20_484 * DAY


class Archive:
    """An archive in a new bucket, with the commands that read it."""

    def __init__(self, store: Store, proxy: S3Proxy) -> None:
        self.store = store
        self.proxy = proxy
        self.bucket = store.new_bucket()
        self.url = f"s3://{self.bucket}/{PREFIX}"
        self.node_options = ["--audit-archive-url", self.url, *proxy.flags]

    def run(self, command: str, *options: object) -> subprocess.CompletedProcess:
        return conclave("audit", command, self.url, *self.proxy.flags, *options)

    def records(self, command: str, *options: object) -> list[dict]:
        done = self.run(command, *options, "--format", "json")
        assert done.returncode == 0, done.stderr
        return [json.loads(line) for line in done.stdout.splitlines()]

    def verify(self, status: int) -> dict:
        done = self.run("verify", "--format", "json")
        assert done.returncode == status, done.stdout + done.stderr
        return json.loads(done.stdout)

    def write(self, name: str, content: bytes) -> str:
        self.store.client.put_object(Bucket=self.bucket, Key=f"{PREFIX}/{name}", Body=content)
        return name

    def add(self, events: list[dict], content: bytes | None = None, suffix: str = "") -> str:
        """Stores the events, or `content` in their place, under the name that a node would use."""
        first = events[0]["conclave"]
        last = events[-1]
        day = datetime.fromtimestamp(first["timeMillis"] / 1000, timezone.utc)
        name = (
            f"{last['awsRegion']}/{day:%Y/%m/%d}/node-{first['node']}-{first['record']:016}-"
            f"{last['conclave']['record']:016}-{last['eventID'][:8]}{suffix}.jsonl.gz"
        )
        return self.write(name, compressed(events) if content is None else content)


@pytest.fixture
def archive(s3_store: Store, s3_proxy: S3Proxy) -> Archive:
    return Archive(s3_store, s3_proxy)


def compressed(events: list[dict]) -> bytes:
    return gzip.compress("".join(json.dumps(event) + "\n" for event in events).encode())


def make_events(
    numbers: Iterable[int], node: int = 1, start: int = START, cluster: str = "a", region: str = "eu-west-1"
) -> list[dict]:
    """Returns records that are one second apart."""
    return [
        {
            "eventName": "GetSecretValue",
            "awsRegion": region,
            "requestID": str(uuid.UUID(int=number)),
            "eventID": str(uuid.uuid5(uuid.NAMESPACE_OID, f"{cluster} {region} {node} {number}")),
            "conclave": {"node": node, "record": number, "outcome": "ok", "timeMillis": start + number * 1000},
        }
        for number in numbers
    ]


def trail_ranges(report: dict) -> list[tuple[int, int]]:
    return [(trail["first_record"], trail["last_record"]) for trail in report["trails"]]


def make_calls(node: Node) -> None:
    """Makes calls that succeed, fail and are denied, as root, a user and a session."""
    client = node.client()
    for name in ("app/db", "app/db-backup"):
        client.create_secret(Name=name, SecretString=new_value())
        client.get_secret_value(SecretId=name)
    iam = node.client(service="iam")
    user = iam.create_user(UserName="alice")["User"]
    trust = document("sts:AssumeRole", Principal={"AWS": user["Arn"]})
    role = iam.create_role(RoleName="reader", AssumeRolePolicyDocument=trust)["Role"]
    alice = iam.create_access_key(UserName="alice")["AccessKey"]
    sts = client_with_credentials(node, alice, "sts")
    session = sts.assume_role(RoleArn=role["Arn"], RoleSessionName="job")["Credentials"]
    node.client(service="ssm").put_parameter(Name="/app/url", Value="x", Type="String")
    for caller in (client, client_with_credentials(node, alice), client_with_credentials(node, session)):
        for call in (
            lambda caller: caller.get_secret_value(SecretId="app/db-backup"),
            lambda caller: caller.get_secret_value(SecretId="app/db-absent"),
            lambda caller: caller.create_secret(Name="app/db", SecretString="x"),
            lambda caller: caller.batch_get_secret_value(SecretIdList=["app/db", "app/db-absent"]),
        ):
            with suppress(ClientError):
                call(caller)


FILTERS = [
    ["--secret", "app/db"],
    ["--principal", "reader/job", "--outcome", "denied"],
    *(
        ["--secret", name]
        for name in ("app/db-backup", "app/db-absent", "app/*", "ssm:/app/url", "arn:*:secret:app/db")
    ),
    *(["--principal", name] for name in ("root", "ALICE", "user/alice", "role/reader", "job", "AKIA*")),
    *(["--action", name] for name in ("get-secret-value", "iam:CreateUser", "Create*", "LeaderChanged")),
    *(["--outcome", name] for name in ("ok", "denied", "failed")),
]


@LONG
@pytest.mark.parametrize(
    "filters", [pytest.param([], id="few filters"), pytest.param(FILTERS, id="all filters", marks=LONG)]
)
def test_archive_answers_like_the_cluster_after_its_nodes_are_gone(
    make_node: Callable[..., Node], archive: Archive, filters: list[list[str]]
) -> None:
    node = make_node()
    make_calls(node.start(options=archive.node_options))
    # SeaweedFS delays the first write to a bucket for longer than a stopping node waits.
    wait_for(lambda: archive.store.keys(archive.bucket), 60, "the first upload", every=0.3)
    exported = records(node)
    filters = [[], *filters, ["--request-id", exported[-1]["requestID"], "--since", "1h"]]
    tables = [admin_output(node, "audit", "search", *options) for options in filters]
    node.stop()
    if len(archived_records(archive.store, archive.bucket)) < len(exported):
        # A stopping node waits only five seconds for a busy store, and uploads the rest when it starts.
        node.start(options=archive.node_options)
        wait_for(lambda: len(archived_records(archive.store, archive.bucket)) >= len(exported), 60, "the rest", every=1)
        node.stop()
    assert_answers_like_the_cluster(archive, exported, filters, tables)


@LONG
@pytest.mark.parametrize("release", ["0.9.0", "0.10.0", "0.11.0", "0.12.0"])
def test_archive_of_an_earlier_release_answers_like_its_cluster(stored_case, archive: Archive, release: str) -> None:
    case = stored_case("audit-archive")
    for file in (case.folder / release).rglob("*.gz"):
        archive.write(str(file.relative_to(case.folder / release)), file.read_bytes())
    assert_answers_like_the_cluster(archive, **case.recorded[release])


def assert_answers_like_the_cluster(
    archive: Archive, exported: list[dict], filters: list[list[str]], tables: list[str]
) -> None:
    """`tables` has the output of the cluster's `audit search` for each filter."""

    def rows(table: str) -> list[list[str]]:
        """Omits the records that the node has written since the export."""
        cells = [line.split() for line in table.splitlines()[1:]]
        return sorted(row for row in cells if int(row[1].removeprefix("1/")) <= len(exported))

    for options, table in zip(filters, tables):
        done = archive.run("search", *options)
        assert done.returncode == 0, done.stderr
        assert rows(done.stdout) == rows(table) != [], options
    assert archive.records("export")[: len(exported)] == exported
    [report] = archive.verify(0)["nodes"]
    stored = archived_records(archive.store, archive.bucket)
    assert report["state"] == "consistent" and trail_ranges(report) == [(1, len(stored))]
    assert report["trails"][0]["last_time"] == stored[-1]["eventTime"]


@LONG
def test_duplicates_are_dropped_and_clusters_are_kept_apart(archive: Archive) -> None:
    first = make_events(range(1, 21))
    for events in (first[:10], first[:5], first[5:15], first[15:]):
        archive.add(events)
    archive.add(first[:10], suffix="-retry-7")
    second_node = make_events(range(1, 6), node=2, start=START + 500)
    restored = make_events(range(1, 4), start=START + 60_000, cluster="b")
    other_region = make_events(range(7, 9), start=START + 700, region="us-east-2")
    for events in (second_node, restored, other_region):
        archive.add(events)

    expected = sorted(first + second_node + restored + other_region, key=lambda event: event["conclave"]["timeMillis"])
    assert archive.records("search") == expected
    newest = archive.run("search", "--limit", 4)
    assert [line.split()[1] for line in newest.stdout.splitlines()[1:]] == [f"eu-west-1/1/{n}" for n in (20, 1, 2, 3)]
    assert "Older records match too" in newest.stderr
    assert [trail_ranges(report) for report in archive.verify(0)["nodes"]] == [[(1, 20), (1, 3)], [(1, 5)], [(7, 8)]]


@LONG
def test_search_says_when_the_archive_begins_too_late(archive: Archive) -> None:
    archive.add(make_events([5, 6], start=START + DAY))
    for period in (("--since", "2026-01-01"), ("--until", "2026-01-01")):
        done = archive.run("search", *period)
        assert done.returncode == 2 and "the archive has none from before 2026-02-01" in done.stderr, done
    done = archive.run("export")
    assert done.returncode == 0 and "reaches back to 2026-02-01" in done.stderr, done
    assert len(archive.records("search", "--since", "2026-02-01T00:00:06Z")) == 1


@LONG
def test_search_reads_only_the_days_that_it_needs(archive: Archive, s3_proxy: S3Proxy) -> None:
    # Record 4 began before midnight, and ended after record 3.
    days = [([1, 2], 0), ([3], 1), ([4], 0), ([5, 6], 1), ([7, 8], 2)]
    for numbers, day in days:
        archive.add(make_events(numbers, start=START + day * DAY))

    def search(*options: object) -> tuple[list[int], set[str]]:
        s3_proxy.seen.clear()
        numbers = [event["conclave"]["record"] for event in archive.records("search", *options)]
        return numbers, {request.target.split("/")[-2] for request in s3_proxy.seen if request.operation == "GetObject"}

    assert search("--since", "2026-02-01", "--until", "2026-02-02") == ([3, 5, 6], {"01"})
    assert search("--limit", 1) == ([8], {"02"})
    done = archive.run("verify")
    assert done.returncode == 0 and "Records 1 to 8, from 2026-01-31T00:00:01Z to 2026-02-02T00:00:08Z." in done.stdout
    assert "cannot see whether later records or whole nodes are missing" in done.stdout


@LONG
def test_missing_altered_and_foreign_objects_are_named(archive: Archive) -> None:
    expected = {}

    def add_node(node: int, kind: str, problem: str, content: Callable[[list[dict]], bytes]) -> None:
        events = make_events(range(1, 7), node)
        archive.add(events[:2])
        expected[node] = (kind, archive.add(events[2:], content(events[2:])), problem)

    add_node(1, "damaged", "cut off", lambda events: compressed(events)[:-9])
    add_node(2, "damaged", "cut off", lambda _: b"")
    add_node(3, "damaged", "cut off", lambda events: compressed(events) * 2)
    add_node(4, "damaged", "line 2 is not an audit record", lambda events: compressed([events[0], {}, *events[1:]]))
    add_node(5, "damaged", "another node", lambda _: compressed(make_events(range(3, 7), 99)))
    add_node(6, "damaged", "hash", lambda _: compressed(make_events(range(3, 7), 6, cluster="b")))
    add_node(7, "damaged", "lacks the first or the last", lambda events: compressed(events[:-1]))
    add_node(8, "missing", "4 to 4: missing", lambda events: compressed([events[0], *events[2:]]))
    archive.add(make_events([1, 2], 9))
    expected[9] = ("missing", archive.add(make_events([8, 9], 9, START + DAY)), "3 to 7: missing")
    original = make_events([1, 2], 10)
    edited = [{**original[0], "eventName": "Edited"}, original[1]]
    problem = f"record 1 differs from its copy in {archive.add(original, suffix='-retry-1')}"
    expected[10] = ("damaged", archive.add(edited), problem)
    archive.add(make_events(range(1, 7), 11))
    expected[11] = ("conflicting", archive.add(make_events([3, 4], 11, cluster="b")), "continue no trail")
    archive.write("eu-west-1/2026/01/31/notes.txt", b"x")
    archive.write("other/file", b"x")

    verdict = archive.verify(1)
    assert verdict["foreign_objects"] == ["eu-west-1/2026/01/31/notes.txt", "other/"]
    assert [report["node"] for report in verdict["nodes"]] == list(expected)
    for report in verdict["nodes"]:
        [finding] = report["findings"]
        kind, name, problem = expected[report["node"]]
        assert (report["state"], finding["kind"], finding["object"]) == ("damaged", kind, name)
        assert problem in f"{finding['first_record']} to {finding['last_record']}: {finding['problem']}"
    done = archive.run("search")
    assert done.returncode == 2 and "Edited" in done.stdout and "notes.txt" in done.stderr
    assert all(name in done.stderr for kind, name, _ in expected.values() if kind != "conflicting")


@LONG
def test_unreadable_objects_and_wrong_arguments_are_reported(archive: Archive, s3_proxy: S3Proxy) -> None:
    assert "holds no audit archive" in refusal(archive.run("verify"))
    assert "only one of them" in refusal(archive.run("search", "--data-dir", "unused"))
    assert "give its address too" in refusal(conclave("audit", "search", *s3_proxy.flags))
    names = [archive.add(make_events([number])) for number in (1, 2, 3)]
    s3_proxy.responder = lambda request: (
        error(403, "InvalidObjectState") if names[1] in request.target else request.forward()
    )
    [report] = archive.verify(2)["nodes"]
    assert report["state"] == "unchecked" and [finding["object"] for finding in report["findings"]] == [names[1]]
    s3_proxy.responder = lambda _: error(403, "AccessDenied")
    done = archive.run("verify")
    assert done.returncode == 2 and "NOT CHECKED" in refusal(done)


@LONG
def test_verify_limits_the_nodes_that_it_reads_at_once_and_their_trails(archive: Archive) -> None:
    for node in range(2, 36):
        archive.add(make_events([1], node=node))
    # Gaps and falling times make each record a trail of its own.
    for number in range(1, 220, 2):
        archive.add(make_events([number], start=START + DAY // 2 - number * 2000))
    nodes = archive.verify(1)["nodes"]
    assert [node["state"] for node in nodes] == ["damaged"] + ["consistent"] * 34
    assert len(nodes[0]["trails"]) == 100 and "more than 100 trails" in nodes[0]["findings"][-1]["problem"]
    assert "read 32 at a time" in archive.run("export").stderr
