"""The artifacts of ./Deploy/build other than the Debian package."""

from __future__ import annotations

import os
import re
import tarfile
from pathlib import Path

import pytest

from conftest import BUILD
from image_files import run_in_image, unpack_image
from machine import run
from support.node import REPOSITORY, executable


def test_packaging_is_reproducible(files: Path, tmp_path: Path) -> None:
    environment = [
        "env",
        f"CONCLAVE_BINARY={executable()}",
        "TZ=Asia/Tokyo",
        "LC_ALL=C.UTF-8",
        f"HOME={tmp_path}",
        f"TMPDIR={tmp_path}",
    ]
    run(*environment, "bash", "-c", 'umask 077; exec "$@"', "bash", BUILD, tmp_path / "dist", cwd=tmp_path)
    assert (tmp_path / "dist" / "SHA256SUMS").read_text() == (files / "SHA256SUMS").read_text()
    run("sha256sum", "--check", "SHA256SUMS", cwd=files)


def test_executable_contains_no_build_paths(files: Path) -> None:
    if Path(executable()).parent.name == "debug":
        pytest.skip("a debug build names its sources")
    (archive,) = files.glob("*.tar.gz")
    with tarfile.open(archive) as content:
        (member,) = [member for member in content.getmembers() if member.name.endswith("/bin/conclave")]
        program = content.extractfile(member)
        assert program is not None and re.findall(rb"[^.]/\.build/[^\0]*", program.read()) == []


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can enter the image's file system")
def test_image_is_complete_and_runs_as_its_own_user(files: Path, tmp_path: Path) -> None:
    root = tmp_path / "root"
    config = unpack_image(files, "conclave", tmp_path, root)
    run_in_image(root, config, "operator", "init", "--region", "us-east-1")
    assert (root / "var/lib/conclave/tls/ca.pem").stat().st_uid == 65532
    run_in_image(root, config, "check")


@pytest.mark.skipif(
    "VERSION_CODENAME=bookworm" not in Path("/etc/os-release").read_text(),
    reason="the manual describes a build on Debian 12",
)
def test_manual_lists_the_required_library_versions() -> None:
    headers = run(
        "objdump", "--private-headers", executable(), Path(executable()).with_name("conclave-database")
    ).stdout

    def newest(library: str) -> str:
        return max(
            re.findall(rf" {library}_([\d.]+)$", headers, flags=re.M),
            key=lambda version: [*map(int, version.split("."))],
        )

    manual = (REPOSITORY / "docs/run/install.md").read_text()
    assert (
        f"| glibc | {newest('GLIBC')} |" in manual
        and f"`GLIBCXX_{newest('GLIBCXX')}`" in manual
        and newest("OPENSSL") == "3.0.0"
    )
