"""A write with ExpectedPolicyHash is applied only to the policy that its caller has read."""

from __future__ import annotations

import hashlib
import json
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable, NamedTuple
from urllib.parse import unquote

import pytest
from botocore.config import Config
from botocore.handlers import json_decode_policies

from support.functions import policy
from support.keys import outcome
from support.marks import LONG
from support.node import ACCOUNT, Node, new_name

pytestmark = pytest.mark.about("iam")

ROOT = {"AWS": f"arn:aws:iam::{ACCOUNT}:root"}
READING = {"Effect": "Allow", "Action": "secretsmanager:GetSecretValue", "Resource": "*"}
TRUST = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": ROOT}


class Target(NamedTuple):
    """A stored policy. `read` and `write` take a client of the `service`."""

    service: str
    statement: dict
    read: Callable[[Any], str]
    write: Callable[[Any, str], Any]

    def text(self, sid: str) -> str:
        return policy({"Sid": sid, **self.statement})


def inline(kind: str) -> Callable[[Node], Target]:
    def create(node: Node) -> Target:
        holder = {f"{kind.title()}Name": new_name("edit-")}
        trust = {"AssumeRolePolicyDocument": policy(TRUST)} if kind == "role" else {}
        iam = node.client(service="iam")
        getattr(iam, f"create_{kind}")(**holder, **trust)
        target = Target(
            "iam",
            READING,
            lambda iam: unquote(getattr(iam, f"get_{kind}_policy")(**holder, PolicyName="p")["PolicyDocument"]),
            lambda iam, text: getattr(iam, f"put_{kind}_policy")(**holder, PolicyName="p", PolicyDocument=text),
        )
        target.write(iam, target.text("First"))
        return target

    return create


def trust(node: Node) -> Target:
    """Names a user, whom the stored text has by ID."""
    name, iam = new_name("edit-"), node.client(service="iam")
    statement = {**TRUST, "Principal": {"AWS": iam.create_user(UserName=name)["User"]["Arn"]}}
    iam.create_role(RoleName=name, AssumeRolePolicyDocument=policy(statement))
    return Target(
        "iam",
        statement,
        lambda iam: unquote(iam.get_role(RoleName=name)["Role"]["AssumeRolePolicyDocument"]),
        lambda iam, text: iam.update_assume_role_policy(RoleName=name, PolicyDocument=text),
    )


def managed(node: Node) -> Target:
    made = node.client(service="iam").create_policy(PolicyName=new_name("edit-"), PolicyDocument=policy(READING))
    arn = made["Policy"]["Arn"]

    def read(iam: Any) -> str:
        version = iam.get_policy(PolicyArn=arn)["Policy"]["DefaultVersionId"]
        return unquote(iam.get_policy_version(PolicyArn=arn, VersionId=version)["PolicyVersion"]["Document"])

    def write(iam: Any, text: str) -> None:
        iam.create_policy_version(PolicyArn=arn, PolicyDocument=text, SetAsDefault=True)

    return Target("iam", READING, read, write)


def resource(node: Node) -> Target:
    """Starts without a policy. An empty text deletes the policy."""
    secret = {"SecretId": node.client().create_secret(Name=new_name(), SecretString="v")["ARN"]}
    user = node.client(service="iam").create_user(UserName=new_name("edit-"))["User"]["Arn"]
    return Target(
        "secretsmanager",
        {**READING, "Principal": {"AWS": user}},
        lambda sm: sm.get_resource_policy(**secret).get("ResourcePolicy", ""),
        lambda sm, text: (
            sm.put_resource_policy(**secret, ResourcePolicy=text) if text else sm.delete_resource_policy(**secret)
        ),
    )


def key(node: Node) -> Target:
    named = {"KeyId": node.client(service="kms").create_key()["KeyMetadata"]["KeyId"], "PolicyName": "default"}
    user = node.client(service="iam").create_user(UserName=new_name("edit-"))["User"]["Arn"]
    return Target(
        "kms",
        {"Effect": "Allow", "Action": "kms:*", "Resource": "*", "Principal": {"AWS": [ROOT["AWS"], user]}},
        lambda kms: kms.get_key_policy(**named)["Policy"],
        lambda kms, text: kms.put_key_policy(**named, Policy=text),
    )


KINDS = {
    **{kind: inline(kind) for kind in ("user", "group", "role")},
    **{create.__name__: create for create in (trust, managed, resource, key)},
}


class Editor:
    """A client that keeps policies as text, and adds the member that boto3 does not know."""

    def __init__(self, node: Node, target: Target) -> None:
        self.target = target
        self.expected: str | None = None
        # With a configuration of its own, the client is not one that other tests share.
        self.client = node.client(service=target.service, config=Config(retries={"total_max_attempts": 1}, proxies={}))
        self.client.meta.events.unregister("after-call.iam", json_decode_policies)
        self.client.meta.events.register("before-call", self.add_hash)

    def add_hash(self, params: dict, **_: Any) -> None:
        if self.expected is None:
            return
        member = {"ExpectedPolicyHash": hashlib.sha256(self.expected.encode()).hexdigest()}
        body = params["body"]
        params["body"] = body | member if isinstance(body, dict) else json.dumps(json.loads(body) | member).encode()

    def read(self) -> str:
        self.expected = None
        return self.target.read(self.client)

    def replace(self, old: str, new: str) -> str:
        self.expected = old
        return outcome(lambda: self.target.write(self.client, new))


@pytest.mark.parametrize("kind", KINDS)
def test_edit_of_an_outdated_policy_is_refused(node, kind):
    target = KINDS[kind](node)
    editor = Editor(node, target)
    first = editor.read()
    assert editor.replace(first, target.text("Second")) == "ok"
    second = editor.read()
    assert editor.replace(first, target.text("Lost")) == editor.replace("", target.text("Lost")) == "PolicyChanged"
    assert editor.read() == second and "Second" in second
    assert editor.replace(second, target.text("Third")) == "ok"


def test_edit_and_deletion_do_not_undo_each_other(node):
    # Once any secret has a policy, the root's calls take another way through authorization.
    neighbour = resource(node)
    neighbour.write(node.client(), neighbour.text("Other"))
    target = resource(node)
    editor = Editor(node, target)
    old, new = target.text("Old"), target.text("New")
    steps = [("", old), (old, new), (old, ""), (new, ""), (new, old)]
    assert [editor.replace(*step) for step in steps] == ["ok", "ok", "PolicyChanged", "ok", "PolicyChanged"]
    assert editor.read() == ""


@LONG
@pytest.mark.parametrize("kind", KINDS)
def test_one_of_several_edits_through_different_nodes_wins(cluster, kind):
    target = KINDS[kind](cluster.nodes[0])
    editors = [Editor(node, target) for node in cluster.nodes * 2]
    with ThreadPoolExecutor(len(editors)) as pool:
        # A managed policy has at most five versions.
        for turn in range(3 if kind == "managed" else 10):
            old = editors[0].read()
            texts = [target.text(f"Turn{turn}Editor{number}") for number in range(len(editors))]
            answers = list(pool.map(Editor.replace, editors, [old] * len(editors), texts))
            assert sorted(answers) == ["PolicyChanged"] * (len(editors) - 1) + ["ok"]
            assert f"Turn{turn}Editor{answers.index('ok')}" in editors[-1].read()
