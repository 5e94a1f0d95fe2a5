"""Notifications while nodes fail and leaders change."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from support.cluster import Cluster
from support.findings import finding_log_lines
from support.keys import SHORT
from support.marks import LONG
from support.notifications import SECONDS, Receiver, running_receiver
from support.waiting import wait_for

pytestmark = [pytest.mark.about("notifications"), LONG, pytest.mark.timeout(400)]

CLUSTER_OPTIONS = SHORT


@pytest.fixture
def receiver(own_cluster: Cluster, tmp_path: Path) -> Iterator[Receiver]:
    with running_receiver(tmp_path / "receiver") as running:
        running.add_to(own_cluster.nodes[0])
        yield running


def subjects(receiver: Receiver, kind: str, code: str) -> list[str]:
    return [event["finding"]["subject"] for event in receiver.events(kind, code)]


def test_next_leader_repeats_only_the_unconfirmed_message_under_its_id(own_cluster, receiver):
    def create_expired(name: str) -> str:
        tags = [{"Key": "conclave:expires", "Value": "2020-01-01"}]
        return own_cluster.client().create_secret(Name=name, SecretString="x", Tags=tags)["ARN"]

    first = create_expired("first")
    receiver.wait_for_event("finding.began", "secret-expired")
    receiver.answering.clear()
    second = create_expired("second")
    (unconfirmed,) = wait_for(
        lambda: [post for post in receiver.posts if second.encode() in post.body], SECONDS, "the second message"
    )
    own_cluster.leader().kill()
    receiver.answering.set()

    receiver.wait_for_event("finding.began", "node-unreachable")
    attempts = [post for post in receiver.posts if post.headers["webhook-id"] == unconfirmed.headers["webhook-id"]]
    assert len(attempts) >= 2 and {post.body for post in attempts} == {unconfirmed.body}
    assert subjects(receiver, "finding.began", "secret-expired") == [first, second]


def test_finding_of_one_follower_is_announced_and_does_not_end_with_the_node(own_cluster, receiver):
    follower = own_cluster.leader_and_others()[1][0]
    number = own_cluster.number(follower)
    (follower.data / "seal.key").rename(follower.directory / "moved.key")
    assert receiver.wait_for_event("finding.began", "seal-failing")["finding"]["subject"].endswith(f"node {number}")

    follower.kill()
    receiver.wait_for_event("finding.began", "node-unreachable")
    # Another finding begins and ends, which takes longer than announcing an end.
    sm = own_cluster.leader().client()
    sm.create_secret(Name="old", SecretString="x", Tags=[{"Key": "conclave:expires", "Value": "2020-01-01"}])
    receiver.wait_for_event("finding.began", "secret-expired")
    sm.delete_secret(SecretId="old")
    receiver.wait_for_event("finding.ended", "secret-expired")
    assert not receiver.events("finding.ended", "seal-failing")

    (follower.directory / "moved.key").rename(follower.data / "seal.key")
    follower.start(same_port=True)
    receiver.wait_for_event("finding.ended", "seal-failing")


def test_one_survivor_announces_a_lost_majority_and_its_end_after_a_restart(own_cluster, receiver):
    own_cluster.join()
    own_cluster.wait_until_healthy()
    first, second, *lost = own_cluster.nodes
    for node in lost:
        node.kill()
    subject = "cluster, as node 1 sees it"
    assert receiver.wait_for_event("finding.began", "no-majority")["finding"]["severity"] == "critical"

    wait_for(lambda: finding_log_lines(second, "no-majority"), SECONDS, "the second survivor to see the outage")
    assert subjects(receiver, "finding.began", "no-majority") == [subject]

    first.stop()
    for node in (first, *lost):
        node.start(same_port=True)
    wait_for(lambda: subject in subjects(receiver, "finding.ended", "no-majority"), SECONDS, "the end of the outage")
    assert subjects(receiver, "finding.began", "no-majority").count(subject) == 1
    wait_for(lambda: not list(first.data.glob("outage-*")), SECONDS, "the node to delete its record of the outage")
