"""`conclave notify`, and the messages of a single node."""

from __future__ import annotations

import base64
import json
import os
import shutil
from collections.abc import Iterator
from datetime import datetime, timedelta, timezone
from pathlib import Path

import pytest

from support import functions
from support.disk import small_file_system
from support.files import read_files
from support.findings import WATCHED, wait_for_finding, wait_for_no_finding
from support.grants import OnRequest
from support.keys import SHORT
from support.marks import LONG
from support.metrics import metrics
from support.node import Node, new_value
from support.notifications import SECONDS, Receiver, notify, running_receiver
from support.operator import conclave, refusal
from support.sign_in import enable
from support.waiting import wait_for

pytestmark = pytest.mark.about("notifications")


@pytest.fixture
def own_node(make_node) -> Node:
    return make_node(options=[*SHORT, *WATCHED]).start()


@pytest.fixture
def receiver(tmp_path: Path) -> Iterator[Receiver]:
    with running_receiver(tmp_path / "receiver") as running:
        yield running


def create_expiring(node: Node, name: str, days: int) -> str:
    date = (datetime.now(timezone.utc) + timedelta(days=days)).strftime("%Y-%m-%d")
    tags = [{"Key": "conclave:expires", "Value": date}]
    return node.client().create_secret(Name=name, SecretString=new_value(), Tags=tags)["ARN"]


def run(node: Node, *arguments: object) -> str:
    done = conclave(*arguments, "--data-dir", node.data)
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_last_week_of_a_secret_is_announced_with_a_valid_signature(own_node, receiver):
    webhooks = pytest.importorskip("standardwebhooks", reason="standardwebhooks needs Python 3.10")
    create_expiring(own_node, "later", 12)
    arn = create_expiring(own_node, "soon", 5)
    key = receiver.add_to(own_node)["signing_key"]

    finding = receiver.wait_for_event("finding.began")["finding"]
    assert finding.pop("expires").endswith("T00:00:00Z")
    assert finding == {"code": "secret-expiring", "severity": "warning", "subject": arn}
    own_node.client().tag_resource(SecretId=arn, Tags=[{"Key": "conclave:expires", "Value": "never"}])
    assert receiver.wait_for_event("finding.ended")["finding"]["subject"] == arn

    cluster = json.loads(run(own_node, "status", "--format", "json"))["cluster"]
    assert len(receiver.posts) == 2 and len(receiver.events("finding.began")) == 1
    for post in receiver.posts:
        data = webhooks.Webhook(key).verify(post.body, post.headers)["data"]
        assert (post.path, data["cluster"], data["region"]) == (receiver.path, cluster["id"], own_node.region)
        with pytest.raises(webhooks.WebhookVerificationError):
            webhooks.Webhook(key).verify(post.body + b" ", post.headers)


def test_url_and_key_are_stored_like_secrets(own_node, receiver):
    key = receiver.add_to(own_node)["signing_key"].removeprefix("whsec_")
    run(own_node, "notify", "test", "ops")
    assert receiver.events("test")
    receiver.status = 404
    failure = refusal(conclave("notify", "test", "ops", "--data-dir", own_node.data))
    assert f"{receiver.host} answers with status 404" in failure

    listed = run(own_node, "notify", "list")
    assert listed.split()[4:] == ["ops", "webhook", receiver.host, "nothing"]
    trail = run(own_node, "audit", "search", "--action", "*NotificationReceiver", "--format", "json")
    assert "AddNotificationReceiver" in trail and receiver.host in trail
    shown = [failure.encode(), json.dumps(notify(own_node, "list")).encode(), trail.encode()]
    files = [content for _, content in read_files(own_node.directory)]
    for secret in (receiver.path.split("=")[1].encode(), key.encode(), base64.b64decode(key)):
        assert not any(secret in content for content in shown + files)

    notify(own_node, "remove", "ops")
    assert notify(own_node, "list")["receivers"] == []


