"""Creates application tokens, and reads and writes them as docs/reference/app-token.md specifies."""

from __future__ import annotations

import base64
import hashlib
import subprocess
from dataclasses import dataclass

from support.grants import access
from support.node import Node, new_name
from support.operator import conclave

PREFIX = "conclave-app-v1"


@dataclass
class Token:
    """An implementation of the format that shares no code with the product."""

    key_id: str
    secret: str
    region: str
    endpoints: list[str]
    # In DER.
    cas: list[bytes]

    @classmethod
    def parse(cls, text: str) -> Token:
        _, key_id, secret, settings = text.split(".")
        rest, fields = base64.urlsafe_b64decode(settings + "==")[:-4], []
        while rest:
            end = 2 + int.from_bytes(rest[:2], "big")
            fields.append(rest[2:end])
            rest = rest[end:]
        token = cls(key_id, secret, fields[0].decode(), fields[1].decode().split(","), fields[2:])
        assert token.text == text, "the token does not have the specified format"
        return token

    @property
    def text(self) -> str:
        head = f"{PREFIX}.{self.key_id}.{self.secret}."
        fields = [self.region.encode(), ",".join(self.endpoints).encode(), *self.cas]
        settings = b"".join(len(field).to_bytes(2, "big") + field for field in fields)
        checksum = hashlib.sha256(head.encode() + settings).digest()[:4]
        return head + base64.urlsafe_b64encode(settings + checksum).decode().rstrip("=")

    @property
    def credentials(self) -> dict[str, str]:
        return {"AccessKeyId": self.key_id, "SecretAccessKey": self.secret}


def create_token(node: Node, *options: object, user: str | None = None) -> str:
    """Runs `access key create` as the account's root, by default for a new user."""
    return str(access(node, "key", "create", user or new_name("app"), *options).stdout.strip())


def with_token(token: str, *arguments: object, **variables: str) -> subprocess.CompletedProcess:
    """Runs a command whose only connection setting is the token, and asserts that no output has its secret."""
    done = conclave(*arguments, CONCLAVE_APP_TOKEN=token, **variables)
    for secret in token.split(".")[2:3]:
        assert secret not in done.stdout + done.stderr, "the token's secret is in the output"
    return done
