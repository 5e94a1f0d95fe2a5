"""Builds additional container images from this machine's files, because no registry is reachable."""

from __future__ import annotations

import hashlib
import importlib.util
import io
import json
import re
import subprocess
import sys
import sysconfig
import tarfile
from pathlib import Path

from support.kubernetes import run

SDK = ("boto3", "botocore", "dateutil", "jmespath", "s3transfer", "six", "urllib3")
UNNEEDED = re.compile(
    r"/(test|site-packages|idlelib|config-[^/]+|botocore/data/(?!sts|secretsmanager)[^/.]+)$|\.opt-\d\.pyc$"
)


def add_bytes(archive: tarfile.TarFile, name: str, content: bytes) -> None:
    member = tarfile.TarInfo(name)
    member.size = len(content)
    member.mode = 0o755
    archive.addfile(member, io.BytesIO(content))


def make_image(folder: Path, name: str, files: dict[str, Path], config: dict) -> Path:
    """Writes an image archive in the format of `docker save`.

    `files` maps paths in the image to their sources. The shared libraries that they need are added automatically.
    """
    programs = [
        path
        for source in files.values()
        for path in ([source] if source.is_file() else source.glob("lib-dynload/*.so"))
    ]
    linked = subprocess.run(["ldd", *programs], capture_output=True, text=True).stdout
    libraries = {path: Path(path) for path in re.findall(r"(/\S+) \(0x", linked)}

    def normalize(member: tarfile.TarInfo) -> tarfile.TarInfo | None:
        member.uid = 0
        member.gid = 0
        member.mode = 0o755
        return None if UNNEEDED.search(member.name) else member

    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w", dereference=True) as content:
        for path, source in (files | libraries).items():
            content.add(source, path, filter=normalize)
    described = {
        "architecture": run("dpkg", "--print-architecture").strip(),
        "os": "linux",
        "config": config,
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer.getbuffer()).hexdigest()}"]},
    }
    file = folder / f"{name.replace(':', '-')}.tar"
    with tarfile.open(file, "w") as archive:
        add_bytes(archive, "layer.tar", layer.getvalue())
        add_bytes(archive, "config.json", json.dumps(described).encode())
        add_bytes(
            archive,
            "manifest.json",
            json.dumps([{"Config": "config.json", "RepoTags": [name], "Layers": ["layer.tar"]}]).encode(),
        )
    return file


def node_image(folder: Path, name: str, executable: Path) -> Path:
    """Builds a node image, for another release's executable or under another name."""
    config = {"User": "65532:65532", "Entrypoint": ["/usr/bin/conclave"], "Cmd": ["serve"], "Env": ["PATH=/usr/bin"]}
    return make_image(folder, name, {"/usr/bin/conclave": executable}, config)


def application_image(folder: Path, name: str, executable: Path, program: str) -> Path:
    """Builds an image with Python, boto3, `conclave`, and `program` as /app."""
    python = Path(sys.executable).resolve()
    standard = Path(sysconfig.get_path("stdlib"))
    (folder / "app").write_text(f"#!{python}\n{program}")
    modules = [Path(importlib.util.find_spec(module).origin) for module in SDK]
    packages = [module.parent if module.stem == "__init__" else module for module in modules]
    files = {"/app": folder / "app", "/usr/bin/conclave": executable, str(python): python, str(standard): standard}
    files |= {f"/opt/packages/{package.name}": package for package in packages}
    variables = ["PATH=/usr/bin", "PYTHONPATH=/opt/packages", "PYTHONUNBUFFERED=1", "AWS_EC2_METADATA_DISABLED=true"]
    return make_image(folder, name, files, {"User": "1000:1000", "Cmd": ["/app"], "Env": variables})
