"""Cross-compiles the checkout for arm64 with Debian sid's Swift, and wraps the executables in qemu-user.

The packages are only unpacked, so the host does not change. The work folder holds:

    amd64/     the root in which the compiler runs, and qemu
    arm64/     the libraries to link and run against
    src/       the copy of the sources, and its build
    bin/       scripts that run the executables
"""

from __future__ import annotations

import json
import re
import shlex
import shutil
import tempfile
from pathlib import Path

from machine import run
from support.debian import release_options
from support.node import REPOSITORY

PACKAGES = {
    "amd64": "base-files coreutils dash g++ git pkgconf qemu-user swiftlang swiftlang-dev",
    "arm64": "base-files g++ swiftlang swiftlang-dev liblmdb-dev libmariadb-dev libpcre2-dev libpq-dev libssl-dev "
    "libyaml-dev libzstd-dev zlib1g-dev",
}
# Debian has Swift 6.2. These replacements remove what it does not know, and the patch avoids its bugs.
PATCH = Path(__file__).with_name("swift-6.2.patch")
REPLACEMENTS = {
    r"swift-tools-version: 6\.3": "swift-tools-version: 6.2",
    r"compiler\(>=6\.4\)": "compiler(>=6.2)",  # Allows warnings.
    r"(?<=alwaysOptimized: \[SwiftSetting\] = )isFuzzing": "true",  # Optimizes nothing.
    r" *@specialized\(.*\n": "",
    r"\bweak let\b": "weak var",
}
BUILD = """
    HOME=/root PATH=/usr/libexec/swift/bin:/usr/bin GLIBC_TUNABLES=glibc.malloc.hugetlb=1
    CONCLAVE_QUICK_BUILD=1 CONCLAVE_PRODUCTS_ONLY=1 CONCLAVE_STATIC_CLIENT=1
    PKG_CONFIG_SYSROOT_DIR=/arm64 PKG_CONFIG_PATH=/arm64/usr/lib/aarch64-linux-gnu/pkgconfig
    nice -n 10 swift build --build-system native -j 1 -c release --swift-sdks-path /sdks --swift-sdk arm64
    --static-swift-stdlib --disable-local-rpath --disable-index-store -debug-info-format none
    -Xswiftc -Onone -Xswiftc -no-emit-module-separately-wmo -Xswiftc -use-ld=lld
"""


def build_for_arm64(folder: Path) -> None:
    """Reuses the packages and object files of an earlier call."""
    for architecture in PACKAGES:
        unpack_root(folder / architecture, architecture)
    write_swift_sdk(folder)
    copy_sources(folder / "src")
    # The host's Swift fetches the dependencies, since the root has neither name servers nor CA certificates.
    run("swift", "package", "--package-path", folder / "src", "resolve")
    root = ["--bind", folder / "amd64", "/", "--dev", "/dev", "--proc", "/proc", "--ro-bind", *["/etc/passwd"] * 2]
    inputs = ["--ro-bind", folder / "arm64", "/arm64", "--bind", folder / "src", "/src"]
    run("bwrap", "--die-with-parent", *root, *inputs, "--chdir", "/src", "--clearenv", "env", *BUILD.split())
    write_wrappers(folder)


def unpack_root(root: Path, architecture: str) -> None:
    """Unpacks the packages with all their dependencies."""
    if (root / ".unpacked").exists():
        return
    root.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=root.parent) as downloads:
        options = [*release_options("sid", architecture), f"-oDir::Cache::Archives={downloads}"]
        options += ["-oDir::State::Status=/dev/null", "-oDebug::NoLocking=true", "--no-install-recommends"]
        run("apt-get", "install", "--download-only", "--yes", *options, *PACKAGES[architecture].split())
        for package in sorted(Path(downloads).glob("*.deb")):
            run("dpkg-deb", "--extract", package, root)
    (root / ".unpacked").touch()


def write_swift_sdk(folder: Path) -> None:
    """Describes the arm64 root to SwiftPM, in the format of SE-0387."""
    # The compiler looks for swiftrt.o here, whatever the SDK says.
    run("ln", "-sfT", "../libexec/swift/lib/swift_static", folder / "arm64/usr/lib/swift_static")
    paths = {
        "sdkRootPath": "/arm64",
        "swiftResourcesPath": "/arm64/usr/lib/swift",
        "swiftStaticResourcesPath": "/arm64/usr/lib/swift_static",
    }
    artifact = {"type": "swiftSDK", "version": "1", "variants": [{"path": "sdk"}]}
    bundle = folder / "amd64/sdks/arm64.artifactbundle"
    (bundle / "sdk").mkdir(parents=True, exist_ok=True)
    (bundle / "info.json").write_text(json.dumps({"schemaVersion": "1.0", "artifacts": {"arm64": artifact}}))
    (bundle / "sdk/swift-sdk.json").write_text(
        json.dumps({"schemaVersion": "4.0", "targetTriples": {"aarch64-unknown-linux-gnu": paths}})
    )


def copy_sources(destination: Path) -> None:
    """Adapts the sources to Swift 6.2. Leaves unchanged files alone, so that the build is incremental."""
    with tempfile.TemporaryDirectory() as name:
        staging = Path(name)
        run("cp", "--recursive", "Package.swift", "Sources", staging, cwd=REPOSITORY)
        run("git", "apply", PATCH, cwd=staging)
        for file in staging.rglob("*.swift"):
            text = file.read_text()
            for pattern, replacement in REPLACEMENTS.items():
                text = re.sub(pattern, replacement, text)
            file.write_text(text)
        for file in filter(Path.is_file, staging.rglob("*")):
            copy = destination / file.relative_to(staging)
            if not copy.exists() or copy.read_bytes() != file.read_bytes():
                copy.parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(file, copy)
        for copy in filter(Path.is_file, destination.glob("Sources/**/*")):
            if not (staging / copy.relative_to(destination)).exists():
                copy.unlink()


def write_wrappers(folder: Path) -> None:
    """Conclave executes itself, so the kernel must know the emulator. Each wrapper registers it in a user namespace of
    its own, which needs Linux 6.7.
    """
    # qemu prefers any path that exists under its prefix, so that holds only the libraries.
    for name in ("prefix/lib", "bin"):
        (folder / name).mkdir(parents=True, exist_ok=True)
    for name in ("ld-linux-aarch64.so.1", "aarch64-linux-gnu"):
        run("ln", "-sfT", folder / "arm64/usr/lib" / name, folder / "prefix/lib" / name)
    rule = (folder / "amd64/usr/share/qemu/binfmt.d/qemu-aarch64.conf").read_text().strip()
    rule = rule.replace(":/usr/bin/", f":{folder}/amd64/usr/bin/")
    binfmt = "/proc/sys/fs/binfmt_misc"
    register = f'mount -t binfmt_misc none {binfmt}; printf %s "$0" >{binfmt}/register; exec "$@"'
    command = ["env", f"QEMU_LD_PREFIX={folder}/prefix", "QEMU_CPU=cortex-a72"]
    command += ["unshare", "--map-root-user", "--mount", "sh", "-ec", register, rule]
    for name in ("conclave", "conclave-client"):
        wrapper = folder / "bin" / name
        wrapper.write_text(f'#!/bin/sh\nexec {shlex.join([*command, str(products(folder) / name)])} "$@"\n')
        wrapper.chmod(0o755)


def products(folder: Path) -> Path:
    return folder / "src/.build/release"
