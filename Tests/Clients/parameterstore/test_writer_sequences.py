"""No sequence of calls under a grant to write adds a reader to an existing secret or parameter.

After each call that succeeds, an administrator stores a new value, and every reader tries to read it.
"""

from __future__ import annotations

import json
import os
import random
from collections import Counter
from contextlib import suppress

import pytest
from botocore.exceptions import ClientError

from support.functions import policy
from support.grants import DENIED, Person, access, node_with_sign_in, put_grant
from support.identities import client_with_credentials
from support.keys import outcome, user
from support.marks import IS_LONG, LONG
from support.node import new_name, new_value

pytestmark = pytest.mark.about("parameterstore", "secretsmanager", "explain")

CALLS_PER_NAME = 16
TAGS = [{"Key": "class", "Value": "secret"}]
READ = {"Effect": "Allow", "Action": ["ssm:GetParameter", "secretsmanager:GetSecretValue"], "Resource": "*"}
DECRYPT = {"Effect": "Allow", "Action": "kms:Decrypt", "Resource": "*"}


class Account:
    """Two KMS keys, and readers of whom each kind of protection keeps at least one out."""

    def __init__(self, node):
        self.node = node
        self.keys = [node.client(service="kms").create_key()["KeyMetadata"]["Arn"] for _ in range(2)]
        deny = {**READ, "Effect": "Deny"}
        statements = {
            "no key": [READ],
            "first key": [READ, {**DECRYPT, "Resource": self.keys[0]}],
            "second key": [READ, {**DECRYPT, "Resource": self.keys[1]}],
            "denied by tag": [
                READ,
                DECRYPT,
                {**deny, "Condition": {"StringEquals": {"aws:ResourceTag/class": "secret"}}},
            ],
            "only untagged": [DECRYPT, {**READ, "Condition": {"Null": {"aws:ResourceTag/class": "true"}}}],
            "denied by type": [
                READ,
                DECRYPT,
                {**deny, "Condition": {"StringEquals": {"secretsmanager:resource/Type": "Closed"}}},
            ],
            "denied by the secret": [READ, DECRYPT],
        }
        self.readers = {name: user(node) for name in statements}
        iam = node.client(service="iam")
        for name, reader in self.readers.items():
            iam.put_user_policy(
                UserName=reader.credentials["UserName"], PolicyName="read", PolicyDocument=policy(*statements[name])
            )


def some(rng, **choices):
    """Returns a random subset of the members, each with one of its values."""
    return {member: rng.choice(values) for member, values in choices.items() if rng.random() < 0.4}


class Parameter:
    service = "ssm"
    pattern = "ssm:/w/*"

    def __init__(self, account, admin, rng):
        self.keys, self.admin, self.name = account.keys, admin, f"/w/{new_name('p')}"
        members = some(rng, KeyId=self.keys, Tags=[TAGS])
        kind = "SecureString" if "KeyId" in members else rng.choice(["String", "SecureString"])
        admin.put_parameter(Name=self.name, Value="1", Type=kind, **members)

    def random_call(self, rng):
        own = {"Name": self.name}
        types = ["String", "StringList", "SecureString"]
        settings = some(rng, Type=types, KeyId=[*self.keys, "alias/aws/ssm"], Tier=["Advanced"])
        return rng.choice(
            [
                *[("put_parameter", {**own, "Value": "2", "Overwrite": True, **settings})] * 3,
                ("put_parameter", {**own, "Value": "2", "Type": rng.choice(types)}),
                ("delete_parameter", own),
                ("delete_parameters", {"Names": ["/w/absent", self.name]}),
                ("label_parameter_version", {**own, "Labels": ["live"]}),
                (
                    "remove_tags_from_resource",
                    {"ResourceType": "Parameter", "ResourceId": self.name, "TagKeys": ["class"]},
                ),
            ]
        )

    def store(self, value):
        """Returns False if the parameter is deleted, since a new one needs a type."""
        return outcome(self.admin.put_parameter, Name=self.name, Value=value, Overwrite=True) == "ok"

    def read(self, client):
        return client.get_parameter(Name=self.name, WithDecryption=True)["Parameter"]["Value"]


