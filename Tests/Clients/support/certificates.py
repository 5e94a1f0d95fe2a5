"""Operator-supplied certificates, generated with the `openssl` command."""

from __future__ import annotations

import subprocess
from collections.abc import Sequence
from pathlib import Path


def openssl(*arguments: object) -> None:
    subprocess.run(["openssl", *map(str, arguments)], check=True, capture_output=True, stdin=subprocess.DEVNULL)


class Authority:
    """A CA that signs server certificates, by default for 127.0.0.1. Its own certificate is in `file`."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.file = folder / "authority.pem"
        self._key = folder / "authority.key"
        openssl(
            "req",
            "-x509",
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:P-256",
            "-nodes",
            "-days",
            2,
            "-subj",
            "/CN=Test",
            "-keyout",
            self._key,
            "-out",
            self.file,
        )

    def issue(
        self,
        name: str = "server",
        key: Sequence[str] = ("ec", "-pkeyopt", "ec_paramgen_curve:P-256"),
        hosts: str = "IP:127.0.0.1,DNS:localhost",
    ) -> tuple[Path, Path]:
        """Returns the paths of a new certificate and its private key. `key` holds the arguments of `openssl req
        -newkey`.
        """
        certificate, private, request, extensions = (
            self.folder / f"{name}.{end}" for end in ("pem", "key", "csr", "ext")
        )
        extensions.write_text(f"subjectAltName={hosts}\nsubjectKeyIdentifier=hash\nauthorityKeyIdentifier=keyid\n")
        openssl("req", "-new", "-newkey", *key, "-nodes", "-subj", f"/CN={name}", "-keyout", private, "-out", request)
        openssl(
            "x509",
            "-req",
            "-in",
            request,
            "-CA",
            self.file,
            "-CAkey",
            self._key,
            "-CAcreateserial",
            "-days",
            1,
            "-extfile",
            extensions,
            "-out",
            certificate,
        )
        private.chmod(0o600)
        return certificate, private
