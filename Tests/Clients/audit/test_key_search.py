"""A search for an access key finds the calls of all sessions that the key has made possible."""

from __future__ import annotations

import json
import re
import subprocess
from datetime import UTC, datetime

import pytest

from support.audit import AUDITED
from support.denials import session
from support.grants import call
from support.identities import client_with_credentials
from support.keys import new_account_root, user
from support.marks import LONG
from support.node import Node, new_name
from support.operator import conclave
from support.release import LEVEL, previous_executable, status
from support.running import running_node
from support.trail_gaps import prune_trail
from support.waiting import wait_for

pytestmark = pytest.mark.about("audit", "iam")

WAYS = {"key", "console", "session", "federated", "role", "chain", "session-role"}


def document(**statement):
    return json.dumps({"Version": "2012-10-17", "Statement": {"Effect": "Allow", **statement}})


def new_role(iam, trusted):
    name = new_name("role")
    trust = document(Action="sts:AssumeRole", Principal={"AWS": trusted})
    arn = iam.create_role(RoleName=name, AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    iam.put_role_policy(RoleName=name, PolicyName="all", PolicyDocument=document(Action="*", Resource="*"))
    return arn


def assume(node, credentials, role):
    return client_with_credentials(node, credentials, "sts").assume_role(RoleArn=role, RoleSessionName="job")[
        "Credentials"
    ]


class Theft:
    """A key, with a session of each kind. Its user has a second key, whose calls no search may list."""

    def __init__(self, node):
        self.node = node
        self.folder = new_name("theft")
        iam = node.client(service="iam")
        owner = user(node, "secretsmanager:GetSecretValue", "sts:*")
        key = owner.credentials
        self.key_id = key["AccessKeyId"]
        role = new_role(iam, owner.arn.split(":")[4])
        sts = client_with_credentials(node, key, "sts")
        everything = document(Action="*", Resource="*")
        self.callers = {
            "key": key,
            "console": session(node, key, "Action=GetConsoleSession"),
            "session": sts.get_session_token()["Credentials"],
            "federated": sts.get_federation_token(Name="guest", Policy=everything)["Credentials"],
            "role": assume(node, key, role),
            "other": assume(node, iam.create_access_key(UserName=key["UserName"])["AccessKey"], role),
        }
        self.callers["chain"] = assume(node, assume(node, self.callers["role"], role), role)
        self.callers["session-role"] = assume(node, self.callers["session"], role)
        for way in self.callers:
            node.client().create_secret(Name=f"{self.folder}/{way}", SecretString="value")

    def read(self):
        """Reads one secret as each caller, and returns the time of the first read."""
        for way, credentials in self.callers.items():
            client_with_credentials(self.node, credentials).get_secret_value(SecretId=f"{self.folder}/{way}")
        first = conclave(
            "audit",
            "export",
            "--action",
            "GetSecretValue",
            "--secret",
            f"{self.folder}/key",
            "--data-dir",
            self.node.data,
        )
        return json.loads(first.stdout.splitlines()[-1])["eventTime"]

    def ways(self, text):
        return set(re.findall(rf"{self.folder}/({'|'.join(sorted(self.callers, key=len, reverse=True))})", text))

    def found(self, *command, key_id=None, place=None):
        place = ("--data-dir", self.node.data) if place is None else place
        done = conclave(*command, "--principal", key_id or self.key_id, *place, **self.node.client_environment())
        assert done.returncode == 0, done
        return self.ways(done.stdout)

    def assert_every_search_is_whole(self, since):
        for place in (None, ()):
            for command in (("audit", "search"), ("audit", "export", "--since", since), ("secret", "usage")):
                assert self.found(*command, place=place) == WAYS, command
        pages, token = [], None
        while token or not pages:
            pages.append(call(self.node, None, "SearchAuditRecords", principal=self.key_id, limit=2, next_token=token))
            token = pages[-1].get("next_token")
        assert self.ways(json.dumps(pages)) == WAYS
        assert self.found("audit", "search", key_id=self.callers["role"]["AccessKeyId"]) == {"role", "chain"}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("key-search"), options=AUDITED) as started:
        yield started


def test_a_search_for_a_key_finds_its_sessions(node):
    theft = Theft(node)
    theft.assert_every_search_is_whole(theft.read())

    revoked = conclave("access", "key", "revoke", theft.key_id, **node.client_environment())
    (advice,) = re.findall(r"^  conclave (.*)", revoked.stdout, re.MULTILINE)
    assert theft.ways(conclave(*advice.split(), **node.client_environment()).stdout) == WAYS

    attribute = {"AttributeKey": "AccessKeyId", "AttributeValue": theft.key_id}
    events = node.client(service="cloudtrail").lookup_events(LookupAttributes=[attribute])["Events"]
    assert {event["AccessKeyId"] for event in events} == {theft.key_id}


