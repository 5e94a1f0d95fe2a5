"""Audit records cannot be hidden or evicted by padding, denied calls, a corrupt byte or a proxy in front of syslog."""

from __future__ import annotations

import json
import random
import time

import pytest

from support import functions
from support.admin import run_admin
from support.audit import AUDITED, records, verification_results, wait_for_records, wait_until_anchored
from support.audit_sink import AuditSink, running_sink
from support.certificates import Authority
from support.identities import client_with_credentials
from support.keys import new_account_root, outcome, user
from support.marks import LONG, long_cases
from support.metrics import metrics
from support.waiting import wait_for

pytestmark = pytest.mark.about("audit")


@pytest.fixture
def audited_node(make_node):
    """A node that has not been started."""
    return make_node(options=AUDITED, log_level="info")


@LONG
@pytest.mark.parametrize("place", [2, *long_cases(40, -5, -1)], ids=["length", "text", "link", "end"])
def test_records_after_a_corrupt_byte_survive_a_restart(audited_node, place):
    client = audited_node.start().client()
    client.list_secrets()
    client.create_secret(Name="behind")
    wait_until_anchored(audited_node)
    number = records(audited_node, "--action", "ListSecrets")[0]["conclave"]["record"]
    audited_node.stop()
    [file] = (audited_node.data / "audit").glob("*.records")
    content = bytearray(file.read_bytes())
    ends = [32]
    while length := int.from_bytes(content[ends[-1] : ends[-1] + 4], "big"):
        ends.append(ends[-1] + length + 21)
    content[ends[number - (place > 0)] + place] ^= 0x41
    file.write_bytes(content)

    wait_until_anchored(audited_node.start())
    wait_for(lambda: not file.exists(), 60, "the compression")
    done = run_admin(audited_node, "audit", "export")
    numbers = [json.loads(line)["conclave"]["record"] for line in done.stdout.splitlines()]
    assert numbers == [other for other in range(1, numbers[-1] + 1) if other != number]
    later_export = run_admin(audited_node, "audit", "export", "--secret", "behind")
    assert len(later_export.stdout.splitlines()) == 1 and "is damaged" in audited_node.log_tail(100)
    for incomplete in (done, later_export, run_admin(audited_node, "audit", "cost")):
        assert (
            incomplete.returncode == 2 and "Records of node 1 may be missing: some are damaged" in incomplete.stderr
        ), incomplete.args
    assert [finding["record"] for finding in verification_results(audited_node)[0]["findings"]] == [number]


@pytest.mark.parametrize("delay", [0.1, 3], ids=["at once", "after its retries"])
@LONG
def test_records_are_resent_if_the_syslog_proxy_has_no_backend(audited_node, tmp_path, delay):
    authority = Authority(tmp_path)
    with running_sink(authority) as receiver:
        dropped = []

        def drop(request, _):
            # Behaves like HAProxy: completes the handshake, accepts the bytes and closes cleanly.
            with receiver.context.wrap_socket(request, server_side=True) as connection:
                connection.settimeout(delay)
                end = time.monotonic() + delay
                try:
                    while connection.recv(1 << 16):
                        pass
                except TimeoutError:
                    pass
                time.sleep(max(0, end - time.monotonic()))
            dropped.append(request)

        receiver.finish_request = drop
        audited_node.start(options=["--audit-syslog", receiver.address, "--audit-ca-file", str(authority.file)])
        wait_for(
            lambda: len(dropped) >= 2 or not metrics(audited_node)['conclave_audit_unforwarded_records{to="syslog"}'],
            60,
            "two tries",
            every=0.2,
        )
        assert not (audited_node.data / "audit" / "forwarded-syslog").exists()
        assert "check the server behind it" in audited_node.log_tail(100)

        receiver.accepting.set()
        receiver.finish_request = lambda *arguments: AuditSink.finish_request(receiver, *arguments)
        wait_for(lambda: any(record["conclave"]["record"] == 1 for record in receiver.logged), 60, "the first record")


