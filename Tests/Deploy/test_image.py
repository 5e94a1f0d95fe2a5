"""Repeats the Kubernetes scenario of test_containers.py with each node in the image's read-only file system, using the
manifests' user, mounts and variables.
"""

from __future__ import annotations

import os
import shlex
from pathlib import Path

import pytest

import test_containers as story
from image_files import unpack_image
from machine import run


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can enter the image's file system")
def test_pods_running_the_image_form_a_cluster(
    files: Path, containers: list, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    root = tmp_path / "root"
    config = unpack_image(files, "conclave", tmp_path, root)
    (pod,) = [
        resource["spec"]["template"]["spec"] for resource in story.KUBERNETES if resource["kind"] == "StatefulSet"
    ]
    security = pod["securityContext"]
    read_only = {mount["mountPath"] for mount in pod["containers"][0]["volumeMounts"] if mount.get("readOnly")}
    host_container = story.Container

    class InImage(story.Container):
        def __init__(self, network: story.Network, host: str, mounts: dict, variables: dict) -> None:
            super().__init__(network, host, {}, variables)
            self.environment.update(
                dict(line.split("=", 1) for line in config["Env"] if line.partition("=")[0] not in {*variables, "PATH"})
            )
            self.volumes = mounts
            for folder in mounts.values():
                # No API server runs here, so the service account token's volume stays empty.
                folder.mkdir(exist_ok=True)
                run("chgrp", "--recursive", str(security["fsGroup"]), folder)

        def command(self, arguments: tuple) -> list:
            # Files named in the arguments are mounted at the same path inside the container.
            named = {word: Path(word) for word in arguments if word.startswith(str(tmp_path))}
            steps = [["mount", "--bind", "-o", "ro", root, root]]
            for place, source in {
                **self.volumes,
                **named,
                "/proc": Path("/proc"),
                "/etc/hosts": tmp_path / "hosts",
            }.items():
                target = root / place.lstrip("/")
                (target if source.is_dir() else target.parent).mkdir(parents=True, exist_ok=True)
                target.touch()
                steps.append(["mount", "--bind", *(["-o", "ro"] if place in read_only else []), source, target])
            enter = [
                "exec",
                "/usr/sbin/chroot",
                f"--userspec={security['runAsUser']}:{security['runAsGroup']}",
                root,
                *config["Entrypoint"],
            ]
            steps.append([*enter, *map(self._localize, arguments)])
            return ["unshare", "--mount", "sh", "-c", " && ".join(shlex.join(map(str, step)) for step in steps)]

    def container(network: story.Network, host: str, *rest: dict) -> story.Container:
        return (host_container if host.startswith("runner") else InImage)(network, host, *rest)

    monkeypatch.setattr(story, "Container", container)
    story.test_kubernetes_manifests_start_a_cluster(containers, tmp_path)
