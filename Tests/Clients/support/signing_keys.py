"""Helpers for KMS keys that sign or compute MACs."""

from __future__ import annotations

from typing import Any

RSA_ALGORITHMS = [f"RSASSA_{padding}_SHA_{bits}" for padding in ("PKCS1_V1_5", "PSS") for bits in (256, 384, 512)]
SIGNING_ALGORITHMS = {
    **dict.fromkeys(("RSA_2048", "RSA_3072", "RSA_4096"), RSA_ALGORITHMS),
    "ECC_NIST_P256": ["ECDSA_SHA_256"],
    "ECC_NIST_P384": ["ECDSA_SHA_384"],
    "ECC_NIST_P521": ["ECDSA_SHA_512"],
    "ECC_NIST_EDWARDS25519": ["ED25519_SHA_512"],
}
MAC_SPECS = [f"HMAC_{bits}" for bits in (224, 256, 384, 512)]
# The members of a call under a key of `signing_key`'s default spec, and under one of HMAC_256.
SIGN = {"Message": b"message", "SigningAlgorithm": "ECDSA_SHA_256"}
MAC = {"Message": b"message", "MacAlgorithm": "HMAC_SHA_256"}


def signing_key(kms: Any, spec: str = "ECC_NIST_P256", **members: Any) -> str:
    """Creates a signing or HMAC key, and returns its ARN."""
    usage = "GENERATE_VERIFY_MAC" if spec in MAC_SPECS else "SIGN_VERIFY"
    return kms.create_key(KeySpec=spec, KeyUsage=usage, **members)["KeyMetadata"]["Arn"]
