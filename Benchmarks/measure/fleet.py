"""A fleet on three nodes with default settings: 200 teams, each with a role, a session and a folder of secrets."""
from __future__ import annotations

import json
import random
import uuid
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import Any, Protocol

import boto3
from botocore.config import Config
from support.signing import Signer

from .clusters import LEADER, Conclave
from .load import load_all, token, value

SECRETS, TEAMS = 20_000, 200
# So many requests are prepared at a time while a cluster is filled.
BATCH = 20_000


def folder(team: int) -> str:
    return f"team-{team:03d}"


def path(secret: int) -> str:
    """Secrets are known by their numbers, and dealt to the teams like cards."""
    return f"{folder(secret % TEAMS)}/{secret:07d}"


class Store(Protocol):
    """Three nodes of Conclave or of a peer that hold the fleet's secrets. `host` is one of `hosts`."""

    name: str
    hosts: list[str]

    @property
    def pids(self) -> list[int]: ...
    def hot_read(self, host: str) -> bytes:
        """The administrator reads the first secret."""
    def read(self, host: str, secret: int) -> bytes:
        """The secret's team reads it, up to date."""
    def write(self, host: str, secret: int) -> bytes:
        """The secret's team gives it a new value."""


class Fleet:
    """Conclave as a `Store`."""

    def __init__(self, name: str, place: Path, stack: ExitStack, program: Path | None = None, secrets: int = SECRETS) -> None:
        self.name = name
        self.conclave = Conclave(place, stack, program, has_trail=True)
        self.hosts = [node.addresses.api for node in self.conclave.cluster.nodes.values()]
        self._root = self.conclave.door(LEADER)
        self._value = value()
        self._iam = self._client("iam", self._root.signer)
        self._sessions = self._make_sessions()
        for first in range(0, secrets, BATCH):
            numbers = range(first, min(first + BATCH, secrets))
            load_all(self._root, "CreateSecret", [{"Name": path(it), "ClientRequestToken": token(it), "SecretString": self._value} for it in numbers])

    def _client(self, service: str, signer: Signer) -> Any:
        return boto3.client(
            service, endpoint_url=f"https://{self._root.host}", region_name=signer.region, verify=self._root.ca_file, config=Config(proxies={}),
            aws_access_key_id=signer.access_key_id, aws_secret_access_key=signer.secret_access_key)

    def _make_sessions(self) -> list[tuple[Signer, str]]:
        """For each team, its key and its session token."""
        user = self._iam.create_user(UserName="launcher")["User"]["Arn"]
        key = self._iam.create_access_key(UserName="launcher")["AccessKey"]
        sts = self._client("sts", self._signer(key))
        trust = policy({"Principal": {"AWS": user}, "Action": "sts:AssumeRole"})
        sessions = []
        for team in range(TEAMS):
            role = self._iam.create_role(RoleName=folder(team), AssumeRolePolicyDocument=trust)["Role"]["Arn"]
            self.change_policy(team)
            session = sts.assume_role(RoleArn=role, RoleSessionName="application")["Credentials"]
            sessions.append((self._signer(session), session["SessionToken"]))
        return sessions

    def _signer(self, key: dict[str, str]) -> Signer:
        return replace(self._root.signer, access_key_id=key["AccessKeyId"], secret_access_key=key["SecretAccessKey"])

    @property
    def pids(self) -> list[int]:
        return self.conclave.pids

    def hot_read(self, host: str) -> bytes:
        return replace(self._root, host=host).sign("GetSecretValue", {"SecretId": path(0)}).render()

    def read(self, host: str, secret: int) -> bytes:
        return self._by_team(host, secret, "GetSecretValue", {})

    def write(self, host: str, secret: int) -> bytes:
        return self._by_team(host, secret, "PutSecretValue", {"ClientRequestToken": str(uuid.uuid4()), "SecretString": self._value})

    def _by_team(self, host: str, secret: int, operation: str, members: dict[str, str]) -> bytes:
        signer, session_token = self._sessions[secret % TEAMS]
        body = json.dumps({"SecretId": path(secret), **members}).encode()
        return signer.sign(operation, body, host=host, signed=[("X-Amz-Security-Token", session_token)]).render()

    def read_all(self, secrets: Sequence[int]) -> None:
        """After this, no read of them is the day's first."""
        load_all(self._root, "GetSecretValue", [{"SecretId": path(secret)} for secret in secrets])

    def change_policy(self, team: int) -> None:
        """A new document that lets the team read and write its folder."""
        document = policy({
            "Sid": uuid.uuid4().hex, "Action": ["secretsmanager:GetSecretValue", "secretsmanager:PutSecretValue"],
            "Resource": f"arn:aws:secretsmanager:*:*:secret:{folder(team)}/*"})
        self._iam.put_role_policy(RoleName=folder(team), PolicyName="own-folder", PolicyDocument=document)

    def change_tag(self, host: str, secret: int) -> bytes:
        tags = [{"Key": "reviewed", "Value": str(random.getrandbits(32))}]
        return replace(self._root, host=host).sign("TagResource", {"SecretId": path(secret), "Tags": tags}).render()


def policy(statement: dict[str, Any]) -> str:
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **statement}]})
