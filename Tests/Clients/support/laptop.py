"""Simulates a user's machine: a home directory with AWS's config files, and the programs that share them."""

from __future__ import annotations

import contextlib
import hashlib
import json
import os
import re
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import botocore.session
from botocore.configloader import load_config
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, utils

from support.node import Node, executable, plain_environment
from support.operator import conclave
from support.sign_in import Browser


class Laptop:
    """No environment variable points at the cluster. Every profile that signs in has a loopback endpoint."""

    def __init__(self, home: Path, node: Node, browser: Browser) -> None:
        self.home = home
        self.node = node
        self.browser = browser
        self.config = home / ".aws" / "config"
        self.environment = plain_environment(
            HOME=str(home), AWS_EC2_METADATA_DISABLED="true", AWS_PAGER="", BROWSER="true"
        )

    def add_profile(self, *options: str) -> None:
        done = conclave("sign-in", "profile", "--data-dir", self.node.data, "--ca-path", self.node.ca_file, *options)
        assert done.returncode == 0, done.stderr
        self.config.parent.mkdir(exist_ok=True)
        with self.config.open("a") as file:
            file.write(done.stdout)

    def run(self, *arguments: object, program: object = None, **variables: str) -> subprocess.CompletedProcess:
        command = [str(word) for word in (program or executable(), *arguments)]
        return subprocess.run(
            command,
            env={**self.environment, **variables},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=60,
        )

    @contextlib.contextmanager
    def start(self, *arguments: object, program: object = None, **variables: str) -> Iterator[subprocess.Popen]:
        """Starts a command with its stderr merged into `stdout`."""
        command = [str(word) for word in (program or executable(), *arguments)]
        pipes: dict = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        with subprocess.Popen(
            command, env={**self.environment, "PYTHONUNBUFFERED": "1", **variables}, text=True, **pipes
        ) as process:
            try:
                yield process
            finally:
                process.kill()

    def login(
        self, person: str, *options: object, role: str | None = None, program: object = None, **variables: str
    ) -> str:
        """Runs `login` and approves it in the browser. Returns what the command prints after the sign-in URL."""
        with self.start("login", *options, program=program, **variables) as process:
            status, output = finish(process, self.browser.approve(sign_in_url(process), person, role))
        assert status == 0, output
        return output

    def profile(self, name: str = "conclave") -> dict:
        return load_config(str(self.config))["profiles"][name]

    @property
    def cache(self) -> Path:
        return (
            self.home
            / ".aws/login/cache"
            / f"{hashlib.sha256(self.profile()['login_session'].encode()).hexdigest()}.json"
        )

    @property
    def token(self) -> dict:
        return json.loads(self.cache.read_text())

    def expire_in(self, seconds_left: int = -1, **more: Any) -> str:
        """Makes the cached credentials expire in `seconds_left`. Returns their access key ID."""
        token = {**self.token, **more}
        token["accessToken"]["expiresAt"] = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + seconds_left))
        self.cache.write_text(json.dumps(token))
        return token["accessToken"]["accessKeyId"]

    def credentials(self, *options: object, **variables: str) -> dict:
        """Returns the credentials that `conclave` commands use, as keyword arguments for boto3."""
        done = self.run("agent", "credentials", "--profile", "conclave", *options, **variables)
        assert done.returncode == 0, done.stderr
        printed = json.loads(done.stdout)
        return {
            "aws_access_key_id": printed["AccessKeyId"],
            "aws_secret_access_key": printed["SecretAccessKey"],
            "aws_session_token": printed["SessionToken"],
        }

    def botocore(self, monkeypatch: Any, profile: str = "conclave") -> Any:
        """Returns a botocore session that sees only this laptop's files."""
        for name in [name for name in os.environ if name not in self.environment and name != "CONCLAVE_BINARY"]:
            monkeypatch.delenv(name)
        for name, value in self.environment.items():
            monkeypatch.setenv(name, value)
        monkeypatch.setenv("PATH", f"{Path(executable()).parent}:{self.environment['PATH']}")
        monkeypatch.setattr("botocore.credentials.EC", CurveKey)
        return botocore.session.Session(profile=profile)


class CurveKey:
    """Replaces the part of awscrt that botocore needs for DPoP. Installing awscrt would change botocore's signing in
    all other tests.
    """

    def __init__(self, key: Any) -> None:
        self.key = key

    @classmethod
    def new_key_from_der_data(cls, der: bytes) -> CurveKey:
        return cls(serialization.load_der_private_key(der, None))

    def get_public_coords(self) -> tuple[bytes, bytes]:
        point = self.key.public_key().public_numbers()
        return point.x.to_bytes(32, "big"), point.y.to_bytes(32, "big")

    def sign(self, digest: bytes) -> bytes:
        return self.key.sign(digest, ec.ECDSA(utils.Prehashed(hashes.SHA256())))

    @staticmethod
    def decode_der_signature_to_padded_pair(signature: bytes, pad_to: int) -> bytes:
        return b"".join(number.to_bytes(pad_to, "big") for number in utils.decode_dss_signature(signature))


def sign_in_url(process: Any) -> str:
    """Returns the sign-in URL that the command asks the user to open."""
    seen = ""
    for line in process.stdout:
        seen += line
        if found := re.search(r"https://\S+/v1/authorize\S+", line):
            return found[0]
    raise AssertionError(seen)


def finish(process: Any, pasted: str = "") -> tuple[int, str]:
    with contextlib.suppress(BrokenPipeError):
        process.stdin.write(pasted and f"{pasted}\n")
        process.stdin.close()
    output = process.stdout.read()
    return process.wait(60), output
