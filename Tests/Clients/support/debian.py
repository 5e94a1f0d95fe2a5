"""Programs from Debian packages. The packages are unpacked rather than installed, since installing would start a
server.
"""

from __future__ import annotations

import fcntl
import os
import shutil
import subprocess
from pathlib import Path

from support.programs import programs_folder, skip, system_program


def release_options(release: str, architecture: str | None = None) -> list[str]:
    """Returns the options that make apt-get use another Debian release, without changing the system's package lists."""
    folder = programs_folder() / (f"apt-{release}-{architecture}" if architecture else f"apt-{release}")
    (folder / "lists/partial").mkdir(parents=True, exist_ok=True)
    query = ["apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian"]
    mirrors = subprocess.check_output(query, text=True).split() or skip("apt knows no mirror of Debian")
    keyring = "/usr/share/keyrings/debian-archive-keyring.gpg"
    (folder / "sources.list").write_text(f"deb [signed-by={keyring}] {mirrors[0]} {release} main\n")
    paths = {"Etc::SourceList": "sources.list", "Etc::SourceParts": "none", "State::Lists": "lists", "Cache": "."}
    options = [f"-oDir::{name}={folder / path}" for name, path in paths.items()]
    if architecture:
        options += [f"-oAPT::Architecture={architecture}", f"-oAPT::Architectures={architecture}"]
    # If this fails, so does the download, which skips the test.
    subprocess.run(["apt-get", "update", "-qq", *options])
    return options


def unpack_packages(*packages: str, release: str | None = None, name: str | None = None) -> Path:
    """Returns the directory that the packages are unpacked in. The first call downloads them; without apt, the test is
    skipped. `release` defaults to the system's. `name` is the directory's, for a list of packages that is too long.
    """
    root = programs_folder() / (name or "+".join([*packages, release] if release else packages))
    # Lock, since tests run in several processes.
    with open(f"{root}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (root / ".unpacked").exists():
            if not shutil.which("apt-get"):
                skip(f"no apt-get here, which would download {', '.join(packages)}")
            root.mkdir(exist_ok=True)
            options = release_options(release) if release else []
            if (
                subprocess.run(
                    ["apt-get", "download", "-qq", *options, *packages], cwd=root, stdout=subprocess.DEVNULL
                ).returncode
                != 0
            ):
                skip(
                    f"apt-get could not download {', '.join(packages)}: check the "
                    "network, and run apt-get update as root"
                )
            for package in root.glob("*.deb"):
                subprocess.run(["dpkg-deb", "--extract", package, root], check=True)
                package.unlink()
            (root / ".unpacked").touch()
    return root


def find_promtool() -> str:
    return (
        os.environ.get("CONCLAVE_PROMTOOL")
        or shutil.which("promtool")
        or str(unpack_packages("prometheus") / "usr/bin/promtool")
    )


def nginx_command(folder: Path) -> list[str]:
    """Returns a command that runs nginx in the foreground, with `folder`/nginx.conf."""
    program = unpack_packages("nginx") / "usr/sbin/nginx"
    return [str(program), "-p", str(folder), "-c", "nginx.conf", "-e", "stderr", "-g", "daemon off;"]


def haproxy_command() -> list[str]:
    """Returns the start of a command that runs HAProxy in the foreground."""
    root = unpack_packages("haproxy", "liblua5.3-0", "libopentracing-c-wrapper0", "libopentracing1")
    libraries = ":".join(map(str, root.glob("usr/lib/*-linux-gnu")))
    return ["env", f"LD_LIBRARY_PATH={libraries}", str(root / "usr/sbin/haproxy"), "-db", "-n", "100"]


def debian_aws_cli(folder: Path) -> Path:
    """Returns a script `aws` in `folder` that runs Debian's AWS CLI. Debian 12's ignores the endpoint variables."""
    libraries = """awscrt cffi-backend colorama cryptography dateutil distro docutils jmespath prompt-toolkit pyasn1 roman
        ruamel.yaml ruamel.yaml.clib six urllib3 wcwidth"""
    root = unpack_packages("awscli", *(f"python3-{name}" for name in libraries.split()), name="awscli-debian")
    python = system_program("python3", "python3", ["/usr/bin"])
    script = folder / "aws"
    script.write_text(
        f'#!/bin/sh\nPYTHONPATH={root}/usr/lib/python3/dist-packages exec {python} {root}/usr/bin/aws "$@"\n'
    )
    script.chmod(0o755)
    return script
