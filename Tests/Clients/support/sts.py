"""A fake STS whose access key IDs record how the caller got them."""

from __future__ import annotations

import json
import re
from typing import Any
from urllib.parse import parse_qsl

from support.agent import FakeCluster


def signing_key(authorization: str | None) -> str:
    match = re.search(r"Credential=([^/]*)/", authorization or "")
    return match[1] if match else ""


def sts_response(authorization: str | None, body: str) -> str:
    """The key of a session is `CALLER:ROLE`, followed by the session's parameters. Session names count only if they
    begin with `named`, since each client has its own default.
    """
    form = dict(parse_qsl(body))
    action = form["Action"]
    caller = form.get("WebIdentityToken") or signing_key(authorization)
    if action == "GetCallerIdentity":
        result = f"<Arn>{caller}</Arn><Account>123456789012</Account>"
    else:
        name = form["RoleSessionName"] if form["RoleSessionName"].startswith("named") else None
        parts = (form["RoleArn"].split("/")[-1], name, form.get("ExternalId"), form.get("DurationSeconds"))
        result = (
            f"<Credentials><AccessKeyId>{caller}:{'+'.join(filter(None, parts))}</AccessKeyId>"
            "<SecretAccessKey>s3cr3t</SecretAccessKey><SessionToken>t0k3n</SessionToken>"
            "<Expiration>2100-01-01T00:00:00Z</Expiration></Credentials>"
        )
    return f"<{action}Response><{action}Result>{result}</{action}Result></{action}Response>"


class TracingCluster(FakeCluster):
    """Answers STS as `sts_response` does, and any other call with the signing key as the secret's value."""

    @property
    def url(self) -> str:
        return self.environment["AWS_ENDPOINT_URL"]

    def answer(self, headers: Any, body: str) -> tuple[int, str]:
        self.requests.append({"target": headers["x-amz-target"], "body": body})
        if "x-amz-target" not in headers:
            return 200, sts_response(headers["authorization"], body)
        value = signing_key(headers["authorization"])
        return 200, json.dumps({"ARN": "arn:x", "Name": "x", "VersionId": "v", "SecretString": value})
