"""Combines the archives from ./Deploy/build into one multi-architecture image, as an OCI layout that skopeo reads.

usage: image_index.py DIRECTORY ARCHIVE...
"""

from __future__ import annotations

import hashlib
import json
import re
import sys
import tarfile
from pathlib import Path
from typing import Any

from image import blob_path, json_bytes

INDEX = "application/vnd.oci.image.index.v1+json"


def add_archive(archive: str, root: Path) -> dict[str, Any]:
    """Copies the blobs of an archive, and returns the descriptor of its manifest, with its platform."""
    with tarfile.open(archive) as content:
        files = {member.name: file.read() for member in content if (file := content.extractfile(member))}
    for name, blob in files.items():
        if re.fullmatch(r"blobs/sha256/[0-9a-f]{64}", name):
            (root / name).write_bytes(blob)
    (manifest,) = json.loads(files["index.json"])["manifests"]
    config = json.loads(files[blob_path(json.loads(files[blob_path(manifest)])["config"])])
    return {key: manifest[key] for key in ("mediaType", "digest", "size")} | {
        "platform": {key: config[key] for key in ("architecture", "os")}
    }


def main(directory: str, *archives: str) -> None:
    root = Path(directory)
    (root / "blobs" / "sha256").mkdir(parents=True)
    index = json_bytes(
        {"schemaVersion": 2, "mediaType": INDEX, "manifests": [add_archive(archive, root) for archive in archives]}
    )
    descriptor = {"mediaType": INDEX, "digest": f"sha256:{hashlib.sha256(index).hexdigest()}", "size": len(index)}
    (root / blob_path(descriptor)).write_bytes(index)
    (root / "oci-layout").write_bytes(json_bytes({"imageLayoutVersion": "1.0.0"}))
    (root / "index.json").write_bytes(json_bytes({"schemaVersion": 2, "manifests": [descriptor]}))


if __name__ == "__main__":
    main(*sys.argv[1:])
