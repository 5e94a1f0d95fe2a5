"""The fleet workload on three nodes with default settings: 200 teams, each with a role, a session and a folder of
secrets.
"""

from __future__ import annotations

import json
import urllib.request
import uuid
from abc import ABC, abstractmethod
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import Any

import boto3
from botocore.config import Config

from support.identity_provider import IdentityProvider
from support.signing import Signer
from support.wire import Connection

from .clusters import LEADER, Conclave
from .load import load_all, token, value, wait_until_quiet, wrk_command
from .table import say

TEAMS = 200
AUDIENCE = "sts.amazonaws.com"
# A node tracks the day's first read for at most this many secrets at a time.
FIRST_READS_MAX = 10_000
# The number of requests prepared at a time while filling a cluster.
BATCH = 20_000


def folder(team: int) -> str:
    return f"team-{team:03d}"


def subject(team: int) -> str:
    """Returns the subject of the team's web identity tokens."""
    return f"system:serviceaccount:{folder(team)}:app"


def path(secret: int) -> str:
    """Returns the name of the secret with this number. Secrets are assigned to teams round-robin."""
    return f"{folder(secret % TEAMS)}/{secret:07d}"


class Store(ABC):
    """Conclave or a product it is compared with, holding the fleet's secrets. Any node accepts any request."""

    name: str
    # One for each node.
    hosts: list[str]
    pids: list[int]

    @abstractmethod
    def request(self, kind: str, secret: int) -> bytes:
        """Builds a request. `kind` is "read", "stale read" or "write" (made by the secret's team), or "root read".

        A store only needs to support the kinds of the benchmark rows that it takes part in.
        """

    def load_command(
        self, node: int, requests: Sequence[bytes], file: Path, *, again: bool, seconds: int, connections: int
    ) -> list[str]:
        """Writes the requests to `file`, and returns the command that sends them to one node."""
        url = f"https://{self.hosts[node]}"
        return wrk_command(url, requests, file, again=again, seconds=seconds, threads=1, connections=connections)

    def commit(self) -> None:  # noqa: B027 - most stores defer no commit for long
        """Makes the nodes commit what they have deferred, so that a turn pays for all of its writes."""


class ReplicatedStore(Store):
    """A store that elects a leader. Nodes are identified by their index in `hosts`."""

    @abstractmethod
    def connect(self, node: int, *, timeout: float = 20) -> Connection: ...

    @abstractmethod
    def leader(self) -> int: ...

    @abstractmethod
    def restart(self, node: int) -> None:
        """Starts a node that was killed, and waits until the cluster is healthy."""


