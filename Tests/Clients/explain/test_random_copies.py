"""Draws policies, keys, grants and approvals, copies and restores under other names, and checks by real reads that
nobody gains a value that was kept from them, and that each refusal has such a person.
"""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field

import pytest

from support.admin import admin_output
from support.functions import policy
from support.grants import GrantedUser, Person, put_grant
from support.identities import client_with_credentials
from support.keys import make_key, outcome, user
from support.marks import long_cases
from support.node import ACCOUNT, new_name, new_value
from support.operator import conclave
from support.snapshots import restore_secret

pytestmark = pytest.mark.about("explain", "backups", "everyday")

READS = ["secretsmanager:GetSecretValue", "ssm:GetParameter*"]


@dataclass
class Reader:
    """`folders` are those that it has, or can request. `singled_out` has the items that a Deny names for it."""

    name: str
    can_read: Callable[[str], bool]
    folders: set[str]
    requestable: set[str] = field(default_factory=set)
    singled_out: set[str] = field(default_factory=set)
    denied_folder: str = ""

    def is_kept_from(self, item: str, target: str) -> bool:
        """A promotion hands a value to those who have a Deny on all of staging."""
        is_promotion = folder_of(item).endswith("/staging") and folder_of(target).endswith("/prod")
        if is_promotion and folder_of(item) == self.denied_folder and item not in self.singled_out:
            return False
        return (folder_of(item) in self.folders or item in self.singled_out) and not self.can_read(item)


def folder_of(item: str) -> str:
    return item.strip("/").rpartition("/")[0]


def resource(pattern: str) -> str:
    """Parameters begin with a slash."""
    if pattern.startswith("/"):
        return f"arn:aws:ssm:*:{ACCOUNT}:parameter{pattern}"
    return f"arn:aws:secretsmanager:*:{ACCOUNT}:secret:{pattern}" + ("" if pattern.endswith("*") else "-??????")


def reads_with(sm, ssm) -> Callable[[str], bool]:
    def can_read(item: str) -> bool:
        if item.startswith("/"):
            return outcome(ssm.get_parameter, Name=item, WithDecryption=True) == "ok"
        return outcome(sm.get_secret_value, SecretId=item) == "ok"

    return can_read


