"""Expiry dates from certificates and tokens in secret values, and from the tag conclave:expires."""

from __future__ import annotations

import json
import struct
import time
from datetime import datetime, timezone
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from support import findings, functions
from support.admin import admin_output
from support.files import read_files
from support.identity_provider import IdentityProvider
from support.keys import allow_statement, key_policy, new_account_root, user
from support.marks import LONG
from support.node import Node, new_name, new_token, with_options
from support.waiting import wait_for

pytestmark = pytest.mark.about("secrets")

NOW = int(time.time())
DAY = 86_400
LATER = NOW + 400 * DAY
TAG = "conclave:expires"
KEY = ec.generate_private_key(ec.SECP256R1())
KEY_TEXT = KEY.private_bytes(
    serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
).decode()


def utc(seconds: int) -> datetime:
    return datetime.fromtimestamp(seconds, timezone.utc)


def certificate(end: int, start: int = NOW - 365 * DAY) -> str:
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "example.invalid")])
    builder = x509.CertificateBuilder(name, name, KEY.public_key(), x509.random_serial_number()).not_valid_before(
        utc(start)
    )
    return (
        builder.not_valid_after(utc(end)).sign(KEY, hashes.SHA256()).public_bytes(serialization.Encoding.PEM).decode()
    )


def expiry(node: Node, secret: str, **options: Any) -> float | None:
    answer = node.call("DescribeSecret", {"SecretId": secret}, **options)
    assert answer.status == 200, answer.body
    return answer.json.get("ConclaveExpiryDate")


def signer(node: Node, key: dict, service: str = "secretsmanager") -> Any:
    return with_options(
        node.signer, access_key_id=key["AccessKeyId"], secret_access_key=key["SecretAccessKey"], service=service
    )


@pytest.fixture(scope="module")
def node(paired_regions):
    return paired_regions.home


@pytest.fixture(scope="module")
def issuer(tmp_path_factory):
    return IdentityProvider(tmp_path_factory.mktemp("issuer"), "issuer.invalid")


@pytest.fixture
def store(sm):
    """Creates secrets and deletes them after the test, which also clears their findings."""
    created = []

    def create(value: str | bytes, **members: Any) -> str:
        members["SecretString" if isinstance(value, str) else "SecretBinary"] = value
        created.append(sm.create_secret(Name=new_name(), **members)["ARN"])
        return created[-1]

    yield create
    for arn in created:
        sm.delete_secret(SecretId=arn, ForceDeleteWithoutRecovery=True)


@LONG
def test_expiry_is_detected_in_certificates_and_tokens(node, store, issuer):
    pem = certificate(LATER)
    token = issuer.token(exp=LATER + 1)
    beyond_2049 = 2_600_000_000
    dated = {
        "a certificate": (pem, LATER),
        "as bytes, with CR LF": (pem.replace("\n", "\r\n").encode(), LATER),
        "a four-digit year": (certificate(beyond_2049), beyond_2049),
        "a chain behind its key": (
            KEY_TEXT + certificate(LATER + 9) + "subject=CN = Middle\n" + pem + certificate(LATER + 5),
            LATER,
        ),
        "a token": (token + "\n", LATER + 1),
        "a member": (json.dumps({"user": "app", "token": token}), LATER + 1),
        "nested, with escapes": (
            json.dumps({"token": token, "tls": [{"crt": pem}]}).replace("/", "\\/").replace("+", "\\u002B"),
            LATER,
        ),
        "the last of 130": (certificate(LATER + 1) * 129 + pem, LATER),
    }
    undated = {
        "a key": KEY_TEXT,
        "a token without exp": issuer.token(exp=None),
        "a token in a sentence": f"It was {token} once.",
        "half a certificate": pem[:300],
        "only beginnings": "-----BEGIN CERTIFICATE-----" * 2400,
        "too deep": "[" * 30_000 + json.dumps(token),
    }
    assert {case: expiry(node, store(value)) for case, (value, _) in dated.items()} == {
        case: end for case, (_, end) in dated.items()
    }
    assert [case for case, value in undated.items() if expiry(node, store(value))] == []


@LONG
def test_tag_takes_times_as_other_tools_print_them(node, store):
    layouts = ["%F %T UTC", "%F %T %z", "%b %e %T %Y GMT", "%FT%T%z", str(LATER)]
    for text in map(utc(LATER).strftime, layouts):
        assert expiry(node, store("plain", Tags=[{"Key": TAG, "Value": text}])) == LATER, text


@LONG
def test_expiry_follows_the_current_version(node, sm, store):
    first = new_token()
    arn = store(certificate(LATER), ClientRequestToken=first)
    sm.put_secret_value(SecretId=arn, SecretString=certificate(LATER + 1), VersionStages=["NEXT"])
    assert expiry(node, arn) == LATER
    sm.update_secret(SecretId=arn, SecretString=certificate(LATER + 2))
    assert expiry(node, arn) == LATER + 2
    plain = sm.put_secret_value(SecretId=arn, SecretString="plain")["VersionId"]
    assert expiry(node, arn) is None
    sm.update_secret_version_stage(
        SecretId=arn, VersionStage="AWSCURRENT", MoveToVersionId=first, RemoveFromVersionId=plain
    )
    assert expiry(node, arn) == LATER