class Fleet(ReplicatedStore):
    """Conclave as a `Store`."""

    def __init__(
        self,
        name: str,
        place: Path,
        stack: ExitStack,
        program: Path | None,
        secrets: int,
        options: Sequence[str] = (),
        delay_seconds: float = 0,
    ) -> None:
        say(f"{name}: three nodes get {TEAMS} roles and {secrets:,} secrets")
        self.name = name
        self.conclave = Conclave(place, stack, program, has_trail=True, options=options, delay_seconds=delay_seconds)
        self.nodes = list(self.conclave.cluster.nodes.values())
        self.hosts = [node.addresses.api for node in self.nodes]
        self.pids = self.conclave.pids
        self.doors = [self.conclave.door_of(node) for node in self.nodes]
        self._root = self.conclave.door(LEADER)
        self.ca_file = self._root.ca_file
        self._value = value()
        self._iam = self._client("iam", self._root.signer)
        self._secrets = self._client("secretsmanager", self._root.signer)
        user = self._iam.create_user(UserName="launcher")["User"]["Arn"]
        self._sts = self._client("sts", self._signer(self._iam.create_access_key(UserName="launcher")["AccessKey"]))
        self._roles = [self._create_role(team, user) for team in range(TEAMS)]
        self.renew_sessions()
        for first in range(0, secrets, BATCH):
            numbers = range(first, min(first + BATCH, secrets))
            members = [
                {"Name": path(it), "ClientRequestToken": token(it), "SecretString": self._value} for it in numbers
            ]
            load_all(self._root, "CreateSecret", members)
        wait_until_quiet(self.pids)
        self.database_bytes = next(self.nodes[0].data.rglob("data.mdb")).stat().st_blocks * 512
        self.bytes_per_secret = self.database_bytes / secrets

    def connect(self, node: int, *, timeout: float = 20) -> Connection:
        return self.doors[node].connect(timeout=timeout)

    def commit(self) -> None:
        # A list waits for all applied changes.
        for door in self.doors:
            with door.connect() as connection:
                answer = connection.exchange(door.sign("ListSecrets", {"MaxResults": 1}).render())
            assert answer.status == 200, answer

    def leader(self) -> int:
        return self.nodes.index(self.conclave.node(LEADER))

    def restart(self, node: int) -> None:
        self.nodes[node].kill()
        self.nodes[node].start()
        self.pids[node] = self.nodes[node].pid
        self.nodes[node].wait_until_serving()
        self.conclave.cluster.wait_until_healthy()

    def restart_all(self) -> None:
        """Kills all nodes, and starts them again. Returns as soon as each of them serves."""
        for node in self.nodes:
            node.kill()
        for node in self.nodes:
            node.start()
        self.pids[:] = [node.pid for node in self.nodes]
        for node in self.nodes:
            node.wait_until_serving()

    def trust(self, provider: IdentityProvider) -> list[str]:
        """Lets each team assume its role with a token of the provider, and in no other way. Returns the roles."""
        created = self._iam.create_open_id_connect_provider(Url=provider.url, ClientIDList=[AUDIENCE])
        arn = created["OpenIDConnectProviderArn"]
        self.conclave.cluster.program.register_keys(self.nodes[0].data, arn, provider.key_set)
        for team in range(TEAMS):
            condition = {"StringEquals": {f"{provider.host}:sub": subject(team)}}
            trust = {"Principal": {"Federated": arn}, "Action": "sts:AssumeRoleWithWebIdentity", "Condition": condition}
            self._iam.update_assume_role_policy(RoleName=folder(team), PolicyDocument=policy(trust))
        return self._roles

    def client(self, service: str) -> Any:
        """Returns a boto3 client with the root's key."""
        return self._client(service, self._root.signer)

    def _client(self, service: str, signer: Signer) -> Any:
        return boto3.client(
            service,
            endpoint_url=f"https://{self._root.host}",
            region_name=signer.region,
            verify=self._root.ca_file,
            config=Config(proxies={}),
            aws_access_key_id=signer.access_key_id,
            aws_secret_access_key=signer.secret_access_key,
        )

    def _create_role(self, team: int, user: str) -> str:
        trust = policy({"Principal": {"AWS": user}, "Action": "sts:AssumeRole"})
        role = self._iam.create_role(RoleName=folder(team), AssumeRolePolicyDocument=trust)["Role"]
        self._put_policy(team)
        return str(role["Arn"])

    def renew_sessions(self, per_team: int = 1) -> None:
        """Replaces the sessions, which last an hour. A team's secrets are assigned to its sessions round-robin."""

        def assume_role(number: int) -> Any:
            name = f"client-{number // TEAMS:04d}"
            return self._sts.assume_role(RoleArn=self._roles[number % TEAMS], RoleSessionName=name)

        with ThreadPoolExecutor(8) as pool:
            sessions = list(pool.map(assume_role, range(per_team * TEAMS)))
        self._sessions = [(self._signer(it["Credentials"]), it["Credentials"]["SessionToken"]) for it in sessions]

    def _signer(self, key: dict[str, str]) -> Signer:
        return replace(self._root.signer, access_key_id=key["AccessKeyId"], secret_access_key=key["SecretAccessKey"])

    def _put_policy(self, team: int) -> None:
        document = policy(
            {
                "Sid": uuid.uuid4().hex,
                "Action": ["secretsmanager:GetSecretValue", "secretsmanager:PutSecretValue"],
                "Resource": f"arn:aws:secretsmanager:*:*:secret:{folder(team)}/*",
            }
        )
        self._iam.put_role_policy(RoleName=folder(team), PolicyName="own-folder", PolicyDocument=document)

    def request(self, kind: str, secret: int) -> bytes:
        operation = "GetSecretValue"
        members = {"SecretId": path(secret)}
        if kind == "root read":
            return bytes(self._root.sign(operation, members).render())
        signer, session_token = self._sessions[secret % len(self._sessions)]
        headers = [("X-Amz-Security-Token", session_token)]
        if kind == "stale read":
            headers.append(("X-Conclave-Consistency", "stale"))
        if kind == "write":
            operation = "PutSecretValue"
            members = {**members, "ClientRequestToken": str(uuid.uuid4()), "SecretString": self._value}
        return bytes(replace(self._root, signer=signer).sign(operation, members, signed=headers).render())

    def watch_request(self, secret: int, **members: Any) -> bytes:
        """Builds a call of the secret's team that waits for a change."""
        signer, session_token = self._sessions[secret % len(self._sessions)]
        headers = [("X-Amz-Security-Token", session_token), ("X-Amz-Target", "Conclave.WatchSecrets")]
        body = json.dumps({"SecretIds": [path(secret)], **members}).encode()
        return bytes(
            replace(signer, service="conclave").sign(None, body, host=self._root.host, signed=headers).render()
        )

    def current_version(self, secret: int) -> dict[str, str]:
        described = self._secrets.describe_secret(SecretId=path(secret))
        return {"ARN": described["ARN"], "VersionId": next(iter(described["VersionIdsToStages"]))}

    def hold_request(self, holder: int, version: dict[str, str]) -> bytes:
        """Builds the hold of a process whose number selects its team, as a secret's does."""
        signer, session_token = self._sessions[holder % len(self._sessions)]
        members = {"HoldId": f"{holder:032x}", "Host": f"web-{holder}", "Program": "gunicorn", "Versions": [version]}
        door = replace(self._root, signer=signer)
        return bytes(door.sign("HoldSecrets", members, signed=[("X-Amz-Security-Token", session_token)]).render())

    def holder_count(self) -> int:
        """Counts the holders on the pages of GetSecretUsage that list one secret of each team."""
        signer = replace(self._root.signer, service="conclave")
        headers = [("X-Amz-Target", "Conclave.GetSecretUsage")]
        members = {"secret": "team-*"}
        secrets: list[Any] = []
        with self._root.connect() as connection:
            while len(secrets) < TEAMS:
                request = signer.sign(None, json.dumps(members).encode(), host=self._root.host, signed=headers)
                page = connection.exchange(request.render()).json
                secrets += page["secrets"]
                members["next_token"] = page["next_token"]
        return sum(it.get("holder_count", 0) for it in secrets)

    def signing_requests(self, digests: Sequence[str]) -> list[bytes]:
        """Creates a P-256 key that the teams may use, and returns a request of one team for each digest in Base64."""
        document = policy({"Principal": {"AWS": self._roles}, "Action": "kms:Sign", "Resource": "*"})
        key = self._client("kms", self._root.signer).create_key(
            KeySpec="ECC_NIST_P256", KeyUsage="SIGN_VERIFY", Policy=document, BypassPolicyLockoutSafetyCheck=True
        )
        members = {"KeyId": key["KeyMetadata"]["Arn"], "MessageType": "DIGEST", "SigningAlgorithm": "ECDSA_SHA_256"}
        requests = []
        for (signer, session_token), digest in zip(self._sessions, digests):
            headers = [("X-Amz-Security-Token", session_token), ("X-Amz-Target", "TrentService.Sign")]
            body = json.dumps({**members, "Message": digest}).encode()
            request = replace(signer, service="kms").sign(None, body, host=self._root.host, signed=headers)
            requests.append(bytes(request.render()))
        return requests

    def change(self, secret: int) -> None:
        """Changes a tag of the secret and the policy of its team."""
        self._secrets.tag_resource(SecretId=path(secret), Tags=[{"Key": "review", "Value": uuid.uuid4().hex}])
        self._put_policy(secret % TEAMS)

    def read_all(self, secrets: Sequence[int]) -> None:
        """Reads each secret once, so that no later read is its first of the day."""
        for first in range(0, len(secrets), FIRST_READS_MAX):
            load_all(
                self._root,
                "GetSecretValue",
                [{"SecretId": path(secret)} for secret in secrets[first : first + FIRST_READS_MAX]],
            )
            # DescribeSecret waits until the access dates are stored.
            self._secrets.describe_secret(SecretId=path(secrets[first]))
            wait_until_quiet(self.pids)

    def metrics(self, name: str) -> list[float]:
        """Returns the value of a metric on each node."""
        values = []
        for node in self.nodes:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                f"http://{node.addresses.ops}/metrics", timeout=30
            ) as page:
                lines = page.read().decode().splitlines()
            values.append(next(float(line.split()[1]) for line in lines if line.startswith(f"{name} ")))
        return values

    def metric(self, name: str) -> float:
        """Returns the sum of a metric over all nodes."""
        return sum(self.metrics(name))


def policy(statement: dict[str, Any]) -> str:
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **statement}]})