class Account:
    """Three folders with random protections, in a part of the names that nothing else uses."""

    def __init__(self, node, provider, draw: random.Random) -> None:
        self.node, self.draw = node, draw
        self.root = new_name("r")[:12]
        self.folders = [f"{self.root}/{name}" for name in ("staging", "prod", "other")]
        self.secrets = [f"{folder}/{name}" for folder in self.folders for name in "xy"]
        self.parameters = [f"/{folder}/p" for folder in self.folders]
        self.users = [user(node) for _ in range(3)]
        self.readers = [self.add_user(identity) for identity in self.users]
        self.readers += self.add_people(provider)
        self.key = make_key(node, self.deny(draw.choice(self.users).arn, "*", Action="kms:Decrypt"))
        for name in self.secrets:
            self.create_secret(name)
        for name in self.parameters:
            key = {"KeyId": self.key} if draw.random() < 0.3 else {}
            node.client(service="ssm").put_parameter(Name=name, Value=new_value(), Type="SecureString", **key)

    def add_user(self, identity) -> Reader:
        draw = self.draw
        folders = set(draw.sample(self.folders, draw.randint(1, 3)))
        allowed = [resource(f"{start}{folder}/*") for folder in sorted(folders) for start in ("", "/")]
        statements = [{"Effect": "Allow", "Action": READS, "Resource": allowed}]
        if draw.random() < 0.8:
            statements.append({"Effect": "Allow", "Action": "kms:Decrypt", "Resource": "*"})
        singled_out = set(draw.sample(self.secrets + self.parameters, draw.randint(0, 2)))
        denied = sorted(singled_out)
        denied_folder = draw.choice(self.folders) if draw.random() < 0.4 else ""
        denied += [f"{start}{denied_folder}/*" for start in ("", "/") if denied_folder]
        statements += [{"Effect": "Deny", "Action": READS, "Resource": resource(name)} for name in denied]
        self.node.client(service="iam").put_user_policy(
            UserName=identity.arn.rpartition("/")[2], PolicyName="drawn", PolicyDocument=policy(*statements)
        )
        ssm = client_with_credentials(self.node, identity.credentials, "ssm")
        return Reader(
            identity.arn, reads_with(identity.sm, ssm), folders, singled_out=singled_out, denied_folder=denied_folder
        )

    def add_people(self, provider) -> list[Reader]:
        """One member of each of two teams, and last one of both."""
        teams = {f"{self.root}-{number}": {} for number in range(2)}
        for team, needs_approval in teams.items():
            for folder in self.draw.sample(self.folders, self.draw.randint(1, 3)):
                needs_approval[folder] = self.draw.random() < 0.3
                terms = {"Approvers": "security"} if needs_approval[folder] else {}
                for pattern in (f"{folder}/*", f"ssm:/{folder}/*"):
                    put_grant(self.node, Team=team, Pattern=pattern, **terms)
        readers = []
        for own in [[team] for team in teams] + [list(teams)]:
            person = Person(self.node, provider, *own)
            grants = [grant for team in own for grant in teams[team].items()]
            can_read = reads_with(person.sm, person.login.client("ssm"))
            requestable = {folder for folder, needs_approval in grants if needs_approval}
            readers.append(Reader(person.email, can_read, {folder for folder, _ in grants}, requestable))
        return readers

    @staticmethod
    def deny(who: str, on: str, **more) -> dict:
        return {"Effect": "Deny", "Principal": {"AWS": who}, "Action": READS[0], "Resource": on, **more}

    def create_secret(self, name: str) -> None:
        draw, sm = self.draw, self.node.client()
        key = {"KmsKeyId": self.key} if draw.random() < 0.25 else {}
        arn = sm.create_secret(Name=name, SecretString=new_value(), **key)["ARN"]
        if draw.random() < 0.6:
            return
        on = draw.choice(["*", arn, resource(name)])
        reader = draw.choice([*self.readers[:3], self.readers[-1]])
        reader.singled_out.add(name)
        if reader is self.readers[-1]:
            statement = self.deny("*", on, Condition={"StringEquals": {"aws:SourceIdentity": reader.name}})
        else:
            statement = self.deny(reader.name, on)
        sm.put_resource_policy(SecretId=name, ResourcePolicy=policy(statement))


@pytest.mark.parametrize("seed", [1, *long_cases(*range(2, 7))])
def test_nobody_gains_a_value_that_was_kept_from_them(sign_in_node, provider, tmp_path, seed):
    node, draw = sign_in_node, random.Random(seed)
    account = Account(node, provider, draw)
    writer = GrantedUser(node, f"{account.root}/*", right="write")
    snapshot = tmp_path / "snapshot"
    admin_output(node, "operator", "snapshot", "save", snapshot)
    results = Counter()

    def run(way: str, source: str, target: str, *flags: str):
        if way.startswith("restore"):
            return restore_secret(node, source, snapshot, "--as", target, *flags)
        variables = node.client_environment() | (writer.variables if way == "copy as a writer" else {})
        return conclave("secret", "copy", source, target, "--overwrite", *flags, **variables)

    ways = ["copy", "copy as a writer", "overwrite", "restore", "restore a parameter"]
    for number, way in enumerate(ways * (2 if seed == 1 else 6)):
        is_parameter = way == "restore a parameter"
        source = draw.choice(account.parameters if is_parameter else account.secrets)
        target = f"{'/' * is_parameter}{draw.choice(account.folders)}/new{number}"
        if way == "overwrite":
            account.create_secret(target)
        kept = [reader for reader in account.readers if reader.is_kept_from(source, target)]
        done = run(way, source, target)
        case = f"{way}: {source} to {target}: {done.stdout}{done.stderr}"
        results[done.returncode == 0] += 1
        if done.returncode == 0:
            assert not [reader.name for reader in kept if reader.can_read(target)], case
            continue
        assert "--drop-protection" in done.stdout + done.stderr, case
        if way != "overwrite":
            assert not reads_with(node.client(), node.client(service="ssm"))(target), case
        assert run(way, source, target, "--drop-protection").returncode == 0, case
        # A Deny holds against an approval too.
        requesters = [one for one in kept if source in one.singled_out and folder_of(target) in one.requestable]
        assert requesters or any(reader.can_read(target) for reader in kept), case
    assert results[True] and (results[False] or seed > 1), results
