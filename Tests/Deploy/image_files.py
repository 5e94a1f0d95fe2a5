"""Unpacks a container image and runs its entrypoint without a container runtime."""

from __future__ import annotations

import gzip
import hashlib
import json
import tarfile
from pathlib import Path

from machine import run
from support.node import executable


def unpack_image(files: Path, name: str, tmp_path: Path, root: Path) -> dict:
    """Verifies the image's digests, extracts its files into `root`, and returns its runtime configuration."""
    (image,) = files.glob(f"{name}-[0-9]*-image-*.tar")
    with tarfile.open(image) as archive:
        archive.extractall(tmp_path / "layout")

    def blob(descriptor: dict) -> bytes:
        content = (tmp_path / "layout" / "blobs" / descriptor["digest"].replace(":", "/")).read_bytes()
        assert (hashlib.sha256(content).hexdigest(), len(content)) == (
            descriptor["digest"].partition(":")[2],
            descriptor["size"],
        )
        return content

    (named,) = json.loads((tmp_path / "layout" / "index.json").read_text())["manifests"]
    assert (
        named["annotations"]["io.containerd.image.name"]
        == f"docker.io/library/{name}:{run(executable(), '--version').stdout.strip()}"
    )
    manifest = json.loads(blob(named))
    config = json.loads(blob(manifest["config"]))
    layer = gzip.decompress(blob(manifest["layers"][0]))
    assert config["rootfs"]["diff_ids"] == [f"sha256:{hashlib.sha256(layer).hexdigest()}"]
    root.mkdir(exist_ok=True)
    (tmp_path / "layer.tar").write_bytes(layer)
    run("tar", "--extract", "--numeric-owner", "--same-owner", "--file", tmp_path / "layer.tar", "--directory", root)
    return config["config"]


def run_in_image(root: Path, config: dict, *arguments: str, check: bool = True, **variables: str) -> str:
    """Runs the entrypoint as the image's user, with /proc mounted as in any container.

    Without /proc, Swift's runtime finds no arguments and the program prints its help.
    """
    (root / "proc").mkdir(exist_ok=True)
    user, group = config["User"].split(":")
    enter = ["/usr/bin/unshare", f"--root={root}", "--mount-proc", f"--setuid={user}", f"--setgid={group}"]
    environment = {**dict(line.split("=", 1) for line in config["Env"]), **variables}
    return run(*enter, *config["Entrypoint"], *arguments, check=check, env=environment).stdout