@LONG
def test_padded_policy_is_recorded_without_its_padding(audited_node):
    iam = audited_node.start().client(service="iam")
    iam.create_user(UserName="padded")
    statement = {
        "Effect": "Allow",
        "Action": "*",
        "Resource": "*",
        "Condition": {"StringNotEquals": {"aws:UserAgent": 'two  "blanks'}},
    }
    document = functions.policy(statement)
    for padding in (" " * 50_000, "\n\t" * 60_000):
        iam.put_user_policy(UserName="padded", PolicyName="all", PolicyDocument=document[0] + padding + document[1:])
    recorded = [
        record["requestParameters"]["policyDocument"] for record in records(audited_node, "--action", "PutUserPolicy")
    ]
    assert [json.loads(text) for text in recorded] == [json.loads(document)] * 2 and max(map(len, recorded)) < 200


@LONG
def test_maximum_size_tags_are_recorded(audited_node):
    tags = [{"Key": f"{number:02}" + "\u6f22" * 126, "Value": "\u5b57" * 256} for number in range(50)]
    audited_node.start().client().create_secret(Name="tagged", Tags=tags)
    assert len(records(audited_node, "--action", "CreateSecret")[0]["requestParameters"]["tags"]) == 50


@LONG
def test_denied_calls_get_small_records_and_are_only_counted_over_quota(audited_node):
    audited_node.start(options=["--audit-keep-bytes", str(4 << 20)]).client().create_secret(Name="early")
    outsider = new_account_root(audited_node)
    flooder = user(audited_node, of=outsider)
    colleague = user(audited_node, of=outsider)
    iam = client_with_credentials(audited_node, flooder.credentials, "iam")
    rng = random.Random(1)
    count = 400
    iam.meta.events.register(
        "before-send", lambda request, **_: request.headers.__setitem__("User-Agent", rng.randbytes(500).hex())
    )
    for _ in range(count):
        name = "".join(chr(rng.randrange(0x4E00, 0x9FFF)) for _ in range(2_000))
        assert (
            outcome(iam.get_policy, PolicyArn=f"arn:aws:iam::{flooder.arn.split(':')[4]}:policy/{name}")
            == "AccessDenied"
        )

    def counted():
        return sum(
            int(record["additionalEventData"]["count"]) for record in wait_for_records(audited_node, "RefusedRequests")
        )

    full_records = records(audited_node, "--action", "GetPolicy")
    assert (
        0 < len(full_records) < count / 2
        and max(len(json.dumps(record, ensure_ascii=False).encode()) for record in full_records) < 3_500
    )
    wait_for(lambda: counted() + len(full_records) == count, 60, "every refusal to be counted", every=0.3)
    assert metrics(audited_node)["conclave_audit_counted_calls_total"] == count - len(full_records)
    summary = wait_for_records(audited_node, "RefusedRequests", "--principal", flooder.arn)[0]
    assert (
        summary["recipientAccountId"] == flooder.arn.split(":")[4]
        and "GetPolicy AccessDenied" in summary["additionalEventData"]["calls"]
    )

    # Calls that need no permission do not bypass the caller's quota of records.
    sts = client_with_credentials(audited_node, flooder.credentials, "sts")
    for _ in range(20):
        sts.get_caller_identity()
    assert len(records(audited_node, "--action", "GetCallerIdentity", "--principal", flooder.arn)) < 10
    # The account that owns the requested secret still gets a record.
    assert (
        outcome(flooder.sm.get_secret_value, SecretId=audited_node.arn("x" * 500 + "-AbCdEf"))
        == "AccessDeniedException"
    )
    attributes = [{"AttributeKey": "EventName", "AttributeValue": "RefusedRequests"}]
    wait_for(
        lambda: audited_node.client(service="cloudtrail").lookup_events(LookupAttributes=attributes)["Events"],
        60,
        "the record",
        every=0.3,
    )
    # The flood does not hide other callers' records.
    assert outcome(client_with_credentials(audited_node, colleague.credentials).list_secrets) == "AccessDeniedException"
    assert (
        len(records(audited_node, "--action", "ListSecrets", "--outcome", "denied"))
        == len(records(audited_node, "--secret", "early"))
        == 1
    )