@LONG
def test_bad_input_is_refused_without_quoting_the_url(own_node, receiver, tmp_path):
    file = tmp_path / "url"

    def add(content: str, name: str = "ops", path: object = file):
        file.write_bytes(content.encode())
        return conclave("notify", "add", name, "--kind", "slack", "--url-file", path, "--data-dir", own_node.data)

    url = f"https://{receiver.host}/hidden"
    for done, expected in [
        (add(""), "must hold one URL"),
        (add(f"{url}\n{url}\n"), "must hold one URL"),
        (add(url.replace("https", "http")), "HTTPS is required"),
        (add(url + "a" * 5000), "at most 4096"),
        (add(url.replace("127.0.0.1", "localhost")), "leads to a loopback"),
        (add(url, path=url), "the URL is a secret"),
        (add(url, name=url), "a receiver's name has"),
        (conclave("notify", "remove", "ops", "--data-dir", own_node.data), "there is no receiver 'ops'"),
    ]:
        assert expected in refusal(done) and "hidden" not in done.stderr
    done = add(f"\ufeff{url}\r\n")
    assert done.returncode == 0 and "whsec_" not in done.stdout
    assert "exists" in refusal(add(url))
    assert "--ca-file" in refusal(conclave("notify", "test", "ops", "--data-dir", own_node.data))
    assert receiver.posts == []


@LONG
def test_storm_becomes_one_chat_message_without_mentions(own_node, receiver, tmp_path):
    for number in range(30):
        create_expiring(own_node, f"@channel/www.example.org/{number}", -1)
    wait_for(
        lambda: metrics(own_node).get('conclave_findings{code="secret-expired",severity="warning"}') == 30,
        SECONDS,
        "all findings",
    )
    with running_receiver(tmp_path / "teams") as teams:
        receiver.add_to(own_node, "slack", "slack")
        teams.add_to(own_node, "teams", "teams")
        wait_for(lambda: receiver.posts and teams.posts, SECONDS, "both messages")
    (slack_post,), (teams_post,) = receiver.posts, teams.posts
    (attachment,) = teams_post.json["attachments"]
    assert attachment["contentType"] == "application/vnd.microsoft.card.adaptive"
    for lines in (
        slack_post.json["text"].splitlines(),
        [block["inlines"][0]["text"] for block in attachment["content"]["body"]],
    ):
        assert own_node.region in lines[0] and len(lines) == 23 and lines[-2] == "Not listed: 10 secret-expired."
        assert not any("@channel" in line or "example.org" in line for line in lines)


@LONG
def test_requests_are_announced_with_a_link_and_then_their_decisions(own_node, receiver, provider, tmp_path):
    enable(own_node, provider)
    scene = OnRequest(own_node, provider)
    scene.approved()
    reason = "<!channel> @here https://a.example"
    receiver.add_to(own_node)
    with running_receiver(tmp_path / "slack") as slack:
        slack.add_to(own_node, "slack", "slack")
        request = scene.person.request(scene.api, Reason=reason, DurationSeconds=1_800)
        announced = receiver.wait_for_event("request.created")["request"]
        text = wait_for(lambda: slack.posts, SECONDS, "the chat message")[0].json["text"]
    url = f"{own_node.endpoint}/console#/requests/{request}"
    assert announced == {
        "id": request,
        "account": own_node.account,
        "person": scene.person.email,
        "right": "read",
        "pattern": scene.api,
        "reason": reason,
        "duration_seconds": 1_800,
        "approvers": scene.approvers,
        "url": url,
    }
    assert f"<{url}|" in text and not any(word in text for word in reason.split())

    scene.approver.approve(request)
    decision = {**announced, "decided_by": scene.approver.email}
    assert receiver.wait_for_event("request.approved")["request"] == decision
    denied = scene.person.request(scene.pattern)
    scene.approver.call("DenyAccessRequest", RequestId=denied)
    assert receiver.wait_for_event("request.denied")["request"]["id"] == denied
    assert len(receiver.events("request.approved")) == 1