class Secret:
    service = "secretsmanager"
    pattern = "w/*"

    def __init__(self, account, admin, rng):
        self.keys, self.admin, self.name = account.keys, admin, f"w/{new_name('s')}"
        members = some(rng, KmsKeyId=self.keys, Tags=[TAGS], Type=["Closed"])
        self.first_version = admin.create_secret(Name=self.name, SecretString="1", **members)["VersionId"]
        self.statement = {
            **READ,
            "Action": "secretsmanager:GetSecretValue",
            "Principal": {"AWS": account.readers["denied by the secret"].arn},
        }
        if rng.random() < 0.4:
            admin.put_resource_policy(SecretId=self.name, ResourcePolicy=policy({**self.statement, "Effect": "Deny"}))

    def random_call(self, rng):
        own = {"SecretId": self.name}
        settings = some(rng, KmsKeyId=[*self.keys, "", "alias/aws/secretsmanager"], Type=["Closed", "Open"])
        return rng.choice(
            [
                *[("update_secret", {**own, "SecretString": "2", **settings})] * 2,
                ("update_secret", {**own, "Type": "Open"}),
                ("create_secret", {"Name": self.name, "SecretString": "2", **settings}),
                ("put_secret_value", {**own, "SecretString": "2"}),
                ("update_secret_version_stage", {**own, "VersionStage": "old", "MoveToVersionId": self.first_version}),
                ("delete_secret", {**own, "ForceDeleteWithoutRecovery": rng.random() < 0.5}),
                ("restore_secret", own),
                ("untag_resource", {**own, "TagKeys": ["class"]}),
                ("delete_resource_policy", own),
                ("put_resource_policy", {**own, "ResourcePolicy": policy(self.statement)}),
            ]
        )

    def store(self, value):
        """Returns False if the secret is deleted."""
        return outcome(self.admin.put_secret_value, SecretId=self.name, SecretString=value) == "ok"

    def read(self, client):
        return client.get_secret_value(SecretId=self.name)["SecretString"]


@pytest.fixture(scope="module")
def account(tmp_path_factory, provider):
    with node_with_sign_in(tmp_path_factory.mktemp("writers"), provider) as node:
        yield Account(node)


def new_writer(node, provider, kind, pattern):
    """Returns the writer's credentials. A user's grant is stored in the same form as by release 0.10.0."""
    if kind == "user":
        credentials = user(node).credentials
        access(node, "grant", "--user", credentials["UserName"], "--write", pattern)
        return credentials
    team = new_name("team")
    put_grant(node, Team=team, Right="write", Pattern=pattern, **({"Approvers": team} if kind == "approval" else {}))
    person = Person(node, provider, team)
    if kind == "approval":
        Person(node, provider, team).approve(person.request(pattern, Right="write"))
    return person.credentials


def readers_of_next_value(item, clients):
    """Returns None while the item is deleted."""
    value = new_value()
    if not item.store(value):
        return None
    readers = set()
    for name, client in clients.items():
        with suppress(ClientError):
            if item.read(client) == value:
                readers.add(name)
    return readers


@pytest.mark.parametrize("item_type", [Parameter, Secret])
@pytest.mark.parametrize(
    ("kind", "name_count"),
    [("user", 6), *(pytest.param(kind, 20 if IS_LONG else 6, marks=LONG) for kind in ("team", "approval"))],
)
def test_no_sequence_of_a_writers_calls_adds_a_reader(account, provider, item_type, kind, name_count):
    node = account.node
    seed = os.environ.get("CONCLAVE_SEED", "1")
    rng = random.Random(f"{seed} {kind}")
    callers = {name: reader.credentials for name, reader in account.readers.items()}
    callers["writer"] = new_writer(node, provider, kind, item_type.pattern)
    clients = {name: client_with_credentials(node, key, item_type.service) for name, key in callers.items()}
    admin = node.client(service=item_type.service)
    outcomes = Counter()
    for _ in range(name_count):
        item = item_type(account, admin, rng)
        before = readers_of_next_value(item, clients)
        assert "writer" in before
        history = []
        for _ in range(CALLS_PER_NAME):
            operation, members = item.random_call(rng)
            result = outcome(getattr(clients["writer"], operation), **members)
            outcomes[result] += 1
            history.append((operation, members, result))
            if result == "ok" and (after := readers_of_next_value(item, clients)) is not None:
                assert after <= before, f"seed {seed}: {after - before} can read after {json.dumps(history, indent=1)}"
                before = after
    assert min(outcomes["ok"], outcomes[DENIED]) >= name_count, outcomes


@LONG
def test_writer_changes_the_type_of_a_secret_only_if_no_policy_depends_on_it(own_node):
    writer = client_with_credentials(own_node, new_writer(own_node, None, "user", "w/*"))
    writer.create_secret(Name="w/a", Type="Open")
    writer.update_secret(SecretId="w/a", Type="Closed")
    Account(own_node)
    assert [outcome(writer.update_secret, SecretId="w/a", Type=it) for it in ("Closed", "Open")] == ["ok", DENIED]
    user(own_node, "secretsmanager:*").sm.update_secret(SecretId="w/a", Type="Open")
