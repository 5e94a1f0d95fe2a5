"""A state in which single rows decide access, and ways to damage it."""

from __future__ import annotations

import json
from dataclasses import dataclass

from harness.state_file import StateFile
from support.identities import document
from support.node import ACCOUNT, START_SECONDS, Node
from support.signing import Signer
from support.waiting import wait_for
from support.wire import Closed

VALUE = "what only the root may read"
OTHERS = 40
# Each of these users may read every secret, but is denied the secret "guarded" by a different kind of row.
DENIED = ("by-resource", "by-group", "by-managed", "by-boundary")


@dataclass
class AccessFixture:
    root: Signer
    # Keyed by user name.
    denied: dict[str, Signer]
    reader: Signer

    @classmethod
    def from_keys(cls, node: Node, keys: dict[str, list[str]]) -> AccessFixture:
        """For stored data. `keys` has each user's access key ID and secret access key."""
        signers = {user: Signer(*key, node.region) for user, key in keys.items()}
        return cls(node.signer, {user: signers[user] for user in DENIED}, signers["reader"])

    def answer(self, node: Node, signer: Signer, name: str = "guarded") -> str:
        """Reads the secret. Returns its value, the error code, "503", or "down"."""
        try:
            with node.connect() as connection:
                answer = connection.exchange(node.sign("GetSecretValue", {"SecretId": name}, by=signer).render())
        except (OSError, Closed):
            return "down"
        return "503" if answer.status == 503 else answer.json.get("SecretString") or answer.json["__type"]

    def check(self, node: Node) -> None:
        """Asserts that every user is allowed or denied correctly, and that all secrets are listed."""
        assert {user: self.answer(node, signer) for user, signer in self.denied.items()} == dict.fromkeys(
            DENIED, "AccessDeniedException"
        )
        assert [self.answer(node, signer) for signer in (self.root, self.reader)] == [VALUE, VALUE]
        assert len(node.client().list_secrets(MaxResults=100)["SecretList"]) >= OTHERS + 1


def create_access_fixture(node: Node) -> AccessFixture:
    iam = node.client(service="iam")
    secrets = node.client()
    signers = {}
    allow = document("secretsmanager:*", Resource="*")
    deny = document("secretsmanager:GetSecretValue", Resource="*").replace("Allow", "Deny")
    for user in (*DENIED, "reader"):
        iam.create_user(UserName=user)
        iam.put_user_policy(UserName=user, PolicyName="all", PolicyDocument=allow)
        key = iam.create_access_key(UserName=user)["AccessKey"]
        signers[user] = Signer(key["AccessKeyId"], key["SecretAccessKey"], node.region)
    iam.create_group(GroupName="outsiders")
    iam.put_group_policy(GroupName="outsiders", PolicyName="deny", PolicyDocument=deny)
    iam.add_user_to_group(UserName="by-group", GroupName="outsiders")
    iam.attach_user_policy(
        UserName="by-managed", PolicyArn=iam.create_policy(PolicyName="no-values", PolicyDocument=deny)["Policy"]["Arn"]
    )
    boundary = iam.create_policy(
        PolicyName="only-lists", PolicyDocument=document("secretsmanager:List*", Resource="*")
    )["Policy"]["Arn"]
    iam.put_user_permissions_boundary(UserName="by-boundary", PermissionsBoundary=boundary)
    secrets.create_secret(Name="guarded", SecretString="older")
    secrets.put_secret_value(SecretId="guarded", SecretString=VALUE)
    statement = {
        "Effect": "Deny",
        "Principal": {"AWS": f"arn:aws:iam::{ACCOUNT}:user/by-resource"},
        "Action": "secretsmanager:*",
        "Resource": "*",
    }
    secrets.put_resource_policy(
        SecretId="guarded", ResourcePolicy=json.dumps({"Version": "2012-10-17", "Statement": [statement]})
    )
    for number in range(OTHERS):
        secrets.create_secret(Name=f"other/{number:02d}", SecretString=f"value {number}")
    ssm = node.client(service="ssm")
    for version in ("one", "two", "three"):
        ssm.put_parameter(Name="/app/setting", Type="SecureString", Value=version, Overwrite=True)
    reader = signers.pop("reader")
    return AccessFixture(node.signer, signers, reader)


def hide_resource_policy(node: Node) -> None:
    """Flips one bit in a key, so that LMDB no longer finds the resource policy of "guarded"."""
    file = StateFile(node.data)
    file.flip_key(file.row("policies"), 7)


def damage_report(node: Node) -> dict:
    path = node.data / "state-damage"
    return json.loads(path.read_text()) if path.exists() else {}


def wait_until_repaired(node: Node) -> dict:
    wait_for(lambda: "repair" in damage_report(node), START_SECONDS, "the repair")
    node.wait_until_serving()
    return damage_report(node)