@LONG
def test_error_of_a_function_is_not_sent(own_node, receiver):
    receiver.add_to(own_node)
    function = functions.register(own_node)
    sm = own_node.client()
    arn = sm.create_secret(Name="db", SecretString=new_value())["ARN"]
    sm.rotate_secret(SecretId=arn, RotationLambdaARN=function)
    functions.Invocation(own_node, function).end("the password hunter2 is refused")
    assert "hunter2" in wait_for_finding(own_node, "rotation-failing", arn)["text"]
    assert receiver.wait_for_event("finding.began", "rotation-failing")["finding"]["subject"] == arn
    assert not any(b"hunter2" in post.body for post in receiver.posts)


@LONG
def test_failing_receiver_is_a_finding_and_delays_no_other(own_node, receiver, tmp_path):
    with running_receiver(tmp_path / "hung") as hung, running_receiver(tmp_path / "failing") as failing:
        hung.answering.clear()
        failing.status = 503
        hung.add_to(own_node, "a-hung")
        failing.add_to(own_node, "failing")
        receiver.add_to(own_node)
        create_expiring(own_node, "old", -1)
        receiver.wait_for_event("finding.began", "secret-expired")
        assert "status 503" in wait_for_finding(own_node, "notifications-failing", "receiver failing")["text"]
        receiver.wait_for_event("finding.began", "notifications-failing")
        assert notify(own_node, "list")["receivers"][1]["waiting_since"]
        assert metrics(own_node)['conclave_notification_attempts_total{result="failed"}'] >= 3
        assert len({(post.headers["webhook-id"], post.body) for post in failing.posts}) == 1

        hung.answering.set()
        failing.status = 200
        failing.wait_for_event("finding.began", "secret-expired")
        wait_for_no_finding(own_node, "notifications-failing")


@LONG
def test_retry_after_is_honoured_and_removal_ends_the_finding(own_node, receiver):
    receiver.status, receiver.extra_headers = 429, b"retry-after: 600\r\n"
    receiver.add_to(own_node)
    create_expiring(own_node, "old", -1)
    wait_for_finding(own_node, "notifications-failing", "receiver ops")
    notify(own_node, "remove", "ops")
    wait_for_no_finding(own_node, "notifications-failing")
    assert len(receiver.posts) == 1


@LONG
def test_restored_copy_sends_nothing_until_it_is_resumed(own_node, receiver, tmp_path):
    receiver.add_to(own_node)
    run(own_node, "operator", "rotate-keys")
    run(own_node, "operator", "snapshot", "save", tmp_path / "snapshot")
    own_node.stop()
    key = shutil.move(own_node.data / "seal.key", tmp_path)
    shutil.rmtree(own_node.data)
    run(own_node, "operator", "snapshot", "restore", tmp_path / "snapshot", "--seal-key-file", key)
    own_node.start(options=["--seal-key-file", key])

    # Each of these takes a round of checks. Together they last longer than a message is held back.
    for number in range(4):
        wait_for_finding(own_node, "secret-expired", create_expiring(own_node, f"old-{number}", -1), confidential=True)
    assert "operator resume" in refusal(conclave("notify", "test", "ops", "--data-dir", own_node.data))
    assert notify(own_node, "list")["paused"] and receiver.posts == []
    run(own_node, "rotation", "resume")
    receiver.wait_for_event("finding.began", "secret-expired")


@LONG
def test_low_disk_is_announced_although_nothing_can_be_stored(receiver, tmp_path):
    with small_file_system(tmp_path / "disk", 400) as disk:
        node = Node(tmp_path, data=disk / "data", options=SHORT)
        node.init()
        try:
            receiver.add_to(node.start())
            space = os.statvfs(disk)
            with open(disk / "ballast", "wb") as ballast:
                os.posix_fallocate(ballast.fileno(), 0, space.f_bavail * space.f_frsize - (240 << 20))
            receiver.wait_for_event("finding.began", "disk-low")
            (disk / "ballast").unlink()
            receiver.wait_for_event("finding.ended", "disk-low")
            assert len(receiver.events("finding.began", "disk-low")) == 1
        finally:
            node.kill()
