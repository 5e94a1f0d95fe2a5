"""Emulates the signing of clients that are unavailable here: AWS's SDKs for JavaScript v2 and PHP, AsyncAws, and
Elixir's ex_aws.

Based on their public sources: aws-sdk-js `lib/signers/v4.js`, aws-sdk-php `src/Signature/SignatureV4.php`, async-aws
`src/Core/src/Signer/SignerV4.php`, ex_aws `lib/ex_aws/auth.ex` and `lib/ex_aws/operation/json.ex`.
"""

from __future__ import annotations

import hashlib
import hmac
from dataclasses import dataclass
from typing import Callable

from support.signing import JSON_1_1, SignedRequest, Signer, amz_date, signing_key

Headers = list[tuple[str, str]]

JAVASCRIPT_UNSIGNED = frozenset(
    ("authorization", "content-type", "content-length", "user-agent", "expect", "x-amzn-trace-id")
)
# Headers that the PHP signers leave unsigned, since a proxy may change them.
PHP_UNSIGNED = frozenset(
    (
        "cache-control",
        "content-type",
        "content-length",
        "expect",
        "max-forwards",
        "pragma",
        "range",
        "te",
        "if-match",
        "if-none-match",
        "if-modified-since",
        "if-unmodified-since",
        "if-range",
        "accept",
        "authorization",
        "proxy-authorization",
        "from",
        "referer",
        "user-agent",
        "x-amzn-trace-id",
        "aws-sdk-invocation-id",
        "aws-sdk-retry",
    )
)


@dataclass(frozen=True)
class ForeignClient:
    """A client's signing behaviour: the headers it sends, those it never signs, and the separator within
    `Authorization`.
    """

    name: str
    unsigned: frozenset
    separator: str
    headers: Callable[[str, str, bytes], Headers]  # takes host, target and body; uses the client's spelling and order

    def sign(self, signer: Signer, operation: str, body: bytes, host: str) -> SignedRequest:
        date = amz_date(signer.now())
        sent = self.headers(host, f"secretsmanager.{operation}", body) + [("X-Amz-Date", date)]
        to_sign = sorted(
            (name.lower(), " ".join(value.split())) for name, value in sent if name.lower() not in self.unsigned
        )
        names = ";".join(name for name, _ in to_sign)
        canonical = "\n".join(
            ["POST", "/", ""]
            + [f"{name}:{value}" for name, value in to_sign]
            + ["", names, hashlib.sha256(body).hexdigest()]
        )
        scope = f"{date[:8]}/{signer.region}/secretsmanager/aws4_request"
        text = "\n".join(["AWS4-HMAC-SHA256", date, scope, hashlib.sha256(canonical.encode()).hexdigest()])
        key = signing_key(signer.secret_access_key, date[:8], signer.region, "secretsmanager")
        signature = hmac.new(key, text.encode(), hashlib.sha256).hexdigest()
        parts = [f"Credential={signer.access_key_id}/{scope}", f"SignedHeaders={names}", f"Signature={signature}"]
        sent.append(("Authorization", "AWS4-HMAC-SHA256 " + self.separator.join(parts)))
        return SignedRequest("POST", "/", sent + [("Content-Length", str(len(body)))], body)


def _javascript_v2(host: str, target: str, body: bytes) -> Headers:
    return [
        ("User-Agent", "aws-sdk-nodejs/2.1692.0 linux/v18.20.4 promise"),
        ("Content-Type", JSON_1_1),
        ("X-Amz-Target", target),
        ("X-Amz-Content-Sha256", hashlib.sha256(body).hexdigest()),
        ("Host", host),
    ]


def _php(host: str, target: str, body: bytes) -> Headers:
    return [
        ("X-Amz-Target", target),
        ("Content-Type", JSON_1_1),
        ("aws-sdk-invocation-id", "9f6b1a0c0d5e4f3a8b7c6d5e4f3a2b1c"),
        ("aws-sdk-retry", "0/0/"),
        ("X-Amz-User-Agent", "aws-sdk-php/3.337.0 ua/2.1"),
        ("User-Agent", "aws-sdk-php/3.337.0 ua/2.1"),
        ("Host", host),
    ]


def _async_aws(host: str, target: str, body: bytes) -> Headers:
    return [
        ("content-type", JSON_1_1),
        ("x-amz-target", target),
        ("host", host),
        ("accept", "*/*"),
        ("accept-encoding", "gzip"),
    ]


def _ex_aws(host: str, target: str, body: bytes) -> Headers:
    # ex_aws always sends the digest header, and always leaves it empty.
    return [("host", host), ("x-amz-content-sha256", ""), ("x-amz-target", target), ("content-type", JSON_1_1)]


FOREIGN_CLIENTS = [
    ForeignClient("JavaScript v2", JAVASCRIPT_UNSIGNED, ", ", _javascript_v2),
    ForeignClient("PHP", PHP_UNSIGNED, ", ", _php),
    # Symfony's HTTP client adds its encodings after signing.
    ForeignClient("AsyncAws", PHP_UNSIGNED | {"accept-encoding"}, ", ", _async_aws),
    ForeignClient("ex_aws", frozenset(("x-amzn-trace-id",)), ",", _ex_aws),
]
