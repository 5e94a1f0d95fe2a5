"""A token issuer and job runner on loopback, after GitHub's "OpenID Connect reference" and GitLab's "ID tokens"."""

from __future__ import annotations

import json
import secrets
import shutil
import time
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, urlsplit

import yaml

from support.manual import Terminal
from support.node import Node
from support.sign_in_providers import Provider, Reply, SigningKey, json_reply


def github_claims(path: str, **changes: Any) -> dict:
    """The claims of a push to main. A change to None removes the claim."""
    claims = {
        "repository": path,
        "repository_id": "74",
        "repository_owner": path.split("/")[0],
        "ref": "refs/heads/main",
        "ref_type": "branch",
        "event_name": "push",
        "run_id": "5001",
        "actor": "ann",
    } | changes
    context = f"environment:{claims['environment']}" if claims.get("environment") else f"ref:{claims['ref']}"
    return {"sub": f"repo:{claims['repository']}:{context}"} | claims


def gitlab_claims(path: str, **changes: Any) -> dict:
    claims = {
        "project_path": path,
        "project_id": "74",
        "ref": "main",
        "ref_type": "branch",
        "ref_protected": "true",
        "pipeline_source": "push",
        "pipeline_id": "5001",
        "user_login": "ann",
    } | changes
    return {"sub": "project_path:{project_path}:ref_type:{ref_type}:ref:{ref}".format(**claims)} | claims


CLAIMS = {"github": github_claims, "gitlab": gitlab_claims}


def connection_flags(script: str) -> str:
    """The flags of a printed job that select the cluster and the identity."""
    return script[script.index("--job-token") : script.index(" --mask")]


class JobIssuer(Provider):
    """Serves discovery, keys and GitHub's token URL, which first answers with the replies in `faults`."""

    def __init__(self, folder: Path, port: int = 0) -> None:
        super().__init__(folder, port)
        self.key = SigningKey()
        self.key_set = folder / "keys.json"
        self.key_set.write_text(json.dumps({"keys": [{**self.key.jwk, "kid": self.key.id}]}))
        self.faults: list[Reply] = []
        self.issued: list[str] = []
        self._jobs: dict[str, dict] = {}

    def token(self, claims: dict, audience: str, key: SigningKey | None = None) -> str:
        now = int(time.time())
        claims = {"iss": self.url, "aud": audience, "iat": now, "nbf": now - 5, "exp": now + 300} | claims
        present = {name: value for name, value in claims.items() if value is not None}
        self.issued.append((key or self.key).sign({"kid": self.key.id, "typ": "JWT"}, present))
        return self.issued[-1]

    def answer(self, method: str, target: str, headers: Any, body: bytes) -> Reply:
        url = urlsplit(target)
        if url.path == "/.well-known/openid-configuration":
            return json_reply({"issuer": self.url, "jwks_uri": f"{self.url}/keys"})
        if url.path == "/keys":
            return json_reply(json.loads(self.key_set.read_text()))
        if self.faults:
            return self.faults.pop(0)
        query = dict(parse_qsl(url.query))
        claims = self._jobs.get(headers["Authorization"])
        if not claims or method != "GET" or query.get("api-version") != "2.0":
            return json_reply({}, 401)
        return json_reply({"value": self.token(claims, query["audience"])})

    def prepare(self, text: str, claims: dict, node: Node, folder: Path, **pipeline: str) -> tuple[Terminal, str]:
        """Returns the shell that a runner would give the file's only job, in a checkout, and the job's script.

        The variables in `pipeline` yield to a step's at GitHub. At GitLab they are the project's, which beat the job's.
        """
        document = yaml.safe_load(text)
        if "jobs" in document:
            (job,) = document["jobs"].values()
            (step,) = [step for step in job["steps"] if "run" in step]
            script = step["run"]
            variables = pipeline | step.get("env", {}) | {"GITHUB_ACTIONS": "true", "SSL_CERT_FILE": str(self.ca_file)}
            if job["permissions"].get("id-token") == "write":
                bearer = secrets.token_hex()
                self.issued.append(bearer)
                self._jobs[f"Bearer {bearer}"] = claims
                variables["ACTIONS_ID_TOKEN_REQUEST_URL"] = f"{self.url}/token?api-version=2.0"
                variables["ACTIONS_ID_TOKEN_REQUEST_TOKEN"] = bearer
        else:
            job = document["deploy"]
            script = "\n".join(job["script"])
            tokens = {name: self.token(claims, token["aud"]) for name, token in job.get("id_tokens", {}).items()}
            variables = job.get("variables", {}) | pipeline | tokens | {"GITLAB_CI": "true"}
        assert node.endpoint in text
        checkout = folder / f"checkout {secrets.token_hex(4)}"
        variables["GITHUB_WORKSPACE" if "jobs" in document else "CI_PROJECT_DIR"] = str(checkout)
        placeholder = "${{ github.workspace }}" if "jobs" in document else "$CI_PROJECT_DIR"
        terminal = Terminal(
            checkout, **{name: value.replace(placeholder, str(checkout)) for name, value in variables.items()}
        )
        shutil.copy(node.ca_file, terminal.directory / "conclave-ca.pem")
        (terminal.directory / "deploy.sh").write_text('#!/bin/sh\nenv > variables\necho "using $DB_PASSWORD"\n')
        (terminal.directory / "deploy.sh").chmod(0o755)
        return terminal, script
