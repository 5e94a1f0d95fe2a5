"""Builds a single-layer container image that podman, skopeo and `docker load` can read. Needs no daemon.

usage: image.py NAME USER FOLDER LAYER VERSION ARCHITECTURE TIME DIRECTORY

USER is the numeric ID of the user that runs the image and writes to FOLDER, which the client does not have. LAYER is a
tar archive. TIME is in seconds since 1970. The image's files are written to DIRECTORY.
"""

from __future__ import annotations

import gzip
import hashlib
import json
import sys
from datetime import datetime, timezone
from pathlib import Path
from typing import Any


def service_config(image: str, folder: str) -> dict[str, Any]:
    """Returns the command, environment, volumes and ports of the image's configuration."""
    variables = ["PATH=/usr/bin", "SWIFT_BACKTRACE=enable=no"]
    if image == "conclave-client":
        return {"Entrypoint": ["/usr/bin/conclave-client"], "Env": variables}
    service = {"Entrypoint": ["/usr/bin/conclave"], "Volumes": {folder: {}}}
    if image == "conclave-runner":
        return {**service, "Cmd": ["function", "runner", f"--work-dir={folder}"], "Env": variables}
    return {
        **service,
        "Cmd": ["serve"],
        "Env": [*variables, f"CONCLAVE_DATA_DIR={folder}"],
        "ExposedPorts": {"8443/tcp": {}, "8444/tcp": {}},
    }


def main(
    image: str, user: str, folder: str, layer: str, version: str, architecture: str, time: str, directory: str
) -> None:
    root = Path(directory)
    blobs = root / "blobs" / "sha256"
    blobs.mkdir(parents=True)

    def add(content: bytes, kind: str) -> dict[str, Any]:
        digest = hashlib.sha256(content).hexdigest()
        (blobs / digest).write_bytes(content)
        return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": f"sha256:{digest}", "size": len(content)}

    def write(name: str, value: Any) -> None:
        (root / name).write_bytes(json_bytes(value))

    archive = Path(layer).read_bytes()
    packed = add(gzip.compress(archive, mtime=0), "layer.v1.tar+gzip")
    created = datetime.fromtimestamp(int(time), timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
    labels = {
        f"org.opencontainers.image.{name}": value
        for name, value in {"title": image, "version": version, "licenses": "Apache-2.0"}.items()
    }
    config = add(
        json_bytes(
            {
                "created": created,
                "architecture": architecture,
                "os": "linux",
                "config": {
                    "User": f"{user}:{user}",
                    "Labels": labels,
                    "StopSignal": "SIGTERM",
                    **service_config(image, folder),
                },
                "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(archive).hexdigest()}"]},
                "history": [{"created": created, "created_by": "./Deploy/build"}],
            }
        ),
        "config.v1+json",
    )
    manifest = add(
        json_bytes({"schemaVersion": 2, "config": config, "layers": [packed], "annotations": labels}),
        "manifest.v1+json",
    )
    # Docker, containerd and podman name the image by the first annotation. The second is the OCI standard's, and holds
    # only the tag.
    names = {
        "io.containerd.image.name": f"docker.io/library/{image}:{version}",
        "org.opencontainers.image.ref.name": version,
    }
    named = {**manifest, "annotations": names}
    write("oci-layout", {"imageLayoutVersion": "1.0.0"})
    write("index.json", {"schemaVersion": 2, "manifests": [named]})
    # For versions of `docker load` that predate support for the OCI layout.
    write(
        "manifest.json",
        [{"Config": blob_path(config), "RepoTags": [f"{image}:{version}"], "Layers": [blob_path(packed)]}],
    )


def json_bytes(value: Any) -> bytes:
    return json.dumps(value, sort_keys=True, separators=(",", ":")).encode()


def blob_path(blob: dict[str, Any]) -> str:
    return f"blobs/{blob['digest'].replace(':', '/')}"


if __name__ == "__main__":
    main(*sys.argv[1:])