@LONG
def test_tail_follows_later_sessions_of_a_key_and_says_that_it_cannot_for_a_session(node, tmp_path):
    key = user(node, "secretsmanager:GetRandomPassword").credentials
    sts = client_with_credentials(node, key, "sts")

    def follow(key_id, first, act=None):
        output = tmp_path / key_id
        command = [node.binary, "audit", "tail", "--principal", key_id, "--data-dir", node.data]
        with output.open("w") as file, subprocess.Popen(command, stdout=file, stderr=file) as tail:
            try:
                wait_for(lambda: first in output.read_text(), 30, first)
                if act:
                    act()
                    wait_for(lambda: "GetRandomPassword" in output.read_text(), 30, "the session's call")
            finally:
                tail.terminate()

    follow(sts.get_session_token()["Credentials"]["AccessKeyId"], "are not followed")
    follow(
        key["AccessKeyId"],
        "GetSessionToken",
        lambda: client_with_credentials(node, sts.get_session_token()["Credentials"]).get_random_password(),
    )


@LONG
def test_a_search_says_that_the_record_of_an_older_session_is_lost(tmp_path):
    with running_node(tmp_path, binary=previous_executable(), options=AUDITED) as node:
        key = user(node, "secretsmanager:GetRandomPassword").credentials
        stolen = client_with_credentials(node, key, "sts").get_session_token()["Credentials"]
        prune_trail(node)
        node.stop()
        node.start(same_port=True)
        since = datetime.now(UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")
        client_with_credentials(node, stolen).get_random_password()
        node.stop()
        node.binary = Node(tmp_path).binary
        node.start(same_port=True)
        wait_for(lambda: status(node.binary, node)["level"] == LEVEL, 60, "the new level")
        for period, code in ((("--since", since), 2), ((), 0)):
            done = conclave("audit", "search", "--principal", key["AccessKeyId"], *period, "--data-dir", node.data)
            assert done.returncode == code and "the records that opened them" in done.stderr, done


@LONG
def test_a_session_in_another_account_is_found_on_a_node_and_is_a_gap_elsewhere(node):
    own, other = new_account_root(node), new_account_root(node)
    key = user(node, "sts:AssumeRole", of=own).credentials
    role = new_role(client_with_credentials(node, other.credentials, "iam"), own.arn)
    other.sm.create_secret(Name="far", SecretString="value")
    client_with_credentials(node, assume(node, key, role)).get_secret_value(SecretId="far")
    search = ("audit", "search", "--principal", key["AccessKeyId"])

    def as_root(root, *arguments):
        variables = {
            "AWS_ACCESS_KEY_ID": root.credentials["AccessKeyId"],
            "AWS_SECRET_ACCESS_KEY": root.credentials["SecretAccessKey"],
        }
        return conclave(*arguments, **{**node.client_environment(), **variables})

    assert "GetSecretValue" in conclave(*search, "--data-dir", node.data).stdout
    done = as_root(own, *search)
    assert done.returncode == 2 and "a role of another account" in done.stderr, done
    assert "GetSecretValue" not in done.stdout + as_root(other, *search).stdout
    exported = as_root(other, "audit", "export", "--action", "GetSecretValue", "--action", "AssumeRole").stdout
    assert "GetSecretValue" in exported and key["AccessKeyId"] not in exported


@LONG
def test_records_of_the_last_release_are_found_on_the_node_and_in_the_archive(tmp_path, s3_store, s3_proxy):
    archive = (f"s3://{s3_store.new_bucket()}/trail", *s3_proxy.flags)
    node = Node(tmp_path, binary=previous_executable(), options=(*AUDITED, "--audit-archive-url", *archive))
    try:
        node.init()
        node.start()
        theft = Theft(node)
        since = theft.read()
        done = conclave("audit", "search", "--principal", theft.key_id, **node.client_environment())
        assert done.returncode == 2 and "older release" in done.stderr, done

        node.stop()
        node.binary = Node(tmp_path).binary
        node.start(same_port=True)
        wait_for(lambda: status(node.binary, node)["level"] == LEVEL, 60, "the new level")
        theft.assert_every_search_is_whole(since)
        later = Theft(node)
        later.read()
        node.stop()
        for each in (theft, later):
            for command in ("search", "export"):
                assert each.found("audit", command, place=archive) == WAYS
    finally:
        node.end()
