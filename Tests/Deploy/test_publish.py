"""./Deploy/publish against a real registry on loopback."""

from __future__ import annotations

import gzip
import hashlib
import json
import os
import shutil
import socket
import subprocess
import sys
import tarfile
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from conftest import BUILD
from harness.network import free_ports
from machine import run
from support.certificates import Authority
from support.debian import unpack_packages
from support.kubernetes import HELM
from support.node import REPOSITORY, executable
from support.programs import conda
from support.waiting import wait_for

CHART_IMAGES = ("conclave", "conclave-runner")
IMAGES = (*CHART_IMAGES, "conclave-client")


@pytest.fixture(scope="module")
def environment(tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict]:
    """Starts a registry, and yields the environment variables for publishing to it."""
    if not shutil.which("skopeo"):
        pytest.skip("skopeo is not there; ./Tests/run --deploy installs it")
    folder = tmp_path_factory.mktemp("registry")
    (port,) = free_ports(1)
    authority = Authority(folder)
    address = f"127.0.0.1:{port}"
    certificate, key = map(str, authority.issue())
    (folder / "config.yaml").write_text(
        yaml.safe_dump(
            {
                "version": 0.1,
                "storage": {"filesystem": {"rootdirectory": str(folder / "data")}},
                "http": {"addr": address, "tls": {"certificate": certificate, "key": key}},
            }
        )
    )

    def listens() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    command = [unpack_packages("docker-registry") / "usr/bin/docker-registry", "serve", folder / "config.yaml"]
    with (folder / "log").open("wb") as log, subprocess.Popen(command, stdout=log, stderr=log) as registry:
        try:
            wait_for(listens, 30, "the registry")
            yield {
                "PATH": f"{conda(HELM)}/bin:{os.environ['PATH']}",
                "HOME": str(folder),
                "SSL_CERT_FILE": str(authority.file),
                "IMAGE_REGISTRY": f"{address}/team",
                "CHART_REGISTRY": f"{address}/team/charts",
            }
        finally:
            registry.kill()


@pytest.fixture(scope="module")
def dists(environment: dict, tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, Path]:
    """Returns the output of ./Deploy/build for this architecture, and a stand-in for the other architecture with empty
    images.
    """
    own, other = (tmp_path_factory.mktemp(name) for name in ("own", "other"))
    run(
        "env",
        "DPKG_DEB_COMPRESSOR_TYPE=none",
        f"CONCLAVE_BINARY={executable()}",
        f"IMAGE_REGISTRY={environment['IMAGE_REGISTRY']}",
        BUILD,
        own,
    )
    (chart,) = own.glob("*.tgz")
    shutil.copy(chart, other)
    architecture = "amd64" if list(own.glob("*_arm64.deb")) else "arm64"
    for image in IMAGES:
        work = tmp_path_factory.mktemp(image)
        tarfile.open(work / "layer.tar", "w").close()
        run(
            sys.executable,
            "-B",
            REPOSITORY / "Deploy/image.py",
            image,
            "1",
            "/tmp",
            work / "layer.tar",
            version(),
            architecture,
            "0",
            work / "oci",
        )
        run(
            "tar",
            "--create",
            "--file",
            other / f"{image}-{version()}-image-{architecture}.tar",
            *os.listdir(work / "oci"),
            cwd=work / "oci",
        )
    write_checksums(other)
    return own, other


def version() -> str:
    return run(executable(), "--version").stdout.strip()


def write_checksums(folder: Path) -> None:
    files = [file for file in folder.iterdir() if file.name != "SHA256SUMS"]
    (folder / "SHA256SUMS").write_text(
        "".join(f"{hashlib.sha256(file.read_bytes()).hexdigest()}  {file.name}\n" for file in files)
    )


def publish(environment: dict, *folders: Path) -> subprocess.CompletedProcess:
    return run(REPOSITORY / "Deploy/publish", *folders, env=environment, check=False)


def test_release_has_images_for_both_architectures_and_a_chart_that_uses_them(
    environment: dict, dists: tuple, tmp_path: Path
) -> None:
    done = publish(environment, tmp_path / "release", *dists)
    assert done.returncode == 0, done.stdout
    checked = {
        line.partition(":")[0]
        for line in run("sha256sum", "--check", "SHA256SUMS", cwd=tmp_path / "release").stdout.splitlines()
    }
    assert checked == {file.name for dist in dists for file in dist.iterdir()} - {"SHA256SUMS"}

    names = [f"{environment['IMAGE_REGISTRY']}/{image}:{version()}" for image in IMAGES]
    for name in names:
        for architecture in ("amd64", "arm64"):
            config = run(
                "skopeo", f"--override-arch={architecture}", "inspect", "--config", f"docker://{name}", env=environment
            ).stdout
            assert json.loads(config)["architecture"] == architecture
    chart = (f"oci://{environment['CHART_REGISTRY']}/conclave", f"--version={version()}")
    assert names[0] in run("helm", "template", "conclave", *chart, env=environment).stdout
    values = run("helm", "show", "values", *chart, env=environment).stdout
    assert all(f"repository: {environment['IMAGE_REGISTRY']}/{image}" in values for image in CHART_IMAGES)


def test_invalid_release_input_is_refused(environment: dict, dists: tuple, tmp_path: Path) -> None:
    own = dists[0]
    other = shutil.copytree(dists[1], tmp_path / "other")

    def refusal(**changes: str) -> str:
        done = publish(environment | changes, tmp_path / "release", own, other)
        assert done.returncode == 1 and not (tmp_path / "release").exists()
        return done.stdout

    assert "set CHART_REGISTRY" in refusal(CHART_REGISTRY="")
    assert "set IMAGE_REGISTRY" in refusal(IMAGE_REGISTRY=f"https://{environment['IMAGE_REGISTRY']}")
    assert "would replace the image" in refusal(CHART_REGISTRY=environment["IMAGE_REGISTRY"])
    assert "takes its images from elsewhere" in refusal(IMAGE_REGISTRY=f"{environment['IMAGE_REGISTRY']}/else")
    (client,) = other.glob("conclave-client-*")
    client.unlink()
    write_checksums(other)
    assert "lacks the client" in refusal()
    (chart,) = other.glob("*.tgz")
    chart.write_bytes(gzip.compress(b"another chart"))
    assert "not as ./Deploy/build left it" in refusal()
    write_checksums(other)
    assert "differs from that of another architecture" in refusal()


def test_packaged_chart_renders_like_its_source_folder(files: Path) -> None:
    helm = conda(HELM) / "bin/helm"
    (chart,) = files.glob("*.tgz")
    run(helm, "lint", "--strict", chart)
    assert (
        run(helm, "template", "conclave", chart).stdout
        == run(helm, "template", "conclave", REPOSITORY / "Deploy/helm/conclave").stdout
    )
