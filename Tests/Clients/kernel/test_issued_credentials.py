"""No answer leaves the credential that it carries in the node's memory."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from support import grants
from support.denials import session
from support.functions import policy, receive, register
from support.keyring import memory
from support.marks import LONG
from support.node import ACCOUNT, REPOSITORY, Node, new_name, new_value
from support.notifications import running_receiver
from support.operator import conclave
from support.seals import stdout_of
from support.sign_in import Login, ScriptedProvider, sign_in
from support.sign_in_flow import ALICE, grant
from support.waiting import wait_for
from support.web_identity import Platform

pytestmark = [
    pytest.mark.about("kernel", "iam", "signin", "notifications", "rotation"),
    pytest.mark.skipif(os.geteuid() != 0, reason="only root may read the memory of a node"),
    LONG,
]


class Issuer:
    """Each method in `ANSWERS` has the node issue a credential, and returns its secret part without using it."""

    def __init__(self, node: Node, provider: ScriptedProvider, folder: Path) -> None:
        self.node = node
        self.provider = provider
        self.folder = folder
        iam = node.client(service="iam")
        iam.create_user(UserName="app")
        trust = policy({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": ACCOUNT}})
        self.role = iam.create_role(RoleName="app", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
        everything = policy({"Effect": "Allow", "Action": "*", "Resource": "*"})
        iam.put_user_policy(UserName="app", PolicyName="all", PolicyDocument=everything)
        self.key = iam.create_access_key(UserName="app")["AccessKey"]
        provider.add_person("alice", **ALICE)
        grant(node, "payments", "payments")

    def sts(self, form: str) -> str:
        return session(self.node, self.key, form)["SecretAccessKey"]

    def access_key(self) -> str:
        return self.node.client(service="iam").create_access_key(UserName="app")["AccessKey"]["SecretAccessKey"]

    def web_identity(self) -> str:
        platform = Platform(self.node, self.folder)
        stdout_of(platform.register())
        answer = self.node.client(service="sts").assume_role_with_web_identity(
            RoleArn=platform.role, RoleSessionName="pod", WebIdentityToken=platform.provider.token()
        )
        return answer["Credentials"]["SecretAccessKey"]

    def renewed_console_session(self) -> str:
        first = session(self.node, self.key, "Action=GetConsoleSession")

        # Within the same second, the renewal may repeat the credentials that the node has just cached.
        def renewed() -> str | None:
            secret = grants.call(self.node, first, "RenewConsoleSession")["SecretAccessKey"]
            return secret if secret != first["SecretAccessKey"] else None

        return wait_for(renewed, 10, "another secret", every=0.5)

    def login(self) -> Login:
        return sign_in(self.node, self.provider, "alice", "payments")

    def invocation(self) -> str:
        function = register(self.node)
        secret = self.node.client().create_secret(Name=new_name(), SecretString=new_value())["ARN"]
        self.node.client().rotate_secret(SecretId=secret, RotationLambdaARN=function)
        invocations = wait_for(lambda: receive(self.node, function, wait=1), 30, "an invocation")
        return re.search(r'"SecretAccessKey": "([^"]+)"', json.dumps(invocations))[1]

    def token(self, *command: str) -> str:
        return json.loads(stdout_of(conclave(*command, "--data-dir", self.node.data, "--format", "json")))["token"]

    def signing_key(self) -> str:
        with running_receiver(self.folder / "receiver") as receiver:
            return receiver.add_to(self.node)["signing_key"]


ANSWERS: dict[str, Callable[[Issuer], str]] = {
    "CreateAccessKey": Issuer.access_key,
    "GetSessionToken": lambda issuer: issuer.sts("Action=GetSessionToken"),
    "GetFederationToken": lambda issuer: issuer.sts("Action=GetFederationToken&Name=guest"),
    "GetConsoleSession": lambda issuer: issuer.sts("Action=GetConsoleSession"),
    "AssumeRole": lambda issuer: issuer.sts(f"Action=AssumeRole&RoleArn={issuer.role}&RoleSessionName=test"),
    "AssumeRoleWithWebIdentity": Issuer.web_identity,
    "RenewConsoleSession": Issuer.renewed_console_session,
    "sign-in": lambda issuer: issuer.login().credentials["aws_secret_access_key"],
    "renewed sign-in": lambda issuer: issuer.login().renew().credentials["aws_secret_access_key"],
    "ReceiveInvocations": Issuer.invocation,
    "join token": lambda issuer: issuer.token("cluster", "token", "create"),
    "pairing token": lambda issuer: issuer.token("region", "token", "create"),
    "webhook": Issuer.signing_key,
}


@pytest.fixture(scope="module")
def issuer(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Issuer]:
    folder = tmp_path_factory.mktemp("issuer")
    with ScriptedProvider(folder) as provider, grants.node_with_sign_in(folder, provider) as node:
        yield Issuer(node, provider, folder)


def is_in_memory(node: Node, text: str) -> bool:
    # The allocator overwrites the start of a freed block.
    return any(text[-24:].encode() in region for region in memory(node.pid))


@pytest.mark.parametrize("answer", ANSWERS)
def test_credential_is_wiped(issuer: Issuer, answer: str) -> None:
    secret = ANSWERS[answer](issuer)
    # A token ends with the hash of the CA, which is no secret.
    secret = secret.partition(".")[2][:40] if "token" in answer else secret
    wait_for(lambda: not is_in_memory(issuer.node, secret), 1, "the answer to be wiped", every=0.3)


def test_search_finds_what_is_there(issuer: Issuer) -> None:
    assert is_in_memory(issuer.node, str(issuer.node.data))


def test_secret_access_keys_are_written_only_by_methods_that_make_no_string() -> None:
    sources = "".join(file.read_text() for file in (REPOSITORY / "Sources/Capabilities").rglob("*.swift"))
    labels = re.findall(r'\.(?:element|member)\(\s*"[sS]ecretAccessKey",\s*(\w+)', sources)
    assert len(labels) >= 5 and set(labels) == {"base64Text", "secretText"}
