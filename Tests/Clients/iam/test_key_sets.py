"""Key sets (JWKS) as real providers publish them: each key is either accepted, or reported with the reason why it is
skipped.
"""

from __future__ import annotations

import base64
import json

import pytest

from support.marks import LONG
from support.operator import conclave, refusal
from support.web_identity import Platform

pytestmark = pytest.mark.about("iam")

ED25519 = {"kty": "OKP", "crv": "Ed25519", "kid": "ed", "x": "A" * 43}


@pytest.fixture(scope="module")
def platform(node, tmp_path_factory) -> Platform:
    return Platform(node, tmp_path_factory.mktemp("keys"))


@pytest.fixture
def key(platform) -> dict:
    return json.loads(platform.provider.key_set.read_text())["keys"][0]


def set_keys(platform: Platform, *keys: dict, text: str | None = None):
    file = platform.folder / "given.jwks"
    file.write_text(text or json.dumps({"keys": keys}))
    return conclave("access", "provider-keys", platform.arn, file, "--data-dir", platform.node.data)


@LONG
def test_alternative_key_encodings_are_accepted(node, platform, key):
    number = base64.urlsafe_b64decode(key["n"] + "==")
    plain = [
        base64.b64encode(number),
        base64.b64encode(b"\0" + number),
        base64.encodebytes(number),
        base64.urlsafe_b64encode(number),
    ]
    for change in (
        *({"n": text.decode()} for text in plain),
        {"use": None},
        {"use": ""},
        {"use": "SIG"},
        {"key_ops": None},
        {"key_ops": []},
    ):
        done = set_keys(platform, {**key, **change})
        assert (done.returncode, done.stderr) == (0, ""), change
        node.client(service="sts").assume_role_with_web_identity(
            RoleArn=platform.role, RoleSessionName="app", WebIdentityToken=platform.provider.token()
        )


def test_each_skipped_key_is_reported_with_the_reason(platform, key):
    left_out = [
        (ED25519, "key 1 ('ed') is left out: Ed25519"),
        ({**key, "e": "Aw"}, f"key 2 ('{key['kid']}') is left out: key 9 has the same 'kid'"),
        ({**key, "kid": "enc", "use": "enc"}, "key 3 ('enc') is left out: its 'use' is not 'sig'"),
        ({**key, "kid": None}, "key 4 is left out: it has no 'kid'"),
        (
            {**key, "kid": "short", "n": key["n"][:168]},
            "key 5 ('short') is left out: 'n' and 'e' are not an RSA key of 2048",
        ),
        ({**key, "kid": "odd", "n": "n/a?"}, "key 6 ('odd') is left out: its 'n' is not Base64"),
        ({"kty": "EC", "kid": "k1", "crv": "secp256k1"}, "key 7 ('k1') is left out: its 'crv' is not P-256"),
        ({"kty": "RSA", "kid": "x5c", "x5c": ["AAAA"]}, "key 8 ('x5c') is left out: it has no string 'n'"),
    ]
    done = set_keys(platform, *(one for one, _ in left_out), key, key)
    assert done.returncode == 0 and done.stdout.split()[-1] == key["kid"]
    assert [words for _, words in left_out if words not in done.stderr] == []
    assert len(done.stderr.splitlines()) == len(left_out)


def test_set_without_a_usable_key_and_invalid_json_are_rejected(platform):
    assert "key 1 ('ed') is left out: Ed25519" in refusal(set_keys(platform, ED25519))
    assert "not valid JSON, in line 3" in refusal(set_keys(platform, text='{\n"keys": [\n{"kid" "a"}\n]}'))
