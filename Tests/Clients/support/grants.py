"""People who sign in with grants, and helpers that grant, request and approve access."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from support.audit import AUDITED
from support.identities import client_with_credentials, document
from support.keys import outcome
from support.node import Node, new_name, new_value
from support.operator import conclave
from support.running import running_node
from support.sign_in import ScriptedProvider, enable, sign_in
from support.signing import Signer

ROLE = "conclave-people"
DENIED = "AccessDeniedException"


@contextmanager
def node_with_sign_in(folder: Path, provider: ScriptedProvider) -> Iterator[Node]:
    with running_node(folder, options=AUDITED) as node:
        enable(node, provider, "--mfa-amr", "otp")
        yield node


def access(node: Node, *arguments: object) -> subprocess.CompletedProcess:
    """Runs `conclave access` as the account's root, and expects success."""
    done = conclave("access", *arguments, **node.client_environment())
    assert done.returncode == 0, done.stderr
    return done


def new_folder(node: Node, *names: str) -> str:
    """Creates secrets in a new folder, and returns the folder without a slash."""
    folder = new_name("folder")
    client = node.client()
    for name in names:
        client.create_secret(Name=f"{folder}/{name}", SecretString=new_value())
    return folder


class GrantedUser:
    """A new IAM user whose only rights are grants on these patterns."""

    def __init__(self, node: Node, *patterns: str, right: str = "read") -> None:
        self.name = new_name("user")
        self.iam = node.client(service="iam")
        self.iam.create_user(UserName=self.name)
        for pattern in patterns:
            access(node, "grant", "--user", self.name, f"--{right}", pattern)
        key = self.iam.create_access_key(UserName=self.name)["AccessKey"]
        self.sm = client_with_credentials(node, key)
        self.ssm = client_with_credentials(node, key, "ssm")
        self.variables = {"AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}

    def allow(self, action: str, resource: str = "*") -> None:
        policy = document(action, Resource=resource)
        self.iam.put_user_policy(UserName=self.name, PolicyName=new_name("policy"), PolicyDocument=policy)


class Person:
    """A person of the provider. Without `signs_in`, call `sign_in` once they have a grant."""

    def __init__(
        self, node: Node, provider: ScriptedProvider, *teams: str, signs_in: bool = True, **claims: Any
    ) -> None:
        self.node = node
        self.provider = provider
        self.subject = new_name("sub-")[:20]
        claims = {"email": f"{self.subject}@example.org", "email_verified": True, "groups": list(teams), **claims}
        self.email = claims["email"]
        provider.add_person(self.subject, **claims)
        if signs_in:
            self.sign_in()

    def sign_in(self, role: str = ROLE, node: Node | None = None) -> Person:
        self.node = node or self.node
        self.login = sign_in(self.node, self.provider, self.subject, role)
        self.sm = self.login.client()
        return self

    @property
    def credentials(self) -> dict:
        token = self.login.answer["accessToken"]
        return {name[0].upper() + name[1:]: token[name] for name in ("accessKeyId", "secretAccessKey", "sessionToken")}

    @property
    def environment(self) -> dict:
        return {name.upper(): value for name, value in self.login.credentials.items()}

    def read(self, name: str) -> str:
        return outcome(self.sm.get_secret_value, SecretId=name)

    def run(self, *arguments: object) -> subprocess.CompletedProcess:
        return conclave(*arguments, **{**self.node.client_environment(), **self.environment})

    def call(self, operation: str, **members: Any) -> dict:
        return call(self.node, self.credentials, operation, **members)

    def request(self, pattern: str, **members: Any) -> str:
        answer = self.call("CreateAccessRequest", Pattern=pattern, **{"Reason": "incident", **members})
        assert "Request" in answer, answer
        return answer["Request"]["RequestId"]

    def approve(self, request: str) -> dict:
        answer = self.call("ApproveAccessRequest", RequestId=request)
        assert "Request" in answer, answer
        return answer["Request"]

    def see(self, request: str) -> dict:
        return self.call("ListAccessRequests", RequestId=request)["Requests"][0]


def call(node: Node, credentials: dict | None, operation: str, **members: Any) -> dict:
    """Calls the service `conclave`, as the root without `credentials`. Returns the body of the answer or the error."""
    credentials = credentials or {"AccessKeyId": node.access_key_id, "SecretAccessKey": node.secret_access_key}
    headers = [("X-Amz-Target", f"Conclave.{operation}")]
    headers += [("X-Amz-Security-Token", credentials["SessionToken"])] if "SessionToken" in credentials else []
    signer = Signer(credentials["AccessKeyId"], credentials["SecretAccessKey"], node.region, "conclave")
    return json.loads(node.call(None, members, by=signer, signed=headers).body)


def put_grant(node: Node, **members: Any) -> None:
    answer = call(node, None, "PutAccessGrant", **{"Right": "read", **members})
    assert "Grant" in answer, answer


class OnRequest:
    """A folder with the secrets `db` and `api` that a team can request, a member of it, and an approver."""

    def __init__(self, node: Node, provider: ScriptedProvider, **terms: Any) -> None:
        self.folder = new_folder(node, "db", "api")
        self.db, self.api, self.pattern = (f"{self.folder}/{name}" for name in ("db", "api", "*"))
        self.team = new_name("team")
        self.approvers = new_name("approvers")
        put_grant(node, Team=self.team, Pattern=self.pattern, Approvers=self.approvers, **terms)
        self.person = Person(node, provider, self.team)
        self.approver = Person(node, provider, self.approvers)

    def approved(self, pattern: str | None = None, **members: Any) -> str:
        return self.approver.approve(self.person.request(pattern or self.db, **members))["RequestId"]
