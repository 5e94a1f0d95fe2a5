"""Reads key formats independently of Conclave's code, to show what a node's owner can recover with its files and seal
key.
"""

from __future__ import annotations

import ctypes
import ctypes.util
import hmac
import io
import re
from collections.abc import Iterator
from pathlib import Path

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

from support.files import read_files

FINGERPRINT = "kek/fingerprint/1"
# Salt, nonce, 32-byte key, tag.
WRAPPED_BYTES = 16 + 12 + 32 + 16


def fields(*parts: bytes | str) -> bytes:
    return b"".join(
        len(part).to_bytes(4, "big") + part
        for part in (part.encode() if isinstance(part, str) else part for part in parts)
    )


def derive(key: bytes, purpose: str, salt: bytes) -> bytes:
    return hmac.digest(key, b"\0\0\0\1conclave/v1/" + purpose.encode() + b"\0" + salt + b"\0\0\1\0", "sha256")


def header(reference: str) -> bytes:
    return bytes([1, 1, len(reference)]) + reference.encode()


def unwrap(content: bytes, reference: str, key: bytes, cluster: str, purpose: str, *place: bytes | str) -> bytes | None:
    """Searches `content` for a key that is wrapped under `key`, named by `reference`, and bound to `place`. Returns it
    unwrapped.
    """
    bound = b"conclave-aad-v1" + fields(cluster, purpose, reference, *place)
    for found in re.finditer(re.escape(header(reference)), content):
        body = content[found.end() : found.end() + WRAPPED_BYTES].ljust(WRAPPED_BYTES)
        try:
            return AESGCM(derive(key, purpose, body[:16])).decrypt(body[16:28], body[28:], bound)
        except InvalidTag:
            continue
    return None


def decrypt_prefix(body: bytes, key: bytes, purpose: str) -> bytes:
    """Decrypts a message that starts with salt and nonce, without knowing its length.

    GCM without its tag is counter mode, starting at 2.
    """
    return (
        Cipher(algorithms.AES(derive(key, purpose, body[:16])), modes.CTR(body[16:28] + b"\0\0\0\2"))
        .decryptor()
        .update(body[28:])
    )


class Keys:
    """The keys in a data directory's keyring, by reference. Not a dictionary, so that a failed assertion never prints a
    key.
    """

    def __init__(self, data: Path) -> None:
        self._data = data
        file = io.BytesIO((data / "keyring").read_bytes())
        file.readline()
        cluster, _, root_id, sealed = (file.read(int.from_bytes(file.read(4), "big")) for _ in range(4))
        self.cluster = cluster.decode()
        wrapped = file.read()
        root = f"root/{root_id.decode()}"
        self.held = {root: self._root(sealed, fields(cluster, root_id))}
        for name in dict.fromkeys(
            re.findall(r"\0\0\0.((?:domain|aws|kek)/[a-z/]*\d+)\0", wrapped.decode("latin-1"), re.S)
        ):
            purpose = "domain-key" if name.startswith("domain/") else "key-encryption-key"
            self.held[name] = next(
                filter(
                    None, [unwrap(wrapped, above, key, self.cluster, purpose, name) for above, key in self.held.items()]
                )
            )

    def _root(self, sealed: bytes, context: bytes) -> bytes:
        seal = (self._data / "seal.key").read_bytes()
        pair = X25519PrivateKey.from_private_bytes(derive(seal, "seal-pair", b""))
        keys = [seal]
        for sender in re.findall(b"(.{32})" + re.escape(header("seal/file")), sealed, re.S):
            shared = pair.exchange(X25519PublicKey.from_public_bytes(sender))
            keys.append(
                HKDF(SHA256(), 32, sender + pair.public_key().public_bytes_raw(), b"conclave/v1/seal-recipient").derive(
                    shared
                )
            )
        return next(filter(None, (unwrap(sealed, "seal/file", key, "", "root-key", context) for key in keys)))

    @property
    def names(self) -> list[str]:
        return sorted(self.held)

    def recover_key(self, reference: str) -> bool:
        """Tries to recover a KMS key's material, and adds it to `held` if it is found.

        Tries every key on everything in the directory that looks like a log entry or a key material row, whether live
        or freed.
        """
        row = re.escape(reference.encode()) + rb"\x01.{12}"
        for content in contents(self._data):
            for pattern, purpose in ((rb"\x01\x01\x08domain/\d", "log-entry"), (row, "record")):
                for found in re.finditer(pattern, content, re.S):
                    for key in self.held.values():
                        if self._take(
                            reference, decrypt_prefix(content[found.end() : found.end() + 8192].ljust(28), key, purpose)
                        ):
                            return True
        return False

    def _take(self, reference: str, plain: bytes) -> bool:
        for above in set(re.findall(rb"domain/\d", plain)):
            for key in self.held.values():
                if material := unwrap(plain, above.decode(), key, self.cluster, "key-encryption-key", reference):
                    self.held[reference] = material
                    return True
        return False

    def open_data_key(self, reference: str, version: dict) -> bool:
        """Whether any held key unwraps the data key of `version`, whose header names `reference`."""
        place = ("SecretARN", version["ARN"], "SecretVersionId", version["VersionId"])
        return any(
            unwrap(content, reference, key, self.cluster, "data-key", *place)
            for content in contents(self._data)
            for key in self.held.values()
        )

    def found_in(self, pieces: Iterator[bytes]) -> set[str]:
        """Returns the names of the keys that occur in `pieces`: raw, in hexadecimal, or as an HMAC's inner state."""
        forms = {name: (key, key.hex().encode(), inner_state(key)) for name, key in self.held.items()}
        return {name for piece in pieces for name in forms if any(form in piece for form in forms[name])}


def inner_state(key: bytes) -> bytes:
    library = ctypes.CDLL(ctypes.util.find_library("crypto"))
    state = ctypes.create_string_buffer(256)
    library.SHA256_Init(state)
    library.SHA256_Update(state, bytes(byte ^ 0x36 for byte in key.ljust(64, b"\0")), ctypes.c_size_t(64))
    return state.raw[:32]


def without_zero_pages(content: bytes) -> bytes:
    """Drops all-zero pages, which make up most of log segments and stacks."""
    return b"".join(
        page for start in range(0, len(content), 4096) if (page := content[start : start + 4096]) != bytes(4096)
    )


def contents(directory: Path) -> Iterator[bytes]:
    return (without_zero_pages(content) for _, content in read_files(directory))


def memory(pid: int, *, as_core_dump: bool = False) -> Iterator[bytes]:
    """Yields a process's writable memory, which requires root. A core dump omits regions marked `dd`:
    proc_pid_smaps(5).
    """
    regions = re.findall(r"^(\w+)-(\w+) rw-p .*?^VmFlags:(.*?)$", Path(f"/proc/{pid}/smaps").read_text(), re.S | re.M)
    with open(f"/proc/{pid}/mem", "rb", buffering=0) as file:
        for start, end, flags in regions:
            if not (as_core_dump and "dd" in flags.split()):
                file.seek(int(start, 16))
                try:
                    yield without_zero_pages(file.read(int(end, 16) - int(start, 16)))
                except OSError:
                    # The region was unmapped in the meantime.
                    continue
