"""Runs `conclave import` and collects its results."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path

from support.node import MARKER, Node, new_name
from support.operator import conclave


def run_import(node: Node, *arguments: object, **environment: str) -> tuple[int, dict[str, str]]:
    """Returns the exit status and each secret's result. Also checks that the output contains no secret value."""
    done = conclave("import", *arguments, "--format", "json", **{**node.client_environment(), **environment})
    assert done.stdout and MARKER not in done.stdout + done.stderr, done.stderr
    assert done.stderr == "" or "nothing was stored; correct the refused lines" in done.stderr, done.stderr
    secrets = json.loads(done.stdout)["secrets"]
    return done.returncode, {
        secret["name"]: f"{secret['result']} {secret.get('reason', '')}".strip() for secret in secrets
    }


def stored_values(node: Node, prefix: str) -> dict[str, str | bytes]:
    """Returns the value of each secret below the prefix, by the rest of its name."""
    client = node.client()
    pages = client.get_paginator("list_secrets").paginate(Filters=[{"Key": "name", "Values": [prefix]}])
    answers = [client.get_secret_value(SecretId=secret["Name"]) for page in pages for secret in page["SecretList"]]
    return {
        answer["Name"].removeprefix(prefix): answer.get("SecretString", answer.get("SecretBinary"))
        for answer in answers
    }


def import_file(
    node: Node, kind: str, file: Path, content: str | bytes, *options: str
) -> tuple[subprocess.CompletedProcess, dict[str, str | bytes]]:
    """Imports the content under a new prefix. Returns the finished command and what it stored."""
    file.write_bytes(content.encode() if isinstance(content, str) else content)
    prefix = new_name() + "/"
    done = conclave("import", kind, file, "--prefix", prefix, *options, **node.client_environment())
    assert MARKER not in done.stdout + done.stderr
    return done, stored_values(node, prefix)


def from_aws(source: Node, folder: Path) -> tuple[list, dict[str, str]]:
    """Returns the arguments and environment for importing from `source`."""
    keys = folder / "keys"
    keys.write_text(
        f"[old]\naws_access_key_id = {source.access_key_id}\naws_secret_access_key = {source.secret_access_key}\n"
    )
    keys.chmod(0o600)
    source_options = [
        "--from-endpoint-url",
        source.endpoint,
        "--from-region",
        source.region,
        "--from-ca-bundle",
        source.ca_file,
    ]
    return ["aws", *source_options, "--from-profile", "old"], {"AWS_SHARED_CREDENTIALS_FILE": str(keys)}
