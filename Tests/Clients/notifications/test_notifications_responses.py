"""How a node reads a receiver's response, and what it does after a refusal."""

from __future__ import annotations

import pytest

from support.certificates import Authority
from support.findings import WATCHED, findings_with_code, wait_for_finding, wait_for_no_finding
from support.grants import OnRequest
from support.keys import SHORT
from support.marks import LONG
from support.notifications import SECONDS, response, running_receiver
from support.operator import conclave, refusal
from support.sign_in import enable
from support.waiting import wait_for

pytestmark = [pytest.mark.about("notifications"), LONG]

THROTTLED = b"Webhook message delivery failed with error: Microsoft Teams endpoint returned HTTP error 429"
WITHOUT_LENGTH = b"HTTP/1.0 200 OK\r\n\r\n"


@pytest.fixture
def own_node(make_node):
    return make_node(options=[*SHORT, *WATCHED]).start()


@pytest.fixture
def receiver(tmp_path):
    with running_receiver(tmp_path / "receiver") as running:
        yield running


def send_test(node, receiver, name, raw_response):
    receiver.raw_response = raw_response
    return conclave("notify", "test", name, "--data-dir", node.data)


def create_expired(node, name):
    tags = [{"Key": "conclave:expires", "Value": "2020-01-01"}]
    return node.client().create_secret(Name=name, SecretString="x", Tags=tags)["ARN"]


def test_success_does_not_depend_on_the_end_of_the_body(own_node, receiver):
    receiver.add_to(own_node)
    for raw_response in (
        WITHOUT_LENGTH,
        WITHOUT_LENGTH + b"thanks",
        response(200, b"truncated")[:-3],
        response(200, bytes(2 << 20)),
        b"HTTP/1.1 100 Continue\r\n\r\n" + response(204),
        b"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\nnot a chunk",
    ):
        done = send_test(own_node, receiver, "ops", raw_response)
        assert done.returncode == 0, (raw_response[:80], done.stderr)
    assert "no answer" in refusal(send_test(own_node, receiver, "ops", b"HTTP/1.1 20"))


def test_success_does_not_wait_for_a_body_that_never_ends(own_node, receiver):
    receiver.add_to(own_node)
    receiver.keeps_connection = True
    assert send_test(own_node, receiver, "ops", WITHOUT_LENGTH).returncode == 0


def test_audit_sink_may_answer_without_a_length(make_node, tmp_path):
    authority = Authority(tmp_path)
    with running_receiver(tmp_path, authority.issue(), authority.file) as sink:
        sink.raw_response = WITHOUT_LENGTH
        options = ["--audit-sink", f"https://{sink.host}/in", "--audit-ca-file", str(authority.file)]
        node = make_node(options=options).start()
        wait_for(lambda: sink.posts, SECONDS, "the first records")
        node.client().create_secret(Name="later")
        wait_for(lambda: len(sink.posts) > 1, SECONDS, "more records")
    assert not set(sink.posts[0].body.splitlines()) & set(sink.posts[1].body.splitlines())


def test_error_in_the_body_of_a_chat_service_is_a_failure(own_node, receiver):
    for kind in ("slack", "teams"):
        receiver.add_to(own_node, kind, kind)
    for kind, raw_response, expected in [
        ("teams", response(200, THROTTLED), "error 429"),
        ("teams", WITHOUT_LENGTH + THROTTLED, "error 429"),
        ("slack", response(200, b"<!DOCTYPE html><title>Sign in</title>"), "web page"),
        ("slack", response(410, b"channel_is_archived"), "status 410 (channel_is_archived)"),
    ]:
        assert expected in refusal(send_test(own_node, receiver, kind, raw_response))
    assert send_test(own_node, receiver, "slack", response(200, b'{"success":true}')).returncode == 0


def test_refused_request_is_redacted_and_blocks_no_other(own_node, receiver, provider):
    enable(own_node, provider)
    scene = OnRequest(own_node, provider)
    refused = scene.person.request(scene.api, Reason="undo DROP TABLE")
    other = scene.person.request(scene.pattern, Reason="障害対応" * 60)
    receiver.refused_text = b"DROP TABLE"
    receiver.add_to(own_node)

    wait_for(lambda: len(receiver.events("request.created")) == 2, SECONDS, "both requests")
    first, second = (event["request"] for event in receiver.events("request.created"))
    assert (first["id"], first["reason"]) == (refused, "redacted") and first["url"].endswith(refused)
    assert second["id"] == other and set(second["reason"]) == set("障害対応…")
    assert refused in wait_for_finding(own_node, "notification-refused", "receiver ops")["text"]
    receiver.wait_for_event("finding.began", "notification-refused")
    wait_for_no_finding(own_node, "notification-refused")


@pytest.mark.parametrize("kind", ["webhook", "slack", "teams"])
def test_token_in_a_reason_is_cut(own_node, receiver, provider, kind):
    enable(own_node, provider)
    scene = OnRequest(own_node, provider)
    scene.person.request(scene.api, Reason=f"conclave-app-v1.{'K' * 20}.{'s' * 40}.AAAA fails")
    receiver.add_to(own_node, kind=kind)
    posted = wait_for(lambda: [post for post in receiver.posts if "K" * 20 in str(post.json)], SECONDS, "the request")
    assert "ssss" not in str(posted[0].json)


def test_event_that_is_refused_in_every_form_is_dropped_and_tried_again(own_node, receiver):
    receiver.refused_text = b"secret-expired"
    arn = create_expired(own_node, "old")
    receiver.add_to(own_node)
    receiver.wait_for_event("finding.began", "notification-refused")
    assert "dropped" in findings_with_code(own_node, "notification-refused")[0]["text"]
    receiver.refused_text = None
    assert receiver.wait_for_event("finding.began", "secret-expired")["finding"]["subject"] == arn
