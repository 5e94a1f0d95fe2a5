"""A fake identity provider: a key, its key set, and signed tokens, all made with the `openssl` command."""

from __future__ import annotations

import base64
import json
import subprocess
import time
from pathlib import Path

from support.certificates import openssl


def base64url(content: bytes) -> str:
    return base64.urlsafe_b64encode(content).rstrip(b"=").decode()


class IdentityProvider:
    """Issues tokens like those of a Kubernetes pod, unless other claims are given."""

    def __init__(self, folder: Path, host: str) -> None:
        self.host = host
        self.url = f"https://{host}"
        self.key_id = f"key-of-{host}"
        self._key = folder / f"{host}.key"
        openssl("genrsa", "-out", self._key, 2048)
        modulus = subprocess.run(
            ["openssl", "rsa", "-in", str(self._key), "-noout", "-modulus"], check=True, capture_output=True, text=True
        ).stdout
        number = base64url(bytes.fromhex(modulus.strip().split("=")[1]))
        key = {"kty": "RSA", "use": "sig", "alg": "RS256", "kid": self.key_id, "e": "AQAB", "n": number}
        self.key_set = folder / f"{host}.jwks"
        self.key_set.write_text(json.dumps({"keys": [key]}, indent=2))

    def public_key(self) -> str:
        """Returns the key in PEM."""
        return subprocess.check_output(["openssl", "pkey", "-in", str(self._key), "-pubout"], text=True)

    def token(self, **claims: object) -> str:
        now = int(time.time())
        usual = {
            "iss": self.url,
            "aud": ["sts.amazonaws.com"],
            "sub": "system:serviceaccount:default:app",
            "iat": now,
            "nbf": now,
            "exp": now + 3600,
        }
        header = {"alg": "RS256", "kid": self.key_id}
        text = ".".join(base64url(json.dumps(part).encode()) for part in (header, {**usual, **claims}))
        signed = subprocess.run(
            ["openssl", "dgst", "-sha256", "-sign", str(self._key)],
            input=text.encode(),
            check=True,
            capture_output=True,
        )
        return f"{text}.{base64url(signed.stdout)}"
