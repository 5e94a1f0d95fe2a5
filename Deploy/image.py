"""A container image out of one layer, as an archive that podman, skopeo and `docker load` read. Needs no daemon.

usage: image.py NAME USER FOLDER LAYER VERSION ARCHITECTURE TIME DIRECTORY

USER is the number of who runs it and writes to FOLDER; LAYER is a tar archive, TIME in seconds since 1970; DIRECTORY gets the image's files
"""
from __future__ import annotations

import gzip
import hashlib
import json
import sys
from datetime import datetime, timezone
from pathlib import Path
from typing import Any


def service(image: str, folder: str) -> dict[str, Any]:
    """What the image runs."""
    variables = ["PATH=/usr/bin", "SWIFT_BACKTRACE=enable=no"]
    if image == "conclave-runner":
        return {"Cmd": ["function", "runner", f"--work-dir={folder}"], "Env": variables}
    return {"Cmd": ["serve"], "Env": [*variables, f"CONCLAVE_DATA_DIR={folder}"], "ExposedPorts": {"8443/tcp": {}, "8444/tcp": {}}}


def main(image: str, user: str, folder: str, layer: str, version: str, architecture: str, time: str, directory: str) -> None:
    root = Path(directory)
    blobs = root / "blobs" / "sha256"
    blobs.mkdir(parents=True)

    def add(content: bytes, kind: str) -> dict[str, Any]:
        digest = hashlib.sha256(content).hexdigest()
        (blobs / digest).write_bytes(content)
        return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": f"sha256:{digest}", "size": len(content)}

    def write(name: str, value: Any) -> None:
        (root / name).write_bytes(encoded(value))

    archive = Path(layer).read_bytes()
    packed = add(gzip.compress(archive, mtime=0), "layer.v1.tar+gzip")
    created = datetime.fromtimestamp(int(time), timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
    about = {f"org.opencontainers.image.{name}": value for name, value in {"title": image, "version": version, "licenses": "Apache-2.0"}.items()}
    config = add(encoded({
        "created": created, "architecture": architecture, "os": "linux",
        "config": {
            "User": f"{user}:{user}", "Entrypoint": ["/usr/bin/conclave"], "Labels": about, "StopSignal": "SIGTERM",
            "Volumes": {folder: {}}, **service(image, folder),
        },
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(archive).hexdigest()}"]},
        "history": [{"created": created, "created_by": "./Deploy/build"}],
    }), "config.v1+json")
    manifest = add(encoded({"schemaVersion": 2, "config": config, "layers": [packed], "annotations": about}), "manifest.v1+json")
    # The second is the standard's and has room for the tag alone; Docker, containerd and podman name the image by the first.
    names = {"io.containerd.image.name": f"docker.io/library/{image}:{version}", "org.opencontainers.image.ref.name": version}
    named = {**manifest, "annotations": names}
    write("oci-layout", {"imageLayoutVersion": "1.0.0"})
    write("index.json", {"schemaVersion": 2, "manifests": [named]})
    # What `docker load` read before it knew the layout above.
    write("manifest.json", [{"Config": path(config), "RepoTags": [f"{image}:{version}"], "Layers": [path(packed)]}])


def encoded(value: Any) -> bytes:
    return json.dumps(value, sort_keys=True, separators=(",", ":")).encode()


def path(blob: dict[str, Any]) -> str:
    return f"blobs/{blob['digest'].replace(':', '/')}"


if __name__ == "__main__":
    main(*sys.argv[1:])
