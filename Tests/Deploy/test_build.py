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

# The newest symbol versions of RHEL 9 and Amazon Linux 2023, which docs/run/install.md lists too.
RHEL_9_VERSIONS = {
    "GLIBC": [2, 34],
    "GLIBCXX": [3, 4, 29],
    "CXXABI": [1, 3, 13],
    "GCC": [7, 0, 0],
    "OPENSSL": [3, 0, 0],
}
RHEL_9_LIBRARIES = {
    *("libc.so.6", "libm.so.6", "libgcc_s.so.1", "libstdc++.so.6"),
    *("libcrypto.so.3", "libssl.so.3", "libmariadb.so.3", "libpq.so.5"),
}


# The time includes two builds, since this is the first test that needs `files`.
@pytest.mark.timeout(1200)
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
    (archive,) = files.glob("conclave-[0-9]*.tar.gz")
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
@pytest.mark.parametrize("name", ["conclave", "conclave-database"])
def test_executable_needs_only_what_rhel_9_has(name: str) -> None:
    headers = run("objdump", "--private-headers", Path(executable()).with_name(name)).stdout
    assert set(re.findall(r"NEEDED +(lib\S+)", headers)) <= RHEL_9_LIBRARIES
    required = re.findall(rf" ({'|'.join(RHEL_9_VERSIONS)})_(\S+)$", headers, flags=re.M)
    assert {"GLIBC", "OPENSSL"} <= {library for library, _ in required}
    for library, version in required:
        assert [*map(int, version.split("."))] <= RHEL_9_VERSIONS[library], f"{library}_{version}"


def test_build_requires_no_static_archive() -> None:
    """RHEL has no package with most of them."""
    for file in (REPOSITORY / "Package.swift", *REPOSITORY.glob("Sources/**/module.modulemap")):
        assert not re.findall(r'"[^"\s]*\.a"', file.read_text()), file
