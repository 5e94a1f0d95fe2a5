"""A cluster's snapshot with its seal key, clusters restored from it, and sessions created with its keys."""

from __future__ import annotations

import base64
import hmac
import os
import shutil
import struct
import subprocess
from pathlib import Path

from botocore.exceptions import ClientError
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from harness.network import free_ports
from support.identities import client_with_credentials
from support.identity_provider import base64url
from support.keyring import FINGERPRINT, Keys, derive, fields
from support.node import Node, plain_environment
from support.seals import stdout_of

# The value type in a fingerprint's context.
BINARY = 2


def command_output(node: Node, *arguments: object) -> str:
    """Runs a command with the node's own executable. Asserts success and returns the output."""
    return stdout_of(run(node, *arguments))


def run(node: Node, *arguments: object) -> subprocess.CompletedProcess:
    command = [node.binary, *map(str, arguments), "--data-dir", str(node.data)]
    return subprocess.run(
        command, env=plain_environment(), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120
    )


def is_accepted(node: Node, credentials: dict) -> bool:
    """Whether the node accepts the session's credentials."""
    try:
        client_with_credentials(node, credentials).list_secrets()
        return True
    except ClientError as error:
        assert error.response["Error"]["Code"] == "UnrecognizedClientException"
        return False


def replace_seal(node: Node, file: Path) -> None:
    command_output(node, "operator", "seal", "add", "file", file, "--name", "new")
    command_output(node, "operator", "seal", "remove", "file")


class OldSnapshot:
    """Saves a snapshot now, unless `file` has one, along with a copy of the seal key. `keys` holds the keys of the
    keyring at that time.
    """

    def __init__(self, node: Node, directory: Path, file: Path | None = None) -> None:
        directory.mkdir()
        self.original = node
        self.directory = directory
        self.file = file or directory / "snapshot"
        if not file:
            command_output(node, "operator", "snapshot", "save", self.file)
        self.seal_key = shutil.copy(node.data / "seal.key", directory)
        self.keys = Keys(node.data)
        self.copies: list[Node] = []
        self.restore_output = ""

    def restore(self, *options: str) -> Node:
        """Restores the snapshot into a new one-node cluster, without starting it."""
        copy = Node(
            self.directory / f"copy-{len(self.copies)}",
            options=options,
            peer_address=f"127.0.0.1:{free_ports(1)[0]}",
        )
        copy.secret_access_key = self.original.secret_access_key
        self.copies.append(copy)
        self.restore_output = command_output(
            copy,
            "operator",
            "snapshot",
            "restore",
            self.file,
            "--seal-key-file",
            self.seal_key,
            "--peer-listen",
            copy.peer_address,
        )
        shutil.copy(self.seal_key, copy.data)
        return copy

    def end(self) -> None:
        for copy in self.copies:
            if copy.is_running:
                copy.kill()
            copy.end()

    def root_session(self, issued_at: float, expires_at: float, key_number: int = 1) -> dict:
        """Builds root credentials under the cluster's first session key, independently of Conclave's code."""
        node = self.original
        cluster = self.keys.cluster
        key_id = "ASIA" + base64.b32encode(os.urandom(10)).decode()
        purpose = fields(
            cluster, "fingerprint", FINGERPRINT, "", "", "conclave/session-token/1", BINARY.to_bytes(8, "big")
        )
        master = hmac.digest(self.keys.held[FINGERPRINT], b"conclave-aad-v1" + purpose + b"SessionToken", "sha256")
        salt = os.urandom(16)
        nonce = os.urandom(12)
        # The claims: the root principal, an empty name, the issue and expiry times, and seven empty fields.
        claims = (
            length_prefixed(key_id, node.account)
            + b"\2\0"
            + struct.pack(">qq", int(issued_at), int(expires_at))
            + bytes(7)
        )
        sealed = AESGCM(derive(master, "session-token", salt)).encrypt(
            nonce, claims, length_prefixed("conclave/v1/session-token", cluster, node.region)
        )
        return {
            "AccessKeyId": key_id,
            "SecretAccessKey": base64.b64encode(derive(master, "session-secret", salt)[:30]).decode(),
            "SessionToken": base64url(struct.pack(">BI", 1, key_number) + salt + nonce + sealed),
        }


# Concatenates the texts, each prefixed with its length as one byte.
def length_prefixed(*texts: str) -> bytes:
    return b"".join(bytes([len(text)]) + text.encode() for text in texts)