@LONG
def test_rotation_import_and_restore_record_the_expiry(node, sm, store, name, tmp_path):
    arn = store("plain")
    function = functions.register(node)
    sm.rotate_secret(SecretId=arn, RotationLambdaARN=function)
    for _ in range(4):
        functions.Invocation(node, function).perform_step(certificate(LATER)).end()
    assert expiry(node, arn) == LATER

    (tmp_path / "secrets.json").write_text(json.dumps({name: {"crt": certificate(LATER + 1)}}))
    assert functions.command(node, "import", "json", tmp_path / "secrets.json").returncode == 0
    assert expiry(node, name) == LATER + 1

    admin_output(node, "operator", "snapshot", "save", tmp_path / "snapshot")
    admin_output(
        node, "operator", "snapshot", "restore-secret", name, "--from", tmp_path / "snapshot", "--as", f"{name}.back"
    )
    admin_output(node, "operator", "rotate-keys")
    assert expiry(node, f"{name}.back") == LATER + 1


@LONG
def test_replicas_have_the_expiry_date(paired_regions, node, sm, name):
    paired_regions.create_replicated(name, certificate(LATER))
    assert expiry(paired_regions.away, name) == LATER

    other = new_account_root(node)
    primary = sm.create_secret(Name=new_name(), SecretString=certificate(LATER + 1))["ARN"]
    key = other.kms.create_key(Policy=key_policy(allow_statement(other.arn, "kms:*")))["KeyMetadata"]["Arn"]
    replica = other.sm.create_secret(Name=name, KmsKeyId=key, CrossAccountPrimaryARN=primary)["ARN"]
    sm.associate_cross_account_replica(SecretId=primary, CrossAccountReplicaARN=replica)
    assert (
        wait_for(lambda: expiry(node, replica, by=signer(node, other.credentials)), 30, "the replica's date")
        == LATER + 1
    )


@LONG
def test_expiry_findings_are_raised_and_cleared(node, sm, store, issuer):
    def listed(code: str) -> list[str]:
        return [finding["subject"] for finding in findings.findings_with_code(node, code)]

    def seen_by(*actions: str) -> set[str]:
        caller = signer(node, user(node, "conclave:GetStatus", *actions).credentials, "conclave")
        answer = node.call(None, {}, by=caller, signed=[("X-Amz-Target", "Conclave.GetStatus")])
        return {finding["subject"] for finding in answer.json["findings"]}

    end = NOW + 29 * DAY + 12_345
    store(certificate(NOW + 31 * DAY))
    store(issuer.token(iat=NOW - DAY, exp=NOW + DAY))
    store(certificate(NOW - DAY), Tags=[{"Key": TAG, "Value": "never"}])
    expiring = [
        store(issuer.token(iat=NOW - 5 * DAY, exp=NOW + 2 * DAY)),
        store("plain", Tags=[{"Key": TAG, "Value": utc(NOW + 9 * DAY).strftime("%Y-%m-%d")}]),
        store(certificate(end)),
    ]
    mistyped = store("plain", Tags=[{"Key": TAG, "Value": "31.12.2030"}])
    expired = store(certificate(NOW - DAY))

    assert findings.wait_for_finding(node, "secret-expired", expired, confidential=True)["severity"] == "warning"
    assert findings.wait_for_finding(node, "expiry-tag-invalid", mistyped, confidential=True)["severity"] == "advice"
    last = findings.wait_for_finding(node, "secret-expiring", expiring[-1], confidential=True)
    assert last["severity"] == "advice" and utc(end).strftime("%Y-%m-%dT%H:%M:%SZ") in last["text"]
    assert last["expires"] == utc(end).strftime("%Y-%m-%dT%H:%M:%S.000Z")
    assert (listed("secret-expiring"), listed("secret-expired"), findings.finding_metric(node, "secret-expiring")) == (
        expiring,
        [expired],
        3,
    )

    everything = {*expiring, mistyped, expired}
    assert (
        seen_by("secretsmanager:DescribeSecret") >= everything
        and not seen_by("secretsmanager:ListSecrets") & everything
    )
    for file, content in read_files(node.directory):
        assert (
            struct.pack(">q", end * 1000) not in content and utc(end).strftime("%Y-%m-%dT%H:%M").encode() not in content
        ), file

    sm.put_secret_value(SecretId=expired, SecretString=certificate(LATER))
    sm.tag_resource(SecretId=mistyped, Tags=[{"Key": TAG, "Value": "2999-12-31"}])
    sm.delete_secret(SecretId=expiring[0])
    sm.untag_resource(SecretId=expiring[1], TagKeys=[TAG])
    sm.tag_resource(SecretId=expiring[2], Tags=[{"Key": TAG, "Value": "never"}])
    for code in ("secret-expired", "expiry-tag-invalid", "secret-expiring"):
        findings.wait_for_no_finding(node, code, confidential=True)


@LONG
def test_long_list_of_findings_is_counted_after_a_restart(paired_regions, node, store):
    arns = [store(certificate(NOW - (30 - number) * DAY)) for number in range(25)]
    node.stop()
    paired_regions.start(node)
    wait_for(
        lambda: findings.finding_metric(node, "secret-expired") == 25, findings.SECONDS, "all to be counted", every=0.25
    )
    *first, rest = findings.findings_with_code(node, "secret-expired")
    assert ([finding["subject"] for finding in first], rest["count"]) == (arns[:20], 5)
